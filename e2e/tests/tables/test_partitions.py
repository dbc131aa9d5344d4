"""Partitions: made by hand or by loads, dropped and emptied, and not read when no row of them can match."""

import datetime
import re

import pytest
from faults_fixture import KINDS, Faulty, refused


@pytest.fixture(scope="module")
def engine():
    with Faulty(be=2, cn=1) as e:
        e.sql("CREATE DATABASE d")
        yield e


@pytest.fixture(params=KINDS)
def kind(request):
    return KINDS[request.param]


@pytest.fixture(autouse=True)
def cleaned(engine):
    yield
    engine.sql("DROP TABLE IF EXISTS d.t")


def partitions(engine):
    return {row["PartitionName"]: int(row["RowCount"]) for row in engine.rows("SHOW PARTITIONS FROM d.t")}


def read(engine, where):
    """"2/12" of a condition, and how many rows pass it."""
    plan = " ".join(str(cell) for row in engine.sql(f"EXPLAIN SELECT k FROM d.t WHERE {where}") for cell in row)
    return re.split("[,)]", plan.split("partitions=")[1])[0], engine.sql(f"SELECT count(*) FROM d.t WHERE {where}")[0][0]


def test_by_month(engine, kind):
    engine.sql(f"CREATE TABLE d.t (k INT, day DATE) PARTITION BY date_trunc('month', day) {kind}")
    engine.sql("INSERT INTO d.t VALUES (1, '2024-01-05'), (2, '2024-02-07'), (3, '2024-02-29'), (4, '2025-01-01'), (5, NULL)")
    assert partitions(engine) == {"p202401": 1, "p202402": 2, "p202501": 1, "pNULL": 1}
    for where, want in (("day >= '2024-02-01'", ("2/4", 3)), ("day = '2024-02-07'", ("1/4", 1)), ("day < '2024-02-01'", ("1/4", 1)),
                        ("day > '2024-02-29'", ("1/4", 1)), ("day BETWEEN '2024-01-06' AND '2024-02-01'", ("2/4", 0)),
                        ("day IN ('2024-01-05', '2025-01-02')", ("2/4", 1)), ("'2024-02-08' <= day", ("2/4", 2)),
                        ("day > '2024-02-28'", ("2/4", 2)), ("day IS NULL", ("4/4", 1)), ("k = 1", ("4/4", 1))):
        assert read(engine, where) == want, where
    engine.sql("INSERT INTO d.t VALUES (6, '2024-01-31')")
    engine.sql("ALTER TABLE d.t DROP PARTITION p202402")
    engine.sql("TRUNCATE TABLE d.t PARTITION(p202501)")
    assert engine.sql("SELECT k FROM d.t ORDER BY k") == ((1,), (5,), (6,))
    assert partitions(engine) == {"p202401": 2, "p202501": 0, "pNULL": 1}
    engine.sql("UPDATE d.t SET day = '2024-03-01' WHERE k = 1")
    engine.sql("ALTER TABLE d.t RENAME COLUMN day TO dt")
    assert read(engine, "dt >= '2024-02-01'") == ("2/4", 1)
    refused(engine, "ALTER TABLE d.t DROP COLUMN dt", 1064)


