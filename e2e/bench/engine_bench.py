#!/usr/bin/env python3
"""TPC-H, TPC-DS, the Star Schema Benchmark and small queries through Roost and its peers: interleaved, checked, medians.

ROOST_BENCH_SCALE is the scale factor (1); ROOST_BENCH_WORK is a pattern for the titles to run, including "Planning".
Data and tables are kept (tpc_data.py, tpc_engine.py); tpc.py runs one
query of one suite. Ratios are to DuckDB on its own file with 2 threads, in the same run.
"""
import argparse
import contextlib
import dataclasses
import functools
import json
import math
import os
import pathlib
import re
import statistics
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from typing import Any

import duckdb
import ssb_oracle
import tpc_answers
import tpc_data
import tpc_engine
import tpc_literals

REPO = pathlib.Path(__file__).resolve().parents[2]
SCALE = os.environ.get("ROOST_BENCH_SCALE", "1")
ROUNDS = int(os.environ.get("ROOST_BENCH_ROUNDS", "3"))
SELECTED = re.compile(os.environ.get("ROOST_BENCH_WORK", ""))
WARM = 2  # rounds before, in which workers make files of the columns that are read
TICK = os.sysconf("SC_CLK_TCK")
PARTS = ("FE", "parser", "workers", "executors")


@dataclasses.dataclass
class Work:
    """One line of the table."""

    title: str
    suite: str
    be: int = 1
    cn: int = 0
    peers: bool = False
    scale: str = SCALE
    shape: str = "plain"
    only: tuple[str, ...] = ()
    memory: str | None = None  # of each worker, and of DuckDB


EIGHT = ("q01", "q03", "q04", "q05", "q06", "q10", "q12", "q14")
LAYOUTS = [
    Work("Eight queries, monthly partitions", "tpch", shape="monthly", only=EIGHT),
    Work("Eight queries, daily partitions", "tpch", shape="daily", only=EIGHT),
    Work("Eight queries, Primary Key after upserts", "tpch", shape="upserted", only=EIGHT),
    Work("Eight queries, Primary Key after upserts, shared-data, two CNs", "tpch", cn=2, shape="upserted", only=EIGHT),
    Work("Eight queries, monthly partitions, shared-data, two CNs", "tpch", cn=2, shape="monthly", only=EIGHT),
    Work("Ledger, shared-data, two CNs", "ledger", cn=2),
    Work("Web log, one BE", "weblog"),
    Work("TPC-H scale 10, monthly partitions, 2 GB of memory", "tpch", scale="10", shape="monthly", memory="2G"),
    Work("TPC-H, three BEs", "tpch", be=3),
    Work("TPC-H, shared-data, two CNs", "tpch", cn=2),
    Work("SSB star, shared-data, two CNs", "ssb", cn=2),
    Work("SSB flat, one BE", "ssbflat"),
]
GROUPS = {
    "engine": ("Finance reports, TPC-H, TPC-DS and SSB", [Work("Ledger, one BE", "ledger"), Work("TPC-H, one BE", "tpch"),
                                                          Work("SSB star, one BE", "ssb"), Work("TPC-DS, three BEs", "tpcds", be=3)]),
    "layouts": ("Table layouts", LAYOUTS),
    "peers": ("Other engines, small queries and planning", [Work("TPC-H, one BE", "tpch", peers=True)]),
}


def cpu(engine: Any) -> dict[str, float]:
    """Processor seconds so far of the front end, its parser, the workers and their executors."""
    names = {p.popen.pid: "FE" if name == "fe" else "workers" for name, p in engine.processes.items() if name != "s3"}
    total = dict.fromkeys(PARTS, 0.0)
    for path in pathlib.Path("/proc").glob("[0-9]*/stat"):
        with contextlib.suppress(OSError):
            fields = path.read_text().rpartition(")")[2].split()
            pid, parent = int(path.parent.name), int(fields[1])
            part = names.get(pid) or {"FE": "parser", "workers": "executors"}.get(names.get(parent, ""))
            if part:
                total[part] += (int(fields[11]) + int(fields[12])) / TICK
    return total


