"""The CPU time of the steps of a month-end close, other than its recurring reports, relative to DuckDB's."""
import argparse
import contextlib
import datetime
import decimal
import functools
import itertools
import os
import pathlib
import statistics
import time
from collections.abc import Callable, Iterator
from typing import Any, NamedTuple

import close_clients
import duckdb
import pyarrow as pa
import pyarrow.fs
import scan_data
import tpc_engine
import workloads
from close_steps import COLUMNS, KEY, LAST_LINES, QUARTER_LINES, STEPS, Change, Correction, Export, Posting, Question, Step, Write
from functions_bench import cpu_of_descendants

# isort: split
from engine_fixture import free_ports
from faults_fixture import Faulty, minio
from lake_fixture import parquet

LOCAL, ICEBERG = "local", "Iceberg"
DIMENSIONS = ("account", "cost_center", "entity", "fx")
IDLE_SHARE, INTERVAL_SECONDS = 0.05, 0.21
IDLE_INTERVALS = 5  # A worker starts to warm its caches after a second without queries.
MOST_INTERVALS = 240
SMALL_BATCH_ROWS = 100


class Run(NamedTuple):
    """A prepared run of a step. Only the first two functions are timed; the others return the rows to compare."""
    roost: Callable[[], object]
    duckdb: Callable[[], object]
    actual: Callable[[], pa.Table]
    expected: Callable[[], pa.Table]


class Cost(NamedTuple):
    roost: float
    duckdb: float


def arrow_table(rows: list[tuple]) -> pa.Table:
    return pa.table({f"c{position}": values for position, values in enumerate(zip(*rows, strict=True))})


