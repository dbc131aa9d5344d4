"""An engine beside Iceberg tables of terabytes, for counts that do not depend on the machine.

    with VirtualLake(cn=1, cn_conf=MANY_CORES) as lake:
        table = lake.table("journal", files=256, columns=200, file_mb=256)
        work = lake.run(table.report("trial", 0))
        print(work.tasks, work.requests.data.objects, work.requests.data.rounds, len(work.requests.exchange_puts))

`lake.store.delay` makes each request take that many seconds. The dimensions d.account, d.entity and d.calendar are on a BE.
"""
import datetime
import pathlib
import time
from typing import Any, NamedTuple

from faults_fixture import Faulty, call, children_of
from virtual_store import Requests, VirtualStore
from virtual_table import ACCOUNTS, COUNTRIES, ENTITIES, LAST_DAY, LINES, Report, VirtualTable

MANY_CORES = "num_cores = 96\nmem_limit = 24G"  # a worker with less memory uses fewer cores; these tests need little of it


class Work(NamedTuple):
    """What one statement caused. The times are CPU seconds."""
    requests: Requests
    tasks: int  # on the CNs
    fe: float
    cn: float


def cpu_seconds(pid: int) -> float:
    """With its descendants. The clock is that of clock_getcpuclockid(3)."""
    return time.clock_gettime(~pid << 3 | 2) + sum(map(cpu_seconds, children_of(pid, "roost")))


class VirtualLake(Faulty):
    everywhere_rows = 1000000

    def __init__(self, cn: int = 1, cn_conf: str = "mem_limit = 2G", fe_conf: str = "") -> None:
        self.store, self.cn_conf = VirtualStore(), cn_conf
        super().__init__(be=1, cn=cn, s3=False,
                         fe_conf=f"aws_s3_path = roost/data\naws_s3_endpoint = {self.store.url}\naws_s3_region = us-east-1\n"
                                 f"aws_s3_access_key = test\naws_s3_secret_key = test\n{fe_conf}")

    def start_worker(self, role: str, name: str) -> None:
        self.worker_conf = self.cn_conf if role == "cn" else ""
        super().start_worker(role, name)

    def wait_alive(self) -> None:
        """The first call also creates the catalog and the dimensions."""
        super().wait_alive()
        if hasattr(self, "cursor"):
            return
        self.cursor = self.connect(autocommit=True, init_command="SET query_timeout = 3000").cursor()
        self.cursor.execute("CREATE DATABASE d")
        self.cursor.execute("CREATE EXTERNAL CATALOG lake PROPERTIES ('type' = 'iceberg', 'iceberg.catalog.type' = 'hadoop', "
                            f"'iceberg.catalog.warehouse' = 's3://lake', 'aws.s3.endpoint' = '{self.store.url}', "
                            "'aws.s3.region' = 'us-east-1', 'aws.s3.access_key' = 'test', 'aws.s3.secret_key' = 'test', "
                            "'iceberg_table_cache_refresh_interval_sec' = '3600')")
        days = [LAST_DAY - datetime.timedelta(i) for i in range(1096)]
        for name, key, attribute, rows in (
                ("account", "account_code VARCHAR(16)", "report_line", [(f"A{i:06}", f"Line {i % LINES}") for i in range(ACCOUNTS)]),
                ("entity", "entity_code VARCHAR(8)", "country", [(f"E{i:03}", f"Country {i % COUNTRIES}") for i in range(ENTITIES)]),
                ("calendar", "day DATE", "period", [(str(day), f"{day:%Y-%m}") for day in days])):
            self.cursor.execute(f"CREATE TABLE d.{name} ({key} NOT NULL, {attribute} VARCHAR(30)) PRIMARY KEY ({key.split()[0]}) "
                                "PROPERTIES ('storage_volume' = 'local', 'replication_num' = '1')")
            self.cursor.executemany(f"INSERT INTO d.{name} VALUES (%s, %s)", rows)

    def end(self) -> list[str]:
        self.store.delay = 0
        problems = super().end()
        self.store.shutdown()
        self.store.server_close()
        return problems

    def table(self, name: str, files: int, **shape: Any) -> VirtualTable:
        return VirtualTable(self.store, name, files, **shape)

    def nodes_named(self, prefix: str) -> list[str]:
        return [name for name in self.processes if name.startswith(prefix)]

    def metric(self, prefix: str, name: str) -> float:
        """The sum over all labels, and over the nodes whose names begin so."""
        total = 0.0
        for node in self.nodes_named(prefix):
            conf = (self.folder / f"{node}.conf").read_text()
            port = self.http_port if node == "fe" else int(conf.partition("be_http_port = ")[2].split()[0])
            total += sum(float(line.split()[-1]) for line in call(port, "GET", "/metrics")[2].splitlines() if line.startswith(name))
        return total

    def cpu(self, prefix: str) -> float:
        return sum(cpu_seconds(self.processes[node].popen.pid) for node in self.nodes_named(prefix))

    def fe_megabytes(self) -> int:
        status = pathlib.Path(f"/proc/{self.processes['fe'].popen.pid}/status").read_text()
        return int(status.partition("RssAnon:")[2].split()[0]) >> 10

    def run(self, report: Report | str) -> Work:
        """Checks the rows of a report that has them."""
        sql, rows = Report(report) if isinstance(report, str) else report
        tasks = self.metric("cn", "roost_tasks_total")
        self.store.take()
        before = self.cpu("fe"), self.cpu("cn")
        self.cursor.execute(sql)
        fe, cn, got = self.cpu("fe") - before[0], self.cpu("cn") - before[1], self.cursor.fetchall()
        assert rows is None or got == rows, f"{sql}\nreturned {got[:3]} instead of {rows[:3]}"
        return Work(self.store.take(), round(self.metric("cn", "roost_tasks_total") - tasks), fe, cn)

    def warm(self, table: VirtualTable, kind: str) -> None:
        """Caches the columns and summaries of a report, with the numbers 0 and 7."""
        self.run("SET roost_scan_summaries = 'force'" if table.rows >= 32768 else "SELECT 1")
        for number in 0, 7:
            self.run(table.report(kind, number))
        self.run("SET roost_scan_summaries = DEFAULT")
