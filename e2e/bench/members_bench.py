"""Warm reports on the members of structs in a cloud bill, relative to the same reports on flat columns."""
import argparse
import re
import statistics
import sys
import time
from typing import Any

import duckdb
from functions_bench import cost, cpu_of_descendants

# isort: split
from lake_fixture import Lake, parquet

LIMIT = 1.3
FILES = 6
BILL = """SELECT DATE '2026-01-01' + (i * 180 // {rows})::INT AS day,
    {{'id': (hash(i, 1) % 60)::INT, 'description': 'Service ' || hash(i, 1) % 60}} AS service,
    if(hash(i, 2) % 50 = 0, NULL, {{'id': 'project-' || hash(i, 3) % 900, 'number': (hash(i, 3) % 900)::INT,
        'location': {{'region': 'region-' || hash(i, 4) % 25, 'zone': 'zone-' || hash(i, 4) % 75}}}}) AS project,
    {{'cost': (hash(i, 5) % 100000 / 100)::DECIMAL(18, 2), 'quantity': hash(i, 6) % 5000 / 8, 'unit': 'hours'}} AS charge
    FROM range({first}, {end}) r(i)"""
REPORTS = {
    "Cost by service": "SELECT service.description, sum(charge.cost) FROM {} GROUP BY 1",
    "Projects of a region": "SELECT project.id, sum(charge.cost), sum(charge.quantity) FROM {} "
                            "WHERE project.location.region = 'region-7' GROUP BY 1 ORDER BY 2 DESC, 1 LIMIT 20",
    "Days of a project": "SELECT day, sum(charge.cost) FROM {} WHERE project.id = 'project-42' GROUP BY 1",
    "Teams, by a join": "SELECT team, sum(charge.cost) FROM {} JOIN folder.d.teams ON project.number = owned GROUP BY 1",
}


def arrow(sql: str) -> Any:
    relation = duckdb.sql(sql)
    assert relation is not None, sql
    return relation.to_arrow_table()


def load(lake: Lake, rows: int) -> None:
    teams = arrow("SELECT i::INT owned, 't' || i % 12 team FROM range(900) r(i)")
    lake.put("folder/d/teams/0.parquet", parquet(teams))
    for i in range(FILES):
        nested = arrow(BILL.format(rows=rows, first=rows * i // FILES, end=rows * (i + 1) // FILES))
        flat = nested.flatten().flatten()
        lake.put(f"folder/d/nested/{i}.parquet", parquet(nested))
        lake.put(f"folder/d/flat/{i}.parquet", parquet(flat.rename_columns([name.replace(".", "_") for name in flat.column_names])))


def measure(lake: Lake, cursor: Any, report: str, runs: int) -> list[float]:
    """The median CPU milliseconds on members and on flat columns."""
    pids = [process.popen.pid for name, process in lake.processes.items() if name.startswith(("fe", "be", "cn"))]

    def clock() -> float:
        return sum(time.clock_gettime(~pid << 3 | 2) + cpu_of_descendants(pid) for pid in pids)
    flat = re.sub(r"\b(service|project|charge)\.[\w.]+", lambda path: path[0].replace(".", "_"), report)
    pair = [report.format("folder.d.nested"), flat.format("folder.d.flat")]
    results = set()
    for sql in pair * 5:
        cursor.execute(sql)
        results.add(frozenset(cursor.fetchall()))
    assert len(results) == 1, report
    times = [[cost(cursor, sql, clock) for sql in pair] for _ in range(runs)]
    return [statistics.median(side) for side in zip(*times, strict=True)]


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--out", type=argparse.FileType("w"), default=sys.stdout)
    parser.add_argument("--rows", type=int, default=6_000_000)
    parser.add_argument("--runs", type=int, default=21)
    args = parser.parse_args()
    lines = ["# Members of structs",
             f"`make bench PART=members`. CPU time of warm reports on a cloud bill of {args.rows:,} rows in {FILES} Parquet files, as the "
             f"median of {args.runs} interleaved runs without the query cache.", "",
             "| Report | Summaries | Members, ms | Flat columns, ms | Ratio |", "|---|---|---|---|---|"]
    worst = 0.0
    with Lake(be=0, cn=1) as lake, lake.connect(autocommit=True) as connection:
        load(lake, args.rows)
        cursor = connection.cursor()
        for summaries in "off", "force":
            cursor.execute(f"SET enable_query_cache = false, roost_scan_summaries = '{summaries}'")
            for name, report in REPORTS.items():
                members, flat = measure(lake, cursor, report, args.runs)
                worst = max(worst, members / flat)
                lines.append(f"| {name} | {summaries} | {members:.1f} | {flat:.1f} | {members / flat:.2f} |")
    print("\n".join(lines), file=args.out)
    return int(worst > LIMIT)


if __name__ == "__main__":
    sys.exit(main())
