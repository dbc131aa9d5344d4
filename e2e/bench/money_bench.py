"""CPU time of generated formulas on money, relative to the fastest of the earlier releases that computes them exactly."""
import argparse
import contextlib
import dataclasses
import functools
import os
import pathlib
import random
import statistics
import sys
import time
from typing import Any

import pymysql
from functions_bench import cost, cpu_of_descendants

# isort: split
from engine_fixture import BUILD
from interfaces import Release
from money_generator import COLUMNS, Generator, ledger
from releases import release

RELEASES = ["375d6c57", "8a75aafb"]
LIMIT = 1.3
REPEATED_ABOVE = [1.2, 0.7, *[1.1] * 6]  # the ratios that each further round measures again


@dataclasses.dataclass
class Timing:
    formula: str
    ms: list[float]  # each release's least; infinite if it fails, or returns another type than the first, such as DOUBLE
    rounds: int = 0

    def ratio(self) -> float:
        return self.ms[0] / min(self.ms[1:])


def measure(engines: list[Release], cursors: list[Any], timing: Timing) -> None:
    """One more round. It omits releases that are too slow to decide the limit."""
    sql = f"SELECT g, sum(v) FROM (SELECT g, {timing.formula} AS v FROM ledger) s GROUP BY g"
    for i, (engine, cursor) in enumerate(zip(engines, cursors, strict=True)):
        if i and timing.rounds and timing.ms[i] > 2 * min(timing.ms):
            continue
        with contextlib.suppress(*[pymysql.MySQLError] * (i > 0)):
            ms = cost(cursor, sql, functools.partial(cpu_of_descendants, engine.processes["be0"].popen.pid))
            if cursor.description[1][1] == cursors[0].description[1][1]:
                timing.ms[i] = min(timing.ms[i], ms)
    timing.rounds += 1


def table(timings: list[Timing]) -> list[str]:
    return ["", f"| Formula | Ratio | ms | {' | '.join(RELEASES)} |", "|---" * (3 + len(RELEASES)) + "|",
            *(f"| `{t.formula}` | {t.ratio():.2f} | {' | '.join(f'{ms:.1f}' for ms in t.ms).replace('inf', '–')} |" for t in timings)]


def report(timings: list[Timing], rows: int) -> str:
    timings = sorted((t for t in timings if t.ratio()), key=Timing.ratio, reverse=True)
    ratios = [t.ratio() for t in timings]
    lines = ["# Formulas on money",
             f"`make bench PART=money`. The executor's CPU time for grouped sums of {len(ratios)} generated formulas over {rows:,} rows, "
             "relative to the faster earlier release that returns the same type. Each time is the least of interleaved runs.",
             f"The median is {statistics.median(ratios):.2f} and the worst {ratios[0]:.2f}; "
             f"{sum(r > LIMIT for r in ratios)} exceed {LIMIT}.", "<details>", *table(timings), "</details>"]
    return "\n".join(lines) + "\n"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--out", type=argparse.FileType("w"), default=sys.stdout)
    parser.add_argument("--rows", type=int, default=1000000)
    parser.add_argument("--formulas", type=int, default=200)
    parser.add_argument("--seconds", type=int, default=600, help="after which no formula is measured again")
    parser.add_argument("--programs", type=pathlib.Path, nargs=len(RELEASES), help=f"optimized builds of {RELEASES}; default: build them")
    args = parser.parse_args()
    os.environ["ROOST_OPTIMIZED"] = "1"
    deadline = time.monotonic() + args.seconds
    make = Generator(random.Random(1))
    with contextlib.ExitStack() as stack:
        engines = [stack.enter_context(Release(folder)) for folder in [BUILD, *(args.programs or map(release, RELEASES))]]
        cursors = [stack.enter_context(engine.connect(autocommit=True)).cursor() for engine in engines]
        for cursor in cursors:
            for sql in "CREATE DATABASE d", "USE d", ledger(args.rows), "SET enable_query_cache = false, roost_enable_result_cache = false":
                cursor.execute(sql)
            if cursor.execute("SHOW VARIABLES LIKE 'roost_scan_summaries'"):  # earlier releases have none
                cursor.execute("SET roost_scan_summaries = off")
            cursor.execute(f"SELECT g, currency, {', '.join(f'sum({name})' for name in COLUMNS)} FROM ledger GROUP BY 1, 2")  # warms up
        formulas = dict.fromkeys(make.rows().sql for _ in range(args.formulas))
        timings = [Timing(formula, [float("inf")] * len(engines)) for formula in formulas]
        for timing in timings:
            measure(engines, cursors, timing)
        # The rounds of a formula lie apart, so that one disturbance cannot affect them all.
        for least in REPEATED_ABOVE:
            for timing in sorted(timings, key=Timing.ratio, reverse=True):
                if timing.ratio() > least and time.monotonic() < deadline:
                    measure(engines, cursors, timing)
        args.out.write(report(timings, args.rows))


if __name__ == "__main__":
    main()
