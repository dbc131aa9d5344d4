"""A month-end close on the ledger: statements that build and correct tables, and what their delete vectors and compaction cost."""
import argparse
import contextlib
import os
import pathlib
import re
import shutil
import statistics
import time
from collections.abc import Callable, Iterator
from typing import Any, NamedTuple

import catalog_bench
import duckdb
import tpc_data
import tpc_engine
import workloads

# isort: split
from engine_fixture import Engine
from faults_fixture import Faulty, minio

SHARED = "PROPERTIES ('storage_volume' = 'builtin_storage_volume')"
STORAGE = {"local": ("local, one BE", "", 0), "shared": ("shared-data, two CNs", SHARED, 2)}
KEY = ("posting_date", "document_id", "line_no")
YEAR = "posting_date >= '2025-01-01'"
REPORTS = ("trial", "filter", "star", "convert", "pivot", "rollup")


class Step(NamedTuple):
    rows: str  # the query that makes the table `result`
    keyed: bool = False
    changes: tuple[str, ...] = ()  # if there are any, only they are timed
    check: str = "count(*)"


def lines_since(day: str) -> str:
    return f"SELECT * FROM journal WHERE posting_date >= '{day}'"


def correction(verb: str, day: str, entity: int) -> str:
    return f"{verb} WHERE entity_code = 'E{entity:03}' AND posting_date = '2025-{day}'"


COLUMNS = (*KEY, "entity_code", "account_code", "cost_center_code", "currency", "vendor_id", "source", "amount", "memo")
STEPS = {
    "stage": Step("SELECT posting_date, upper(document_id) AS document, line_no, entity_code, account_code, coalesce(vendor_id, '-') AS "
                  f"vendor, CAST(amount AS DECIMAL(18, 2)) AS amount, trim(memo) AS memo FROM journal WHERE {YEAR}"),
    "widen": Step("SELECT posting_date, document_id, line_no, region, department, report_line, amount, CAST(amount * rate AS "
                  "DECIMAL(28, 4)) AS converted FROM journal JOIN entity USING (entity_code) JOIN cost_center USING (cost_center_code) "
                  f"JOIN account USING (account_code) JOIN fx ON rate_date = posting_date AND fx.currency = journal.currency WHERE {YEAR}",
                  check="count(*), sum(converted)"),
    "balances": Step("SELECT date_trunc('month', posting_date) AS posting_month, entity_code, account_code, currency, "
                     "sum(amount) AS total, count(*) AS postings FROM journal GROUP BY 1, 2, 3, 4"),
    "running": Step(f"SELECT {', '.join(KEY)}, account_code, sum(amount) OVER (PARTITION BY account_code ORDER BY {', '.join(KEY)}) "
                    f"AS balance FROM journal WHERE {YEAR}", check="count(*), max(balance)"),
    "latest": Step("SELECT vendor_id, posting_date, document_id, amount FROM (SELECT *, row_number() OVER (PARTITION BY vendor_id ORDER BY "
                   "posting_date DESC, document_id, line_no) AS age FROM journal WHERE vendor_id IS NOT NULL) ranked WHERE age = 1"),
    "unbalanced": Step("SELECT document_id, sum(amount) AS excess FROM journal GROUP BY 1 HAVING sum(amount) > 300000"),
    "reconcile": Step("WITH booked AS (SELECT document_id, amount FROM journal WHERE line_no = 0), paid AS (SELECT document_id, amount "
                      "FROM journal WHERE line_no = 1 AND currency <> 'C07') SELECT coalesce(b.document_id, p.document_id) AS document, "
                      "b.amount AS debit, p.amount AS credit FROM booked b FULL JOIN paid p ON b.document_id = p.document_id "
                      "WHERE p.amount IS NULL OR abs(b.amount - p.amount) > 150000"),
    "keyed": Step(lines_since("2025-07-01"), keyed=True),
    "merge": Step(lines_since("2025-01-01"), True, (
        f"MERGE INTO result r USING ({lines_since('2024-12-01')} AND source = 'AP' AND line_no = 2) n "
        f"ON {' AND '.join(f'r.{c} = n.{c}' for c in KEY)} WHEN MATCHED THEN UPDATE SET amount = n.amount + 1 "
        f"WHEN NOT MATCHED THEN INSERT VALUES ({', '.join(f'n.{c}' for c in COLUMNS)})",), "count(*), sum(amount)"),
    "reclassify": Step(lines_since("2025-01-01"), True, (
        "UPDATE result SET source = 'ADJ' FROM cost_center c WHERE c.cost_center_code = result.cost_center_code "
        "AND c.division = 'Division 3'",), "count(CASE WHEN source = 'ADJ' THEN 1 END)"),
    "reverse": Step(lines_since("2025-01-01"), False, ("DELETE FROM result WHERE source = 'GL' AND entity_code = 'E017'",)),
    "corrections": Step(lines_since("2025-10-01"), True, (
        *(correction(f"UPDATE result SET amount = {n}", day, n) for n, day in enumerate(("10-02", "10-03", "11-04"), 1)),
        *(correction("DELETE FROM result", day, n) for n, day in enumerate(("11-05", "12-06"), 4))), "count(*), sum(amount)"),
}


