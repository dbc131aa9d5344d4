"""Temporary tables, retention conditions, and what survives a rewrite of a table."""

import time

import pymysql
import pytest

from engine_fixture import Engine


@pytest.fixture(scope="module")
def engine():
    with Engine(be=1, cn=0) as e:
        for text in ("CREATE DATABASE d", "CREATE USER ann", "GRANT CREATE TABLE ON DATABASE d TO ann"):
            e.sql(text)
        yield e


def eventually(condition):
    end = time.monotonic() + 60
    while not condition():
        assert time.monotonic() < end
        time.sleep(0.1)


def test_a_temporary_table_belongs_to_its_session(engine):
    def tablets():
        with engine.connect() as connection, connection.cursor(pymysql.cursors.DictCursor) as c:
            c.execute("SHOW BACKENDS")
            return int(c.fetchone()["TabletNum"])

    engine.sql("CREATE TABLE d.t AS SELECT 1 k")
    before = tablets()
    with engine.connect(user="ann", database="d") as connection, connection.cursor() as c:
        for text in ("CREATE TEMPORARY TABLE t AS SELECT 2 k", "UPDATE t SET k = t.k + 1", "SHOW TEMPORARY TABLES"):
            c.execute(text)
        assert c.fetchall() == (("t",),) == engine.sql("SHOW TABLES FROM d LIKE '%t'")
        for _ in range(3):  # the third run could use a cached plan
            c.execute("SELECT d.t.k FROM t")
            assert c.fetchall() == ((3,),)
            for user, expected in (("root", ((1,),)), ("ann", 5203)):
                try:
                    got = engine.sql("SELECT d.t.k FROM t", user=user, database="d")
                except pymysql.MySQLError as error:
                    got = error.args[0]
                assert got == expected
        eventually(lambda: tablets() > before)
    eventually(lambda: tablets() == before)


def test_a_rewrite_preserves_grants_and_numbering(engine):
    for text in ("CREATE TABLE n (id BIGINT AUTO_INCREMENT, v INT, w INT) PRIMARY KEY (id)", "GRANT INSERT, ALTER ON n TO ann"):
        engine.sql(text, database="d")
    for text in ("INSERT INTO n (v) VALUES (1)", "ALTER TABLE n DISTRIBUTED BY HASH (id) BUCKETS 3", "INSERT INTO n (v) VALUES (2)",
                 "INSERT INTO n (id, w) VALUES (1, 9)"):
        engine.sql(text, user="ann", database="d")
    assert engine.sql("SELECT v, w FROM d.n ORDER BY id") == ((1, 9), (2, None))
    assert engine.sql("SELECT grantee FROM sys.grants_to_users WHERE object_name = 'n'") == (("'ann'@'%'",),)


def test_retention_condition(engine):
    engine.sql("CREATE TABLE d.r (day DATE NOT NULL, v INT) PARTITION BY date_trunc('day', day)")
    engine.sql("INSERT INTO d.r VALUES (curdate(), 1), (curdate() - INTERVAL 9 DAY, 2)")
    with pytest.raises(pymysql.MySQLError, match="partition columns"):
        engine.sql("ALTER TABLE d.r SET ('partition_retention_condition' = 'v > 1')")
    engine.sql("ALTER TABLE d.r SET ('partition_retention_condition' = 'day >= current_date() - INTERVAL 3 DAY')")
    eventually(lambda: engine.sql("SELECT v FROM d.r") == ((1,),))


def test_the_client_receives_the_number_of_warnings(engine):
    with engine.connect() as connection, connection.cursor() as c:
        for text, count in (("SET pipeline_dop = 2, jit_level = 0", 2), ("SELECT /*+ SET_VAR(jit_level = 2) */ 1", 1), ("SELECT 1", 0)):
            c.execute(text)
            assert c.warning_count == count
