"""In a cluster without BEs and with no CN, all work that needs a worker counts as demand and waits for one."""

import base64
import concurrent.futures
import contextlib
import json
import signal
import socket

import pymysql
import pytest

from engine_fixture import free_ports
from faults_fixture import Faulty, call

ROOT = {"Authorization": "Basic " + base64.b64encode(b"root:").decode()}
FILES = "FILES('path' = 's3://roost/out/*', 'format' = 'parquet')"


@pytest.fixture(scope="module")
def engine(tmp_path_factory):
    buckets = tmp_path_factory.mktemp("buckets")
    (buckets / "roost").mkdir()
    conf = f"roost_bucket_path = {buckets}\n"
    with Faulty(be=0, cn=1, s3=False, fe_conf=conf + "aws_s3_path = roost\nrun_mode = shared_data\nroost_stream_load_relay = always",
                worker_conf=conf + "roost_drain_accept_ms = 100") as e:
        for statement in ("CREATE DATABASE d", "CREATE TABLE d.t (k INT)", "INSERT INTO d.t VALUES (1), (2)",
                          *(f"CREATE TABLE d.{name} (k INT)" for name in ("streamed", "begun", "brokered", "piped")),
                          "INSERT INTO FILES('path' = 's3://roost/out/', 'format' = 'parquet') SELECT * FROM d.t",
                          "CREATE MATERIALIZED VIEW d.m REFRESH DEFERRED MANUAL AS SELECT sum(k) s FROM d.t",
                          "CREATE REPOSITORY r WITH BROKER ON LOCATION 's3://roost/saved'"):
            e.sql(statement)
        yield e


def demand(e):
    return e.load_document()["required_slots"]


def scale_to_zero(e):
    e.wait("no demand is left", lambda: demand(e) == 0)
    e.kill("cn0", signal.SIGTERM)
    e.wait("the CN is gone", lambda: e.alive("cn") == 0)


def http(e, method, path, body=None, **headers):
    status, _, text = call(e.http_port, method, path, body, ROOT | headers)
    return status, json.loads(text)


def count(e, table):
    return e.scalar(f"SELECT count(*) FROM d.{table}")


def test_everything_waits_for_the_first_cn(engine):
    e = engine
    work = {
        "Stream Load": lambda: http(e, "PUT", "/api/d/streamed/_stream_load", b"7\n8\n")[1]["NumberLoadedRows"] == 2,
        "redirected load": lambda: e.stream_load("d", "streamed", "5\n")["Status"] == "Success",
        "transaction": lambda: http(e, "POST", "/api/transaction/begin", db="d", table="begun", label="one")[1]["Status"] == "OK",
        "backup": lambda: e.scalar("BACKUP CLUSTER SNAPSHOT nightly TO r") == "nightly",
        "FILES()": lambda: e.scalar(f"SELECT sum(k) FROM {FILES}") == 3,
        "ANALYZE": lambda: e.sql("ANALYZE TABLE d.t")[0][3] == "OK",
        "refresh": lambda: e.sql("REFRESH MATERIALIZED VIEW d.m WITH SYNC MODE") is not None,
        "Broker Load": lambda: e.sql("LOAD LABEL d.files (DATA INFILE ('s3://roost/out/*') INTO TABLE brokered FORMAT AS 'parquet') "
                                     "WITH BROKER") is not None,
        "pipe": lambda: e.sql(f"CREATE PIPE d.p PROPERTIES ('auto_ingest' = 'false') AS INSERT INTO d.piped SELECT * FROM {FILES}")
        is not None,
    }
    scale_to_zero(e)
    with concurrent.futures.ThreadPoolExecutor(len(work)) as pool:
        results = {}
        try:
            for name, start in work.items():
                results[name] = pool.submit(start)
                e.wait(f"{name} counts as demand", lambda name=name: demand(e) == len(results) or
                       (results[name].done() and not results[name].result()))
        finally:
            e.back("cn0")
        assert {name: result.result() for name, result in results.items()} == dict.fromkeys(work, True)
    e.wait("the jobs have loaded", lambda: count(e, "brokered") == count(e, "piped") == 2)
    assert (count(e, "streamed"), e.scalar("SELECT s FROM d.m")) == (3, 3)
    assert demand(e) >= 1, "the open transaction keeps its CN"
    assert http(e, "POST", "/api/transaction/rollback", db="d", label="one")[1]["Status"] == "OK"


def test_a_wait_ends_at_its_timeout(engine):
    e = engine
    e.wait_alive()
    scale_to_zero(e)
    try:
        status, answer = http(e, "PUT", "/api/d/streamed/_stream_load", b"9\n", timeout="1", label="late")
        assert (status, answer["Label"], answer["Status"]) == (503, "late", "Fail") and "No alive" in answer["Message"]
        with pytest.raises(pymysql.MySQLError) as error:
            e.sql("BACKUP SNAPSHOT d.late TO r ON (t)", init_command="SET query_queue_pending_timeout_second = 1")
        assert error.value.args[0] == 5905
        assert demand(e) == 0
    finally:
        e.back("cn0")


def test_waiting_loads_leave_room_for_sql_over_http(engine):
    e, loads = engine, 130
    e.wait_alive()
    scale_to_zero(e)
    head = (f"PUT /api/d/streamed/_stream_load HTTP/1.1\r\nHost: localhost\r\nAuthorization: {ROOT['Authorization']}\r\n"
            "Content-Length: 2\r\n\r\n")
    try:
        with contextlib.ExitStack() as clients:
            for _ in range(loads):
                clients.enter_context(socket.create_connection(("127.0.0.1", e.http_port))).sendall(head.encode())
            e.wait("the loads wait", lambda: demand(e) == loads)
            status, _, text = call(e.http_port, "POST", "/api/v1/catalogs/default_catalog/sql", json.dumps({"query": "SHOW COMPUTE NODES"}),
                                   ROOT | {"Content-Type": "application/json"})
            assert status == 200, text
        e.wait("abandoned loads no longer count", lambda: demand(e) == 0)
    finally:
        e.back("cn0")


def test_only_a_running_routine_load_asks_for_a_cn(engine):
    e = engine
    e.wait_alive()
    scale_to_zero(e)
    try:
        e.sql(f"CREATE ROUTINE LOAD d.kafka ON t FROM KAFKA ('kafka_broker_list' = '127.0.0.1:{free_ports(1)[0]}', 'kafka_topic' = 't')")
        e.wait("it counts as demand", lambda: demand(e) == 1)
        e.sql("PAUSE ROUTINE LOAD FOR d.kafka")
        e.wait("it no longer counts", lambda: demand(e) == 0)
        e.sql("STOP ROUTINE LOAD FOR d.kafka")
    finally:
        e.back("cn0")


def test_a_short_load_keeps_the_last_cn(engine):
    engine.wait_alive()
    engine.wait("no demand is left", lambda: demand(engine) == 0)
    engine.wait("a finished load counts", lambda: engine.stream_load("d", "streamed", "9\n")["Status"] == "Success" and demand(engine) == 1)


def test_background_work_that_waits_does_not_hold_up_a_shutdown(engine):
    e = engine
    e.wait_alive()
    e.sql("SET GLOBAL query_queue_pending_timeout_second = 3600")
    e.sql(f"CREATE MATERIALIZED VIEW d.listed REFRESH DEFERRED MANUAL AS SELECT * FROM {FILES}")
    scale_to_zero(e)
    e.kill("fe", signal.SIGINT)
    e.back("fe")
    e.wait("the check of the view's definition waits", lambda: demand(e) == 1)
    assert e.kill("fe", signal.SIGINT) == 0
