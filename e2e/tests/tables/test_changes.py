"""UPDATE, DELETE and INSERT OVERWRITE: exactly the rows that are meant, at once, beside loads and other changes."""

import threading

import pymysql
import pytest
from faults_fixture import Faulty
from formats_fixture import COLUMNS

KINDS = {"local": "DISTRIBUTED BY HASH(k) BUCKETS 3", "bucket": "PROPERTIES ('storage_volume' = 'builtin_storage_volume')"}


@pytest.fixture(scope="module")
def engine():
    with Faulty(be=2, cn=1) as e:
        e.sql("CREATE DATABASE d")
        yield e


@pytest.fixture(params=KINDS)
def table(engine, request):
    engine.sql(f"CREATE TABLE d.t (k BIGINT NOT NULL, g INT, v VARCHAR(20)) {KINDS[request.param]}")
    engine.sql("INSERT INTO d.t VALUES " + ",".join(f"({i}, {i % 10 if i % 7 else 'NULL'}, 'v{i}')" for i in range(1000)))
    engine.sql("INSERT INTO d.t VALUES (9007199254740993, 1, 'large')")
    yield "d.t"
    engine.sql("DROP TABLE d.t")


def affected(engine, statement):
    with engine.connect() as c, c.cursor() as cursor:
        return cursor.execute(statement)


@pytest.mark.long("variants", cases="bucket")
def test_rows_go_and_stay(engine, table):
    want = [r for r in engine.sql("SELECT * FROM d.t ORDER BY k") if r[1] != 3]
    assert affected(engine, "DELETE FROM d.t WHERE g = 3") == 1002 - 1 - len(want)
    assert list(engine.sql("SELECT * FROM d.t ORDER BY k")) == want, "a NULL is no match"
    assert affected(engine, "DELETE FROM d.t WHERE g = 3") == 0
    assert affected(engine, "DELETE FROM d.t AS x WHERE x.k IN (SELECT max(k) FROM d.t) -- the largest") == 1
    assert engine.sql("SELECT max(k) FROM d.t") == ((999,),)
    assert affected(engine, "DELETE FROM d.t") == len(want) - 1
    assert engine.sql("SELECT count(*) FROM d.t") == ((0,),)
    engine.sql("INSERT INTO d.t VALUES (1, 1, 'again')")
    assert engine.sql("SELECT v FROM d.t") == (("again",),)


@pytest.mark.long("variants", cases="bucket")
def test_values_change(engine, table):
    before = engine.sql("SELECT k, g, v FROM d.t ORDER BY k")
    assert affected(engine, "UPDATE d.t SET g = g * 2 + 0.0, v = concat(t.v, '(', g, ')') WHERE k < 100 AND g > 1") > 50
    want = tuple((k, g * 2, f"{v}({g})") if k < 100 and g is not None and g > 1 else (k, g, v) for k, g, v in before)
    assert engine.sql("SELECT k, g, v FROM d.t ORDER BY k") == want, "what is not meant stays, to the last digit"
    engine.sql("UPDATE d.t x SET x.v = NULL")
    assert engine.sql("SELECT count(*), count(v) FROM d.t") == ((1001, 0),)
    first = "WITH few AS (SELECT k AS n FROM d.t WHERE k < 3)"
    assert affected(engine, f"{first} UPDATE d.t SET v = (SELECT max(n) FROM few) WHERE k IN (SELECT n FROM few)") == 3
    assert engine.sql("SELECT v, count(*) FROM d.t WHERE v IS NOT NULL GROUP BY v") == (("2", 3),)
    assert affected(engine, f"{first} DELETE FROM d.t WHERE k IN (SELECT n FROM few)") == 3


@pytest.mark.long("variants", cases="bucket")
def test_all_at_once(engine, table):
    engine.sql("INSERT OVERWRITE d.t SELECT k, g, upper(v) FROM d.t WHERE k < 10")
    assert engine.sql("SELECT min(v), count(*) FROM d.t") == (("V0", 10),)
    engine.sql("INSERT OVERWRITE TABLE d.t (k) VALUES (5), (6)")
    assert engine.sql("SELECT * FROM d.t ORDER BY k") == ((5, None, None), (6, None, None))


