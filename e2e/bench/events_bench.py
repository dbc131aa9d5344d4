"""CPU time of funnels, retention, array filters and unnest beside ClickHouse, and the error of approx_count_distinct."""
import argparse
import contextlib
import json
import math
import os
import pathlib
import statistics
import subprocess
import sys
import tempfile
from collections.abc import Callable, Iterator
from typing import Any

import tpc_data
from functions_bench import cpu_of_descendants

# isort: split
from engine_fixture import Engine

ROUNDS = 5
SETS = 40
# Both engines compute the same rows from x; h is a hash of it.
EVENTS = """SELECT CAST('2024-01-01 00:00:00' AS DATETIME) + INTERVAL x SECOND AS ts, h % 50021 AS who,
    ['view', 'view', 'search', 'cart', 'buy'][h % 5 + 1] AS action,
    {slice}([concat('tag-', h % 53), concat('tag-', h % 101), concat('tag-', h % 211), concat('tag-', h % 7)], 1, h % 4 + 1) AS tags,
    {slice}([h % 997, h % 991, h % 983, h % 977], 1, h % 4 + 1) AS prices
    FROM (SELECT x, x * x % 2147483647 * 48271 % 2147483647 AS h FROM (SELECT generate_series AS x FROM {series}) s) g"""
STEPS = "action = 'view', action = 'cart', action = 'buy'"
VISITS = "action = 'view' AND ts < '2024-01-02', action = 'buy' AND ts >= '2024-01-08' AND ts < '2024-01-09'"
# A query, and Roost's and ClickHouse's text for its gap.
CASES = {
    "funnel": ("SELECT n, count(*) FROM (SELECT {} AS n FROM events GROUP BY who) g GROUP BY n",
               f"window_funnel(86400, ts, 0, [{STEPS}])", f"windowFunnel(86400)(ts, {STEPS})"),
    "retention": ("SELECT sum(r[1]), sum(r[2]) FROM (SELECT retention({}) AS r FROM events GROUP BY who) g", f"[{VISITS}]", VISITS),
    "array_contains": ("SELECT count(*) FROM events WHERE {}(tags, 'tag-17')", "array_contains", "has"),
    "arrays_overlap": ("SELECT count(*) FROM events WHERE {}(tags, ['tag-17', 'tag-99'])", "arrays_overlap", "hasAny"),
    "any_match": ("SELECT count(*) FROM events WHERE {}(p -> p > 900, prices)", "any_match", "arrayExists"),
    "array_filter": ("SELECT sum({}(p -> p > 500, prices))) FROM events", "array_length(array_filter", "length(arrayFilter"),
    "unnest": ("SELECT tag, count(*) FROM events {} GROUP BY tag", ", unnest(tags) u(tag)", "ARRAY JOIN tags AS tag"),
    "unnest of two arrays": ("SELECT action, tag, sum(price) FROM events {} GROUP BY action, tag",
                             ", unnest(tags, prices) u(tag, price)", "ARRAY JOIN tags AS tag, prices AS price"),
}
Run = Callable[[str], Any]


@contextlib.contextmanager
def clickhouse() -> Iterator[Run]:
    program = [str(tpc_data.environment("peers", tpc_data.PEERS)), str(pathlib.Path(__file__).with_name("tpc_peers.py")), "chdb"]
    with tempfile.TemporaryDirectory() as folder, \
            subprocess.Popen([*program, folder], text=True, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as peer:
        def run(sql: str) -> Any:
            assert peer.stdin
            assert peer.stdout
            print(json.dumps(sql), file=peer.stdin, flush=True)
            answer = json.loads(peer.stdout.readline())
            assert "error" not in answer, answer
            return answer
        yield run


def measure(own: Run, peer: Run, ours: str, theirs: str) -> tuple[float, float]:
    before = cpu_of_descendants(os.getpid())
    rows = own(ours)
    cost = 1000 * (cpu_of_descendants(os.getpid()) - before)
    answer = peer(theirs)
    assert sorted(list(map(str, row)) for row in rows) == sorted(list(map(str, row)) for row in answer["rows"]), ours
    return cost, answer["cpu_ms"]


def report(own: Run, peer: Run, rows: int) -> Iterator[str]:
    yield "# Funnels, arrays and distinct counts\n"
    yield (f"`make bench PART=events`. CPU milliseconds of the whole query over {rows:,} events on one BE,\n"
           f"without result caches: the least of {ROUNDS} interleaved runs. ClickHouse is chDB on a MergeTree table, with equal results.\n")
    yield "| Query | Roost | ClickHouse | Ratio |\n|---|---|---|---|"
    ratios = []
    for name, (sql, ours, theirs) in CASES.items():
        runs = [measure(own, peer, f"{sql.format(ours)} LIMIT {rows + i}", sql.format(theirs)) for i in range(ROUNDS)]
        roost, other = map(min, zip(*runs, strict=True))
        ratios.append(roost / other)
        yield f"| {name} | {roost:.0f} | {other:.0f} | {ratios[-1]:.2f} |"
    yield f"| geometric mean | | | {statistics.geometric_mean(ratios):.2f} |\n"
    counts = own(f"SELECT count(*), approx_count_distinct(concat('user-', x)) FROM TABLE(generate_series(0, {5000 * SETS ** 2 - 1})) g(x) "
                 "GROUP BY floor(sqrt(x / 5000e0))")
    error = math.sqrt(statistics.mean((estimate / exact - 1) ** 2 for exact, estimate in counts))
    yield (f"The error of `approx_count_distinct` is {error:.2%}: the root mean square over {len(counts)} sets of {min(counts)[0]:,} to "
           f"{max(counts)[0]:,} strings.")


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--out", type=pathlib.Path)
    parser.add_argument("--rows", type=int, default=1_000_000)
    args = parser.parse_args()
    series = f"generate_series(1, {args.rows})"
    with Engine() as e, e.connect() as connection, connection.cursor() as cursor, clickhouse() as peer:
        def own(sql: str) -> Any:
            cursor.execute(sql)
            return cursor.fetchall()
        for sql in ("CREATE DATABASE d", "USE d", "SET enable_query_cache = false, roost_scan_summaries = off",
                    "CREATE TABLE events AS " + EVENTS.format(slice="array_slice", series=f"TABLE({series})"), "ANALYZE TABLE events"):
            own(sql)
        for sql in ("SET use_query_condition_cache = 0",
                    "CREATE TABLE events ENGINE = MergeTree ORDER BY ts AS " + EVENTS.format(slice="arraySlice", series=series),
                    "OPTIMIZE TABLE events FINAL"):
            peer(sql)
        text = "\n".join(report(own, peer, args.rows)) + "\n"
    print(text)
    if args.out:
        args.out.write_text(text)
    return 0


if __name__ == "__main__":
    sys.exit(main())
