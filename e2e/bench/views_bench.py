"""Materialized views: from an event to fresh rows, and many personal requests at once."""
import argparse
import os
import pathlib
import statistics
import sys
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import duckdb
import pyarrow as pa
import requests

import tpc_engine

# isort: split
from lake_fixture import Lake, parquet

ROUNDS, FILES, ROWS, PEOPLE = 5, 100, 60000, 100


def until(e: Any, sql: str, want: object, pause: float) -> None:
    by = time.monotonic() + 600
    while e.sql(sql) != ((want,),):
        assert time.monotonic() < by, sql
        time.sleep(pause)


def events(e: Any) -> Iterator[str]:
    def add(i: int) -> str:
        ks = range(i * ROWS, (i + 1) * ROWS)
        rows = {"shop": [f"shop {k * 7919 % 1000}" for k in ks], "kind": [k % 7 for k in ks], "price": pa.array(ks)}
        e.put(key := f"folder/d/sales/{i}.parquet", parquet(rows))
        return key

    def seconds(sql: str) -> float:
        began = time.perf_counter()
        e.sql(sql)
        return time.perf_counter() - began
    for i in range(FILES):
        add(i)
    for name, when in (("told", "ASYNC"), ("asked", "MANUAL")):
        e.sql(f"CREATE MATERIALIZED VIEW d.{name} REFRESH {when} AS SELECT shop, kind, count(*) n, sum(price) p FROM folder.d.sales "
              "GROUP BY 1, 2")
    seen = []
    for i in range(FILES, FILES + ROUNDS):
        time.sleep(6)  # until the view no longer looks for the event before
        event, began = {"detail": {"bucket": {"name": "lake"}, "object": {"key": add(i)}}}, time.perf_counter()
        requests.post(f"http://127.0.0.1:{e.http_port}/api/mv/event", json=event, auth=("root", ""), timeout=60).raise_for_status()
        until(e, "SELECT sum(n) FROM d.told", (i + 1) * ROWS, 0.01)
        seen.append([time.perf_counter() - began, *(seconds(f"REFRESH MATERIALIZED VIEW d.asked {how}") for how in ("", "FORCE"))])
    fresh, part, whole = map(statistics.median, zip(*seen, strict=True))
    yield f"event to fresh rows, 1% appended to {FILES * ROWS:,} rows in Parquet files | {fresh:.2f} s"
    yield f"such a refresh against a full one | {part:.3f} s, {whole:.3f} s: {part / whole:.0%}"


def people(e: Any) -> Iterator[str]:
    rows = "SELECT range % 1000 AS shop, range % 7 AS kind, range AS price FROM range(20000000)"
    asked = "SELECT kind, sum(price * factor) s FROM d.large JOIN inputs USING (shop) GROUP BY 1"
    e.sql("SET GLOBAL enable_query_cache = false")
    e.sql("SET GLOBAL roost_scan_summaries = off")
    e.sql(f"CREATE MATERIALIZED VIEW d.large REFRESH MANUAL AS {rows}")

    def inputs(i: int) -> str:
        return f"CREATE TABLE inputs AS SELECT range * 100 + {i} AS shop, range AS factor FROM range(10)"

    def request(i: int) -> tuple[float, tuple]:
        began = time.perf_counter()
        e.sql(f"CREATE TEMPORARY DATABASE r{i}")
        for sql in (inputs(i), f"SUBMIT TASK r{i} AS CREATE TABLE answer AS {asked}"):
            e.sql(sql, database=f"r{i}")
        until(e, f"SELECT state FROM information_schema.task_runs WHERE task_name = 'r{i}'", "SUCCESS", 1)
        answer = e.sql(f"SELECT * FROM r{i}.answer ORDER BY 1")
        return time.perf_counter() - began, answer
    with ThreadPoolExecutor(PEOPLE) as pool:
        got = list(pool.map(request, range(PEOPLE)))
    oracle = duckdb.connect()
    oracle.execute(f"CREATE SCHEMA d; CREATE TABLE d.large AS {rows}")
    began = time.perf_counter()
    for i, (_, answer) in enumerate(got):
        assert list(answer) == oracle.execute(f"DROP TABLE IF EXISTS inputs; {inputs(i)}; {asked} ORDER BY 1").fetchall()
    theirs, p90 = time.perf_counter() - began, sorted(got)[PEOPLE * 9 // 10][0]
    yield (f"{PEOPLE} requests at once over a view of 20 million rows, from the upload to the answer (one run) | "
           f"p90 {p90:.1f} s, slowest {max(got)[0]:.1f} s; DuckDB in memory needs {theirs:.1f} s for all: p90 is {p90 / theirs:.2f} of it")


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--out", required=True, type=pathlib.Path)
    args = parser.parse_args()
    tpc_engine.enter_with()
    with Lake(be=1, cn=1, worker_conf="mem_limit = 4G") as e:
        e.sql("CREATE DATABASE d")
        rows = "".join(f"| {line} |\n" for part in (events, people) for line in part(e))
    print(rows)
    args.out.write_text(f"# Materialized views and tasks\n\n`make bench PART=views`. A BE, a CN, "
                        f"MinIO and the clients share {os.cpu_count()} cores; medians of {ROUNDS}.\n\n"
                        f"| Measure | Result |\n|---|---|\n{rows}")
    return 0


if __name__ == "__main__":
    sys.exit(main())
