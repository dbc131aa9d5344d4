"""A transaction of many small writes combines them, and commits what a model says."""

import random
from concurrent.futures import ThreadPoolExecutor

import pymysql
import pytest
from faults_fixture import Faulty

STORAGE = {"local": "", "shared": "PROPERTIES ('storage_volume' = 'builtin_storage_volume')"}


@pytest.fixture(scope="module")
def engine():
    with Faulty(be=1, cn=1) as e:
        e.sql("CREATE DATABASE d")
        yield e


@pytest.fixture
def sql(engine):
    with engine.connect() as connection, connection.cursor() as cursor:
        def run(statement):
            cursor.execute(statement)
            return cursor.fetchall()
        run("USE d")
        run("DROP TABLE IF EXISTS t FORCE")
        run("SET autocommit = 0")
        yield run


@pytest.mark.parametrize("n", [1100, pytest.param(30000, marks=pytest.mark.soak)])
def test_inserts_row_by_row(engine, sql, n):
    sql("CREATE TABLE t (id BIGINT NOT NULL AUTO_INCREMENT, k INT, twice INT AS 2 * k) DISTRIBUTED BY HASH(id) BUCKETS 2")
    for k in range(n):
        sql(f"INSERT INTO t (k) VALUES ({k})")
    assert engine.sql("SELECT count(*) FROM d.t") == ((0,),)
    sql("COMMIT")
    assert engine.sql("SELECT count(*), count(DISTINCT id), count(DISTINCT k), sum(twice) FROM d.t") == ((n, n, n, n * (n - 1)),)
    assert not engine.sql("SHOW TRANSACTIONS")


@pytest.mark.parametrize("storage", STORAGE)
def test_changes_of_keys_and_savepoints(engine, sql, storage):
    sql(f"CREATE TABLE t (k INT NOT NULL, g INT NOT NULL, v INT NOT NULL) PRIMARY KEY (k, g) PARTITION BY (g) {STORAGE[storage]}")
    model = dict.fromkeys(range(0, 30, 2), -1)
    engine.sql("INSERT INTO d.t VALUES " + ", ".join(f"({k}, {k % 4}, -1)" for k in model))
    choose = random.Random(1)

    def write(n):
        for v in range(n):
            k, kind = choose.randrange(30), choose.randrange(4)
            if kind == 0:
                sql(f"DELETE FROM t WHERE k = {k}")
                model.pop(k, None)
            elif kind == 1 and k in model:
                sql(f"UPDATE t SET v = v + 1 WHERE k = {k}")
                model[k] += 1
            else:
                sql(f"INSERT INTO t VALUES ({k}, {k % 4}, {v})")
                model[k] = v
        assert dict(sql("SELECT k, v FROM t")) == model
    write(100)
    sql("SAVEPOINT s")
    saved = dict(model)
    write(90)
    assert len(engine.sql("SHOW TRANSACTIONS")) < 64
    sql("ROLLBACK TO s")
    sql("COMMIT")
    assert dict(engine.sql("SELECT k, v FROM d.t")) == saved


def test_deletes_of_own_rows_and_labels_stay(engine, sql):
    sql("CREATE TABLE t (k INT)")
    for k in range(140):
        sql(f"SAVEPOINT s{k}")
        sql(f"INSERT INTO t {'WITH LABEL chosen' * (k == 70)} VALUES ({k})")
        sql(f"RELEASE SAVEPOINT s{k}")
        if k == 10:
            sql("DELETE FROM t WHERE k = 5")
    assert len(engine.sql("SHOW TRANSACTIONS")) < 64
    sql("COMMIT")
    assert engine.sql("SELECT k FROM d.t ORDER BY k") == tuple((k,) for k in range(140) if k != 5)
    with pytest.raises(pymysql.MySQLError, match="already been used"):
        sql("INSERT INTO t WITH LABEL chosen VALUES (0)")


def test_a_killed_write_fails_the_commit(engine, sql):
    sql("CREATE TABLE t (k INT)")
    sql("INSERT INTO t VALUES (0)")
    engine.sql(f"KILL TRANSACTION {engine.sql('SHOW TRANSACTIONS')[0][0]}")
    for k in range(70):
        sql(f"INSERT INTO t VALUES ({k})")
    with pytest.raises(pymysql.MySQLError, match="killed"):
        sql("COMMIT")
    assert engine.sql("SELECT count(*) FROM d.t") == ((0,),)


@pytest.mark.long("limits")
def test_writes_wait_for_a_cn_only_when_the_transaction_is_nearly_full(engine, sql):
    def insert(keys):
        for k in keys:
            sql(f"INSERT INTO t VALUES ({k})")

    sql(f"CREATE TABLE t (k INT) {STORAGE['shared']}")
    engine.kill("cn0")
    with ThreadPoolExecutor(1) as pool:
        try:
            engine.wait("the CN is lost", lambda: not engine.alive("cn"))
            pool.submit(insert, range(900)).result(timeout=120)
            rest = pool.submit(insert, range(900, 1100))
            engine.wait("the copy waits", lambda: any("PENDING" in row for row in engine.sql("SHOW RUNNING QUERIES")))
        finally:
            engine.back("cn0")
    rest.result()
    sql("COMMIT")
    assert engine.sql("SELECT count(*), count(DISTINCT k) FROM d.t") == ((1100, 1100),)