def wait_until_idle(engine: Any) -> None:
    before = -1.0
    while (now := sum(cpu(engine).values())) - before > 0.1:
        before = now
        time.sleep(2)


def peak_gb(processes: str, name: str) -> float:
    texts = [path.read_text() for path in pathlib.Path("/proc").glob(f"{processes}/status")]
    return sum(int(t.split("VmHWM:")[1].split()[0]) for t in texts if t.startswith(f"Name:\t{name}") and "VmHWM" in t) / 1e6


class Peer:
    """Another engine in a process of its own."""

    def __init__(self, name: str, suite: tpc_data.Suite, python: pathlib.Path) -> None:
        self.name = name
        self.process = subprocess.Popen([python, REPO / "e2e/bench/tpc_peers.py", name, suite.folder], text=True,
                                        stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL)

    def ask(self, sql: str) -> dict:
        assert self.process.stdin and self.process.stdout
        with contextlib.suppress(BrokenPipeError):  # a query may have ended it; the rest then counts as not answered
            self.process.stdin.write(json.dumps(sql) + "\n")
            self.process.stdin.flush()
        return json.loads(self.process.stdout.readline() or '{"error": "it ended"}')

    def end(self) -> None:
        self.process.kill()
        self.process.wait()


def parquet(suite: tpc_data.Suite) -> Callable[[str], dict]:
    con = duckdb.connect(config={"threads": 2})
    for table in suite.tables():
        con.execute(f"CREATE VIEW {table} AS FROM '{suite.folder}/parquet/{table}.parquet'")

    def ask(sql: str) -> dict:
        began = time.perf_counter()
        rows = con.execute(sql).fetchall()
        return {"ms": 1000 * (time.perf_counter() - began), "rows": rows}
    return ask


def timed(call: Callable[[], Any]) -> tuple[float, Any]:
    began = time.perf_counter()
    value = call()
    return 1000 * (time.perf_counter() - began), value


class Run:
    """The queries of one work in ROUNDS rounds, after WARM that are not counted."""

    def __init__(self, work: Work, engine: Any, suite: tpc_data.Suite) -> None:
        self.work, self.engine, self.suite = work, engine, suite
        self.con = tpc_data.oracle(suite)
        if work.memory:
            self.con.execute(f"SET memory_limit = '{work.memory}iB'")
        self.queries = {name: sql for name, sql in suite.queries().items() if name in work.only or not work.only}
        self.spent = dict.fromkeys(PARTS, 0.0)
        self.native = 0.0  # DuckDB's processor seconds
        self.times: dict[str, dict[str, list[float]]] = {}
        self.wrong: dict[str, str] = {}
        self.first: dict[str, float] = {}
        self.unknown: dict[str, set[str]] = {}

    def connect(self) -> Any:
        return self.engine.client(init_command="SET sql_mode = 'ONLY_FULL_GROUP_BY,PIPES_AS_CONCAT'").cursor()

    def query(self, cursor: Any, name: str, sql: str, others: dict[str, Callable[[str], dict]], counts: bool) -> None:
        before = cpu(self.engine)
        ours, got = timed(lambda: ask(cursor, sql))
        columns = [d[0] for d in cursor.description]
        after = cpu(self.engine)
        mine = time.process_time()
        native, want = timed(lambda: self.con.execute(sql).fetchall())
        mine = time.process_time() - mine
        complaint = tpc_answers.difference(self.con, sql, got, want, columns)
        if complaint:
            self.wrong[name] = complaint
        self.first.setdefault(name, ours / native)
        times = self.times.setdefault(name, {})
        found = {"Roost": ours, "DuckDB": native}
        for peer, other in others.items():
            answer = other(sql)
            if "error" in answer or ssb_oracle.difference([tuple(r) for r in answer["rows"]], want):
                self.unknown.setdefault(peer, set()).add(name)
            else:
                found[peer] = answer["ms"]
        if counts:
            self.native += mine
            for part in PARTS:
                self.spent[part] += after[part] - before[part]
            for who, ms in found.items():
                times.setdefault(who, []).append(ms)

    def all(self, others: dict[str, Callable[[str], dict]]) -> None:
        cursor = self.connect()
        pathlib.Path("/proc/self/clear_refs").write_text("5")  # the peak of memory is this work's
        for number in range(WARM + ROUNDS):
            if number in (0, WARM):  # rowsets are put together after the load, columns after their use
                wait_until_idle(self.engine)
            for name, sql in self.queries.items():
                try:
                    self.query(cursor, name, tpc_literals.vary(sql, number), others if number >= WARM else {}, number >= WARM)
                except tpc_engine.c_client().MySQLError as error:
                    self.wrong[name] = str(error)[:200]
                    cursor = self.connect()

    def ratios(self, who: str = "Roost") -> dict[str, float]:
        return {name: statistics.median(t[who]) / statistics.median(t["DuckDB"]) for name, t in self.times.items() if t.get(who)}


