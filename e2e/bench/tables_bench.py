#!/usr/bin/env python3
"""Tables that are loaded and changed all day: large loads, many small ones beside queries, upserts, a new column.

ROOST_BENCH_LOADS is how often lineitem at scale 1 (0.77 GB of CSV) is repeated in the largest load (4); ROOST_BENCH_SECONDS how long
the small ones go on (30); ROOST_BENCH_SCALE replaces that scale. ROOST_BUILD names the directory of another release's programs.
"""
import argparse
import contextlib
import http.client
import json
import os
import pathlib
import random
import statistics
import sys
import threading
import time
import urllib.parse
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor

import duckdb
import tpc_data

REPO = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(REPO / "e2e/tests/support"))

from engine_fixture import Engine  # noqa: E402 (the path is set above)
from faults_fixture import KINDS, Faulty, child_of  # noqa: E402

TIMES = int(os.environ.get("ROOST_BENCH_LOADS", "4"))
SECONDS = int(os.environ.get("ROOST_BENCH_SECONDS", "30"))
LOCAL = "DISTRIBUTED BY HASH(l_orderkey) BUCKETS 8"
COLUMNS = """l_orderkey BIGINT, l_partkey BIGINT, l_suppkey BIGINT, l_linenumber BIGINT, l_quantity DECIMAL(15,2),
    l_extendedprice DECIMAL(15,2), l_discount DECIMAL(15,2), l_tax DECIMAL(15,2), l_returnflag VARCHAR(1), l_linestatus VARCHAR(1),
    l_shipdate DATE, l_commitdate DATE, l_receiptdate DATE, l_shipinstruct VARCHAR(25), l_shipmode VARCHAR(10), l_comment VARCHAR(44)"""


class Watch:
    """The most memory of a backend with its executor, and the most bytes below its spill folder, while it runs."""

    def __init__(self, engine: Engine, name: str) -> None:
        self.pid = engine.processes[name].popen.pid
        self.spill = engine.folder / name / "spill"
        self.memory = self.disk = 0
        self.ends = threading.Event()
        self.thread = threading.Thread(target=self.run)

    def __enter__(self) -> Watch:
        self.thread.start()
        return self

    def __exit__(self, *why: object) -> None:
        self.ends.set()
        self.thread.join()

    def run(self) -> None:
        while not self.ends.wait(0.2):
            pids = [self.pid, child_of(self.pid, "roost-duck")]
            memory = disk = 0
            with contextlib.suppress(OSError):
                for pid in filter(None, pids):
                    memory += int(pathlib.Path(f"/proc/{pid}/statm").read_text().split()[1]) * 4096
            for path in self.spill.rglob("*"):
                with contextlib.suppress(OSError):
                    disk += path.stat().st_blocks * 512
            self.memory, self.disk = max(self.memory, memory), max(self.disk, disk)


def repeated(path: pathlib.Path, times: int) -> Iterator[bytes]:
    for _ in range(times):
        with open(path, "rb") as file:
            while piece := file.read(1 << 20):
                yield piece


def put(engine: Engine, table: str, body: object, size: int, **headers: str) -> dict:
    """One Stream Load, as curl --location-trusted sends it."""
    headers = {"Authorization": "Basic cm9vdDo=", "column_separator": "|", "timeout": "3600", **headers}
    fe = http.client.HTTPConnection("127.0.0.1", engine.http_port, timeout=60)
    fe.request("PUT", f"/api/d/{table}/_stream_load", headers=headers)
    target = urllib.parse.urlsplit(fe.getresponse().headers["Location"])
    worker = http.client.HTTPConnection(target.hostname or "", target.port, timeout=3600)
    worker.request("PUT", target.path, body=body, headers=headers | {"Content-Length": str(size)})  # type: ignore[arg-type]
    answer = json.loads(worker.getresponse().read())
    assert answer["Status"] == "Success", answer
    return answer


def seconds(work: Callable[..., object], *args: object) -> float:
    began = time.perf_counter()
    work(*args)
    return time.perf_counter() - began


