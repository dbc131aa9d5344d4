"""Exchange through the bucket: slow requests, TPC-H against direct exchange, prices, killed nodes."""
import argparse
import concurrent.futures
import contextlib
import json
import math
import os
import pathlib
import random
import re
import shutil
import signal
import statistics
import subprocess
import sys
import time
import urllib.request
from collections.abc import Iterator
from typing import Any

import tpc_answers
import tpc_data
import tpc_engine

# isort: split
from engine_fixture import BUILD, REPO, Engine
from store_proxy import Request, StoreProxy

NODES, ROUNDS, KILLS, READS, WRITES = 4, 5, 200, 52000, 300
BUCKET = "exchange_medium = 'bucket'"
NONE = "exchange_pipelining = false, roost_bucket_hedging = false, roost_bucket_parallel_reads = false"
FAULTS = ("A proxy in front of MinIO slows requests as in Starling's figures 3 and 4: 150 MB/s each; a read waits 14 ms (log-normal, sigma "
          "0.25), 0.3% of them 0.45 s (sigma 0.6); the answer to a write waits 30 ms, to one of 100 MB 0.6 s (sigma 1.13, at most 20 s; "
          "those are not stored).")
chance = random.Random(1)


def slowed(request: Request, write_s: float = 0.03) -> None:
    median, sigma = (write_s, 1.13) if request.method == "PUT" else (0.45, 0.6) if chance.random() < 0.003 else (0.014, 0.25)
    request.hold = lambda: time.sleep(min(20, chance.lognormvariate(math.log(median), sigma)))
    request.bytes_a_second = 150e6


def swallowed(request: Request) -> None:
    slowed(request, 0.6)
    request.answer = (200, "")


def quantile(values: list[float], part: float) -> float:
    return sorted(values)[math.ceil(part * len(values)) - 1]