def mean(values: dict[str, float]) -> float:
    return math.exp(statistics.fmean(map(math.log, values.values())))


def line(run: Run) -> str:
    ratios = run.ratios()
    worst = ", ".join(f"{n.upper()} {r:.1f}" for n, r in sorted(ratios.items(), key=lambda x: -x[1])[:3])
    all_cpu = sum(run.spent.values()) or 1
    shares = ", ".join(f"{part} {100 * run.spent[part] / all_cpu:.0f}%" for part in PARTS)
    print(f"  CPU time of {run.work.title}: {shares}", flush=True)
    n = len(run.queries)
    return (f"| {run.work.title} | {mean(ratios):.2f} ({worst}) | {mean(run.first):.2f} | {n - len(run.wrong)} of {n} | "
            f"{all_cpu / run.native:.2f} | "
            f"{peak_gb('[0-9]*', 'roost'):.1f} | {peak_gb('self', ''):.1f} |")


def peers_lines(run: Run) -> Iterator[str]:
    for who in ("DuckDB on Parquet", "chDB", "DataFusion"):
        ratios = run.ratios(who)
        if ratios:
            unequal = sorted(run.unknown.get(who, set()))  # in any round
            named = "; not: " + " ".join(unequal) if unequal else ""
            yield f"| {who} | {mean(ratios):.2f} | {len(run.times) - len(unequal)} of {len(run.times)}{named} |"


def measure(work: Work, out: dict[str, list[str]]) -> None:
    suite = tpc_data.Suite(work.suite, work.scale)
    asks, started = {}, []
    if work.peers:
        asks["DuckDB on Parquet"] = parquet(suite)
        python = tpc_data.STORE / "peers/bin/python"
        started = [Peer(name, suite, python) for name in ("chdb", "datafusion")]
        asks |= {"chDB": started[0].ask, "DataFusion": started[1].ask}
    try:
        with tpc_engine.loaded(suite, work.be, work.cn, memory=work.memory or "4G", shape=work.shape) as engine:
            run = Run(work, engine, suite)
            run.all(asks)
            out["works"].append(line(run))
            print(out["works"][-1], flush=True)
            out["peers"] += peers_lines(run)
            out["wrong"] += [f"- {work.title}, {name}: {why}" for name, why in sorted(run.wrong.items())]
            print(each(run), flush=True)
            if work.peers:
                out["storage"] = storage(engine, suite, run.con)
                out["small"] = small(engine, suite.name)
    finally:
        for peer in started:
            peer.end()


