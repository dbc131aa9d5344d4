"""A suite's queries on one BE of an earlier release and of this tree, interleaved. The report goes to build/bench/compare-SUITE.md.

    build/venv/bin/python e2e/bench/compare_builds.py clickbench "$(ROOST_OPTIMIZED=1 e2e/tools/old-release COMMIT)"

Each build loads its own tables. tpc.py checks the results.
"""
import argparse
import contextlib
import itertools
import pathlib
import statistics
from collections.abc import Iterator

import scan_bench
import tpc_data
import tpc_engine
import tpc_literals

# isort: split
import engine_fixture


def start(stack: contextlib.ExitStack, suite: tpc_data.Suite, position: int, build: pathlib.Path) -> scan_bench.Engine:
    engine_fixture.BUILD = build.resolve()
    engine = scan_bench.Engine(tpc_data.STORE / "run" / tpc_engine.RUN / str(position), position, "4G")
    engine.suite, engine.want["cn"] = suite, 0
    stack.enter_context(engine).load()
    engine.sql("SET GLOBAL enable_query_cache = false")
    if engine.sql("SHOW VARIABLES LIKE 'roost_scan_summaries'"):  # earlier releases have none
        engine.sql("SET GLOBAL roost_scan_summaries = 'off'")
    for table in suite.tables():
        engine.sql(f"ANALYZE TABLE {suite.name}.{table}")
    return engine


def report(names: list[str], old: scan_bench.Subject, new: scan_bench.Subject) -> Iterator[str]:
    for cpu, title in enumerate(("Time", "CPU time")):
        before, after = (subject.medians("warm", bool(cpu)) for subject in (old, new))
        ratios = [b / a for a, b in zip(before, after, strict=True)]
        yield f"{title} relative to {old.name}: geometric mean {statistics.geometric_mean(ratios):.2f}, sum {sum(after) / sum(before):.2f}."
        yield f"\n| Query | {old.name}, ms | {new.name}, ms | Ratio |\n|---|---|---|---|"
        for ratio, name, a, b in sorted(zip(ratios, names, before, after, strict=True), reverse=True):
            yield f"| {name} | {1000 * a:.1f} | {1000 * b:.1f} | {ratio:.2f} |"
        yield ""


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("suite")
    parser.add_argument("old", type=pathlib.Path, help="a directory of optimized programs")
    parser.add_argument("queries", nargs="*")
    parser.add_argument("--scale", default="1")
    parser.add_argument("--rounds", type=int, default=3, help="after one that is not counted")
    args = parser.parse_args()
    suite = tpc_data.Suite(args.suite, args.scale)
    tpc_engine.enter_with(suite)
    queries, builds = suite.queries(), (args.old, engine_fixture.BUILD)
    names = args.queries or list(queries)
    with contextlib.ExitStack() as stack:
        engines = [start(stack, suite, position, build) for position, build in enumerate(builds)]
        subjects = [scan_bench.Subject(scan_bench.version_of(build), engine.client().cursor(), "", engine.cpu_seconds)
                    for build, engine in zip(builds, engines, strict=True)]
        for number in range(1 + args.rounds):
            if number < 2:
                scan_bench.await_idle(engines)
            for name, subject in itertools.product(names, subjects[::-1] if number % 2 else subjects):
                subject.run("warm" if number else "first", name, tpc_literals.vary(queries[name], number).replace("\\", "\\\\"))
    out = engine_fixture.REPO / f"build/bench/compare-{suite.name}.md"
    out.parent.mkdir(exist_ok=True)
    out.write_text(text := "\n".join(report(names, *subjects)))
    print(text)


if __name__ == "__main__":
    main()
