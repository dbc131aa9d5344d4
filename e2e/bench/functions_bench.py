"""CPU time of functions, beside DuckDB's nearest equivalents on the same rows."""
import argparse
import contextlib
import os
import pathlib
import re
import statistics
import sys
import tempfile
import time
from collections.abc import Callable
from typing import Any

import duckdb

import tpc_engine  # noqa: F401 (puts the fixtures on the path)

# isort: split
from engine_fixture import Engine

ROUNDS = 3
BASELINE = "x + u"  # shows the cost of the query and its scan, and does not count in the mean
DOCUMENT = """concat('{"account": "ACC-', x % 997, '", "amount": ', x, ', "memo": "invoice of the northern office", '
              , '"party": {"country": "C', x % 31, '", "rating": 3}}')"""
TABLE = f"""CREATE TABLE t AS SELECT x, x * 7919 % 20011 AS u, x % 5 AS step, x / 7e0 AS r, concat('user-', x * 7919 % 100003) AS s,
    CAST('2024-01-01' AS DATETIME) + INTERVAL (x * 61) SECOND AS ts, concat(x % 28 + 1, '.', x % 12 + 1, '.', 1000 + x % 8999) AS written,
    CAST(x * 7919 % 10000019 / 100 AS DECIMAL(18, 2)) AS amount, CAST(x * 7919 % 20000003 / 100 - 90000 AS DECIMAL(28, 4)) AS booked,
    CAST(x * 31 AS STRING) AS digits, [x % 7, x % 11, x % 13, x % 17] AS a,
    CAST({DOCUMENT} AS JSON) AS j FROM """
# Roost's expression, and DuckDB's if it differs.
SCALARS = [("get_json_string(j, '$.party.country')", "j ->> '$.party.country'"),
           ("get_json_int(j, '$.amount')", "(j ->> '$.amount')::BIGINT"),
           ("json_object('id', x, 'name', s)", ""),
           ("date_format(ts, '%Y-%m-%d %H:%i')", "strftime(ts, '%Y-%m-%d %H:%M')"),
           ("str_to_date(written, '%d.%m.%Y')", "strptime(written, '%d.%m.%Y')::DATE"),
           ("from_unixtime(x * 61)", "make_timestamp(x * 61000000)"), ("unix_timestamp(ts)", "epoch(ts)::BIGINT"),
           ("date_add(ts, INTERVAL 3 DAY)", ""), ("months_add(ts, 1)", "ts + INTERVAL 1 MONTH"),
           ("datediff(ts, '2024-06-30')", "date_diff('day', DATE '2024-06-30', ts::DATE)"),
           ("timestampdiff(HOUR, '2024-01-01', ts)", "date_sub('hour', TIMESTAMP '2024-01-01', ts)"),
           ("date_trunc('month', ts)", ""), ("month(ts)", ""), ("week(ts, 3)", "week(ts)"), ("dayofweek(ts)", ""), ("last_day(ts)", ""),
           ("CAST(r AS STRING)", ""), ("CAST(ts AS STRING)", ""), ("CAST(digits AS BIGINT)", ""), ("CAST(digits AS DOUBLE)", ""),
           ("CAST(digits AS DECIMAL(18, 2))", ""),
           ("greatest(x, u)", ""), ("abs(x - u)", ""), ("round(amount, 1)", ""), ("floor(r)", "floor(r)::BIGINT"), ("sqrt(r)", ""),
           ("ln(r)", ""), ("if(step = 1, x, u)", ""), ("ifnull(nullif(step, 2), u)", ""),
           ("upper(s)", ""), ("lpad(s, 14, '0')", ""), ("split_part(s, '-', 2)", ""), ("concat(s, '/', digits)", ""),
           ("substring(digits, 2, 4)", ""), ("trim(digits)", ""), ("replace(written, '.', '-')", ""), ("md5(digits)", ""),
           ("char_length(digits)", ""), ("locate('7', digits)", "instr(digits, '7')"),
           ("regexp_extract(s, '([0-9]+)', 1)", ""), ("regexp_replace(s, '[0-9]+', '#')", "regexp_replace(s, '[0-9]+', '#', 'g')"),
           ("array_contains(a, 5)", ""), ("array_sum(a)", "list_sum(a)"), ("array_join(a, ',')", "array_to_string(a, ',')"),
           ("array_length(array_distinct(a))", ""), ("array_sort(a)[2]", "")]
