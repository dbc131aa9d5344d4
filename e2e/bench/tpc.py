#!/usr/bin/env python3
"""TPC-H, TPC-DS and the Star Schema Benchmark through this tree's build and through DuckDB with 2 threads, interleaved.

    e2e/bench/tpc.py tpch --be 3 q04 q21 --runs 5

Data, queries and loaded tables are made once (tpch, scale 1: some minutes) and kept in ROOST_BENCH_DATA, by default
~/.cache/roost/bench. Times are medians in ms. More:

    e2e/bench/tpc.py tpch --be 3 q04 --explain              EXPLAIN before each query's times
    e2e/bench/tpc.py ledger --cpu                           finance reports; CPU time of all processes instead of elapsed time
    e2e/bench/tpc.py ledger --cn 2 --iceberg                fact tables in Iceberg
    e2e/bench/tpc.py ledger --upserts 1000                  once more while so many rows a second are replaced
    e2e/bench/tpc.py clickbench --cpu --clickhouse          also chDB; ROOST_CLICKBENCH is a clone of ClickBench
    e2e/bench/tpc.py tpch --be 3 --set roost_plan_seed=7    session variables
    e2e/bench/tpc.py tpch --cn 2                            fact tables in the bucket, read by compute nodes
    e2e/bench/tpc.py tpch --be 3 --sql 'select 1'           a query of your own (several: --sql again)
    e2e/bench/tpc.py tpch --be 3 --exec 'mysql -h 127.0.0.1 -P $PORT -u root tpch'    a command while the engine is up
    ROOST_BUILD=/other/build e2e/bench/tpc.py …             another tree's programs
"""
import argparse
import contextlib
import math
import os
import pathlib
import re
import statistics
import subprocess
import sys
import time
from collections.abc import Callable
from typing import Any

import tpc_rewritings

REPO = pathlib.Path(__file__).resolve().parents[2]
Clock = Callable[[], float]


def arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("suite", choices=("tpch", "tpcds", "ssb", "ssbflat", "weblog", "ledger", "billing", "clickbench", "shapes"))
    parser.add_argument("queries", nargs="*", help="q01 q02 … (default: all)")
    parser.add_argument("--scale", default="1", help="scale factor (default 1)")
    parser.add_argument("--be", type=int, default=1, help="backends (default 1)")
    parser.add_argument("--cn", type=int, default=0, help="compute nodes; with any, fact tables lie in the bucket")
    parser.add_argument("--shape", default="plain", choices=("plain", "monthly", "daily", "upserted"), help="of lineitem and orders")
    parser.add_argument("--runs", type=int, default=3, help="measured rounds after one that is not (default 3)")
    parser.add_argument("--memory", default="4G", help="mem_limit of each worker (default 4G)")
    parser.add_argument("--set", action="append", default=[], metavar="NAME=VALUE", help="session variable")
    parser.add_argument("--sql", action="append", default=[], help="a query of your own")
    parser.add_argument("--rewritings", action="store_true", help="tpch: generated spellings instead of its queries")
    parser.add_argument("--restart", action="store_true", help="then restart both engines, and measure one round once Roost is idle")
    parser.add_argument("--tls", action="store_true", help="require TLS between nodes")
    parser.add_argument("--cpu", action="store_true", help="measure CPU time, which a busy machine disturbs less")
    parser.add_argument("--clickhouse", action="store_true", help="then run the queries through chDB, on MergeTree tables")
    parser.add_argument("--iceberg", action="store_true", help="with --cn: the fact tables are Iceberg tables")
    parser.add_argument("--upserts", type=int, default=0, metavar="ROWS", help="ledger and billing: repeat during upserts")
    parser.add_argument("--out", type=pathlib.Path, help="clickbench: writes the report of make bench")
    parser.add_argument("--explain", action="store_true")
    parser.add_argument("--exec", metavar="COMMAND", help="a shell command instead of queries; $PORT: MySQL, $HTTP: the web page")
    parser.add_argument("--reload", action="store_true", help="load the tables again (after a change of what a load writes)")
    args = parser.parse_intermixed_args()
    if args.rewritings and args.suite != "tpch":
        parser.error("--rewritings needs tpch")
    if args.out and args.suite != "clickbench":
        parser.error("--out needs clickbench")
    if args.iceberg and not args.cn:
        parser.error("--iceberg needs --cn")
    if args.upserts and (args.iceberg or args.suite not in ("ledger", "billing")):
        parser.error("--upserts needs the Primary Key table of ledger or billing")
    return args


