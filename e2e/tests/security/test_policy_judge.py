"""Under generated policies, a statement has the same outcome as on a copy with only the permitted rows and the masked values.

test_policy_histories.py judges histories of DDL, and test_policy_forms.py the forms and types of entitlements.
"""
import contextlib
import io
import json
import os

import policy_generator as generator
import pyarrow.parquet
import pymysql
import pytest
import requests
from adbc_driver_flightsql import dbapi
from engine_fixture import PATIENCE, free_ports
from faults_fixture import Faulty
from files_fixture import Store

BY_MONTH = "PARTITION BY date_trunc('month', day) DISTRIBUTED BY HASH(id) BUCKETS 2"
LAYOUTS = [f"{model} KEY (id, day) {BY_MONTH} PROPERTIES ('storage_volume' = '{volume}', 'replication_num' = '1')"
           for model in ("DUPLICATE", "PRIMARY") for volume in ("local", "builtin_storage_volume")] + [None]  # Iceberg
SETTINGS = ["enable_query_cache = true, roost_query_cache_rows = 1", "roost_scan_aggregation_rows = 1, roost_scan_summaries = 'force'",
            "roost_plan_seed = 7"]


@pytest.fixture(scope="module")
def engine():
    (port,) = free_ports(1)
    with Faulty(be=1, cn=1, fe_conf=f"arrow_flight_port = {port}") as e:
        e.flight_port, store = port, Store(e)
        e.sql("CREATE EXTERNAL CATALOG lake PROPERTIES ('type' = 'iceberg', 'iceberg.catalog.type' = 'hadoop', "
              f"'iceberg.catalog.warehouse' = '{store.url}lake', {store.keys}, 'aws.s3.region' = 'us-east-1')")
        e.sql("CREATE USER eva DEFAULT ROLE db_admin")
        yield e


class Books(Store):
    def __init__(self, stack, engine, layout, rows):
        super().__init__(engine)
        self.root, self.eva = (stack.enter_context(engine.connect(user=user, database=self.db, autocommit=True)).cursor()
                               for user in ("root", "eva"))
        self.table = "ledger" if layout else f"lake.{self.db}.ledger"
        if not layout:
            self.run(f"CREATE DATABASE lake.{self.db}")
        self.run(f"CREATE TABLE {self.table} ({generator.COLUMNS}) {layout or 'PARTITION BY (unit)'}",
                 "CREATE TABLE units AS SELECT unit, concat('unit ', unit) name FROM TABLE(generate_series(0, 5)) t(unit)",
                 f"CREATE VIEW everything AS SELECT * FROM {self.table}", "CREATE FUNCTION shout(s STRING) RETURNS upper(s)")
        self.insert(rows)
        self.totals = f"SELECT entity, unit, sum(amount) s, count(*) n, max(iban) m FROM {self.table} WHERE id < 100 GROUP BY 1, 2"

    def run(self, *statements):
        for statement in statements:
            self.root.execute(statement)
        return self.root.fetchall()

    def insert(self, rows):
        self.root.executemany(f"INSERT INTO {self.table} VALUES (%s, %s, %s, %s, %s, %s, %s)", [tuple(row) for row in rows])

    def entitle(self, rights):
        self.root.executemany("INSERT INTO rights VALUES (%s, %s, %s)", [("'luc'@'%'", "US", 3)] + [("'eva'@'%'", *r) for r in rights])

    def protect(self, world):
        self.run("CREATE TABLE rights (login STRING, entity STRING, unit INT)",
                 f"CREATE MATERIALIZED VIEW totals REFRESH DEFERRED MANUAL AS {self.totals}",
                 f"CREATE ROW ACCESS POLICY p AS (e STRING, u INT) RETURNS BOOLEAN -> is_role_in_session('root') OR ({world.filter})",
                 f"CREATE MASKING POLICY m AS (v STRING, u INT) RETURNS STRING -> if(current_role() = 'root', v, {world.mask})",
                 f"ALTER TABLE {self.table} ADD ROW ACCESS POLICY {self.db}.p ON (entity, unit)",
                 f"ALTER TABLE {self.table} MODIFY COLUMN iban SET MASKING POLICY {self.db}.m USING (iban, unit)",
                 "REFRESH MATERIALIZED VIEW totals WITH SYNC MODE")

    def outcome(self, statement):
        try:
            count = self.eva.execute(statement.format(t=self.table))
        except pymysql.MySQLError as error:
            return str(error)
        columns = [c[:2] for c in self.eva.description or ()]
        return count, sorted(self.eva.fetchall(), key=repr), columns, self.eva.connection.show_warnings()

    def stored(self):
        return [generator.Row(*row) for row in self.run(f"SELECT * FROM {self.table} ORDER BY id")]

    def by_interface(self):
        sql, e = f"SELECT id, iban FROM {self.table} ORDER BY id", self.engine
        with dbapi.connect(f"grpc://127.0.0.1:{e.flight_port}", {"username": "eva", "password": ""}, autocommit=True) as link:
            link.adbc_current_db_schema = self.db
            with link.cursor() as cursor:
                cursor.execute(sql)
                yield cursor.fetchall()
        lines = requests.post(f"http://127.0.0.1:{e.http_port}/api/v1/catalogs/default_catalog/databases/{self.db}/sql",
                              json={"query": sql}, auth=("eva", ""), timeout=PATIENCE).text.splitlines()
        yield [tuple(line["data"]) for line in map(json.loads, filter(None, lines)) if "data" in line]
        self.eva.execute(f"PREPARE s FROM '{sql}'")
        yield self.outcome("EXECUTE s")[1]
        self.eva.execute(f"SUBMIT TASK {self.db} AS CREATE TABLE saved AS {sql}")
        e.wait("the task",
               lambda: self.run(f"SELECT 1 FROM information_schema.task_runs WHERE task_name = '{self.db}' AND state = 'SUCCESS'"))
        yield self.run("SELECT * FROM saved")
        self.eva.execute(f"INSERT INTO FILES('path' = '{self.url}out/', 'format' = 'parquet', {self.keys}) {sql}")
        yield [tuple(row.values()) for body in self.read("out/").values()
               for row in pyarrow.parquet.ParquetFile(io.BytesIO(body)).read().to_pylist()]


