"""A SELECT is bound once, whatever its widths, admission and retries, and again only after a change of what the binding depends on."""
import contextlib
import itertools
import re
import threading
from concurrent.futures import ThreadPoolExecutor

import duckdb
import pymysql
import pytest
from faults_fixture import Faulty
from files_fixture import Store
from freezing import stopped

LOCAL = "DISTRIBUTED BY HASH(k) BUCKETS 12 PROPERTIES ('replication_num' = '2')"
SHARED = "DISTRIBUTED BY HASH(k) BUCKETS 4 PROPERTIES ('storage_volume' = 'builtin_storage_volume')"
TOTAL = ((sum(range(1000)),),)


@pytest.fixture(scope="module")
def engine():
    with Faulty(be=3, cn=2, fe_conf="roost_everywhere_rows = 10") as e:
        e.sql("CREATE USER ada")
        yield e


def books(engine, storage=LOCAL):
    s = Store(engine)
    s.sql(f"CREATE TABLE t (k BIGINT) {storage}")
    s.sql("INSERT INTO t SELECT range FROM range(1000)")
    return s


def profiled(s, sql, settings="", **login):
    """Returns the rows, and the counts in the profile's summary."""
    with s.engine.connect(database=s.db, autocommit=True, **login) as link, link.cursor() as cursor:
        cursor.execute(f"SET enable_profile = true, roost_enable_result_cache = false{settings}")
        cursor.execute(sql)
        rows = cursor.fetchall()
        cursor.execute("SELECT get_query_profile(last_query_id())")
        return rows, {name: int(n) for name, n in re.findall(r"(?m)^ +(\w+): (\d+)$", cursor.fetchone()[0])}


@contextlib.contextmanager
def waiting(s, sql):
    """Yields the future of ada's query, which stays in the queue until the block ends."""
    def states():
        return [row["State"] for row in s.show("SHOW RUNNING QUERIES") if row["ResourceGroupId"] == s.db]

    s.sql("GRANT SELECT ON TABLE t TO ada")
    s.sql(f"CREATE RESOURCE GROUP {s.db} TO (user = 'ada', db = '{s.db}') WITH ('cpu_weight' = '1', 'mem_limit' = '10%', "
          "'concurrency_limit' = '1')")
    with ThreadPoolExecutor(2) as pool, s.engine.connect(user="ada", database=s.db) as holder:
        pool.submit(holder.query, "SELECT sleep(600) FROM t WHERE k = 1")
        try:
            s.engine.wait("the group is full", lambda: "RUNNING" in states())
            future = pool.submit(profiled, s, sql, user="ada")
            s.engine.wait("the query waits", lambda: "PENDING" in states())
            yield future
            s.sql("SELECT sleep(0.05)")  # The plan of a very short wait is not checked again.
        finally:
            s.sql(f"KILL QUERY {holder.thread_id()}")
    s.sql(f"DROP RESOURCE GROUP {s.db}")


def test_another_width_is_only_another_placement(engine):
    s = books(engine, SHARED)
    rows, counts = profiled(s, "SELECT sum(k) FROM t", ", query_goal = 'cheap'")
    assert (rows, counts["Bindings"], counts["Snapshots"], counts["Placements"]) == (TOTAL, 1, 1, 2)
    assert counts["Optimizations"] <= 1


@pytest.mark.parametrize("condition", ["k >= 0", "now() IS NOT NULL"])
def test_a_load_during_the_wait_is_only_another_snapshot(engine, condition):
    s = books(engine)
    with waiting(s, f"SELECT max(k) FROM t WHERE {condition}") as query:
        s.sql("INSERT INTO t VALUES (5000)")
    rows, counts = query.result()
    assert (rows, counts["Bindings"], counts["Snapshots"], counts["Optimizations"]) == (((5000,),), 1, 2, 1)


@pytest.mark.parametrize("condition", ["k >= 0", "now() IS NOT NULL"])
@pytest.mark.parametrize(("changes", "expected"), [
    (["ALTER TABLE t ADD COLUMN v INT DEFAULT '7'"], ((999, 7),)),
    (["CREATE ROW ACCESS POLICY p AS (n BIGINT) RETURNS BOOLEAN -> n < 5", "ALTER TABLE t ADD ROW ACCESS POLICY p ON (k)"], ((4,),)),
    (["REVOKE SELECT ON TABLE t FROM ada"], None)], ids=["definition", "policy", "privilege"])
def test_a_binding_does_not_outlive_ddl(engine, condition, changes, expected):
    s = books(engine)
    with waiting(s, f"SELECT * FROM t WHERE {condition} ORDER BY k DESC LIMIT 1") as query:
        for statement in changes:
            s.sql(statement)
    if expected is None:
        with pytest.raises(pymysql.Error, match="denied"):
            query.result()
    else:
        rows, counts = query.result()
        assert (rows, counts["Bindings"]) == (expected, 2)


