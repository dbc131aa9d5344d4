"""The interfaces through which close_bench.py sends rows to a table of the database d."""
import contextlib
import importlib
import pathlib
import subprocess
import sys
from collections.abc import Callable
from typing import Any

from adbc_driver_flightsql import dbapi
from close_steps import COLUMNS

REPO = pathlib.Path(__file__).resolve().parents[2]
Rows = list[tuple]
Sender = Callable[[str, Rows], None]


def add_environments() -> None:
    """Makes the drivers and pandas importable. The first call needs the network."""
    for name in ("drivers", "writers"):
        subprocess.run([REPO / "e2e/tools/venv", name], check=True, stdout=subprocess.DEVNULL)
        sys.path += map(str, (REPO / f"build/venv-{name}").glob("lib/*/site-packages"))


def insert_text(table: str, rows: Rows) -> str:
    """The generated values contain no quotes."""
    def literal(value: object) -> str:
        return f"'{value}'" if isinstance(value, str) or hasattr(value, "year") else str(value)
    return f"INSERT INTO {table} VALUES " + ", ".join(f"({', '.join(map(literal, row))})" for row in rows)


def flight_cursor_of(stack: contextlib.ExitStack, engine: Any) -> Any:
    address = f"grpc://127.0.0.1:{engine.conf('fe')['arrow_flight_port']}"
    link = stack.enter_context(dbapi.connect(address, {"username": "root", "password": ""}, autocommit=True))
    return stack.enter_context(link.cursor())


def senders(stack: contextlib.ExitStack, engine: Any) -> dict[str, Sender]:
    pandas, sqlalchemy, connector = map(importlib.import_module, ("pandas", "sqlalchemy", "mysql.connector"))
    plain = stack.enter_context(engine.connect(database="d")).cursor()
    binary = stack.enter_context(connector.connect(host="127.0.0.1", port=engine.query_port, user="root", database="d", autocommit=True))
    prepared_cursor = binary.cursor(prepared=True)
    pool = sqlalchemy.create_engine(f"mysql+pymysql://root@127.0.0.1:{engine.query_port}/d")
    stack.callback(pool.dispose)
    flight_cursor = flight_cursor_of(stack, engine)

    def text(table: str, rows: Rows) -> None:
        plain.execute(insert_text(table, rows))

    def prepared(table: str, rows: Rows) -> None:
        statement = f"INSERT INTO {table} VALUES " + ", ".join([f"({', '.join('?' * len(COLUMNS))})"] * len(rows))
        # The driver prepares a statement again unless it gets the same string object.
        prepared_cursor.execute(sys.intern(statement), [value for row in rows for value in row])

    def flight(table: str, rows: Rows) -> None:
        flight_cursor.executemany(f"INSERT INTO d.{table} VALUES ({', '.join('?' * len(COLUMNS))})", rows)

    def stream_load(table: str, rows: Rows) -> None:
        answer = engine.stream_load("d", table, "".join("\t".join(map(str, row)) + "\n" for row in rows))
        if answer["Status"] != "Success":
            raise RuntimeError(f"Stream Load into {table} failed: {answer}")

    def to_sql(table: str, rows: Rows) -> None:
        pandas.DataFrame(rows, columns=COLUMNS).to_sql(table, pool, if_exists="append", index=False)

    return {"text": text, "prepared": prepared, "Flight SQL": flight, "Stream Load": stream_load, "pandas": to_sql}
