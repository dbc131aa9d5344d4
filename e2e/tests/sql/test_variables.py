"""No variable behaves differently once it is set to the value that it shows."""
import re

import pymysql
import pytest
from engine_fixture import Engine
from lake_fixture import Lake

READ_ONLY = 1238
TIMINGS = re.compile(r"about [\d.]+ s for \$[\d.]+")


@pytest.fixture(name="engine", scope="module")
def running_engine():
    with Lake(be=1, cn=2) as e:
        for sql in ("CREATE DATABASE d", "CREATE TABLE d.t DISTRIBUTED BY HASH(k) BUCKETS 2 AS SELECT range AS k FROM range(600000)",
                    "CREATE TABLE d.s DISTRIBUTED BY HASH(k) BUCKETS 4 PROPERTIES ('storage_volume' = 'builtin_storage_volume') "
                    "AS SELECT range AS k FROM range(1100000)",
                    "CREATE MATERIALIZED VIEW d.m REFRESH DEFERRED MANUAL AS SELECT k FROM d.t WHERE k < 0"):
            e.sql(sql)
        for table in "t", "s":  # Statistics that arrive in the background would change a plan during a test.
            e.sql(f"ANALYZE TABLE d.{table} WITH SYNC MODE")
        yield e


def ask(cursor, sql, *values):
    try:
        cursor.execute(sql, values or None)
    except pymysql.MySQLError as error:
        return error.args[0]
    return tuple(cursor.fetchall())


def behavior(cursor):
    """Each statement depends on a variable of which an earlier release asked whether it was set."""
    statements = ("SHOW VARIABLES", "SHOW FULL TABLES", "SELECT k FROM t WHERE k < 3 ORDER BY k", 'SELECT "k" FROM t WHERE k = 1',
                  "EXPLAIN SELECT k % 7, sum(k) FROM t GROUP BY 1", "EXPLAIN SELECT k % 7, sum(k) FROM s GROUP BY 1")
    found = {sql: TIMINGS.sub("", str(ask(cursor, sql))) for sql in statements}
    return found | {"autocommit": cursor.connection.get_autocommit()}


@pytest.mark.parametrize("scope", ["SESSION", "GLOBAL"])
@pytest.mark.parametrize("changes", ["", "query_timeout = 77, autocommit = false, sql_select_limit = 1, sql_dialect = 'trino'"])
def test_setting_the_shown_value_changes_nothing(engine, scope, changes):
    with engine.connect(database="d") as connection, connection.cursor() as cursor:
        for change in filter(None, changes.split(", ")):
            engine.sql(f"SET GLOBAL {change}")
        before, shown = behavior(cursor), ask(cursor, f"SHOW {scope} VARIABLES")
        outcomes = {name: ask(cursor, f"SET {scope} {name} = %s", value) for name, value in shown}
        after = behavior(cursor)
        for name in "sql_dialect", "query_timeout", "autocommit", "sql_select_limit":
            ask(cursor, f"SET GLOBAL {name} = DEFAULT")
    assert len(shown) > 100
    assert {name: code for name, code in outcomes.items() if code not in ((), READ_ONLY)} == {}
    assert after == before


def test_a_saved_value_can_be_restored(engine):
    with engine.connect() as connection, connection.cursor() as cursor:
        for name in "enable_query_cache", "roost_query_cache_rows":
            for sql in f"SET @saved = @@{name}", f"SET {name} = 1", f"SET {name} = @saved":
                cursor.execute(sql)
            assert ask(cursor, f"SELECT @@{name}") == (("auto",),)


def test_a_held_cluster_stores_no_auto_for_the_previous_release():
    with Engine(be=0, fe_conf="roost_feature_level_hold = 20") as e:
        def reset():
            e.sql("SET GLOBAL enable_query_cache = DEFAULT, GLOBAL query_goal = DEFAULT")
            return e.sql("SELECT @@enable_query_cache, @@query_goal")

        assert reset() == (("auto", "auto"),)
        e.sql("SET GLOBAL enable_query_cache = false, GLOBAL query_goal = 'cheap'")
        assert reset() == ((1, "fast"),)
        e.sql("ADMIN SET FRONTEND CONFIG ('roost_feature_level_hold' = '0')")
        e.wait("the level rises", lambda: reset() == (("auto", "auto"),))
