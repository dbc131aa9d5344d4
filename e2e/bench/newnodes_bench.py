"""TPC-H on six new CNs and on one, with default settings: the second run of each query, which has new literals."""
import argparse
import os
import pathlib
import statistics
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import scaleout_cluster
import ssb_oracle
import tpc_data
import tpc_engine
import tpc_literals
from scaleout_bench import Run
from scaleout_cluster import CORES, SOLO, Cluster

NODES = 6


def second_runs(engine: Cluster, one: Any, many: Any, sql: str) -> tuple[float, Run]:
    """The CPU seconds of the single CN, and the limited run on the others."""
    with ThreadPoolExecutor() as pool:
        list(pool.map(lambda cursor: cursor.execute(sql), (one, many)))
    second = tpc_literals.vary(sql, 1)
    engine.limits.limit_all(True)
    run = Run.of(engine, many, second)
    engine.limits.limit_all(False)
    before = engine.cpu()
    one.execute(second)
    used = engine.cpu() - before
    assert ssb_oracle.difference(run.rows, list(one.fetchall())) is None, sql
    return used[SOLO] + used[f"{SOLO} executor"], run


def measure(engine: Cluster, queries: dict[str, str]) -> Iterator[str]:
    one, many = engine.client(init_command="SET warehouse = 'solo'").cursor(), engine.client().cursor()
    speedups = []
    for name, sql in queries.items():
        cpu, run = second_runs(engine, one, many, sql)
        speedups.append(cpu / CORES / run.seconds)
        work = (run.cpu["CN workers"] + run.cpu["CN executors"]) / cpu
        yield f"| {name} | {cpu / CORES:.2f} | {run.seconds:.2f} | {speedups[-1]:.2f} | {work:.2f} |"
    yield f"| Geometric mean | | | {statistics.geometric_mean(speedups):.2f} | |"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("queries", nargs="*")
    parser.add_argument("--scale", default="10")
    parser.add_argument("--out", required=True, type=pathlib.Path)
    args = parser.parse_args()
    suite = tpc_data.Suite("tpch", args.scale)
    suite.prepare(native=False)
    tpc_engine.enter_with()
    text = f"""# New CNs with default settings
`{" ".join(["e2e/bench/newnodes_bench.py", *args.queries])}`, as root on {os.cpu_count()} cores.
TPC-H at scale {float(suite.scale):g}, with the tables and CPU limits of
[Scale-out](#scale-out). {NODES} CNs start with empty caches. Each query runs once without limits, and is then timed once, with new
literals. The time of one CN is a lower bound: its CPU time in the same second run, divided by its {CORES} cores. Results are equal.

| Query | One CN, s | {NODES} CNs, s | Speed-up | CPU time of the CNs, relative to one |
|---|---|---|---|---|
"""
    with scaleout_cluster.cluster(suite, 1) as engine:
        engine.settle()  # compaction after the load needs a CN of the default warehouse
    with scaleout_cluster.cluster(suite, 0) as engine:
        engine.grow(NODES, cold=True)
        engine.limits.limit_all(False)
        for line in measure(engine, {name: sql for name, sql in suite.queries().items() if name in (args.queries or [name])}):
            print(line, flush=True)
            text += f"{line}\n"
    args.out.write_text(text)


if __name__ == "__main__":
    main()