PER_USER = "SELECT max(v) FROM (SELECT {} AS v FROM t GROUP BY u) g"
CASES = [(own, f"SELECT max({own}) FROM t", f"SELECT max({peer or own}) FROM t") for own, peer in SCALARS] + [
    *[(name, sql, sql) for name, sql in [
        ("GROUP BY floor(booked / 1000)", "SELECT max(n) FROM (SELECT count(*) AS n FROM t GROUP BY floor(booked / 1000)) g"),
        ("sum(amount * (1 - step * 0.01))", "SELECT sum(amount * (1 - step * 0.01)) FROM t")]],
    ("retention", PER_USER.format("retention([step = 0, step = 1])[2]"), PER_USER.format("bool_or(step = 0) AND bool_or(step = 1)")),
    ("group_concat", PER_USER.format("length(group_concat(s))"), PER_USER.format("strlen(string_agg(s))")),
    ("max_by", PER_USER.format("max_by(s, r)"), PER_USER.format("max_by(s, r)")),
    ("window_funnel", PER_USER.format("window_funnel(9000000, ts, 0, [step = 0, step = 1, step = 2])"), ""),
    ("hll_union_agg(hll_hash(s))", "SELECT hll_union_agg(hll_hash(s)) FROM t", "SELECT approx_count_distinct(s) FROM t"),
    ("hll_union_agg(hll_hash(x))", "SELECT hll_union_agg(hll_hash(x)) FROM t", "SELECT approx_count_distinct(x) FROM t"),
    ("approx_count_distinct(x)", "SELECT approx_count_distinct(x) FROM t", "SELECT approx_count_distinct(x) FROM t"),
    ("approx_count_distinct(s), grouped", PER_USER.format("approx_count_distinct(s)"), PER_USER.format("approx_count_distinct(s)")),
    ("percentile_approx(r, 0.99)", "SELECT percentile_approx(r, 0.99) FROM t", "SELECT approx_quantile(r, 0.99) FROM t"),
    ("percentile_union(percentile_hash(r))", "SELECT percentile_approx_raw(percentile_union(percentile_hash(r)), 0.99) FROM t",
     "SELECT approx_quantile(r, 0.99) FROM t"),
    (BASELINE, "SELECT max(x + u) FROM t", "SELECT max(x + u) FROM t"),
    ("bitmap_union", "SELECT bitmap_union_count(b) FROM sets", ""),
    ("bitmap_intersect", "SELECT bitmap_count(bitmap_intersect(b)) FROM sets", "")]


def cpu_of_descendants(pid: int) -> float:
    total = 0.0
    for children in pathlib.Path(f"/proc/{pid}/task").glob("*/children"):
        with contextlib.suppress(OSError):
            for child in map(int, children.read_text().split()):
                total += time.clock_gettime(~child << 3 | 2) + cpu_of_descendants(child)  # clock_getcpuclockid(3)
    return total


def cost(cursor: Any, sql: str, clock: Callable[[], float]) -> float:
    before = clock()
    cursor.execute(sql)
    cursor.fetchall()
    return 1000 * (clock() - before)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--out", type=pathlib.Path)
    parser.add_argument("--rows", type=int, default=2_000_000)
    parser.add_argument("--only", default="", help="a regular expression for the names of the cases")
    parser.add_argument("--members", type=int, default=20_000_000)
    args = parser.parse_args()
    lines = ["# Functions, JSON paths and bitmaps", "",
             f"`make bench PART=functions`. "
             f"CPU time of the whole query over {args.rows:,} rows, without caches:",
             f"the least of {ROUNDS} interleaved runs. Each engine reads its own storage format, warm. "
             f"The four bitmaps have {args.members:,} members in all.",
             "Aggregation in the scan is off, because it would compute a function only once for each distinct value.",
             "", "<details>", "", "| Function | Roost, ms | DuckDB, ms | Ratio |", "|---|---|---|---|"]
    ratios: dict[str, float] = {}
    with (Engine() as e, e.connect() as connection, connection.cursor() as own, tempfile.TemporaryDirectory() as folder,
          duckdb.connect(f"{folder}/peer.db", config={"threads": 1}) as peer):
        peer.execute(f"{TABLE} generate_series(1, {args.rows}) g(x); CHECKPOINT")
        for sql in ("CREATE DATABASE d", "USE d", "SET enable_query_cache = false", "SET roost_scan_aggregation_rows = 0",
                    f"{TABLE} TABLE(generate_series(1, {args.rows})) g(x)",
                    "CREATE TABLE sets AS SELECT x % 4 AS k, bitmap_agg(x DIV 4 * (2 + x % 4)) AS b "
                    f"FROM TABLE(generate_series(1, {args.members})) g(x) GROUP BY 1", "ANALYZE TABLE t", "ANALYZE TABLE sets"):
            own.execute(sql)
        for name, ours, theirs in (case for case in CASES if re.search(args.only, case[0])):
            runs = [(cost(own, f"{ours} LIMIT {i + 1}", lambda: cpu_of_descendants(os.getpid())),
                     cost(peer, theirs, time.process_time) if theirs else 0) for i in range(ROUNDS)]
            roost, duck = map(min, zip(*runs, strict=True))
            if theirs and name != BASELINE:
                ratios[name] = roost / duck
            lines.append(f"| `{name}` | {roost:.0f} | " + (f"{duck:.0f} | {roost / duck:.2f} |" if theirs else "| |"))
    lines += ["", "</details>"]
    if ratios:
        worst = ", ".join(f"`{name}` {ratios[name]:.2f}" for name in sorted(ratios, key=ratios.__getitem__, reverse=True)[:5])
        lines += ["", f"The geometric mean of the {len(ratios)} ratios to DuckDB is {statistics.geometric_mean(ratios.values()):.2f}.",
                  f"The worst are {worst}."]
    if computed := [ratio for name, ratio in ratios.items() if not name.startswith("get_json")]:
        lines.append(f"Without the JSON paths, which are stored as columns, the mean is {statistics.geometric_mean(computed):.2f}.")
    print("\n".join(lines))
    if args.out:
        args.out.write_text("\n".join(lines) + "\n")
    return 0


if __name__ == "__main__":
    sys.exit(main())
