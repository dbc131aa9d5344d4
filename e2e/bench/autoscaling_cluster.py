"""The measurements of autoscaling_bench.py on the local Kubernetes: two clusters side by side, one for each autoscaler."""
import contextlib
import itertools
import json
import math
import pathlib
import random
import re
import statistics
import sys
import tempfile
import threading
import time
from collections.abc import Callable, Iterator
from concurrent.futures import Future, ThreadPoolExecutor, wait
from typing import Any, NamedTuple

import boto3
import duckdb
import tpc_data
import workloads

REPO = pathlib.Path(__file__).resolve().parents[2]
sys.path[:0] = [str(REPO / "e2e"), str(REPO / "e2e/tests/support")]
from conftest import Cluster, wait_until  # noqa: E402
from engine_fixture import Client  # noqa: E402
from kubelet_fixture import IMAGE, NAME, Quick, Scaler  # noqa: E402

MOST = 16  # well above the need, or the maximum would size both pools
CPU = "80m"
OVERCOMMIT = 2  # the limit over the request, so that both full pools fit on two cores
SPEED = 5  # every duration in seconds below is divided by this
PHASES = ((60, 0.5), (900, 5), (330, 1))  # seconds, and the CNs that its users would keep busy
ARRIVAL = 60  # over which the users of a phase arrive
THINK = 20
BOOT = 60
WINDOW, WAIT_TARGET, SYNC = 300, 5, 15  # the autoscalers' defaults
PANELS = 3
DECLARED = math.ceil(PHASES[1][1] + math.sqrt(PHASES[1][1] * PANELS))  # the crowd's load and its standard deviation
DECLARED_CROWD = 600  # seconds; a shorter crowd gives its first waits more weight
HPA_TARGET = 50  # percent of the limit; at 40 it uses far more node hours than Roost
SINCE = "2025-10-01"
TABLES = ("account", "entity", "fx", "journal")
REPORTS = ("rollup", "convert", "vendors", "top_vendors", "latest", "unbalanced")
QUERIES = workloads.queries("ledger")
AUDIT = "/opt/starrocks/fe/meta/audit"
BOUNDS = {"minReplicas": 1, "maxReplicas": MOST}
ROOST = {"roostAutoscaling": {**BOUNDS, "scaleInWindowSeconds": WINDOW // SPEED, "waitTargetSeconds": WAIT_TARGET // SPEED}}


def hpa_policy(target: int, overcommit: float = OVERCOMMIT, most: int = MOST) -> dict[str, Any]:
    """With Kubernetes' default behavior, compressed."""
    double, four = ({"type": kind, "value": value, "periodSeconds": SYNC // SPEED} for kind, value in (("Percent", 100), ("Pods", 4)))
    return {"autoScalingPolicy": {**BOUNDS, "maxReplicas": most, "hpaPolicy": {
        "metrics": [{"type": "Resource", "resource": {
            "name": "cpu", "target": {"type": "Utilization", "averageUtilization": round(target * overcommit)}}}],
        "behavior": {"scaleUp": {"stabilizationWindowSeconds": 0, "policies": [double, four]},
                     "scaleDown": {"stabilizationWindowSeconds": WINDOW // SPEED, "policies": [double]}}}}}


def declared_policy() -> dict[str, Any]:
    """A close that begins in a few minutes, which is within the scaler's lead time. Every day is a working day."""
    soon = time.strftime("%H:%M", time.gmtime(time.time() + 300))
    close = {"firstWorkingDay": 1, "lastWorkingDay": -1, "from": soon, "replicas": DECLARED}
    forecast = {"timeZone": "UTC", "workingDays": ["Mon", "Tue", "Wed", "Thu", "Fri", "Sat", "Sun"], "closes": [close]}
    return {"roostAutoscaling": {**ROOST["roostAutoscaling"], "forecast": forecast}}


class User(NamedTuple):
    seed: float
    comes: float
    leaves: float


def crowds(service: float) -> list[int]:
    """The users in each phase, for reports that take so long."""
    return [max(1, round(load * (THINK / SPEED + service) / (PANELS * service))) for _, load in PHASES]


def month_end(seed: int, service: float, share: float) -> list[User]:
    """In real seconds. A trial run has only a share of each phase."""
    chance, users = random.Random(seed), []
    edges = [0, *itertools.accumulate(seconds for seconds, _ in PHASES)]
    for i in range(max(crowds(service))):
        phases = [phase for phase, size in enumerate(crowds(service)) if i < size]
        comes, leaves = edges[phases[0]] + chance.uniform(0, ARRIVAL), edges[phases[-1] + 1]
        users.append(User(chance.random(), comes * share / SPEED, leaves * share / SPEED))
    return users


def statement(report: str, number: int) -> str:
    """Each number gives another literal, which selects nearly the same rows."""
    return re.sub(r"\bjournal\b( j\b)?", f"(SELECT * FROM journal WHERE amount > -{90000 - number / 100:.2f}) j", QUERIES[report].strip())


class Arm:
    """A cluster with the ledger. Its methods are the steps of the measurement, in order."""
    cn_conf = "# The default size.\n"
    requests = (f"{int(CPU[:-1]) // OVERCOMMIT}m", "192Mi")  # a limited CN's CPU and memory

    def __init__(self, cluster: Cluster, policy: str) -> None:
        self.policy, self.cluster, self.namespace = policy, cluster, f"roost-bench-{policy}"
        self.quick = Quick(cluster, self.namespace, {"replicas": 1})
        self.numbers, self.session = itertools.count(), threading.local()
        self.sent: dict[str, float] = {}  # by statement, in seconds since its run began

    def start(self) -> None:
        objects = {(o["kind"], o["metadata"]["name"]): o for o in self.quick.objects}
        objects["ConfigMap", f"{NAME}-fe-conf"]["data"]["fe.conf"] += f"audit_log_dir = {AUDIT}\n"
        objects["ConfigMap", f"{NAME}-cn-conf"]["data"]["cn.conf"] = self.cn_conf
        for spec in (*objects["StarRocksCluster", NAME]["spec"].values(), objects["Deployment", "s3"]["spec"]["template"]["spec"]):
            spec["nodeSelector"] = {"kubernetes.io/hostname": "roost"}
        # An FE that the CNs starve makes reports wait for planning, which no autoscaler can help. The BE is idle.
        for part, cpu in ("starRocksFeSpec", "125m"), ("starRocksBeSpec", "10m"):
            objects["StarRocksCluster", NAME]["spec"][part]["requests"]["cpu"] = cpu
        # Without a request, busy CNs would starve MinIO.
        objects["Deployment", "s3"]["spec"]["template"]["spec"]["containers"][0]["resources"] = {"requests": {"cpu": "35m"}}
        self.cluster.kubectl("create", "namespace", self.namespace)
        self.quick.start()

    def load(self, folder: pathlib.Path) -> None:
        """Before the CN is limited. The reports then warm the FE."""
        host = self.cluster.get(*self.quick.of, "svc", "s3")["spec"]["clusterIP"]
        s3 = boto3.Session("quickstart", "quickstart-only", region_name="us-east-1").client("s3", endpoint_url=f"http://{host}:9000")
        self.cluster.kubectl(*self.quick.of, "rollout", "status", "deployment/s3")
        wait_until("a CN", self.alive)
        self.quick.sql("SET GLOBAL roost_backend_lending = false")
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
            self.session.cursor = Client(host=self.quick.fe, port=9030, user="root", password=self.quick.password, database="ledger",
                                         autocommit=True, connect_timeout=30, read_timeout=600).cursor()
        assert self.session.cursor.execute(statement(report, next(self.numbers) if number is None else number)), report
        return time.monotonic() - began

    def alive(self) -> int:
        return sum(n["role"] == "cn" and not n["draining"] for n in self.quick.load_document()["nodes"])

    def resize(self, nodes: int) -> float:
        """The seconds until exactly so many CNs served."""
        began = time.monotonic()
        self.quick.scale(nodes)
        wait_until(f"{nodes} CNs in {self.namespace}", lambda: self.alive() == nodes == len(self.quick.pods()), 300)
        return time.monotonic() - began

    def limit(self) -> float:
        """Replaces the CN with one that is limited and boots, and returns its start time. Probes would delay only the HPA."""
        boot = {"name": "boot", "image": IMAGE, "command": ["bash", "-c", f"trap 'exit 1' TERM; sleep {BOOT / SPEED} & wait"]}
        self.resize(0)
        self.quick.patch({"starRocksCnSpec": {"requests": {"cpu": self.requests[0], "memory": self.requests[1]}, "limits": {"cpu": CPU},
                                              "initContainers": [boot],
                                              **{f"{probe}ProbeFailureSeconds": 0 for probe in ("startup", "readiness", "liveness")}}})
        return self.resize(1)

    def service_time(self) -> float:
        """The mean on one warm CN."""
        took = [self.ask(report) for report in REPORTS * 6]
        return statistics.mean(took[2 * len(REPORTS):])

    def audit(self) -> dict[str, Any]:
        log = self.cluster.kubectl(*self.quick.of, "exec", f"{NAME}-fe-0", "--", "cat", f"{AUDIT}/fe.audit.log")
        return {line["Stmt"]: line for line in map(json.loads, log.splitlines())}

    def hpas(self) -> list[Any]:
        return list(self.quick.api.get(f"/apis/autoscaling/v2/namespaces/{self.namespace}/horizontalpodautoscalers")["items"])

    def stop_autoscaling(self, policy: dict[str, Any]) -> None:
        self.quick.patch({"starRocksCnSpec": dict.fromkeys(policy)})
        wait_until("no HPA", lambda: not self.hpas())
        self.resize(1)

    def autoscale(self, policy: dict[str, Any]) -> None:
        """A new autoscaler, which remembers no earlier run, on one idle CN. KEDA has an HPA too."""
        def idle() -> bool:
            pods = self.quick.api.get(f"/apis/metrics.k8s.io/v1beta1/namespaces/{self.namespace}/pods")["items"]
            usage = [c["usage"]["cpu"] for p in pods if p["metadata"]["name"].startswith(f"{NAME}-cn") for c in p["containers"]]
            return len(usage) == 1 and (usage[0] == "0" or (usage[0].endswith("n") and int(usage[0][:-1]) < 0.4e6 * int(CPU[:-1])))
        self.stop_autoscaling(policy)
        wait_until("the CN's metrics are idle", idle, 120)
        self.quick.patch({"starRocksCnSpec": policy})
        wait_until("the HPA has its metric", lambda: any((c["type"], c["status"]) == ("ScalingActive", "True")
                                                         for hpa in self.hpas() for c in hpa["status"].get("conditions", ())))

    def browse(self, user: User, began: float) -> dict[str, Future[float]]:
        """Opens dashboards, with a connection for each panel."""
        chance, answers, at = random.Random(user.seed), dict[str, Future[float]](), began + user.comes
        with ThreadPoolExecutor(PANELS) as panels:
            while at < began + user.leaves:
                time.sleep(max(0, at - time.monotonic()))
                for report, number in zip(chance.sample(REPORTS, PANELS), self.numbers, strict=False):
                    self.sent[statement(report, number)] = time.monotonic() - began
                    answers[statement(report, number)] = panels.submit(self.ask, report, number)
                wait(answers.values())
                at = time.monotonic() + chance.expovariate(SPEED / THINK)
        return answers

    def replay(self, users: list[User]) -> dict[str, Any]:
        """The waits are the FE's, and `pods` counts the CN pods once a second. `decisions` explains Roost's counts."""
        scaler = Scaler(self.cluster, self.namespace) if self.policy == "roost" else None
        began, pods, idle, decisions = time.monotonic(), [], [], {}
        with ThreadPoolExecutor(len(users)) as pool:
            visits = [pool.submit(self.browse, user, began) for user in users]
            for second in range(round(max(user.leaves for user in users))):
                time.sleep(max(0, began + second + 0.5 - time.monotonic()))
                pods.append(len(self.quick.pods()))
                idle.append(float(pathlib.Path("/proc/uptime").read_text().split()[1]))
                if scaler:
                    with contextlib.suppress(OSError):  # 503 after a slow response of the FE
                        decisions[second] = scaler.document()
        answers = {sql: answer for visit in visits for sql, answer in visit.result().items()}
        answered = [sql for sql, answer in answers.items() if not answer.exception()]
        lines = wait_until("the audit log is complete", lambda: (log := self.audit()).keys() >= set(answered) and log)
        return {"pods": pods, "decisions": decisions, "failures": [repr(a.exception()) for a in answers.values() if a.exception()],
                "waits": [lines[sql]["PendingTimeMs"] / 1000 for sql in answered], "sent": [self.sent[sql] for sql in answered],
                "idle_cores": [round(after - before, 2) for before, after in itertools.pairwise(idle)],
                "users": [sum(user.comes <= second < user.leaves for user in users) for second in range(len(pods))]}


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


def each[A: Arm, T](arms: list[A], step: Callable[[A], T]) -> list[T]:
    with ThreadPoolExecutor(len(arms)) as pool:
        return list(pool.map(step, arms))


def compare(arms: list[Arm], users: list[User], target: int) -> dict[str, Any]:
    each(arms, lambda arm: arm.autoscale(ROOST if arm.policy == "roost" else hpa_policy(target)))
    return {"target": target, **dict(each(arms, lambda arm: (arm.policy, arm.replay(users))))}


def declared_close(arm: Arm, users: list[User], share: float) -> dict[str, Any]:
    """The scaler orders the CNs ten minutes ahead. That time is not compressed, so the users come as soon as the CNs serve."""
    end = (PHASES[0][0] + DECLARED_CROWD) * share / SPEED
    arm.autoscale(declared_policy())
    wait_until("the declared CNs serve", lambda: arm.alive() >= DECLARED, 600 / SPEED)
    return {arm.policy: arm.replay([user._replace(leaves=min(user.leaves, end)) for user in users])}


def measure(cluster: Cluster, rounds: int, share: float, declared: bool = False) -> Iterator[dict[str, Any]]:
    """Needs the operator, the scaler, KEDA and metrics-server. Yields the results so far after each run."""
    arms, target, runs = [Arm(cluster, policy) for policy in (("roost", "hpa") if rounds else ("roost",))], HPA_TARGET, []
    try:
        with ledger() as folder:
            each(arms, Arm.start)
            each(arms, lambda arm: arm.load(folder))
        start, service = (statistics.mean(each(arms, step)) for step in (Arm.limit, Arm.service_time))
        for seed in range(1, rounds + 1):
            runs.append(compare(arms, month_end(seed, service, share), target))
            yield {"start": start, "service": service, "runs": runs}
            if sum(sum(run["hpa"]["pods"]) - sum(run["roost"]["pods"]) for run in runs) < 0:
                target = max(10, target - 10)
        if declared:
            close = declared_close(arms[0], month_end(rounds + 1, service, share), share)
            yield {"start": start, "service": service, "runs": runs, "declared": close}
    finally:
        cluster.kubectl("delete", "namespace", *(arm.namespace for arm in arms), "--wait=false", "--ignore-not-found")
