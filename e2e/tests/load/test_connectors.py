"""StarRocks' Spark and Flink connectors, on three FEs and two BEs."""
import re

import pytest
from connector_fixture import Flink, Spark
from engine_fixture import PATIENCE
from quorum_fixture import Quorum

pytestmark = pytest.mark.soak
QUICK_START = "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC"
ROWS = 60000


@pytest.fixture(scope="module")
def engine():
    with Quorum(be=2) as e:
        e.sql("CREATE DATABASE d")
        e.sql("CREATE TABLE d.typed (k INT, b BOOLEAN, h LARGEINT, f DOUBLE, n DECIMAL(30, 2), s STRING, d DATE, t DATETIME)")
        e.sql("INSERT INTO d.typed VALUES (1, true, 5, 0.5, -12345678901234567890.25, 'é', '2026-01-02', '2026-01-02 03:04:05')")
        e.sql("INSERT INTO d.typed (k) VALUES (2)")
        e.sql("CREATE TABLE d.big DISTRIBUTED BY HASH (k) BUCKETS 4 AS SELECT generate_series k, concat('row ', generate_series) s, "
              f"'x' unread FROM TABLE(generate_series(1, {ROWS}))")
        yield e


@pytest.fixture(scope="module")
def spark(engine):
    with Spark(engine, *QUICK_START) as session:
        yield session


@pytest.fixture(scope="module")
def flink(engine):
    with Flink(engine, *QUICK_START) as session:
        yield session


def rows(engine, table):
    return engine.sql(f"SELECT * FROM d.{table} ORDER BY 1")


def write_across_failovers(engine, session, table, select):
    def count():
        return engine.sql(f"SELECT count(*) FROM d.{table}")[0][0]

    job = session.submit(f"INSERT INTO {table} {select}")
    for _ in range(2):
        before = count()
        engine.wait("more rows arrive", lambda before=before: job.done() or count() > before)
        assert count() < ROWS and not job.done(), job.result(PATIENCE)
        engine.kill_fe(leader := engine.leader())
        engine.run_fe(leader)
        engine.wait_together()
        engine.wait_alive()
    job.result(PATIENCE)
    assert engine.sql(f"SELECT count(*), count(DISTINCT k) FROM d.{table}") == ((ROWS, ROWS),)


def test_spark_copies_each_type(engine, spark):
    engine.sql("CREATE TABLE d.spark_typed LIKE d.typed")
    for table in "typed", "spark_typed":
        spark.attach(table, table)
    spark.sql("INSERT INTO spark_typed SELECT * FROM typed")
    assert rows(engine, "spark_typed") == rows(engine, "typed")


def test_spark_upserts_and_deletes(engine, spark):
    engine.sql("CREATE TABLE d.spark_keys (k INT NOT NULL, v INT) PRIMARY KEY (k)")
    spark.attach("upserts", "spark_keys")
    spark.attach("deletes", "spark_keys", {"write.properties.columns": "k, v, __op = 1"})
    spark.sql("INSERT INTO upserts VALUES (1, 1), (2, 1), (3, 1)")
    spark.sql("INSERT INTO upserts VALUES (2, 2), (4, 2)")
    spark.sql("INSERT INTO deletes SELECT * FROM upserts WHERE k = 3")
    assert rows(engine, "spark_keys") == ((1, 1), (2, 2), (4, 2))


def test_spark_reads_in_parallel_with_pushdown(spark):
    spark.attach("big", "big", {"request.tablet.size": 1})
    query = "SELECT count(DISTINCT task), count(*), max(s) FROM (SELECT spark_partition_id() task, s FROM big WHERE k <= 9000)"
    assert spark.sql(query) == "[[4,9000,row 999]]"
    # The asterisk marks a filter that Spark does not apply again.
    assert re.search(r"PushedFilters: [^\]]*\*LessThanOrEqual\(k,9000\).*ReadSchema: struct<s:string>", spark.sql(f"EXPLAIN {query}"))


