"""Large writes run on all nodes, and store what DuckDB computes, also when nodes fail."""
import os
import re
import threading
from concurrent.futures import ThreadPoolExecutor

import duckdb
import pymysql
import pytest
import requests
from engine_fixture import PATIENCE
from faults_fixture import Faulty
from store_proxy import StoreProxy

ROWS = 1_050_000  # just above the planner's threshold
SOURCE = f"SELECT range AS k, range % 5 AS p, range * 7 % 1000 AS v FROM range({ROWS})"
COLUMNS = "(k BIGINT NOT NULL, p INT NOT NULL, v BIGINT)"
SHARED = "PROPERTIES ('storage_volume' = 'builtin_storage_volume')"
LOCAL = "DISTRIBUTED BY HASH(k) BUCKETS 6 PROPERTIES ('replication_num' = '1')"
DIGEST = "SELECT p, count(*), sum(k), sum(k % 977 * v) FROM {} GROUP BY p ORDER BY p"


@pytest.fixture(scope="module")
def engine():
    e = Faulty(be=3, cn=2, worker_conf="mem_limit = 1G")
    endpoint = re.search(r"http://127.0.0.1:(\d+)", e.fe_conf)
    e.proxy = StoreProxy(int(endpoint[1]))
    e.fe_conf = e.fe_conf.replace(endpoint[0], e.proxy.url)
    with e:
        e.sql("CREATE DATABASE d")
        e.sql(f"CREATE TABLE d.source {COLUMNS} {LOCAL}")
        e.sql(f"INSERT INTO d.source {SOURCE}")
        e.sql(f"CREATE TABLE d.shared {SHARED} AS SELECT * FROM d.source")
        yield e
    e.proxy.shutdown()


def write(engine, sql):
    """Returns the affected rows, and the stages of the statement's profile."""
    with engine.connect(database="d", autocommit=True, init_command="SET enable_profile = true") as link, link.cursor() as c:
        rows = c.execute(sql)
        c.execute("SELECT last_query_id()")
        url = f"http://127.0.0.1:{engine.http_port}/api/roost/profile?query_id={c.fetchone()[0]}"
        return rows, requests.get(url, auth=("root", ""), timeout=PATIENCE).json()["stages"]


def check(engine, table, query="FROM source"):
    want = duckdb.sql(f"WITH source AS ({SOURCE}) {DIGEST.format(f'({query})')}").fetchall()
    assert list(engine.sql(DIGEST.format(f"d.{table}"))) == want


def writers(stages):
    """The number of writers, which must share the rows."""
    assert stages[-1]["task_rows"] < 0.7 * stages[-1]["rows"], stages
    return stages[-1]["tasks"]


def test_create_table_as_writes_where_it_reads(engine):
    rows, stages = write(engine, f"CREATE TABLE copied {SHARED} AS SELECT * FROM shared")
    assert (rows, len(stages), writers(stages)) == (ROWS, 1, 2)
    check(engine, "copied")


