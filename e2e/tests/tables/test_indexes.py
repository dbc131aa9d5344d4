"""An index finds a value without reading all, gives the same rows as none, and StarRocks' words for it are taken."""

import pymysql
import pytest

from engine_fixture import Engine

ROWS = 600000  # five of DuckDB's row groups
ONE = "DISTRIBUTED BY HASH(k) BUCKETS 1 PROPERTIES ('replication_num' = '1'"
COLUMNS = "k BIGINT, v VARCHAR(20), n INT, d DATE, x BIGINT"


@pytest.fixture(scope="module")
def engine():
    with Engine(be=2) as e:
        e.sql("CREATE DATABASE d")
        e.sql(f"CREATE TABLE d.plain ({COLUMNS}) DUPLICATE KEY(k) {ONE})")
        e.sql(f"CREATE TABLE d.quick ({COLUMNS}, INDEX ix (n) USING BITMAP COMMENT 'it''s') DUPLICATE KEY(k) {ONE}, "
              "'bloom_filter_columns' = 'v, d')")
        for table in ("plain", "quick"):
            e.sql(f"INSERT INTO d.{table} SELECT range, concat('u', range * 7919 % {ROWS}), range * 31 % {ROWS}, "
                  f"days_add('2000-01-01', range % 3000), range % 10 FROM range({ROWS})")
            e.sql(f"INSERT INTO d.{table} VALUES (-1, 'u5', 5, NULL, 0), (-2, NULL, NULL, '2001-01-01', 0), (-3, 'größer', -7, NULL, 0)")
        yield e


@pytest.mark.parametrize("where", [
    "v = 'u5'", "v = 'größer'", "v = 'U5'", "v IN ('u5', 'u77', 'none')", "v = 'none'", "v <> 'u5' AND k < 3", "v = 'u5' OR k = 7",
    "n = 5", "n = -7", "n = 5.0", "n = '5'", "n IN (1, 2, NULL)", "n = 5 AND v = 'u6'", "NOT (n = 5) AND k < 4", "d = '2001-01-01'",
    "d = '2001-1-1'", "v IS NULL", "v = 'u5' AND x = 0", "v = concat('u', '5')",
])
def test_the_same_rows(engine, where):
    count = "SELECT count(*), sum(k), min(v), max(d) FROM d.{} WHERE " + where
    assert engine.sql(count.format("quick")) == engine.sql(count.format("plain"))


@pytest.mark.parametrize("query", [
    "SELECT count(*), sum(a.k), sum(b.k) FROM d.{0} a LEFT JOIN d.{0} b ON a.k = b.k + 1 AND b.v = 'u5' WHERE a.k < 2000",
    "SELECT count(*), sum(a.k), sum(b.k) FROM d.{0} a LEFT JOIN d.{0} b ON a.k = b.k + 1 WHERE b.v = 'u5'",
    "SELECT count(*), sum(a.k), sum(b.k) FROM d.{0} a JOIN d.{0} b ON a.n = b.n WHERE a.v = 'u5'",
    "SELECT count(*), sum(a.k) FROM d.{0} a WHERE a.k < 100 AND a.k NOT IN (SELECT k FROM d.{0} WHERE v = 'u7919')",
    "SELECT count(*), sum(k) FROM (SELECT k FROM d.{0} WHERE v = 'u5' UNION ALL SELECT k FROM d.{0} WHERE k < 9) u",
    "WITH w AS (SELECT * FROM d.{0}) SELECT (SELECT count(*) FROM w WHERE v = 'u5'), (SELECT count(*) FROM w)",
])
def test_only_where_it_is_asked_for(engine, query):
    """Another reference to the same table is read whole."""
    assert engine.sql(query.format("quick")) == engine.sql(query.format("plain"))


def test_other_values_of_the_same_text(engine):
    """Plans that are kept have the values of the query that asks."""
    for i in range(12):
        assert engine.sql(f"SELECT count(*) FROM d.quick WHERE v = 'u{i * 1000}'") == ((1,),)


def test_it_leaves_most_out(engine):
    def read(table):
        with engine.connect() as c, c.cursor(pymysql.cursors.DictCursor) as cursor:
            cursor.execute(f"EXPLAIN SELECT x FROM d.{table} WHERE v = 'u77'")
            return cursor.fetchall()[0]["Inputs"]
    assert "index=v" in read("quick") and "index" not in read("plain")


def test_indexes_come_and_go(engine):
    ddl = engine.sql("SHOW CREATE TABLE d.quick")[0][1]
    assert "INDEX `ix` (`n`) USING BITMAP COMMENT \"it's\"" in ddl and "roost" not in ddl
    engine.sql("CREATE INDEX other ON d.plain (v) USING BITMAP")
    engine.sql("ALTER TABLE d.plain ADD INDEX third (x)")
    seen = [(row[2], row[4], row[10]) for row in engine.sql("SHOW INDEX FROM d.plain")]
    assert seen == [("other", "v", "BITMAP"), ("third", "x", "BITMAP")]
    engine.sql("INSERT INTO d.plain VALUES (-9, 'late', 1, NULL, 0)")
    assert engine.sql("SELECT k FROM d.plain WHERE v = 'late'") == ((-9,),)
    assert engine.sql("SELECT count(*) FROM d.plain WHERE v = 'u5'") == ((2,),)  # older rows have no index
    engine.sql("DROP INDEX other ON d.plain")
    engine.sql("ALTER TABLE d.plain DROP INDEX third")
    assert engine.sql("SHOW INDEX FROM d.plain") == ()
    engine.sql("DELETE FROM d.plain WHERE k = -9")
    for statement, code in (("CREATE INDEX i ON d.plain (nothing)", 1072), ("CREATE INDEX ix ON d.quick (v)", 1061),
                            ("DROP INDEX i ON d.plain", 1091), (f"CREATE TABLE d.odd (k INT, INDEX i (z)) {ONE})", 1064)):
        with pytest.raises(pymysql.MySQLError) as error:
            engine.sql(statement)
        assert error.value.args[0] == code, statement