def test_spark_writes_across_failovers(engine, spark):
    """This connector delivers at least once, so a retried task needs a key."""
    engine.sql("CREATE TABLE d.spark_once (k BIGINT NOT NULL, pause STRING) PRIMARY KEY (k)")
    spark.attach("spark_once", "spark_once")
    write_across_failovers(engine, spark, "spark_once", f"SELECT id, reflect('java.lang.Thread', 'sleep', 1L) FROM range(0, {ROWS}, 1, 30)")


def test_flink_copies_each_type(engine, flink):
    engine.sql("CREATE TABLE d.flink_typed LIKE d.typed")
    columns = "k INT, b BOOLEAN, h STRING, f DOUBLE, n DECIMAL(30, 2), s STRING, d DATE, t TIMESTAMP"
    flink.source("typed", columns)
    flink.sink("flink_typed", columns)
    flink.sql("INSERT INTO flink_typed SELECT * FROM typed")
    assert rows(engine, "flink_typed") == rows(engine, "typed")


@pytest.mark.parametrize("kind", ["csv", "json"])
def test_flink_upserts_and_deletes(engine, flink, kind):
    """Counts groups by their size. No group stays at size 1, so Flink deletes that key."""
    table = f"flink_{kind}"
    engine.sql(f"CREATE TABLE d.{table} (k INT NOT NULL, n BIGINT) PRIMARY KEY (k)")
    engine.sql(f"INSERT INTO d.{table} VALUES (1, 0), (2, 0), (4, 0)")
    flink.sink(table, "k INT, n BIGINT, PRIMARY KEY (k) NOT ENFORCED", {"sink.properties.format": kind})
    flink.sql(f"INSERT INTO {table} SELECT k, count(*) FROM "
              "(SELECT CAST(count(*) AS INT) k FROM (VALUES 7, 7, 8, 8, 8) t (g) GROUP BY g) GROUP BY k")
    assert rows(engine, table) == ((2, 1), (3, 1), (4, 0))


def test_flink_reads_in_parallel_with_pushdown(flink):
    flink.source("big", "k BIGINT, s STRING, unread STRING")
    query = "SELECT s FROM big WHERE k <= 9000"
    assert sorted(map(int, re.findall(r"row (\d+)", flink.sql(query)))) == list(range(1, 9001))
    assert re.search(r"filter=\[<=\(k, 9000\S*\)\], project=\[s\]", flink.sql(f"EXPLAIN {query}"))


def test_flink_reads_a_large_tablet_with_default_timeouts(engine, flink):
    n, step = 50_000_000, 1_000_000
    engine.sql("CREATE TABLE d.tablet DISTRIBUTED BY HASH (k) BUCKETS 1 PROPERTIES ('replication_num' = '1') AS "
               f"SELECT generate_series k FROM TABLE(generate_series(1, {n}))")
    flink.source("tablet", "k BIGINT")
    # The connector cannot push MOD down, so Flink receives every row.
    query = f"SELECT k FROM tablet WHERE MOD(k, {step}) = 0"
    assert re.search(r"where=\[\(?MOD", flink.sql(f"EXPLAIN {query}"))
    assert sorted(map(int, re.findall(r"\d+", flink.submit(query).result(5 * PATIENCE)))) == list(range(step, n + 1, step))


def test_flink_writes_exactly_once_across_failovers(engine, flink):
    engine.sql("CREATE TABLE d.flink_once (k INT) DUPLICATE KEY (k)")
    flink.sink("flink_once", "k INT", {"sink.semantic": "exactly-once", "sink.label-prefix": "once"})
    flink.sql("CREATE TABLE numbers (k INT) WITH ('connector' = 'datagen', 'rows-per-second' = '1500', 'fields.k.kind' = 'sequence', "
              f"'fields.k.start' = '1', 'fields.k.end' = '{ROWS}')")
    write_across_failovers(engine, flink, "flink_once", "SELECT k FROM numbers")
