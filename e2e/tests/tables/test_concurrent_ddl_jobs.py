"""The matrix of support/ddl_matrix.py for load jobs and for writes to Iceberg tables: a sample, or all of it in the soak."""

import json

import pytest
from ddl_matrix import COLUMNS, FORMS, TABLE_DDL, VIEW_DDL, Pair, Trial, check, prepare
from faults_fixture import SOAK
from kafka_fixture import Kafka
from lake_fixture import Lake
from pyiceberg.types import DecimalType, IntegerType

from conftest import wait_until

pytestmark = pytest.mark.long("variants")

JOBS = {
    "pipe": ("CREATE PIPE job PROPERTIES ('auto_ingest' = 'false') AS INSERT INTO {table} "
             "SELECT * FROM FILES('path' = 's3://roost/feed/*', 'format' = 'parquet')", "t"),
    "export": ("EXPORT TABLE {table} TO 's3://roost/{db}/' WITH BROKER", "t"),
    "routine load": ("CREATE ROUTINE LOAD job ON {table} PROPERTIES ('max_batch_interval' = '1') FROM KAFKA ({source})", "t"),
}
ICEBERG_WRITES = {
    "append": ("INSERT INTO glue.d.{db} SELECT * FROM v", "s"),
    "append by name": ("INSERT INTO glue.d.{db} BY NAME SELECT * FROM v", "s"),
    "append from itself": ("INSERT INTO glue.d.{db} SELECT * FROM glue.d.{db}", ""),
    "overwrite": ("INSERT OVERWRITE glue.d.{db} SELECT * FROM v", "s"),
}
ICEBERG_DDL = {  # by another engine
    "move": lambda t: t.update_schema().move_after("credit", "k"),
    "add": lambda t: t.update_schema().add_column("extra", IntegerType()),
    "drop column": lambda t: t.update_schema().delete_column("debit"),
    "replace column": lambda t: t.update_schema().delete_column("debit").add_column("debit", DecimalType(9, 2)),
    "exchange names": lambda t: t.update_schema().rename_column("debit", "credit").rename_column("credit", "debit"),
    "widen": lambda t: t.update_schema().update_column("debit", DecimalType(18, 2)),
    "partition": lambda t: t.update_spec().add_identity("code"),
}
PHASES = ("queued", "running")


class Job(Trial):
    """A job follows its table, so one that is created after the DDL uses the table's new name."""

    writes = JOBS
    table = "t"
    source = ""

    def show(self, what):
        return self.engine.rows(f"SHOW {what} FROM {self.db}")

    def outcome(self):
        """Whether it succeeded; None while it runs."""
        if self.pair.write == "export":
            return {"FINISHED": True, "CANCELLED": False}.get(self.show("EXPORT")[0]["State"])
        pipes = self.show("PIPES")
        if pipes and pipes[0]["STATE"] == "RUNNING":
            return None
        return bool(pipes) and json.loads(pipes[0]["LOAD_STATUS"])["loadedFiles"] == 1

    def write(self):
        self.attempt("write", JOBS[self.pair.write][0].format(table=self.table, db=self.db, source=self.source), self.writer)
        if "write" not in self.errors:
            wait_until("the job ends", lambda: self.outcome() is not None)
            if not self.outcome():
                self.errors["write"] = (0, "the job failed")

    def ddl(self):
        super().ddl()
        self.table = {"swap": "other", "rename": "renamed"}.get(self.pair.ddl, "t")

    def state(self):
        s3 = self.engine.s3
        keys = [o["Key"] for o in s3.list_objects_v2(Bucket="roost", Prefix=f"{self.db}/").get("Contents", [])]
        lines = [line for key in keys for line in s3.get_object(Bucket="roost", Key=key)["Body"].read().splitlines()]
        return super().state() | {"exported": sorted(lines)}


class RoutineLoad(Job):
    def outcome(self):
        job = self.show("ALL ROUTINE LOAD")[0]
        if job["State"] in ("PAUSED", "CANCELLED"):
            return False
        return json.loads(job["Statistic"])["loadedRows"] > 0 or None

    def await_queries(self, state, n, unless=None):
        """A batch is not a query: it is held once the running job has a transaction."""
        if n > 1:
            super().await_queries(state, n - 1, unless)
            return
        wait_until("a batch is written", lambda: unless.done() or (
            any(job["State"] == "RUNNING" for job in self.show("ROUTINE LOAD")) and
            any(self.db in row for row in self.sql("SHOW TRANSACTIONS"))))


class Iceberg(Trial):
    writes = ICEBERG_WRITES

    def __init__(self, engine, pair):
        super().__init__(engine, pair)
        self.sql(f"CREATE TABLE glue.d.{self.db} ({COLUMNS})")
        self.sql(f"INSERT INTO glue.d.{self.db} VALUES (1, 100, 1, '10')")

    def target(self):
        return self.engine.judges["glue"].load_table(f"d.{self.db}")

    def ddl(self):
        if self.pair.on == "t":
            ICEBERG_DDL[self.pair.ddl](self.target()).commit()
            self.engine.sql(f"REFRESH EXTERNAL TABLE glue.d.{self.db}")
        else:
            super().ddl()

    def state(self):
        return super().state() | {"target": sorted(map(str, self.target().scan().to_arrow().to_pylist()))}


@pytest.fixture(scope="module")
def engine():
    with Lake(be=1, cn=1) as e:
        prepare(e)
        e.sql("INSERT INTO FILES('path' = 's3://roost/feed/', 'format' = 'parquet') SELECT 5 AS k, 50 AS debit, 0 AS credit, '5' AS code")
        yield e


@pytest.fixture(scope="module")
def source(tmp_path_factory):
    kafka = Kafka(tmp_path_factory.mktemp("kafka"))
    try:
        topic = kafka.topic()
        kafka.produce(topic, ["5\t50\t0\t5"])
        yield f"'kafka_broker_list' = '{kafka.plain}', 'kafka_topic' = '{topic}', 'property.kafka_default_offsets' = 'OFFSET_BEGINNING'"
    finally:
        kafka.kill()
        kafka.services.shutdown()
        kafka.services.server_close()


def job_pairs():
    if SOAK:
        return [Pair(job, phase, ddl, "t") for job in ("pipe", "export") for phase in PHASES for ddl in TABLE_DDL]
    return [Pair(job, "queued", ddl, "t") for job in ("pipe", "export") for ddl in ("swap", "rename")]


def iceberg_pairs():
    if SOAK:
        return [Pair(write, phase, ddl, on) for write, (_, source) in ICEBERG_WRITES.items() for phase in PHASES
                for on, changes in (("t", ICEBERG_DDL), ("v", VIEW_DDL if source else ())) for ddl in changes]
    return [Pair("append from itself", "queued", "move", "t"), Pair("append by name", "queued", "reorder", "v")]


@pytest.mark.parametrize("pair", job_pairs(), ids=str)
def test_job(engine, pair):
    check(engine, pair, Job)


@pytest.mark.parametrize("pair", iceberg_pairs(), ids=str)
def test_iceberg(engine, pair):
    check(engine, pair, Iceberg)


@pytest.mark.parametrize("form", FORMS if SOAK else ["duplicate"])
@pytest.mark.parametrize("ddl", TABLE_DDL if SOAK else ["move"])
def test_routine_load(engine, source, monkeypatch, ddl, form):
    monkeypatch.setattr(RoutineLoad, "source", source)
    check(engine, Pair("routine load", "running", ddl, "t", form), RoutineLoad)
