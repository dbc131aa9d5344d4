"""A session of a schema history: it records its statements, and compares tables with their model (history_tables.py)."""

import contextlib
import itertools
import threading
from collections import Counter
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor

import pymysql
from engine_fixture import PATIENCE
from history_cluster import Pause, PausingCluster
from history_tables import COMPUTED, GENERATED, Row, Table

DATABASES = itertools.count()
ID_GAP = 100_000  # beyond the rows of a history


class Violation(Exception):
    """args: its class, and the details."""


def require(holds: object, kind: str, details: object = "") -> None:
    if not holds:
        raise Violation(kind, str(details))


def execute(connection: pymysql.Connection, text: str) -> list[tuple]:
    with connection.cursor() as cursor:
        cursor.execute(text)
        return [tuple(v.decode() if isinstance(v, bytes) else v for v in row) for row in cursor.fetchall()]


class Session:
    def __init__(self, cluster: PausingCluster) -> None:
        self.cluster, self.database = cluster, f"s{next(DATABASES)}"
        self.log: list[str] = []
        self.reserved = 0  # AUTO_INCREMENT values of loads of unknown size
        cluster.sql(f"CREATE DATABASE {self.database}", ssl_disabled=True)
        self.connection = self.connect()

    def connect(self, autocommit: bool | None = None) -> pymysql.Connection:
        return self.cluster.connect(database=self.database, autocommit=autocommit, ssl_disabled=True, conv=pymysql.converters.encoders)

    def close(self) -> None:
        self.connection.close()
        for name in self.database, f"{self.database}_copy":
            self.cluster.sql(f"DROP DATABASE IF EXISTS {name} FORCE", ssl_disabled=True)

    def attempt(self, text: str, other: pymysql.Connection | None = None) -> pymysql.MySQLError | None:
        self.log.append("other: " * bool(other) + text)
        try:
            execute(other or self.connection, text)
        except pymysql.MySQLError as error:
            self.log[-1] += f" -> {error}"
            return error
        return None

    def sql(self, text: str) -> list[tuple]:
        self.log.append(text)
        try:
            return execute(self.connection, text)
        except pymysql.MySQLError as error:
            raise Violation("unexpected error", str(error)) from None

    def request(self, path: str, rows: list[Row], **headers: str) -> str | None:
        """The error, if any."""
        body = "".join("\t".join(row.values()).replace(GENERATED, r"\N") + "\n" for row in rows)
        answer = self.cluster.http("PUT" if body else "POST", f"/api/{path}", body, **headers)
        error = None if answer["Status"] in ("OK", "Success") else answer["Message"]
        self.log.append(f"{path} {headers} {body!r} -> {error or 'OK'}")
        return error

    def load(self, rows: list[Row], **headers: str) -> str | None:
        return self.request(f"{self.database}/t/_stream_load", rows, columns=",".join(rows[0]), **headers)

    def load_step(self, step: str, label: str, row: Row) -> str | None:
        self.reserved += 2**31 * (step == "begin")
        return self.request(f"transaction/{step}", [row] * (step == "load"), db=self.database, table="t", label=label,
                            columns=",".join(row))

    @contextlib.contextmanager
    def setting(self, name: str, value: str) -> Iterator[None]:
        self.sql(f"SET {name} = {value}")
        yield
        self.sql(f"SET {name} = DEFAULT")

    @contextlib.contextmanager
    def meanwhile(self, text: str) -> Iterator[None]:
        """Another session runs the statement, and waits before its writing task until the block has ended."""
        stopped = threading.Event()
        pause = Pause("write", stopped.set)
        self.cluster.pauses[pause.limit] = pause
        self.log.append(f"other: {text} … paused")
        with self.connect() as other, ThreadPoolExecutor(1) as thread:
            execute(other, f"SET query_mem_limit = {pause.limit}")
            result = thread.submit(execute, other, text)
            result.add_done_callback(lambda _: stopped.set())
            try:
                stopped.wait(PATIENCE)
                yield
            finally:
                pause.released.set()
                del self.cluster.pauses[pause.limit]
            self.log.append("other: … resumed")
            require(not result.exception(), "unexpected error", result.exception())

    def learn_ids(self, table: Table, rows: list[tuple]) -> None:
        """A generated value may be any that no other row has, and that is not far beyond theirs."""
        names, name = [c.name for c in table.columns], table.counter().name
        found = {row[names.index("n")]: row[names.index(name)] for row in rows}
        for row in table.rows:
            if row[name] == GENERATED and (value := found.get(row["n"])):
                require(all(other[name] != value for other in table.rows), "repeated id", value)
                require(int(value) < ID_GAP * len(self.log) + self.reserved, "skipped ids", value)
                row[name] = value

    def learn_defaults(self, table: Table, rows: list[tuple]) -> None:
        """Any value but NULL will do, and for a UUID any that no other row has."""
        found = {row[table.columns.index(table.column("n"))]: row for row in rows}
        for at, c in enumerate(table.columns):
            for row in table.rows if c.default.text == COMPUTED else ():
                if row[c.name] == COMPUTED and row["n"] in found and (value := found[row["n"]][at]):
                    require(c.type == "DATETIME" or all(other[c.name] != value for other in table.rows), "repeated UUID", value)
                    row[c.name] = value

    def check(self, table: Table, name: str = "") -> None:
        items = ", ".join(c.read() for c in table.columns) if any(c.read() != c.name for c in table.columns) else "*"
        rows = self.sql(f"SELECT {items} FROM {name or table.name}")
        self.learn_defaults(table, rows)
        if table.counter():
            self.learn_ids(table, rows)
        got, expected = Counter(rows), Counter(table.shown())
        require(got == expected, "wrong rows", f"unexpected {list(got - expected)[:3]}, missing {list(expected - got)[:3]}")
