"""A write beside DDL gives the result of a serial order: a sample of support/ddl_matrix.py, or all of it in the soak."""

import pytest
from ddl_matrix import Pair, check, pairs, prepare
from faults_fixture import Faulty, rng, rounds

ALWAYS = [Pair("background compaction", "queued", "move", "t"), Pair("compact", "queued", "move", "t", "primary"),
          Pair("create as view", "queued", "reorder", "v"), Pair("insert by name", "queued", "reorder", "v"),
          Pair("unload", "queued", "refine", "v"), Pair("refresh", "queued", "refine", "v"),
          Pair("redistribute", "running", "add partition", "t"), Pair("convert", "running", "swap", "t"),
          Pair("insert from itself", "running", "truncate", "t"), Pair("update", "running", "expire", "t"),
          *(Pair(write, "queued", "recover partition", "t") for write in ("redistribute", "insert from itself", "compact"))]
OTHERS = [pair for pair in pairs() if pair not in ALWAYS]


@pytest.fixture(scope="module")
def engine():
    with Faulty(be=1, cn=1) as e:
        prepare(e)
        yield e


@pytest.mark.parametrize("pair", ALWAYS + rng("concurrent ddl").sample(OTHERS, rounds(12, len(OTHERS))), ids=str)
def test_serial_order(engine, pair):
    check(engine, pair)