def test_ranges(engine, kind):
    engine.sql(f"CREATE TABLE d.t (k INT, n INT) PARTITION BY RANGE(k) (PARTITION low VALUES LESS THAN ('10'), "
               f"PARTITION mid VALUES [('10'), ('20')), START ('20') END ('40') EVERY (10)) {kind}")
    engine.sql("INSERT INTO d.t VALUES (-5, 1), (10, 1), (19, 1), (39, 1)")
    refused(engine, "INSERT INTO d.t VALUES (40, 1)", 1064)
    engine.sql("ALTER TABLE d.t ADD PARTITION rest VALUES LESS THAN MAXVALUE")
    engine.sql("INSERT INTO d.t VALUES (40, 1), (NULL, 1)")
    assert partitions(engine) == {"low": 2, "mid": 2, "p20": 0, "p30": 1, "rest": 1}
    assert read(engine, "k > 19 AND k < 40") == ("2/5", 1)
    assert read(engine, "k > 18 AND k < 40") == ("3/5", 2)
    assert read(engine, "k >= 40") == ("1/5", 1)
    refused(engine, "ALTER TABLE d.t ADD PARTITION x VALUES [('5'), ('6'))", 1064)
    refused(engine, "ALTER TABLE d.t ADD PARTITION MID VALUES [('5'), ('6'))", 1517)
    refused(engine, "ALTER TABLE d.t DROP PARTITION nope", 1507)
    text = engine.sql("SHOW CREATE TABLE d.t")[0][1]
    engine.sql("DROP TABLE d.t")
    engine.sql(text.replace("CREATE TABLE `t`", "CREATE TABLE d.t"))
    assert engine.sql("SHOW CREATE TABLE d.t")[0][1] == text


def test_lists(engine, kind):
    engine.sql(f"CREATE TABLE d.t (k INT, city VARCHAR(9), y INT) PARTITION BY LIST(city) (PARTITION north VALUES IN ('oslo', 'bergen'), "
               f"PARTITION south VALUES IN ('rome')) {kind}")
    engine.sql("INSERT INTO d.t VALUES (1, 'oslo', 1), (2, 'rome', 1), (3, 'bergen', 1)")
    refused(engine, "INSERT INTO d.t VALUES (1, 'paris', 1)", 1064)
    assert partitions(engine) == {"north": 2, "south": 1}
    assert read(engine, "city = 'rome'") == ("1/2", 1)
    engine.sql("DROP TABLE d.t")
    engine.sql(f"CREATE TABLE d.t (k INT, city VARCHAR(9), y INT) PARTITION BY (city, y) {kind}")
    engine.sql("INSERT INTO d.t VALUES (1, 'oslo', 1), (2, 'oslo', 2), (3, NULL, 1)")
    assert partitions(engine) == {"poslo_1": 1, "poslo_2": 1, "pNULL_1": 1}
    assert read(engine, "y = 1 AND city = 'oslo'") == ("1/3", 1)


def test_keys_in_partitions(engine, kind):
    engine.sql(f"CREATE TABLE d.t (k INT, day DATE, v INT) PRIMARY KEY(k, day) PARTITION BY date_trunc('year', day) {kind}")
    for i in range(3):
        engine.sql(f"INSERT INTO d.t VALUES (1, '2024-01-01', {i}), (1, '2025-01-01', {i})")
    assert engine.sql("SELECT * FROM d.t WHERE day >= '2025-01-01'")[0][2] == 2
    assert engine.sql("SELECT count(*), sum(v) FROM d.t") == ((2, 4),)
    refused(engine, "CREATE TABLE d.u (k INT, day DATE) PRIMARY KEY(k) PARTITION BY date_trunc('year', day)", 1064)


def test_a_restart_keeps_them(engine, kind):
    engine.sql(f"CREATE TABLE d.t (k INT, day DATETIME) PARTITION BY date_trunc('day', day) {kind}")
    engine.sql("INSERT INTO d.t VALUES (1, '2024-01-05 10:00:00'), (2, '2024-01-06 00:00:00')")
    before = partitions(engine)
    engine.kill("fe")
    engine.back("fe")
    engine.wait_alive()
    assert partitions(engine) == before == {"p20240105": 1, "p20240106": 1}
    assert read(engine, "day < '2024-01-06 00:00:00'") == ("1/2", 1)


def names(engine, table):
    return [row["PartitionName"] for row in engine.rows(f"SHOW PARTITIONS FROM d.{table}")]