def storage(engine: Any, suite: tpc_data.Suite, con: Any) -> list[str]:
    """Disk space after all queries, and Stream Load beside DuckDB's COPY into a file."""
    disk = sum(p.stat().st_blocks * 512 for p in (engine.folder / "be0").rglob("*"))
    csv, target, ratios = engine.export(con, "lineitem", "true"), engine.folder / "copy.duckdb", []
    columns = ", ".join(map(" ".join, engine.columns(con, "lineitem")))
    for n in range(3):
        engine.sql(f"CREATE TABLE loaded{n} LIKE lineitem", database=suite.name)
        ours = timed(functools.partial(engine.stream_load, f"loaded{n}", csv))[0]
        with duckdb.connect(target, config={"threads": 2}) as own:
            own.execute(f"CREATE TABLE t ({columns})")
            ratios.append(ours / timed(functools.partial(own.execute, f"COPY t FROM '{csv}' (DELIMITER '|', HEADER false); CHECKPOINT"))[0])
        target.unlink()
    lines = [f"| Stream Load of `lineitem`: time relative to DuckDB's COPY | {statistics.median(ratios):.2f} |",
             f"| Disk space for TPC-H, caches included, relative to DuckDB's file | {disk / suite.native.stat().st_size:.2f} |"]
    print(*lines, sep="\n", flush=True)
    return lines


def each(run: Run) -> str:
    """Roost's and DuckDB's ms for each query."""
    cells = (f"{n} {statistics.median(t['Roost']):.0f}/{statistics.median(t['DuckDB']):.0f}" for n, t in run.times.items() if t)
    return f"- {run.work.title}: {', '.join(cells)}"


def ask(cursor: Any, sql: str) -> Any:
    cursor.execute(sql)
    return cursor.fetchall()


def rights(engine: Any, database: str) -> str:
    """What the checks of grants cost: root is not checked."""
    for sql in ("CREATE ROLE reader", f"GRANT SELECT ON TABLE {database}.points TO ROLE reader", "CREATE USER ann", "GRANT reader TO ann"):
        engine.sql(sql)
    with contextlib.ExitStack() as stack:
        cursors = [stack.enter_context(engine.connect(database=database, user=user)).cursor() for user in ("root", "ann")]
        times = [[timed(functools.partial(ask, c, "SELECT v FROM points WHERE k = 123"))[0] for c in cursors] for _ in range(2000)]
    root, ann = map(statistics.median, zip(*times, strict=True))
    return f"| a row by its key, as a user with a role | {ann / root:.3f} times root's | |"


def small(engine: Any, database: str) -> list[str]:
    """One client's small queries beside DuckDB's."""
    for table, rows in (("points", 300), ("counted", 2500)):
        engine.sql(f"CREATE TABLE {table} (k BIGINT NOT NULL, v BIGINT) DISTRIBUTED BY HASH(k) BUCKETS 1 "
                   "PROPERTIES ('replication_num' = '1')", database=database)
        engine.sql(f"INSERT INTO {table} SELECT range, range * 7 FROM range({rows})", database=database)
    con = duckdb.connect(config={"threads": 2})
    con.execute("CREATE TABLE points AS SELECT range k, range * 7 v FROM range(300)")
    con.execute("CREATE TABLE counted AS SELECT range k, range * 7 v FROM range(2500)")
    lines = []
    with contextlib.closing(engine.connect(database=database)) as connection, connection.cursor() as cursor:
        for title, sql in (("SELECT 1", "SELECT 1"), ("a count of 2,500 rows", "SELECT count(*) FROM counted WHERE v > 70"),
                           ("a row by its key", "SELECT v FROM points WHERE k = 123")):
            times: tuple[list[float], list[float]] = ([], [])
            for _ in range(60):
                took, got = timed(functools.partial(ask, cursor, sql))
                native, want = timed(functools.partial(ask, con, sql))
                assert list(got) == want, (sql, got, want)
                times[0].append(took)
                times[1].append(native)
            ours, duck = map(statistics.median, times)
            lines.append(f"| {title}, one client | {ours:.2f} ms | {duck:.2f} ms |")
            print(lines[-1], flush=True)
    lines.append(rights(engine, database))
    return lines


