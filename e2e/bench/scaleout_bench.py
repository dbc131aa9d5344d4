#!/usr/bin/env python3
"""What more CNs buy, when each process has a fifth of a core: TPC-H on six CNs, the ledger on four and eight, and a doubling under load.

    e2e/bench/scaleout_bench.py --out FILE            everything; the first run generates and loads the data, which takes 20 minutes
    e2e/bench/scaleout_bench.py tpch q03 q13          some queries, with the CPU time of their stages
    ROOST_BENCH_SCALE=0.1 e2e/bench/scaleout_bench.py a tenth of the rows
"""
import argparse
import collections
import dataclasses
import itertools
import os
import pathlib
import queue
import random
import re
import statistics
import sys
import threading
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import scaleout_cluster
import scaleout_locks
import ssb_oracle
import tpc_data
import tpc_engine
import tpc_literals
from scaleout_cluster import Cluster

SCALE = float(os.environ.get("ROOST_BENCH_SCALE", "1"))
ROUNDS = int(os.environ.get("ROOST_BENCH_ROUNDS", "3"))
SECONDS = int(os.environ.get("ROOST_BENCH_SECONDS", "40"))
SESSIONS, WARM = 1000, 3
SUITES = {"tpch": tpc_data.Suite("tpch", f"{10 * SCALE:g}"), "ledger": tpc_data.Suite("ledger", f"{5 * SCALE:g}"),
          "locks": tpc_data.Suite("tpch", f"{SCALE:g}")}
CAUSES = ("FE", "BE", "CN workers", "CN executors", "MinIO")
MONTH = "(SELECT * FROM journal WHERE posting_date >= '2025-12-01' AND posting_date <= '2025-12-31' AND amount > {least})"
REPORTS = ("trial", "star", "star_left", "convert", "hierarchy", "rollup", "vendors", "top_vendors", "latest", "unbalanced")


def cause(process: str) -> str:
    if process.startswith("cn"):
        return "CN executors" if process.endswith("executor") else "CN workers"
    return {"fe": "FE", "be": "BE", "s3": "MinIO"}[process[:2]]


@dataclasses.dataclass
class Run:
    seconds: float
    cpu: dict[str, float]
    rows: list[tuple]

    @classmethod
    def of(cls, engine: Cluster, cursor: Any, sql: str) -> Run:
        before, began = engine.cpu(), time.perf_counter()
        cursor.execute(sql)
        rows, seconds = list(cursor.fetchall()), time.perf_counter() - began
        cpu: dict[str, float] = dict.fromkeys(CAUSES, 0.0)
        for process, used in (engine.cpu() - before).items():
            cpu[cause(process)] += used
        return cls(seconds, cpu, rows)


@dataclasses.dataclass
class Pair:
    """The median runs of one query."""
    one: Run
    many: Run

    def ratio(self) -> float:
        return self.many.seconds / self.one.seconds

    def work(self) -> float:
        return sum(self.many.cpu.values()) / sum(self.one.cpu.values())


