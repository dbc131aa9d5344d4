"""An Iceberg table after many small MERGEs: its manifests, the time of a commit, and the cost and effect of a compaction."""
import argparse
import os
import pathlib
import random
import shutil
import statistics
import time
from collections.abc import Callable, Iterator
from typing import Any

import duckdb
import tpc_engine

# isort: split
from faults_fixture import minio
from lake_fixture import Lake
from virtual_fixture import cpu_seconds

EARLY, SAMPLES, NEW_NODES = 10, 11, 6
CORRECTED = ADDED = 5
OPEN_SHARE = 20  # The newest twentieth of the postings is still corrected.
COLUMNS = ("n AS id, date_add(DATE '2026-01-01', INTERVAL n % 31 DAY) AS day, concat('E', n * 31 % 97) AS entity, "
           "CAST(n * 7919 % 2003 AS INT) AS account, CAST(n * n % 9999991 / 100 AS DECIMAL(18, 2)) AS amount, "
           "concat('Invoice ', n * 104729 % 1000003) AS memo")
REPORT = "SELECT entity, account % 10, count(*), sum(amount) FROM lake.d.{} WHERE day > '2026-01-02' GROUP BY 1, 2 ORDER BY 1, 2"


def seconds(run: Callable[..., object], *arguments: object) -> float:
    began = time.perf_counter()
    run(*arguments)
    return time.perf_counter() - began


