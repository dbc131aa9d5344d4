"""ALTER TABLE: columns come, go and change over rows that stay as they were written; and beside loads and other changes."""

import datetime
import threading
from decimal import Decimal

import pymysql
import pytest
from faults_fixture import KINDS, Faulty, refused, rng, rounds


@pytest.fixture(scope="module")
def engine():
    with Faulty(be=2, cn=1) as e:
        e.sql("CREATE DATABASE d")
        yield e


@pytest.fixture(params=KINDS)
def table(engine, request):
    engine.sql(f"CREATE TABLE d.t (k INT NOT NULL, n INT, v VARCHAR(10)) DUPLICATE KEY(k) {KINDS[request.param]}")
    engine.sql("INSERT INTO d.t VALUES (1, 10, 'a'), (2, NULL, 'b'), (3, 30, NULL)")
    yield "d.t"
    engine.sql("DROP TABLE d.t")


def test_old_rows_have_new_columns(engine, table):
    engine.sql("ALTER TABLE d.t ADD COLUMN place VARCHAR(5) DEFAULT 'it''s' AFTER k, ADD COLUMN (x DECIMAL(6,2) NOT NULL DEFAULT '1.5', "
               "day DATE DEFAULT '2024-02-29')")
    engine.sql("INSERT INTO d.t (k) VALUES (4)")
    day = datetime.date(2024, 2, 29)
    old = ("it's", Decimal("1.50"), day)
    assert engine.sql("SELECT k, place, x, day, n FROM d.t ORDER BY k") == ((1, *old, 10), (2, *old, None), (3, *old, 30), (4, *old, None))
    assert [row[:2] for row in engine.sql("DESC d.t")] == [
        ("k", "int"), ("place", "varchar(5)"), ("n", "int"), ("v", "varchar(10)"), ("x", "decimal(6,2)"), ("day", "date")]
    assert engine.sql("SELECT column_name FROM information_schema.columns WHERE table_schema = 'd' AND table_name = 't' AND "
                      "ordinal_position = 2") == (("place",),)
    assert engine.sql("SELECT count(*), count(place), sum(x) FROM d.t WHERE place = 'it''s' AND x > 1") == ((4, 4, Decimal("6.00")),)


def test_names_go_round(engine, table):
    """Columns that swap names, and one that takes the name of a dropped one, keep their own values."""
    engine.sql("ALTER TABLE d.t RENAME COLUMN n TO m, RENAME COLUMN v TO n")
    engine.sql("INSERT INTO d.t (k, m, n) VALUES (4, 40, 'd')")
    assert engine.sql("SELECT m, n FROM d.t ORDER BY k") == ((10, "a"), (None, "b"), (30, None), (40, "d"))
    engine.sql("ALTER TABLE d.t DROP COLUMN m")
    engine.sql("ALTER TABLE d.t ADD COLUMN m INT DEFAULT '5'")
    assert engine.sql("SELECT * FROM d.t ORDER BY k") == ((1, "a", 5), (2, "b", 5), (3, None, 5), (4, "d", 5))
    engine.sql("UPDATE d.t SET m = 6 WHERE k = 1")
    engine.sql("DELETE FROM d.t WHERE n = 'b'")
    assert engine.sql("SELECT * FROM d.t ORDER BY k") == ((1, "a", 6), (3, None, 5), (4, "d", 5))
    engine.sql("ALTER TABLE d.t RENAME COLUMN k TO id")
    assert engine.sql("SELECT id FROM d.t WHERE id = 3") == ((3,),)


def test_types_widen(engine, table):
    engine.sql("ALTER TABLE d.t MODIFY COLUMN n BIGINT COMMENT 'wide', MODIFY COLUMN v VARCHAR(30)")
    engine.sql("INSERT INTO d.t VALUES (4, 5000000000, 'longer than ten bytes')")
    assert engine.sql("SELECT sum(n) FROM d.t") == ((5000000040,),)
    engine.sql("ALTER TABLE d.t MODIFY COLUMN n VARCHAR(20) AFTER v")
    assert engine.sql("SELECT * FROM d.t ORDER BY k") == (
        (1, "a", "10"), (2, "b", None), (3, None, "30"), (4, "longer than ten bytes", "5000000000"))
    refused(engine, "ALTER TABLE d.t MODIFY COLUMN v INT", 1292)
    engine.sql("ALTER TABLE d.t MODIFY COLUMN n BIGINT")
    assert engine.sql("SELECT n + 1 FROM d.t WHERE k IN (1, 4) ORDER BY k") == ((11,), (5000000001,))


