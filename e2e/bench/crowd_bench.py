#!/usr/bin/env python3
"""Many sessions at once: five patterns of a finance team's queries over TPC-H, small queries among them, two groups of 1:3.

Facts lie in the bucket; two compute nodes have 1 GB for queries together. DuckDB has its own file, 1 GB and 2 threads.
A sample of each run's answers is compared with DuckDB's, which would need minutes for all.
"""
import argparse
import contextlib
import dataclasses
import datetime
import itertools
import json
import os
import pathlib
import random
import re
import statistics
import sys
import threading
import time
import urllib.request
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import ssb_oracle
import tpc_data
import tpc_engine

ROUNDS = int(os.environ.get("ROOST_BENCH_ROUNDS", "3"))
SESSIONS = [int(n) for n in os.environ.get("ROOST_BENCH_SESSIONS", "1000").split(",")]
WORKER_MB = 730
CHECKED = 50
MONEY = "l_extendedprice * (1 - l_discount)"
PATTERNS = {
    "filter": "SELECT l_returnflag, count(*), sum(l_extendedprice) FROM lineitem WHERE l_partkey IN ({keys}) GROUP BY 1 ORDER BY 1",
    "aggregate": f"SELECT l_partkey, sum({MONEY}) s, max(l_quantity), count(*) FROM lineitem WHERE l_shipdate >= '{{day}}' "
                 "GROUP BY 1 ORDER BY s DESC, 1 LIMIT 20",
    "star": f"SELECT n_name, p_mfgr, sum({MONEY}) FROM lineitem JOIN part ON p_partkey = l_partkey JOIN supplier ON s_suppkey = l_suppkey "
            "JOIN nation ON n_nationkey = s_nationkey WHERE p_size <= {n} AND l_shipdate >= '{day}' GROUP BY 1, 2 ORDER BY 1, 2",
    "pivot": "SELECT l_shipmode, " + ", ".join(f"sum(CASE WHEN quarter(l_shipdate) = {q} THEN l_extendedprice END)" for q in range(1, 5))
             + " FROM lineitem WHERE l_shipdate >= '{day}' GROUP BY 1 ORDER BY 1",
    "hierarchy": "SELECT r_name, n_name, c_mktsegment, sum(o_totalprice) s FROM orders JOIN customer ON c_custkey = o_custkey "
                 "JOIN nation ON n_nationkey = c_nationkey JOIN region ON r_regionkey = n_regionkey WHERE o_orderdate >= '{day}' "
                 "GROUP BY ROLLUP (r_name, n_name, c_mktsegment) ORDER BY s DESC",
}
SMALL = ["SELECT c_name FROM customer WHERE c_custkey = 4711", "SELECT count(*) FROM orders WHERE o_custkey = 370"]
UNCACHED = "SET enable_query_cache = false, roost_scan_summaries = off"


def statements() -> Iterator[str]:
    """The patterns in turn. No text occurs twice."""
    chance, seen = random.Random(1), set()
    for pattern in itertools.cycle(PATTERNS.values()):
        for _ in range(1000):
            sql = pattern.format(keys=", ".join(str(chance.randrange(200000)) for _ in range(20)), n=chance.randint(5, 25),
                                 day=datetime.date(1993, 1, 1) + datetime.timedelta(days=chance.randrange(5 * 365)))
            if sql not in seen:
                break
        else:
            sys.exit("crowd: the patterns have too few different literals for so many sessions")
        seen.add(sql)
        yield sql


def quantile(values: list[float], part: float) -> float:
    return sorted(values)[int(part * (len(values) - 1))] if values else 0.0


def get(port: int, path: str) -> str:
    request = urllib.request.Request(f"http://127.0.0.1:{port}{path}", headers={"Authorization": "Basic cm9vdDo="})
    with urllib.request.urlopen(request, timeout=60) as answer:
        return answer.read().decode()


@contextlib.contextmanager
def meanwhile(*jobs: Callable[[], object], pause: float = 0) -> Iterator[None]:
    """Each of them again and again, on a thread of its own."""
    end = threading.Event()

    def repeat(job: Callable[[], object]) -> None:
        while not end.wait(pause):
            job()
    with ThreadPoolExecutor(len(jobs)) as pool:
        running = [pool.submit(repeat, job) for job in jobs]
        try:
            yield
        finally:
            end.set()
    for one in running:
        one.result()