def compare(real, copy, statements, runs=1):
    for statement in statements:
        expected = copy.outcome(statement)
        assert not isinstance(expected, str) or "fails for any row" in expected, (statement, expected)
        for _ in range(runs):
            assert real.outcome(statement) == expected, statement


@pytest.mark.long("variants", cases=r"(?![034]\])")
@pytest.mark.parametrize("seed", range(200 if os.environ.get("ROOST_SOAK") else len(generator.FILTERS)))
def test_statements(engine, seed):
    world, layout = generator.world(seed), LAYOUTS[seed % len(LAYOUTS)]
    rows, rights = world.rows(range(60)), world.rights()
    queries = world.statements(generator.QUERIES, generator.CONDITIONS + generator.MASKED_CONDITIONS)
    with contextlib.ExitStack() as stack:
        real, copy = Books(stack, engine, layout, rows), Books(stack, engine, layout, world.visible(rows, rights[:1]))
        real.protect(world)
        real.entitle(rights[:1])
        real.eva.execute(f"SET {SETTINGS[seed % len(SETTINGS)]}")
        early = [real.outcome(query) for query in queries[:6] for _ in range(3)]  # which fills the caches
        assert early == [outcome for outcome in map(copy.outcome, queries[:6]) for _ in range(3)]

        real.entitle(rights[1:])
        late = [real.outcome(query) for query in queries[:6]]  # before any DDL empties them
        copy = Books(stack, engine, layout, world.visible(rows, rights))
        copy.run(f"CREATE VIEW totals AS {copy.totals}")
        assert late == [*map(copy.outcome, queries[:6])]

        real.insert(world.poison(rights))
        compare(real, copy, queries, runs=2)
        for seen in real.by_interface():
            assert sorted(seen) == [(row.id, row.iban) for row in world.visible(rows, rights)]

        before = {row.id: row for row in real.stored()}
        hidden = [row for row in before.values() if not world.permits(row, rights)]
        for write in world.statements(generator.WRITES, generator.CONDITIONS) if layout else []:
            compare(real, copy, [write])
            assert real.stored() == sorted(hidden + [row._replace(iban=before[row.id].iban) for row in copy.stored()]), write
