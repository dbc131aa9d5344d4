"""The parts of `make bench`."""
from typing import NamedTuple


class Part(NamedTuple):
    subject: str  # completes "PART measures", in the help of run_parts.py
    command: str = ""  # by default PART_bench.py


README = ["engine", "scan", "newnodes", "bi", "monthend", "monthend-large", "close", "cache", "autoscaling", "analysts"]
PARTS = {
    "engine": Part("these workloads on local tables, relative to DuckDB."),
    "scan": Part("finance reports on 60 million rows in Iceberg, on a new CN and on a warm one, relative to DuckDB."),
    "newnodes": Part("TPC-H at scale 10 on six new CNs, relative to one."),
    "goal": Part("the time and cost of TPC-H queries at scale 10 under each kind of `query_goal`."),
    "monthend": Part("the reports of many sessions while the ledger changes.",
                     "monthend_bench.py --rows 60000000 --tables iceberg --samples 12"),
    "monthend-large": Part("the month end on 600 million rows, with a data cache that holds them and with a quarter of it.",
                           "monthend_bench.py --rows 60000000 --copies 10 --cache-shares 0.25 --tables iceberg "
                           "--mixes narrow --memory 16G --reports 200 --samples 25"),
    "bi": Part("reports through views, calendars and finance models, relative to hand-written forms and to DuckDB."),
    "terabytes": Part("planning, tasks and requests on Iceberg tables of up to 150,000 files of 256 MB, with 200 columns."),
    "autoscaling": Part("waits and node hours under Roost and under an HPA on CPU."),
    "analysts": Part("response times and node hours of large reports, under Roost and under HPAs on CPU.", "autoscaling_reports.py"),
    "tables": Part("large Stream Loads, upserts, ADD COLUMN, and queries during many small loads."),
    "import": Part("`roost load` relative to curl, and the cost of checking totals. A file with totals is read twice."),
    "sorting": Part("the CPU time that a sort key adds to a write, and the rows that it lets a filter skip."),
    "load": Part("the latency and throughput of Routine Load.", "load_bench.py --only latency throughput"),
    "changes": Part("the statements of a month-end close, such as MERGE, UPDATE and DELETE, relative to DuckDB."),
    "close": Part("the CPU time of postings, revaluations, allocations, restatements, exports and questions that are asked once."),
    "upkeep": Part("commits, manifests and the compaction of an Iceberg table after 1,000 small MERGEs."),
    "failover": Part("how long writes pause when a zone is cut off."),
    "clickbench": Part("ClickBench's queries on generated rows, relative to DuckDB. Set `ROOST_CLICKBENCH` to a clone of ClickBench.",
                       "tpc.py clickbench"),
    "cache": Part("SSB at scale 10 with the query cache and summaries, relative to without them."),
    "firstrun": Part("what summaries cost and save in the first runs of a report."),
    "lookups": Part("the CPU time and rate of lookups by primary key, also during upserts."),
    "functions": Part("the CPU time of scalar and aggregate functions, relative to DuckDB."),
    "json": Part("queries on paths of a JSON column, relative to ClickHouse."),
    "events": Part("these functions relative to ClickHouse, and the error of `approx_count_distinct`."),
    "clients": Part("the CPU time of a large result over Flight SQL and over the MySQL protocol."),
    "scan-distinct": Part("two reports with many distinct values, on 60 million rows.",
                          "scan_bench.py --only vendors unbalanced --title 'Distinct counts beyond memory'"),
    "scan-changed": Part("finance reports after position deletes, a widened column and an append.",
                         "scan_bench.py --rows 6000000 --tables iceberg deletes widened appended --rounds 5 --alone "
                         "--title 'Iceberg tables after changes'"),
    "scan-latency": Part("a new CN's first reports when each request takes 30 ms longer.",
                         "scan_bench.py --latency 0 30 --rounds 0 --alone --title 'Latency of object storage'"),
    "lake": Part("TPC-H on Iceberg and Hive relative to native tables, the bytes read, and planning with 100,000 files."),
    "upserts": Part("queries on an Iceberg table after many small commits."),
    "members": Part("reports on members of structs, relative to flat columns."),
    "views": Part("the delay and cost of an incremental refresh, and 100 concurrent tasks."),
    "policy": Part("the CPU time that a row access policy adds.", "policy_bench.py --rows 300000"),
    "scaleout": Part("the time and throughput of short reports on up to eight CNs.", "scaleout_bench.py ledger"),
    "crowd": Part("1,000 simultaneous queries in little memory, small queries among them, and the weights of resource groups."),
    "catalog": Part("planning, commits and the FE's memory with 10,000 tables and a million rowsets."),
    "policies": Part("autoscaling policies in the simulator."),
}
# These parts have no section. An empty command has the same default.
UNPUBLISHED = {
    "connectors": "load_bench.py --only memory spark_reads --title 'Memory of loads, and Spark reads'",
    "fixedcost": "",
    "layouts": "engine_bench.py layouts",
    "money": "",
    "peers": "engine_bench.py peers",
    "reports": "",
    "scan-large": "scan_bench.py --tables local shared --title 'Native tables larger than memory'",
}
