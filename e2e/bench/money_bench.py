"""CPU time of generated formulas on money, relative to the fastest of the earlier releases that computes them exactly."""
import argparse
import contextlib
import functools
import os
import pathlib
import random
import statistics
import sys
from typing import Any

import pymysql
from functions_bench import cost, cpu_of_descendants

# isort: split
from engine_fixture import BUILD
from interfaces import Release
from money_generator import Generator, ledger
from releases import release

RELEASES = ["375d6c57", "8a75aafb"]
LIMIT, SHOWN = 1.3, 10


def measure(engines: list[Release], cursors: list[Any], formula: str, rounds: int) -> list[float]:
    """Each release's least time in ms. It is infinite if the release fails, or returns another type than the first, such as DOUBLE."""
    times, types = [float("inf")] * len(engines), [None] * len(engines)
    for _ in range(rounds):
        for i, (engine, cursor) in enumerate(zip(engines, cursors, strict=True)):
            if i and float("inf") > times[i] > 2 * times[0]:  # too slow to decide the limit
                continue
            clock = functools.partial(cpu_of_descendants, engine.processes["be0"].popen.pid)
            with contextlib.suppress(pymysql.MySQLError):
                times[i] = min(times[i], cost(cursor, f"SELECT g, sum(v) FROM (SELECT g, {formula} AS v FROM ledger) s GROUP BY g", clock))
                types[i] = cursor.description[1][1]
    return [ms if kind == types[0] else float("inf") for ms, kind in zip(times, types, strict=True)]


def report(results: dict[str, list[float]], args: argparse.Namespace) -> str:
    ratios = {formula: new / min(old) for formula, (new, *old) in results.items() if min(old) < float("inf")}
    lines = ["# Formulas on money",
             f"The executor's CPU time for a grouped sum of each of {len(ratios)} generated formulas over {args.rows:,} rows on one BE: "
             f"the least of {args.rounds} interleaved runs, without caches of results. The ratio is to the faster earlier release; "
             "`inf` means that a release fails or returns another type, such as DOUBLE.",
             f"The median ratio is {statistics.median(ratios.values()):.2f}, and {sum(r > LIMIT for r in ratios.values())} exceed {LIMIT}.",
             "", f"| Formula | Ratio | ms | {' | '.join(RELEASES)} |", "|---" * (3 + len(RELEASES)) + "|"]
    for formula in sorted(ratios, key=lambda f: -ratios[f])[:SHOWN]:
        lines.append(f"| `{formula}` | {ratios[formula]:.2f} | {' | '.join(f'{ms:.0f}' for ms in results[formula])} |")
    return "\n".join(lines) + "\n"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--out", type=argparse.FileType("w"), default=sys.stdout)
    parser.add_argument("--rows", type=int, default=1000000)
    parser.add_argument("--formulas", type=int, default=200)
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--programs", type=pathlib.Path, nargs=len(RELEASES), help=f"optimized builds of {RELEASES}; default: build them")
    args = parser.parse_args()
    os.environ["ROOST_OPTIMIZED"] = "1"
    make = Generator(random.Random(1))
    with contextlib.ExitStack() as stack:
        engines = [stack.enter_context(Release(folder)) for folder in [BUILD, *(args.programs or map(release, RELEASES))]]
        cursors = [stack.enter_context(engine.connect(autocommit=True)).cursor() for engine in engines]
        for cursor in cursors:
            for sql in "CREATE DATABASE d", "USE d", ledger(args.rows), "SET enable_query_cache = false, roost_enable_result_cache = false":
                cursor.execute(sql)
        formulas = dict.fromkeys(make.rows().sql for _ in range(args.formulas))
        args.out.write(report({formula: measure(engines, cursors, formula, args.rounds) for formula in formulas}, args))


if __name__ == "__main__":
    main()
