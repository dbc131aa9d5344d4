"""BEGIN … COMMIT and ROLLBACK: what several statements wrote into several tables is there at once, or not at all."""

import threading

import pymysql
import pytest
from faults_fixture import Faulty, rng, rounds


@pytest.fixture(scope="module")
def engine():
    with Faulty(be=1, cn=1) as e:
        e.sql("CREATE DATABASE d")
        yield e


@pytest.fixture(autouse=True)
def tables(engine):
    engine.sql("CREATE TABLE d.a (k INT, n INT) DISTRIBUTED BY HASH(k) BUCKETS 2")
    engine.sql("CREATE TABLE d.b (k INT, n INT) PROPERTIES ('storage_volume' = 'builtin_storage_volume')")
    yield
    engine.sql("DROP TABLE IF EXISTS d.a")
    engine.sql("DROP TABLE IF EXISTS d.b")


def counts(engine):
    return engine.sql("SELECT (SELECT count(*) FROM d.a), (SELECT count(*) FROM d.b)")[0]


def run(connection, *statements):
    with connection.cursor() as cursor:
        for statement in statements:
            cursor.execute(statement)
        return cursor.fetchall()


def test_all_or_none(engine):
    with engine.connect() as c:
        run(c, "BEGIN", "INSERT INTO d.a VALUES (1, 1)", "INSERT INTO d.b VALUES (1, 1), (2, 2)", "INSERT INTO d.a VALUES (2, 2)")
        assert counts(engine) == (0, 0)
        run(c, "COMMIT")
        assert counts(engine) == (2, 2)
        run(c, "START TRANSACTION", "INSERT INTO d.a VALUES (3, 3)", "DELETE FROM d.b WHERE k = 1", "ROLLBACK")
        assert counts(engine) == (2, 2)
        run(c, "BEGIN WORK", "INSERT INTO d.a VALUES (3, 3)", "DELETE FROM d.b WHERE k = 1")
        run(c, "UPDATE d.a SET n = 30 WHERE k = 3", "COMMIT", "COMMIT")
        assert counts(engine) == (3, 1)
        assert engine.sql("SELECT n FROM d.a WHERE k = 3") == ((30,),)


@pytest.mark.parametrize("change", ["DELETE FROM d.a WHERE k = 1", "UPDATE d.b SET n = 2 WHERE k = 1"])
def test_the_first_statement_may_explain_a_change(engine, change):
    engine.sql("INSERT INTO d.a VALUES (1, 1)")
    with engine.connect() as c:
        assert run(c, "BEGIN", f"EXPLAIN {change}")
        run(c, change, "ROLLBACK")
    assert counts(engine) == (1, 0)


def test_what_ends_it(engine):
    with engine.connect() as c:
        run(c, "BEGIN", "INSERT INTO d.a VALUES (1, 1)", "BEGIN", "INSERT INTO d.a VALUES (2, 2)")
        assert counts(engine) == (1, 0)
        run(c, "CREATE TABLE d.c (k INT)")
        assert counts(engine) == (2, 0)
        run(c, "DROP TABLE d.c", "INSERT INTO d.a VALUES (3, 3)")
        assert counts(engine) == (3, 0)
        run(c, "BEGIN", "INSERT INTO d.a VALUES (4, 4)")
    with engine.connect() as c:
        run(c, "BEGIN", "INSERT INTO d.a VALUES (5, 5)", "INSERT INTO d.b VALUES (5, 5)")
        engine.sql("DROP TABLE d.b")
        with pytest.raises(pymysql.MySQLError):
            run(c, "COMMIT")
    assert engine.sql("SELECT count(*) FROM d.a") == ((3,),), "one table is gone, so none has the rows"


def test_killed(engine):
    """kill -9 of the FE at any moment: both tables have the rows of a transaction, or neither."""
    random = rng("transactions killed")
    stop, acknowledged = threading.Event(), []

    def write():
        i = 0
        while not stop.is_set():
            i += 1
            try:
                with engine.connect() as c:
                    run(c, "BEGIN", f"INSERT INTO d.a VALUES ({i}, 0)", f"INSERT INTO d.b VALUES ({i}, 0)", "COMMIT")
                acknowledged.append(i)
            except pymysql.MySQLError:
                stop.wait(0.05)

    thread = threading.Thread(target=write)
    thread.start()
    for _ in range(rounds(3, 60)):
        stop.wait(0.3 + random.random())
        engine.kill("fe")
        engine.back("fe")
        engine.wait_alive()
    stop.set()
    thread.join()
    a, b = ([k for k, in engine.sql(f"SELECT k FROM d.{name} ORDER BY k")] for name in "ab")
    assert a == b
    assert len(a) == len(set(a))
    assert set(acknowledged) <= set(a)
