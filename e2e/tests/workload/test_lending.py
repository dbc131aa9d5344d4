"""Idle BEs run the queries that wait for CNs."""

import contextlib
from concurrent.futures import ThreadPoolExecutor

import pymysql
import pytest

from faults_fixture import Faulty
from freezing import stopped
from lake_fixture import Lake

REPORT = "SELECT name, sum(f.k) FROM {} f JOIN d.kinds ON f.k % 3 = kinds.k WHERE rand() < 2 GROUP BY 1"
ANSWER = (("one", sum(range(1, 3001, 3))),)
SLOTS = 2


@pytest.fixture(scope="module")
def lake():
    with Lake(be=1, cn=1, worker_conf=f"roost_slots = {SLOTS}") as e:
        rows = "SELECT generate_series AS k FROM TABLE(generate_series(1, 3000))"
        for statement in ("CREATE DATABASE d", "CREATE TABLE d.kinds (k INT, name VARCHAR(9))", "INSERT INTO d.kinds VALUES (1, 'one')",
                          f"CREATE TABLE glue.d.facts AS {rows}",
                          f"CREATE TABLE d.facts PROPERTIES ('storage_volume' = 'builtin_storage_volume') AS {rows}"):
            e.sql(statement)
        yield e


@contextlib.contextmanager
def busy_cn(lake):
    """Fills the CN's slots, and its short-query slot."""
    with ThreadPoolExecutor() as pool, stopped(lake.executor("cn0")):
        held = [pool.submit(lake.sql, f"SELECT count(*) FROM d.facts WHERE rand() < {2 + i}") for i in range(SLOTS + 1)]
        lake.wait("the CN is full", lambda: lake.load_document()["running"] == SLOTS + 1)
        yield pool
    assert [one.result() for one in held] == [((3000,),)] * (SLOTS + 1)


def test_waiting_reports_run_on_the_backend(lake):
    with busy_cn(lake):
        for table in "d.facts", "glue.d.facts":
            assert lake.sql(REPORT.format(table), init_command="SET query_queue_pending_timeout_second = 30") == ANSWER


def test_writes_wait_and_lending_can_be_turned_off(lake):
    with busy_cn(lake):
        for statement, lending in ("INSERT INTO d.facts SELECT * FROM d.facts", True), (REPORT.format("d.facts"), False):
            with pytest.raises(pymysql.MySQLError, match="Pending timeout"):
                lake.sql(statement, init_command=f"SET query_queue_pending_timeout_second = 3, roost_backend_lending = {lending}")


def test_a_report_that_only_caches_make_fast_waits_for_its_cn(lake):
    lake.sql("CREATE TABLE d.large PROPERTIES ('storage_volume' = 'builtin_storage_volume') AS SELECT 1 AS k FROM range(20000000)")
    report = " UNION ALL ".join(f"SELECT count(k) + {n} FROM d.large" for n in range(40))
    assert len(lake.sql(report)) == 40
    with busy_cn(lake), pytest.raises(pymysql.MySQLError, match="Pending timeout"):
        lake.sql(report, init_command="SET query_queue_pending_timeout_second = 4")


@pytest.mark.long("variants")
def test_a_warehouse_without_a_cn_borrows_later(lake):
    lake.sql("CREATE WAREHOUSE empty")
    assert lake.sql(REPORT.format("d.facts"), init_command="SET WAREHOUSE empty") == ANSWER


def test_a_query_that_times_out_on_the_backend_has_its_whole_time_on_a_cn(lake):
    """Pauses lending, so it is the last to use this engine."""
    with ThreadPoolExecutor() as clients:
        with busy_cn(lake), stopped(lake.executor("be0")):
            report = clients.submit(lake.sql, REPORT.format("d.facts"), init_command="SET query_timeout = 3")
            lake.wait("the BE has it", lambda: lake.load_document()["running"] == SLOTS + 2)
            lake.wait("it waits again", lambda: report.done() or lake.load_document()["pending"] == 1)
        assert report.result() == ANSWER


def test_a_query_that_fails_on_the_backend_waits_for_a_cn(tmp_path):
    """The BE is restarted without access to the directory that stands in for object storage."""
    bucket = f"\nroost_bucket_path = {tmp_path}"
    (tmp_path / "roost").mkdir()
    e = Faulty(be=1, cn=1, s3=False, worker_conf=f"roost_slots = {SLOTS}{bucket}")
    e.fe_conf += f"{bucket}\naws_s3_path = roost"
    with e:
        e.sql("CREATE DATABASE d")
        e.sql("CREATE TABLE d.facts PROPERTIES ('storage_volume' = 'builtin_storage_volume') AS "
              "SELECT generate_series AS k FROM TABLE(generate_series(1, 3000))")
        e.kill("be0")
        conf = e.folder / "be0.conf"
        conf.write_text(conf.read_text().replace(bucket, ""))
        e.back("be0")
        e.wait_alive()

        def profiled():
            with e.connect(init_command="SET enable_profile = true") as connection, connection.cursor() as cursor:
                cursor.execute("SELECT max(k) FROM d.facts WHERE rand() < 2")
                rows = cursor.fetchall()
                cursor.execute("SELECT get_query_profile(last_query_id())")
                return rows, cursor.fetchone()[0]

        with busy_cn(e) as pool:
            report = pool.submit(profiled)
            e.wait("the BE has failed", lambda: report.done() or "has no roost_bucket_path" in (e.folder / "fe.log").read_text())
            assert not report.done()
        rows, profile = report.result()
        assert rows == ((3000,),)
        assert "lent_backend_failed: 1" in profile
