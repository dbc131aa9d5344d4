"""Views, tables made of queries, and new names for tables: what a dbt project does all day."""

import pymysql
import pytest
from engine_fixture import Engine

pytestmark = pytest.mark.quick


@pytest.fixture(scope="module")
def engine():
    with Engine(be=1) as e:
        e.sql("CREATE DATABASE d")
        e.sql("CREATE DATABASE other")
        e.sql("CREATE TABLE d.t (a BIGINT NOT NULL, b VARCHAR(20), c DECIMAL(10,2), day DATE) "
              "DISTRIBUTED BY HASH(a) BUCKETS 2")
        e.sql("INSERT INTO d.t VALUES (1, 'x', 1.5, '2024-01-01'), (2, 'y', 2.25, '2024-01-02'), (3, 'x', NULL, NULL)")
        yield e


def refused(engine, statement, code, words=""):
    with pytest.raises(pymysql.MySQLError) as error:
        engine.sql(statement)
    assert error.value.args[0] == code, error.value
    assert words in error.value.args[1]


def test_a_view_is_its_query(engine):
    engine.sql("CREATE VIEW d.by_b (k COMMENT 'the key', n, total) COMMENT 'sums' AS\n"
               "SELECT b, count(*), sum(c) AS s FROM d.t GROUP BY b;")
    assert engine.sql("SELECT * FROM d.by_b ORDER BY k") == engine.sql("SELECT b, count(*), sum(c) FROM d.t GROUP BY b ORDER BY b")
    assert engine.sql("SELECT v.n, t.a FROM d.by_b v JOIN d.t ON t.b = v.k WHERE v.n > 1 ORDER BY a") == ((2, 1), (2, 3))
    assert engine.sql("SELECT max(n) FROM (SELECT d.by_b.n FROM d.by_b) x") == ((2,),)
    assert engine.sql("SELECT x1, x2 FROM d.by_b AS r(x1, x2, x3) WHERE x1 = 'y'") == (("y", 1),)
    with engine.connect(database="d") as c, c.cursor() as cursor:
        cursor.execute("WITH by_b AS (SELECT 7 AS n) SELECT n FROM by_b")
        assert cursor.fetchall() == ((7,),), "WITH hides it"


def test_it_follows_its_tables(engine):
    engine.sql("CREATE TABLE d.grows (a INT)")
    engine.sql("CREATE VIEW d.all_of_it AS SELECT count(*) AS n FROM d.grows")
    for n in range(3):
        assert engine.sql("SELECT n FROM d.all_of_it") == ((n,),)
        engine.sql("INSERT INTO d.grows VALUES (1)")


def test_names_are_of_where_it_was_written(engine):
    with engine.connect(database="d") as c, c.cursor() as cursor:
        cursor.execute("CREATE VIEW other.far AS SELECT a, b FROM t WHERE a > 1")
    with engine.connect(database="other") as c, c.cursor() as cursor:
        cursor.execute("SELECT sum(a) FROM far")
        assert cursor.fetchall() == ((5,),)
    assert [r["Field"] for r in engine.rows("DESC other.far")] == ["a", "b"]


def test_it_is_told(engine):
    engine.sql("CREATE VIEW d.told (k COMMENT 'it\\'s \"k\"', n) COMMENT 'c' AS SELECT b, count(*) FROM d.t GROUP BY b")
    assert ("told", "VIEW") in engine.sql("SHOW FULL TABLES FROM d") and ("t", "BASE TABLE") in engine.sql("SHOW FULL TABLES FROM d")
    assert [(r["Field"], r["Type"]) for r in engine.rows("DESC d.told")] == [("k", "varchar(65533)"), ("n", "bigint")]
    assert engine.sql("SELECT table_type FROM information_schema.tables WHERE table_name = 'told'") == (("VIEW",),)
    assert engine.sql("SELECT view_definition FROM information_schema.views WHERE table_name = 'told'") == (
        ("SELECT b, count(*) FROM d.t GROUP BY b",),)
    made = engine.sql("SHOW CREATE VIEW d.told")[0]
    assert engine.sql("SHOW CREATE TABLE d.told")[0] == made
    engine.sql("DROP VIEW d.told")
    engine.sql(made[1].replace("`told`", "d.`told`"))
    assert engine.sql("SHOW CREATE VIEW d.told")[0] == made, "what is told makes it again"


def test_replaced_and_dropped(engine):
    engine.sql("CREATE VIEW d.v AS SELECT 1 AS x")
    refused(engine, "CREATE VIEW d.v AS SELECT 2 AS x", 1050)
    engine.sql("CREATE VIEW IF NOT EXISTS d.v AS SELECT 3 AS x")
    assert engine.sql("SELECT x FROM d.v") == ((1,),)
    engine.sql("CREATE OR REPLACE VIEW d.v AS SELECT 4 AS x")
    assert engine.sql("SELECT x FROM d.v") == ((4,),)
    engine.sql("ALTER VIEW d.v AS SELECT 5 AS y, 6 AS z")
    assert engine.sql("SELECT * FROM d.v") == ((5, 6),)
    refused(engine, "ALTER VIEW d.nope AS SELECT 1", 1146)
    refused(engine, "CREATE OR REPLACE VIEW d.t AS SELECT 1 AS x", 1347)
    refused(engine, "DROP TABLE d.v", 1347, "is not BASE TABLE")
    refused(engine, "DROP VIEW d.t", 1347, "is not VIEW")
    refused(engine, "TRUNCATE TABLE d.v", 1347)
    refused(engine, "INSERT INTO d.v VALUES (1, 2)", 1471)
    engine.sql("DROP VIEW d.v")
    engine.sql("DROP VIEW IF EXISTS d.v")
    refused(engine, "SELECT * FROM d.v", 1146)


