"""Resource groups and warehouses as people use them: who gets into which group, each limit, and what is told of the queue."""

import contextlib
import json
import os
import pathlib
import re
from concurrent.futures import ThreadPoolExecutor

import pymysql
import pytest

from engine_fixture import BUILD
from faults_fixture import KINDS, Faulty, call

ROWS = 3000
ENDLESS = "SELECT count(*) FROM w.t a, w.t b, w.t c, w.t d WHERE (a.k * b.k + c.k * d.k) % 7 = 3"
SUM, RIGHT = "SELECT sum(k) FROM w.t", sum(range(ROWS))
NO_SPILL = "SELECT array_length(array_agg(a.k * b.k)) FROM w.t a, w.t b WHERE b.k < 1500"  # 4.5 million values in one array
RUNNING = "starrocks_be_resource_group_running_queries"
BASE = "'cpu_weight' = '1', 'mem_limit' = '40%'"


@pytest.fixture(scope="module")
def started():
    e = Faulty(be=1, cn=1, s3=False, worker_conf="roost_slots = 2\nmem_limit = 1G")
    bucket = f"\nroost_bucket_path = {e.folder}/bucket"
    e.fe_conf += f"{bucket}\naws_s3_path = roost\naudit_log_dir = {e.folder}"
    e.worker_conf += bucket
    (e.folder / "bucket/roost").mkdir(parents=True)
    with e:
        for statement in ("CREATE DATABASE w", "CREATE DATABASE other", "CREATE USER ann, bob", "CREATE ROLE analysts",
                          "GRANT analysts TO USER bob", "GRANT SELECT, INSERT ON ALL TABLES IN ALL DATABASES TO ROLE public"):
            e.sql(statement)
        for table, kind in (("w.t", "local"), ("other.t", "local"), ("w.lake", "bucket")):
            e.sql(f"CREATE TABLE {table} (k BIGINT NOT NULL) {KINDS[kind]}")
            e.sql(f"INSERT INTO {table} SELECT * FROM range({ROWS})")
        yield e


@pytest.fixture
def e(started):
    yield started
    for name in {r["name"] for r in started.rows("SHOW RESOURCE GROUPS ALL")} - {"default_wg", "default_mv_wg"}:
        started.sql(f"DROP RESOURCE GROUP {name}")


def fails(e, statement, words, **options):
    with pytest.raises(pymysql.MySQLError, match=words):
        e.sql(statement, **options)


def audited(e, statement, **options):
    """Its line of the audit log."""
    marked = statement.replace(" ", f" /* {os.urandom(8).hex()} */ ", 1)
    e.sql(marked, **options)
    return e.wait("its line", lambda: [json.loads(x) for x in (e.folder / "fe.audit.log").read_text().splitlines() if marked in x])[0]


def of_group(e, name):
    return next(g for g in e.load_document()["groups"] if g["name"] == name)


def metric(e, series, name):
    body = call(int(e.conf("be0")["be_http_port"]), "GET", "/metrics")[2]
    return sum(map(float, re.findall(rf'^{series}{{name="{name}"}} (\S+)', body, re.M)))


@contextlib.contextmanager
def endless(e, group="default_wg", statement=ENDLESS):
    """While a query of that group runs."""
    before = metric(e, RUNNING, group)
    with e.connect(init_command=f"SET resource_group = '{group}', query_timeout = 3600") as c, ThreadPoolExecutor() as pool:
        ended = pool.submit(c.cursor().execute, statement)
        try:
            e.wait("it runs", lambda: of_group(e, group)["running"] and metric(e, RUNNING, group) > before)
            yield
        finally:
            e.sql(f"KILL QUERY {c.thread_id()}")
        assert ended.exception().args[0] == 1317
    e.wait("its work ends", lambda: metric(e, RUNNING, group) <= before)


