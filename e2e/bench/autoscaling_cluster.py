"""The measurements of autoscaling_bench.py on the local Kubernetes: two clusters side by side, one for each autoscaler."""
import contextlib
import itertools
import json
import pathlib
import random
import re
import statistics
import sys
import tempfile
import threading
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from typing import Any, NamedTuple, TypeVar

import boto3
import duckdb
import tpc_data
import workloads

REPO = pathlib.Path(__file__).resolve().parents[2]
sys.path[:0] = [str(REPO / "e2e"), str(REPO / "e2e/tests/support")]
from conftest import Cluster, wait_until  # noqa: E402
from engine_fixture import Client  # noqa: E402
from kubelet_fixture import NAME, Quick  # noqa: E402

T = TypeVar("T")
SIZES = (6, 4, 2, 1)  # of the calibration
MOST = SIZES[0]
CPU = "100m"
DAYS = (0.5, 2, 4, 2.5, 1, 0.5, 0.5, 0.5)  # the load of each day, in busy CNs
SINCE = "2025-10-01"
TABLES = ("account", "entity", "fx", "journal")
REPORTS = ("rollup", "convert", "vendors", "top_vendors", "latest", "unbalanced")
QUERIES = workloads.queries("ledger")
AUDIT = "/opt/starrocks/fe/meta/audit"
POLICIES = {"roost": {"roostAutoscaling": {"minReplicas": 1, "maxReplicas": MOST}},
            "hpa": {"autoScalingPolicy": {"minReplicas": 1, "maxReplicas": MOST}}}


class Arrival(NamedTuple):
    at: float
    report: str


def month_end(seed: int, rate: float, day: float) -> list[Arrival]:
    """Poisson arrivals; rate is the throughput of one CN."""
    chance, arrivals = random.Random(seed), []
    for i, load in enumerate(DAYS):
        at = i * day
        while (at := at + chance.expovariate(load * rate)) < (i + 1) * day:
            arrivals.append(Arrival(at, chance.choice(REPORTS)))
    return arrivals


def statement(report: str, number: int) -> str:
    """Each number gives another literal, which selects nearly the same rows."""
    return re.sub(r"\bjournal\b( j\b)?", f"(SELECT * FROM journal WHERE amount > -{90000 - number}.5) j", QUERIES[report].strip())


