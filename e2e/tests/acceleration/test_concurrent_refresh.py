"""Automatic refreshes of several materialized views: their limit, their order, their resource groups, failover and shutdown."""
import signal
import time

import pymysql
import pytest

from engine_fixture import Engine
from freezing import freeze
from quorum_fixture import Quorum


def create(e, *names, group="default_mv_wg"):
    """A refresh of each view sleeps for the seconds in its table."""
    e.sql("CREATE DATABASE IF NOT EXISTS d")
    for name in names:
        e.sql(f"CREATE TABLE d.{name}_in (seconds INT)")
        e.sql(f"CREATE MATERIALIZED VIEW d.{name} REFRESH DEFERRED ASYNC PROPERTIES ('resource_group' = '{group}') "
              f"AS SELECT count(*) AS n FROM d.{name}_in WHERE sleep(seconds)")


def running(e, **options):
    return e.sql("SELECT count(*) FROM information_schema.task_runs WHERE state = 'RUNNING'", **options)[0][0]


def hold(e, name):
    before = running(e)
    e.sql(f"INSERT INTO d.{name}_in VALUES (3000)")
    e.wait(f"{name} is refreshing", lambda: running(e) == before + 1)


def wait_fresh(e, name):
    e.wait(f"{name} is fresh", lambda: e.sql(f"SELECT n FROM d.{name}") == ((1,),))


@pytest.fixture
def e():
    with Engine(fe_conf="task_runs_concurrency = 2", worker_conf="roost_slots = 8\nnum_cores = 4") as engine:
        yield engine


def test_views_refresh_side_by_side_up_to_the_limit(e):
    create(e, "slow", "slower", "quick", "third")
    hold(e, "slow")
    e.sql("INSERT INTO d.quick_in VALUES (0)")
    wait_fresh(e, "quick")
    e.wait("its run has ended", lambda: running(e) == 1)
    hold(e, "slower")
    e.sql("INSERT INTO d.third_in VALUES (0)")
    e.sql("SUBMIT TASK other_kind AS CREATE TABLE d.made AS SELECT 1 AS n")
    wait_fresh(e, "made")
    time.sleep(1.5)
    assert e.sql("SELECT n FROM d.third") == ()
    e.sql("CANCEL REFRESH MATERIALIZED VIEW d.slower")
    wait_fresh(e, "third")
    assert e.processes.pop("fe").stop(signal.SIGTERM) == 0  # with a refresh running


def test_refreshes_leave_slots_for_queries():
    names = "v1", "v2", "v3", "v4"
    with Engine(worker_conf="roost_slots = 2") as e:
        create(e, *names, "urgent")
        e.sql("SET GLOBAL query_queue_pending_timeout_second = 5")
        for name in names:
            hold(e, name)
        e.wait("all are in the queue", lambda: len(e.sql("SHOW RUNNING QUERIES")) == len(names))
        assert e.sql("SELECT sum(seconds) FROM d.v1_in WHERE rand() < 2") == ((3000,),)
        e.sql("INSERT INTO d.urgent_in VALUES (0)")
        e.wait("its automatic refresh waits", lambda: len(e.sql("SHOW RUNNING QUERIES")) == len(names) + 1)
        with e.connect(read_timeout=20) as connection:
            connection.query("REFRESH MATERIALIZED VIEW d.urgent WITH SYNC MODE")
        assert e.sql("SELECT n FROM d.urgent") == ((1,),)


def test_a_scheduled_view_waits_for_the_view_that_it_reads(e):
    create(e, "lower")
    e.sql("INSERT INTO d.lower_in VALUES (2)")
    e.sql("CREATE MATERIALIZED VIEW d.upper REFRESH ASYNC EVERY (INTERVAL 1 DAY) AS SELECT count(*) AS n FROM d.lower")
    assert e.wait("its only refresh", lambda: e.sql("SELECT n FROM d.upper")) == ((1,),)


def test_a_refresh_obeys_its_resource_group(e):
    e.sql("CREATE RESOURCE GROUP nightly TO (user = 'nobody') WITH ('cpu_weight' = '1', 'mem_limit' = '50%', "
          "'concurrency_limit' = '1', 'big_query_scan_rows_limit' = '2')")
    create(e, "first", "second", "large", group="nightly")
    create(e, "other")
    hold(e, "first")
    e.sql("INSERT INTO d.second_in VALUES (0)")
    e.sql("INSERT INTO d.other_in VALUES (0)")
    wait_fresh(e, "other")
    assert e.sql("SELECT n FROM d.second") == ()
    e.sql("CANCEL REFRESH MATERIALIZED VIEW d.first")
    wait_fresh(e, "second")

    e.sql("INSERT INTO d.large_in VALUES (0), (0), (0)")
    with pytest.raises(pymysql.MySQLError, match="resource group nightly"):
        e.sql("REFRESH MATERIALIZED VIEW d.large")
    with e.connect() as connection:
        connection.query("ALTER MATERIALIZED VIEW d.other SET ('resource_group' = 'nightly')")
        assert not connection.show_warnings()
        connection.query("ALTER MATERIALIZED VIEW d.large SET ('resource_group' = 'absent')")
        assert "'absent' does not exist" in connection.show_warnings()[0][2]
    e.sql("REFRESH MATERIALIZED VIEW d.large")
    assert e.sql("SELECT n FROM d.large") == ((3,),)


@pytest.mark.long("faults")
def test_a_deposed_leader_leaves_its_refresh_to_the_next():
    with Quorum() as q:
        create(q, "slow")
        old = q.leader()
        other = (old + 1) % 3
        q.sql("INSERT INTO d.slow_in VALUES (3000)")
        q.wait("it is refreshing", lambda: running(q, fe=old))
        process = q.processes[q.name(old)].popen
        freeze(process.pid)
        try:
            q.wait("another FE refreshes it", lambda: running(q, fe=other) or running(q, fe=(old + 2) % 3))
        finally:
            process.send_signal(signal.SIGCONT)
        q.wait("the old leader has stopped", lambda: not running(q, fe=old))