def seconds(run: Callable[[str], object], *statements: str) -> float:
    began = time.perf_counter()
    for statement in statements:
        run(statement)
    return time.perf_counter() - began


def run_step(cursor: Any, step: Step, create: list[str]) -> tuple[float, tuple]:
    cursor.execute("DROP TABLE IF EXISTS result")
    took = seconds(cursor.execute, *create)
    took = seconds(cursor.execute, *step.changes) if step.changes else took
    cursor.execute(f"SELECT {step.check} FROM result")
    return took, tuple(cursor.fetchall()[0])


def await_idle(engine: Any) -> None:
    """Background work, such as statistics, would slow down whatever is timed next."""
    def is_idle() -> bool:
        before = engine.cpu_seconds()
        time.sleep(0.3)
        return engine.cpu_seconds() - before < 0.03
    engine.wait("the end of background work", is_idle)


def close(engine: Any, cursor: Any, storage: str, args: argparse.Namespace) -> Iterator[tuple[str, float, float]]:
    """Each step's time, and its ratio to DuckDB's. A table that DuckDB changes has no index, which would slow it down."""
    path = engine.folder / "peer.duckdb"
    shutil.copy(engine.suite.native, path)
    with duckdb.connect(path, config={"threads": 2}) as peer:
        for name in args.steps:
            step, ours, theirs = STEPS[name], [], []
            key = f"PRIMARY KEY ({', '.join(KEY)})"
            layout = f"{key} DISTRIBUTED BY HASH(document_id)" * step.keyed
            index = [f"ALTER TABLE result ADD {key}"] * (step.keyed and not step.changes)
            for _ in range(args.runs):
                took, answer = run_step(cursor, step, [f"CREATE TABLE result {layout} {storage} AS {step.rows}"])
                cursor.execute("DROP TABLE result FORCE")
                await_idle(engine)
                peer_took, expected = run_step(peer, step, [f"CREATE TABLE result AS {step.rows}", *index])
                assert answer == expected, (name, answer, expected)
                ours.append(took)
                theirs.append(peer_took)
            yield name, statistics.median(ours), statistics.median(ours) / statistics.median(theirs)


def reports(cursor: Any, storage: str) -> float:
    """Warm reports on a year of postings, of which 5% are deleted, relative to the same table without deletes."""
    cursor.execute("SET roost_enable_result_cache = false")
    for table in ("whole", "thinned"):
        cursor.execute(f"CREATE TABLE {table} {storage} AS {lines_since('2025-01-01')}")
    cursor.execute("DELETE FROM thinned WHERE abs(CAST(amount * 100 AS BIGINT)) % 20 = 0")
    times: dict[tuple[str, str], list[float]] = {}
    for _ in range(12):
        for name in REPORTS:
            for table in ("whole", "thinned"):
                sql = re.sub(r"\bjournal\b", table, workloads.queries("ledger")[name]).replace("2024-", "2025-")
                times.setdefault((name, table), []).append(seconds(cursor.execute, sql))
    return statistics.geometric_mean(statistics.median(times[name, "thinned"][5:]) / statistics.median(times[name, "whole"][5:])
                                     for name in REPORTS)


def ledger(args: argparse.Namespace) -> Iterator[str]:
    columns = {}
    for title, storage, cn in (STORAGE[name] for name in args.storage):
        with tpc_engine.loaded(args.suite, 1, cn) as engine, contextlib.closing(engine.connect(database="ledger", autocommit=True)) as con:
            cursor, column, ratios = con.cursor(), {}, []
            await_idle(engine)
            cursor.execute("ANALYZE TABLE journal")  # or it would run during the first steps
            for name, took, ratio in close(engine, cursor, storage, args):
                column[f"`{name}`"] = f"{ratio:.2f} ({took * 1000:,.0f} ms)"
                ratios.append(ratio)
                print(name, column[f"`{name}`"], flush=True)
            column["geometric mean"] = f"{statistics.geometric_mean(ratios):.2f}"
            if args.reports:
                column["reports with 5% of the rows deleted, relative to none"] = f"{reports(cursor, storage):.2f}"
            columns[title] = column
    yield from [f"| time relative to DuckDB | {' | '.join(columns)} |", "|---" * len(columns) + "|---|"]
    yield from (f"| {row} | {' | '.join(c[row] for c in columns.values())} |" for row in column)


