"""Tasks that hand over their rows through the bucket, on MinIO behind a proxy that counts requests and makes faults."""
import concurrent.futures
import contextlib
import itertools
import json
import re
import threading

import duckdb
import pymysql
import pytest

from engine_fixture import PATIENCE
from faults_fixture import Faulty, call
from store_proxy import StoreProxy

NODES, ROWS = 4, 100000
MADE = "SELECT range k, range * 7919 % 150001 g, md5(CAST(range AS VARCHAR)) v FROM range({}, {})"
SHUFFLE = "SELECT count(*), sum(n * k), max(v) FROM (SELECT k, v, row_number() OVER (PARTITION BY g ORDER BY k) n FROM t) w"
SLOW_SHUFFLE = SHUFFLE.replace("FROM t)", "FROM t WHERE md5(repeat(v, 100)) > '')")
QUICK_SHUFFLE = SHUFFLE.replace("FROM t)", "FROM t WHERE k % 20 = 0)")
JOIN = "SELECT a.g % 5, count(*), min(b.v) FROM t a JOIN t b ON a.g = b.k GROUP BY 1 ORDER BY 1"
FREE_WRITES = "roost_price_1000_puts = 0, roost_price_node_hour = 0"  # so that combining pays with four nodes


class Exchanging(Faulty):
    def start_s3(self):
        super().start_s3()
        port = re.search(r"endpoint = http://127.0.0.1:(\d+)", self.fe_conf)[1]
        self.proxy = StoreProxy(int(port))
        self.fe_conf = self.fe_conf.replace(f":{port}", f":{self.proxy.server_port}")

    def session(self, *variables):
        usual = ["exchange_medium = 'bucket'", "enable_profile = true", "roost_bucket_hedging = false"]
        return contextlib.closing(self.connect(database="d", init_command="SET " + ", ".join([*usual, *variables])))

    def run(self, sql, *variables):
        """Its profile, when its rows are DuckDB's."""
        with self.session(*variables) as connection, connection.cursor() as cursor:
            cursor.execute(sql)
            assert list(cursor.fetchall()) == self.oracle.cursor().execute(sql).fetchall()
            cursor.execute("SELECT last_query_id()")
            path = f"/api/roost/profile?query_id={cursor.fetchone()[0]}"
        return json.loads(call(self.http_port, "GET", path, headers={"Authorization": "Basic cm9vdDo="})[2])

    def explain(self, sql, *variables):
        with self.session(*variables) as connection, connection.cursor() as cursor:
            cursor.execute("EXPLAIN " + sql)
            return cursor.fetchall()

    def objects(self):
        return list((self.folder / "s3/roost/_exchange").glob("*/xl.meta"))

    def metric(self, name):
        texts = (call(int(self.conf(f"cn{i}")["be_http_port"]), "GET", "/metrics")[2] for i in range(NODES))
        return sum(float(re.search(rf"^{name} (.*)", text, re.MULTILINE)[1]) for text in texts)

    def has_all_slots(self):
        nodes = self.load_document()["nodes"]
        return len(nodes) == NODES and self.queue_slots() == sum(node["slots"] for node in nodes)

    def when(self, method, first=None, path="", **fault):
        """The fault meets the first so many requests for exchanged objects, or all."""
        met = itertools.count()

        def rule(request):
            if request.method == method and re.search("/_exchange/.*" + path, request.path) and (not first or next(met) < first):
                vars(request).update(fault)
        self.proxy.reset(rule)


@pytest.fixture(scope="module")
def cluster():
    with Exchanging(be=0, cn=NODES, fe_conf="roost_exchange_sweep_second = 1") as e:
        e.oracle = duckdb.connect()
        e.oracle.execute("CREATE TABLE t AS " + MADE.format(0, NODES * ROWS))
        e.sql("CREATE DATABASE d")
        e.sql("CREATE TABLE d.t (k BIGINT, g BIGINT, v VARCHAR(40)) PROPERTIES ('storage_volume' = 'builtin_storage_volume')")
        for i in range(NODES):
            e.sql("INSERT INTO d.t " + MADE.format(i * ROWS, (i + 1) * ROWS))
        e.sql("ANALYZE TABLE d.t")
        e.run(SHUFFLE)
        yield e
        e.proxy.shutdown()


