"""Metrics of load jobs and of the workers' tasks, under StarRocks' names."""

import contextlib
import pathlib
import re

import pymysql
import pytest

from faults_fixture import Faulty, call


@pytest.fixture(scope="module")
def engine(tmp_path_factory):
    buckets = tmp_path_factory.mktemp("buckets")
    (buckets / "roost").mkdir()
    (buckets / "roost/rows.csv").write_text("1\n")
    conf = f"roost_bucket_path = {buckets}\n"
    with Faulty(s3=False, fe_conf=conf + "aws_s3_path = roost", worker_conf=conf) as e:
        e.sql("CREATE DATABASE d")
        e.sql("CREATE TABLE d.t (k INT NOT NULL) DISTRIBUTED BY HASH(k) BUCKETS 1")
        yield e


def value(engine, series, worker="be0"):
    """The sum of the series that have this name and these label values."""
    name, *labels = series.split()
    port = engine.http_port if name.startswith("fe_") else int(engine.conf(worker)["be_http_port"])
    found = re.findall(rf"^starrocks_{name}\b(.*) (\S+)$", call(port, "GET", "/metrics")[2], re.M)
    assert found, series
    return sum(float(number) for text, number in found if all(f'"{label}"' in text for label in labels))


@contextlib.contextmanager
def increases(engine, expected):
    before = {series: value(engine, series) for series in expected}
    yield
    assert {series: value(engine, series) - before[series] for series in expected} == expected


def test_loads(engine):
    with increases(engine, {"be_txn_request begin": 2, "be_txn_request commit": 1, "be_txn_request rollback": 1, "fe_job": 0}):
        assert [engine.stream_load("d", "t", row)["Status"] for row in ("1", "x")] == ["Success", "Fail"]
    with increases(engine, {"fe_job INSERT CANCELLED": 1, "be_push_requests_total FAIL": 1}), pytest.raises(pymysql.MySQLError):
        engine.sql("INSERT INTO d.t SELECT nullif(k, 1) FROM d.t")
    engine.sql("LOAD LABEL d.rows1 (DATA INFILE ('s3://roost/rows.csv') INTO TABLE t) WITH BROKER")
    engine.wait("the job is counted", lambda: value(engine, "fe_job BROKER FINISHED") == 1)


def test_compaction_is_counted_apart_from_writes(engine):
    with increases(engine, {"fe_job INSERT FINISHED": 20, "be_push_requests_total SUCCESS": 20, "be_compaction_bytes_total base": 0}):
        for k in range(20):
            engine.sql(f"INSERT INTO d.t VALUES ({k})")
        engine.wait("a compaction", lambda: value(engine, "be_compaction_bytes_total cumulative"))
    assert value(engine, "be_engine_requests_total cumulative_compaction total") and value(engine, "be_push_request_duration_us")


def test_cpu_time_includes_running_executors(engine):
    engine.sql("INSERT INTO d.t SELECT length(max(md5(g))) FROM TABLE(generate_series(1, 1000000)) AS s(g)")
    ticks = pathlib.Path(f"/proc/{engine.executor('be0')}/stat").read_text().split()[13]
    assert value(engine, "be_cpu user") >= int(ticks) / 100


def test_clones_and_disks(engine):
    engine.sql("INSERT INTO d.t VALUES (1)")
    engine.start_worker("be", "be1")
    engine.wait("two BEs", lambda: engine.alive("be") == 2)
    engine.sql("ALTER TABLE d.t SET ('replication_num' = '2')")
    engine.wait("a clone", lambda: value(engine, "be_engine_requests_total clone total", "be1"))
    assert value(engine, "be_disks_state") == 1
