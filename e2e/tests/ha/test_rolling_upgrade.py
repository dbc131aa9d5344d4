"""A rolling upgrade from the previous release under load, with default settings. With -s the test prints its figures."""

import collections
import itertools
import signal
import threading

import pymysql
import pytest
from disk_fixture import s3_access
from engine_fixture import BUILD
from ha_fixture import Replicated
from releases import Switchable, release
from tools.tiers import PREVIOUS_RELEASE

pytestmark = pytest.mark.long("faults")
SHARED = "PROPERTIES ('storage_volume' = 'builtin_storage_volume')"
LOCAL = "DISTRIBUTED BY HASH(k) BUCKETS 2 PROPERTIES ('storage_volume' = 'local', 'replication_num' = '3')"
TABLES = {"d.log": LOCAL, "d.keyed": f"PRIMARY KEY (k) {LOCAL}", "d.shared": SHARED, "lake.d.t": ""}
ACCOUNTS, FACTS = 10, 3000


class Cluster(Switchable, Replicated):
    def __init__(self):
        super().__init__(fes=3, be=3, cn=2)
        self.build = release(PREVIOUS_RELEASE)
        self.start_s3()

    def create_tables(self):
        self.sql("CREATE EXTERNAL CATALOG lake PROPERTIES ('type' = 'iceberg', 'iceberg.catalog.type' = 'hadoop', "
                 f"'iceberg.catalog.warehouse' = 's3://roost/lake', {s3_access(self.conf('fe')['aws_s3_endpoint'])})")
        for database in "d", "lake.d":
            self.sql(f"CREATE DATABASE {database}")
        for table, clauses in TABLES.items():
            self.sql(f"CREATE TABLE {table} (k INT NOT NULL, fe INT) {clauses}")
        self.sql(f"CREATE TABLE lake.d.facts AS SELECT g % {ACCOUNTS} AS k, CAST(g AS DECIMAL(12, 2)) AS amount "
                 f"FROM TABLE(generate_series(1, {FACTS})) s(g)")
        self.sql(f"CREATE TABLE d.accounts {LOCAL} AS SELECT g AS k FROM TABLE(generate_series(0, {ACCOUNTS - 1})) s(g)")


class Client(threading.Thread):
    """Uses one FE. It writes to each table in turn, reads its own rows, and runs a report whose answer is known."""

    def __init__(self, e, fe):
        super().__init__(daemon=True)
        self.e, self.fe, self.ended = e, fe, threading.Event()
        self.restarts = 0  # It is odd while the FE restarts.
        self.rounds, self.counts, self.failures = 0, collections.Counter(), []
        self.acknowledged = {table: set() for table in TABLES}
        self.uncertain = set()

    def ask(self, sql):
        before = self.restarts
        try:
            rows = self.e.sql(sql, fe=self.fe)
        except pymysql.MySQLError as error:
            self.counts["failed"] += 1
            if before == self.restarts and before % 2 == 0:
                self.failures.append((sql, error))
            self.ended.wait(0.2)
            return None
        self.counts[sql.split()[0]] += 1
        return rows

    def check(self, table):
        rows = self.ask(f"SELECT k FROM {table} WHERE fe = {self.fe}")
        if rows is not None and sorted(k for k, in rows if k not in self.uncertain) != sorted(self.acknowledged[table]):
            self.failures.append((table, rows))

    def report(self, least):
        rows = self.ask(f"SELECT k, sum(amount) FROM lake.d.facts JOIN d.accounts USING (k) WHERE amount > {least} GROUP BY k ORDER BY k")
        wanted = tuple((k, sum(g for g in range(least + 1, FACTS + 1) if g % ACCOUNTS == k)) for k in range(ACCOUNTS))
        if rows not in (None, wanted):
            self.failures.append((least, rows))

    def run(self):
        for n, table in enumerate(itertools.cycle(TABLES)):
            if self.ended.is_set():
                return
            k = 3 * n + self.fe
            inserted = self.ask(f"INSERT INTO {table} VALUES ({k}, {self.fe})") is not None
            (self.acknowledged[table] if inserted else self.uncertain).add(k)
            self.check(table)
            self.report(n % 50)
            self.rounds += 1


def test_only_the_queries_of_a_restarting_fe_fail():
    def await_rounds():
        before = [client.rounds for client in clients]
        e.wait("each client has used each table", lambda: all(c.rounds > n + len(TABLES) for c, n in zip(clients, before, strict=True)))

    with Cluster() as e:
        e.create_tables()
        clients = [Client(e, fe) for fe in range(3)]
        for client in clients:
            client.start()
        try:
            await_rounds()
            e.build = BUILD
            for name in "cn0", "cn1", "be0", "be1", "be2":
                e.restart(name, how=signal.SIGTERM)
                await_rounds()
            for client in reversed(clients):
                client.restarts += 1
                e.restart(e.name(client.fe), how=signal.SIGTERM)
                client.restarts += 1
                await_rounds()
            e.wait("the level rises", lambda: e.rows("SHOW PROC '/feature_level'")[0]["State"] == "CURRENT")
            await_rounds()
        finally:
            for client in clients:
                client.ended.set()
                client.join()
        print(f"\n{dict(sum((client.counts for client in clients), collections.Counter()))}")
        assert [client.failures for client in clients] == [[]] * 3
