"""Every kind of write, held at a phase of its run, against every DDL on its source or its target.

The oracle is the same engine, which runs the two one after the other in both orders. The final tables, and which of the two
succeeded, must be those of one order. An operation may also lose with a conflict, and must then have had no effect.
"""

import contextlib
import dataclasses
import itertools
import json
import os
import signal
from collections.abc import Callable, Iterator
from concurrent.futures import Future, ThreadPoolExecutor
from typing import Any

import pymysql
from faults_fixture import Faulty, call, children_of

from conftest import wait_until
from freezing import freeze

COLUMNS = "k INT NOT NULL, debit DECIMAL(9, 2), credit DECIMAL(9, 2), code STRING"
SWAPPED = "k INT NOT NULL, credit DECIMAL(9, 2), debit DECIMAL(9, 2), code STRING"
LAYOUT = ("KEY (k) PARTITION BY RANGE (k) (PARTITION low VALUES LESS THAN ('10'), PARTITION high VALUES LESS THAN ('20')) "
          "DISTRIBUTED BY HASH (k) BUCKETS 1")
FORMS = {"duplicate": f"DUPLICATE {LAYOUT}", "primary": f"PRIMARY {LAYOUT}",
         "shared": f"DUPLICATE {LAYOUT} PROPERTIES ('storage_volume' = 'builtin_storage_volume')"}
FILES = "FILES('path' = 's3://roost/{db}/{files}', 'format' = 'parquet')"

# The target is t. The source is s, or the view v of it. The second element lists what DDL is run against.
WRITES = {
    "values": ("INSERT INTO t VALUES (5, 50, 0, 'x')", "t"),
    "some columns": ("INSERT INTO t (k, debit) VALUES (1, 50)", "t"),
    "insert": ("INSERT INTO t SELECT * FROM s", "ts"),
    "insert by name": ("INSERT INTO t BY NAME SELECT * FROM v", "tsv"),
    "insert from itself": ("INSERT INTO t (k, debit, credit, code) SELECT k + 2, debit, credit, code FROM t", "t"),
    "overwrite": ("INSERT OVERWRITE t SELECT * FROM s", "ts"),
    "overwrite partition": ("INSERT OVERWRITE t PARTITION (low) SELECT * FROM s PARTITION (low)", "ts"),
    "update": ("UPDATE t SET debit = debit + 1", "t"),
    "update from": ("UPDATE t SET debit = v.debit FROM v WHERE v.k = t.k", "tsv"),
    "delete": ("DELETE FROM t WHERE debit > 150", "t"),
    "merge": ("MERGE INTO t USING s ON s.k = t.k WHEN MATCHED THEN UPDATE SET debit = s.debit "
              "WHEN NOT MATCHED THEN INSERT VALUES (s.k, s.debit, s.credit, s.code)", "ts"),
    "create as": ("CREATE TABLE made AS SELECT * FROM s", "s"),
    "create as view": ("CREATE TABLE made AS SELECT * FROM v", "sv"),
    "unload": (f"INSERT INTO {FILES} SELECT * FROM v", "sv"),
    "refresh": ("REFRESH MATERIALIZED VIEW m WITH SYNC MODE", "sv"),
    "compact": ("ALTER TABLE t COMPACT", "t"),
    "redistribute": ("ALTER TABLE t DISTRIBUTED BY HASH (k) BUCKETS 2", "t"),
    "convert": ("ALTER TABLE t MODIFY COLUMN code INT", "t"),
    "generate": ("ALTER TABLE t ADD COLUMN balance DECIMAL(10, 2) AS debit - credit", "t"),
    "background compaction": ("", "t"),
    "load": ("", "t"),
    "partial load": ("", "t"),
}
TABLE_DDL = {
    "move": "ALTER TABLE {} MODIFY COLUMN credit DECIMAL(9, 2) AFTER k",
    "add": "ALTER TABLE {} ADD COLUMN extra INT DEFAULT '7' AFTER k",
    "drop column": "ALTER TABLE {} DROP COLUMN debit",
    "replace column": "ALTER TABLE {} DROP COLUMN debit, ADD COLUMN debit DECIMAL(9, 2) DEFAULT '3' AFTER k",
    "exchange names": "ALTER TABLE {} RENAME COLUMN debit TO x, RENAME COLUMN credit TO debit, RENAME COLUMN x TO credit",
    "widen": "ALTER TABLE {} MODIFY COLUMN debit DECIMAL(18, 4)",
    "default": "ALTER TABLE {} ALTER COLUMN credit SET DEFAULT 9",
    "comment": "ALTER TABLE {} COMMENT = 'changed'",
    "order": "ALTER TABLE {} ORDER BY (credit)",
    "index": "CREATE INDEX i ON {} (code) USING BITMAP",
    "add partition": "ALTER TABLE {} ADD PARTITION top VALUES LESS THAN ('30')",
    "add temporary partition": "ALTER TABLE {} ADD TEMPORARY PARTITION staged VALUES LESS THAN ('10')",
    "drop partition": "ALTER TABLE {} DROP PARTITION low",
    "rename partition": "ALTER TABLE {} RENAME PARTITION low bottom",
    "truncate partition": "TRUNCATE TABLE {} PARTITION (low)",
    "recover partition": "RECOVER PARTITION high FROM {}",
    "expire": "ALTER TABLE {} SET ('partition_retention_condition' = 'k >= 10')",
    "truncate": "TRUNCATE TABLE {}",
    "swap": "ALTER TABLE {} SWAP WITH other",
    "rename": "ALTER TABLE {} RENAME renamed",
    "drop": "DROP TABLE {}",
    "convert": "ALTER TABLE {} MODIFY COLUMN code BIGINT",
    "generate": "ALTER TABLE {} ADD COLUMN twice DECIMAL(10, 2) AS 2 * debit",
    "redistribute": "ALTER TABLE {} DISTRIBUTED BY HASH (k) BUCKETS 3",
}
VIEW_DDL = {
    "reorder": "CREATE OR REPLACE VIEW v AS SELECT k, credit, debit, code FROM s",
    "refine": "ALTER VIEW v AS SELECT k, debit * 1.0001 AS debit, credit, code FROM s",
    "drop": "DROP VIEW v",
}
READS_ROWS = ("convert", "generate", "redistribute")  # this DDL is held too, and the two race once they are released
TRANSACTIONAL = ("values", "some columns", "insert", "overwrite", "update", "delete", "merge")


