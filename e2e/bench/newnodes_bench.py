"""TPC-H on six new CNs and on one, with default settings: the second run of each query, which has new literals."""
import argparse
import os
import pathlib
import statistics
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor

import scaleout_cluster
import ssb_oracle
import tpc_data
import tpc_engine
import tpc_literals
from scaleout_bench import Run
from scaleout_cluster import Cluster

NODES = 6


def second_runs(engine: Cluster, sql: str) -> tuple[Run, Run]:
    """On one CN and on the others. Their literals differ, because they share the FE's query cache."""
    one, many = engine.client(init_command="SET warehouse = 'solo'").cursor(), engine.client().cursor()
    uncached, second = engine.cursor(True), tpc_literals.vary(sql, 1)
    with ThreadPoolExecutor() as pool:
        list(pool.map(lambda cursor, text: cursor.execute(text), (uncached, many), (second, sql)))
    engine.limits.limit_all(True)
    wide, single = Run.of(engine, many, second), Run.of(engine, one, tpc_literals.vary(sql, 2))
    engine.limits.limit_all(False)
    assert ssb_oracle.difference(wide.rows, list(uncached.fetchall())) is None, sql
    return single, wide


def measure(engine: Cluster, queries: dict[str, str]) -> Iterator[str]:
    times, costs = {}, []
    for name, sql in queries.items():
        one, many = second_runs(engine, sql)
        times[name] = many.seconds / one.seconds
        work = [run.cpu["CN workers"] + run.cpu["CN executors"] for run in (one, many)]
        costs.append(work[1] / work[0])
        yield f"| {name} | {one.seconds:.2f} | {many.seconds:.2f} | {times[name]:.2f} | {costs[-1]:.2f} |"
    worst = ", ".join(f"`{name}` {times[name]:.2f}" for name in sorted(times, key=times.__getitem__, reverse=True)[:5])
    yield "\n</details>\n"
    yield (f"{NODES} CNs take {statistics.geometric_mean(times.values()):.2f} of one CN's time, with "
           f"{statistics.geometric_mean(costs):.2f} times its CPU time (geometric means of {len(costs)}).")
    yield f"The worst ratios are {worst}."


def set_up(description: str | None, queries: list[str]) -> tuple[argparse.Namespace, tpc_data.Suite]:
    """Parses the command line, whose default is `queries`, and generates the data."""
    parser = argparse.ArgumentParser(description=description)
    parser.add_argument("queries", nargs="*", default=queries)
    parser.add_argument("--scale", default="10")
    parser.add_argument("--out", required=True, type=pathlib.Path)
    args = parser.parse_args()
    suite = tpc_data.Suite("tpch", args.scale)
    suite.prepare(native=False)
    tpc_engine.enter_with()
    return args, suite


def main() -> None:
    args, suite = set_up(__doc__, [])
    text = f"""# New CNs with default settings
`{" ".join(["e2e/bench/newnodes_bench.py", *args.queries])}`, as root on {os.cpu_count()} cores.
TPC-H at scale {float(suite.scale):g}, with shared-data fact tables of {scaleout_cluster.BUCKETS} buckets, and the others on a BE.
The FE, the BE, MinIO and each CN have a fifth of a core, in cgroups. Several CNs also have more memory than one.
{NODES} CNs start with empty caches. Each query runs once without limits, and is then timed once, with new
literals. The same holds for the single CN, except that it keeps its disk cache. Results are equal.

<details>

| Query | One CN, s | {NODES} CNs, s | Ratio | CPU time of the CNs, relative to one |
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