@pytest.fixture
def engine(cluster):
    cluster.wait("all nodes", lambda: cluster.explain(SHUFFLE)[0][3] == str(NODES) and cluster.has_all_slots())
    cluster.proxy.reset()
    yield cluster
    cluster.proxy.reset()


@pytest.fixture
def gate():
    opened = threading.Event()
    yield opened
    opened.set()


@contextlib.contextmanager
def beside(gate, *call_with):
    with concurrent.futures.ThreadPoolExecutor() as pool:
        try:
            yield pool.submit(*call_with)
        finally:
            gate.set()


def retries(profile):
    return [stage["retries"] for stage in profile["stages"]]


def test_a_shuffle_takes_one_object_a_task_and_two_reads_of_each(engine):
    direct = engine.metric("roost_exchange_fetched_bytes_total")
    cost = engine.run(SHUFFLE, "roost_price_gb = 0.02", "exchange_pipelining = false")["cost"]
    gets, puts = engine.proxy.exchanged("GET"), engine.proxy.exchanged("PUT")
    assert (cost["gets"], cost["puts"]) == (len(gets), len(puts))
    assert len(puts) == NODES and NODES * (NODES - 1) <= len(gets) <= 2 * NODES * NODES
    assert all(r.if_match for r in gets)
    assert 0 < cost["bytes_read"] < cost["bytes_written"] and cost["node_seconds"] > 0
    assert cost["money"]["total"] == pytest.approx(len(gets) * 4e-7 + len(puts) * 5e-6 + cost["node_seconds"] * 0.2 / 3600
                                                   + (cost["bytes_read"] + cost["bytes_written"]) * 2e-11)
    assert engine.metric("roost_exchange_fetched_bytes_total") == direct
    engine.wait("no object is left", lambda: not engine.objects())


@pytest.mark.long("faults")
def test_outputs_are_combined_when_that_is_cheaper(engine):
    assert "combine" not in [row[1] for row in engine.explain(SHUFFLE)]
    stage = engine.run(SHUFFLE, FREE_WRITES)["stages"][1]
    assert stage["name"] == "combine" and stage["rows"] == NODES * ROWS and "24 reads, not 32" in stage["reason"]
    assert len(engine.proxy.exchanged("GET")) <= 24


@pytest.mark.parametrize("seed", range(4))
def test_any_plan_gives_the_same_rows(engine, seed):
    for sql in (JOIN, SHUFFLE.replace("FROM t)", f"FROM t WHERE k < {seed})")):
        assert "fallback" not in engine.run(sql, f"roost_plan_seed = {seed}", FREE_WRITES)


def test_a_lost_worker_costs_its_unfinished_task(engine, gate):
    engine.when("GET", hold=gate.wait)
    with beside(gate, engine.run, SHUFFLE, "exchange_pipelining = false") as query:
        engine.wait("all wrote, and read", lambda: engine.proxy.exchanged("GET"))
        engine.kill("cn1")
    assert retries(query.result()) == [0, 1, 0]
    engine.back("cn1")


