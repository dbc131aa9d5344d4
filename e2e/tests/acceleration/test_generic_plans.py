"""A generic plan outlives loads, and prunes by the values of each run."""
import contextlib
import datetime
import random
import re
import struct
import urllib.request

import pymysql
import pytest
from engine_fixture import Engine
from faults_fixture import outcome

DAYS = 12
LOCAL = "'replication_num' = '1'"
SHARED = "'storage_volume' = 'builtin_storage_volume'"


@pytest.fixture(name="engine", scope="module")
def started(tmp_path_factory):
    buckets = tmp_path_factory.mktemp("buckets")
    (buckets / "roost").mkdir()
    where = f"roost_bucket_path = {buckets}"
    with Engine(be=2, cn=2, fe_conf=f"{where}\naws_s3_path = roost\nroost_everywhere_rows = 100", worker_conf=where) as engine:
        engine.sql("CREATE DATABASE d")
        yield engine


@contextlib.contextmanager
def session(engine):
    with contextlib.closing(engine.connect(database="d", autocommit=True)) as connection, connection.cursor() as cursor:
        def ask(sql):
            cursor.execute(sql)
            return sorted(cursor.fetchall(), key=repr)
        yield ask


def counter(engine, name):
    with urllib.request.urlopen(f"http://127.0.0.1:{engine.http_port}/metrics") as reply:
        return float(re.search(rf"^roost_fe_{name}_total (\S+)", reply.read().decode(), re.MULTILINE)[1])


def day(n):
    return datetime.date(2025, 1, 25) + datetime.timedelta(n)


def create(ask, name, partitions="PARTITION BY date_trunc('day', d)", storage=LOCAL):
    ask(f"CREATE TABLE {name} (d DATE NOT NULL, k STRING NOT NULL, v INT) PRIMARY KEY (d, k) {partitions} "
        f"DISTRIBUTED BY HASH(k) BUCKETS 4 PROPERTIES ({storage})")


@pytest.mark.long("variants", cases="(?!daily)")
@pytest.mark.parametrize(("name", "partitions"), [("daily", "PARTITION BY date_trunc('day', d)"), ("listed", "PARTITION BY (d)"),
                                                  ("computed", "PARTITION BY date_format(d, '%Y%m')"), ("single", "")])
