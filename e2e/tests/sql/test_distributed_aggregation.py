"""Aggregations with many groups over several nodes: their stages, and their results compared with DuckDB's."""

import contextlib

import duckdb
import pytest

from engine_fixture import Engine

pytestmark = pytest.mark.long("variants")
ROWS = ("SELECT range k, range * 7 % 299993 u, nullif(range % 70001, 5) c, range % 7 g, range % 1000 v, "
        "nullif(repeat('é', range % 9), 'éé') s FROM range(300000)")
QUERIES = {
    "unique": "SELECT count(*), sum(t * n), sum(char_length(m)), count(m) "
              "FROM (SELECT u, sum(v) t, count(*) n, max(s) m FROM f GROUP BY u) a",
    "repeated": "SELECT count(*), sum(b.v) FROM (SELECT max(t) m FROM (SELECT g, v, sum(u) t FROM f GROUP BY g, v) x) a "
                "JOIN (SELECT g, v, sum(u) t FROM f GROUP BY g, v) b ON b.t * 11 > a.m * 10",
    "similar": "SELECT count(*), sum(a.t), sum(b.t) FROM (SELECT v, sum(u) t FROM f WHERE g > 1 GROUP BY v) a "
               "JOIN (SELECT v, sum(c) t FROM f WHERE g > 1 GROUP BY v) b ON a.v = b.v",
    "union": "SELECT count(*), sum(n * n), sum(t * n) FROM (SELECT c, count(*) n, sum(t) t "
             "FROM (SELECT c, g, sum(v) t FROM f GROUP BY c, g "
             "UNION ALL SELECT u, 0, sum(g) FROM f GROUP BY u UNION ALL SELECT 3, 0, 4 UNION ALL SELECT NULL, 0, 4) a GROUP BY c) b",
}


@pytest.fixture(scope="module")
def engine():
    with Engine(be=3, fe_conf="roost_everywhere_rows = 10") as e:
        e.sql("CREATE DATABASE d")
        e.sql("CREATE TABLE d.f (k BIGINT, u BIGINT, c BIGINT, g BIGINT, v BIGINT, s VARCHAR(30)) "
              "DISTRIBUTED BY HASH(k) BUCKETS 3 PROPERTIES ('replication_num' = '1')")
        e.sql(f"INSERT INTO d.f {ROWS}")
        e.sql("ANALYZE TABLE d.f")
        e.sql("SET GLOBAL enable_query_cache = false")
        yield e


def stages(engine, name):
    return [(row[1], row[-2]) for row in engine.sql(f"EXPLAIN {QUERIES[name]}", database="d")]


@pytest.mark.parametrize("name", QUERIES)
def test_results_by_any_strategy(engine, name):
    with duckdb.connect() as db:
        want = tuple(db.execute(f"WITH f AS ({ROWS}) {QUERIES[name]}").fetchall())
    with contextlib.closing(engine.connect(database="d")) as connection, connection.cursor() as cursor:
        for seed in range(4):
            cursor.execute(f"SET roost_plan_seed = {seed}")
            cursor.execute(QUERIES[name])
            assert cursor.fetchall() == want, seed


def test_a_nearly_unique_key_has_no_partial_aggregation(engine):
    assert stages(engine, "unique")[0] == ("scan", "reads f; shuffle to 3 nodes by u")


def test_union_all_keeps_the_distribution_of_its_inputs(engine):
    plan = stages(engine, "union")
    assert plan[-3][0] != "aggregate" and plan[-2] == ("aggregate", "to one node"), plan