def test_every_type_stays_as_it_is(engine):
    engine.sql(f"CREATE TABLE d.types (k INT, {', '.join(f'{c} {kind}' for c, kind in COLUMNS.items())})")
    engine.sql("INSERT INTO d.types VALUES (1, true, -128, -32768, -2147483648, -9223372036854775808, "
               "170141183460469231731687303715884105727, 0.5, -1.25e-300, -1234567890123456.7891, '0001-01-01', "
               "'2024-02-29 23:59:59.123456', 'abc', 'größer', 'line\\nand\\ttab', 'raw'), (2" + ", NULL" * len(COLUMNS) + ")")
    before = engine.sql("SELECT * FROM d.types ORDER BY k")
    same = ", ".join(f"{c} = {c}" for c in COLUMNS)
    assert affected(engine, f"UPDATE d.types SET {same}") == 2
    assert engine.sql("SELECT * FROM d.types ORDER BY k") == before
    assert affected(engine, "DELETE FROM d.types WHERE k = 2") == 1
    assert engine.sql("SELECT * FROM d.types") == before[:1]


@pytest.mark.long("variants", cases="bucket")
def test_refusals(engine, table):
    engine.sql("CREATE VIEW d.w AS SELECT k FROM d.t")
    for statement, code in (("DELETE FROM d.nope WHERE k = 1", 1146), ("DELETE FROM d.t WHERE nope = 1", 1054),
                            ("UPDATE d.t SET nope = 1", 1054), ("UPDATE d.t SET g = 1, G = 2", 1110),
                            ("UPDATE d.w SET k = 1", 1288), ("DELETE FROM d.w", 1288), ("UPDATE d.t SET g = ", 1064),
                            ("UPDATE d.t SET v = '123456789012345678901'", 1064), ("UPDATE d.t SET k = NULL", 1064),
                            ("DELETE FROM information_schema.tables", 1044), ("DELETE FROM d.t WHERE (k = 1", 1064)):
        with pytest.raises(pymysql.MySQLError) as error:
            engine.sql(statement)
        assert error.value.args[0] == code, (statement, error.value)
    assert engine.sql("SELECT count(*) FROM d.t") == ((1001,),)
    engine.sql("DROP VIEW d.w")


@pytest.mark.long("variants", cases="bucket")
def test_side_by_side(engine, table):
    """Loads add, deletes take, updates count, all at once: nothing is lost, nothing comes twice."""
    engine.sql("DELETE FROM d.t")
    engine.sql("INSERT INTO d.t SELECT 0, 0, 'counter'")
    errors = []

    def work(statements):
        try:
            for statement in statements:
                engine.sql(statement)
        except pymysql.MySQLError as error:
            errors.append(error)

    rounds = 6
    jobs = [[f"INSERT INTO d.t VALUES ({100 * n + i}, {n}, 'x')" for i in range(1, rounds + 1)] for n in (1, 2)]
    jobs += [["UPDATE d.t SET g = g + 1 WHERE k = 0"] * rounds, ["UPDATE d.t SET g = g + 1 WHERE k = 0"] * rounds]
    threads = [threading.Thread(target=work, args=(job,)) for job in jobs]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    assert not errors
    assert engine.sql("SELECT g FROM d.t WHERE k = 0") == ((2 * rounds,),)
    assert engine.sql("SELECT g, count(*) FROM d.t WHERE k > 0 GROUP BY g ORDER BY g") == ((1, rounds), (2, rounds))


@pytest.mark.long("variants", cases="bucket")
def test_a_restart_keeps_it(engine, table):
    engine.sql("DELETE FROM d.t WHERE k % 2 = 0")
    before = engine.sql("SELECT * FROM d.t ORDER BY k")
    engine.kill("fe")
    engine.back("fe")
    engine.wait_alive()
    assert engine.sql("SELECT * FROM d.t ORDER BY k") == before