def planning() -> list[str]:
    """Q8 in clusters of structs: the planner and DuckDB are real."""
    subprocess.run(["make", "--no-print-directory", "build/planbench"], cwd=REPO, check=True, stdout=subprocess.DEVNULL)
    lines = []
    for nodes, pieces, kind in ((3, 100, "local"), (30, 1000, "local"), (300, 10000, "local"), (300, 100000, "local"),
                                (300, 10000, "bucket"), (300, 100000, "bucket"), (300, 1000000, "bucket")):
        done = subprocess.run([REPO / "build/planbench", str(nodes), str(pieces), kind, "5"], check=True, stdout=subprocess.PIPE)
        answer = json.loads(done.stdout)
        lines.append(f"| {nodes} | {pieces:,} {'objects' if kind == 'bucket' else 'tablets'} | {answer['ms']:.0f} ms "
                     f"| {answer['duckdb_ms']:.0f} ms |")
        print(lines[-1], flush=True)
    return lines


def write(path: pathlib.Path, group: str, out: dict[str, list[str]]) -> None:
    lines = [f"# {GROUPS[group][0]}",
             f"`make bench PART={group}`. Scale {SCALE}, on {os.cpu_count()} cores. Times are relative to DuckDB {duckdb.__version__} on "
             "its own file with 2 threads:",
             f"medians of {ROUNDS} interleaved rounds, after {WARM} that are not counted. Every result is compared with DuckDB's.",
             "Each round has new literals or, failing that, a new LIMIT. Summaries and the query and result caches are off.",
             "Data, plans and the results of [dimension lookups](../design/aggregation.md) stay cached.",
             "The first round follows a restart of both engines."]
    notes = {"engine": "The ledger is this project's own workload, on which aggregation in the scan was developed: 17 finance reports "
                       "over 6 million rows at scale 1.",
             "layouts": "The eight queries are TPC-H 1, 3, 4, 5, 6, 10, 12 and 14, with `lineitem` and `orders` in the layout named. "
                        "DuckDB's tables are never partitioned."}
    headers = {"works": "Workload | Time, geometric mean (worst) | First round | Equal results | CPU time | Peak GB | DuckDB's peak GB",
               "storage": "Loading and storage | Ratio",
               "peers": "TPC-H on Parquet files, with 2 threads | Time, geometric mean | Equal results",
               "small": "Small queries on one BE | Roost | DuckDB, in process",
               "planning": "Planning TPC-H Q8: nodes | Scan ranges | Time | DuckDB's part of it"}
    if group in notes:
        lines += ["", notes[group]]
    for name, header in headers.items():
        if out[name] and (group, name) != ("peers", "works"):
            lines += ["", f"| {header} |", "|---" * (header.count("|") + 1) + "|", *out[name]]
    path.write_text("\n".join([*lines, *(["", "Not equal:", "", *out["wrong"]] if out["wrong"] else []), ""]))


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--out", required=True, type=pathlib.Path)
    parser.add_argument("group", nargs="?", default="engine", choices=GROUPS)
    args = parser.parse_args()
    works = [work for work in GROUPS[args.group][1] if SELECTED.search(work.title)]
    if not tpc_engine.RUN:
        for work in works:
            tpc_data.Suite(work.suite, work.scale).prepare()
        tpc_engine.c_client()
        if any(work.peers for work in works):
            tpc_data.environment("peers", tpc_data.PEERS)
        subprocess.run([REPO / "e2e/cluster/build-bin", "minio"], check=True, stdout=subprocess.DEVNULL)
    tpc_engine.enter_namespace()
    out: dict[str, list[str]] = {name: [] for name in ("works", "storage", "peers", "small", "planning", "wrong")}
    if args.group == "peers" and SELECTED.search("Planning"):
        out["planning"] = planning()
        write(args.out, args.group, out)
    for work in works:
        measure(work, out)
        write(args.out, args.group, out)  # what is measured stays when a later part fails
    return 1 if out["wrong"] else 0


if __name__ == "__main__":
    sys.exit(main())