def test_reads_equal_a_model_while_rows_and_partitions_are_added(engine, name, partitions):
    chance, model = random.Random(3), {}
    with session(engine) as ask:
        create(ask, name, partitions)
        for step in range(2 * DAYS):
            rows = {(day(chance.randint(0, step // 2)), f"k{chance.randrange(6)}"): step * 10 + n for n in range(4)}
            ask(f"INSERT INTO {name} VALUES " + ", ".join(f"('{d}', '{k}', {v})" for (d, k), v in rows.items()))
            model |= rows
            if step % 5 == 4:
                gone = chance.choice(sorted(model))
                ask(f"DELETE FROM {name} WHERE d = '{gone[0]}' AND k = '{gone[1]}'")
                del model[gone]
            for d, k in [*rows, (day(chance.randrange(DAYS)), "k1")]:
                want = [(model[d, k],)] if (d, k) in model else []
                assert ask(f"SELECT v FROM {name} WHERE d = '{d}' AND k = '{k}'") == want
                got = ask(f"SELECT count(*) FROM {name} WHERE d >= '{d}' AND v > {step}")
                assert got == [(sum(at >= d and v > step for (at, _), v in model.items()),)]


def test_the_first_lookup_after_a_load_is_not_planned(engine):
    with session(engine) as ask:
        create(ask, "loaded")
        for n in range(DAYS):
            ask(f"INSERT INTO loaded VALUES ('{day(n)}', 'k{n}', {n})")
            before = counter(engine, "point_lookups")
            assert ask(f"SELECT v FROM loaded WHERE k = 'k{n}' AND d = '{day(n)}'") == [(n,)]
            assert counter(engine, "point_lookups") - before == (n >= 2)


@pytest.mark.parametrize(("query", "values"), [
    ("SELECT k FROM typed WHERE v = '{}' AND k > 'a'", ["x", "x", "x", "1", "01", "2", "1.0", "x"]),
    ("SELECT k FROM typed WHERE d <= '{}'", ["2025-1-26", "2025-1-26", "2025-1-25", "never", "2025-01-26 00:00:00.5"]),
    ("SELECT k FROM typed WHERE d < '{}'", [*["2025-01-26 00:00:00"] * 3, "2025-01-26 00:00:01"]),
    ("SELECT k FROM typed WHERE d < DATETIME '{}'", [*["2025-01-26 00:00:00"] * 3, "2025-01-26 00:00:01"]),
    ("SELECT k FROM typed WHERE CAST(d AS DATETIME) = DATE '{}'", [*["2025-01-26 10:00:00"] * 3, "2025-01-25 11:00:00"]),
    ("SELECT k FROM typed WHERE v IN ({}, '2.0', NULL)", [1, 1, 1, 3]),
    ("SELECT k FROM typed WHERE v = {}", ["1.0", "1.0", "1.0", "1.5", "2.000"]),
    ("SELECT k FROM typed WHERE 1 - v > {}", [-1, -1, -1, -2, "-0", 0, "- -1", "-1.5", "-1.5", "-1.5", "-0.5", "-0.0"]),
    ("SELECT k FROM typed WHERE -v BETWEEN -3 AND -{0} AND -v IN (-{0}, -3)", [1, 1, 1, 2, 0]),
    ("SELECT k FROM typed WHERE k NOT IN ('{}', 'c')", ["b", "b", "b", "07", "c"]),
    ("SELECT sum(v) OVER w FROM typed WINDOW w AS (PARTITION BY v > {}) QUALIFY count(*) OVER w > 0", [1, 1, 1, 2]),
    ("SELECT d > DATE '2025-01-25' FROM typed WHERE v > {} GROUP BY 1 HAVING d > DATE '2025-01-25'", [0, 1, 2]),
    ("SELECT k FROM typed WHERE d IN (DATE '2025-01-27', 20250126) AND v > {}", [0, 1, 2]),
    ("SELECT k FROM typed WHERE d IN ('2025-01-27', 20250126) AND v > {}", [0, 1, 2]),
    ("SELECT count(*) FROM typed, (VALUES (1 = {})" + ", (1 = 1)" * 16 + ") t(b) WHERE b", [1, 1, 1, 2]),
    ("SELECT k FROM typed WHERE k = {}", [1, 1, 1, 7, 300]),
    ("SELECT v = {0}, count(*) FROM typed WHERE v >= {0} GROUP BY v = {0}", [1, 1, 1, 2, 3]),
    ("SELECT k FROM typed WHERE v = {} + 1", [0, 0, 0, 1]),
    ("SELECT k FROM typed WHERE d = if(1 = {}, DATE '2025-01-25', DATE '2025-01-26')", [1, 1, 1, 2]),
    ("WITH c AS (SELECT * FROM typed WHERE v = {0}) SELECT a.k FROM c JOIN typed a ON a.k = c.k AND a.v <= {0}", [1, 1, 1, 2]),
])
def test_a_value_that_changes_the_binding_gets_its_own_plan(engine, query, values):
    with session(engine) as ask, session(engine) as planned:
        planned("SET roost_plan_seed = 1")  # bypasses the plan cache
        if ("typed",) not in ask("SHOW TABLES"):
            create(ask, "typed")
            ask(f"INSERT INTO typed VALUES ('{day(0)}', 'b', 1), ('{day(1)}', 'c', 2), ('{day(2)}', '07', 3)")
        for value in values:
            assert outcome(ask, query.format(value)) == outcome(planned, query.format(value)), value


@pytest.mark.parametrize(("name", "storage", "large"), [("one_be", LOCAL, False), ("one_cn", SHARED, False),
                                                        ("bes", LOCAL, True), ("cns", SHARED, True)])
def test_ranges_and_lists_share_a_plan_across_loads(engine, name, storage, large):
    model = {}
    with session(engine) as ask:
        create(ask, name, storage=storage)
        if large:
            ask(f"INSERT INTO {name} SELECT '{day(0)}', range, 0 FROM range(200)")
        for n in range(6):
            rows = {(day(n), f"k{n % 3}"): n, (day(n // 2), "k0"): 10 * n}
            ask(f"INSERT INTO {name} VALUES " + ", ".join(f"('{d}', '{k}', {v})" for (d, k), v in rows.items()))
            model |= rows
            before = counter(engine, "generic_plan_hits")
            for low, high, key in ((day(n // 2), day(n), f"k{n % 3}"), (day(1), day(6), "k1")):
                query = (f"SELECT a.k, a.v FROM {name} a JOIN {name} b ON a.v = b.v WHERE a.d BETWEEN DATE '{low}' AND '{high}' "
                         f"AND a.k IN ('{key}', 'k0') AND b.v > {low.day % 3}.5 AND a.v > -{n + 1}")
                want = [(k, v) for (d, k), v in model.items() if low <= d <= high and k in (key, "k0") and v > low.day % 3]
                assert ask(query) == sorted(want, key=repr)
            assert n == 0 or counter(engine, "generic_plan_hits") >= before + 2
        assert (len({row[0] for row in ask(f"EXPLAIN {query}")}) > 1) == large


def test_a_constant_in_a_lambda_is_not_kept_from_an_earlier_run(engine):
    with session(engine) as ask:
        ask(f"CREATE TABLE arrays (k INT, a ARRAY<INT>) DISTRIBUTED BY HASH(k) BUCKETS 1 PROPERTIES ({LOCAL})")
        ask("INSERT INTO arrays VALUES (1, [1]), (2, [2]), (3, [3])")
        ask("SET roost_enable_result_cache = false")
        for n in (1, 1, 1, 2, 3):
            assert ask(f"SELECT k FROM arrays WHERE any_match(x -> x = {n}, a)") == [(n,)]
            assert ask(f"SELECT count(*) FROM arrays, unnest(array_filter(x -> x <= {n}, a)) u") == [(n,)]


def test_a_plan_ends_with_the_privilege_and_the_definition(engine):
    with session(engine) as ask:
        create(ask, "guarded", storage=SHARED)
        ask(f"INSERT INTO guarded VALUES ('{day(0)}', 'a', 9)")
        ask("CREATE USER reader")
        ask("GRANT SELECT ON d.guarded TO reader")
        for extra, change in (((), "ALTER TABLE guarded ADD COLUMN w INT"), ((None,), "REVOKE SELECT ON d.guarded FROM reader")):
            for n in range(3):
                assert engine.sql(f"SELECT * FROM d.guarded WHERE v > {n}", user="reader") == ((day(0), "a", 9, *extra),)
            ask(change)
        with pytest.raises(pymysql.MySQLError, match="denied"):
            engine.sql("SELECT * FROM d.guarded WHERE v > 4", user="reader")


def prepared_row(connection, sql, date):
    """The column's type code and the binary value, of a query with one date parameter, one column and one row."""
    connection._execute_command(0x16, sql)
    handle, *_ = (connection._read_packet().get_all_data()[1:5] for _ in range(5))
    kind = pymysql.FIELD_TYPE.DATETIME if isinstance(date, datetime.datetime) else pymysql.FIELD_TYPE.DATE
    connection._execute_command(0x17, handle + b"\0\1\0\0\0\0\1" + struct.pack("<HBHBB", kind, 4, date.year, date.month, date.day))
    _, column, _, row, _ = (connection._read_packet().get_all_data() for _ in range(5))
    return column[-6], row[2:]


def test_a_prepared_date_beside_strings(engine):
    """Strings that are dates compare as dates, and all others as text."""
    with session(engine) as ask, engine.connect(database="d", autocommit=True) as connection:
        ask("CREATE TABLE periods (v INT, s STRING)")
        ask("INSERT INTO periods VALUES (1, '2025-01'), (2, '2025-03'), (4, ''), (8, '2025-02-01'), (16, NULL), "
            "(32, '2025-02-01 00:00:00')")
        for condition, month, total in (("s < ?", 2, 5), ("s < ?", 4, 47), ("s < ?", 1, 5), ("? <= s", 2, 42), ("s = ?", 2, 40),
                                        ("s <> ?", 2, 7), ("v < 32 AND s NOT IN (?)", 2, 7), ("left(s, 7) > ?", 2, 2),
                                        ("v < 32 AND s BETWEEN '2025' AND ?", 2, 9), ("(SELECT max(s) FROM periods) > ?", 2, 63)):
            _, value = prepared_row(connection, f"SELECT sum(v) FROM periods WHERE {condition}", datetime.date(2025, month, 1))
            assert value == struct.pack("<q", total), condition
        assert ask("SELECT sum(v) FROM periods WHERE s < DATE '2025-04-01'") == [(40,)]
        assert prepared_row(connection, "SELECT sum(v) FROM periods WHERE s < ?", datetime.datetime(2025, 2, 1))[1] == struct.pack("<q", 5)


def test_a_prepared_date_keeps_its_type_and_shares_the_plan(engine):
    with session(engine) as ask, engine.connect(database="d", autocommit=True) as connection:
        create(ask, "bound")
        ask("INSERT INTO bound VALUES " + ", ".join(f"('{day(n)}', 'k', {n})" for n in range(4)))
        assert prepared_row(connection, "SELECT ? FROM bound LIMIT 1", day(0))[0] == pymysql.FIELD_TYPE.DATE
        before = counter(engine, "point_lookups")
        for n in range(4):
            assert prepared_row(connection, "SELECT v FROM bound WHERE k = 'k' AND d = ?", day(n))[1] == struct.pack("<i", n)
        assert counter(engine, "point_lookups") == before + 2
