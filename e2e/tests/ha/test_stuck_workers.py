"""Workers that answer heartbeats, but have a full disk or an executor that hangs."""
import pathlib

import pytest
from disk_fixture import SmallDisks, needs_mount, s3_access
from freezing import freeze

pytestmark = [needs_mount, pytest.mark.long("faults")]
TABLES = ("d.shared", "lake.d.t")


@pytest.fixture(scope="module")
def engine():
    with SmallDisks({"be0": 64}, be=1, cn=1, s3=True) as e:
        endpoint = e.conf("fe")["aws_s3_endpoint"]
        e.sql("CREATE EXTERNAL CATALOG lake PROPERTIES ('type' = 'iceberg', 'iceberg.catalog.type' = 'hadoop', "
              f"'iceberg.catalog.warehouse' = 's3://roost/lake', {s3_access(endpoint)})")
        for database in "d", "lake.d":
            e.sql(f"CREATE DATABASE {database}")
        e.sql("CREATE TABLE d.shared (k INT) PROPERTIES ('storage_volume' = 'builtin_storage_volume')")
        e.sql("CREATE TABLE lake.d.t (k INT)")
        e.sql("CREATE TABLE d.local PROPERTIES ('replication_num' = '1') AS SELECT 100 AS k")
        yield e


def test_writes_to_object_storage_leave_a_full_backend(engine):
    def write(*sources):
        for table in TABLES:
            for source in sources:
                engine.sql(f"INSERT INTO {table} {source}")

    ballast = engine.fill("be0")
    try:
        write("VALUES (1)", "SELECT 2")  # before a heartbeat reports the disk
        engine.wait("the FE knows", lambda: engine.nodes("be")[0]["ErrMsg"])
        write("VALUES (4)", "SELECT 8", "SELECT k FROM d.local")
    finally:
        ballast.unlink()
    assert [engine.scalar(f"SELECT sum(k) FROM {table}") for table in TABLES] == [115, 115]


def test_a_hanging_executor_is_replaced(engine):
    query = "SELECT /*+ SET_VAR(query_timeout = 25) */ sum(k + {}) FROM lake.d.hang"
    engine.sql("CREATE TABLE lake.d.hang AS SELECT 7 AS k")
    assert engine.scalar(query.format(1)) == 8
    threads = pathlib.Path(f"/proc/{engine.processes['cn0'].popen.pid}/task")
    executors = [int(pid) for children in threads.glob("*/children") for pid in children.read_text().split()]
    assert executors
    for pid in executors:
        freeze(pid)
    assert engine.scalar(query.format(2)) == 9
