"""The cluster of scaleout_bench.py: an FE, a BE, MinIO, the warehouse `solo` with one CN and the default one with several.

Each process has a fifth of a core. Its data and caches are kept in ROOST_BENCH_DATA and used in place.
"""
import collections
import contextlib
import itertools
import os
import pathlib
import re
import shutil
import time
import urllib.request
from collections.abc import Iterator
from typing import Any

import boto3
import cpu_limits
import duckdb
import tpc_engine
import workloads
from tpc_data import FACTS, STORE, Suite

CORES = 0.2
BUCKETS = 12
LOAD_ROWS = 1_500_000
SOLO = "cn0"


class Cluster(tpc_engine.Loaded):
    def __init__(self, suite: Suite, folder: pathlib.Path, limits: cpu_limits.Limits, threads: int) -> None:
        super().__init__(suite, folder, be=1, cn=1, memory=f"{max(6, threads // 4)}G")  # a thread needs 256 MiB
        self.limits = limits
        # A worker that starts while the limits are lifted would size itself for the machine.
        self.worker_conf += f"\nnum_cores = {threads}"

    def start(self, name: str, *argv: object) -> Any:
        return super().start(name, *self.limits.wrapper(name), *argv)

    def join(self, role: str, name: str) -> None:
        if name != SOLO:
            super().join(role, name)
            return
        self.sql("CREATE WAREHOUSE IF NOT EXISTS solo")
        self.sql(f"ALTER SYSTEM ADD COMPUTE NODE '{self.addresses[name]}' INTO WAREHOUSE solo")

    def grow(self, nodes: int, cold: bool = False) -> None:
        """To so many CNs in the default warehouse."""
        for name in (f"cn{i}" for i in range(self.want["cn"], nodes + 1)):
            if cold:
                shutil.rmtree(self.folder / name, ignore_errors=True)
            self.start_worker("cn", name)
        self.want["cn"] = nodes + 1
        self.wait_alive()

    def endpoint(self) -> str:
        return str(re.findall(r"aws_s3_endpoint = (\S+)", self.fe_conf)[0])

    def cursor(self, solo: bool, *settings: str) -> Any:
        """The goal keeps a short query from using only some of the CNs."""
        cursor = self.client().cursor()
        for setting in (f"warehouse = '{'solo' if solo else 'default_warehouse'}'", "enable_query_cache = false",
                        "roost_scan_summaries = off", *settings):
            cursor.execute(f"SET {setting}")
        return cursor

    def cpu(self) -> collections.Counter[str]:
        """Seconds so far, by process; `NAME executor` is the DuckDB processes of that node."""
        seconds: Any = collections.Counter()
        for name, process in self.processes.items():
            pid = process.popen.pid
            children = [int(c) for f in pathlib.Path(f"/proc/{pid}/task").glob("*/children") for c in read(f).split()]
            for title, one in ((name, pid), *((f"{name} executor", child) for child in children)):
                with contextlib.suppress(OSError):
                    seconds[title] += time.clock_gettime(~one << 3 | 2)  # clock_getcpuclockid(3)
        return seconds

    def settle(self) -> None:
        """Until the background work, such as warming, has ended."""
        while True:
            before = self.cpu().total()
            time.sleep(1.5)
            if self.cpu().total() - before < 0.1:
                return

    def definition(self, con: duckdb.DuckDBPyConnection, table: str) -> str:
        place = "'storage_volume' = 'builtin_storage_volume'" if table in FACTS else "'replication_num' = '1'"
        if self.suite.name in workloads.ROWS:
            return re.sub(r"BUCKETS \d+", f"BUCKETS {BUCKETS}", workloads.definition(self.suite.name, table)) + f" PROPERTIES ({place})"
        columns = con.execute(f"DESCRIBE FROM '{self.suite.folder}/parquet/{table}.parquet'").fetchall()
        listed = ", ".join(f"{c[0]} {'VARCHAR(255)' if c[1] == 'VARCHAR' else c[1]} NOT NULL" for c in columns)
        key = self.suite.spread(table)
        return (f"CREATE TABLE {table} ({listed}) DISTRIBUTED BY HASH({key or columns[0][0]}) BUCKETS {BUCKETS if key else 1} "
                f"PROPERTIES ({place})")

    def load(self) -> None:
        """Large tables in ranges of their first column, as they would have grown."""
        s3 = boto3.client("s3", endpoint_url=self.endpoint(), aws_access_key_id="roost-test", aws_secret_access_key="roost-test",
                          region_name="us-east-1")
        self.sql(f"CREATE DATABASE IF NOT EXISTS {self.suite.name}")
        cursor, con = self.cursor(True, "query_timeout = 3600"), duckdb.connect()
        for table in self.suite.tables():
            began, path = time.monotonic(), self.suite.folder / f"parquet/{table}.parquet"
            cursor.execute(f"DROP TABLE IF EXISTS {table} FORCE")
            cursor.execute(self.definition(con, table))
            s3.upload_file(str(path), "roost", path.name)
            first = con.execute(f"DESCRIBE FROM '{path}'").fetchall()[0][0]
            rows, low, high = con.execute(f"SELECT count(*), min({first}), max({first}) FROM '{path}'").fetchall()[0]
            parts = max(1, round(rows / LOAD_ROWS))
            bounds = [f"'{low + (high - low) * i // parts}'" for i in range(1, parts)]
            for lower, upper in zip([None, *bounds], [*bounds, None], strict=True):
                cursor.execute(f"INSERT INTO {table} SELECT * FROM FILES('path' = 's3://roost/{path.name}') WHERE true"
                               + (f" AND {first} >= {lower}" if lower else "") + (f" AND {first} < {upper}" if upper else ""))
            s3.delete_object(Bucket="roost", Key=path.name)
            cursor.execute(f"SELECT count(*) FROM {table}")
            assert cursor.fetchall()[0][0] == rows, table
            print(f"  {table}: {rows} rows in {time.monotonic() - began:.0f} s", flush=True)


def read(path: pathlib.Path) -> str:
    try:
        return path.read_text()
    except OSError:  # its thread has ended
        return ""


@contextlib.contextmanager
def cluster(suite: Suite, nodes: int, threads: int = 1) -> Iterator[Cluster]:
    """Loaded and not limited yet."""
    folder = STORE / "scaleout" / suite.folder.name
    limits = cpu_limits.Limits(f"roost-bench-{tpc_engine.RUN or os.getpid()}", CORES)
    tpc_engine.engine_fixture.PORTS = itertools.cycle(range(14000, 30000))
    engine = Cluster(suite, folder, limits, threads)
    engine.wait_alive = lambda: None  # type: ignore[method-assign]  # the catalog may name CNs of an earlier run
    try:
        engine.__enter__()
        del engine.wait_alive
        limits.limit_all(False)
        engine.wait("MinIO", lambda: urllib.request.urlopen(f"{engine.endpoint()}/minio/health/cluster", timeout=60).status == 200)
        for row in engine.nodes("cn")[nodes + 1:]:
            engine.sql(f"ALTER SYSTEM DROP COMPUTE NODE '{row['IP']}:{row['HeartbeatPort']}'")
        engine.grow(nodes)
        limits.limit_all(False)
        if not (folder / "loaded").exists():
            engine.load()
            (folder / "loaded").touch()
        for table in suite.tables():
            engine.cursor(not nodes).execute(f"ANALYZE TABLE {table}")
        yield engine
    finally:
        limits.limit_all(False)
        problems = engine.end()
        limits.remove()
    assert not problems, problems