@pytest.mark.parametrize(("rest", "words"), [
    ("WITH ('cpu_weight' = '1', 'mem_limit' = '120%')", "mem_limit is '120%'.*100%"),
    ("WITH ('cpu_weight' = '1', 'mem_limit' = '0.7')", "mem_limit is 70%, and the other groups have 40%"),
    ("WITH ('cpu_weight' = '1')", "mem_limit is absent"),
    ("WITH ('mem_limit' = '1%')", "one of cpu_weight and exclusive_cpu_cores"),
    (f"WITH ({BASE}, 'exclusive_cpu_cores' = '1')", "one of cpu_weight and exclusive_cpu_cores"),
    ("WITH ('mem_limit' = '1%', 'exclusive_cpu_cores' = '1000')", "one less than the smallest worker"),
    (f"WITH ({BASE}, 'concurrency_limit' = '-1')", "concurrency_limit is '-1'.*from 0 to"),
    (f"WITH ({BASE}, 'cpu_wieght' = '1')", "Unknown property 'cpu_wieght'.*cpu_weight"),
    (f"TO (query_type IN ('INSERT', 'select'), user = 'ann') WITH ({BASE})", "contradicts resource group there"),
    (f"TO (user = 'ann', user = 'bob') WITH ({BASE})", "'user' once"),
    (f"TO (plan_cpu_cost_range = '[9, 1)') WITH ({BASE})", "from less than to"),
    (f"TO (source_ip = '192.0.2.0/33') WITH ({BASE})", "'source_ip' must be an address"),
    (f"TO (query_type IN ('drop')) WITH ({BASE})", "'select', 'insert'"),
    (f"TO (usr = 'ann') WITH ({BASE})", "'usr' must be one of user, role"),
])
def test_what_cannot_be_is_refused_by_name(e, rest, words):
    e.sql(f"CREATE RESOURCE GROUP there TO (user = 'ann', query_type IN ('select', 'insert')) WITH ({BASE})")
    before = e.sql("SHOW RESOURCE GROUPS ALL")
    fails(e, f"CREATE RESOURCE GROUP bad {rest}", words)
    assert e.sql("SHOW RESOURCE GROUPS ALL") == before


def test_the_heaviest_classifier_decides(e):
    for name, to in {"of_ann": "user = 'ann'", "of_role": "role = 'analysts'", "of_db": "db = 'other, more'",
                     "loads": "user = 'ann', query_type IN ('insert')", "far": "source_ip = '192.0.2.0/24'",
                     "costly": "source_ip = '127.0.0.0/8', plan_cpu_cost_range = '[5000, infinity)'"}.items():
        e.sql(f"CREATE RESOURCE GROUP {name} TO ({to}) WITH ('cpu_weight' = '1', 'mem_limit' = '15%')")
    for user, setting, statement, group in (
            ("root", None, SUM, "default_wg"), *[("ann", None, SUM, "of_ann")] * 3, ("bob", None, SUM, "of_role"),
            ("bob", "SET ROLE NONE", SUM, "default_wg"), ("ann", None, "SELECT max(k) FROM other.t", "of_db"),
            ("ann", None, "INSERT INTO w.t SELECT k FROM w.t WHERE k < 0", "loads"),
            ("ann", None, "SELECT count(*) FROM w.t a JOIN w.t b ON a.k = b.k", "costly"),
            ("root", "SET resource_group = 'far'", SUM, "far"), ("ann", "SET resource_group = 'none'", SUM, "of_ann")):
        assert audited(e, statement, user=user, init_command=setting)["ResourceGroup"] == group, (user, statement)
    assert {r[0] for r in e.sql("SHOW RESOURCE GROUPS ALL", user="bob")} == {"default_wg", "default_mv_wg", "of_role", "of_db", "costly"}
    fails(e, "DROP RESOURCE GROUP far", "DROP privilege.* on RESOURCE GROUP", user="bob")
    fails(e, "DROP RESOURCE GROUP default_wg", "builtin")
    told = e.rows("SHOW RESOURCE GROUP of_ann")[0]["classifiers"]
    number = re.fullmatch(r"\(id=(\d+), weight=1.0, user=ann\)", told)[1]
    e.sql(f"ALTER RESOURCE GROUP of_ann DROP ({number})")
    e.sql("ALTER RESOURCE GROUP far ADD (user = 'ann')")
    assert audited(e, SUM, user="ann")["ResourceGroup"] == "far"
    e.sql("ALTER RESOURCE GROUP far DROP ALL")
    assert audited(e, SUM, user="ann")["ResourceGroup"] == "default_wg"


