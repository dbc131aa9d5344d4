"""Point lookups return what ordinary queries return."""
import concurrent.futures
import contextlib
import re
import urllib.request

import pytest
from engine_fixture import Engine
from faults_fixture import outcome

ROWS = 40000
SOURCE = f"FROM TABLE(generate_series(1, {ROWS})) AS s(g)"


@pytest.fixture(name="engine", scope="module")
def loaded():
    with Engine(be=1) as engine:
        engine.sql("CREATE DATABASE d")
        for statement in (
            ("CREATE TABLE t (k BIGINT NOT NULL, big BIGINT, s STRING, day DATE, moment DATETIME, few INT, f DOUBLE, "
             "wide DECIMAL(30, 2), flag BOOLEAN, j JSON, a ARRAY<INT>) PRIMARY KEY(k) DISTRIBUTED BY HASH(k) BUCKETS 2"),
            ("INSERT INTO t SELECT g, g * 10000000000, if(g % 5 = 0, NULL, concat('é''', g)), days_add('1969-12-01', g), "
             f"seconds_add('2024-01-01', g), g % 50, -g / 8, nullif(g, 17) * 1.25, g % 2, json_object('g', g), [g] {SOURCE}"),
            "UPDATE t SET f = 1 WHERE k = 18",
            "DELETE FROM t WHERE k = 19",
            "CREATE TABLE sums (k INT, v INT SUM) AGGREGATE KEY(k) DISTRIBUTED BY HASH(k) BUCKETS 1",
            *["INSERT INTO sums SELECT k, k FROM t WHERE k < 30"] * 2,
        ):
            engine.sql(statement, database="d")
        yield engine


@contextlib.contextmanager
def session(engine):
    with contextlib.closing(engine.connect(database="d", autocommit=True)) as connection, connection.cursor() as cursor:
        def ask(sql):
            cursor.execute(sql)
            return cursor.description, sorted(cursor.fetchall(), key=repr)
        yield ask


def lookups(engine):
    with urllib.request.urlopen(f"http://127.0.0.1:{engine.http_port}/metrics") as reply:
        return float(re.search(r"^roost_fe_point_lookups_total (\S+)", reply.read().decode(), re.MULTILINE)[1])


@pytest.mark.parametrize(("query", "short"), [
    ("SELECT k, big, s, day, moment, f, wide, flag, j, k AS again FROM t WHERE k = {}", True),
    ("SELECT k FROM t WHERE big = {}0000000000", True),
    ("SELECT k FROM t WHERE few = {}0000000000", None),
    ("SELECT k, s FROM t WHERE s = 'é''{}' LIMIT 1", True),
    ("SELECT k FROM t WHERE day = '1969-12-{}'", True),
    ("SELECT k FROM t WHERE moment = '2024-01-01 00:00:{}'", True),
    ("SELECT f FROM t WHERE few = 18 AND k = {}", True),
    ("SELECT few FROM t WHERE few = {} LIMIT 7", True),
    ("SELECT k FROM t WHERE day = '1969-12-{} 10:00:00'", False),
    ("SELECT k FROM t WHERE few = {}", False),
    ("SELECT DISTINCT few FROM t WHERE few = {} LIMIT 7", False),
    ("SELECT k FROM t WHERE few = {} ORDER BY k DESC LIMIT 1", False),
    ("SELECT k FROM t WHERE k = {} LIMIT 1, 1", False),
    ("SELECT k FROM t WHERE k = {} AND flag", False),
    ("SELECT k FROM t WHERE wide = {}", False),
    ("SELECT a FROM t WHERE k = {}", False),
    ("SELECT v FROM sums WHERE k = {}", None),
])
def test_results_equal_those_of_a_planned_query(engine, query, short):
    before = lookups(engine)
    with session(engine) as ask, session(engine) as planned:
        planned("SET roost_plan_seed = 1")  # bypasses the plan cache
        for key in range(11, 22):
            assert ask(query.format(key)) == planned(query.format(key))
    assert short in (None, lookups(engine) > before)


def test_concurrent_sessions_get_their_own_rows_and_see_their_writes(engine):
    def client(number):
        with session(engine) as ask:
            for key in range(100 + number, ROWS, 997):
                if number == 0 and key % 8 == 0:
                    ask(f"DELETE FROM t WHERE k = {key}")
                    assert ask(f"SELECT big FROM t WHERE k = {key}")[1] == []
                    continue
                assert ask(f"SELECT big FROM t WHERE k = {key}")[1] == [(key * 10**10,)]
                assert ask(f"SELECT few, k FROM t WHERE big = {key * 10**10}")[1] == [(key % 50, key)]

    with concurrent.futures.ThreadPoolExecutor(16) as pool:
        list(pool.map(client, range(16)))


@pytest.mark.parametrize("column", ["day", "moment", "wide", "f", "s", "few", "CAST(f AS DECIMAL(8, 3))"])
def test_a_cached_plan_holds_for_integers_of_any_length(engine, column):
    keys = [*[999999999] * 3, 19700101, 2**31 - 1, *[999999999999] * 3, 20240101000009, 2**31, 2**63 - 1, 2**63]
    with session(engine) as ask, session(engine) as planned:
        planned("SET roost_plan_seed = 1")
        for key in keys:
            query = f"SELECT count(*) FROM t WHERE {column} < {key}"
            assert outcome(ask, query) == outcome(planned, query), query