class Journal:
    def __init__(self, cursor: Any, name: str, rows: int) -> None:
        self.cursor, self.name, self.rows, self.commits = cursor, name, rows, 0
        self.chance = random.Random(1)
        cursor.execute(f"CREATE TABLE lake.d.{name} AS SELECT {COLUMNS} FROM TABLE(generate_series(1, {rows})) g(n)")

    def source(self, corrected: list[int]) -> str:
        self.rows += ADDED
        self.commits += 1
        ids = ", ".join(f"({n})" for n in [*corrected, *range(self.rows - ADDED + 1, self.rows + 1)])
        return f"SELECT {COLUMNS} FROM (SELECT CAST(i AS BIGINT) AS n FROM (VALUES {ids}) v(i)) g"

    def insert(self) -> None:
        self.cursor.execute(f"INSERT INTO lake.d.{self.name} {self.source([])}")

    def merge(self) -> None:
        source = self.source(self.chance.sample(range(self.rows - self.rows // OPEN_SHARE, self.rows), CORRECTED))
        self.cursor.execute(f"MERGE INTO lake.d.{self.name} t USING ({source}) s ON t.id = s.id "
                            "WHEN MATCHED THEN UPDATE SET amount = t.amount + 1 "
                            "WHEN NOT MATCHED THEN INSERT VALUES (s.id, s.day, s.entity, s.account, s.amount, s.memo)")

    def write_until(self, write: Callable[[Journal], None], commits: int) -> None:
        while self.commits < commits:
            write(self)

    def count(self, kind: str) -> int:
        self.cursor.execute(f"SELECT count(*) FROM lake.d.`{self.name}${kind}`")
        return self.cursor.fetchone()[0]


def ratio(ours: float, base: float) -> str:
    return f"{ours / base:.2f} ({ours * 1000:,.0f} ms, {base * 1000:,.0f} ms)"


def late_commit(old: Journal, write: Callable[[Journal], None], args: argparse.Namespace) -> str:
    """A young table takes turns with the old one, so that both meet the same machine."""
    young = Journal(old.cursor, f"young_{write.__name__}", args.rows)
    young.write_until(write, EARLY - SAMPLES // 2 - 1)
    old.write_until(write, args.commits - SAMPLES // 2 - 1)
    times = [(seconds(write, old), seconds(write, young)) for _ in range(SAMPLES)]
    return ratio(*map(statistics.median, zip(*times, strict=True)))


def compaction_cpu(lake: Any, name: str) -> float:
    def used() -> float:
        return sum(cpu_seconds(lake.processes[node].popen.pid) for node in ("fe", "cn0"))
    before = used()
    lake.sql(f"ALTER TABLE lake.d.{name} EXECUTE rewrite_data_files(rewrite_all = true)")
    return used() - before


def duckdb_cpu(lake: Any, name: str) -> float:
    files = []
    for at, (path,) in enumerate(lake.sql(f"SELECT file_path FROM lake.d.`{name}$files`")):
        files.append(str(lake.folder / f"{at}.parquet"))
        lake.s3.download_file("lake", path.removeprefix("s3://lake/"), files[-1])
    times = []
    for _ in range(3):
        with duckdb.connect(config={"threads": os.cpu_count() or 1}) as peer:
            before = time.process_time()
            peer.execute(f"COPY (FROM read_parquet({files})) TO '{lake.folder}/copy.parquet' (COMPRESSION zstd)")
            times.append(time.process_time() - before)
    return statistics.median(times)


def first_reports(lake: Any, names: list[str]) -> list[float]:
    """Each new CN has an empty cache, and runs the report once on each table, in alternating order."""
    times: dict[str, list[float]] = {name: [] for name in names}
    lake.sql("SET GLOBAL roost_enable_result_cache = false")
    assert len({lake.sql(REPORT.format(name)) for name in names}) == 1
    for run in range(NEW_NODES):
        lake.kill("cn0")
        shutil.rmtree(lake.folder / "cn0/datacache")
        lake.back("cn0")
        lake.wait_alive()
        lake.wait("the CN", lambda: lake.sql(REPORT.format("warm_up")))
        with lake.connect() as connection:
            for name in names[::-1] if run % 2 else names:
                times[name].append(seconds(connection.cursor().execute, REPORT.format(name)))
    return [statistics.median(took) for took in times.values()]


def measure(lake: Any, args: argparse.Namespace) -> Iterator[tuple[str, object]]:
    folder = {"type": "iceberg", "iceberg.catalog.type": "hadoop", "iceberg.catalog.warehouse": "s3://lake/folder"}
    lake.catalog("lake", lake.glue_keys if args.catalog == "glue" else folder)
    lake.sql("CREATE DATABASE IF NOT EXISTS lake.d")
    with lake.connect() as connection:
        cursor, counted = connection.cursor(), args.commits * 3 // 10
        Journal(cursor, "warm_up", 1000)
        merged = Journal(cursor, "merged", args.rows)
        merged.write_until(Journal.merge, counted)
        yield f"manifests after {counted} MERGEs", merged.count("manifests")
        for kind, write in ("a MERGE", Journal.merge), ("an INSERT", Journal.insert):
            yield f"time of {kind} after {args.commits:,} commits, relative to after {EARLY}", late_commit(merged, write, args)
        files = merged.count("files")
    ours = compaction_cpu(lake, "merged")
    lake.sql("CREATE TABLE lake.d.fresh AS SELECT * FROM lake.d.merged ORDER BY id")
    yield f"CPU time of the compaction of {files:,} files, relative to DuckDB's copy", ratio(ours, duckdb_cpu(lake, "fresh"))
    yield "a report on a new CN after the compaction, relative to a freshly written table", ratio(*first_reports(lake, ["merged", "fresh"]))


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rows", type=int, default=4_000_000)
    parser.add_argument("--commits", type=int, default=1000)
    parser.add_argument("--catalog", choices=("glue", "folder"), default="glue")
    parser.add_argument("--out", type=pathlib.Path, default=pathlib.Path("/dev/stdout"))
    args = parser.parse_args()
    if not tpc_engine.RUN:
        minio()  # Its build needs the network.
    tpc_engine.enter_namespace()
    lines = ["# Iceberg upkeep",
             (f"`make bench PART=upkeep`, {os.cpu_count()} cores for the FE, one CN and MinIO, with a `{args.catalog}` catalog "
              f"(moto stands in for Glue). The table has {args.rows:,} rows and no partitions. Each MERGE corrects {CORRECTED} of the "
              f"newest {100 // OPEN_SHARE}% and adds {ADDED}; an INSERT only adds them. "
              f"No snapshot expires. Commits are medians of {SAMPLES}, and reports of {NEW_NODES}. The compaction runs once, on the "
              "FE and the CN; DuckDB copies the fresh table's rows between local Parquet files, with zstd."),
             "", "| Measure | Result |", "|---|---|"]
    with Lake(be=0, cn=1, worker_conf="mem_limit = 2G") as lake:
        for title, result in measure(lake, args):
            lines.append(f"| {title} | {result} |")
            print(lines[-1], flush=True)
    args.out.write_text("\n".join(lines) + "\n", encoding="utf-8")


if __name__ == "__main__":
    main()
