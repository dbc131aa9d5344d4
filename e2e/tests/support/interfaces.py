"""An engine of any release, and a query's numbers as the real reader of each interface returns them."""

import array
import contextlib
import importlib
import io
import json
import pathlib
import re
import sys
from collections.abc import Iterable, Sequence
from fractions import Fraction
from typing import Any, NamedTuple

import pyarrow
import pyarrow.parquet
import pymysql
import requests
from adbc_driver_flightsql import dbapi
from pymysql.constants import FIELD_TYPE

from browser_fixture import Browser
from engine_fixture import PATIENCE, REPO, free_ports
from releases import Switchable
from files_fixture import Store

KINDS = {FIELD_TYPE.NEWDECIMAL: "decimal", FIELD_TYPE.DOUBLE: "double", FIELD_TYPE.FLOAT: "float",
         **dict.fromkeys([FIELD_TYPE.TINY, FIELD_TYPE.SHORT, FIELD_TYPE.LONG, FIELD_TYPE.LONGLONG], "int")}


class Release(Switchable):
    def __init__(self, programs: pathlib.Path, s3: bool = False) -> None:
        self.build, (self.flight_port,) = programs, free_ports(1)
        super().__init__(s3=s3, fe_conf=f"arrow_flight_port = {self.flight_port}")


class Column(NamedTuple):
    kind: str  # a value of KINDS, "string" or "error"
    values: tuple[Any, ...]
    scale: int = 0
    wide: bool = False  # over 38 digits, in the interfaces where that is another type


def number(value: Any, kind: str) -> Fraction:
    """The text of a floating-point number stands for the nearest value of its type."""
    if kind == "float":
        return Fraction(array.array("f", [float(value)])[0])
    return Fraction(float(value) if kind == "double" else value)


def columns_of(kinds: Sequence[str], rows: Iterable[Sequence[Any]], wide: Sequence[bool] = ()) -> list[Column]:
    """The first column only orders the rows."""
    found = []
    for i, values in enumerate(zip(*sorted(rows, key=lambda row: int(row[0])), strict=True)):
        texts = [v if isinstance(v, str) else f"{v:f}" for v in values if kinds[i] == "decimal" and v is not None]
        numbers = tuple(None if v is None else number(v, kinds[i]) for v in values)
        found.append(Column(kinds[i], numbers, max((len(t.partition(".")[2]) for t in texts), default=0), bool(wide and wide[i])))
    return found[1:]


def kind_of(name: str) -> str:
    return next((kind for kind in KINDS.values() if kind in name), "string")


def of_arrow(table: Any) -> list[Column]:
    table.validate(full=True)
    return columns_of([kind_of(str(t)) for t in table.schema.types], zip(*table.to_pydict().values(), strict=True),
                      [pyarrow.types.is_decimal256(t) for t in table.schema.types])


def of_cursor(cursor: Any, sql: str) -> list[Column]:
    cursor.execute(sql)
    return columns_of([KINDS.get(field[1], "string") for field in cursor.description], cursor.fetchall())


def mysql_connector() -> Any:
    """Oracle's driver, which has the binary protocol. It is installed with the other drivers."""
    sys.path += map(str, (REPO / "build/venv-drivers").glob("lib/*/site-packages"))
    return importlib.import_module("mysql.connector")


class Interfaces:
    NAMES = ("text", "prepared", "flight", "http", "ctas", "export")  # and "download", with a browser

    def __init__(self, stack: contextlib.ExitStack, engine: Release, endpoint: str, browser: bool) -> None:
        connector = mysql_connector()
        self.errors = (pymysql.MySQLError, connector.Error, dbapi.Error, pyarrow.ArrowException, requests.HTTPError, OSError)
        self.engine, self.store, self.serial = engine, Store(engine, endpoint), 0
        self.cursor = stack.enter_context(engine.connect(database=self.store.db, autocommit=True)).cursor()
        self.binary = stack.enter_context(connector.connect(host="127.0.0.1", port=engine.query_port, user="root", database=self.store.db,
                                                            use_pure=True, ssl_disabled=True, autocommit=True))
        self.arrow = stack.enter_context(dbapi.connect(f"grpc://127.0.0.1:{engine.flight_port}", {"username": "root", "password": ""},
                                                       autocommit=True))
        self.arrow.adbc_current_db_schema = self.store.db
        if browser:
            self.page = stack.enter_context(Browser(("root", "")))
            self.page.open(f"http://127.0.0.1:{engine.http_port}/")
            self.page.until("the scripts are loaded", lambda: self.page.run("typeof parquet === 'function'"))

    def text(self, sql: str) -> list[Column]:
        return of_cursor(self.cursor, sql)

    def prepared(self, sql: str) -> list[Column]:
        with self.binary.cursor(prepared=True) as cursor:
            return of_cursor(cursor, sql)

    def flight(self, sql: str) -> list[Column]:
        with self.arrow.cursor() as cursor:
            cursor.execute(sql)
            return of_arrow(cursor.fetch_arrow_table())

    def post(self, sql: str, **options: bool) -> tuple[list[str], list[str]]:
        """The types, and the lines of the rows."""
        answer = requests.post(f"http://127.0.0.1:{self.engine.http_port}/api/v1/catalogs/default_catalog/databases/{self.store.db}/sql",
                               json={"query": sql, **options}, auth=("root", ""), timeout=PATIENCE)
        answer.raise_for_status()
        _, head, *lines = re.findall(".+", answer.text)
        return ([column.get("compactType", column["type"]) for column in json.loads(head)["meta"]],
                [line for line in lines if "data" in json.loads(line)])

    def http(self, sql: str) -> list[Column]:
        types, lines = self.post(sql)
        return columns_of([*map(kind_of, types)], [json.loads(line)["data"] for line in lines])

    def ctas(self, sql: str) -> list[Column]:
        self.cursor.execute("DROP TABLE IF EXISTS copy FORCE")
        self.cursor.execute(f"CREATE TABLE copy DUPLICATE KEY (id) DISTRIBUTED BY HASH(id) BUCKETS 1 AS {sql}")
        return self.text("SELECT * FROM copy")

    def export(self, sql: str) -> list[Column]:
        self.serial += 1
        self.cursor.execute(f"INSERT INTO FILES('path' = '{self.store.url}{self.serial}/', 'format' = 'parquet', {self.store.keys}, "
                            f"'aws.s3.region' = 'us-east-1', 'aws.s3.enable_path_style_access' = 'true') {sql}")
        files = self.store.read(f"{self.serial}/").values()
        return of_arrow(pyarrow.concat_tables(pyarrow.parquet.ParquetFile(io.BytesIO(body)).read() for body in files))

    def download(self, sql: str) -> list[Column]:
        types, lines = self.post(sql, script=True)
        shown = json.dumps({"columns": [f"c{i}" for i in range(len(types))], "types": types, "lines": lines})
        body = self.page.run(f"result = {shown}; parquet().flatMap((part) => [...(part.charAt ? utf8.encode(part) : part)])")
        return of_arrow(pyarrow.parquet.ParquetFile(io.BytesIO(bytes(body))).read())
