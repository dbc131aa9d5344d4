#!/usr/bin/env python3
"""The Star Schema Benchmark with ranges of dates that widen, narrow and slide: the default reuse against none, 10 clients.

ROOST_BENCH_SCALE is the scale factor (10). Tables are partitioned by quarter; the result cache is off. Every answer is compared with
DuckDB's.
"""
import argparse
import os
import pathlib
import re
import statistics
import sys
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import engine_bench
import ssb_oracle
import tpc_data
import tpc_engine

SCALE = os.environ.get("ROOST_BENCH_SCALE", "10")
CLIENTS = 10
ON = "SET roost_enable_result_cache = false"
OFF = "SET enable_query_cache = false, roost_enable_result_cache = false, roost_scan_summaries = off"
RANGES = [(19920101, 19971231), (19920101, 19981231), (19930101, 19971231), (19920630, 19980630), (19920701, 19980331)]  # a round each
QUARTERS = ", ".join(f"PARTITION p{year}{month:02} VALUES LESS THAN ('{year}{month:02}01')"
                     for year in range(1992, 2000) for month in (1, 4, 7, 10))
LOCAL = "DISTRIBUTED BY HASH(lo_custkey) BUCKETS 1"
BUCKET = "PROPERTIES ('storage_volume' = 'builtin_storage_volume')"
TABLES = {"flat": (True, LOCAL), "star": (False, LOCAL), "star in object storage": (False, BUCKET)}
JOINS = (" JOIN dates ON lo_orderdate = d_datekey JOIN customer ON lo_custkey = c_custkey JOIN supplier ON lo_suppkey = s_suppkey "
         "JOIN part ON lo_partkey = p_partkey")


class Table:
    """The columns that the queries read, of lineorder alone or joined with the others."""

    def __init__(self, engine: Any, suite: tpc_data.Suite, name: str, flat: bool, place: str) -> None:
        self.engine, self.name, self.flat, self.queries = engine, name, flat, suite.queries()
        self.duck, self.wrong = tpc_data.oracle(suite), 0
        columns = sorted(set(re.findall(r"\b(?:lo|[dcsp])_\w+" if flat else r"\blo_\w+", " ".join(self.queries.values()))))
        self.source = f"SELECT {', '.join(columns)} FROM lineorder{JOINS if flat else ''}"
        self.change(f"CREATE TABLE {name} PARTITION BY RANGE(lo_orderdate) ({QUARTERS}) {place} AS {self.source} LIMIT 0")
        for first in (year * 10000 + half for year in range(1992, 1999) for half in (101, 701)):
            self.change(f"INSERT INTO {name} {self.source} WHERE lo_orderdate BETWEEN {first} AND {first + 599}")
        self.change(f"ANALYZE TABLE {name}")

    def change(self, sql: str) -> None:
        self.engine.sql(sql, database="ssb", init_command=f"{OFF}, query_timeout = 3600")

    def texts(self, query: str, days: tuple[int, int]) -> tuple[str, str]:
        """Ours and DuckDB's."""
        sql = query.replace(" WHERE ", f" WHERE lo_orderdate BETWEEN {days[0]} AND {days[1]} AND ")
        return re.sub(r"\blineorder(_flat)?\b", self.name, tpc_data.flatten(sql) if self.flat else sql), sql

    def seconds(self, setting: str, sql: str, want: list[tuple], clients: int) -> float:
        def ask(cursor: Any) -> tuple[float, list[tuple]]:
            began = time.perf_counter()
            cursor.execute(sql)
            return time.perf_counter() - began, list(cursor.fetchall())
        with ThreadPoolExecutor(clients) as pool:
            got = list(pool.map(ask, [self.engine.client(init_command=setting).cursor() for _ in range(clients)]))
        self.wrong += sum(ssb_oracle.difference(sorted(rows), sorted(want)) is not None for _, rows in got)
        return statistics.fmean(took for took, _ in got)

    def ratio(self, query: str, days: tuple[int, int], clients: int = 1) -> float:
        ours, theirs = self.texts(query, days)
        want = self.duck.execute(theirs).fetchall()
        off = self.seconds(OFF, ours, want, clients)
        return self.seconds(ON, ours, want, clients) / off

    def once(self) -> list[float]:
        return [self.ratio(query, RANGES[1]) for query in self.queries.values()]

    def second_range(self, query: str) -> float:
        ratio = self.ratio(query, RANGES[0])
        engine_bench.wait_until_idle(self.engine)  # its background run would slow down the next query's baseline
        return ratio

    def restart(self) -> None:
        processes = [p for name, p in self.engine.processes.items() if name != "s3"]
        for process in processes[::-1]:
            process.stop()
        for process in processes:
            self.engine.start(process.name, *process.popen.args)
        self.engine.wait_alive()

    def ratios(self) -> Iterator[list[float]]:
        def read_without_cache() -> None:
            for query in [*self.queries.values()] * 2:
                self.change(self.texts(query, (19910101, 19991231))[0])  # all rows, but another text, so that no plan is cached
            engine_bench.wait_until_idle(self.engine)
        read_without_cache()
        yield self.once()
        yield [self.second_range(query) for query in self.queries.values()]
        yield [statistics.median(self.ratio(query, days, CLIENTS) for days in RANGES) for query in self.queries.values()]
        self.restart()
        read_without_cache()
        yield self.once()
        new = "WHERE lo_orderdate BETWEEN 19971201 AND 19971224"
        self.change(f"INSERT INTO {self.name} {self.source} {new}")
        self.duck.execute(f"CREATE TEMP VIEW lineorder AS FROM native.lineorder UNION ALL FROM native.lineorder {new}")
        yield self.once()


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--out", required=True, type=pathlib.Path)
    parser.add_argument("--tables", nargs="+", default=list(TABLES), choices=list(TABLES))
    args = parser.parse_args()
    suite, wrong = tpc_data.Suite("ssb", SCALE), 0
    tpc_engine.enter_with(suite)
    lines = ["# The query cache", "",
             f"`ROOST_BENCH_SCALE={SCALE} make bench PART=cache`, {os.cpu_count()} cores for all processes: "
             "one BE, one CN. The "
             "Star Schema Benchmark's 13\nqueries over tables partitioned by quarter, result cache off, answers compared with DuckDB's. "
             "Time with the query cache and summaries at their defaults,\n"
             f"relative to a session without both: geometric mean (worst). Warm: {CLIENTS} clients, "
             "the median of five ranges of dates that "
             "widen, narrow and slide. The others: one client, once.", "",
             "| table | first run | second range | warm | after a restart of all | first run after 1% was appended |",
             "|---|---|---|---|---|---|"]
    with tpc_engine.loaded(suite, 1, 1) as engine:
        engine.sql("SET GLOBAL enable_query_cache = DEFAULT, GLOBAL roost_scan_summaries = DEFAULT")
        for title in args.tables:
            table = Table(engine, suite, title.replace(" ", "_"), *TABLES[title])
            lines.append(f"| {title} | " + " | ".join(f"{statistics.geometric_mean(g):.2f} ({max(g):.2f})" for g in table.ratios()) + " |")
            print(lines[-1], f"{table.wrong} wrong", flush=True)
            wrong += table.wrong
    args.out.write_text("\n".join(lines) + "\n")
    return 1 if wrong else 0


if __name__ == "__main__":
    sys.exit(main())
