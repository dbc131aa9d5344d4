#!/usr/bin/env python3
"""Lookups by key in Primary Key tables: a static one, and a partitioned one that takes an upsert for every 20 lookups.

ROOST_BENCH_ROWS is the size of each table (10,000,000); ROOST_BENCH_SECONDS the length of a run (5).
"""
import argparse
import contextlib
import datetime
import json
import os
import pathlib
import random
import statistics
import subprocess
import sys

REPO = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(REPO / "e2e/tests/support"))

from engine_fixture import Engine  # noqa: E402 (after the path)

ROWS = int(os.environ.get("ROOST_BENCH_ROWS", "10000000"))
SECONDS = os.environ.get("ROOST_BENCH_SECONDS", "5")
CLIENTS = 16
DAYS = 100  # as in sqlload.c
DAILY = "PARTITION BY date_trunc('day', day)"
BATCH = 20  # lookups for each upsert
# Title, protocol, the table that is read, and the one that takes upserts.
RUNS = (("Unpartitioned, unchanging", "text", "static"),
        ("Partitioned, with upserts", "text", "changing", "changing"),
        ("The same as a prepared statement", "prepared", "changing", "changing"))


def cpu(pid: int) -> float:
    """Microseconds of CPU time so far of a process and its children."""
    total = 0.0
    for task in pathlib.Path(f"/proc/{pid}/task").iterdir():
        with contextlib.suppress(OSError):
            total += int((task / "schedstat").read_text(encoding="ascii").split()[0]) / 1000
            total += sum(cpu(int(child)) for child in (task / "children").read_text(encoding="ascii").split())
    return total


def fill(engine: Engine) -> None:
    engine.sql("CREATE DATABASE d")
    for table, partitions in (("static", ""), ("changing", DAILY)):
        engine.sql(f"CREATE TABLE d.{table} (day DATE NOT NULL, k BIGINT NOT NULL, v BIGINT) PRIMARY KEY (day, k) {partitions} "
                   "DISTRIBUTED BY HASH(k) BUCKETS 4")
        engine.sql(f"INSERT INTO d.{table} SELECT days_add('1970-01-01', g * {DAYS} DIV {ROWS}), g, 7 * g "
                   f"FROM TABLE(generate_series(0, {ROWS - 1})) AS s(g)")


def lookup_cpu(engine: Engine, batches: int) -> list[list[float]]:
    """For the static and the changing table, the median CPU time of a lookup on the FE and on the BE."""
    pids = [engine.processes[name].popen.pid for name in ("fe", "be0")]
    chance = random.Random(1)
    samples: dict[str, list[list[float]]] = {"static": [], "changing": []}

    def key() -> tuple[datetime.date, int]:
        k = chance.randrange(ROWS)
        return datetime.date(1970, 1, 1) + datetime.timedelta(k * DAYS // ROWS), k

    with contextlib.closing(engine.connect(database="d", autocommit=True)) as connection, connection.cursor() as cursor:
        for _ in range(batches):
            day, k = key()
            cursor.execute(f"INSERT INTO changing VALUES ('{day}', {k}, {7 * k})")
            for table in chance.sample(sorted(samples), 2):
                before = [cpu(pid) for pid in pids]
                for day, k in (key() for _ in range(BATCH)):
                    cursor.execute(f"SELECT v FROM {table} WHERE day = '{day}' AND k = {k}")
                    if list(cursor.fetchall()) != [(7 * k,)]:
                        sys.exit(f"a wrong answer from {table}")
                samples[table].append([(cpu(pid) - at) / BATCH for pid, at in zip(pids, before, strict=True)])
    return [[statistics.median(part) for part in zip(*one[batches // 2:], strict=True)] for one in samples.values()]


def rate(engine: Engine, protocol: str, *tables: str) -> float:
    done = subprocess.run([REPO / "build/sqlload", str(engine.query_port), "d", protocol, str(CLIENTS), SECONDS, str(ROWS), *tables],
                          check=True, stdout=subprocess.PIPE, text=True)
    answer = json.loads(done.stdout)
    if answer["wrong"]:
        sys.exit(f"{answer['wrong']} wrong answers from {tables[0]}")
    return float(answer["a_second"])


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--out", type=pathlib.Path, default=pathlib.Path("/dev/stdout"))
    parser.add_argument("--batches", type=int, default=1000, help="of lookups whose CPU time is measured")
    parser.add_argument("--rounds", type=int, default=3, help="of throughput runs")
    args = parser.parse_args()
    subprocess.run(["sh", "-c", "gcc -O2 -std=gnu23 -D_GNU_SOURCE -Wall -o build/sqlload e2e/bench/sqlload.c "
                    "$(mariadb_config --cflags --libs) -lpthread"], cwd=REPO, check=True)
    with Engine(be=1, worker_conf="mem_limit = 2G") as engine:
        fill(engine)
        static, changing = lookup_cpu(engine, args.batches)
        rounds = [[rate(engine, *one[1:]) for one in RUNS] for _ in range(args.rounds)]
    lines = ["# Point lookups", "",
             f"`make bench PART=lookups`: random keys in Primary Key tables of {ROWS:,} rows on one BE, on {os.cpu_count()} cores. The "
             f"changing table has {DAYS} daily partitions, and takes a single-row INSERT for every {BATCH} lookups. Every answer is "
             "checked.", "",
             f"One client alternates between the tables in batches of {BATCH} lookups. The figures are medians of the last "
             f"{args.batches // 2} batches, without the CPU time of the INSERTs.", "",
             "| Table | CPU µs a lookup: FE | BE | Relative |", "|---|---|---|---|"]
    lines += [f"| {run[0]} | {fe:.0f} | {be:.0f} | {(fe + be) / sum(static):.2f} |"
              for run, (fe, be) in zip(RUNS, (static, changing), strict=False)]
    if rounds:
        lines += ["", f"{CLIENTS} clients, which also run the INSERTs; median of {args.rounds} interleaved runs of {SECONDS} s:", "",
                  "| Table | Lookups a second |", "|---|---|"]
        lines += [f"| {run[0]} | {statistics.median(rates):,.0f} |" for run, rates in zip(RUNS, zip(*rounds, strict=True), strict=True)]
    args.out.write_text("\n".join(lines) + "\n", encoding="utf-8")


if __name__ == "__main__":
    main()