@dataclasses.dataclass(frozen=True)
class Pair:
    write: str
    phase: str
    ddl: str
    on: str
    form: str = "duplicate"

    def __str__(self) -> str:
        return "-".join(dataclasses.astuple(self)).replace(" ", "_")


def phases(write: str) -> list[str]:
    if write in ("load", "partial load"):
        return ["uncommitted", "prepared"]
    return ["queued"] + ["running"] * (write != "background compaction") + ["uncommitted"] * (write in TRANSACTIONAL)


def pairs() -> list[Pair]:
    return [Pair(write, phase, ddl, on, form) for write, (_, objects) in WRITES.items() for on in objects
            for ddl in (VIEW_DDL if on == "v" else TABLE_DDL) for form in (FORMS if on == "t" else ["duplicate"])
            for phase in phases(write) if write != "partial load" or form == "primary"]


def prepare(engine: Faulty) -> None:
    """Creates the tables of the report that fills the queue."""
    engine.sql("CREATE DATABASE slow")
    engine.sql("CREATE TABLE slow.on_be AS SELECT 1 AS k")
    engine.sql("CREATE TABLE slow.on_cn PROPERTIES ('storage_volume' = 'builtin_storage_volume') AS SELECT 1 AS k")


class Trial:
    """One run of a pair, in a database of its own."""

    numbers = itertools.count()
    writes = WRITES

    def __init__(self, engine: Faulty, pair: Pair) -> None:
        self.engine, self.pair, self.db = engine, pair, f"matrix{next(self.numbers)}"
        self.link, self.writer = engine.connect(ssl_disabled=True), engine.connect(ssl_disabled=True)
        self.errors: dict[str, tuple[Any, ...]] = {}
        self.sql(f"CREATE DATABASE {self.db}")
        self.link.select_db(self.db)
        self.writer.select_db(self.db)
        objects = self.writes[pair.write][1]
        if "t" in objects:
            self.create("t", COLUMNS, "(1, 100, 1, '10'), (2, 200, 2, '20'), (11, 300, 3, '30')")
        if "s" in objects:
            self.create("s", COLUMNS, "(1, 400, 4, '40'), (3, 500, 5, '50'), (12, 600, 6, '60')")
            self.sql("CREATE VIEW v AS SELECT * FROM s")
        if pair.ddl == "swap":
            self.create("other", SWAPPED, "(1, 7, 700, 'n/a'), (13, 8, 800, '80')")
        if pair.ddl == "recover partition":
            self.sql(f"ALTER TABLE {pair.on} DROP PARTITION high")
        if pair.write == "refresh":
            self.sql("CREATE MATERIALIZED VIEW m REFRESH DEFERRED MANUAL AS SELECT * FROM v")
        if (pair.write, pair.phase) == ("refresh", "running"):
            # Refreshes have their own executor, which can be stopped only once it exists.
            self.sql("CREATE MATERIALIZED VIEW earlier REFRESH DEFERRED MANUAL AS SELECT * FROM v")
            self.sql("REFRESH MATERIALIZED VIEW earlier WITH SYNC MODE")
            self.sql("DROP MATERIALIZED VIEW earlier")

    def close(self) -> None:
        self.writer.close()
        self.sql(f"DROP DATABASE {self.db} FORCE")
        self.link.close()

    def sql(self, statement: str, link: Any = None) -> list[Any]:
        with (link or self.link).cursor() as cursor:
            cursor.execute(statement)
            return list(cursor.fetchall())

    def create(self, name: str, columns: str, rows: str) -> None:
        self.sql(f"CREATE TABLE {name} ({columns}) {FORMS[self.pair.form]}")
        self.sql(f"INSERT INTO {name} VALUES {rows}")

    def attempt(self, who: str, statement: str, link: Any) -> None:
        try:
            self.sql(statement, link)
        except pymysql.MySQLError as error:
            self.errors.setdefault(who, error.args)

    def load_step(self, step: str, body: str = "") -> None:
        headers = {"Authorization": "Basic cm9vdDo=", "db": self.db, "table": "t", "label": "held"}
        if self.pair.write == "partial load":
            headers |= {"partial_update": "true", "columns": "k, debit"}
        port = int(self.engine.conf("be0")["be_http_port"])
        answer = json.loads(call(port, "PUT" if body else "POST", f"/api/transaction/{step}", body, headers)[2])
        if answer["Status"] != "OK":
            self.errors.setdefault("write", (1213, answer["Message"]))

    def write(self, before_commit: Callable[[], None] = lambda: None) -> None:
        statement = self.writes[self.pair.write][0].format(db=self.db, files="")
        if self.pair.write == "background compaction":
            for k in range(12):
                assert self.engine.stream_load(self.db, "t", f"{k % 10}\t9\t0\t1")["Status"] == "Success"
        elif not statement:
            self.load_step("begin")
            self.load_step("load", "1\t50" if self.pair.write == "partial load" else "5\t50\t0\tx")
            if self.pair.phase == "prepared":
                self.load_step("prepare")
            before_commit()
            self.load_step("commit")
        elif self.pair.phase == "uncommitted":
            self.sql("BEGIN", self.writer)
            self.attempt("write", statement, self.writer)
            before_commit()
            self.attempt("write", "COMMIT", self.writer)
        else:
            self.attempt("write", statement, self.writer)

    def ddl(self) -> None:
        with self.engine.connect(database=self.db, ssl_disabled=True) as link:
            self.attempt("ddl", (VIEW_DDL if self.pair.on == "v" else TABLE_DDL)[self.pair.ddl].format(self.pair.on), link)
            if self.pair.ddl == "expire" and "ddl" not in self.errors:
                wait_until("the partition expires", lambda: len(self.sql(f"SHOW PARTITIONS FROM {self.pair.on}", link)) == 1)

    def await_queries(self, state: str, n: int, unless: Future[None] | None = None) -> None:
        wait_until(f"{n} queries are {state}", lambda: (unless and unless.done()) or
                   sum(state in row for row in self.sql("SHOW RUNNING QUERIES")) >= n, every=0.04)

    @contextlib.contextmanager
    def full_queue(self, pool: ThreadPoolExecutor) -> Iterator[None]:
        self.sql("SET GLOBAL query_queue_concurrency_limit = 1")
        with self.engine.connect(ssl_disabled=True) as link:
            report = pool.submit(self.sql, "SELECT sleep(600 * a.k * b.k) FROM slow.on_be a, slow.on_cn b", link)
            try:
                self.await_queries("RUNNING", 1)
                yield
            finally:
                self.sql(f"KILL QUERY {link.thread_id()}")
                self.sql("SET GLOBAL query_queue_concurrency_limit = 0")
                report.exception()

    @contextlib.contextmanager
    def stopped_executors(self) -> Iterator[None]:
        executors = [pid for name in ("be0", "cn0") for pid in children_of(self.engine.processes[name].popen.pid, "roost-duck")]
        try:
            for pid in executors:
                with contextlib.suppress(ProcessLookupError):  # idle executors end
                    freeze(pid)
            yield
        finally:
            for pid in executors:
                with contextlib.suppress(ProcessLookupError):
                    os.kill(pid, signal.SIGCONT)

    def concurrently(self) -> None:
        if self.pair.phase in ("uncommitted", "prepared"):
            self.write(self.ddl)
            return
        queued, background = self.pair.phase == "queued", self.pair.write == "background compaction"
        state = "PENDING" if queued else "RUNNING"
        wait_until("earlier work has ended", lambda: not self.sql("SHOW RUNNING QUERIES"), every=0.04)
        with ThreadPoolExecutor(3) as pool:
            with self.full_queue(pool) if queued else self.stopped_executors():
                write = pool.submit(self.write)
                if background:
                    write.result()
                self.await_queries(state, 1, None if background else write)
                assert background or not write.done() or self.errors, "the write was not held"
                ddl = pool.submit(self.ddl)
                if self.pair.ddl in READS_ROWS:
                    self.await_queries(state, 2, ddl)
                else:
                    ddl.result()
            write.result()
            ddl.result()
        wait_until("its transactions have ended", lambda: not any(self.db in row for row in self.sql("SHOW TRANSACTIONS")), every=0.04)

    def contents(self, relation: str) -> Any:
        try:
            with self.link.cursor() as cursor:
                cursor.execute(f"SELECT * FROM {relation}")
                return [column[0] for column in cursor.description], sorted(" ".join(map(str, row)) for row in cursor.fetchall())
        except pymysql.MySQLError as error:
            return error.args[0]

    def state(self) -> dict[str, Any]:
        found = {name: self.contents(name) for name, in self.sql("SHOW TABLES") if name != "v"}
        for name in set(found) - {"m"}:
            found[f"definition of {name}"] = self.sql(f"SHOW CREATE TABLE {name}")[0][1]
        if self.pair.write == "unload":
            found["files"] = self.contents(FILES.format(db=self.db, files="*"))
        return found


def check(engine: Faulty, pair: Pair, kind: type[Trial] = Trial) -> None:
    with contextlib.closing(kind(engine, pair)) as trial:
        trial.concurrently()
        got, errors = trial.state(), trial.errors
    # Single statements start again by themselves.
    may_lose = (pair.phase in ("uncommitted", "prepared") and pair.ddl != "generate") or "redistribute" in (pair.write, pair.ddl)
    lost = {who for who, error in errors.items() if may_lose and error[0] in (1146, 1213)}
    assert len(lost) < 2, errors
    serial = []
    for order in [("write", "ddl"), ("ddl", "write")][:1 if pair.write == "background compaction" else 2]:
        with contextlib.closing(kind(engine, pair)) as trial:
            for who in order:
                if who not in lost:
                    getattr(trial, who)()
            serial.append((trial.state(), trial.errors))
        if serial[-1][0] == got and set(trial.errors) == set(errors) - lost:
            return
    raise AssertionError("no serial order gives\n" + "\n".join(map(str, [(got, errors), "but they give", *serial])))
