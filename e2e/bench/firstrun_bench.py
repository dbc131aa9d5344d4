"""What the query cache costs a query that it cannot serve: the ledger's reports with the cache at its default, and off."""
import argparse
import itertools
import os
import pathlib
import statistics

import engine_bench
import scan_bench
import tpc_engine
import workloads


def measure(args: argparse.Namespace, engine: scan_bench.Engine) -> str:
    queries = {name: sql for name, sql in workloads.queries("ledger").items() if name != "latest"}
    table = "journal" if args.table in scan_bench.VOLUMES else f"lake.d.{args.table}"
    default, off = (scan_bench.Subject(name, engine.connect(database="ledger", autocommit=True).cursor(), table, engine.cpu_seconds)
                    for name in ("default", "off"))
    off.cursor.execute("SET enable_query_cache = false, roost_scan_summaries = off")
    numbers, storing = itertools.count(), 0
    for name, sql in queries.items():
        off.cursor.execute(scan_bench.statement(sql, table, next(numbers)))
        default.answers[name] = list(off.cursor.fetchall())
    engine_bench.wait_until_idle(engine)
    for name, sql in queries.items():
        off.run("warming", name, scan_bench.statement(sql, table, next(numbers)))
        for i in range(args.rounds):
            for subject in (off, default) if i % 2 else (default, off):
                subject.run("first", name, scan_bench.statement(sql, table, next(numbers)))
        default.cursor.execute("EXPLAIN " + scan_bench.statement(sql, table, next(numbers)))
        storing += "query cache: 0 of" in str(default.cursor.fetchall())
    cells = []
    for cpu in (False, True):
        ratios = {name: a / b for name, a, b in zip(queries, default.medians("first", cpu), off.medians("first", cpu), strict=True)}
        print(*(f"{name} {ratio:.2f}" for name, ratio in ratios.items()), sep=", ")
        worst = max(ratios, key=ratios.__getitem__)
        cells.append(f"{statistics.geometric_mean(ratios.values()):.2f} (`{worst}` {ratios[worst]:.2f})")
    return f"| {args.rows:,} | {args.table} | {storing} of {len(queries)} | {' | '.join(cells)} |"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rows", type=int, default=60_000_000, help="by default the cache serves scans of 20 million or more")
    parser.add_argument("--table", default="iceberg", choices=[*scan_bench.LAKE_TABLES, *scan_bench.VOLUMES])
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--out", required=True, type=pathlib.Path)
    parser.set_defaults(memory="4G", latency=[0], reload=False)
    args = parser.parse_args()
    os.environ["AWS_EC2_METADATA_DISABLED"] = "true"
    tpc_engine.enter_with()
    data = scan_bench.kept(str(args.rows), lambda folder: scan_bench.generate(args.rows, folder))
    with scan_bench.started(args, data, 0, args.table, 0) as engine:
        row = measure(args, engine)
    print(row)
    args.out.write_text(f"""# First runs with the query cache
`make bench PART=firstrun`. The ledger's reports with the query cache at its default, relative to off: geometric mean (worst) of the
medians of {args.rounds} interleaved runs, with equal results. Each run has a new literal, so none finds an entry. The data cache is warm.
One CN with {args.memory}B, one BE and MinIO share {os.cpu_count()} cores.

| Rows | Table | Reports that store entries | Time | CPU time |
|---|---|---|---|---|
{row}
""")


if __name__ == "__main__":
    main()