class Close:
    """Both engines with the ledger. The journal is in Iceberg, and the dimensions are on the BE."""

    def __init__(self, stack: contextlib.ExitStack, engine: Any) -> None:
        self.engine, self.serial = engine, itertools.count()
        self.duck = stack.enter_context(duckdb.connect(engine.folder / "peer.duckdb"))
        endpoint = engine.conf("fe")["aws_s3_endpoint"]
        self.store_port = int(endpoint.rpartition(":")[2])
        self.store = pyarrow.fs.S3FileSystem(endpoint_override=endpoint, region="us-east-1", access_key=scan_data.KEY,
                                             secret_key=scan_data.KEY)
        access = {"endpoint": endpoint, "region": "us-east-1", "access_key": scan_data.KEY, "secret_key": scan_data.KEY,
                  "enable_path_style_access": "true"}
        self.access = ", ".join(f"'aws.s3.{key}' = '{value}'" for key, value in access.items())
        engine.sql("CREATE DATABASE d")
        engine.sql("SET GLOBAL roost_enable_result_cache = false")
        self.cursor = stack.enter_context(tpc_engine.c_client().connect(host="127.0.0.1", port=engine.query_port, user="root",
                                                                        database="d", charset="utf8mb4", autocommit=True)).cursor()
        self.senders = close_clients.senders(stack, engine)
        self.flight_cursor = close_clients.flight_cursor_of(stack, engine)

    def ours(self, sql: str) -> list[tuple]:
        self.cursor.execute(sql.replace(" journal", " lake.d.journal"))
        return list(self.cursor.fetchall())

    def theirs(self, sql: str) -> list[tuple]:
        return self.duck.execute(sql.replace("lake.d.", "")).fetchall()

    def our_table(self, table: str) -> pa.Table:
        self.flight_cursor.execute(f"SELECT * FROM {table if '.' in table else f'd.{table}'}")
        return self.flight_cursor.fetch_arrow_table()

    def their_table(self, sql: str) -> pa.Table:
        return self.duck.sql(sql.replace("lake.d.", "")).to_arrow_table()

    def compare(self, run: Run, title: str) -> None:
        actual, expected = run.actual(), run.expected()
        self.duck.register("actual", actual)
        self.duck.register("expected", expected)
        extra = self.theirs("FROM actual EXCEPT ALL FROM expected")
        if extra or actual.num_rows != expected.num_rows or not expected.num_rows:
            missing = self.theirs("FROM expected EXCEPT ALL FROM actual")
            raise ValueError(f"{title}: of {expected.num_rows} rows, only Roost has {extra[:3]}, and only DuckDB has {missing[:3]}")

    def load(self, rows: int) -> None:
        self.duck.execute(workloads.sections("ledger")["data"].format(rows=rows))
        with scan_data.glue_catalog(self.store_port) as catalog:
            journal = scan_data.write_by_month(self.duck, catalog, "journal", "posting_date")
            scan_data.publish(journal, "journal", journal.metadata.model_dump_json())
        self.ours("CREATE EXTERNAL CATALOG lake PROPERTIES ('type' = 'iceberg', 'iceberg.catalog.type' = 'hadoop', "
                  f"'iceberg.catalog.warehouse' = '{scan_data.ROOT}', {self.access})")
        for name in DIMENSIONS:
            url = scan_data.put(journal, f"{name}.parquet", parquet(self.duck.sql(f"FROM {name}").to_arrow_table()))
            self.ours(workloads.definition("ledger", name))
            self.ours(f"INSERT INTO {name} SELECT * FROM FILES('path' = '{url}', 'format' = 'parquet', {self.access})")
            self.ours(f"ANALYZE TABLE {name}")

    def new_table(self, storage: str, rows: str, keyed: bool = False) -> str:
        """Creates a table of these rows in both engines. Only a local table can have a primary key."""
        key = f"PRIMARY KEY ({', '.join(KEY)})" if keyed and storage == LOCAL else ""
        table = f"{'lake.d.' if storage == ICEBERG else ''}t{next(self.serial)}"
        self.ours(f"CREATE TABLE {table} {'PARTITION BY month(posting_date)' if storage == ICEBERG else key} AS {rows}")
        self.theirs(f"CREATE TABLE {table} AS {rows}")
        if key:
            self.theirs(f"ALTER TABLE {table} ADD {key}")
        self.theirs("CHECKPOINT")
        return table

    def new_folder(self) -> pathlib.Path:
        folder: pathlib.Path = self.engine.folder / f"out{next(self.serial)}"
        folder.mkdir()
        return folder

    def on_table(self, table: str, ours: Callable[[], object], theirs: Callable[[], object]) -> Run:
        return Run(ours, theirs, lambda: self.our_table(table), lambda: self.their_table(f"FROM {table}"))

    def write(self, step: Write, storage: str, literals: dict[str, object]) -> Run:
        rows = step.rows.format(**literals)
        table = self.new_table(storage, step.rows.format(entity="", limit=0) + ("" if step.overwrites else " LIMIT 0"))
        run = self.on_table(table, lambda: self.ours(f"INSERT {'OVERWRITE' if step.overwrites else 'INTO'} {table} {rows}"),
                            lambda: self.theirs(f"CREATE OR REPLACE TABLE {table} AS {rows}"))
        if storage == LOCAL:
            return run
        folder = self.new_folder()
        copy = f"COPY (SELECT *, month(posting_date) AS m FROM ({rows})) TO '{folder}' (FORMAT parquet, COMPRESSION zstd, PARTITION_BY m)"
        return run._replace(duckdb=lambda: self.theirs(copy),
                            expected=lambda: self.their_table(f"SELECT * EXCLUDE (m) FROM '{folder}/*/*.parquet'"))

    def change(self, step: Change, storage: str, literals: dict[str, object]) -> Run:
        table = self.new_table(storage, QUARTER_LINES, keyed=True)
        statement = step.statement.format(table=table, **literals)
        return self.on_table(table, lambda: self.ours(statement), lambda: self.theirs(statement))

    def correction(self, step: Correction, storage: str, number: int) -> Run:
        table = self.new_table(storage, LAST_LINES, keyed=True)
        documents = self.theirs(f"SELECT document_id FROM {table} WHERE posting_date = '2025-12-31' AND line_no = 1 ORDER BY 1 "
                                f"LIMIT {step.statements} OFFSET {number}")
        statements = [step.statement.format(table=table, document=document, amount=f"{100 + 7 * n + number}.25")
                      for n, (document,) in enumerate(documents)]
        return self.on_table(table, lambda: list(map(self.ours, statements)), lambda: list(map(self.theirs, statements)))

    def question(self, step: Question, storage: str, literals: dict[str, object]) -> Run:
        query = step.query.format(table=self.new_table(storage, QUARTER_LINES) if step.reads_new_table else "", **literals)
        ours, theirs = functools.cache(lambda: self.ours(query)), functools.cache(lambda: self.theirs(query))
        return Run(ours, theirs, lambda: arrow_table(ours()), lambda: arrow_table(theirs()))

    def export(self, step: Export, literals: dict[str, object]) -> Run:
        rows, ours, theirs = step.rows.format(**literals), self.new_folder(), self.new_folder()
        if step.file_format == "csv":
            properties, options, reader = "'csv.column_separator' = ','", "HEADER false", "read_csv('{}/*', header = false)"
        else:
            properties, options, reader = "'compression' = 'zstd'", "COMPRESSION zstd", "read_parquet('{}/*')"
        target = f"FILES('path' = '{scan_data.ROOT}/{ours.name}/', 'format' = '{step.file_format}', {properties}, {self.access})"

        def exported() -> pa.Table:
            pyarrow.fs.copy_files(f"{scan_data.ROOT.removeprefix('s3://')}/{ours.name}", str(ours), source_filesystem=self.store)
            return self.their_table(f"FROM {reader.format(ours)}")

        return Run(lambda: self.ours(f"INSERT INTO {target} {rows}"),
                   lambda: self.theirs(f"COPY ({rows}) TO '{theirs}/rows.{step.file_format}' ({options})"),
                   exported, lambda: self.their_table(f"FROM {reader.format(theirs)}"))

    def posting(self, step: Posting, variant: str, number: int) -> Run:
        storage, _, interface = variant.partition(", ")
        table = self.new_table(storage, LAST_LINES, keyed=True)
        batches = [[(datetime.date(2025, 12, 31), f"manual-{number}-{batch}", line, f"E{batch:03}", f"A{800 + line % 3200:06}", "CC-000001",
                     "C00", f"V{line}", "GL", decimal.Decimal(line * 37 + number + batch) / 4, f"Accrual {batch}")
                    for line in range(step.rows)] for batch in range(step.batches)]
        if step.rows <= SMALL_BATCH_ROWS:
            statements = [close_clients.insert_text(table, rows) for rows in batches]
        else:
            for n, rows in enumerate(batches):
                self.duck.register(f"batch{number}_{n}", pa.table(dict(zip(COLUMNS, zip(*rows, strict=True), strict=True))))
            statements = [f"INSERT INTO {table} FROM batch{number}_{n}" for n in range(step.batches)]

        def send() -> None:
            for rows in batches:
                self.senders[interface](table, rows)

        return self.on_table(table, send, lambda: [self.theirs(statement) for statement in statements])

    def variants(self, step: Step) -> list[str]:
        if isinstance(step, Posting):
            return [*(f"{LOCAL}, {interface}" for interface in self.senders), f"{ICEBERG}, text"]
        is_on_journal = isinstance(step, Export) or (isinstance(step, Question) and not step.reads_new_table)
        return [ICEBERG] if is_on_journal else [LOCAL, ICEBERG]

    def prepare(self, step: Step, variant: str, number: int) -> Run:
        literals: dict[str, object] = {"entity": f"E{100 + number}", "limit": 500 + number}
        match step:
            case Write():
                return self.write(step, variant, literals)
            case Change():
                return self.change(step, variant, literals)
            case Correction():
                return self.correction(step, variant, number)
            case Question():
                return self.question(step, variant, literals)
            case Export():
                return self.export(step, literals)
            case Posting():
                return self.posting(step, variant, number)