@pytest.mark.long("faults")
def test_consumers_read_while_the_last_producer_works(engine, gate):
    engine.run(SHUFFLE, "exchange_pipelining = false")
    once = len(engine.proxy.exchanged("GET"))
    engine.when("PUT", first=1, hold=gate.wait)
    with beside(gate, engine.run, SHUFFLE) as query:
        engine.wait("reads", lambda: len(engine.proxy.exchanged("GET")) >= once // 2)
    assert retries(query.result()) == [0, 0, 0]
    # Not exactly as many: that depends on where the tasks run.
    assert len(engine.proxy.exchanged("GET")) < once + once // 2, "what was read ahead is read again"


@pytest.mark.long("faults")
@pytest.mark.parametrize("method", ["GET", "PUT"])
def test_a_slow_request_is_sent_again(engine, gate, method):
    engine.when(method, first=1, hold=gate.wait, answer=(500, "InternalError"))
    before = engine.metric("roost_bucket_hedged_total")
    assert retries(engine.run(SHUFFLE, "roost_bucket_hedging = true")) == [0, 0, 0]
    assert engine.metric("roost_bucket_hedged_total") > before


@pytest.mark.long("faults", cases="(?!PUT-answer0)")
@pytest.mark.parametrize(("method", "answer", "again"), [
    ("PUT", (503, "SlowDown"), False), ("GET", (503, "SlowDown"), False), ("PUT", (409, "ConditionalRequestConflict"), False),
    ("PUT", (200, ""), True),  # a lie: nothing is stored
    ("PUT", (412, "PreconditionFailed"), True),  # the worker has written that key before
    ("GET", (412, "PreconditionFailed"), True),  # other bytes have come under the key
])
def test_a_passing_fault_changes_no_row(engine, method, answer, again):
    engine.when(method, first=1, answer=answer)
    assert (retries(engine.run(SHUFFLE, "exchange_pipelining = false"))[0] > 0) == again


@pytest.mark.long("faults")
@pytest.mark.parametrize(("method", "answer", "words"), [
    ("PUT", (403, "AccessDenied"), "AccessDenied"), ("GET", (403, "AccessDenied"), "AccessDenied"), ("PUT", (200, ""), "NoSuchKey")])
def test_a_lasting_fault_is_named_and_auto_goes_direct(engine, method, answer, words):
    engine.when(method, answer=answer)
    with pytest.raises(pymysql.MySQLError, match=f"s3://roost/_exchange/.*{words}"):
        engine.run(SHUFFLE)
    engine.run(SHUFFLE, "exchange_medium = 'auto'", "exchange_bucket_threshold = 0")


def test_damaged_bytes_are_no_rows(engine):
    engine.when("GET", body=lambda b: b[:-1] + bytes([b[-1] ^ 1]) if len(b) > 1000 else b)
    with pytest.raises(pymysql.MySQLError, match="checksum"):
        engine.run(SHUFFLE)


@pytest.mark.long("faults")
def test_the_second_key_stands_in(engine):
    engine.when("PUT", path="-0$", answer=(200, ""))
    profile = engine.run(SHUFFLE, "exchange_double_write = true")
    assert retries(profile) == [0, 0, 0] and profile["cost"]["puts"] == 2 * NODES


@pytest.mark.long("variants")
def test_auto_takes_the_bucket_for_long_queries_and_spot_machines(engine):
    def stored(*variables, sql=SHUFFLE):
        return engine.run(sql, "exchange_medium = 'auto'", *variables)["stages"][0]["stored"]
    long = f"exchange_bucket_threshold = {PATIENCE}"
    assert (stored(long), stored("exchange_bucket_threshold = '1ms'")) == (0, NODES)
    engine.kill("cn2")
    with open(engine.folder / "cn2.conf", "a") as conf:
        conf.write("roost_spot = true\n")
    engine.back("cn2")
    engine.wait("the spot machine", lambda: "(spot machines)" in engine.explain(SHUFFLE, "exchange_medium = 'auto'")[-1][-2])
    engine.wait("the queue has it", engine.has_all_slots)
    assert (stored(long, sql=SLOW_SHUFFLE), stored("exchange_medium = 'direct'", sql=SLOW_SHUFFLE)) == (1, 0)
    assert stored("exchange_bucket_threshold = '1ms'", sql=QUICK_SHUFFLE) == NODES


def test_a_goal_chooses_the_tasks(engine):
    for goal, words in (("fast", "goal fast: 4 tasks per stage through object storage"), ("cheap", "goal cheap: 1 task per stage"),
                        ("1h", "goal 1h: 1 task"), ("0.001s", "is out of reach"), ("$0", "$0 is out of reach: 1 task")):
        assert words in engine.explain(SHUFFLE, f"query_goal = '{goal}'")[-1][-2]
    cheap, fast = (engine.run(SHUFFLE.replace("max", "min"), f"query_goal = '{goal}'") for goal in ("cheap", "fast"))
    assert [(p["stages"][0]["tasks"], p["cost"]["puts"]) for p in (cheap, fast)] == [(1, 0), (NODES, NODES)]
    assert any(f" {NODES} PUT" in line for line, in engine.sql(f"ANALYZE PROFILE FROM '{fast['query_id']}'"))


@pytest.mark.long("variants")
def test_a_budget_starts_from_the_nodes_of_its_own_last_run(engine):
    sql, direct = "SELECT max(md5(repeat(v, 20))) FROM t", "exchange_medium = 'direct'"
    engine.run(sql, direct)
    for _ in range(2):
        assert engine.run(sql, direct, "query_goal = '$1'")["stages"][0]["tasks"] == NODES
    engine.sql("SET GLOBAL roost_price_node_hour = 1000000")
    try:
        for goal, tasks in ("$1", NODES // 2), ("$2", 1):
            assert f"out of reach: {tasks} task" in engine.explain(sql, direct, f"query_goal = '{goal}'")[-1][-2]
    finally:
        engine.sql("SET GLOBAL roost_price_node_hour = DEFAULT")


@pytest.mark.parametrize("variable", ["exchange_medium = 's3'", "query_goal = 'soon'", "query_goal = '$-1'", "roost_price_gb = 'nan'",
                                      "exchange_bucket_threshold = 'long'"])
def test_a_bad_value_is_refused(engine, variable):
    with pytest.raises(pymysql.MySQLError, match="1231"):
        engine.sql("SET " + variable)


@pytest.mark.long("faults")
def test_exchange_objects_are_deleted_in_batches(engine):
    before = set(engine.objects())
    engine.run(SHUFFLE)
    engine.wait("they are gone", lambda: set(engine.objects()) <= before)
    assert len(engine.proxy.exchanged("DELETE")) < len(engine.proxy.exchanged("PUT"))


def test_what_a_dead_coordinator_left_is_swept(engine, gate):
    engine.sql("INSERT INTO FILES('path' = 's3://roost/_exchange/mine-1-', 'format' = 'parquet') SELECT 1 AS k")
    mine = set((engine.folder / "s3/roost/_exchange").glob("mine*/**/xl.meta"))
    before = set(engine.objects())
    engine.when("GET", hold=gate.wait)
    with beside(gate, engine.run, SHUFFLE, "query_timeout = 15") as query:
        left = engine.wait("objects", lambda: set(engine.objects()) - before)
        engine.kill("fe")
    assert isinstance(query.exception(), pymysql.MySQLError)
    engine.back("fe")
    engine.wait_alive()
    engine.run(SHUFFLE)
    engine.wait("they are gone", lambda: not left & set(engine.objects()))
    assert mine and all(path.exists() for path in mine)


def test_a_short_query_uses_few_nodes_unless_a_goal_is_set(engine):
    engine.sql("CREATE TABLE d.tall (k INT) PROPERTIES ('storage_volume' = 'builtin_storage_volume')")
    for _ in range(NODES):
        engine.sql("INSERT INTO d.tall SELECT range FROM range(300000)")
    engine.oracle.execute(f"CREATE TABLE tall AS SELECT a.range AS k FROM range(300000) a, range({NODES})")
    sql = "SELECT sum(k) FROM tall"
    runs = [engine.run(sql, *variables) for variables in ((), (), ("query_goal = 'fast'",), ())]
    assert [profile["stages"][0]["tasks"] for profile in runs] == [1, 1, NODES, 1]
