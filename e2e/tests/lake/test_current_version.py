"""A statement sees every Iceberg commit that ended before it began, and statements share their requests to the metastore."""
import concurrent.futures
import math
import threading
import time

import pyarrow as pa
import pymysql
import pytest
from lake_fixture import Lake
from store_proxy import StoreProxy

INTERVAL = "iceberg_table_cache_refresh_interval_sec"
CACHES = "SET enable_query_cache = true, roost_enable_result_cache = true"


@pytest.fixture(name="lake", scope="module")
def running_lake():
    with Lake(java=True, hive=False, be=1, cn=0) as lake:
        lake.sql("CREATE DATABASE own")
        lake.sql("CREATE DATABASE folder.d")
        yield lake


@pytest.fixture(name="glue", scope="module")
def glue_proxy(lake):
    with StoreProxy(int(lake.moto_url.rpartition(":")[2])) as proxy:
        lake.catalog("proxied", lake.glue_keys | {"aws.glue.endpoint": proxy.url})
        yield proxy
        proxy.shutdown()


def append(lake, catalog, name, k):
    """Commits without telling the FE. pyiceberg cannot write to a folder catalog, so there a copy of its metadata file does."""
    judge = lake.judges["glue" if catalog == "folder" else catalog]
    table = judge.create_table_if_not_exists(f"d.{name}", pa.schema([("k", pa.int64())]))
    table.append(pa.table({"k": [k]}))
    if catalog == "folder":
        version = len(table.metadata.snapshots) + 7  # The versions pass from one digit to two.
        lake.s3.copy_object(Bucket="lake", Key=f"folder/d/{name}/metadata/v{version}.metadata.json",
                            CopySource=table.metadata_location.removeprefix("s3://"))


def scalar(cursor, query):
    cursor.execute(query)
    return cursor.fetchone()[0]


@pytest.mark.long("variants", cases="rest")
@pytest.mark.parametrize("catalog", ["glue", "rest", "folder"])
def test_cached_plans_and_results_follow_each_commit(lake, catalog):
    name = f"ledger_{catalog}"
    with lake.connect(init_command=CACHES) as cached, lake.connect(init_command="SET enable_query_cache = false") as planned:
        for n in range(1, 5):
            append(lake, catalog, name, 1)
            for connection in (cached, planned) if n % 2 else (planned, cached):
                assert [scalar(connection.cursor(), f"SELECT sum(k) FROM {catalog}.d.{name}") for _ in range(4)] == [n] * 4
    append(lake, catalog, name, 1)
    lake.sql(f"CREATE TABLE own.{name} AS SELECT k FROM {catalog}.d.{name}")
    assert lake.scalar(f"SELECT count(*) FROM own.{name}") == 5


def test_a_materialized_view_does_not_hide_a_commit(lake):
    append(lake, "glue", "viewed", 1)
    query = "SELECT k, count(*) AS n FROM glue.d.viewed GROUP BY k"
    lake.sql(f"CREATE MATERIALIZED VIEW own.counts REFRESH DEFERRED MANUAL AS {query}")
    lake.sql("REFRESH MATERIALIZED VIEW own.counts WITH SYNC MODE")
    assert "MaterializedView: counts" in lake.explain(query)
    assert [lake.sql(query, init_command=CACHES) for _ in range(3)] == [((1, 1),)] * 3
    append(lake, "glue", "viewed", 1)
    assert lake.sql(query, init_command=CACHES) == ((1, 2),)


def test_a_catalog_with_an_interval_asks_once(lake, glue):
    append(lake, "glue", "relaxed", 1)
    lake.catalog("relaxed", lake.glue_keys | {"aws.glue.endpoint": glue.url, INTERVAL: "3600"})
    glue.reset()
    assert lake.scalar("SELECT sum(k) FROM relaxed.d.relaxed") == 1
    append(lake, "glue", "relaxed", 1)
    assert (lake.scalar("SELECT sum(k) FROM relaxed.d.relaxed"), len(glue.seen)) == (1, 1)


def test_a_statement_does_not_share_an_earlier_request(lake, glue):
    query, answered, released = "SELECT sum(k) FROM proxied.d.raced", threading.Event(), threading.Event()
    append(lake, "glue", "raced", 1)
    assert lake.scalar(query) == 1

    def delay(body):
        answered.set()
        released.wait()
        return body
    glue.reset(lambda request: setattr(request, "body", delay))
    with concurrent.futures.ThreadPoolExecutor() as pool:
        try:
            early = pool.submit(lake.scalar, query)
            lake.wait("Glue has answered", answered.is_set)
            append(lake, "glue", "raced", 1)
            late = [pool.submit(lake.scalar, query) for _ in range(3)]
            lake.wait("all statements have begun", lambda: sum(query in str(row) for row in lake.sql("SHOW FULL PROCESSLIST")) == 4)
        finally:
            released.set()
        assert early.result() in (1, 2)
        assert [one.result() for one in late] == [2, 2, 2]
    assert len(glue.seen) == 2