@pytest.mark.parametrize("condition", ["k >= 0", "now() IS NOT NULL"])
def test_a_binding_does_not_outlive_entitlements(engine, condition):
    s = books(engine)
    for statement in ("CREATE TABLE rights (login STRING, n BIGINT)",
                      "INSERT INTO rights VALUES (\"'ada'@'%'\", 1), (\"'ada'@'%'\", 2), (current_user(), 2)",
                      "CREATE ROW ACCESS POLICY p AS (x BIGINT) RETURNS BOOLEAN -> "
                      "x IN (SELECT n FROM rights WHERE login = current_user())",
                      "ALTER TABLE t ADD ROW ACCESS POLICY p ON (k)"):
        s.sql(statement)
    with waiting(s, f"SELECT max(k) FROM t WHERE {condition}") as query:
        s.sql("DELETE FROM rights WHERE n = 2 AND login <> current_user()")
        s.sql("INSERT INTO t VALUES (2)")
    assert query.result()[0] == ((1,),)


def test_commits_beside_planning_tear_no_snapshot_and_cause_no_binding(engine):
    s, done = Store(engine), threading.Event()
    s.sql("CREATE TABLE debit (k INT NOT NULL) PARTITION BY (k) PROPERTIES ('replication_num' = '1')")  # Its files are deferred.
    s.sql("CREATE TABLE credit (k INT NOT NULL) PROPERTIES ('replication_num' = '1')")
    for table in "debit", "credit":
        s.sql(f"INSERT INTO {table} SELECT range FROM range(130)")

    def post():
        with engine.connect(database=s.db, autocommit=True) as link:
            while not done.is_set():
                for statement in "BEGIN", "INSERT INTO debit VALUES (1)", "INSERT INTO credit VALUES (1)", "COMMIT":
                    link.query(statement)

    with ThreadPoolExecutor(1) as pool:
        posting, seen = pool.submit(post), set()
        try:
            for n in itertools.takewhile(lambda _: len(seen) < 10 and not posting.done(), itertools.count()):
                ((debit, credit),), counts = profiled(
                    s, f"SELECT (SELECT count(*) FROM debit WHERE k = 1) AS c{n}, (SELECT count(*) FROM credit WHERE k = 1)")
                assert (debit, counts["Bindings"]) == (credit, 1)
                seen.add(debit)
        finally:
            done.set()
        posting.result()


def test_the_batches_of_a_limit_share_a_binding(engine, tmp_path):
    s = Store(engine)
    for n in range(20):
        duckdb.sql(f"COPY (SELECT {n} AS k) TO '{tmp_path}/f.parquet'")
        s.put({f"{n:02}.parquet": (tmp_path / "f.parquet").read_bytes()})
    rows, counts = profiled(s, f"SELECT k FROM {s.files('*.parquet', format='parquet')} WHERE k % 20 = 19 LIMIT 1")
    assert (rows, counts["too_few_rows"], counts["Bindings"], counts["Snapshots"]) == (((19,),), 1, 1, 2)


def test_a_recurring_query_is_bound_once_in_each_run_until_it_is_cached(engine):
    s = books(engine)
    assert [profiled(s, f"SELECT sum(k) FROM t WHERE k > {n}")[1]["Bindings"] for n in range(4)] == [1, 1, 0, 0]


def test_a_lost_node_causes_no_binding(engine):
    """If one other node has all tablets of the lost task, it runs the task without a new plan. That varies between tables."""
    for _ in range(20):
        s = books(engine)
        with stopped(engine.processes["be2"].popen.pid):  # The FE could notice a killed node before it places the query.
            rows, counts = profiled(s, "SELECT sum(k) FROM t")
        engine.wait_alive()
        assert (rows, counts["Bindings"], counts["Snapshots"]) == (TOTAL, 1, 1 + counts.get("node_lost", 0))
        if "node_lost" in counts:
            return
    pytest.fail("no query was planned again")


def test_the_wait_of_a_policy_for_a_cn_is_not_planning_time(engine):
    s = Store(engine)
    table = f"{s.db}.d.t"  # Its manifests are read after the wait.
    for statement in (f"CREATE EXTERNAL CATALOG {s.db} PROPERTIES ('type' = 'iceberg', 'iceberg.catalog.type' = 'hadoop', "
                      f"'iceberg.catalog.warehouse' = '{s.url}', {s.keys})",
                      f"CREATE DATABASE {s.db}.d", f"CREATE TABLE {table} AS SELECT range AS k FROM range(10)",
                      f"CREATE TABLE rights (k BIGINT) {SHARED}", "INSERT INTO rights VALUES (3)",
                      "CREATE ROW ACCESS POLICY p AS (x BIGINT) RETURNS BOOLEAN -> x IN (SELECT k FROM rights)",
                      f"ALTER TABLE {table} ADD ROW ACCESS POLICY p ON (k)"):
        s.sql(statement)
    for name in "cn0", "cn1":
        s.sql(f"ALTER SYSTEM DROP COMPUTE NODE '{engine.addresses[name]}'")
    with ThreadPoolExecutor(1) as pool:
        query = pool.submit(profiled, s, f"SELECT max(k) FROM {table}", ", query_timeout = 3")
        engine.wait("the lookup waits", lambda: any(row["State"] == "PENDING" for row in s.show("SHOW RUNNING QUERIES")))
        s.sql("SELECT sleep(3)")
        for name in "cn0", "cn1":
            engine.join("cn", name)
        assert query.result()[0] == ((3,),)