@pytest.mark.parametrize(("limit", "statement", "words"), [
    ("'big_query_cpu_second_limit' = '1'", ENDLESS, r"exceed big query cpu limit: current is \d+ns but limit is 1000000000ns"),
    ("'big_query_scan_rows_limit' = '100'", SUM, f"exceed big query scan_rows limit: current is {ROWS} but limit is 100"),
    ("'big_query_mem_limit' = '16000000'", NO_SPILL, "exceed the big query limit of the resource group"),
    ("'mem_limit' = '2%'", NO_SPILL, "Memory of g exceed limit.*limit of the resource group"),
], ids=["cpu", "rows", "memory of a query", "memory of the group"])
def test_a_big_query_ends_alone(e, limit, statement, words):
    e.sql(f"CREATE RESOURCE GROUP g TO (user = 'ann') WITH ({BASE})")
    e.sql(f"ALTER RESOURCE GROUP g WITH ({limit})")
    fails(e, statement, words, user="ann")
    assert len(e.sql("SELECT * FROM w.t LIMIT 5", user="ann")) == 5
    assert e.scalar(SUM) == RIGHT


def test_query_mem_limit_spills_what_can_and_ends_the_rest(e):
    groups = f"SELECT count(*) FROM (SELECT DISTINCT a.k * {ROWS} + b.k, a.k FROM w.t a, w.t b WHERE b.k < 1500) x"
    e.wait("its memory is sampled", lambda: audited(e, groups.replace("1500", "3000"))["MemCostBytes"] > 20e6)
    assert e.scalar(groups, init_command="SET query_mem_limit = 100000000") == 1500 * ROWS
    fails(e, NO_SPILL, "limit of single query.*query_mem_limit", init_command="SET query_mem_limit = 16000000")
    assert e.scalar(NO_SPILL) == 1500 * ROWS


def test_who_waits_is_seen_and_told_why(e):
    e.sql(f"CREATE RESOURCE GROUP g TO (user = 'ann') WITH ({BASE}, 'concurrency_limit' = '1')")
    with ThreadPoolExecutor() as pool, endless(e, "g"):
        waits = pool.submit(audited, e, SUM, user="ann")
        e.wait("it waits", lambda: of_group(e, "g")["held_back"] == 1)
        assert [r["User"] for r in e.rows("SHOW PROCESSLIST") if r["IsPending"] == "true"] == ["ann"]
        assert 'starrocks_fe_resource_group_query_queue_pending{name="g"} 1' in call(e.http_port, "GET", "/metrics")[2]
        fails(e, SUM, r"Pending timeout \[\d+ s\].*number 2 of 2 in resource group g.*concurrency_limit", user="ann",
              init_command="SET query_queue_pending_timeout_second = 1, enable_query_queue_select = false")
        e.sql("SET GLOBAL query_queue_max_queued_queries = 1")
        fails(e, SUM, r"exceed query queue capacity \[1\].*number 2", user="ann")
        assert e.scalar(SUM) == RIGHT
        e.sql("SET GLOBAL query_queue_max_queued_queries = DEFAULT, GLOBAL enable_query_queue_select = false")
        assert e.scalar(SUM, user="ann") == RIGHT
        e.sql("SET GLOBAL enable_query_queue_select = true")
        e.wait("usage", lambda: any(float(r["BEInUseCpuCores"]) > 0 for r in e.rows("SHOW USAGE RESOURCE GROUP g")))
    assert waits.result()["PendingTimeMs"] >= 900


