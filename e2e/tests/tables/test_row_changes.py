"""UPDATE and DELETE write little, and conflict only over the same keys."""

import threading
from concurrent.futures import ThreadPoolExecutor

import pymysql
import pytest
from faults_fixture import KINDS, Faulty, rng


@pytest.fixture(scope="module")
def engine():
    with Faulty(be=1, cn=1) as e:
        e.sql("CREATE DATABASE d")
        yield e


@pytest.fixture(params=[(keys, kind) for keys in ("PRIMARY", "UNIQUE") for kind in KINDS], ids="-".join)
def keyed(engine, request):
    keys, kind = request.param
    engine.sql("DROP TABLE IF EXISTS d.t")
    engine.sql(f"CREATE TABLE d.t (k INT, name VARCHAR(9), v INT) {keys} KEY(k, name) {KINDS[kind]}")
    engine.sql("INSERT INTO d.t SELECT r.range, 'a', 0 FROM range(1000) r")


def written(engine, statement):
    """The rows that it reports, and those that it stores."""
    with engine.connect(autocommit=True) as c, c.cursor() as cursor:
        affected = cursor.execute(statement)
    loads = [row for row in engine.rows("SELECT * FROM information_schema.loads") if row["LABEL"].startswith(("update", "delete"))]
    return affected, int(max(loads, key=lambda row: int(row["ID"]))["SINK_ROWS"])


def commits(engine, first, *meanwhile):
    with engine.connect() as c, c.cursor() as cursor:
        cursor.execute("BEGIN")
        cursor.execute(first)
        for statement in meanwhile:
            engine.sql(statement)
        try:
            cursor.execute("COMMIT")
        except pymysql.MySQLError as error:
            if error.args[0] != 1213:
                raise
            return False
    return True


@pytest.mark.long("variants", cases="(UNIQUE|PRIMARY-local|PARTITION)")
@pytest.mark.usefixtures("keyed")
def test_a_row_with_several_matches_is_written_once(engine):
    engine.sql("CREATE TABLE IF NOT EXISTS d.pairs PRIMARY KEY (a, b) AS SELECT CAST(r.range % 10 AS INT) AS a, "
               "CAST(r.range DIV 10 AS INT) AS b, CAST(r.range % 10 AS INT) AS c FROM range(30) r")
    for n, condition in enumerate(["p.a = t.k", "p.c = t.k", "p.a = t.k AND p.b = p.b", "p.a = t.k AND (p.b = 0 OR p.b = 1)",
                                   "p.a = t.k AND p.b = 1", "p.a = t.k AND p.b >= t.v - 100"], 1):
        assert written(engine, f"UPDATE d.t SET v = v + 1 FROM d.pairs p WHERE {condition}") == (10, 10), condition
        assert engine.sql("SELECT count(*), sum(v) FROM d.t") == ((1000, 10 * n),)


@pytest.mark.long("variants", cases="(UNIQUE|PRIMARY-local|PARTITION)")
@pytest.mark.usefixtures("keyed")
def test_a_change_that_cannot_repeat_a_key_is_not_deduplicated(engine):
    def groups(statement):
        with engine.connect(autocommit=True) as c, c.cursor() as cursor:
            cursor.execute("SET enable_profile = true")
            assert cursor.execute(statement) == 10
            cursor.execute("SELECT last_query_id()")
            cursor.execute(f"ANALYZE PROFILE FROM '{cursor.fetchone()[0]}'")
            return any("__roost_order" in line for line, in cursor.fetchall())

    engine.sql("CREATE TABLE IF NOT EXISTS d.ids PRIMARY KEY (a) AS SELECT CAST(r.range AS INT) AS a, CAST(r.range AS INT) AS b "
               "FROM range(10) r")
    assert not groups("UPDATE d.t SET v = v + 1 WHERE k < 10")
    assert not groups("UPDATE d.t SET v = v + b FROM d.ids WHERE a = k")
    assert not groups("DELETE FROM d.t WHERE k >= 990")
    assert engine.sql("SELECT count(*), sum(v) FROM d.t") == ((990, 55),)