class Arm:
    """A cluster with the ledger. Its methods are the steps of the measurement, in order."""

    def __init__(self, cluster: Cluster, policy: str) -> None:
        self.policy, self.cluster, self.namespace = policy, cluster, f"roost-bench-{policy}"
        self.quick = Quick(cluster, self.namespace, {"replicas": 1})
        self.numbers, self.session = itertools.count(), threading.local()

    def start(self) -> None:
        objects = {(o["kind"], o["metadata"]["name"]): o for o in self.quick.objects}
        objects["ConfigMap", f"{NAME}-fe-conf"]["data"]["fe.conf"] += f"audit_log_dir = {AUDIT}\n"
        objects["ConfigMap", f"{NAME}-cn-conf"]["data"]["cn.conf"] = "# The default size.\n"
        for spec in (*objects["StarRocksCluster", NAME]["spec"].values(), objects["Deployment", "s3"]["spec"]["template"]["spec"]):
            spec["nodeSelector"] = {"kubernetes.io/hostname": "roost"}
        self.cluster.kubectl("create", "namespace", self.namespace)
        self.quick.start()

    def load(self, folder: pathlib.Path) -> None:
        """Before the CN is limited. The reports then warm the FE."""
        host = self.cluster.get(*self.quick.of, "svc", "s3")["spec"]["clusterIP"]
        s3 = boto3.Session("quickstart", "quickstart-only", region_name="us-east-1").client("s3", endpoint_url=f"http://{host}:9000")
        self.cluster.kubectl(*self.quick.of, "rollout", "status", "deployment/s3")
        self.quick.sql("CREATE DATABASE ledger")
        for table in TABLES:
            s3.upload_file(str(folder / table), "roost", f"{table}.parquet")
            for sql in (f"{workloads.definition('ledger', table)} PROPERTIES ('storage_volume' = 'builtin_storage_volume')",
                        f"INSERT INTO {table} SELECT * FROM FILES('path' = 's3://roost/{table}.parquet')", f"ANALYZE TABLE {table}"):
                self.quick.sql(sql, database="ledger")
        for report in REPORTS * 3:
            self.ask(report)

    def ask(self, report: str, number: int | None = None) -> float:
        """The response time, on this thread's connection."""
        began = time.monotonic()
        if not hasattr(self.session, "cursor"):
            self.session.cursor = Client(host=self.quick.fe, port=9030, user="root", database="ledger", autocommit=True,
                                         connect_timeout=30, read_timeout=600).cursor()
        assert self.session.cursor.execute(statement(report, next(self.numbers) if number is None else number)), report
        return time.monotonic() - began

    def alive(self) -> int:
        return sum(n["role"] == "cn" and not n["draining"] for n in self.quick.load_document()["nodes"])

    def resize(self, nodes: int) -> list[float]:
        """The seconds until each additional CN served."""
        before, began, took = self.alive(), time.monotonic(), list[float]()
        self.quick.scale(nodes)
        while (alive := self.alive()) != nodes or len(took) < nodes - before:
            took += [time.monotonic() - began] * (alive - before - len(took))
            assert time.monotonic() < began + 300, f"{self.namespace} has {alive} CNs instead of {nodes}"
            time.sleep(0.2)
        return took

    def limit(self) -> None:
        """Replaces the CN with a limited one, and warms that."""
        self.resize(0)
        wait_until("the unlimited CN ends", lambda: not self.quick.pods())
        self.quick.patch({"starRocksCnSpec": {"requests": {"cpu": CPU}, "limits": {"cpu": CPU}}})
        self.resize(1)
        for report in REPORTS * 3:
            self.ask(report)

    def saturate(self, nodes: int, seconds: float) -> list[float]:
        """The times at which reports ended, while others waited."""
        def session() -> None:
            while time.monotonic() < began + seconds:
                number = next(self.numbers)
                self.ask(REPORTS[number % len(REPORTS)], number)
                ends.append(time.monotonic() - began)
        began, ends = time.monotonic(), list[float]()
        with ThreadPoolExecutor(nodes + 2) as pool:
            for done in [pool.submit(session) for _ in range(nodes + 2)]:
                done.result()
        return [at for at in ends if at <= seconds]

    def audit(self) -> dict[str, Any]:
        log = self.cluster.kubectl(*self.quick.of, "exec", f"{NAME}-fe-0", "--", "cat", f"{AUDIT}/fe.audit.log")
        return {line["Stmt"]: line for line in map(json.loads, log.splitlines())}

    def service_times(self, since: int) -> dict[str, list[float]]:
        """Of the statements from that number on."""
        lines, numbers = self.audit(), range(since, next(self.numbers))
        return {report: [(line["Time"] - line["PendingTimeMs"]) / 1000 for n in numbers if (line := lines.get(statement(report, n)))]
                for report in REPORTS}

    def autoscale(self) -> None:
        def idle() -> bool:
            pods = self.quick.api.get(f"/apis/metrics.k8s.io/v1beta1/namespaces/{self.namespace}/pods")["items"]
            usage = [c["usage"]["cpu"] for p in pods if p["metadata"]["name"].startswith(f"{NAME}-cn") for c in p["containers"]]
            return len(usage) == 1 and (usage[0] == "0" or (usage[0].endswith("n") and int(usage[0][:-1]) < 0.7e6 * int(CPU[:-1])))
        self.resize(1)
        wait_until("the calibration has left the CPU metrics", idle, 120, every=1)
        self.quick.patch({"starRocksCnSpec": POLICIES[self.policy]})

    def replay(self, arrivals: list[Arrival]) -> dict[str, Any]:
        """Open loop. The waits are the FE's, and `pods` counts the CN pods once a second."""
        first, pods, live, ended = next(self.numbers), list[int](), set[str](), threading.Event()

        def seen(kind: str, pod: Any) -> None:
            running = kind != "DELETED" and pod["status"]["phase"] in ("Pending", "Running")
            (live.add if running else live.discard)(pod["metadata"]["uid"])

        def count() -> None:
            while not ended.wait(began + len(pods) + 0.5 - time.monotonic()):
                pods.append(len(live))
        self.numbers = itertools.count(first + len(arrivals))
        selector = f"app.starrocks.ownerreference/name%3D{NAME}-cn"
        self.quick.api.watch(f"/api/v1/namespaces/{self.namespace}/pods?watch=1&labelSelector={selector}", ended, seen)
        wait_until("the watch has the CN", lambda: live, every=0.05)
        began, answers, late = time.monotonic(), [], 0.0
        threading.Thread(target=count, daemon=True).start()
        with ThreadPoolExecutor(1000) as pool:
            for i, arrival in enumerate(arrivals):
                time.sleep(max(0, began + arrival.at - time.monotonic()))
                late = max(late, time.monotonic() - began - arrival.at)
                answers.append(pool.submit(self.ask, arrival.report, first + i))
        ended.set()
        lines = self.audit()
        logged = [lines[statement(arrival.report, first + i)] for i, arrival in enumerate(arrivals) if not answers[i].exception()]
        return {"pods": pods, "late": late, "failures": [repr(a.exception()) for a in answers if a.exception()],
                "waits": [line["PendingTimeMs"] / 1000 for line in logged], "responses": [line["Time"] / 1000 for line in logged]}

    def from_zero(self, rounds: int) -> list[float]:
        """The response times of a report that finds no CN, without a CPU limit."""
        self.quick.patch({"starRocksCnSpec": {"limits": {"cpu": None}, "roostAutoscaling": {"minReplicas": 0, "scaleInWindowSeconds": 1}}})
        took = []
        for _ in range(rounds):
            wait_until("no CN", lambda: not self.quick.replicas() and not self.quick.pods(), 120)
            took.append(self.ask(REPORTS[0]))
        return took


