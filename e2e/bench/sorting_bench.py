"""What a sort key costs a write, in CPU time, and how many rows it lets a filter skip."""
import argparse
import contextlib
import pathlib
import statistics
import sys
import time
from collections.abc import Iterator
from typing import Any

import duckdb
from functions_bench import cpu_of_descendants

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "tests/support"))
import engine_fixture
import sorted_tables
from faults_fixture import Faulty

FORMS = {"none": (sorted_tables.BY_ID, ""), **sorted_tables.FORMS}
REST = "day DATE, entity VARCHAR(9), amount DECIMAL(18, 2), memo VARCHAR(60)"
COLUMNS = "id,account,day,entity,amount,memo"
POSTINGS = ("SELECT x, 'A' || 1000 + hash(x) % 1000, DATE '2025-01-01' + (x // 20000)::INT, 'E' || hash(x // 4, 1) % 40, "
            "hash(x, 2) % 10000000 / 100, 'Invoice ' || hash(x // 4, 3) % 100000000 FROM range({}) r(x)")


def cpu(engine: Any) -> float:
    pids = [engine.processes[name].popen.pid for name in ("be0", "cn0")]
    return sum(time.clock_gettime(~pid << 3 | 2) + cpu_of_descendants(pid) for pid in pids)


def write(engine: Any, table: str, form: str, storage: str, body: bytes | None) -> float:
    """Fills a new table by Stream Load, or without a body from the source table."""
    columns, keys = FORMS[form]
    engine.sql(f"DROP TABLE IF EXISTS d.{table} FORCE")
    engine.sql(f"CREATE TABLE d.{table} ({columns}, {REST}) {keys} DISTRIBUTED BY HASH (id) BUCKETS 1 {sorted_tables.STORAGE[storage]}")
    before = cpu(engine)
    if body:
        answer = engine.stream_load("d", table, body, columns=COLUMNS, column_separator=",")
        assert answer["Status"] == "Success", answer
    else:
        engine.sql(f"INSERT INTO d.{table} ({COLUMNS}) SELECT * FROM d.source")
    return cpu(engine) - before


def measure(args: argparse.Namespace, ours: Any, base: Any) -> Iterator[str]:
    path = ours.folder / "postings.csv"
    duckdb.execute(f"COPY ({POSTINGS.format(args.rows)}) TO '{path}' (HEADER false)")
    body = path.read_bytes()
    for engine in {ours, base}:
        engine.sql("CREATE DATABASE d")
        write(engine, "source", "none", "local", body)
    for storage in args.storage:
        for form in args.forms:
            cells = []
            for source in (body, None):
                runs = [(write(base, "t", form if args.base else "none", storage, source), write(ours, "t", form, storage, source))
                        for _ in range(args.runs)]
                cells.append(f"{statistics.median(b / a for a, b in runs):.2f} ({statistics.median(b for _, b in runs):.2f} s)")
            share = sorted_tables.skipped(ours, "d.t") / args.rows
            yield f"| {FORMS[form][1] or 'No key'} | {storage} | {' | '.join(cells)} | {share:.0%} |"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--base", type=pathlib.Path, help="the build directory of a release to compare with")
    parser.add_argument("--rows", type=int, default=1_000_000)
    parser.add_argument("--runs", type=int, default=3)
    parser.add_argument("--forms", nargs="+", choices=FORMS, default=FORMS)
    parser.add_argument("--storage", nargs="+", choices=sorted_tables.STORAGE, default=sorted_tables.STORAGE)
    parser.add_argument("--out", type=pathlib.Path, default="/dev/stdout")
    args = parser.parse_args()
    with contextlib.ExitStack() as stack:
        engines = []
        for build in filter(None, (engine_fixture.BUILD, args.base)):
            engine_fixture.BUILD = build
            engines.append(stack.enter_context(Faulty(be=1, cn=1, worker_conf="mem_limit = 2G")))
        rows = list(measure(args, engines[0], engines[-1]))
    args.out.write_text("\n".join([
        "# Sort keys",
        f"`e2e/bench/sorting_bench.py` writes {args.rows:,} postings of six columns to one bucket, and filters on one of 1,000 accounts.",
        f"The workers' CPU time is relative to {'the same table in the previous release' if args.base else 'a table without a key'} "
        f"(median of {args.runs} interleaved runs).", "",
        "| Table | Storage | Stream Load | INSERT | Rows skipped |", "|---|---|---|---|---|", *rows, ""]))


if __name__ == "__main__":
    main()
