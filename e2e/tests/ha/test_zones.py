"""A cluster in three zones of the local Kubernetes: the loss of a zone, and a seeded nemesis, while clients write and check a ledger.

The worker nodes stay until `make down`. ROOST_SEED picks the faults, and ROOST_NEMESIS_SECONDS is the length of the run.
"""

import contextlib
import itertools
import json
import os
import threading
import time

import pymysql
import pytest

from conftest import TOOLS, run, wait_until
from faults_fixture import rng
from kubelet_fixture import IMAGE, NAME, QUICK, QUICK_ROWS, Quick, roost

pytestmark = pytest.mark.skipif(os.environ.get("ROOST_ZONES") != "1", reason="in make soak, since it adds nodes: ROOST_ZONES=1")
ZONES = "abc"
ZONE = "topology.kubernetes.io/zone"
TABLES = ("replicated", "shared")
RECOVERY_S = 900  # the kubelet's back-off alone can take 300


class Zoned(Quick):
    """An FE and a BE in each zone, one CN in any of them, and MinIO beside the control plane."""

    def __init__(self, cluster, namespace):
        super().__init__(cluster, namespace, {"replicas": 1})
        spec = next(d for d in self.objects if d["kind"] == "StarRocksCluster")["spec"]
        in_a_zone = {"nodeSelectorTerms": [{"matchExpressions": [{"key": ZONE, "operator": "Exists"}]}]}
        for role in "Fe", "Be", "Cn":
            spec[f"starRocks{role}Spec"]["affinity"] = {"nodeAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": in_a_zone}}
        for role in "Fe", "Be":
            spread = {"maxSkew": 1, "topologyKey": ZONE, "whenUnsatisfiable": "DoNotSchedule",
                      "labelSelector": {"matchLabels": {"app.kubernetes.io/component": role.lower()}}}
            spec[f"starRocks{role}Spec"] |= {"replicas": 3, "topologySpreadConstraints": [spread]}
        next(d for d in self.objects if d["kind"] == "Deployment")["spec"]["template"]["spec"]["nodeName"] = "roost"

    def condition(self, kind):
        return next((c for c in self.object()["status"].get("conditions", []) if c["type"] == kind), {})

    def recovered(self):
        def ready():
            found = self.condition("Ready")
            assert found.get("status") == "True" and found["observedGeneration"] == self.object()["metadata"]["generation"], found
            return self.try_sql(QUICK) == QUICK_ROWS
        wait_until("the cluster is ready without a person's help", ready, RECOVERY_S, every=2)

    @contextlib.contextmanager
    def network(self, fault, zone, *more):
        run(TOOLS / "zone", fault, zone, *more)
        try:
            yield
        finally:
            run(TOOLS / "zone", "heal", zone)

    def without_storage(self, zone):
        return self.network("block", zone, self.cluster.get(*self.of, "pods", "-l", "app=s3")["items"][0]["status"]["podIP"])

    @contextlib.contextmanager
    def drained(self, zone):
        try:
            self.cluster.kubectl("drain", f"roost-{zone}", "--delete-emptydir-data", "--timeout=300s", timeout=330)
            yield
        finally:
            self.cluster.kubectl("uncordon", f"roost-{zone}")

    @contextlib.contextmanager
    def evicted(self, pod):
        """A disruption budget may refuse it."""
        eviction = {"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": pod, "namespace": self.namespace}}
        self.cluster.kubectl("create", "--raw", f"/api/v1/namespaces/{self.namespace}/pods/{pod}/eviction", "-f", "-",
                             stdin=json.dumps(eviction), check=False)
        yield

    @contextlib.contextmanager
    def restarted(self):
        self.cluster.kubectl(*self.of, "annotate", "--overwrite", f"src/{NAME}", f"roost.io/restart={time.time()}")
        yield

    @contextlib.contextmanager
    def new_operator(self):
        self.cluster.kubectl("-n", "roost-system", "rollout", "restart", "deployment/roost-operator")
        yield

    @contextlib.contextmanager
    def mistyped(self, role):
        self.patch({f"starRocks{role}Spec": {"image": "roost/engine:mistyped", "imagePullPolicy": "Never"}})
        yield
        self.patch({f"starRocks{role}Spec": {"image": IMAGE, "imagePullPolicy": "IfNotPresent"}})


