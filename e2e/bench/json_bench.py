"""CPU time of loading JSON events and of queries on their paths, beside ClickHouse's JSON type."""
import argparse
import contextlib
import json
import os
import pathlib
import re
import statistics
import subprocess
import sys
import tempfile
from collections.abc import Callable, Iterator
from typing import Any

import duckdb

import tpc_data
from functions_bench import cpu_of_descendants

# isort: split
from faults_fixture import Faulty

ROUNDS = 4
EVENTS = """SELECT 'user-' || hash(x, 1) % 100000 AS account, 1700000000000000 + x * 43210 AS time_us,
    ['view', 'view', 'view', 'click', 'order', 'refund'][1 + (hash(x, 2) % 6)::INT] AS kind,
    {'country': 'C' || hash(x, 3) % 40, 'os': 'system ' || hash(x, 4) % 5, 'build': hash(x, 5) % 300} AS device,
    '/catalog/item/' || hash(x, 6) % 20000 AS page, md5(x::VARCHAR) AS trace,
    CASE WHEN hash(x, 2) % 6 > 3 THEN {'amount': hash(x, 7) % 100000 / 100, 'items': 1 + hash(x, 8) % 9} END AS payment,
    ['t' || x % 7, 't' || x % 11] AS tags"""
QUERIES = {
    "Group by a path": "SELECT string(kind) g, count(*) FROM t GROUP BY g ORDER BY g",
    "Two filters": "SELECT count(*) FROM t WHERE string(device.country) = 'C7' AND int(device.build) < 100",
    "Filter, group and sum": "SELECT string(device.country) g, floor(sum(double(payment.amount)) + 0.005), sum(int(payment.items)) FROM t "
                             "WHERE string(kind) = 'order' GROUP BY g ORDER BY g",
    "Distinct count": "SELECT string(device.os) g, count(DISTINCT string(account)) FROM t GROUP BY g ORDER BY g",
    "100,000 groups": "SELECT string(account) g, min(int(time_us)) m FROM t WHERE string(kind) = 'view' GROUP BY g ORDER BY m",
    "LIKE": "SELECT count(*) FROM t WHERE string(page) LIKE '%/19%'",
}
PATH = re.compile(r"\b(string|int|double)\(([\w.]+)\)")
TYPES = {"string": "String", "int": "Int64", "double": "Float64"}


def cpu_ms() -> float:
    return 1000 * cpu_of_descendants(os.getpid())


@contextlib.contextmanager
def clickhouse(folder: str) -> Iterator[Callable[[str], Any]]:
    argv = [str(tpc_data.environment("peers", tpc_data.PEERS)), str(pathlib.Path(__file__).with_name("tpc_peers.py")), "chdb", folder]
    with subprocess.Popen(argv, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, cwd=folder) as peer:
        def run(sql: str) -> Any:
            assert peer.stdout
            print(json.dumps(sql), file=peer.stdin, flush=True)
            answer = json.loads(peer.stdout.readline())
            assert "error" not in answer, answer
            return answer
        yield run


def comparable(rows: Any) -> list[list[str]]:
    return [[str(value).removesuffix(".0") for value in row] for row in rows]


def compare(own: Any, peer: Callable[[str], Any]) -> list[str]:
    lines, ratios = ["| Query | Roost, first run | Roost | ClickHouse | Ratio |", "|---|---|---|---|---|"], []
    for name, query in QUERIES.items():
        ours, theirs = [], []
        for i in range(ROUNDS):
            sql, before = f"{query} LIMIT {50 + i}", cpu_ms()
            own.execute(PATH.sub(r"get_json_\1(j, '\2')", sql))
            ours.append(cpu_ms() - before)
            answer = peer(PATH.sub(lambda m: f"j.{m[2]}.:{TYPES[m[1]]}", sql))
            theirs.append(answer["cpu_ms"])
            assert comparable(own.fetchall()) == comparable(answer["rows"]), name
        ratios.append(min(ours) / min(theirs))
        lines.append(f"| {name} | {ours[0]:.0f} | {min(ours):.0f} | {min(theirs):.0f} | {ratios[-1]:.2f} |")
    return [*lines, f"| Geometric mean | | | | {statistics.geometric_mean(ratios):.2f} |"]


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--out", type=pathlib.Path)
    parser.add_argument("--rows", type=int, default=2_000_000)
    parser.add_argument("--load-only", action="store_true", help="to compare with another ROOST_BUILD")
    args = parser.parse_args()
    with tempfile.TemporaryDirectory() as folder, Faulty(s3=False) as e, e.connect() as connection, connection.cursor() as own:
        path = pathlib.Path(folder, "events.json")
        duckdb.execute(f"COPY (SELECT time_us AS k, j FROM ({EVENTS} FROM range({args.rows}) r(x)) j) TO '{path}'")
        for sql in ("CREATE DATABASE d", "USE d", "SET enable_query_cache = false, roost_scan_summaries = off",
                    "CREATE TABLE t (k BIGINT, j JSON) DUPLICATE KEY(k) DISTRIBUTED BY HASH(k) BUCKETS 2"):
            own.execute(sql)
        before = cpu_ms()
        answer = e.stream_load("d", "t", path.read_bytes(), format="json", ignore_json_size="true", timeout=600)
        spent = cpu_ms() - before
        assert answer["Status"] == "Success", answer
        stored = sum(file.stat().st_size for file in e.folder.rglob("*.segment"))
        lines = ["# JSON paths", "", f"`make bench PART=json`. "
                 f"A Stream Load of {args.rows:,} generated events ({path.stat().st_size >> 20} MiB) "
                 f"takes {spent / 1000:.2f} CPU seconds and stores {stored >> 20} MiB."]
        if not args.load_only:
            own.execute("ANALYZE TABLE t")
            with clickhouse(folder) as peer:
                for sql in ("SET use_query_condition_cache = 0", "CREATE TABLE t (k Int64, j JSON) ENGINE = MergeTree ORDER BY k",
                            f"INSERT INTO t SELECT * FROM file('{path}', JSONEachRow, 'k Int64, j JSON')", "OPTIMIZE TABLE t FINAL"):
                    peer(sql)
                lines += ["", f"Queries are in CPU milliseconds, the least of {ROUNDS} interleaved runs without result caches.",
                          "ClickHouse is chDB on a MergeTree table, with typed subcolumns of its JSON type. All results are equal.", "",
                          *compare(own, peer)]
    print("\n".join(lines))
    if args.out:
        args.out.write_text("\n".join(lines) + "\n")
    return 0


if __name__ == "__main__":
    sys.exit(main())