def test_partitions_that_come_and_go_with_time(engine):
    today = datetime.datetime.now(datetime.UTC).date()
    days = [f"p{today + datetime.timedelta(days=n):%Y%m%d}" for n in range(4)]
    engine.sql("""CREATE TABLE d.dynamic (d DATE, k BIGINT) PARTITION BY RANGE(d) () DISTRIBUTED BY HASH(k) BUCKETS 1 PROPERTIES (
        'dynamic_partition.enable' = 'true', 'dynamic_partition.time_unit' = 'DAY', 'dynamic_partition.start' = '-3',
        'dynamic_partition.end' = '3', 'dynamic_partition.prefix' = 'p')""")
    assert names(engine, "dynamic")[:3] == days[:3], "they are there before the first load"
    engine.sql(f"INSERT INTO d.dynamic VALUES ('{today}', 1)")

    engine.sql("""CREATE TABLE d.ttl (d DATE, k BIGINT) PARTITION BY date_trunc('day', d) DISTRIBUTED BY HASH(k) BUCKETS 1
        PROPERTIES ('partition_ttl' = '10 DAY')""")
    engine.sql("CREATE TABLE d.live (d DATE, k BIGINT) PARTITION BY (d) DISTRIBUTED BY HASH(k) BUCKETS 1 PROPERTIES "
               "('partition_live_number' = '2')")
    for table in ("ttl", "live"):
        rows = ", ".join(f"('{today - datetime.timedelta(days=n)}', {n})" for n in (0, 1, 2, 30, 400))
        engine.sql(f"INSERT INTO d.{table} VALUES {rows}")
    engine.wait("old partitions go", lambda: engine.sql("SELECT k FROM d.ttl ORDER BY k") == ((0,), (1,), (2,)))
    engine.wait("only the newest stay", lambda: engine.sql("SELECT k FROM d.live ORDER BY k") == ((0,), (1,)))
    engine.sql("ALTER TABLE d.ttl SET ('partition_ttl' = '', 'partition_live_number' = '1')")
    engine.wait("a changed property counts", lambda: engine.sql("SELECT k FROM d.ttl") == ((0,),))


def test_what_such_partitions_need(engine):
    for more in ("PROPERTIES ('dynamic_partition.time_unit' = 'DAY', 'dynamic_partition.end' = '3')",
                 "PARTITION BY RANGE(d) () PROPERTIES ('dynamic_partition.enable' = 'true', 'dynamic_partition.time_unit' = 'DAY')",
                 "PROPERTIES ('partition_ttl' = '1 DAY')", "PARTITION BY (d) PROPERTIES ('partition_ttl' = 'soon')"):
        refused(engine, f"CREATE TABLE d.never (d DATE, k BIGINT) {more}", 1064)


def test_by_an_expression(engine, kind):
    engine.sql(f"CREATE TABLE d.t (k INT, ts BIGINT) PARTITION BY from_unixtime(ts, '%Y%m%d') {kind}",
               init_command="SET time_zone = '+01:00'")
    engine.sql("INSERT INTO d.t VALUES (1, 1000), (2, 86000), (3, 200000), (4, NULL)")
    assert engine.stream_load("d", "t", "5\t5000\n")["Message"] == "OK"
    assert partitions(engine) == {"p19700101": 2, "p19700102": 1, "p19700103": 1, "pNULL": 1}
    for where, want in (("ts = 1000", ("2/4", 1)), ("ts = 5000", ("2/4", 1)), ("ts > 5000", ("3/4", 2)),
                        ("from_unixtime(ts, '%Y%m%d') = '19700101'", ("4/4", 3))):  # in another zone it is another expression
        assert read(engine, where) == want, where
    refused(engine, "ALTER TABLE d.t DROP COLUMN ts", 1064)
    refused(engine, "CREATE TABLE d.u (k INT, v INT) PRIMARY KEY (k) PARTITION BY k + v", 1064)


