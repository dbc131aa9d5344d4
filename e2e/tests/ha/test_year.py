"""A year without an administrator, compressed: each day's jobs run side by side, and the next day begins when they have ended.

Processes are killed in the first third only, so that leaks can add up afterwards. Storage fails and keys rotate all year.
The clocks are real, so nothing expires by age. ROOST_DAYS=24 is a short form; with -s the test prints each resource.
"""
import datetime as dt
import http.client
import itertools
import os
import statistics
import time
from concurrent.futures import ThreadPoolExecutor

import pymysql
import pytest
from disk_fixture import MIB, bulk, needs_mount
from engine_fixture import PATIENCE
from faults_fixture import KINDS, rng
from year_cluster import NODES, YearCluster

pytestmark = [needs_mount, pytest.mark.soak]
DAYS = int(os.environ.get("ROOST_DAYS", "365"))
UPSERTS, ACCOUNTS, ROWS = 40, 100, 50
MODEL_MIB = 2.5
OUTAGE_S = 30  # longer than the retries of one request
# From the second half's start to its end, a resource may grow by this factor plus this amount.
PLATEAU = {"memory": (1.1, 8 * MIB), "mappings": (1.1, 60), "descriptors": (1.1, 30), "disk": (1.1, 8 * MIB), "cpu": (1.5, 0.1)}
ENTRY = "(k BIGINT NOT NULL, day DATE NOT NULL, amount BIGINT)"


def entries(day):
    return [(k, dt.date(2025, 1, 1) + dt.timedelta(day), k * 7919 % 1000) for k in range(day * ROWS, (day + 1) * ROWS)]


def csv(day):
    return "".join("{}\t{}\t{}\n".format(*row) for row in entries(day))


class Year:
    """Each job is a client that repeats what has failed, as a scheduler would. Nobody repairs anything."""

    def __init__(self, e):
        self.e, self.balances, self.stopped = e, {}, {}
        self.jobs = [self.pipe, self.task, self.upserts, self.rebuild, self.iceberg, self.report]
        e.sql("CREATE DATABASE d")
        self.deliver(0)
        for statement in (
            f"CREATE TABLE piped {ENTRY} {KINDS['local']}",
            f"CREATE TABLE journal {ENTRY} PARTITION BY date_trunc('month', day) {KINDS['bucket']}",
            f"CREATE TABLE staged {ENTRY} {KINDS['local']}",
            f"CREATE TABLE posted {ENTRY} {KINDS['local']}",
            f"CREATE TABLE balances (k INT NOT NULL, v INT) PRIMARY KEY (k) {KINDS['local']}",
            f"CREATE TABLE model AS {bulk(MODEL_MIB)}",
            "CREATE MATERIALIZED VIEW daily PARTITION BY date_trunc('month', day) REFRESH ASYNC "
            "AS SELECT day, sum(amount) amount FROM journal GROUP BY day",
            "CREATE PIPE inbox PROPERTIES ('POLL_INTERVAL' = '1') AS INSERT INTO piped "
            f"SELECT * FROM FILES('path' = 's3://roost/inbox/*', 'format' = 'csv', {e.lake_access})",
            "SUBMIT TASK post SCHEDULE EVERY (INTERVAL 10 SECOND) AS "
            "INSERT INTO posted SELECT * FROM staged WHERE k NOT IN (SELECT k FROM posted)",
            "CREATE EXTERNAL CATALOG lake PROPERTIES ('type' = 'iceberg', 'iceberg.catalog.type' = 'hadoop', "
            f"'iceberg.catalog.warehouse' = 's3://roost/lake', {e.lake_access})",
            "CREATE DATABASE lake.d", f"CREATE TABLE lake.d.facts {ENTRY}",
        ):
            self.sql(statement)

    def sql(self, statement):
        return list(self.e.sql(statement, database="d"))

    def load(self, table, label, body):
        answer = self.e.stream_load("d", table, body, label=f"{table}-{label}")
        if answer.get("Status") != "Success" and answer.get("ExistingJobStatus") != "FINISHED":
            raise OSError(answer)

    def deliver(self, day):
        with self.e.lake.open_output_stream(f"roost/inbox/{day}.csv") as file:
            file.write(csv(day).encode())

    def pipe(self, day):
        if day:
            self.deliver(day)

    def task(self, day):
        self.load("staged", day, csv(day))

    def upserts(self, day):
        for v in range(day * UPSERTS, (day + 1) * UPSERTS):
            self.load("balances", v, f"{v % ACCOUNTS}\t{v}\n")
            self.balances[v % ACCOUNTS] = v
        assert dict(self.sql("SELECT k, v FROM balances")) == self.balances

    def rebuild(self, day):
        for statement in "DROP TABLE IF EXISTS fresh", f"CREATE TABLE fresh AS {bulk(MODEL_MIB, day)}", "ALTER TABLE model SWAP WITH fresh":
            self.sql(statement)
        assert self.sql("SELECT count(*), floor(min(x0)) FROM model") == [(int(MODEL_MIB * MIB / 60), day)]

    def iceberg(self, day):
        if not self.sql(f"SELECT 1 FROM lake.d.facts WHERE k = {day * ROWS}"):
            self.sql("INSERT INTO lake.d.facts VALUES " + ", ".join("({}, '{}', {})".format(*row) for row in entries(day)))

    def report(self, day):
        self.load("journal", day, csv(day))
        self.sql("REFRESH MATERIALIZED VIEW daily")
        week = [entries(d) for d in range(max(day - 6, 0), day + 1)]
        for source in "daily", "journal":
            found = self.sql(f"SELECT day, sum(amount) FROM {source} WHERE day >= '{week[0][0][1]}' GROUP BY 1 ORDER BY 1")
            assert found == [(rows[0][1], sum(row[2] for row in rows)) for rows in week]

    def has_every_row_once(self, table):
        rows, wanted = self.sql(f"SELECT * FROM {table} ORDER BY k"), [row for day in range(DAYS) for row in entries(day)]
        if len(rows) < len(wanted):
            raise OSError(f"{len(wanted) - len(rows)} rows are missing")
        assert rows == wanted

    def persist(self, name, job, argument):
        """A wrong result ends the test. A job that keeps failing is recorded, and the others go on."""
        end = time.monotonic() + PATIENCE
        while name not in self.stopped:
            try:
                job(argument)
                return
            except (pymysql.MySQLError, OSError, http.client.HTTPException) as error:
                if time.monotonic() > end:
                    self.stopped[name] = f"{name}({argument}) keeps failing: {error}"
                time.sleep(0.5)


