"""CPU time to fetch a large result by Flight SQL and by the MySQL protocol, and to get a connector's first batch."""
import argparse
import collections
import ctypes
import importlib
import pathlib
import socket
import statistics
import struct
import subprocess
import sys
import time
from collections.abc import Callable
from typing import Any

import duckdb
import requests
from adbc_driver_flightsql import dbapi

E2E = pathlib.Path(__file__).resolve().parents[1]
sys.path += [str(E2E), str(E2E / "tests/support"), str(E2E / "tests/load")]
fixture: Any = importlib.import_module("engine_fixture")
thrift = importlib.import_module("test_connector_read")

ROWS = 3_000_000
TABLE = ("CREATE TABLE d.{name} DISTRIBUTED BY HASH(id) BUCKETS 1 AS SELECT g id, CAST(g * 7919 % 100003 AS INT) customer, "
         "CAST(g * 31 % 1000000 * 0.01 AS DECIMAL(12, 2)) amount, sqrt(g) score, CAST(days_add('2020-01-01', g % 2000) AS DATE) day, "
         "concat('product-', g * 13 % 50021) product FROM TABLE(generate_series(1, {rows})) s(g)")


def tool(name: str, argument: str) -> pathlib.Path:
    return pathlib.Path(subprocess.check_output([E2E / "tools" / name, argument], text=True).strip())


def cpu(pid: int) -> float:
    """Of the process and its children."""
    clock = ctypes.c_int()
    ctypes.CDLL(None).clock_getcpuclockid(pid, ctypes.byref(clock))
    children = subprocess.run(["pgrep", "-P", str(pid)], capture_output=True, check=False).stdout.split()
    return time.clock_gettime(clock.value) + sum(cpu(int(child)) for child in children)


def cost(engine: Any, work: Callable[[], object]) -> list[float]:
    """CPU seconds of the FE, the BE and this process."""
    def now() -> list[float]:
        return [*(cpu(p.popen.pid) for p in engine.processes.values()), time.process_time()]

    before = now()
    work()
    return [after - start for after, start in zip(now(), before, strict=True)]


def by_mysql(engine: Any) -> float:
    argv = ["mysql", "-h127.0.0.1", f"-P{engine.query_port}", "-uroot", "--quick", "--raw", "-e", "SELECT * FROM d.large"]
    return cost(engine, lambda: subprocess.run(argv, stdout=subprocess.DEVNULL, check=True))[0]


def first_batch(engine: Any, table: str) -> float:
    """Wall time of the first get_next."""
    plan = requests.post(f"http://127.0.0.1:{engine.http_port}/api/d/{table}/_query_plan", json={"sql": f"SELECT * FROM d.{table}"},
                         auth=("root", ""), timeout=60).json()
    (tablet, where), = plan["partitions"].items()
    with socket.create_connection(where["routings"][0].split(":")) as link, link.makefile("rwb") as stream:
        texts = [(number, thrift.TEXT, thrift.text(text)) for number, text in ((5, plan["opaqued_query_plan"]), (9, "root"), (10, ""))]
        opened = thrift.call(stream, "open_scanner", (4, thrift.LIST, struct.pack(">biq", thrift.I64, 1, int(tablet))), *texts)
        start = time.monotonic()
        thrift.call(stream, "get_next", (1, thrift.TEXT, thrift.text(opened[2].decode())))
        seconds = time.monotonic() - start
        thrift.call(stream, "close_scanner")
    return seconds


def measure(engine: Any, cursor: Any, rounds: int) -> dict[str, list[tuple[float, float]]]:
    sys.path += map(str, tool("venv", "polars").parents[1].glob("lib/*/site-packages"))
    polars = importlib.import_module("polars")

    def by_flight() -> Any:
        cursor.execute("SELECT * FROM d.large")
        return polars.from_arrow(cursor.fetch_arrow_table())

    for sql in "CREATE DATABASE d", TABLE.format(name="large", rows=ROWS), TABLE.format(name="small", rows=ROWS // 10):
        engine.sql(sql)
    duck = duckdb.connect(engine.folder / "peer.duckdb")
    duck.from_arrow(by_flight().to_arrow()).create("large")
    duck.execute("CHECKPOINT")
    assert len(duck.table("large").pl()) == ROWS
    pairs = collections.defaultdict(list)
    for _ in range(rounds):
        pairs["CPU time of all processes, by Flight SQL into polars | DuckDB in process"].append(
            (sum(cost(engine, by_flight)), cost(engine, lambda: duck.table("large").pl())[-1]))
        pairs["CPU time of the FE, by the MySQL text protocol | By Flight SQL"].append((by_mysql(engine), cost(engine, by_flight)[0]))
        pairs["Wall time to a connector's first batch | A tenth of the rows"] += [
            (first_batch(engine, "large"), first_batch(engine, "small")) for _ in range(5)]
    return pairs


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--out", type=pathlib.Path, required=True)
    parser.add_argument("--rounds", type=int, default=5)
    args, (port,) = parser.parse_args(), fixture.free_ports(1)
    with (fixture.Engine(fe_conf=f"arrow_flight_port = {port}") as engine,
          dbapi.connect(f"grpc://127.0.0.1:{port}", {"username": "root", "password": ""}, autocommit=True) as link,
          link.cursor() as cursor):
        pairs = measure(engine, cursor, args.rounds)
    text = (f"# Fetching large results\n\n`make bench PART=clients`: {ROWS:,} rows of BIGINT, INT, DECIMAL, DOUBLE, DATE and VARCHAR "
            f"in one tablet. Medians of {args.rounds} interleaved rounds.\n\n"
            "| Measure | Baseline | Seconds | Baseline seconds | Ratio |\n|---|---|---|---|---|\n")
    for title, rounds in pairs.items():
        ours, baseline = map(statistics.median, zip(*rounds, strict=True))
        text += f"| {title} | {ours:.3f} | {baseline:.3f} | {ours / baseline:.2f} |\n"
    args.out.write_text(text)
    print(text)


if __name__ == "__main__":
    main()