def test_a_small_query_passes_those_that_hold_every_slot(e):
    with endless(e), endless(e, statement=f"INSERT INTO other.t {ENDLESS}"):
        assert e.scalar("SELECT min(k) + 7 FROM w.t") == 7


def test_a_light_group_gives_way():
    """How closely is the benchmark's matter."""
    def used():
        return [metric(e, "roost_resource_group_cpu_milliseconds_total", name) for name in ("light", "heavy")]

    with Faulty(be=1, s3=False, worker_conf="roost_slots = 2") as e:
        e.kill("be0")
        e.start("be0", "taskset", "-c", min(os.sched_getaffinity(0)), BUILD / "roost-be", "--role", "be", "--conf", e.folder / "be0.conf")
        e.wait("one core", lambda: e.nodes("be")[0]["CpuCores"] == "1")
        for name, weight in (("light", 1), ("heavy", 9)):
            e.sql(f"CREATE RESOURCE GROUP {name} WITH ('cpu_weight' = '{weight}', 'mem_limit' = '40%')")
        statement = "SELECT count(*) FROM range(1000000000000) WHERE range % 7 = 3"
        with endless(e, "heavy", statement), endless(e, "light", statement):
            before = used()
            e.wait("both have run", lambda: sum(used()) - sum(before) > 2000 and used()[0] > before[0])
            light, heavy = (now - then for now, then in zip(used(), before, strict=True))
    assert heavy > 2 * light


def test_exclusive_cores_are_nobody_elses(e):
    def cpus():
        tasks = pathlib.Path(f"/proc/{e.processes['be0'].popen.pid}/task")
        return {frozenset(os.sched_getaffinity(int(pid))) for f in tasks.glob("*/children") for pid in f.read_text().split()}

    e.sql("CREATE RESOURCE GROUP own WITH ('exclusive_cpu_cores' = '1', 'mem_limit' = '20%')")
    with endless(e, "own"):
        e.wait("they are apart", lambda: len(sets := cpus()) == 2 and not frozenset.intersection(*sets))
    e.wait("all have all again", lambda: len(cpus()) == 1)


def test_a_warehouse_has_its_own_nodes_and_queue(e, monkeypatch):
    lake = "SELECT sum(k), current_warehouse() FROM w.lake"
    fails(e, "SET WAREHOUSE etl", "etl not exist")
    fails(e, "CREATE WAREHOUSE etl", "NODE privilege", user="ann")
    e.sql("CREATE WAREHOUSE etl")
    fails(e, "ALTER SYSTEM ADD BACKEND '127.0.0.1:1' INTO WAREHOUSE etl", "only a compute node")
    with ThreadPoolExecutor() as pool:
        waits = pool.submit(e.sql, lake, init_command="SET WAREHOUSE etl")
        e.wait("it waits", lambda: e.load_document()["warehouses"][0]["pending"] == 1)
        load = e.load_document()
        assert load["warehouses"][0]["required_bytes"] > 0 == load["pending"] == load["required_bytes"]
        assert "etl" in [r["Warehouse"] for r in e.rows("SHOW PROCESSLIST")]
        assert e.sql(lake) == ((RIGHT, "default_warehouse"),)
        monkeypatch.setattr(e, "join", lambda _, name: e.sql(f"ALTER SYSTEM ADD COMPUTE NODE '{e.addresses[name]}' INTO WAREHOUSE etl"))
        e.start_worker("cn", "cn1")
        assert waits.result() == ((RIGHT, "etl"),)
    assert [(r["Name"], r["NodeCount"]) for r in e.rows("SHOW WAREHOUSES")] == [("default_warehouse", "1"), ("etl", "1")]
    assert [r["WarehouseName"] for r in e.nodes("cn")] == ["default_warehouse", "etl"]
    e.sql("DROP WAREHOUSE etl")
    assert len(e.nodes("cn")) == 1