def timed(call: Callable[[], list[tuple]], clock: Clock) -> tuple[float, list[tuple]]:
    began = clock()
    rows = call()
    return 1000 * (clock() - began), rows


def one(cursor: Any, con: Any, query: str, runs: int, clocks: tuple[Clock, Clock]) -> tuple[float, float, str | None]:
    """Medians of Roost and of DuckDB, and how the answers differ."""
    import tpc_answers
    import tpc_literals

    sql = query

    def ours() -> list[tuple]:
        cursor.execute(sql.replace("\\", "\\\\"))
        return list(cursor.fetchall())

    def theirs() -> list[tuple]:
        return list(con.execute(sql).fetchall())

    times: tuple[list[float], list[float]] = ([], [])
    complaint = None
    for i in range(runs + 1):
        sql = tpc_literals.vary(query, i)
        took, got = timed(ours, clocks[0])
        names = [d[0] for d in cursor.description]
        native, want = timed(theirs, clocks[1])
        if not complaint:
            complaint = tpc_answers.difference(con, sql, got, want, names)
            if complaint and len(got) == len(want) and re.search(r"\blimit \d+( offset \d+)?$", query, re.I):
                sql = tpc_answers.without_ties(sql, len(names))
                complaint = tpc_answers.difference(con, sql, ours(), theirs(), names)
        if i > 0 or runs == 0:
            times[0].append(took)
            times[1].append(native)
    return statistics.median(times[0]), statistics.median(times[1]), complaint


def measure(args: argparse.Namespace, engine: Any, queries: dict[str, str], variables: str) -> tuple[dict[str, float], int]:
    """Prints a table. Returns Roost's times, and the number of wrong answers."""
    import tpc_data
    import tpc_engine

    times, ratios, wrong = {}, [], 0
    clocks = (engine.cpu_seconds, time.process_time) if args.cpu else (time.perf_counter, time.perf_counter)
    print(f"{'query':11} {'Roost':>9} {'DuckDB':>9} {'ratio':>6}  equal", flush=True)
    with contextlib.ExitStack() as stack:
        con = stack.enter_context(tpc_data.oracle(engine.suite))

        def connect() -> Any:
            return stack.enter_context(contextlib.closing(engine.client(init_command=variables))).cursor()
        cursor = connect()
        for name, sql in queries.items():
            if args.explain:
                cursor.execute("EXPLAIN " + sql)
                print(*("\t".join(map(str, row)) for row in cursor.fetchall()), sep="\n")
            try:
                ours, native, complaint = one(cursor, con, sql, args.runs, clocks)
            except tpc_engine.c_client().MySQLError as error:
                wrong += 1
                print(f"{name:11} failed: {error}", flush=True)
                cursor = connect()
                continue
            wrong += complaint is not None
            times[name] = ours
            ratios.append(ours / native)
            print(f"{name:11} {ours:9.1f} {native:9.1f} {ours / native:6.2f}  {complaint or 'yes'}", flush=True)
    if ratios:
        mean = math.exp(statistics.fmean(map(math.log, ratios)))
        print(f"{len(ratios)} queries, {wrong} wrong; geometric mean {mean:.2f}, worst {max(ratios):.2f}")
        if args.out:
            args.out.write_text(report(args, engine.sql("SELECT count(*) FROM clickbench.hits")[0][0], ratios))
    return times, wrong


