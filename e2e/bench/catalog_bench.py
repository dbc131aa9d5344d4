"""Planning and commits with 10,000 tables, one of which has 100,000 partitions and a million rowsets."""
import argparse
import contextlib
import json
import os
import pathlib
import statistics
import time
import urllib.request
from collections.abc import Callable, Iterable
from typing import Any

import tpc_engine

# isort: split
from engine_fixture import Engine

TABLES, PARTITIONS, BUCKETS, BATCH = 10_000, 100_000, 10, 1000


def rpc(engine: Engine, path: str, **message: Any) -> Any:
    token = (engine.folder / "meta/token").read_text().strip()
    request = urllib.request.Request(f"http://127.0.0.1:{engine.rpc_port}/rpc/v1/load/{path}", json.dumps({"v": 1, **message}).encode(),
                                     {"Authorization": f"Bearer {token}", "Content-Type": "application/json"})
    with urllib.request.urlopen(request, timeout=300) as reply:
        return json.load(reply)


def commit(engine: Engine, table: str, partitions: Iterable[int]) -> None:
    """Rowsets that exist only in the catalog: one for each tablet and partition."""
    begun = rpc(engine, "begin", db="d", table=table, label="", user="root", password="", peer="127.0.0.1", timeout_ms=300000)
    rowsets = [{"tablet": tablet["id"], "id": "5e65e65e65e612" + os.urandom(9).hex(), "rows": 1, "bytes": 1, "crc": "00000000",
                "partition": [str(partition)]} for partition in partitions for tablet in begun["output"]["tablets"]]
    rpc(engine, "commit", txn=begun["txn"], rows=len(rowsets), bytes=len(rowsets), rowsets=rowsets)


def ms(work: Callable[..., object], *arguments: object) -> float:
    began = time.perf_counter()
    work(*arguments)
    return (time.perf_counter() - began) * 1000


def summary(title: str, times: list[float]) -> str:
    return f"| {title} | {statistics.median(times):.1f} ms | {max(times):.0f} ms |"


def during_snapshot(engine: Engine, ask: Callable[[str], object]) -> list[float]:
    """Grows the log, but not the catalog, until the next snapshot is there."""
    def newest() -> pathlib.Path:
        return max(engine.folder.glob("meta/snapshot-" + "[0-9]" * 20))

    before, times = newest(), []
    while newest() == before:
        times.append(ms(ask, f"CREATE OR REPLACE VIEW filler AS SELECT '{'x' * 200_000}' AS x"))
        time.sleep(0.02)
    return times


def measure(engine: Engine, ask: Callable[[str], object]) -> Iterable[str]:
    for table, partitions in ("small", BATCH), ("large", PARTITIONS):
        ask(f"CREATE TABLE {table} (p INT NOT NULL, k INT) PARTITION BY (p) DISTRIBUTED BY HASH(k) BUCKETS {BUCKETS}")
        for first in range(0, partitions, BATCH):
            commit(engine, table, range(first, first + BATCH))
    for n in range(TABLES - 2):
        ask(f"CREATE TABLE t{n} (k INT, v STRING) DISTRIBUTED BY HASH(k) BUCKETS 1")
    yield summary("A catalog change of 200 kB, until a snapshot is complete", during_snapshot(engine, ask))
    for table, partitions, read in ("small", BATCH, 1), ("large", PARTITIONS, 1), ("large", PARTITIONS, 1000):
        yield summary(f"EXPLAIN, {read:,} of {partitions:,} partitions",
                      [ms(ask, f"EXPLAIN SELECT sum(k) FROM {table} WHERE p >= {n} AND p < {n + read}") for n in range(50)])
    yield summary("Begin and commit of a load into the large table", [ms(commit, engine, "large", [n]) for n in range(200)])
    status = pathlib.Path(f"/proc/{engine.processes['fe'].popen.pid}/status").read_text()
    now, peak = (int(status.split(key)[1].split()[0]) // 1024 for key in ("VmRSS:", "VmHWM:"))
    yield f"\nThe FE's resident memory is {now} MiB at the end, and {peak} MiB at its peak."


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--out", required=True, type=pathlib.Path)
    args = parser.parse_args()
    tpc_engine.enter_namespace()
    lines = ["# A large catalog", "",
             (f"`make bench PART=catalog`, {os.cpu_count()} cores. {__doc__} The rowsets exist only in "
              "the catalog. The first EXPLAIN of a table builds its indexes."), "", "| operation | median | maximum |", "|---|---|---|"]
    with Engine(be=1) as engine:
        engine.sql("CREATE DATABASE d")
        with contextlib.closing(engine.connect(database="d", autocommit=True)) as connection, connection.cursor() as cursor:
            for line in measure(engine, cursor.execute):
                print(line, flush=True)
                lines.append(line)
    args.out.write_text("\n".join(lines) + "\n")


if __name__ == "__main__":
    main()