def run_day(year, pool, day, victims):
    e, season = year.e, min(DAYS, 90)
    outage = day % season == season // 3 + 1
    e.fail_storage(outage)
    running = [pool.submit(year.persist, job.__name__, job, day) for job in year.jobs]
    time.sleep(OUTAGE_S if outage else rng(f"year/{day}").random() / 4)
    e.fail_storage(False)
    if day < DAYS // 3 and day % max(DAYS // 60, 2) == 1:
        e.crash(next(victims))
    if day % season == season // 3 + 2:
        e.rotate_keys()
    for job in running:
        job.result()


def growth(samples):
    window = len(samples) // 3
    for owner, resource in samples[0]:
        values = [sample[owner, resource] for sample in samples]
        if resource == "cpu":  # of one day
            values = [b - a for a, b in itertools.pairwise(values)]
        early, late = statistics.median(values[:window]), statistics.median(values[-window:])
        factor, amount = PLATEAU[resource]
        line = f"{owner}: {resource} went from {early:,.2f} to {late:,.2f}"
        print(line)
        if late > early * factor + amount:
            yield line


@pytest.mark.timeout(4 * 3600)
def test_a_year():
    samples, victims = [], itertools.cycle([*NODES, "executors"])
    with YearCluster() as e, ThreadPoolExecutor(8) as pool:
        year = Year(e)
        for day in range(DAYS):
            run_day(year, pool, day, victims)
            if day >= DAYS // 2:
                samples.append(e.wait("the processes' usage", e.usage))
        tables = ("piped", "posted", "journal", "lake.d.facts")
        list(pool.map(lambda table: year.persist(table, year.has_every_row_once, table), tables))
        logs = [f"{node}: the log takes most of its volume" for node in NODES if e.free(f"log-{node}") < MIB / 2]
        findings = [*year.stopped.values(), *growth(samples), *logs]
        assert not findings, "\n".join(findings)
