"""Writes that race give the result of some serial order."""

from concurrent.futures import ThreadPoolExecutor

import pytest

from engine_fixture import Engine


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
