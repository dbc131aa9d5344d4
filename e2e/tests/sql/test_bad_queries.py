"""Queries that ask for too much: refused with the name of the limit, or spilled, while other clients get their answers."""
import contextlib
import threading
import time

import duckdb
import pymysql
import pytest

from engine_fixture import Engine
from query_compare import compare

pytestmark = pytest.mark.long("limits")
ROWS, WIDTH = 450_000, 1000
BIG = f"select range k, concat(lpad(cast((range * 7919) % {ROWS} as char), 7, '0'), repeat('x', {WIDTH})) pad from range({ROWS})"
SKEW = "select range k, case when range % 10 = 0 then range % 1000 else 7 end key, range % 13 v from range(200000)"


@pytest.fixture(scope="module")
def engine():
    """Two backends whose executors have less memory than the table big has bytes."""
    with Engine(be=2) as e:
        e.sql("create database q")
        for table, columns, rows in (("big", "k bigint, pad varchar(1100)", BIG), ("skew", "k bigint, `key` bigint, v int", SKEW),
                                     ("few", "`key` bigint, name varchar(20)", "select range `key`, concat('n', range) from range(50)")):
            e.sql(f"create table {table} ({columns}) distributed by hash({columns.split()[0]}) buckets 4 "
                  "properties ('replication_num' = '1')", database="q")
            for part in range(4):  # one of more than memory would be refused
                e.sql(f"insert into {table} select * from ({rows}) x where {columns.split()[0]} % 4 = {part}", database="q")
        yield e


@pytest.fixture(scope="module")
def oracle():
    db = duckdb.connect()
    db.execute(f"create table skew as {SKEW}")
    db.execute("create table few as select range as key, concat('n', range) as name from range(50)")
    return db


@contextlib.contextmanager
def others(engine):
    """A client whose small queries must be answered all the while; gives the list of its seconds."""
    stop, took, failed = threading.Event(), [], []

    def client():
        while not stop.is_set():
            began = time.monotonic()
            try:
                assert engine.sql("select count(*), max(name) from few", database="q") == ((50, "n9"),)
            except (AssertionError, pymysql.MySQLError) as error:
                failed.append(repr(error))
            took.append(time.monotonic() - began)

    thread = threading.Thread(target=client)
    thread.start()
    try:
        yield took
    finally:
        stop.set()
        thread.join()
    assert not failed, failed[:3]
    assert took


TEN = ", ".join(f"skew t{i}" for i in range(10))


@pytest.mark.parametrize("sql", [
    f"select count(*) from {TEN} where t0.v + t9.v = 3",
    f"select t0.k, t9.v from {TEN} order by t5.k + t0.v, t9.k",
    f"select {', '.join(f't{i}.k' for i in range(10))} from {TEN}",
    "select count(*) from skew a join skew b on a.`key` = b.`key` join skew c on b.`key` = c.`key` where a.v < c.v + b.v",
], ids=["count", "sort", "rows", "one key with itself"])
def test_a_product_without_end_is_refused(engine, sql):
    """By time or by memory or by the size of a result, whichever limit it meets first, and the limit is named."""
    with others(engine) as took, contextlib.closing(engine.connect(database="q")) as connection:
        cursor = connection.cursor()
        cursor.execute("set query_timeout = 8")
        with pytest.raises(pymysql.MySQLError) as caught:
            cursor.execute(sql)
        assert any(limit in caught.value.args[1] for limit in ("query_timeout", "exceed limit")), caught.value
        cursor.execute("select 1")
    assert len(took) >= 3, took
    engine.wait("its tasks end", lambda: all(int(r["NumRunningQueries"]) == 0 for r in engine.nodes("be")))


@pytest.mark.parametrize("sql", [
    "select `key`, count(*), sum(v) from skew group by `key` order by `key`",
    "select f.name, count(*), sum(s.v) from skew s join few f on s.`key` = f.`key` group by f.name order by f.name",
    "select count(*), sum(n) from (select row_number() over (partition by `key` order by k) n from skew) x",
    "select count(*) from skew a left join skew b on a.`key` = b.k where b.v is not null",
    "select count(distinct k), count(distinct `key`) from skew where `key` in (select `key` from few)",
])
@pytest.mark.parametrize("seed", [0, 1, 2])
def test_a_key_with_nine_rows_of_ten(engine, oracle, sql, seed):
    with contextlib.closing(engine.connect(database="q", init_command=f"set roost_plan_seed = {seed}")) as connection:
        cursor = connection.cursor()
        cursor.execute(sql)
        compare(sql, cursor.fetchall(), oracle.execute(sql.replace("`", '"')).fetchall())


def test_a_sort_of_more_than_memory_spills(engine):
    """The rank of each row by its text, which only a sort of all of it tells."""
    with others(engine):
        got = engine.sql("select count(*), sum(n), sum(case when substr(pad, 1, 7) = lpad(cast(n - 1 as char), 7, '0') then 1 else 0 end) "
                         "from (select pad, row_number() over (order by pad desc) m, row_number() over (order by pad) n from big) x "
                         f"where m = {ROWS} + 1 - n", database="q")
    assert got == ((ROWS, ROWS * (ROWS + 1) // 2, ROWS),)