@pytest.mark.parametrize(("by", "where"), [
    ("RANGE(str2date(s, '%d.%m.%Y')) (START ('2024-01-01') END ('2024-03-01') EVERY (INTERVAL 1 MONTH))",
     "str2date(s, '%d.%m.%Y') >= '2024-02-01'"),
    ("date_trunc('month', str2date(s, '%d.%m.%Y'))", "s = '01.02.2024'"), ("time_slice(at, INTERVAL 7 DAY)", "at > '2024-02-01 10:00:00'"),
    ("(m)", "m <> 1"), ("date_trunc('day', at)", "date(at) = '2024-02-01'"),
    ("date_trunc('day', at)", "at > date_sub('2024-02-03', INTERVAL 7 DAY)"),
    ("date_trunc('day', at)", "at >= current_date() - INTERVAL 1 DAY OR (at >= '2024-02-01' AND k > 0)")])
def test_what_leaves_one_out(engine, by, where):
    engine.sql(f"CREATE TABLE d.t (k INT, s STRING, `at` DATETIME, m INT AS month(`at`)) PARTITION BY {by}")
    ddl = engine.sql("SHOW CREATE TABLE d.t")[0][1]
    engine.sql("DROP TABLE d.t")
    engine.sql(ddl, database="d")
    engine.sql("INSERT INTO d.t VALUES (1, '05.01.2024', '2024-01-05'), (2, '01.02.2024', '2024-02-01 10:00:00.5')")
    assert read(engine, where) == ("1/2", 1)


@pytest.mark.parametrize("keys", ["DUPLICATE", "PRIMARY"])
def test_changes_of_some(engine, kind, keys):
    engine.sql(f"CREATE TABLE d.t (k INT, day DATE) {keys} KEY (k, day) PARTITION BY date_trunc('month', day) {kind}")
    engine.sql("INSERT INTO d.t VALUES (1, '2024-01-05'), (2, '2024-02-07'), (3, '2024-03-01')")
    refused(engine, "INSERT OVERWRITE d.t PARTITION (p202401) VALUES (9, '2024-02-01')", 1748)
    refused(engine, "INSERT INTO d.t PARTITION (p202401) VALUES (9, '2030-02-01')", 1748)
    refused(engine, "INSERT OVERWRITE d.t PARTITION (day = 'soon') VALUES (9, '2024-02-01')", 1064)
    refused(engine, "DELETE FROM d.t PARTITION none WHERE k > 0", 1735)
    for statement, left in (
            ("INSERT OVERWRITE d.t PARTITION (p202401) SELECT k + 3, day FROM d.t WHERE k = 1", "234"),
            ("INSERT OVERWRITE d.t PARTITION (day = '2024-04-01') VALUES (5, '2024-04-02'), (6, '2024-04-03')", "23456"),
            ("INSERT /*+ SET_VAR(dynamic_overwrite = true) */ OVERWRITE d.t VALUES (7, '2024-02-01'), (8, '2024-05-01')", "345678"),
            ("DELETE FROM d.t PARTITION p202404 WHERE k < 6", "34678"),
            ("DELETE FROM d.t WHERE day > '2024-04-30' AND k = (SELECT 2 * min(k) + 2 FROM d.t)", "3467"),
            ("ALTER TABLE d.t DROP PARTITIONS WHERE day < '2024-05-15' - INTERVAL 2 MONTH", "36")):
        engine.sql(statement)
        assert "".join(str(k) for k, in engine.sql("SELECT k FROM d.t ORDER BY k")) == left, statement


def test_a_change_writes_only_its_partitions(engine):
    engine.sql("CREATE TABLE d.t (k INT, p INT) PARTITION BY (p) DISTRIBUTED BY HASH(k) BUCKETS 1")
    engine.sql("INSERT INTO d.t VALUES (1, 1), (2, 1), (3, 2), (4, 2)")
    engine.sql("DELETE FROM d.t WHERE p = 1 AND k = 2")
    assert engine.sql("SELECT sink_rows FROM information_schema.loads WHERE table_name = 't' ORDER BY id") == ((4,), (0,))
    assert partitions(engine) == {"p1": 1, "p2": 2}