def test_refusals(engine, table):
    engine.sql("CREATE VIEW d.w AS SELECT k FROM d.t")
    for statement, code in (("ALTER TABLE d.nope ADD COLUMN x INT", 1146), ("ALTER TABLE d.t ADD COLUMN V INT", 1060),
                            ("ALTER TABLE d.t DROP COLUMN nope", 1091), ("ALTER TABLE d.t ADD COLUMN x INT DEFAULT 'abc'", 1067),
                            ("ALTER TABLE d.t ADD COLUMN x DATE NOT NULL", 1364), ("ALTER TABLE d.t MODIFY COLUMN v VARCHAR(3)", 1064),
                            ("ALTER TABLE d.t MODIFY COLUMN n SMALLINT", 1064), ("ALTER TABLE d.t MODIFY COLUMN n INT NOT NULL", 1064),
                            ("ALTER TABLE d.t ADD COLUMN x INT FIRST", 1064), ("ALTER TABLE d.w ADD COLUMN x INT", 1347),
                            ("ALTER TABLE d.t ADD COLUMN x INT, DROP COLUMN nope", 1091), ("ALTER TABLE d.t SET ('x' = 'y')", 1064),
                            ("ALTER TABLE d.t ADD COLUMN x VARIANT", 1235)):
        refused(engine, statement, code)
    assert [row[0] for row in engine.sql("DESC d.t")] == ["k", "n", "v"], "all steps or none"
    engine.sql("DROP VIEW d.w")


def test_what_shows_it(engine, table):
    engine.sql("ALTER TABLE d.t ADD COLUMN z INT, COMMENT = 'about t', SET ('compression' = 'ZSTD')")
    engine.sql("ALTER TABLE d.t MODIFY COLUMN z COMMENT 'about z'")
    text = engine.sql("SHOW CREATE TABLE d.t")[0][1]
    assert all(part in text for part in ("about t", "about z", '"compression" = "ZSTD"'))
    job, = engine.rows("SHOW ALTER TABLE COLUMN FROM d WHERE TableName = 't' ORDER BY CreateTime DESC LIMIT 1")
    assert job["State"] == "FINISHED"
    engine.sql("CREATE TABLE d.alike LIKE d.t")
    engine.sql("CREATE TABLE IF NOT EXISTS d.alike LIKE d.t")
    assert engine.sql("SHOW CREATE TABLE d.alike")[0][1] == text.replace("`t`", "`alike`")
    assert engine.sql("SELECT count(*) FROM d.alike") == ((0,),)
    engine.sql("INSERT INTO d.alike SELECT * FROM d.t")
    assert engine.sql("SELECT k, z FROM d.alike ORDER BY k") == ((1, None), (2, None), (3, None))
    engine.sql("DROP TABLE d.alike")


def test_a_join_and_statistics_over_it(engine, table):
    engine.sql("ALTER TABLE d.t ADD COLUMN g INT DEFAULT '2' AFTER k")
    engine.sql("ANALYZE TABLE d.t")
    stats = dict(engine.sql("SELECT column_name, max FROM _statistics_.column_statistics WHERE table_name = 'd.t'"))
    assert stats["g"] == "2"
    assert engine.sql("SELECT a.k, b.k FROM d.t a JOIN d.t b ON a.g = b.k WHERE b.v = 'b' ORDER BY 1") == ((1, 2), (2, 2), (3, 2))


def test_beside_loads(engine, table):
    """Rows that were sent under the old columns or the new ones are all there, each once."""
    errors, loads = [], rounds(12, 100)

    def load(first):
        for i in range(loads):
            answer = engine.stream_load("d", "t", f"{first + i},7", columns="k, n", column_separator=",")
            if answer["Status"] != "Success":
                errors.append(answer)

    threads = [threading.Thread(target=load, args=(1000 * n,)) for n in (1, 2)]
    for thread in threads:
        thread.start()
    random = rng("alter")
    names = ["n"]
    for i in range(rounds(6, 40)):
        if random.random() < 0.5 and len(names) > 1:
            engine.sql(f"ALTER TABLE d.t DROP COLUMN {names.pop()}")
        else:
            names.append(f"x{i}")
            engine.sql(f"ALTER TABLE d.t ADD COLUMN x{i} INT DEFAULT '{i}'")
        assert engine.sql("SELECT count(*) - count(DISTINCT k) FROM d.t") == ((0,),)
    for thread in threads:
        thread.join()
    assert not errors
    assert engine.sql("SELECT count(*), sum(n) FROM d.t WHERE k >= 1000") == ((2 * loads, 14 * loads),)
    for name in names[1:]:
        assert engine.sql(f"SELECT min({name}), max({name}), count(*) - count({name}) FROM d.t") == ((int(name[1:]), int(name[1:]), 0),)