@pytest.mark.long("variants", cases="(UNIQUE|PRIMARY-local|PARTITION)")
@pytest.mark.usefixtures("keyed")
def test_transactions_conflict_by_key(engine):
    add = "UPDATE d.t SET v = v + 1 WHERE "
    assert commits(engine, add + "k < 10", add + "k BETWEEN 10 AND 19", "DELETE FROM d.t WHERE k = 20")
    assert not commits(engine, add + "k < 10", add + "k = 9", add + "k = 30")
    assert not commits(engine, add + "k = 40", "DELETE FROM d.t WHERE k = 40")
    assert not commits(engine, "UPDATE d.t SET v = (SELECT sum(v) FROM d.t) WHERE k = 50", add + "k = 51")
    assert engine.sql("SELECT count(*), sum(v) FROM d.t") == ((998, 23),)
    assert written(engine, add + "k = 7") == written(engine, "DELETE FROM d.t WHERE k = 8") == (1, 1)


@pytest.mark.long("variants", cases="(UNIQUE|PRIMARY-local|PARTITION)")
@pytest.mark.usefixtures("keyed")
def test_no_increment_is_lost(engine):
    conditions = ["k = 0", "k = 0", "k = 1", "k = 2", "k < 3", "TRUE"] * 4
    with ThreadPoolExecutor(12) as pool:
        list(pool.map(lambda where: engine.sql(f"UPDATE d.t SET v = v + 1 WHERE {where}"), conditions))
    assert engine.sql("SELECT v FROM d.t WHERE k < 4 ORDER BY k") == ((16,), (12,), (12,), (4,))


@pytest.mark.long("variants", cases="(UNIQUE|PRIMARY-local|PARTITION)")
@pytest.mark.usefixtures("keyed")
def test_loads_conflict_by_key_and_compaction_does_not(engine):
    loads = [f"INSERT INTO d.t VALUES (1, 'a', {i})" for i in range(12)]
    assert not commits(engine, "UPDATE d.t SET v = -1 WHERE k < 2", *loads, "ALTER TABLE d.t COMPACT")
    assert not commits(engine, "DELETE FROM d.t WHERE k IN (2, 3)", "INSERT INTO d.t VALUES (3, 'a', 5)")
    assert commits(engine, "UPDATE d.t SET v = 9 WHERE k = 0", *loads, "ALTER TABLE d.t COMPACT")
    assert engine.sql("SELECT k, v FROM d.t WHERE k < 4 ORDER BY k") == ((0, 9), (1, 11), (2, 0), (3, 5))


def test_unique_keys_may_be_null_and_may_be_updated(engine):
    engine.sql("CREATE TABLE d.u (k INT, v INT) UNIQUE KEY(k)")
    engine.sql("INSERT INTO d.u VALUES (NULL, 0), (1, 1), (2, 2)")
    engine.sql("DELETE FROM d.u WHERE k IS NULL")
    assert not commits(engine, "UPDATE d.u SET v = 5 WHERE k = 1", "UPDATE d.u SET k = 3 WHERE k = 1")
    assert engine.sql("SELECT * FROM d.u ORDER BY k") == ((2, 2), (3, 1))


@pytest.mark.parametrize("kind", KINDS)
def test_files_without_a_match_stay(engine, kind):
    name, random = f"d.dup_{kind}", rng("unmatched")
    engine.sql(f"CREATE TABLE {name} (k INT, p INT NOT NULL, v INT) PARTITION BY (p) {KINDS[kind].replace('2', '1')}")
    engine.sql(f"INSERT INTO {name} SELECT r.range, r.range % 20, r.range FROM range(2000) r")
    assert written(engine, f"DELETE FROM {name} WHERE v = 77") == (1, 0)
    assert written(engine, f"UPDATE {name} SET p = 30 WHERE v IN (1, 18)") == (2, 2)
    left = set(range(1999)) - {77}
    engine.sql(f"DELETE FROM {name} WHERE v = (SELECT max(v) FROM {name})")
    for n in (2, 5, 40):
        some = random.sample(sorted(left), n)
        engine.sql(f"DELETE FROM {name} WHERE v IN {tuple(some)}")
        left -= set(some)
    assert sorted(v for v, in engine.sql(f"SELECT v FROM {name}")) == sorted(left)