def logged(engine: Engine, table: str, what: str) -> int:
    return sum(f"table=d.{table} " in line and what in line for line in engine.processes["fe"].log.read_text().splitlines())


def lookup(_args: argparse.Namespace) -> Iterator[str]:
    sizes = {"small": 300_000, "large": 3_000_000}
    times: dict[str, list[float]] = {table: [] for table in sizes}
    with Faulty(be=0, cn=1) as engine:
        engine.sql("CREATE DATABASE d")
        for table, rows in sizes.items():
            engine.sql(f"CREATE TABLE d.{table} (k BIGINT NOT NULL, v BIGINT) PRIMARY KEY (k) {SHARED}")
            for step in (1, 100):
                engine.sql(f"INSERT INTO d.{table} SELECT g, g * {step} FROM TABLE(generate_series(0, {rows}, {step})) AS s(g)")
        engine.wait("stored delete vectors", lambda: all(logged(engine, table, "stored delete vectors") for table in sizes))
        for run in range(5):
            for table, took in times.items():
                engine.kill("cn0")
                shutil.rmtree(engine.folder / "cn0/datacache")
                engine.back("cn0")
                engine.wait("the CN", lambda: engine.sql("SELECT count(*) FROM TABLE(generate_series(1, 2))"))
                took.append(seconds(engine.sql, f"SELECT v FROM d.{table} WHERE k = {200_000 + run}"))
    small, large = (statistics.median(took) for took in times.values())
    yield (f"A CN with an empty cache looks up a key among 3 million rows in {large * 1000:.0f} ms, which is {large / small:.2f} times as "
           "long as among 300,000. Both tables have had 1% of their rows replaced, and have stored delete vectors (medians of five).")


def jobs(_args: argparse.Namespace) -> Iterator[str]:
    buckets, sizes = 64, {"small": 10, "large": 3125}
    times: dict[str, list[float]] = {table: [] for table in sizes}
    with Engine(be=1) as engine:
        clock = ~engine.processes["fe"].popen.pid << 3 | 2  # clock_getcpuclockid(3)
        engine.sql("CREATE DATABASE d")
        for table, partitions in sizes.items():
            engine.sql(f"CREATE TABLE d.{table} (p INT NOT NULL, k INT) PARTITION BY (p) DISTRIBUTED BY HASH(k) BUCKETS {buckets}")
            for first in range(0, partitions, 625):
                catalog_bench.commit(engine, table, range(first, min(partitions, first + 625)))
        for run in range(1, 4):
            for table, took in times.items():
                for _ in range(10):
                    engine.sql(f"INSERT INTO d.{table} SELECT {-run}, g FROM TABLE(generate_series(1, 2000)) AS s(g)")
                began, before = time.clock_gettime(clock), logged(engine, table, " compacted")
                engine.wait("compaction", lambda table=table, run=run: logged(engine, table, " compacted") >= run * buckets)
                took.append((time.clock_gettime(clock) - began) / max(1, run * buckets - before))
    small, large = (statistics.median(took) for took in times.values())
    yield (f"A compaction job takes {large * 1000:.1f} ms of the FE's CPU time in a table of 200,000 files, which is {large / small:.2f} "
           "times as much as with 640. The older files exist only in the catalog (medians of three rounds of 64 jobs).")


def main() -> None:
    parts = {part.__name__: part for part in (ledger, lookup, jobs)}
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--out", type=pathlib.Path, default=pathlib.Path("/dev/stdout"))
    parser.add_argument("--only", choices=parts, nargs="+", default=parts)
    parser.add_argument("--steps", choices=STEPS, nargs="+", default=STEPS)
    parser.add_argument("--storage", choices=STORAGE, nargs="+", default=STORAGE)
    parser.add_argument("--no-reports", dest="reports", action="store_false")
    parser.add_argument("--scale", default="1")
    parser.add_argument("--runs", type=int, default=2)
    args = parser.parse_args()
    args.suite = tpc_data.Suite("ledger", args.scale)
    if "ledger" in args.only:
        args.suite.prepare()
    if not tpc_engine.RUN:
        minio()  # its build needs the network
    tpc_engine.enter_namespace()
    lines = ["# Changes", "",
             (f"`make bench PART=changes`, {os.cpu_count()} cores for all nodes and MinIO. {__doc__} The "
              f"journal has {workloads.ROWS['ledger'] * float(args.scale):,.0f} rows. DuckDB runs each step on its own file, in turn "
              f"with Roost, and the results are compared. Runs of each step: {args.runs}. A change is the first statement on its table.")]
    for name in args.only:
        result = list(parts[name](args))
        print(*result, sep="\n", flush=True)
        lines += ["", *result]
    args.out.write_text("\n".join(lines) + "\n", encoding="utf-8")


if __name__ == "__main__":
    main()