def test_50_reports_a_second_need_at_most_20_requests(lake, glue):
    sessions, reports, pace, query = 25, 150, 50, "SELECT sum(k) FROM proxied.d.busy"
    append(lake, "glue", "busy", 7)
    responses = []
    glue.reset(lambda request: setattr(request, "body", lambda body: responses.append(body) or body))
    assert lake.scalar(query) == 7

    def answer(_):
        time.sleep(0.05)
        return 200, {}, responses[0]
    glue.reset(lambda request: setattr(request, "reply", answer))

    def report(first):
        with lake.connect(init_command=CACHES) as connection:
            for n in range(first, reports, sessions):
                time.sleep(max(0, start + n / pace - time.monotonic()))
                assert scalar(connection.cursor(), query) == 7
    start = time.monotonic() + 0.5
    with concurrent.futures.ThreadPoolExecutor(sessions) as pool:
        list(pool.map(report, range(sessions)))
    seconds = time.monotonic() - start
    print(f"{reports / seconds:.1f} reports and {len(glue.seen) / seconds:.1f} requests a second")
    assert reports / sessions <= len(glue.seen) <= math.floor(20 * seconds)


def test_an_unchanged_table_costs_one_small_request(lake):
    append(lake, "rest", "quiet", 1)
    append(lake, "folder", "quiet", 1)
    with StoreProxy(lake.rest_port) as rest, StoreProxy(int(lake.endpoint.rpartition(":")[2])) as store:
        lake.catalog("by_rest", {"type": "iceberg", "iceberg.catalog.type": "rest", "iceberg.catalog.uri": rest.url})
        lake.catalog("by_folder", {"type": "iceberg", "iceberg.catalog.type": "hadoop", "warehouse": "s3://lake/folder",
                                   "aws.s3.endpoint": store.url})
        for catalog, proxy, part in ("by_rest", rest, "snapshots=refs"), ("by_folder", store, "metadata%2Fv"):
            query = f"SELECT sum(a.k) FROM {catalog}.d.quiet a JOIN {catalog}.d.quiet b USING (k)"
            assert lake.scalar(query, init_command=CACHES) == 1
            proxy.reset()
            assert [lake.scalar(query, init_command=CACHES) for _ in range(3)] == [1, 1, 1]
            assert [part in request.path for request in proxy.seen] == [True] * 3
            proxy.shutdown()


def test_a_change_confirms_the_cached_table_and_sees_later_commits(lake):
    append(lake, "folder", "changed", 1)
    with StoreProxy(int(lake.endpoint.rpartition(":")[2])) as store:
        lake.catalog("changing", {"type": "iceberg", "iceberg.catalog.type": "hadoop", "warehouse": "s3://lake/folder",
                                  "aws.s3.endpoint": store.url})
        cursor = lake.connect().cursor()
        assert scalar(cursor, "SELECT sum(k) FROM changing.d.changed") == 1
        store.reset()
        assert cursor.execute("DELETE FROM changing.d.changed WHERE k = 2") == 0
        assert ["metadata%2Fv" in request.path for request in store.seen] == [True]
        append(lake, "folder", "changed", 2)
        assert cursor.execute("DELETE FROM changing.d.changed WHERE k = 2") == 1
        store.shutdown()


def test_no_metadata_of_an_own_commit_is_downloaded(lake):
    with StoreProxy(int(lake.endpoint.rpartition(":")[2])) as store:
        lake.catalog("writing", {"type": "iceberg", "iceberg.catalog.type": "hadoop", "warehouse": "s3://lake/folder",
                                 "aws.s3.endpoint": store.url})
        lake.sql("CREATE TABLE writing.d.written AS SELECT 1 AS k UNION ALL SELECT 2")
        store.reset()
        for statement in "INSERT INTO {} VALUES (3), (4)", "DELETE FROM {} WHERE k = 3", "UPDATE {} SET k = 10 WHERE k = 1":
            lake.sql(statement.format("writing.d.written"))
        assert lake.scalar("SELECT sum(k) FROM writing.d.written") == 16
        assert not [r.path for r in store.seen if r.method == "GET" and r.path.endswith((".avro", ".json"))]
        assert lake.scalar("SELECT sum(k) FROM folder.d.written") == 16
        store.reset()
        lake.sql("DELETE FROM writing.d.written WHERE k = 2")
        assert not [r.path for r in store.seen if r.method == "GET" and r.path.endswith("version-hint.text")]
        store.shutdown()


def test_a_failing_metastore_is_retried_and_then_reported(lake, glue):
    query = "SELECT sum(k) FROM proxied.d.shaky"
    append(lake, "glue", "shaky", 1)
    glue.reset()
    assert lake.scalar(query, init_command=CACHES) == 1
    glue.reset(lambda request: setattr(request, "answer", (500, "") if len(glue.seen) < 3 else None))
    assert lake.scalar(query, init_command=CACHES) == 1
    glue.reset(lambda request: setattr(request, "answer", (500, "")))
    with concurrent.futures.ThreadPoolExecutor(8) as pool:
        errors = [one.exception() for one in [pool.submit(lake.scalar, query, init_command=CACHES) for _ in range(8)]]
    assert all(isinstance(error, pymysql.MySQLError) and INTERVAL in error.args[1] for error in errors), errors
    assert len(glue.seen) <= 3 * 8, "the statements share a few rounds of eight tries"
    glue.reset()
    assert lake.scalar(query) == 1