def cpu_seconds(engine: Any) -> float:
    pids = [engine.processes[name].popen.pid for name in ("fe", "be0", "cn0")]
    return sum(time.clock_gettime(~pid << 3 | 2) + cpu_of_descendants(pid) for pid in pids)  # clock_getcpuclockid(3)


def await_idle(engine: Any) -> float:
    """Returns the CPU time of the background work until then, such as compaction, without that of the idle intervals."""
    busy, idle, before = 0.0, 0, cpu_seconds(engine)
    for _ in range(MOST_INTERVALS):
        time.sleep(INTERVAL_SECONDS)
        now = cpu_seconds(engine)
        if now - before > IDLE_SHARE * INTERVAL_SECONDS:
            busy, idle = busy + now - before, 0
        elif (idle := idle + 1) == IDLE_INTERVALS:
            return busy
        before = now
    raise TimeoutError("Roost's background work did not end")


def measure(engine: Any, run: Run) -> Cost:
    """Roost must be idle, and is idle again afterward."""
    began = cpu_seconds(engine)
    run.roost()
    ours = cpu_seconds(engine) - began
    ours += await_idle(engine)
    began = time.process_time()
    run.duckdb()
    return Cost(ours, time.process_time() - began)


def measure_runs(close: Close, name: str, variant: str, count: int) -> list[Cost]:
    """All tables are created first and compared last, so that one wait covers the background work that this causes."""
    runs = [close.prepare(STEPS[name], variant, number) for number in range(count)]
    await_idle(close.engine)
    costs = [measure(close.engine, run) for run in runs]
    for run in runs:
        close.compare(run, f"{name} ({variant})")
    return costs