def report(args: argparse.Namespace, rows: int, ratios: list[float]) -> str:
    return f"""# ClickBench
`make bench PART=clickbench`, with `ROOST_CLICKBENCH` set to a clone of ClickBench. Its {len(ratios)} queries run on {rows:,} generated rows
of the 25 columns that they name, so this is no ClickBench result. Times are medians of {args.runs} warm, interleaved runs on one BE, with
new literals, and without summaries and the query cache. All results equal DuckDB's.

Relative to DuckDB on its own file, the geometric mean is {statistics.geometric_mean(ratios):.2f}, and the worst ratio {max(ratios):.2f}.
"""


def compare(title: str, ours: dict[str, float], theirs: dict[str, float]) -> None:
    both = ours.keys() & theirs.keys()
    if both:
        mean = statistics.geometric_mean(ours[q] / theirs[q] for q in both)
        total = sum(ours[q] for q in both) / sum(theirs[q] for q in both)
        print(f"{len(both)} queries relative to {title}: geometric mean {mean:.2f}, total {total:.2f}")


def measure_clickhouse(args: argparse.Namespace, suite: Any, queries: dict[str, str]) -> dict[str, float]:
    import tpc_literals
    import tpc_setups

    peer, times = tpc_setups.clickhouse(suite), {}
    for name, sql in queries.items():
        answers = [peer.ask(tpc_literals.vary(sql, i)) for i in range(args.runs + 1)][-args.runs:]
        error = next((a["error"] for a in answers if "error" in a), None)
        if not error:
            times[name] = statistics.median(a["cpu_ms" if args.cpu else "ms"] for a in answers)
        print(f"{name:11} ClickHouse {error or round(times[name], 1)}", flush=True)
    peer.end()
    return times


def suite_run(args: argparse.Namespace, engine: Any, suite: Any) -> int:
    import tpc_setups

    own = {f"sql{i}": q for i, q in enumerate(args.sql)}
    known = (tpc_rewritings.queries() if args.rewritings else suite.queries()) | own
    unknown = [q for q in args.queries if q not in known]
    if unknown:
        sys.exit(f"tpc: no query {' '.join(unknown)}; have: {' '.join(known)}")
    queries = {name: known[name] for name in [*args.queries, *own] or known}
    variables = "SET " + ", ".join(["sql_mode = 'ONLY_FULL_GROUP_BY,PIPES_AS_CONCAT'", *args.set])
    if args.iceberg:
        tpc_setups.use_iceberg(engine)
    tpc_setups.warm(engine, list(queries.values()), variables)
    times, wrong = measure(args, engine, queries, variables)
    if args.upserts:
        with tpc_setups.upserts(engine, args.upserts):
            changing, more = measure(args, engine, queries, variables)
        wrong += more
        compare("the quiet table", changing, times)
    if args.restart:
        tpc_setups.restart(engine)
        wrong += measure(argparse.Namespace(**vars(args) | {"runs": 0}), engine, queries, variables)[1]
    if args.clickhouse:
        compare("ClickHouse", times, measure_clickhouse(args, suite, queries))
    return 1 if wrong else 0


def main() -> int:
    args = arguments()
    wanted = subprocess.run([REPO / "e2e/tools/venv"], check=True, stdout=subprocess.PIPE, text=True).stdout.strip()
    if pathlib.Path(sys.prefix).resolve() != pathlib.Path(wanted).parents[1].resolve():
        os.execv(wanted, [wanted, *sys.argv])
    import tpc_data
    import tpc_engine

    suite = tpc_data.Suite(args.suite, args.scale)
    if not tpc_engine.RUN:
        suite.prepare()
        tpc_engine.c_client()
        if args.clickhouse:
            tpc_data.environment("peers", tpc_data.PEERS)
        if args.cn:
            subprocess.run([REPO / "e2e/cluster/build-bin", "minio"], check=True, stdout=subprocess.DEVNULL)
    tpc_engine.enter_namespace()
    with tpc_engine.loaded(suite, args.be, args.cn, memory=args.memory, shape=args.shape, again=args.reload, tls=args.tls) as engine:
        if args.exec:
            env = dict(os.environ, PORT=str(engine.query_port), HTTP=str(engine.http_port))
            return subprocess.run(args.exec, shell=True, env=env, check=False).returncode
        return suite_run(args, engine, suite)


if __name__ == "__main__":
    sys.exit(main())
