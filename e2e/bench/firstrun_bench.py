"""What summaries cost while they are built: consecutive runs of TPC-H's queries and the ledger's reports, with and without them."""
import argparse
import dataclasses
import os
import pathlib
import statistics
import time
from collections.abc import Callable
from typing import Any

import scan_bench
import ssb_oracle
import tpc_data
import tpc_engine
import workloads

PLANNING_RUNS = 2  # They fill the plan caches, with or without summaries, and build none.


@dataclasses.dataclass
class Runs:
    """Times of one query, relative to its median without summaries."""
    name: str
    auto: list[float]
    off: list[float] = dataclasses.field(default_factory=list)


def timed(cursor: Any, sql: str, clock: Callable[[], float]) -> tuple[float, list[tuple]]:
    began = clock()
    cursor.execute(sql)
    rows = list(cursor.fetchall())
    return clock() - began, rows


def compare(args: argparse.Namespace, engine: Any, database: str, queries: dict[str, str]) -> list[Runs]:
    auto, off = (engine.connect(database=database, autocommit=True, init_command=(
        f"SET enable_query_cache = false, roost_scan_summaries = '{mode}'")).cursor() for mode in ("auto", "off"))
    queries = {name: sql for name, sql in queries.items() if not args.only or name in args.only}
    clock, results = engine.cpu_seconds if args.cpu else time.perf_counter, []
    for sql in [*queries.values()] * scan_bench.WARMING_ROUNDS:
        off.execute(sql)
    scan_bench.await_idle([engine])
    for name, sql in queries.items():
        with_them, without = [], []
        for run in range(args.runs):
            if run % args.every == 0:
                seconds, expected = timed(off, sql, clock)
                without.append(seconds)
            seconds, rows = timed(auto, sql, clock)
            with_them.append(seconds)
            wrong = ssb_oracle.difference(rows, expected, 1e-6)
            assert not wrong, f"{name}: {wrong}"
        usual = statistics.median(without)
        results.append(runs := Runs(name, [s / usual for s in with_them]))
        print(f"{name:12} {1000 * usual:4.0f} ms, slowest {max(runs.auto):.2f}:", *(f"{ratio:.1f}" for ratio in runs.auto), flush=True)
    # The maximum of more runs is higher, so the noise needs as many. They come last, or builds would use their gaps.
    scan_bench.await_idle([engine])
    off.execute("SET roost_scan_aggregation_rows = @@roost_scan_aggregation_rows + 1")  # As in `auto`, no plan is cached.
    for runs in results:
        without = [timed(off, queries[runs.name], clock)[0] for _ in range(args.runs)]
        usual = statistics.median(without[::args.every])
        runs.off = [s / usual for s in without]
        print(f"{runs.name:12} {1000 * usual:4.0f} ms, slowest without summaries {max(runs.off):.2f}", flush=True)
    return results


def row(title: str, results: list[Runs]) -> str:
    def cell(figure: Callable[[Runs], float]) -> str:
        worst = max(results, key=figure)
        return f"{statistics.geometric_mean(map(figure, results)):.2f} (`{worst.name}` {figure(worst):.2f})"
    cells = [cell(lambda r: max(r.auto)), cell(lambda r: max(r.off)), cell(lambda r: max(r.auto[PLANNING_RUNS:])),
             cell(lambda r: max(r.off[PLANNING_RUNS:])), cell(lambda r: statistics.mean(r.auto)), cell(lambda r: r.auto[-1])]
    return f"| {title}, {len(results)} queries | {' | '.join(cells)} |\n"


def ledger(args: argparse.Namespace) -> str:
    table = "journal" if args.table in scan_bench.VOLUMES else f"lake.d.{args.table}"
    queries = {name: sql.replace("FROM journal", f"FROM {table}") for name, sql in workloads.queries("ledger").items()
               if name not in ("balance", "latest", "document", "search")}  # these do not aggregate their scan
    data = scan_bench.kept(str(args.rows), lambda folder: scan_bench.generate(args.rows, folder))
    with scan_bench.started(args, data, 0, args.table, 0) as engine:
        return row(f"Ledger ({args.rows:,} rows, {args.table})", compare(args, engine, "ledger", queries))


def tpch(args: argparse.Namespace) -> str:
    suite = tpc_data.Suite("tpch", args.scale)
    with tpc_engine.loaded(suite, 1, 0, memory=args.memory) as engine:
        for table in suite.tables():
            engine.sql(f"ANALYZE TABLE tpch.{table}")
        return row(f"TPC-H (scale {args.scale}, one BE)", compare(args, engine, "tpch", suite.queries()))


def main() -> None:
    suites = {"tpch": tpch, "ledger": ledger}
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--suites", nargs="+", default=list(suites), choices=list(suites))
    parser.add_argument("--scale", default="1", help="of TPC-H")
    parser.add_argument("--rows", type=int, default=60_000_000, help="of the ledger")
    parser.add_argument("--table", default="iceberg", choices=["iceberg", *scan_bench.VOLUMES])
    parser.add_argument("--only", nargs="+", help="names of queries")
    parser.add_argument("--runs", type=int, default=40)
    parser.add_argument("--every", type=int, default=5, help="runs with summaries for each one without")
    parser.add_argument("--cpu", action="store_true", help="compares CPU time, for a busy machine")
    parser.add_argument("--out", required=True, type=pathlib.Path)
    parser.set_defaults(memory="8G", latency=[0], reload=False)
    args = parser.parse_args()
    os.environ["AWS_EC2_METADATA_DISABLED"] = "true"
    if "tpch" in args.suites:
        tpc_data.Suite("tpch", args.scale).prepare()
    scan_bench.minio()
    tpc_engine.enter_namespace()
    rows = "".join(suites[name](args) for name in args.suites)
    print(rows)
    args.out.write_text(f"""# First runs
`make bench PART=firstrun`. The {"CPU " * args.cpu}times of each query's first {args.runs} runs, which build its summaries, relative to its
median without summaries: geometric mean (worst). The runs follow without a pause, and every {args.every} of them alternate with one
without summaries. The slowest of {args.runs} later runs without summaries shows the noise.
In both series, the first {PLANNING_RUNS} runs also fill the plan caches, and build no summary.
Results are equal, the data cache is warm, and the query cache is off.
The workers have {args.memory}B each, and all nodes share {os.cpu_count()} cores.

| Queries | Slowest run | Slowest without summaries | Slowest with cached plans | The same without summaries | Mean of the runs | Last run |
|---|---|---|---|---|---|---|
{rows}""")


if __name__ == "__main__":
    main()
