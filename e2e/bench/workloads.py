"""Workloads that one file defines, such as ledger.sql: the data, Roost's tables, views, and the queries."""
import os
import pathlib
import re
import sys

import duckdb

ROWS = {"ledger": 6_000_000, "billing": 3_000_000, "clickbench": 4_000_000, "shapes": 4_000_000}  # of the fact table, at scale 1


def sections(name: str) -> dict[str, str]:
    parts = re.split(r"^-- @ (.*)\n", pathlib.Path(__file__).with_name(f"{name}.sql").read_text(), flags=re.M)
    return dict(zip(parts[1::2], parts[2::2], strict=True))


def statements(name: str, section: str) -> list[str]:
    return [sql.strip() for sql in sections(name).get(section, "").split(";") if sql] if name in ROWS else []


def definition(name: str, table: str) -> str:
    """CREATE TABLE without PROPERTIES."""
    return next(sql for sql in statements(name, "roost") if sql.split()[2] == table)


def sort_keys(name: str) -> dict[str, str]:
    return {sql.split()[2]: key for sql in statements(name, "roost") for key in re.findall(r" KEY (\(.*?\))", sql)}


def queries(name: str) -> dict[str, str]:
    if name != "clickbench":
        return {title[2:]: sql for title, sql in sections(name).items() if title.startswith("q ")}
    path = pathlib.Path(os.environ.get("ROOST_CLICKBENCH", ""), "clickhouse/queries.sql")
    if not path.exists():
        sys.exit("Set ROOST_CLICKBENCH to a clone of https://github.com/ClickHouse/ClickBench.")
    return {f"q{n:02}": sql.rstrip(";") for n, sql in enumerate(path.read_text().splitlines())}


def generate(name: str, scale: str, folder: pathlib.Path) -> None:
    for part in ("parquet", "queries"):
        (folder / part).mkdir(parents=True)
    for title, sql in queries(name).items():
        (folder / f"queries/{title}.sql").write_text(sql)
    with duckdb.connect() as con:
        con.execute(sections(name)["data"].format(rows=int(ROWS[name] * float(scale))))
        for (table,) in con.execute("SHOW TABLES").fetchall():
            con.execute(f"COPY {table} TO '{folder}/parquet/{table}.parquet'")