def test_a_small_write_has_one_writer(engine):
    rows, stages = write(engine, f"CREATE TABLE small {SHARED} AS SELECT * FROM source WHERE v = 7")
    assert (rows, stages[-1]["tasks"]) == (ROWS // 1000, 1)


def test_a_medium_write_is_not_gathered(engine):
    engine.sql("ANALYZE TABLE d.shared")
    stages = write(engine, f"CREATE TABLE medium {SHARED} AS SELECT * FROM shared WHERE p = 1")[1]
    assert (len(stages), writers(stages)) == (1, 2)
    check(engine, "medium", "FROM source WHERE p = 1")


@pytest.mark.long("variants")
def test_statistics_and_merge_read_a_bucket_where_it_was_written(engine):
    engine.sql(f"CREATE TABLE d.owned {COLUMNS} PRIMARY KEY (k) DISTRIBUTED BY HASH(k) {SHARED}")
    engine.proxy.reset()
    assert writers(write(engine, "INSERT INTO owned SELECT * FROM shared")[1]) == 2
    written = {r.path for r in engine.proxy.seen if r.method == "PUT" and r.path.endswith(".parquet")}
    engine.sql("ANALYZE TABLE d.owned")
    write(engine, "MERGE INTO owned o USING (SELECT k + 5 AS k, p, v FROM shared WHERE p = 1) n ON o.k = n.k "
                  "WHEN MATCHED THEN UPDATE SET v = n.v WHEN NOT MATCHED THEN INSERT VALUES (n.k, n.p, n.v)")
    assert len(written) >= 12
    assert not written & {r.path for r in engine.proxy.seen if r.method == "GET"}
    check(engine, "owned", "FROM source WHERE p <> 1 OR k = 1 UNION ALL SELECT k + 5, p, v FROM source WHERE p = 1")
    engine.sql("DROP TABLE d.owned FORCE")


@pytest.mark.long("variants", cases="local")
@pytest.mark.parametrize("storage", [LOCAL, f"DISTRIBUTED BY HASH(k) {SHARED}"], ids=["local", "shared"])
def test_only_copied_keys_are_known_to_be_unique(engine, storage):
    for table, key in (("pairs", "STRING"), ("same", "STRING"), ("numbers", "INT")):
        engine.sql(f"DROP TABLE IF EXISTS d.{table} FORCE")
        engine.sql(f"CREATE TABLE d.{table} (k {key} NOT NULL, p INT NOT NULL, v INT) PRIMARY KEY (k, p) {storage}")
    for _ in range(2):
        engine.sql("INSERT INTO d.pairs VALUES ('1', 1, 0), ('01', 1, 0), ('1', 2, 0)")
    for sql, rows, searched in [("same SELECT * FROM pairs", 3, False),
                                ("same (v, p, k) SELECT v, p, k FROM pairs", 3, False),
                                ("same (k, v, p) SELECT * FROM pairs", 2, True),
                                ("same BY NAME SELECT k, p AS v, v AS p FROM pairs", 2, True),
                                ("same SELECT a.* FROM pairs a JOIN pairs b ON a.k = b.k", 3, True),
                                ("same SELECT * FROM pairs UNION ALL SELECT * FROM pairs", 3, True),
                                ("numbers SELECT * FROM pairs", 2, True)]:
        stages = write(engine, f"INSERT OVERWRITE {sql}")[1]
        assert (engine.scalar(f"SELECT count(*) FROM d.{sql.split()[0]}"), "__roost_order" in str(stages)) == (rows, searched), sql


def test_rows_reach_their_tablets_and_automatic_partitions(engine):
    engine.sql(f"CREATE TABLE d.parts {COLUMNS} PARTITION BY (p) {LOCAL}")
    assert writers(write(engine, "INSERT INTO parts SELECT * FROM shared")[1]) == 3
    check(engine, "parts")
    assert len(engine.sql("SHOW PARTITIONS FROM d.parts")) == 5
    assert [engine.scalar(f"SELECT v FROM d.parts WHERE k = {k}") for k in range(12)] == [7 * k for k in range(12)]


@pytest.mark.long("variants", cases="local")
@pytest.mark.parametrize("storage", [LOCAL, f"DISTRIBUTED BY HASH(k) {SHARED}"], ids=["local", "shared"])
def test_the_last_row_of_a_key_wins(engine, storage):
    engine.sql("DROP TABLE IF EXISTS d.keyed")
    engine.sql(f"CREATE TABLE d.keyed {COLUMNS} PRIMARY KEY (k) {storage}")
    assert writers(write(engine, "INSERT INTO keyed SELECT k % 1000 AS id, p, k FROM source ORDER BY k DESC")[1]) == 3
    check(engine, "keyed", "SELECT k, p, k AS v FROM source WHERE k < 1000")


def test_an_aggregate_table_combines_the_rows_of_all_nodes(engine):
    engine.sql(f"CREATE TABLE d.sums (k BIGINT, p INT, v BIGINT SUM) AGGREGATE KEY (k, p) PARTITION BY (p) DISTRIBUTED BY HASH(k) {SHARED}")
    assert writers(write(engine, "INSERT INTO sums SELECT k % 999, p, v FROM shared")[1]) == 2
    check(engine, "sums", "SELECT k % 999 AS k, p, sum(v) AS v FROM source GROUP BY 1, 2")


@pytest.mark.long("variants")
def test_auto_increment_and_update(engine):
    engine.sql(f"CREATE TABLE d.numbered (k BIGINT NOT NULL AUTO_INCREMENT, p INT, v BIGINT) PRIMARY KEY (k) {LOCAL}")
    stages = write(engine, "INSERT INTO numbered (p, v) SELECT p, v FROM source")[1]
    assert [stage["tasks"] for stage in stages] == [3, 3], stages
    rows, stages = write(engine, "UPDATE numbered SET v = v + 1 WHERE TRUE")
    assert (rows, len(stages), writers(stages)) == (ROWS, 1, 3)
    assert engine.sql("SELECT count(*), min(k), sum(v) FROM d.numbered") == ((ROWS, 1, ROWS * 500.5),)


def test_a_refresh_has_several_writers(engine):
    engine.proxy.reset()
    engine.sql(f"CREATE MATERIALIZED VIEW d.doubled REFRESH MANUAL {SHARED} AS SELECT k, p, 2 * v AS v FROM d.shared")
    check(engine, "doubled", "SELECT k, p, 2 * v AS v FROM source")
    assert len({r.path.rpartition("-")[0] for r in engine.proxy.seen if r.method == "PUT" and r.path.endswith(".parquet")}) >= 2
    engine.sql("DROP MATERIALIZED VIEW d.doubled")


@pytest.mark.long("variants", cases="local")
@pytest.mark.parametrize("storage", [LOCAL, f"DISTRIBUTED BY HASH(k) {SHARED}"], ids=["local", "shared"])
def test_every_kind_of_write_agrees_with_a_single_writer(engine, storage):
    """A plan seed distributes even small writes."""
    def contents(seed):
        with engine.connect(database="d", autocommit=True, init_command=f"SET roost_plan_seed = {seed}") as link, link.cursor() as c:
            for sql in ("DROP TABLE IF EXISTS kinds FORCE",
                        "CREATE TABLE kinds (k BIGINT NOT NULL, route STRING, a ARRAY<STRING>, j JSON, n DECIMAL(30, 2), g BIGINT AS k + 1)"
                        " PRIMARY KEY (k) PARTITION BY RANGE (k) (PARTITION a VALUES LESS THAN ('50'), "
                        "PARTITION b VALUES LESS THAN ('999'))"
                        f" {storage}",
                        "INSERT INTO kinds SELECT k, concat(v, ';'), ['\"', NULL], json_object('p', p), v / 4 FROM source WHERE k < 200",
                        "INSERT INTO kinds (k, n) VALUES (1, 1), (500, 2), (1, 3)",
                        "INSERT INTO kinds (k, n) SELECT k, v FROM source WHERE k < 0",
                        "UPDATE kinds SET route = s.p FROM source s WHERE s.k = kinds.k + 1 AND s.p = 2",
                        "DELETE FROM kinds WHERE k % 7 = 0",
                        "SELECT * FROM kinds ORDER BY k"):
                c.execute(sql)
            return c.fetchall()
    assert contents(1) == contents(0) != ()
    assert "event=whole" not in engine.processes["fe"].tail(1000)


@pytest.mark.long("variants")
def test_wide_rows_get_smaller_row_groups(engine):
    """The usual 131,072 rows would take 500 MB."""
    wide = "SELECT concat(range + 100000, repeat('x', 4000)) AS s FROM range(130000)"
    engine.sql(f"CREATE TABLE d.wide {SHARED} AS {wide}", init_command="SET query_mem_limit = 400000000")
    assert engine.scalar("SELECT count(*) FROM d.wide") == 130000
    engine.sql("DROP TABLE d.wide FORCE")


def test_one_failing_writer_fails_the_statement(engine):
    engine.sql(f"CREATE TABLE d.untouched {COLUMNS} {SHARED}")
    for _ in range(200 if os.environ.get("ROOST_SOAK") else 5):  # an abort races with the writes in flight
        with pytest.raises(pymysql.MySQLError, match="Column 'k' cannot be null"):
            write(engine, "INSERT INTO untouched SELECT nullif(k, 5), p, v FROM shared")
    assert engine.scalar("SELECT count(*) FROM d.untouched") == 0


def test_losing_a_producer_restarts_all_writers(engine):
    """The rows of a partition are dealt at random, so two attempts of a producer differ."""
    engine.sql(f"CREATE TABLE d.retried {COLUMNS} PARTITION BY (p) {SHARED}")
    uploading, killed = set(), threading.Event()

    def hold(request):
        if request.method == "PUT" and (writer := re.search(r"-1-(\d)-0-\w+-0-crc.parquet", request.path)):
            uploading.add(writer[1])
            request.hold = lambda: killed.wait(PATIENCE)
    engine.proxy.reset(hold)
    with ThreadPoolExecutor() as pool:
        insert = pool.submit(write, engine, "INSERT INTO retried SELECT k, 0, v FROM shared")
        engine.wait("both writers upload", lambda: len(uploading) == 2 or insert.done())
        engine.kill("cn1")
        killed.set()
        assert insert.result()[0] == ROWS and len(uploading) == 2
    check(engine, "retried", "SELECT k, 0 AS p, v FROM source")


def test_a_quorum_of_replicas_is_enough(engine):
    engine.sql(f"CREATE TABLE d.replicated {COLUMNS} DISTRIBUTED BY HASH(k) BUCKETS 6 PROPERTIES ('replication_num' = '3')")
    engine.kill("be2")
    assert writers(write(engine, "INSERT INTO replicated SELECT * FROM shared")[1]) >= 2
    check(engine, "replicated")
