"""Rowsets that queries read together are kept as one file: answers follow every change of the table all the same."""
import time
import urllib.request

import pytest

from engine_fixture import Engine

ROWS = 60000


@pytest.fixture(scope="module")
def engine():
    with Engine(be=1) as e:
        e.sql("CREATE DATABASE d")
        e.sql("CREATE TABLE t (k BIGINT, v VARCHAR(40)) DISTRIBUTED BY HASH(k) BUCKETS 4", database="d")
        e.sql(f"INSERT INTO t SELECT x, md5(CAST(x AS STRING)) FROM TABLE(generate_series(1, {ROWS})) g(x)", database="d")
        yield e


def files_read(engine):
    port = engine.rows("SHOW BACKENDS")[0]["HttpPort"]
    with urllib.request.urlopen(f"http://127.0.0.1:{port}/metrics", timeout=10) as answer:
        lines = answer.read().decode().splitlines()
    return next(float(line.split()[1]) for line in lines if line.startswith("roost_datacache_columns_reads_total"))


def read(engine):
    """Other text each time, so that no result or plan is kept."""
    read.n += 1
    return engine.sql(f"SELECT count(*), sum(k), count(DISTINCT v), {read.n} FROM t", database="d")[0][:3]


read.n = 0


def read_as_one_file(engine):
    """Reads until that file is there; every answer on the way must be the same."""
    before, want, by = files_read(engine), read(engine), time.monotonic() + 120
    while files_read(engine) == before:
        assert time.monotonic() < by, "it was never made"
        time.sleep(0.05)
        assert read(engine) == want
    return want


def test_what_changes_is_seen(engine):
    assert read_as_one_file(engine) == (ROWS, ROWS * (ROWS + 1) // 2, ROWS)
    engine.sql("INSERT INTO t VALUES (-1, 'new'), (-2, 'newer')", database="d")
    before = files_read(engine)
    assert read(engine) == (ROWS + 2, ROWS * (ROWS + 1) // 2 - 3, ROWS + 2)
    assert files_read(engine) > before, "a few new rows are read beside the file"
    engine.sql("DELETE FROM t WHERE k % 2 = 0 OR k < 0", database="d")
    assert read(engine) == (ROWS // 2, (ROWS // 2) ** 2, ROWS // 2)
    assert read_as_one_file(engine) == (ROWS // 2, (ROWS // 2) ** 2, ROWS // 2)
    engine.sql("ALTER TABLE t ADD COLUMN w INT DEFAULT '3'", database="d")
    assert engine.sql("SELECT sum(w), count(v) FROM t", database="d") == ((3 * ROWS // 2, ROWS // 2),)
    engine.sql(f"INSERT INTO t SELECT k, v, 4 FROM t WHERE k < {ROWS // 2}", database="d")
    assert engine.sql("SELECT sum(w), count(*) FROM t", database="d") == ((3 * ROWS // 2 + ROWS, 3 * ROWS // 4),)
    engine.sql("TRUNCATE TABLE t", database="d")
    assert read(engine)[0] == 0
