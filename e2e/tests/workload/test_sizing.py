"""Threads, slots, descriptors and spill space follow the limits of a pod. num_cores simulates its CPUs."""

import concurrent.futures
import os
import resource
import signal
import subprocess

import pymysql
import pytest

from engine_fixture import Client, Engine
from freezing import freeze

pytestmark = pytest.mark.long("limits")
GROUPS = "SELECT count(*) FROM (SELECT concat(generate_series, repeat('x', 2000)) s FROM TABLE(generate_series(1, {})) GROUP BY s) x"


def children(engine, name):
    """{pid: number of threads}."""
    out = subprocess.check_output(["ps", "-o", "pid=,nlwp=", "--ppid", str(engine.processes[name].popen.pid)], text=True)
    return dict(map(int, line.split()) for line in out.splitlines())


@pytest.mark.parametrize(("cores", "memory", "threads"),
                         [(1, "2G", 1), (96, "512M", 2), (96, "384G", 96), (192, "768G", 192)])
def test_a_worker_of_any_size_runs_queries(cores, memory, threads):
    with Engine(fe_conf=f"num_cores = {cores}\n", worker_conf=f"num_cores = {cores}\nmem_limit = {memory}\n") as e:
        e.sql("CREATE DATABASE d")
        e.sql("CREATE TABLE d.t AS SELECT generate_series AS a FROM TABLE(generate_series(1, 1000))")
        assert e.sql("SELECT sum(x.a) FROM d.t x JOIN d.t y USING (a)") == ((500500,),)
        assert threads <= max(children(e, "be0").values()) <= threads + 5
        assert max(children(e, "fe").values()) <= 1 + 4


@pytest.fixture(scope="module")
def engine():
    limits = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (1000, limits[1]))
    try:
        with Engine(fe_conf="num_cores = 4\nprofile_info_reserved_num = 3\ntask_runs_concurrency = 1\n",
                    worker_conf="roost_slots = 1024\nmem_limit = 256M\nroost_spill_limit = 1M\n") as e:
            yield e
    finally:
        resource.setrlimit(resource.RLIMIT_NOFILE, limits)


def test_processes_raise_their_open_file_limit(engine):
    for process in engine.processes.values():
        soft, hard = resource.prlimit(process.popen.pid, resource.RLIMIT_NOFILE)
        assert soft == hard


def test_the_first_keepalive_is_due_within_a_minute(engine):
    def timers():
        with open("/proc/net/tcp") as v4:
            rows = [line.split() for line in v4]
        return [int(r[5][3:], 16) / 100 for r in rows if r[1].endswith(f":{engine.query_port:04X}") and r[5].startswith("02:")]

    with Client(host="127.0.0.1", port=engine.query_port, user="root"):
        assert max(engine.wait("a keepalive timer", timers)) <= 60


def test_a_busy_parser_holds_up_only_its_own_statement(engine):
    engine.sql(GROUPS.format(1))
    first = min(children(engine, "fe"))
    with concurrent.futures.ThreadPoolExecutor() as pool:
        freeze(first)
        try:
            queries = [pool.submit(engine.sql, f"SELECT {f}(generate_series) FROM TABLE(generate_series(7, 7))") for f in ("min", "max")]
            assert next(concurrent.futures.as_completed(queries, timeout=30)).result() == ((7,),)
            assert first in children(engine, "fe")
        finally:
            os.kill(first, signal.SIGCONT)
    assert [q.result() for q in queries] == [((7,),)] * 2


def test_the_number_of_profiles_is_a_setting(engine):
    for rows in range(1, 6):
        engine.sql(GROUPS.format(rows), init_command="SET enable_profile = true")
    engine.wait("three are left", lambda: len(engine.sql("SHOW PROFILELIST")) == 3)


def test_the_number_of_running_tasks_is_a_setting(engine):
    def states():
        return dict(engine.sql("SELECT state, count(*) FROM information_schema.task_runs GROUP BY 1"))

    engine.sql("CREATE DATABASE tasks")
    for i in range(3):
        engine.sql(f"SUBMIT TASK t{i} AS CREATE TABLE t{i} AS SELECT count(*) n FROM range(1000000000000) WHERE range % 7 = 3",
                   database="tasks")
    engine.wait("one runs", lambda: states() == {"RUNNING": 1, "PENDING": 2})
    for i in (2, 1, 0):
        engine.sql(f"DROP TASK t{i}")
    engine.wait("it ends", lambda: not engine.sql("SHOW RUNNING QUERIES"))


def test_the_spill_limit_is_enforced(engine):
    with pytest.raises(pymysql.MySQLError, match="roost_spill_limit"):
        engine.sql(GROUPS.format(200000))
    assert engine.sql(GROUPS.format(10)) == ((10,),)