@dataclasses.dataclass
class Outcome:
    seconds: list[float] = dataclasses.field(default_factory=list)
    failed: list[str] = dataclasses.field(default_factory=list)
    answers: list[tuple[str, list[tuple]]] = dataclasses.field(default_factory=list)

    def ask(self, cursor: Any, sql: str, since: float | None = None) -> None:
        began = since or time.perf_counter()
        try:
            cursor.execute(sql)
            self.answers.append((sql, list(cursor.fetchall())))
            self.seconds.append(time.perf_counter() - began)
        except Exception as error:  # noqa: BLE001: of either engine; it is counted
            self.failed.append(str(error))

    def rate(self) -> float:
        return len(self.seconds) / max(self.seconds, default=1)


class Crowd:
    def __init__(self, engine: Any, suite: tpc_data.Suite) -> None:
        self.engine, self.duck, self.unused = engine, tpc_data.oracle(suite), statements()
        self.duck.execute("SET memory_limit = '1GB'")
        self.right: dict[str, list[tuple]] = {}
        self.bad = 0

    def new(self, n: int) -> list[str]:
        return list(itertools.islice(self.unused, n))

    def session(self, setting: str = UNCACHED) -> Any:
        return self.engine.client(init_command=setting).cursor()

    def at_once(self, cursors: list[Any], queries: list[str], gate: int) -> Outcome:
        out, go, began = Outcome(), threading.Event(), [0.0]
        with ThreadPoolExecutor(gate) as pool:
            def one(i: int) -> None:
                go.wait()
                out.ask(cursors[i], queries[i], began[0])
            pool.map(one, range(len(cursors)))
            began[0] = time.perf_counter()
            go.set()
        return out

    def wrong(self, out: Outcome) -> int:
        sample = random.Random(1).sample(out.answers, min(CHECKED, len(out.answers)))
        for sql, _ in sample:
            if sql not in self.right:
                self.right[sql] = self.duck.execute(sql).fetchall()
        return sum(ssb_oracle.difference(rows, self.right[sql]) is not None for sql, rows in sample)

    def roost(self, queries: list[str]) -> Outcome:
        return self.at_once([self.session() for _ in queries], queries, len(queries))

    def native(self, queries: list[str], gate: int) -> Outcome:
        out = self.at_once([self.duck.cursor() for _ in queries], queries, gate)
        self.right.update(out.answers)
        return out

    def resident_mb(self) -> float:
        """Of the largest worker with its executors, without what is shared with files."""
        def of(pid: str) -> int:
            children = [c for f in pathlib.Path(f"/proc/{pid}/task").glob("*/children") for c in f.read_text().split()]
            pages = pathlib.Path(f"/proc/{pid}/statm").read_text().split()
            return int(pages[1]) - int(pages[2]) + sum(map(of, children))
        with contextlib.suppress(OSError):
            return max(of(str(self.engine.processes[name].popen.pid)) for name in self.engine.addresses) / 256
        return 0

    def burst(self, n: int, title: str = "") -> str:
        small, cursor, memory, loads = Outcome(), self.session(), [0.0], []

        def look() -> None:
            memory.append(self.resident_mb())
            loads.append(json.loads(get(self.engine.http_port, "/api/roost/load")))
        with meanwhile(lambda: small.ask(cursor, SMALL[len(small.seconds) % 2]), look, pause=0.25):
            out = self.roost(self.new(n))
        look()
        self.bad += self.wrong(out) + self.wrong(small) + (0 if title else len(out.failed + small.failed))
        print(*set(out.failed + small.failed), sep="\n", end="", file=sys.stderr)
        return (f"| {n:,}{title} | {len(out.failed)} | {self.wrong(out)} | {out.rate():.1f} | {quantile(out.seconds, 0.5):.1f}, "
                f"{quantile(out.seconds, 1):.1f} | {quantile(small.seconds, 1):.2f} "
                f"({len(small.seconds)}) | {max(memory) / WORKER_MB:.0%} | {max(d['required_slots'] for d in loads):,} |")

    def throughput(self) -> str:
        n, rates = 50, []
        trial = self.new(n)
        gate = max((2, 4, 8), key=lambda g: self.native(trial, g).rate())
        for _ in range(ROUNDS):
            queries = self.new(n)
            out = self.roost(queries)
            rates.append((out.rate(), self.native(queries, gate).rate()))
            self.bad += self.wrong(out) + len(out.failed)
        ours, theirs = map(statistics.median, zip(*rates, strict=True))
        return (f"| time for the queries of {n} sessions, relative to DuckDB at its best concurrency limit ({gate}) "
                f"| {theirs / ours:.2f} |")

    def weights(self) -> str:
        ports = [int(row["HttpPort"]) for row in self.engine.nodes("cn")]

        def used(name: str) -> float:
            pattern = rf'cpu_milliseconds_total{{name="{name}"}} (\S+)'
            return sum(float(ms) for port in ports for ms in re.findall(pattern, get(port, "/metrics")))

        def client(name: str) -> Callable[[], None]:
            cursor, chance = self.session(f"{UNCACHED}, resource_group = '{name}'"), random.Random(name)
            return lambda: out.ask(cursor, chance.choice(queries))
        out, ratios, queries = Outcome(), [], self.new(100)
        for name, weight in (("one", 1), ("three", 3)):
            self.engine.sql(f"CREATE RESOURCE GROUP {name} WITH ('cpu_weight' = '{weight}', 'mem_limit' = '50%')")
        with meanwhile(*[client(name) for name in ("one", "three") * 6]):
            for _ in range(ROUNDS + 1):
                one, three = used("one"), used("three")
                time.sleep(6)
                ratios.append((used("three") - three) / (used("one") - one))
        self.bad += self.wrong(out) + len(out.failed)
        return f"| CPU time of two saturated groups with weights 1 and 3 | 1 : {statistics.median(ratios[1:]):.2f} |"

    def idle(self) -> str:
        cursor, waits = self.session(f"{UNCACHED}, enable_profile = true"), []
        for _ in range(101):
            cursor.execute(SMALL[0])
            cursor.execute("SELECT last_query_id()")
            profile = get(self.engine.http_port, f"/api/roost/profile?query_id={cursor.fetchone()[0]}")
            waits.append(json.loads(profile)["queue_us"] / 1000)
        return f"| classifying and admitting a query on an idle cluster | {statistics.median(waits):.3f} ms |"

    def lines(self) -> Iterator[str]:
        for _ in range(2):
            self.bad += self.wrong(self.roost(self.new(30)))
            for sql in SMALL * 3:
                self.session().execute(sql)
        yield ("| sessions | failed | wrong | queries/s | latency, median and maximum, s "
               "| slowest small query, s (count) | memory of a worker, of its limit | slots required |\n" + "|---" * 8 + "|")
        yield from map(self.burst, SESSIONS)
        self.engine.sql("SET GLOBAL enable_query_queue_select = false")
        yield self.burst(200, ", queue off")
        self.engine.sql("SET GLOBAL enable_query_queue_select = true")
        yield f"\n| measure, median of {ROUNDS} or more | |\n|---|---|"
        yield self.throughput()
        yield self.idle()
        yield self.weights()
        yield f"\nDuckDB without a concurrency limit fails {len(self.native(self.new(200), 200).failed)} of 200 at once."


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--out", required=True, type=pathlib.Path)
    args = parser.parse_args()
    suite = tpc_data.Suite("tpch", "1")
    tpc_engine.enter_with(suite)
    lines = ["# Concurrent sessions", "",
             f"`make bench PART=crowd`, {os.cpu_count()} cores for all processes. TPC-H at scale 1, shared-data fact tables, two CNs "
             f"with 1 GB for queries\ntogether, no query cache. Each session runs one query of five patterns ({', '.join(PATTERNS)}); "
             f"one more\nruns small queries. {CHECKED} results of each run are compared with DuckDB's. Each row is one run.",
             "The patterns are this project's own. Every session's statement has new literals, but data and generic plans are cached.", ""]
    with tpc_engine.loaded(suite, 1, 2, memory=f"{WORKER_MB}M") as engine:
        crowd = Crowd(engine, suite)
        for line in crowd.lines():
            print(line, flush=True)
            lines.append(line)
    args.out.write_text("\n".join(lines) + "\n")
    return 1 if crowd.bad else 0


if __name__ == "__main__":
    sys.exit(main())
