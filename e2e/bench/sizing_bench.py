#!/usr/bin/env python3
"""CPU time and exchanged bytes per query on 1 to 8 CNs, and what the scaler's simulator projects from them for 1,000 users."""
import argparse
import dataclasses
import json
import math
import pathlib
import random
import statistics
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from typing import Any

import crowd_bench
import engine_bench
import tpc_data
import tpc_engine

QUERIES = 25
TABLE_BYTES, USERS, PAUSE_S, CORES, SLOTS, RUN_S, HOURS = 4.7e12, 1000, 60, 96, 8, 2.5, 4


@dataclasses.dataclass
class Cost:
    """Of an average query."""

    workers: int
    worker_s: float
    fe_s: float
    exchanged: float


def measure(engine: Any, workers: int) -> Cost:
    while engine.alive("cn") < workers:
        alive = engine.alive("cn")
        engine.start_worker("cn", f"cn{len(engine.addresses)}")
        engine.wait("the CN is alive", lambda before=alive: engine.alive("cn") > before)
    cursor, statements = engine.client().cursor(), crowd_bench.statements()
    for sql in statements[-15:]:
        cursor.execute(sql)
    engine_bench.wait_until_idle(engine)
    before = engine_bench.cpu(engine)
    for sql in statements[:QUERIES]:
        cursor.execute(sql)
    spent = {part: (seconds - before[part]) / QUERIES for part, seconds in engine_bench.cpu(engine).items()}
    plans = [engine_bench.ask(cursor, "EXPLAIN ANALYZE " + sql) for sql in statements[:len(crowd_bench.PATTERNS)]]
    return Cost(workers, spent["workers"] + spent["executors"], spent["front end"] + spent["parser"],
                statistics.fmean(sum(int(stage[9]) for stage in plan[:-1]) for plan in plans))


def simulate(seconds: float, slots: int, least: int) -> dict[str, float]:
    chance, count = random.Random(1), USERS * HOURS * 3600 // PAUSE_S
    with tempfile.TemporaryDirectory() as folder:
        trace, out = pathlib.Path(folder, "trace.csv"), pathlib.Path(folder, "out.json")
        trace.write_text("arrive_s,service_s,slots\n" + "".join(
            f"{chance.uniform(0, HOURS * 3600):.3f},{seconds * chance.uniform(0.5, 1.5):.3f},{slots}\n" for _ in range(count)))
        subprocess.run([str(engine_bench.REPO / "build/roost-scaler"), "sim", "--trace", str(trace), "--json", str(out), "--seeds", "1",
                        "--slots", str(SLOTS), "--min", str(least), "--max", str(3 * least), "--wait-target", "2"],
                       check=True, stdout=subprocess.DEVNULL)
        return {name: m["mean"] for name, m in json.loads(out.read_text())["scalers"][0]["measures"].items()}


def project(costs: list[Cost], fact_bytes: int) -> Iterator[str]:
    """CPU time is taken to grow with the data, and by a fixed amount for each task."""
    per_task, base = statistics.linear_regression([c.workers for c in costs], [c.worker_s for c in costs])
    rate = USERS / PAUSE_S
    for share in (0.001, 0.01, 0.05):
        scale = TABLE_BYTES * share / fact_bytes
        slots = math.ceil(base * scale / (CORES / SLOTS) / RUN_S)
        cpu_s = base * scale + per_task * slots
        seconds, least = cpu_s / slots / (CORES / SLOTS), math.ceil(rate * cpu_s / CORES)
        run = simulate(seconds, slots, least)
        nodes = run["node_hours"] / HOURS
        like = min(costs, key=lambda c: abs(c.workers - slots))
        yield (f"| {share:.1%} ({TABLE_BYTES * share / 1e9:.0f} GB) | {cpu_s:.0f} | {seconds:.1f} | {least} | {nodes:.1f} | "
               f"{run['wait_p95_s']:.1f} | {8 * like.exchanged * scale * rate / nodes / 1e9:.0f} | {like.fe_s * rate:.2f} |")


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--out", required=True, type=pathlib.Path)
    args = parser.parse_args()
    suite = tpc_data.Suite("tpch", "1")
    tpc_engine.enter_with(suite)
    with tpc_engine.loaded(suite, 1, 2, memory="1G") as engine:
        engine.processes.pop("cn1").stop()
        engine.wait("one CN is left", lambda: engine.alive("cn") == 1)
        costs = [measure(engine, workers) for workers in (1, 2, 4, 8)]
        fact_bytes = int(engine.sql("SELECT data_length FROM information_schema.tables WHERE table_name = 'lineitem'")[0][0])
    args.out.write_text("\n".join([
        "# Cost per query, and a sizing projection", "",
        f"`make bench PART=sizing`. The mean of {QUERIES} queries in the [five patterns](crowd.md), one at a time, with new literals, warm "
        f"data caches and no query cache. The fact table has {fact_bytes / 1e6:.0f} MB. All CNs share one machine.", "",
        "| CNs | Worker CPU, ms | FE CPU, ms | Exchanged MB, uncompressed |", "|---|---|---|---|",
        *(f"| {c.workers} | {1000 * c.worker_s:.0f} | {1000 * c.fe_s:.1f} | {c.exchanged / 1e6:.1f} |" for c in costs), "",
        "## Projection for 4.7 TB", "",
        "**This is a projection, not a measurement.** It assumes that CPU time and exchanged bytes grow linearly with the data, that all "
        f"cores stay equally efficient, and that the data is cached. {USERS:,} users each send a query every {PAUSE_S} s. A CN has "
        f"{CORES} cores in {SLOTS} slots, and a query takes enough slots to run in {RUN_S} s. The "
        f"[simulator](../design/scaler.md#the-simulator) runs {HOURS} hours of this, between the minimum and three times as many CNs.", "",
        "| Data left after pruning | CPU s per query | Run time, s | Minimum CNs | Mean CNs | Queue wait p95, s | Gbit/s per CN "
        "| FE cores |", "|---" * 8 + "|", *project(costs, fact_bytes)]) + "\n")
    return 0


if __name__ == "__main__":
    sys.exit(main())
