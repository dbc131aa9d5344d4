"""A view with many partitions is refreshed in few steps, and each partition can still be replaced alone."""
import re

import pytest
from engine_fixture import Engine
from faults_fixture import call

DAYS = 140
LONG = pytest.mark.long("variants")


@pytest.fixture(scope="module")
def engine():
    with Engine() as e:
        yield e


@pytest.mark.parametrize(("base", "view", "select"), [
    ("date_trunc('day', day)", "g", "day g, sum(v) s FROM t GROUP BY 1"),
    pytest.param("date_trunc('day', day)", "date_trunc('month', g)", "day g, count(DISTINCT v) s FROM t GROUP BY 1", marks=LONG),
    pytest.param("date_trunc('day', day)", "date_trunc('day', g)", "date_trunc('week', day) g, v FROM t", marks=LONG),
    pytest.param("date_trunc('day', day)", "date_format(g, '%Y')", "day g, sum(v) s FROM t GROUP BY 1", marks=LONG),
    pytest.param("(v)", "from_unixtime(g * 86400, '%Y%m%d')", "v g, count(*) s FROM t GROUP BY 1", marks=LONG),
    pytest.param("date_format(day, '%Y%m%d')", "date_format(day, '%Y%m%d')", "day, v FROM t", marks=LONG),
    pytest.param("date_format(day, '%Y%m%d')", "g", "date_format(day, '%Y%m%d') g, sum(v) s FROM t GROUP BY 1", marks=LONG),
    pytest.param("(entity, day)", "(entity, g)", "entity, day g, max(v) s FROM t GROUP BY 1, 2", marks=LONG)])
def test_steps_cover_many_partitions(engine, base, view, select):
    def sql(statement):
        return engine.sql(statement, database="d", init_command="SET enable_materialized_view_rewrite = false")

    def commits():
        return float(re.search(r"^starrocks_fe_txn_success\S* (\S+)", call(engine.http_port, "GET", "/metrics")[2], re.M)[1])

    engine.sql("DROP DATABASE IF EXISTS d FORCE")
    engine.sql("CREATE DATABASE d")
    sql(f"CREATE TABLE t (entity VARCHAR(9), day DATE, v INT) PARTITION BY {base} DISTRIBUTED BY HASH(v) BUCKETS 1")
    sql(f"CREATE MATERIALIZED VIEW m PARTITION BY {view} REFRESH DEFERRED MANUAL AS SELECT {select}")
    load = "INSERT INTO t SELECT concat('e', range % 2), days_add('2024-01-01', range), range FROM range({})"
    for changes in ([load.format(DAYS), "INSERT INTO t VALUES ('e0', NULL, 1)"], ["DELETE FROM t WHERE v = 1"],
                    [load.format(f"0, {DAYS}, 9"), "DELETE FROM t WHERE v % 31 = 0"]):
        for change in changes:
            sql(change)
        before = commits()
        sql("REFRESH MATERIALIZED VIEW m")
        assert 0 < commits() - before < DAYS / 2
        assert sorted(sql("SELECT * FROM m"), key=repr) == sorted(sql(f"SELECT {select}"), key=repr)
    with engine.connect(database="d") as link, link.cursor() as cursor:
        cursor.execute("REFRESH MATERIALIZED VIEW m WITH ASYNC MODE")
        assert "WITH ASYNC MODE" in link.show_warnings()[0][2]


@LONG
def test_a_step_that_exceeds_a_limit_is_divided():
    with Engine() as e:
        e.sql("CREATE DATABASE d")
        e.sql("CREATE TABLE d.t (day DATE, v INT) PARTITION BY date_trunc('day', day) DISTRIBUTED BY HASH(v) BUCKETS 1")
        e.sql(f"INSERT INTO d.t SELECT days_add('2024-01-01', range % {DAYS}), range FROM range({DAYS * 100})")
        e.sql("CREATE MATERIALIZED VIEW d.m PARTITION BY day REFRESH DEFERRED MANUAL AS SELECT day, sum(v) s FROM d.t GROUP BY 1")
        e.sql("ALTER RESOURCE GROUP default_mv_wg WITH ('big_query_scan_rows_limit' = '250')")
        e.sql("REFRESH MATERIALIZED VIEW d.m")
        assert e.sql("SELECT count(*), sum(s) FROM d.m") == ((DAYS, sum(range(DAYS * 100))),)
