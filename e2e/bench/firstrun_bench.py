"""What summaries and the query cache cost while they fill: consecutive runs of the ledger's reports, with and without both."""
import argparse
import os
import pathlib
import statistics
from collections.abc import Iterator

import scan_bench
import ssb_oracle
import tpc_engine
import workloads


def ratios(names: list[str], default: list[float], off: list[float]) -> str:
    each = {name: a / b for name, a, b in zip(names, default, off, strict=True)}
    print(*(f"{name} {each[name]:.2f} of {1000 * b:.0f} ms" for name, b in zip(names, off, strict=True)), sep=", ", flush=True)
    worst = max(each, key=each.__getitem__)
    return f"{statistics.geometric_mean(each.values()):.2f} (`{worst}` {each[worst]:.2f})"


def measure(args: argparse.Namespace, engine: scan_bench.Engine) -> Iterator[str]:
    table = "journal" if args.table in scan_bench.VOLUMES else f"lake.d.{args.table}"
    queries = {name: workloads.queries("ledger")[name].replace("FROM journal", f"FROM {table}") for name in args.only}
    default, off = (scan_bench.Subject(name, engine.connect(database="ledger", autocommit=True).cursor(), table, engine.cpu_seconds)
                    for name in ("default", "off"))
    off.cursor.execute("SET enable_query_cache = false, roost_scan_summaries = off")
    for sql in [*queries.values()] * scan_bench.WARMING_ROUNDS:
        off.cursor.execute(sql)
    scan_bench.await_idle([engine])
    for run in range(1, args.runs + 1):
        title = f"{run}, after an append" if run in args.appends else str(run)
        if run in args.appends:
            off.cursor.execute(f"INSERT INTO {table} SELECT * FROM {table} WHERE posting_date = '2025-12-31' LIMIT 2000")
            off.cursor.execute(f"SELECT count(*) FROM {table}")  # or the first report would pay for the new snapshot
        for position, (name, sql) in enumerate(queries.items()):
            first, second = (subject.run(title, name, sql) for subject in ((off, default) if (run + position) % 2 else (default, off)))
            wrong = ssb_oracle.difference(first, second, 1e-6)
            assert not wrong, f"{name}: {wrong}"
        time, cpu = (ratios(args.only, default.medians(title, cpu), off.medians(title, cpu)) for cpu in (False, True))
        yield f"| {title} | {time} | {cpu} |\n"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rows", type=int, default=60_000_000, help="by default the query cache serves scans of 20 million or more")
    parser.add_argument("--table", default="iceberg", choices=["iceberg", *scan_bench.VOLUMES])
    parser.add_argument("--only", nargs="+", default=[name for name in workloads.queries("ledger")
                                                      if name not in ("balance", "latest", "document", "search")],
                        help="by default the reports that aggregate their scan")
    parser.add_argument("--runs", type=int, default=8)
    parser.add_argument("--appends", type=int, nargs="*", default=[4, 8], help="the runs that follow one")
    parser.add_argument("--out", required=True, type=pathlib.Path)
    parser.set_defaults(memory="8G", latency=[0], reload=False)
    args = parser.parse_args()
    os.environ["AWS_EC2_METADATA_DISABLED"] = "true"
    scan_bench.minio()
    tpc_engine.enter_namespace()
    data = scan_bench.kept(str(args.rows), lambda folder: scan_bench.generate(args.rows, folder))
    with scan_bench.started(args, data, 0, args.table, 0) as engine:
        rows = "".join(measure(args, engine))
    print(rows)
    args.out.write_text(f"""# First runs
`make bench PART=firstrun`. Consecutive runs of {len(args.only)} reports of the ledger ({args.rows:,} rows, {args.table}) with default
settings, relative to a session without summaries and the query cache: geometric mean (worst) of single interleaved runs, with equal
results. A one-off query is run 1. An append has 2,000 rows. The data cache is warm.
One CN with {args.memory}B, one BE and MinIO share {os.cpu_count()} cores.

| Run | Time | CPU time |
|---|---|---|
{rows}""")


if __name__ == "__main__":
    main()
