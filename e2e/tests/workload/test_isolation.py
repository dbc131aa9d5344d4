"""A query that exhausts memory, a client that stops reading and a slow tablet move hold up no other work."""
import contextlib
import json
import re
import shutil
import socket
import time
from concurrent.futures import ThreadPoolExecutor

import pymysql
import pytest
from faults_fixture import PATIENCE, Faulty, call

pytestmark = pytest.mark.long("limits")
OTHER = "SELECT sum(range) FROM range(1000)"
SENT = "roost_exchange_sent_bytes_total"
ROWS = 150_000  # far more than socket buffers hold


@pytest.fixture(scope="module")
def e():
    with Faulty(be=1, s3=False, worker_conf="roost_slots = 4") as engine:
        engine.sql("SET GLOBAL query_timeout = 3600")
        yield engine


def metric(e, name):
    return sum(map(float, re.findall(rf"^{name}\S* (\S+)", call(int(e.conf("be0")["be_http_port"]), "GET", "/metrics")[2], re.M)))


def test_a_retry_for_memory_blocks_nobody(e):
    """The endless query has a process of its own, which the greedy one must not cost it."""
    with ThreadPoolExecutor() as pool, e.connect(init_command="SET query_mem_limit = 50000000") as link:
        endless = pool.submit(link.cursor().execute, "SELECT count(*) FROM range(1000000000000) WHERE range % 7 = 3")
        try:
            e.wait("it runs", lambda: metric(e, "starrocks_be_resource_group_running_queries"))
            greedy = pool.submit(e.sql, "SELECT array_length(array_agg(repeat(md5(range), 100))) FROM range(10000000)")
            e.wait("its last attempt waits", lambda: "waits_for_memory" in e.processes["be0"].tail())
            assert e.scalar(OTHER) == 499500
            assert not greedy.done()
        finally:
            e.sql(f"KILL QUERY {link.thread_id()}")
        assert endless.exception().args[0] == 1317
        assert "exceed limit" in str(greedy.exception())
    assert e.scalar(OTHER) == 499500


def retries(e):
    return re.findall(r"event=retry reason=(.*)", e.processes["fe"].tail(100_000))


def test_only_the_greedy_query_of_a_process_is_retried(e):
    """One neighbour is older than it, and the others are younger. The group's limit is far below the one that kills the process."""
    e.sql("CREATE RESOURCE GROUP shared WITH ('cpu_weight' = '1', 'mem_limit' = '60%')")
    group = {"init_command": "SET resource_group = 'shared'"}
    before = len(retries(e))
    with ThreadPoolExecutor() as pool, e.connect(**group) as old, e.connect(**group) as link:
        endless = pool.submit(old.cursor().execute, "SELECT count(*) FROM range(1000000000000) WHERE range % 7 = 3")
        try:
            e.wait("it runs", lambda: metric(e, "starrocks_be_resource_group_running_queries"))
            greedy = pool.submit(link.cursor().execute, "SELECT array_length(array_agg(md5(md5(range)))) FROM range(100000000)")
            rows = 50_000
            while len(retries(e)) == before and not greedy.done():
                rows += 1
                assert e.scalar(f"SELECT count(DISTINCT range) FROM range({rows})", **group) == rows
        finally:
            for connection in (link, old):
                e.sql(f"KILL QUERY {connection.thread_id()}")
        assert endless.exception().args[0] == 1317
        assert greedy.exception()
    assert ["cannot be spilled" in reason for reason in retries(e)[before:]] == [True]


def test_a_statement_that_exhausted_memory_starts_isolated(e):
    greedy = "SELECT length(group_concat(repeat(md5(range), 1000))) FROM range({})"
    before = len(retries(e))
    for rows in (1_000_000, 2_000_000):
        assert "exceed limit" in str(pytest.raises(pymysql.MySQLError, e.sql, greedy.format(rows)).value)
        assert len(retries(e)) == before + 1
    assert e.scalar(greedy.format(1)) > 0


def stalled(e, seconds=3600):
    """A cursor that has read nothing of a result of six pages."""
    cursor = e.connect(init_command=f"SET net_write_timeout = {seconds}").cursor(pymysql.cursors.SSCursor)
    cursor.execute(f"SELECT range, concat(md5(range), repeat('x', 300)) FROM range({ROWS}) ORDER BY 1")
    e.wait("its task has ended", lambda: not e.sql("SHOW RUNNING QUERIES"))
    return cursor


def results(e):
    return list((e.folder / "be0/spill/exchange").iterdir())


def test_a_client_that_stops_reading_holds_only_a_file(e):
    before = metric(e, SENT)
    cursor = stalled(e)
    assert metric(e, "starrocks_be_resource_group_running_queries") == 0
    e.sql("SET GLOBAL query_queue_concurrency_limit = 1")
    assert e.scalar(OTHER) == 499500
    e.sql("SET GLOBAL query_queue_concurrency_limit = 0")
    fetched = metric(e, SENT) - before
    assert [row[0] for row in cursor] == list(range(ROWS))
    assert fetched < (metric(e, SENT) - before) / 2
    e.wait("the result is deleted", lambda: not results(e))


def test_net_write_timeout_disconnects_such_a_client(e):
    cursor = stalled(e, 1)
    default = time.monotonic() + 55
    e.wait("the result is deleted", lambda: not results(e))
    assert time.monotonic() < default
    with pytest.raises(pymysql.OperationalError, match="Lost connection"):
        cursor.fetchall()
    cursor._result.unbuffered_active = False  # or PyMySQL tries to drain it when it is collected


def test_a_result_that_is_lost_midway_is_an_error(e):
    cursor = stalled(e)
    shutil.rmtree(*results(e))
    with pytest.raises(pymysql.MySQLError, match="Could not fetch the result"):
        cursor.fetchall()
    cursor.execute(OTHER)
    assert list(cursor) == [(499500,)]


def test_slow_tablet_moves_delay_no_write_to_a_replica(e):
    """Four clones, which take all of a small worker's threads for them, wait for a source that sends nothing."""
    port, token = int(e.conf("be0")["brpc_port"]), {"Authorization": f"Bearer {e.token()}"}
    with ThreadPoolExecutor() as pool, socket.create_server(("127.0.0.1", 0)) as source, contextlib.ExitStack() as links:
        source.settimeout(PATIENCE)
        body = json.dumps({"v": 1, "tablet": 7, "from": f"127.0.0.1:{source.getsockname()[1]}",
                           "rowsets": [{"id": "a" * 32, "rows": 1, "bytes": 9, "crc": "e3069283"}]})
        clones = [pool.submit(call, port, "POST", "/rpc/v1/tablets/clone", body, token) for _ in range(4)]
        for _ in clones:
            links.enter_context(source.accept()[0])
        assert call(port, "PUT", "/rpc/v1/tablets/8/" + "b" * 32, "123456789", token | {"X-Roost-Crc": "e3069283"})[0] == 200
        assert not any(clone.done() for clone in clones)


def test_sums_are_typed_by_all_pages(e):
    rows = e.sql("SELECT md5(range), sum(range) FROM range(50000) GROUP BY 1 ORDER BY 2")
    assert [row[1] for row in rows] == list(range(50000)) and isinstance(rows[0][1], int)