@pytest.mark.long("variants", cases="(UNIQUE|PRIMARY-local|PARTITION)")
@pytest.mark.parametrize("kind", KINDS)
@pytest.mark.parametrize("partitions", ["", "PARTITION BY (p)"])
def test_transactions_in_one_file_conflict_by_row(engine, kind, partitions):
    t = f"d.rows_{kind}{len(partitions)}"
    engine.sql(f"CREATE TABLE {t} (k INT, p INT, v INT) {partitions} {KINDS[kind]}")
    engine.sql(f"INSERT INTO {t} SELECT r.range, r.range % 2, 0 FROM range(300) r")
    add, delete = f"UPDATE {t} SET v = v + 1 WHERE ", f"DELETE FROM {t} WHERE "
    assert commits(engine, add + "k < 10", add + "k BETWEEN 10 AND 19", delete + "k = 20")
    assert not commits(engine, add + "k BETWEEN 30 AND 39", delete + "k = 50", add + "k = 39")
    assert not commits(engine, delete + "k < 290", add + "k > 100")
    assert engine.sql(f"SELECT count(*), sum(v) FROM {t}") == ((298, 220),)
    engine.sql(f"ALTER TABLE {t} COMPACT")
    assert not commits(engine, delete + "k <= 150 AND k > 9", add + "k >= 150")
    engine.sql(f"ALTER TABLE {t} COMPACT")
    assert commits(engine, delete + "k < 150", delete + "k >= 150")  # together they empty the files
    for statement in ("SELECT 1", add + "TRUE", f"ANALYZE TABLE {t}", f"ALTER TABLE {t} COMPACT"):
        engine.sql(statement)
        assert engine.sql(f"SELECT count(*), min(k) FROM {t}") == ((0, None),)
        assert not engine.sql(f"SELECT * FROM {t}")


@pytest.mark.parametrize("kind", KINDS)
def test_entities_are_reloaded_at_once(engine, kind):
    t, entities = f"d.reloaded_{kind}", [0, 1, 2, 3, 4, 4]
    engine.sql(f"CREATE TABLE {t} (k INT, entity INT) {KINDS[kind]}")
    engine.sql(f"INSERT INTO {t} SELECT r.range, r.range % 5 FROM range(20000) r")
    written_all = threading.Barrier(len(entities), timeout=120)

    def reload(entity):
        with engine.connect() as c, c.cursor() as cursor:
            for statement in ("BEGIN", f"DELETE FROM {t} WHERE entity = {entity} AND k < 99", f"DELETE FROM {t} WHERE entity = {entity}",
                              f"INSERT INTO {t} VALUES (-1, {entity})"):
                cursor.execute(statement)
            written_all.wait()
            try:
                return cursor.execute("COMMIT")
            except pymysql.MySQLError as error:
                return error.args[0]

    with ThreadPoolExecutor(len(entities)) as pool:
        assert sorted(pool.map(reload, entities)) == [0, 0, 0, 0, 0, 1213]
    assert engine.sql(f"SELECT * FROM {t} ORDER BY entity") == tuple((-1, entity) for entity in range(5))


MOVE = ("MERGE INTO m USING (SELECT 1 AS k UNION ALL SELECT 2 UNION ALL SELECT 9) s ON m.k = s.k WHEN MATCHED AND s.k = 2 THEN DELETE "
        "WHEN MATCHED THEN UPDATE SET k = {} WHEN NOT MATCHED THEN INSERT VALUES (s.k, 0)")


@pytest.mark.parametrize("table", [*(f"(k INT, v INT) UNIQUE KEY (k) {kind}" for kind in KINDS.values()),
                                   "(k INT, v INT REPLACE) PARTITION BY (k)"], ids=[*KINDS, "aggregate"])
def test_a_key_that_replaces_another_row_fails(engine, table):
    with engine.connect(database="d", autocommit=True) as c, c.cursor() as cursor:
        cursor.execute("DROP TABLE IF EXISTS m")
        cursor.execute(f"CREATE TABLE m {table}")
        for statement, lost in (("UPDATE m SET k = 2 WHERE k = 1", 1), ("UPDATE m SET k = 4 - k", 0), ("UPDATE m SET k = 7", 3),
                                ("UPDATE m SET k = NULL WHERE k = 3", 1), ("UPDATE m SET k = '03' WHERE k > 1", 1),
                                (MOVE.format(2), 0), (MOVE.format(3), 1), (MOVE.format(9), 1)):
            cursor.execute("INSERT OVERWRITE m VALUES (1, 1), (2, 2), (3, 3), (NULL, 4)")
            if lost:
                with pytest.raises(pymysql.IntegrityError, match=f" {lost} other row"):
                    cursor.execute(statement)
                cursor.execute("SELECT * FROM m ORDER BY v")
                assert cursor.fetchall() == ((1, 1), (2, 2), (3, 3), (None, 4))
            else:
                cursor.execute(statement)
                assert cursor.execute("SELECT * FROM m") == 4
