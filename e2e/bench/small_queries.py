#!/usr/bin/env python3
"""Compares the CPU time of small queries between two build directories, in interleaved batches.

Each figure is the median over the batches, for an FE, two BEs and their executors together. The result cache is off.
"""
import argparse
import contextlib
import pathlib
import statistics
import sys
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "tests/support"))

import engine_fixture
from lookups_bench import cpu

ROWS = 20000
BATCH = 10
WARM_ROUNDS = 2
JOIN = "SELECT name, sum(amount) FROM facts JOIN accounts USING (account) WHERE k > {k} GROUP BY 1 ORDER BY 2 DESC LIMIT 5"
QUERIES = {"constant": "SELECT concat(@@sql_mode, ',{k}')",
           "lookup": "SELECT amount FROM facts WHERE k = {k}",
           "aggregate": "SELECT count(*), sum(amount) FROM facts WHERE k > {k}",
           "join": JOIN,
           "repeated join": JOIN.format(k=7),
           "first run": "SELECT max(amount) AS c{k} FROM facts WHERE account = 3"}


def start(stack: contextlib.ExitStack, build: pathlib.Path) -> tuple[engine_fixture.Client, list[int]]:
    engine_fixture.BUILD = build.resolve()
    e = stack.enter_context(engine_fixture.Engine(be=2))
    e.sql("CREATE DATABASE d")
    link = stack.enter_context(e.connect(database="d", autocommit=True, init_command="SET roost_enable_result_cache = false"))
    link.query("CREATE TABLE facts (k BIGINT NOT NULL, account INT, amount DECIMAL(18, 2)) PRIMARY KEY (k) "
               "DISTRIBUTED BY HASH(k) BUCKETS 4 PROPERTIES ('replication_num' = '1')")
    link.query(f"INSERT INTO facts SELECT range, range % 50, range / 4 FROM range({ROWS})")
    link.query("CREATE TABLE accounts AS SELECT CAST(range AS INT) AS account, concat('a', range) AS name FROM range(50)")
    return link, [process.popen.pid for process in e.processes.values()]


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("old", type=pathlib.Path)
    parser.add_argument("new", type=pathlib.Path)
    parser.add_argument("--seconds", type=float, default=30)
    options = parser.parse_args()
    samples: dict[str, list[list[float]]] = {name: [[], []] for name in QUERIES}
    with contextlib.ExitStack() as stack:
        sides = [start(stack, build) for build in (options.old, options.new)]
        end, rounds = time.monotonic() + options.seconds, 0
        while rounds <= WARM_ROUNDS or time.monotonic() < end:
            for name, query in QUERIES.items():
                for side in (rounds % 2, 1 - rounds % 2):
                    link, pids = sides[side]
                    before = sum(map(cpu, pids))
                    for k in range(rounds * BATCH, (rounds + 1) * BATCH):
                        link.query(query.format(k=k))
                    if rounds >= WARM_ROUNDS:
                        samples[name][side].append((sum(map(cpu, pids)) - before) / BATCH)
            rounds += 1
    print(f"{rounds - WARM_ROUNDS} batches of {BATCH}\n\n| Query | Old, µs | New, µs | New / old |\n|---|---|---|---|")
    for name, (old, new) in samples.items():
        ratio = statistics.median(b / a for a, b in zip(old, new, strict=True))
        print(f"| {name} | {statistics.median(old):.0f} | {statistics.median(new):.0f} | {ratio:.2f} |")


if __name__ == "__main__":
    main()