class Books:
    """Writers and checked readers. A statement may fail, but none may lose, double or miss an acknowledged row."""

    def __init__(self, quick):
        self.quick, self.numbers, self.ended = quick, itertools.count(), threading.Event()
        self.booked, self.wrong, self.failed = {table: set() for table in TABLES}, [], 0
        self.threads = [threading.Thread(target=self.repeat, args=(step, table)) for step in (self.write, self.check) for table in TABLES]

    def __enter__(self):
        for thread in self.threads:
            thread.start()
        return self

    def __exit__(self, *_):
        self.ended.set()
        for thread in self.threads:
            thread.join()

    def repeat(self, step, table):
        while not self.ended.wait(0.5):
            try:
                step(table)
            except (OSError, pymysql.MySQLError):
                self.failed += 1

    def write(self, table):
        number = next(self.numbers)
        self.quick.sql(f"INSERT INTO d.{table} VALUES (-1, {number}), (1, {number})", connect_timeout=3, read_timeout=60)
        self.booked[table].add(number)

    def check(self, table):
        booked = set(self.booked[table])
        found = dict(self.quick.sql(f"SELECT number, count(*) FROM d.{table} GROUP BY number", connect_timeout=3, read_timeout=60))
        if booked - found.keys() or set(found.values()) - {2}:
            self.wrong.append(f"{table}: missing {booked - found.keys()}, counts {set(found.values())}")

    def go_on(self):
        goals = {table: len(self.booked[table]) + 2 for table in TABLES}
        wait_until("writes go on", lambda: all(len(self.booked[table]) >= goals[table] for table in TABLES), RECOVERY_S)
        assert not self.wrong


@pytest.fixture(scope="module")
def zoned(cluster):
    run(TOOLS / "up", "--nodes", str(len(ZONES)), timeout=1200)
    run(TOOLS / "image", "engine", "operator", "minio", timeout=1800)
    namespace = cluster.new_namespace()
    with roost(cluster):
        quick = Zoned(cluster, namespace)
        quick.start(RECOVERY_S)
        quick.load()
        quick.recovered()
        for table, place in zip(TABLES, ("'replication_num' = '3'", "'storage_volume' = 'builtin_storage_volume'"), strict=True):
            quick.sql(f"CREATE TABLE d.{table} (side INT, number INT) DISTRIBUTED BY HASH(side) BUCKETS 2 PROPERTIES ({place})")
        with Books(quick) as books:
            yield quick, books
        for table in TABLES:
            books.check(table)
        assert not books.wrong
        print(f"\n{sum(map(len, books.booked.values()))} writes were acknowledged, and {books.failed} statements failed")
    cluster.drop_namespace(namespace)


@pytest.mark.timeout(3600)
def test_the_zone_of_the_only_cn_is_lost(zoned):
    quick, books = zoned
    zone = quick.pods()[0]["spec"]["nodeName"][-1]
    with quick.network("crash", zone):
        began = time.monotonic()
        wait_until("a query of shared data is answered", lambda: quick.try_sql(QUICK + f" LIMIT {int(time.time())}") == QUICK_ROWS, 280)
        print(f"\nanswered after {time.monotonic() - began:.0f} s")
        wait_until("Degraded names the Node", lambda: f"Node roost-{zone} in zone {zone}" in quick.condition("Degraded")["message"], 120)
        assert any(pod["spec"].get("nodeName") != f"roost-{zone}" for pod in quick.pods())
        books.go_on()
    quick.recovered()


@pytest.mark.timeout(4 * 3600)
def test_nemesis(zoned):
    quick, books = zoned
    chance, end = rng("nemesis"), time.monotonic() + int(os.environ.get("ROOST_NEMESIS_SECONDS", "3600"))
    faults = {"cut": lambda zone: quick.network("cut", zone), "mute": lambda zone: quick.network("mute", zone),
              "crash": lambda zone: quick.network("crash", zone), "storage": quick.without_storage, "drain": quick.drained,
              "evict": lambda _: quick.evicted(chance.choice(quick.pods(chance.choice(("fe", "be", "cn"))))["metadata"]["name"]),
              "operator": lambda _: quick.new_operator(), "restart": lambda _: quick.restarted(),
              "bad edit": lambda _: quick.mistyped(chance.choice(("Fe", "Be", "Cn")))}
    while time.monotonic() < end:
        name, zone, seconds = chance.choice(sorted(faults)), chance.choice(ZONES), chance.choice((5, 30, 90))
        print(f"{name} in zone {zone} for {seconds} s")
        with faults[name](zone):
            time.sleep(seconds)
        quick.recovered()
        books.go_on()