def compare(engine: Cluster, queries: dict[str, Callable[[int], str]]) -> dict[str, Pair]:
    """Warm and interleaved, on all CNs. Both warehouses must return the same rows."""
    cursors = [engine.cursor(solo, "query_goal = 'fast'") for solo in (True, False)]
    engine.limits.limit_all(False)
    for i in range(WARM):
        for query, cursor in itertools.product(queries.values(), cursors):
            cursor.execute(query(ROUNDS + i))
        engine.settle()
    pairs = {}
    for name, query in queries.items():
        # One CN has less memory than several, so the query before may have displaced its cached pages.
        for i, cursor in itertools.product(range(2), cursors):
            cursor.execute(query(ROUNDS + WARM + i))
        engine.limits.limit_all(True)
        rounds = [[Run.of(engine, cursor, query(i)) for cursor in cursors] for i in range(ROUNDS)]
        engine.limits.limit_all(False)
        for one, many in rounds:
            assert ssb_oracle.difference(many.rows, one.rows) is None, f"{name}: the warehouses disagree"
        pairs[name] = Pair(*(sorted(runs, key=lambda run: run.seconds)[ROUNDS // 2] for runs in zip(*rounds, strict=True)))
        print(f"  {name}: {pairs[name].ratio():.2f} of the time, with {pairs[name].work():.2f} of the CPU time", flush=True)
    return pairs


def table(pairs: dict[str, Pair], nodes: int) -> Iterator[str]:
    ratio, work = (statistics.geometric_mean(map(figure, pairs.values())) for figure in (Pair.ratio, Pair.work))
    worst = ", ".join(f"`{name}` {pairs[name].ratio():.2f}" for name in sorted(pairs, key=lambda name: -pairs[name].ratio())[:5])
    yield f"{nodes} CNs take {ratio:.2f} times as long as one, with {work:.2f} times the CPU time (geometric means of {len(pairs)})."
    yield from (f"The worst ratios are {worst}.", "", "<details>", "", "The last five columns are CPU time in ms.", "")
    yield f"| query | one CN, s | {nodes} CNs, s | ratio | CPU time on one, ms | ratio | " + " | ".join(CAUSES) + " |"
    yield "|---" * (6 + len(CAUSES)) + "|"
    for name, p in pairs.items():
        yield (f"| {name} | {p.one.seconds:.2f} | {p.many.seconds:.2f} | {p.ratio():.2f} | {1000 * sum(p.one.cpu.values()):.0f} | "
               f"{p.work():.2f} | " + " | ".join(f"{1000 * p.many.cpu[c]:.0f}" for c in CAUSES) + " |")
    yield from ("", "</details>")


def print_stages(engine: Cluster, sql: str) -> None:
    cursor = engine.cursor(False, "query_goal = 'fast'")
    cursor.execute(f"EXPLAIN ANALYZE {sql}")
    names = [column[0] for column in cursor.description]
    for row in (dict(zip(names, values, strict=True)) for values in cursor.fetchall()):
        print("    {Stage} {Name} on {Tasks} {On}: {CpuMs} ms of CPU time, {Rows} rows, {Bytes} bytes; {Reason}".format(**row))


def tpch(names: list[str]) -> Iterator[str]:
    suite = SUITES["tpch"]
    texts = {name: sql for name, sql in suite.queries().items() if not names or name in names}
    with scaleout_cluster.cluster(suite, 6) as engine:
        pairs = compare(engine, {name: lambda i, sql=sql: tpc_literals.vary(sql, i) for name, sql in texts.items()})  # type: ignore[misc]
        for name in names:
            print(f"  {name}")
            print_stages(engine, texts[name])
    yield from ("", f"## TPC-H at scale {suite.scale}", "", *table(pairs, 6))


def month_reports() -> dict[str, Callable[[int], str]]:
    """The ledger's reports over its last month. Each number gives another statement, which selects nearly the same rows."""
    def report(sql: str) -> Callable[[int], str]:
        unbounded = re.sub(r"WHERE posting_date < '[\d-]+'", "", sql)
        parts = re.split(r"\bjournal\b( j\b)?", unbounded)
        return lambda i: f"{parts[0]}{MONTH.format(least=i - 90000)} j{parts[2]}"
    texts = SUITES["ledger"].queries()
    return {name: report(texts[name]) for name in REPORTS}


class Crowd:
    """Sessions that send one report after another, all different."""

    def __init__(self, engine: Cluster, solo: bool) -> None:
        self.cursors = [engine.cursor(solo, "query_timeout = 3600") for _ in range(SESSIONS)]
        self.connections = [cursor.connection.thread_id() for cursor in self.cursors]
        self.reports, self.numbers = list(month_reports().values()), itertools.count()
        self.ends: list[float] = []
        self.stopped, self.pool, self.engine = threading.Event(), ThreadPoolExecutor(SESSIONS), engine
        self.failures: queue.SimpleQueue[str] = queue.SimpleQueue()

    def session(self, cursor: Any) -> None:
        chance = random.Random(next(self.numbers))
        while not self.stopped.is_set():
            try:
                cursor.execute(chance.choice(self.reports)(next(self.numbers) % 20000))
                self.ends.append(time.monotonic())
            except cursor.connection.Error as error:
                if not self.stopped.is_set():
                    self.failures.put(str(error))

    def __enter__(self) -> Crowd:
        self.engine.limits.limit_all(True)
        self.pool.map(self.session, self.cursors)
        return self

    def __exit__(self, *_: object) -> None:
        self.stopped.set()
        self.engine.limits.limit_all(False)
        killer = self.engine.cursor(False)
        for connection in self.connections:
            killer.execute(f"KILL QUERY {connection}")
        self.pool.shutdown()
        for cursor in self.cursors:
            cursor.connection.close()
        assert self.failures.empty(), self.failures.get()

    def rate(self, since: float, seconds: float) -> float:
        return sum(since <= end < since + seconds for end in self.ends) / seconds

    def measure(self) -> tuple[float, collections.Counter[str]]:
        """Reports a second, and the CPU seconds of each cause for one report."""
        before, began = self.engine.cpu(), time.monotonic()
        time.sleep(SECONDS)
        rate, cpu = self.rate(began, SECONDS), collections.Counter[str]()
        for process, used in (self.engine.cpu() - before).items():
            cpu[cause(process)] += used / SECONDS / rate  # type: ignore[assignment]
        return rate, cpu


def throughput(engine: Cluster) -> Iterator[str]:
    """The four new CNs have empty caches."""
    settling, window = SECONDS, SECONDS / 4  # the FE first plans a statement of each session
    with Crowd(engine, solo=True) as crowd:
        time.sleep(settling)
        one, _ = crowd.measure()
    with Crowd(engine, solo=False) as crowd:
        time.sleep(settling)
        four, _ = crowd.measure()
        doubled = time.monotonic()
        engine.grow(8, cold=True)
        time.sleep(1.5 * SECONDS)
        eight, cpu = crowd.measure()
        took = next(at + window for at in itertools.count() if crowd.rate(doubled + at, window) >= 0.8 * eight)
    yield from ("", f"## Throughput of {SESSIONS:,} sessions on that ledger", "",
                "| CNs | reports a second | time for each report, relative to one CN |", "|---|---|---|")
    yield from (f"| {n} | {rate:.2f} | {one / rate:.2f} |" for n, rate in ((1, one), (4, four), (8, eight)))
    workers = cpu["CN workers"] + cpu["CN executors"]
    yield from ("",
                f"From four CNs to eight, the throughput of a {window:.0f} s window reached 80% of its new level in {took:.0f} s.",
                f"A report took {1000 * cpu['FE']:.1f} ms of CPU time on the FE and {1000 * workers:.0f} ms on the CNs, so a core of an FE",
                f"keeps {workers / cpu['FE']:.0f} cores of CNs busy.")


def ledger(names: list[str]) -> Iterator[str]:
    suite = SUITES["ledger"]
    reports = {name: report for name, report in month_reports().items() if not names or name in names}
    with scaleout_cluster.cluster(suite, 4) as engine:
        rows = engine.sql("SELECT count(*) FROM ledger.journal")[0][0]
        yield from ("", f"## The last month of a ledger of {rows:,} rows", "", *table(compare(engine, reports), 4))
        for name in names:
            print(f"  {name}")
            print_stages(engine, reports[name](0))
        if not names:
            yield from throughput(engine)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("suite", nargs="?", choices=SUITES)
    parser.add_argument("queries", nargs="*")
    parser.add_argument("--out", type=pathlib.Path)
    args = parser.parse_args()
    chosen = [args.suite] if args.suite else list(SUITES)
    for name in chosen:
        SUITES[name].prepare(native=False)
    tpc_engine.enter_with()
    lines = ["# Scale-out", "",
             f"`make bench PART=scaleout` runs on {os.cpu_count()} cores, as root. The FE, the BE, MinIO and each CN have a fifth of",
             f"a core, in cgroups. Fact tables are shared-data tables with {scaleout_cluster.BUCKETS} buckets, the ledger's with a Primary",
             f"Key, and the other tables are on the BE. A query's time is the median of {ROUNDS} warm runs on all CNs of a warehouse,",
             "interleaved with those of a warehouse with one CN. Each run has new literals, and the query cache is off.",
             "By default a short query [uses one CN](../design/engine.md#admission-control), because each task has a fixed cost."]
    for name in chosen:
        lines += scaleout_locks.profile(SUITES[name]) if name == "locks" else {"tpch": tpch, "ledger": ledger}[name](args.queries)
    if args.out:
        args.out.write_text("\n".join(lines) + "\n")
    print(*lines, sep="\n")
    return 0


if __name__ == "__main__":
    sys.exit(main())
