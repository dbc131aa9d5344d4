"""Writes that race give the result of some serial order."""

import http.client
import json
from concurrent.futures import ThreadPoolExecutor

import pymysql
import pytest

from engine_fixture import PATIENCE, Engine


@pytest.fixture(scope="module")
def engine():
    with Engine(be=1, cn=0) as e:
        e.sql("CREATE DATABASE d")
        yield e


def race(engine, statements):
    with ThreadPoolExecutor(len(statements)) as pool:
        list(pool.map(engine.sql, statements))


def test_overwrites_of_empty_partitions(engine):
    engine.sql("CREATE TABLE d.o (p INT NOT NULL, v BIGINT) PARTITION BY (p)")
    rows = "generate_series FROM TABLE(generate_series(1, 20000))"
    race(engine, [f"INSERT OVERWRITE d.o PARTITION (p = '{p}') SELECT {p}, {rows}" for p in (1, 1, 2, 2)])
    assert list(engine.sql("SELECT p, count(*) FROM d.o GROUP BY p ORDER BY p")) == [(1, 20000), (2, 20000)]


def test_partial_updates_of_different_columns(engine):
    engine.sql("CREATE TABLE d.u (k INT, a INT, b INT, c INT) PRIMARY KEY (k)")
    race(engine, [f"INSERT INTO d.u (k, {column}) VALUES (1, 5)" for column in "abc"])
    assert list(engine.sql("SELECT * FROM d.u")) == [(1, 5, 5, 5)]


def test_update_while_columns_are_reordered(engine):
    engine.sql("CREATE TABLE d.r (k INT, a INT, b INT) DUPLICATE KEY (k)")
    engine.sql("INSERT INTO d.r VALUES (1, 10, 20)")
    with ThreadPoolExecutor(1) as pool:
        update = pool.submit(engine.sql, "UPDATE d.r SET a = a + 1 WHERE sleep(k)")
        engine.wait("the UPDATE", lambda: update.done() or "UPDATE d.r" in str(engine.sql("SHOW PROCESSLIST")))
        engine.sql("ALTER TABLE d.r MODIFY COLUMN b INT AFTER k")
        update.result()
    assert engine.sql("SELECT a, b FROM d.r") == ((11, 20),)


def create_row(engine):
    engine.sql("DROP TABLE IF EXISTS d.t")
    engine.sql("CREATE TABLE d.t (k INT, a INT, b INT) PRIMARY KEY (k) PARTITION BY (k)")
    engine.sql("INSERT INTO d.t VALUES (1, 10, 20)")


@pytest.mark.parametrize("removal", ["TRUNCATE TABLE d.t", "ALTER TABLE d.t DROP PARTITION p1"])
def test_update_does_not_restore_removed_rows(engine, removal):
    create_row(engine)
    with engine.connect() as connection:
        connection.begin()
        connection.query("UPDATE d.t SET a = 11")
        engine.sql(removal)
        with pytest.raises(pymysql.MySQLError, match="1213"):
            connection.commit()
    assert not engine.sql("SELECT * FROM d.t")


@pytest.mark.parametrize("column, status, a", [("b", "Success", 11), ("a", "Fail", 10)])
def test_partial_load_while_a_column_is_renamed(engine, column, status, a):
    create_row(engine)
    load = http.client.HTTPConnection("127.0.0.1", int(engine.nodes("be")[0]["HttpPort"]), timeout=PATIENCE)
    load.request("PUT", "/api/d/t/_stream_load", b"1\t", {"Authorization": "Basic cm9vdDo=", "Content-Length": "4", "label": column,
                                                          "columns": "k,a", "partial_update": "true"})
    engine.wait("its transaction", lambda: engine.sql(f"SELECT 1 FROM information_schema.loads WHERE label = '{column}'"))
    engine.sql(f"ALTER TABLE d.t RENAME COLUMN {column} TO x")
    load.send(b"11")
    assert json.load(load.getresponse())["Status"] == status
    load.close()
    assert engine.sql("SELECT * FROM d.t") == ((1, a, 20),)