class Bench:
    def __init__(self, engine: Any, suite: tpc_data.Suite) -> None:
        self.engine, self.queries, self.oracle = engine, suite.queries(), tpc_data.oracle(suite)
        self.want = {name: self.oracle.execute(sql).fetchall() for name, sql in self.queries.items()}
        self.store = re.findall(r"endpoint = http://127.0.0.1:(\d+)", engine.fe_conf)[0]
        self.proxy = StoreProxy(int(self.store))

    def run(self, name: str, *variables: str) -> dict:
        """The profile of a query whose rows are DuckDB's."""
        with contextlib.closing(self.engine.client(init_command=", ".join(["SET enable_profile = true", *variables]))) as connection:
            cursor, sql = connection.cursor(), self.queries[name]
            cursor.execute(sql)
            wrong = tpc_answers.difference(self.oracle, sql, list(cursor.fetchall()), self.want[name], [d[0] for d in cursor.description])
            assert not wrong, (name, wrong)
            cursor.execute("SELECT last_query_id()")
            url = f"http://127.0.0.1:{self.engine.http_port}/api/roost/profile?query_id={cursor.fetchone()[0]}"
        with urllib.request.urlopen(urllib.request.Request(url, headers={"Authorization": "Basic cm9vdDo="}), timeout=60) as answer:
            return json.load(answer)

    def medians(self, name: str, *ways: str, cold: bool = False) -> list[dict]:
        seen: list[list[dict]] = [[] for _ in ways]
        for _ in range(ROUNDS + (0 if cold else 2)):
            for way, profiles in zip(ways, seen, strict=True):
                if cold:
                    self.restart(*(f"cn{i}" for i in range(NODES)), cold=True)
                profiles.append(self.run(name, way))
        return [sorted(profiles[-ROUNDS:], key=lambda p: p["run_ms"])[ROUNDS // 2] for profiles in seen]

    def restart(self, *names: str, cold: bool = False) -> None:
        e = self.engine
        for name in names:
            e.processes.pop(name).stop(signal.SIGKILL)
            if cold:
                shutil.rmtree(e.folder / name / "datacache")
            e.start(name, BUILD / "roost-be", "--role", "cn", "--conf", e.folder / f"{name}.conf")
        time.sleep(1.5 if cold else 0.2)
        e.wait_alive()

    def against_direct(self) -> Iterator[str]:
        both = {name: self.medians(name, "exchange_medium = 'direct'", BUCKET) for name in self.queries}
        ratios = [bucket["run_ms"] / direct["run_ms"] for direct, bucket in both.values()]
        stored = sum(bucket["cost"]["puts"] > 0 for _, bucket in both.values())
        yield (f"TPC-H through MinIO against direct | {statistics.geometric_mean(ratios):.2f} times, worst {max(ratios):.2f}; "
               f"{stored} of {len(both)} queries write objects")
        goals = ("fast", "cheap")
        for goal, p in zip(goals, self.medians("q09", *(f"{BUCKET}, query_goal = '{g}'" for g in goals)), strict=True):
            cost = p["cost"]
            yield (f"Q9, `{goal}` | tasks per stage: {max(s['tasks'] for s in p['stages'])}; {p['run_ms']} ms, {cost['gets']} GET, "
                   f"{cost['puts']} PUT, {cost['node_seconds']:.2f} node seconds: ${cost['money']['total']:.6f}")

    def kills(self) -> Iterator[str]:
        more, hit = [], 0
        with concurrent.futures.ThreadPoolExecutor() as pool:
            for _ in range(KILLS):
                name, victim = chance.choice(list(self.queries)), f"cn{chance.randrange(NODES)}"
                calm = [self.run(name, BUCKET) for _ in range(2)][-1]
                query = pool.submit(self.run, name, BUCKET)
                time.sleep(chance.random() * calm["total_ms"] / 1000)
                self.engine.processes[victim].popen.kill()
                profile = query.result()
                lost = [s["wall_ms"] for s, now in zip(calm["stages"], profile["stages"], strict=False) if now["retries"]]
                hit += bool(lost)
                more += [(profile["run_ms"] - calm["run_ms"]) / max(sum(lost), 1)] if lost else []
                self.restart(victim)
        yield (f"one of {NODES} nodes killed at a random moment of a TPC-H query | {KILLS} correct of {KILLS}; {hit} lost tasks, and took "
               f"{statistics.median(more):.2f} times their time more (median; p90 {quantile(more, 0.9):.2f})")

    def slow_store(self) -> Iterator[str]:
        e = self.engine
        e.processes.pop("fe").stop()
        e.fe_conf = e.fe_conf.replace(f":{self.store}", f":{self.proxy.server_port}")
        Engine.start_fe(e)
        e.wait_alive()
        self.queries["shuffle"] = "SELECT sum(n) FROM (SELECT count(*) OVER (PARTITION BY l_partkey) n FROM lineitem) w"
        self.want["shuffle"] = self.oracle.execute(self.queries["shuffle"]).fetchall()
        for title, prices in (("simple", []), ("combined (writes and nodes free)", ["roost_price_1000_puts=0, roost_price_node_hour=0"])):
            self.proxy.reset()
            first, second = self.run("shuffle", BUCKET, "roost_bucket_hedging = false", *prices)["stages"][:2]
            formula = second["reason"] if prices else f"2sr = {2 * first['tasks'] * second['tasks']}"
            stages = ("0", "1") if prices else ("0",)  # later exchanges of the query are not the shuffle's
            reads = sum(r.path.split("-")[-4] in stages for r in self.proxy.exchanged("GET"))
            yield f"reads of a shuffle, {title} | {reads} counted; {formula}"
        self.proxy.reset(slowed)
        none, every = (p["run_ms"] for p in self.medians("q12", f"{BUCKET}, {NONE}", BUCKET, cold=True))
        yield f"Q12, slowed, caches empty, without and with all mitigations | {none} ms, {every} ms: {none / every:.1f} times"

    def tails(self) -> Iterator[str]:
        s3 = json.dumps({"endpoint": f"http://127.0.0.1:{self.proxy.server_port}", "region": "us-east-1", "bucket": "roost",
                         "path_style": True, "access_key": "roost-test", "secret_key": "roost-test"})
        path, clients = self.engine.folder / "object", 10
        for title, verb, size, count, part in (("reads of 256 KB, p99.99", "get", 1 << 18, READS, 0.9999),
                                               ("writes of 100 MB, p99", "put", 10**8, WRITES, 0.99)):
            path.write_bytes(os.urandom(size))
            self.proxy.reset(slowed if verb == "get" else swallowed)
            with concurrent.futures.ThreadPoolExecutor(clients) as pool:
                told = b"".join(pool.map(subprocess.check_output, [[BUILD / "s3bench", s3, verb, path, str(count // clients)]] * clients))
            rows = [list(map(int, line.split())) for line in told.splitlines()]
            off, on = (quantile([us / 1e6 for hedged, us, _ in rows if hedged == way], part) for way in (0, 1))
            more = sum(requests - 1 for hedged, _, requests in rows if hedged) / count
            yield f"{count:,} {title}, slowed | {off:.2f} s; with hedging {on:.2f} s, for {more:.2%} more requests"


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--out", required=True, type=pathlib.Path)
    parser.add_argument("parts", nargs="*", default=["against_direct", "kills", "slow_store", "tails"])
    args = parser.parse_args()
    suite = tpc_data.Suite("tpch", "1")
    if not tpc_engine.RUN:
        subprocess.run(["make", "--no-print-directory", "build/s3bench"], cwd=REPO, check=True, stdout=subprocess.DEVNULL)
    tpc_engine.enter_with(suite)
    lines = ["# Exchange through object storage", "",
             f"`make bench PART=exchange`. TPC-H at scale 1 on {NODES} CNs, a BE and MinIO, "
             f"which share {os.cpu_count()} cores; interleaved, medians of {ROUNDS}, every answer compared with DuckDB's. {FAULTS}", "",
             "| Measure | Result |", "|---|---|"]
    with tpc_engine.loaded(suite, 1, NODES, memory="2G") as engine:
        bench = Bench(engine, suite)
        for part in args.parts:
            for line in getattr(bench, part)():
                lines.append(f"| {line} |")
                print(lines[-1], flush=True)
    args.out.write_text("\n".join(lines) + "\n")
    return 0


if __name__ == "__main__":
    sys.exit(main())
