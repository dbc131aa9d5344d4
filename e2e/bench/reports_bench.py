"""CPU time of generated star reports in the spellings of BI tools, beside DuckDB and beside Roost without aggregation in the scan."""
import argparse
import os
import pathlib
import random
import statistics
import time

from functions_bench import cpu_of_descendants

# isort: split
from faults_fixture import Faulty
from report_generator import TIMES, Report, report, tables
from scan_fixture import LOCAL, USED, Both


def roost_seconds(both: Both, sql: str, rows: int) -> float:
    both.cursor.execute(f"SET roost_scan_aggregation_rows = {rows}")
    before = cpu_of_descendants(os.getpid())
    both.cursor.execute(sql)
    return cpu_of_descendants(os.getpid()) - before


def measure(both: Both, one: Report) -> tuple[float, float, str]:
    """Relative to DuckDB and to the ordinary path, and the path. Each text runs once, so its lookups and its plan are seldom cached."""
    on, off = roost_seconds(both, one.roost, 200_000), roost_seconds(both, one.roost, 0)
    before = time.process_time()
    both.duck.execute(f"CREATE OR REPLACE TEMPORARY TABLE result AS {one.duckdb}")
    duckdb = time.process_time() - before
    both.cursor.execute("SET roost_scan_aggregation_rows = DEFAULT")
    return on / duckdb, on / off, both.path(one.roost)


def summary(ratios: list[float]) -> str:
    return f"{statistics.geometric_mean(ratios):.2f} | {statistics.quantiles(ratios, n=20, method='inclusive')[-1]:.2f} | {max(ratios):.2f}"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rows", type=int, default=4_000_000)
    parser.add_argument("--reports", type=int, default=200)
    parser.add_argument("--out", type=pathlib.Path)
    args = parser.parse_args()
    chance, tools, results = random.Random(1), list(TIMES), []
    with Faulty(be=1, s3=False, worker_conf="mem_limit = 2G") as engine:
        both = Both(engine, "reports")
        both.cursor.execute("SET enable_query_cache = false, roost_scan_summaries = off, time_zone = 'UTC'")
        for name, select in tables(args.rows).items():
            both.create(name, select, properties=LOCAL)
            both.cursor.execute(f"ANALYZE TABLE {name}")
        both.cursor.execute("SELECT store, channel, max(ts), sum(product + customer + units + amount + weight + cost) "
                            "FROM sales GROUP BY 1, 2")
        for i in range(args.reports):
            one = report(chance, tools[i % len(tools)])
            results.append(measure(both, one))
            print("{:.2f} {:.2f} {}".format(*results[-1]), one.roost, flush=True)
    text = f"""# Reports from BI tools
{args.reports} generated reports in the spellings of {", ".join(tools)} over {args.rows:,} rows, on one BE, with warm
pages and without result caches. {sum(r[2] == USED for r in results)} were aggregated in the scan. DuckDB has its tables in memory.

| CPU time relative to | Geometric mean | 95th percentile | Worst |
|---|---|---|---|
| DuckDB | {summary([r[0] for r in results])} |
| `roost_scan_aggregation_rows = 0` | {summary([r[1] for r in results])} |
"""
    print(text)
    if args.out:
        args.out.write_text(text)


if __name__ == "__main__":
    main()