def test_what_cannot_be_a_view(engine):
    refused(engine, "CREATE VIEW d.bad AS SELECT nope FROM d.t", 1054)
    refused(engine, "CREATE VIEW d.bad AS SELECT 1 AS a, 2 AS a", 1060)
    refused(engine, "CREATE VIEW d.bad (a, b) AS SELECT 1", 1353)
    refused(engine, "CREATE VIEW d.bad AS INSERT INTO d.t VALUES (1)", 1064)
    engine.sql("CREATE VIEW d.one AS SELECT a FROM d.t")
    engine.sql("CREATE VIEW d.two AS SELECT a FROM d.one")
    refused(engine, "ALTER VIEW d.one AS SELECT a FROM d.two", 1462)
    refused(engine, "CREATE OR REPLACE VIEW d.one AS SELECT a FROM d.one", 1462)
    assert engine.sql("SELECT count(*) FROM d.two") == ((3,),)
    engine.sql("CREATE TABLE d.soon_gone (a INT)")
    engine.sql("CREATE VIEW d.orphan AS SELECT a FROM d.soon_gone")
    engine.sql("DROP TABLE d.soon_gone")
    refused(engine, "SELECT * FROM d.orphan", 1356, "soon_gone")


def test_a_table_of_a_query(engine):
    engine.sql("CREATE TABLE d.made DISTRIBUTED BY HASH(b) BUCKETS 2 PROPERTIES ('replication_num' = '1') AS "
               "SELECT b, count(*) AS n, sum(a) AS s, max(c) AS c, min(day) AS day, NULL AS nothing, 1.5 AS r FROM d.t GROUP BY b")
    assert engine.sql("SELECT b, n, s, c FROM d.made ORDER BY b") == engine.sql(
        "SELECT b, count(*), sum(a), max(c) FROM d.t GROUP BY b ORDER BY b")
    types = {r["Field"]: r["Type"] for r in engine.rows("DESC d.made")}
    assert (types["b"], types["n"], types["s"], types["c"], types["day"]) == (
        "varchar(65533)", "bigint", "bigint", "decimal(10,2)", "date")
    assert "DISTRIBUTED BY HASH(`b`) BUCKETS 2" in engine.sql("SHOW CREATE TABLE d.made")[0][1]
    engine.sql("CREATE TABLE d.named (x, y) AS SELECT a, b FROM d.t WHERE a < 3")
    assert engine.sql("SELECT x, y FROM d.named ORDER BY x") == ((1, "x"), (2, "y"))
    engine.sql("CREATE TABLE IF NOT EXISTS d.named AS SELECT 1 AS x")
    assert engine.sql("SELECT count(*) FROM d.named") == ((2,),)
    refused(engine, "CREATE TABLE d.named AS SELECT 1 AS x", 1050)
    refused(engine, "CREATE TABLE d.half DISTRIBUTED BY HASH(z) AS SELECT 1 AS x", 1064, "'z'")
    refused(engine, "CREATE TABLE d.half (x INT) AS SELECT 1 AS x", 1064, "names only")


def test_a_table_that_could_not_be_filled_is_none(engine):
    refused(engine, "CREATE TABLE d.half AS SELECT CAST(repeat('1', 2000000000) AS BIGINT) AS x FROM d.t", 1064)
    assert engine.sql("SHOW TABLES FROM d LIKE 'half'") == ()


def test_names_change(engine):
    engine.sql("CREATE TABLE d.old AS SELECT 1 AS x")
    engine.sql("CREATE TABLE d.new AS SELECT 2 AS x")
    engine.sql("ALTER TABLE d.old SWAP WITH new")
    assert engine.sql("SELECT (SELECT x FROM d.old), (SELECT x FROM d.new)") == ((2, 1),)
    engine.sql("ALTER TABLE d.new RENAME newer")
    assert engine.sql("SELECT x FROM d.newer") == ((1,),)
    refused(engine, "SELECT x FROM d.new", 1146)
    refused(engine, "ALTER TABLE d.old RENAME newer", 1050)
    refused(engine, "ALTER TABLE d.old SWAP WITH nope", 1051)


def test_a_restart_keeps_them(engine):
    engine.sql("CREATE VIEW d.kept AS SELECT a + 1 AS a FROM d.t")
    before = engine.sql("SHOW FULL TABLES FROM d")
    engine.processes["fe"].stop()
    engine.start_fe()
    engine.wait_alive()
    assert engine.sql("SHOW FULL TABLES FROM d") == before
    assert engine.sql("SELECT sum(a) FROM d.kept") == ((9,),)