def large(engine: Engine) -> Iterator[tuple[str, str]]:
    path = engine.folder / "lineitem.csv"
    suite = tpc_data.Suite("tpch", os.environ.get("ROOST_BENCH_SCALE", "1"))
    suite.prepare()
    with duckdb.connect(suite.native, read_only=True) as con:
        rows = con.execute(f"COPY lineitem TO '{path}' (FORMAT csv, HEADER false, DELIMITER '|', QUOTE '', ESCAPE '')").fetchall()[0][0]
    size = path.stat().st_size

    def ours(place: str, times: int = 1) -> float:
        engine.sql(f"CREATE TABLE d.lineitem ({COLUMNS}) {place}")
        took = seconds(put, engine, "lineitem", repeated(path, times), size * times)
        assert engine.sql("SELECT count(*) FROM d.lineitem")[0][0] == rows * times
        added.append(seconds(engine.sql, "ALTER TABLE d.lineitem ADD COLUMN more INT DEFAULT '1'"))
        engine.sql("DROP TABLE d.lineitem FORCE")
        return took

    added: list[float] = []
    own = map(statistics.median, zip(*[(ours(LOCAL), ours(KINDS["bucket"])) for _ in range(3)], strict=True))
    for where, took in zip(("a BE", "object storage"), own, strict=True):
        yield f"{size / 1e6:.0f} MB of lineitem to {where}, median of 3", f"{size / took / 1e6:.0f} MB/s"
    with Watch(engine, "be0") as watch:
        took = ours(LOCAL, TIMES)
    yield (f"{size * TIMES / 1e9:.1f} GB in one load",
           f"{size * TIMES / took / 1e6:.0f} MB/s; {watch.memory / 1e6:.0f} MB of memory, {watch.disk / 1e6:.0f} MB of temporary files")
    yield "ADD COLUMN on those rows", f"{added[-1]:.3f} s"


def fill(engine: Engine, table: str, values: str, millions: int) -> None:
    for n in range(0, millions * 10**6, 2 * 10**6):
        engine.sql(f"INSERT INTO d.{table} SELECT {values} FROM TABLE(generate_series({n}, {n + 2 * 10**6 - 1})) AS s(g)")


def upserts(engine: Engine) -> Iterator[tuple[str, str]]:
    engine.sql("CREATE TABLE d.keyed (k BIGINT, n BIGINT, s STRING) PRIMARY KEY (k) DISTRIBUTED BY HASH(k) BUCKETS 2")
    fill(engine, "keyed", "g, 0, md5(g)", 10)
    keys = [random.Random(n).sample(range(10**7), 10000) for n in range(100)]
    bodies = ["".join(f"{k}|1|new {k}\n" for k in some).encode() for some in keys]
    took = sum(seconds(put, engine, "keyed", body, len(body)) for body in bodies)
    assert engine.sql("SELECT count(*), sum(n) FROM d.keyed") == ((10**7, len({k for some in keys for k in some})),)
    yield "100 loads of 10,000 upserts into 10 million rows, one client", f"{10**6 / took:,.0f} rows/s"
    engine.sql("DROP TABLE d.keyed FORCE")


def small(engine: Engine) -> Iterator[tuple[str, str]]:
    engine.sql("CREATE TABLE d.events (k BIGINT, kind INT, n BIGINT) DISTRIBUTED BY HASH(k) BUCKETS 2")
    fill(engine, "events", "g, g % 1000, 0", 10)

    def query() -> float:
        time.sleep(0.5)
        return seconds(engine.sql, "SELECT kind, sum(k), max(n) FROM d.events GROUP BY 1 ORDER BY 2 LIMIT 5")

    def load(n: int) -> None:
        time.sleep(max(0, began + n / 100 - time.monotonic()))
        body = f"{n}|{n % 1000}|1\n".encode() * 10
        put(engine, "events", body, len(body), enable_merge_commit="true")

    alone, beside, files, began = statistics.median(query() for _ in range(15)), [], 0, time.monotonic()
    with ThreadPoolExecutor(250) as pool:
        loads = [pool.submit(load, n) for n in range(100 * SECONDS)]
        while not loads[-1].done():
            beside.append(query() / alone)
            files = max(files, *(int(row["VersionCount"]) for row in engine.rows("SHOW TABLET FROM d.events")))
    assert engine.sql("SELECT sum(n) FROM d.events") == ((10 * len([one.result() for one in loads]),),)
    yield (f"{len(loads) / (time.monotonic() - began):.0f} small loads a second with merge commit for {SECONDS} s",
           f"a query takes {statistics.median(beside):.2f} times as long as before the loads (worst {max(beside):.1f}); "
           f"at most {files} files per tablet")


def main() -> None:
    parts = {part.__name__: part for part in (large, upserts, small)}
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--out", type=pathlib.Path, default=pathlib.Path("/dev/stdout"))
    parser.add_argument("--only", choices=parts, nargs="+", default=parts)
    args = parser.parse_args()
    out = ["# Loads, upserts and schema change", "",
           f"`make bench PART=tables`: a BE and a CN with `mem_limit = 1G`; {os.cpu_count()} cores for them, FE, MinIO and "
           "clients.", "", "| work | result |", "|---|---|"]
    for name in args.only:
        with Faulty(be=1, cn=1, worker_conf="mem_limit = 1G") as engine:
            engine.sql("CREATE DATABASE d")
            for work, result in parts[name](engine):
                out.append(f"| {work} | {result} |")
                print(out[-1], file=sys.stderr, flush=True)
    args.out.write_text("\n".join(out) + "\n", encoding="utf-8")


if __name__ == "__main__":
    main()
