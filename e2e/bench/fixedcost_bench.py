"""What a report costs apart from its rows: the month end's reports on a small Iceberg table, and the same rows in daily files."""
import argparse
import collections
import contextlib
import os
import pathlib
import re
import statistics
from typing import Any

import duckdb

import monthend_bench
import scan_bench
import ssb_oracle
import tpc_engine

# isort: split
import engine_fixture

ROWS, MORE_FILES, BATCH = 400_000, 1096 - 36, 10
SIMPLE = "SELECT source, sum(amount) FROM lake.d.{} WHERE entity_code = 'E{:03}' GROUP BY 1 ORDER BY 1"


def generate(folder: pathlib.Path) -> None:
    scan_bench.generate(ROWS, folder)
    with scan_bench.preparing(folder, 0) as engine:
        engine.add_catalog("lake", engine.store_port())
        for unit in "month", "day":
            engine.sql(f"CREATE TABLE lake.d.by_{unit} PARTITION BY {unit}(posting_date) AS SELECT * FROM lake.d.iceberg")


class Subject:
    def __init__(self, build: pathlib.Path, engine: scan_bench.Engine) -> None:
        self.build, self.engine = build, engine
        self.cursor = engine.connect(database="ledger", autocommit=True).cursor()
        self.cursor.execute("SET roost_enable_result_cache = false")
        self.ms: dict[str, list[float]] = collections.defaultdict(list)

    def run(self, work: str, statements: list[str]) -> list[Any]:
        before, fe_before, rows = self.engine.cpu_seconds(), self.engine.node_seconds("fe"), []
        for sql in statements:
            self.cursor.execute(sql)
            rows.append(list(self.cursor.fetchall()))
        self.ms[f"{work} on the FE"].append(1000 * (self.engine.node_seconds("fe") - fe_before) / len(statements))
        self.ms[work].append(1000 * (self.engine.cpu_seconds() - before) / len(statements))
        return rows

    def row(self) -> str:
        ms = {work: statistics.median(rounds[scan_bench.WARMING_ROUNDS:]) for work, rounds in self.ms.items()}
        file_us = 1000 * (ms["by_day"] - ms["by_month"]) / MORE_FILES
        figures = ms["mix"], ms["mix on the FE"], ms["new on the FE"], ms["by_month"], file_us
        return f"| {scan_bench.version_of(self.build)} | {' | '.join(f'{figure:.2f}' for figure in figures)} |\n"


def as_new_report(sql: str, number: int) -> str:
    """A constant column gives the report a text and a logical plan that no cache has."""
    return re.sub(r"(?m)^(SELECT .*?)\sFROM ", rf"\1, {number} AS edition FROM ", sql, count=1)


def measure(subjects: list[Subject], users: monthend_bench.Users, rounds: int) -> None:
    for number in range(scan_bench.WARMING_ROUNDS + rounds):
        work = {table: [SIMPLE.format(table, 199 - BATCH * number - k) for k in range(BATCH)] for table in ("by_month", "by_day")}
        work["mix"] = [sql.format(journal="lake.d.by_month") for _, sql in users.draw("narrow", 1)]
        work["new"] = [as_new_report(sql.format(journal="lake.d.by_month"), 100 * number + k)
                       for k, (_, sql) in enumerate(users.draw("narrow", 1))]
        for name, statements in work.items():
            results = [subject.run(name, statements) for subject in (subjects[::-1] if number % 2 else subjects)]
            for sql, first, last in zip(statements, results[0], results[-1], strict=True):
                assert not ssb_oracle.difference(first, last), sql
        if number == scan_bench.WARMING_ROUNDS - 1:
            scan_bench.await_idle([subject.engine for subject in subjects])


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--builds", nargs="+", type=lambda path: pathlib.Path(path).resolve(), default=[engine_fixture.BUILD])
    parser.add_argument("--rounds", type=int, default=9, choices=range(1, 19))
    parser.add_argument("--out", required=True, type=pathlib.Path)
    parser.set_defaults(memory="4G", latency=[0], reload=False)
    args = parser.parse_args()
    os.environ["AWS_EC2_METADATA_DISABLED"] = "true"
    scan_bench.minio()
    tpc_engine.enter_namespace()
    data, subjects = scan_bench.kept("fixedcost", generate), []
    with contextlib.ExitStack() as stack:
        users = monthend_bench.Users(stack.enter_context(duckdb.connect(data / "native.duckdb", read_only=True)))
        for position, build in enumerate(args.builds):
            engine_fixture.BUILD = build
            subjects.append(Subject(build, stack.enter_context(scan_bench.started(args, data, position, "iceberg", 0))))
        measure(subjects, users, args.rounds)
    rows = "".join(subject.row() for subject in subjects)
    print(rows)
    args.out.write_text(f"""# The fixed cost of a report
`make bench PART=fixedcost`. CPU time of the FE, one BE and one CN for reports with new literals on {ROWS:,} rows in 36 Iceberg files:
medians of {args.rounds} interleaved rounds. The cost of a file follows from the simple report on the same rows in 1,096 files.
A new report is one of the mix with a text that no cache has. The FE's time includes its `roost-duck`. The result cache is off.

| Release | Month-end mix, ms | The FE's part, ms | The FE's part of a new report, ms | Sum for one entity, ms | Each file, µs |
|---|---|---|---|---|---|
{rows}""")


if __name__ == "__main__":
    main()