@contextlib.contextmanager
def ledger() -> Iterator[pathlib.Path]:
    """Parquet files named as their tables."""
    suite = tpc_data.Suite("ledger", "1")
    suite.prepare(native=False)
    with tempfile.TemporaryDirectory() as folder, duckdb.connect() as con:
        for table in TABLES:
            rows = f"FROM '{suite.folder}/parquet/{table}.parquet'" + (f" WHERE posting_date >= '{SINCE}'" if table == "journal" else "")
            con.execute(f"COPY ({rows}) TO '{folder}/{table}' (FORMAT parquet)")
        yield pathlib.Path(folder)


def each(arms: list[Arm], step: Callable[[Arm], T]) -> list[T]:
    with ThreadPoolExecutor(len(arms)) as pool:
        return list(pool.map(step, arms))


def calibrate(arms: list[Arm], seconds: float) -> dict[str, Any]:
    """Shrinks the pools after warming all their CNs."""
    def rate(nodes: int) -> float:
        each(arms, lambda arm: arm.resize(nodes))
        return statistics.mean(each(arms, lambda arm: len(arm.saturate(nodes, seconds)) / seconds))
    each(arms, Arm.limit)
    starts = [took for of_arm in each(arms, lambda arm: arm.resize(MOST)) for took in of_arm]
    warming = [at for of_arm in each(arms, lambda arm: arm.saturate(MOST, 3 * seconds)) for at in of_arm]
    since = next(arms[0].numbers)
    return {"starts": starts, "warming": sorted(warming), "rates": {str(nodes): rate(nodes) for nodes in SIZES},
            "services": arms[0].service_times(since)}


def measure(cluster: Cluster, day: float, save: Callable[[dict[str, Any]], None]) -> None:
    """Needs the operator, the scaler and metrics-server. Saves the results after each step."""
    arms = [Arm(cluster, policy) for policy in POLICIES]
    try:
        with ledger() as folder:
            each(arms, Arm.start)
            each(arms, lambda arm: arm.load(folder))
        save({"day": day, **(calibration := calibrate(arms, day / 6))})
        arrivals = month_end(1, calibration["rates"]["1"], day)
        each(arms, Arm.autoscale)
        save(dict(zip(POLICIES, each(arms, lambda arm: arm.replay(arrivals)), strict=True)))
        cluster.drop_namespace(arms[1].namespace)
        save({"zero": arms[0].from_zero(5)})
    finally:
        cluster.kubectl("delete", "namespace", *(arm.namespace for arm in arms), "--wait=false", "--ignore-not-found")
