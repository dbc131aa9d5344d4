"""Runs the examples in the functions' definitions, from which docs/reference/functions.md is generated."""
import runpy

import pytest
from pymysql.converters import encoders

from engine_fixture import REPO, Engine

ROWS = [(*d["signature"].split(" -> "), *d["example"].split(" => "))
        for d in runpy.run_path(str(REPO / "e2e/tools/functions"))["all_definitions"]()]


@pytest.fixture(scope="module")
def engine():
    with Engine(be=2) as e:
        e.sql("CREATE DATABASE d")
        e.sql("CREATE TABLE d.t (n INT) DISTRIBUTED BY HASH(n) BUCKETS 2")
        e.sql("INSERT INTO d.t VALUES (1), (2), (2), (5)")
        yield e


@pytest.mark.parametrize("seed", [0, 1], ids=["one node", "distributed"])
def test_examples(engine, seed):
    wanted = {example: result for _, _, example, result in ROWS if not seed or " FROM t" in example}
    found = {}
    connection = engine.connect(database="d", conv=encoders, init_command=f"SET roost_plan_seed = {seed}")  # results stay text
    with connection, connection.cursor() as cursor:
        for example in wanted:
            cursor.execute("SELECT " + example)
            (value,), = cursor.fetchall()
            found[example] = "NULL" if value is None else value
    assert found == wanted


def test_show_functions_has_the_same_signatures(engine):
    assert {row[:2] for row in engine.sql("SHOW FULL BUILTIN FUNCTIONS") if "(" in row[0]} == {row[:2] for row in ROWS}
    assert engine.sql("SHOW FULL BUILTIN FUNCTIONS LIKE 'hll_union'") == (("hll_union(HLL)", "HLL", "Aggregate", None, None),)