def table_lines(close: Close, args: argparse.Namespace) -> Iterator[str]:
    yield "| Step | Table and interface | Roost, ms | DuckDB, ms | Ratio | Ratio of the first run |"
    yield "|---|---|---|---|---|---|"
    ratios, first_ratios = [], []
    for name in args.steps:
        for variant in close.variants(STEPS[name]):
            first, *later = measure_runs(close, name, variant, 1 + args.runs)
            ours, theirs = map(statistics.median, zip(*later or [first], strict=True))
            ratios.append(statistics.median(cost.roost / cost.duckdb for cost in later or [first]))
            first_ratios.append(first.roost / first.duckdb)
            yield f"| `{name}` | {variant} | {ours * 1000:,.0f} | {theirs * 1000:,.0f} | {ratios[-1]:.2f} | {first_ratios[-1]:.2f} |"
    for title, summary in (("Geometric mean", statistics.geometric_mean), ("Worst", max)):
        yield f"| {title} | | | | {summary(ratios):.2f} | {summary(first_ratios):.2f} |"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--scale", type=float, default=1, help="1 is a journal of 6 million rows")
    parser.add_argument("--runs", type=int, default=3, help="the number of runs after the first")
    parser.add_argument("--steps", choices=STEPS, nargs="+", default=STEPS)
    parser.add_argument("--out", type=pathlib.Path, default=pathlib.Path("/dev/stdout"))
    args = parser.parse_args()
    close_clients.add_environments()
    minio()  # Its first build needs the network.
    tpc_engine.enter_namespace()
    rows = int(workloads.ROWS["ledger"] * args.scale)
    lines = ["# Steps of a close",
             f"`make bench PART=close`: an FE, a BE and a CN on {os.cpu_count()} cores, with the result cache off. The journal has "
             f"{rows:,} rows in Iceberg.",
             "Roost's CPU time includes the background work that follows a step, but not MinIO or the client. Each run has new literals "
             "and a new table.",
             f"The engines take turns, and all rows are compared. The figures are medians of {args.runs} runs after the first.",
             "DuckDB runs the same statements on its own file, with the same primary key. It writes Parquet files where Roost appends to "
             "or overwrites an Iceberg table,", "and reads `upload` from Arrow tables.",
             "`post`, `correct`, `void` and `upsert` are each 25 statements on a few rows, so they show the fixed cost of a statement.", ""]
    with contextlib.ExitStack() as stack:
        engine = Faulty(be=1, cn=1, fe_conf=f"arrow_flight_port = {free_ports(1)[0]}", worker_conf="mem_limit = 4G")
        close = Close(stack, stack.enter_context(engine))
        close.load(rows)
        for line in table_lines(close, args):
            print(line, flush=True)
            lines.append(line)
    args.out.write_text("\n".join(lines) + "\n", encoding="utf-8")


if __name__ == "__main__":
    main()