def test_killed_while_it_changes(engine, table):
    """After kill -9 of the FE each change is there whole or not at all, and no row is lost."""
    random = rng("alter killed")
    for i in range(rounds(3, 40)):
        before = [row[0] for row in engine.sql("DESC d.t")]

        def alter(i=i):
            try:
                engine.sql(f"ALTER TABLE d.t ADD COLUMN p{i} INT DEFAULT '1', ADD COLUMN q{i} INT DEFAULT '2'")
            except pymysql.MySQLError:
                pass

        thread = threading.Thread(target=alter)
        thread.start()
        thread.join(random.random() * 0.05)
        engine.kill("fe")
        thread.join()
        engine.back("fe")
        engine.wait_alive()
        now = [row[0] for row in engine.sql("DESC d.t")]
        assert now in (before, [*before, f"p{i}", f"q{i}"])
        assert engine.sql("SELECT k, n, v FROM d.t ORDER BY k") == ((1, 10, "a"), (2, None, "b"), (3, 30, None))
        assert all(engine.sql(f"SELECT sum({c}) FROM d.t") == ((3 * (1 if c[0] == "p" else 2),),) for c in now[3:])


def test_headers_say_it_in_sql(engine, table):
    """Stream Load: defaults for what the file lacks, columns with expressions, and a condition."""
    engine.sql("ALTER TABLE d.t ADD COLUMN day DATE, ADD COLUMN s VARCHAR(9) DEFAULT 'new'")
    answer = engine.stream_load("d", "t", "7,31.01.2024\n8,01.02.2024\n9,02.02.2024\n", column_separator=",", where="k > 7",
                                columns="k, d, day = str_to_date(d, '%d.%m.%Y'), v = concat('a,', k)")
    assert (answer["Status"], answer["NumberUnselectedRows"]) == ("Success", 1), answer
    day = datetime.date(2024, 2, 1)
    assert engine.sql("SELECT k, v, day, s FROM d.t WHERE k > 3 ORDER BY k") == (
        (8, "a,8", day, "new"), (9, "a,9", day + datetime.timedelta(1), "new"))
    for header, value in (("columns", "k, v = (SELECT 1)"), ("columns", "k, v = nope(k)"), ("where", "k >"), ("columns", "k, v = x")):
        answer = engine.stream_load("d", "t", "7\n", **{header: value})
        assert answer["Status"] == "Fail", (value, answer)


def test_views_over_it(engine, table):
    """A view keeps its columns, whatever else its tables get; without one that it had it says so."""
    engine.sql("CREATE VIEW d.w AS SELECT * FROM d.t")
    engine.sql("ALTER TABLE d.t ADD COLUMN x INT DEFAULT '5' AFTER k, ADD COLUMN y INT")
    assert engine.sql("SELECT * FROM d.w ORDER BY k")[0] == (1, 10, "a")
    assert engine.sql("SELECT sum(n) FROM d.w WHERE v IS NULL") == ((30,),)
    engine.sql("ALTER TABLE d.t DROP COLUMN v")
    refused(engine, "SELECT k FROM d.w", 1356)
    engine.sql("DROP VIEW d.w")


def test_a_new_default_changes_no_stored_row(engine, table):
    engine.sql("ALTER TABLE d.t ADD COLUMN x INT NOT NULL DEFAULT '5', ADD COLUMN twice INT AS 2 * k")
    engine.sql("ALTER TABLE d.t ALTER COLUMN x SET DEFAULT 6, MODIFY COLUMN n DEFAULT '7'")
    engine.sql("INSERT INTO d.t (k) VALUES (4)")
    refused(engine, "ALTER TABLE d.t ALTER COLUMN n SET DEFAULT 'many'", 1067)
    refused(engine, "ALTER TABLE d.t ALTER COLUMN twice DROP DEFAULT", 1067)
    engine.sql("ALTER TABLE d.t ALTER x DROP DEFAULT, CHANGE n m BIGINT")
    refused(engine, "INSERT INTO d.t (k) VALUES (5)", 1364)
    assert engine.sql("SELECT m, x FROM d.t ORDER BY k") == ((10, 5), (None, 5), (30, 5), (7, 6))


def test_a_materialized_view_is_placed_like_a_table(engine):
    engine.sql("CREATE TABLE d.base AS SELECT 1 AS k")
    engine.sql("CREATE MATERIALIZED VIEW d.placed REFRESH MANUAL PROPERTIES ('replication_num' = '1') AS SELECT k FROM d.base")
    refused(engine, "ALTER MATERIALIZED VIEW d.placed SET ('storage_volume' = 'other')", 1235)
    refused(engine, "ALTER MATERIALIZED VIEW d.placed SET ('replication_num' = '0')", 1064)
    engine.sql("ALTER MATERIALIZED VIEW d.placed SET ('replication_num' = '2')")
    engine.sql("REFRESH MATERIALIZED VIEW d.placed WITH SYNC MODE")
    assert engine.sql("SELECT k FROM d.placed") == ((1,),)
    assert '"replication_num" = "2"' in engine.sql("SHOW CREATE MATERIALIZED VIEW d.placed")[0][1]
