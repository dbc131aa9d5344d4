"""The borders of functions: NULL, nothing, negative numbers, optional arguments."""
import pathlib
import re

import pymysql
import pytest
from engine_fixture import Engine

pytestmark = pytest.mark.quick
LINES = (pathlib.Path(__file__).parents[1] / "testdata/functions.txt").read_text().splitlines()[1:]


@pytest.fixture(scope="module")
def engine():
    with Engine(be=2) as e:
        e.sql("CREATE DATABASE d")
        e.sql("CREATE TABLE d.t (k INT, s STRING) PARTITION BY (s) DISTRIBUTED BY HASH(k) BUCKETS 2")
        e.sql("INSERT INTO d.t VALUES (1, 'a'), (2, 'b'), (3, 'b'), (4, NULL)")
        yield e


@pytest.mark.parametrize(("query", "want"), [line.split(" => ") for line in LINES])
def test_value(engine, query, want):
    if want.startswith("refused: "):
        with pytest.raises(pymysql.MySQLError, match=re.escape(want.removeprefix("refused: "))):
            engine.sql("SELECT " + query, database="d")
        return
    for seed in (0, 1):  # on one node, and spread
        assert str(engine.sql("SELECT " + query, database="d", init_command=f"SET roost_plan_seed = {seed}")[0][0]) == want
