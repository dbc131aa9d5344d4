"""A cluster in three zones of the local Kubernetes: the loss of a zone, and a seeded nemesis, while clients write and check a ledger.

ROOST_SEED picks the faults, and ROOST_NEMESIS_SECONDS is the length of the run.
"""

import collections
import contextlib
import functools
import itertools
import json
import os
import threading
import time

import pymysql
import pytest
from pymysql.constants import CR

from conftest import TOOLS, run, wait_until
from faults_fixture import rng
from kubelet_fixture import IMAGE, NAME, QUICK, QUICK_ROWS, ROWS, Quick, images, roost

ZONES = "abc"
ZONE = "topology.kubernetes.io/zone"
ROLES = ("Fe", "Be", "Cn")
TABLES = {"replicated": "'replication_num' = '3'", "shared": "'storage_volume' = 'builtin_storage_volume'"}
RECOVERY_S = 900  # the kubelet's back-off alone can take 300
EVICTION_S = 300  # after which Kubernetes itself replaces the pods of a lost Node
NEMESIS_S = int(os.environ.get("ROOST_NEMESIS_SECONDS", "3600"))


def is_ready(pod):
    conditions = {c["type"]: c["status"] for c in pod["status"].get("conditions", [])}
    return conditions.get("Ready") == "True" and "deletionTimestamp" not in pod["metadata"]


class Zoned(Quick):
    """An FE and a BE in each zone, one CN in any of them, and MinIO beside the control plane."""

    def __init__(self, cluster, namespace):
        super().__init__(cluster, namespace, {"replicas": 1})
        spec = next(d for d in self.objects if d["kind"] == "StarRocksCluster")["spec"]
        in_a_zone = {"nodeSelectorTerms": [{"matchExpressions": [{"key": ZONE, "operator": "Exists"}]}]}
        for role in ROLES:
            spec[f"starRocks{role}Spec"]["affinity"] = {"nodeAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": in_a_zone}}
        for role in "Fe", "Be":
            spread = {"maxSkew": 1, "topologyKey": ZONE, "whenUnsatisfiable": "DoNotSchedule",
                      "labelSelector": {"matchLabels": {"app.kubernetes.io/component": role.lower()}}}
            spec[f"starRocks{role}Spec"] |= {"replicas": 3, "topologySpreadConstraints": [spread]}
        next(d for d in self.objects if d["kind"] == "Deployment")["spec"]["template"]["spec"]["nodeName"] = "roost"

    def condition(self, kind):
        return next((c for c in self.object()["status"].get("conditions", []) if c["type"] == kind), {})

    def leader_zone(self):
        pod = next(row["IP"].split(".")[0] for row in self.nodes("FRONTENDS") if row["Role"] == "LEADER")
        return self.cluster.get(*self.of, "pod", pod)["spec"]["nodeName"][-1]

    def recovered(self):
        def ready():
            found = self.condition("Ready")
            assert found.get("status") == "True" and found["observedGeneration"] == self.object()["metadata"]["generation"], found
            for role in "fe", "be":
                assert [is_ready(pod) for pod in self.pods(role)] == [True] * len(ZONES), role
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
    def edited(self, role, fields, undo):
        self.patch({f"starRocks{role}Spec": fields})
        yield
        self.patch({f"starRocks{role}Spec": undo})

    def evict(self, pod):
        """A disruption budget may refuse it."""
        eviction = {"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": pod, "namespace": self.namespace}}
        self.cluster.kubectl("create", "--raw", f"/api/v1/namespaces/{self.namespace}/pods/{pod}/eviction", "-f", "-",
                             stdin=json.dumps(eviction), check=False)


class Ledger:
    """Writers and checked readers. A statement may fail, but a row that was acknowledged or read is in every later read, once."""

    def __init__(self, quick):
        self.quick, self.numbers, self.ended = quick, itertools.count(), threading.Event()
        self.sent, self.known = {table: set() for table in TABLES}, {table: set() for table in TABLES}
        self.done, self.errors, self.wrong = collections.Counter(), [], []
        self.clients = [(step, table) for step in ("write", "read") for table in TABLES] + [("join", "f")]
        self.threads = [threading.Thread(target=self.repeat, args=client) for client in self.clients]

    def __enter__(self):
        for thread in self.threads:
            thread.start()
        return self

    def __exit__(self, *_):
        self.ended.set()
        for thread in self.threads:
            thread.join()
        print(f"\ndone: {dict(self.done)}\nfailed, by error code: {dict(collections.Counter(self.errors))}")

    def repeat(self, step, table):
        while not self.ended.wait(1):
            try:
                getattr(self, step)(table)
                self.done[step, table] += 1
            except pymysql.MySQLError as error:
                self.errors.append(error.args[0])
                if error.args[0] != CR.CR_CONN_HOST_ERROR:
                    log(f"    {step} {table}: {error}")
            except Exception as error:  # the main thread reports it
                self.wrong.append(f"{step} {table}: {error!r}")
                log(f"WRONG {self.wrong[-1]}")

    def sql(self, statement):
        return self.quick.sql(statement, connect_timeout=3, read_timeout=60)

    def write(self, table):
        number = next(self.numbers)
        self.sent[table].add(number)
        self.sql(f"INSERT INTO d.{table} VALUES (-1, {number}), (0, {number}), (1, {number})")
        self.known[table].add(number)

    def read(self, table):
        known = set(self.known[table])
        rows = self.sql(f"SELECT number, count(*), sum(side) FROM d.{table} GROUP BY number")
        found = {row[0] for row in rows}
        assert not known - found, f"lost: {sorted(known - found)}"
        assert not found - self.sent[table], f"never written: {sorted(found - self.sent[table])}"
        odd = [row for row in rows if row[1:] != (3, 0)]
        assert not odd and len(found) == len(rows), f"doubled or partial: {odd}"
        self.known[table] |= found

    def join(self, table):
        """The changing literal defeats the result cache."""
        rows = self.sql(f"SELECT a.g, count(*) FROM d.{table} a JOIN d.{table} b ON a.k = b.k WHERE a.k >= -{next(self.numbers)} "
                        "GROUP BY 1 ORDER BY 1")
        assert rows == QUICK_ROWS, rows

    def go_on(self):
        goals = {client: self.done[client] + 2 for client in self.clients}
        wait_until("every client goes on", lambda: self.wrong or all(self.done[c] >= goals[c] for c in goals), RECOVERY_S)
        assert not self.wrong


def log(text):
    print(f"{time.strftime('%T')} {text}", flush=True)


@pytest.fixture(scope="module")
def nodes(cluster):
    """Removed at the end unless they were there before, since the other tests expect one node."""
    if cluster.foreign:
        pytest.skip("it adds nodes to the local cluster")
    were_there = cluster.there("node", "roost-a")
    try:
        run(TOOLS / "up", "--nodes", str(len(ZONES)), timeout=1200)
        images()
        yield
    finally:
        if not were_there:
            run(TOOLS / "down", "--nodes")


@pytest.fixture(scope="module")
def zoned(cluster, nodes):
    with roost(cluster, "--set", "operator.replicas=2,scaler.replicas=2"):
        quick = Zoned(cluster, cluster.new_namespace())
        quick.start(RECOVERY_S)
        quick.load()
        quick.recovered()
        for table, place in TABLES.items():
            quick.sql(f"CREATE TABLE d.{table} (side INT, number INT) DISTRIBUTED BY HASH(side) BUCKETS 2 PROPERTIES ({place})")
        with Ledger(quick) as ledger:
            ledger.go_on()
            yield quick, ledger
        cluster.kubectl("delete", "namespace", quick.namespace, check=False)


@pytest.mark.timeout(3600)
def test_the_zone_of_the_only_cn_is_lost(zoned):
    def answer():
        """The Service still leads to the lost FE. Only connecting may fail: the query itself waits for a CN."""
        try:
            return quick.sql(f"{QUICK} LIMIT {ROWS}", connect_timeout=2)
        except pymysql.OperationalError as error:
            if error.args[0] != CR.CR_CONN_HOST_ERROR:
                raise

    quick, ledger = zoned
    zone = quick.pods()[0]["spec"]["nodeName"][-1]
    with quick.network("crash", zone):
        began = time.monotonic()
        assert wait_until("an FE accepts the query", answer) == QUICK_ROWS
        log(f"answered after {time.monotonic() - began:.0f} s, at a load of {os.getloadavg()[0]:.0f}")
        wait_until("Degraded names the Node", lambda: f"Node roost-{zone} in zone {zone}" in quick.condition("Degraded")["message"], 120)
        wait_until("a CN runs in another zone", lambda: any(map(is_ready, quick.pods())))
        log(f"a new CN is ready after {time.monotonic() - began:.0f} s")
        assert time.monotonic() - began < EVICTION_S
        ledger.go_on()
    quick.recovered()
    ledger.go_on()


def zone_faults(quick):
    faults = {name: functools.partial(quick.network, name) for name in ("cut", "mute", "crash")}
    return faults | {"storage": quick.without_storage, "drain": quick.drained}


def changes(quick, chance):
    """Each takes a role, acts, and returns a context manager if it must be undone."""
    kubectl = quick.cluster.kubectl
    return {
        "evict": lambda role: quick.evict(chance.choice(quick.pods(role.lower()))["metadata"]["name"]),
        "new operator": lambda _: kubectl("-n", "roost-system", "rollout", "restart", "deployment/roost-operator"),
        "restart": lambda _: kubectl(*quick.of, "annotate", "--overwrite", f"src/{NAME}", f"roost.io/restart={time.time()}"),
        "good edit": lambda role: quick.patch({f"starRocks{role}Spec": {"limits": {"memory": f"{chance.randrange(1024, 2048)}Mi"}}}),
        "scale": lambda _: quick.scale(quick.replicas() % 3 + 1),
        "bad image": lambda role: quick.edited(role, {"image": "roost/engine:mistyped", "imagePullPolicy": "Never"},
                                               {"image": IMAGE, "imagePullPolicy": "IfNotPresent"}),
        "bad request": lambda role: quick.edited(role, {"requests": {"memory": "4Gi"}}, {"requests": {"memory": "192Mi"}}),
    }


def shuffled(chance, names):
    """Endlessly, with every name once in each pass."""
    while True:
        yield from chance.sample(names, len(names))


@pytest.mark.soak
@pytest.mark.timeout(NEMESIS_S + 3600)
def test_nemesis(zoned):
    """Each round has a fault of a zone, a change, or both at once. After it the cluster must recover by itself."""
    quick, ledger = zoned
    chance, end = rng("nemesis"), time.monotonic() + NEMESIS_S
    faults, actions = zone_faults(quick), changes(quick, chance)
    for fault, change in zip(shuffled(chance, [*faults, None]), shuffled(chance, [*actions, None]), strict=False):
        if time.monotonic() > end:
            break
        zone, role, seconds = chance.choice([*ZONES, quick.leader_zone()]), chance.choice(ROLES), chance.choice((5, 30, 90))
        log(f"zone {zone}: {fault}; {role}: {change}; for {seconds} s, at a load of {os.getloadavg()[0]:.0f}")
        steps = [(actions.get(change), role), (faults.get(fault), zone)]
        with contextlib.ExitStack() as stack:
            # After a bad edit, the disruption budgets would rightly refuse the drain.
            for step, target in reversed(steps) if fault == "drain" else steps:
                if step and isinstance(effect := step(target), contextlib.AbstractContextManager):
                    stack.enter_context(effect)
                time.sleep(chance.uniform(0, 5))
            time.sleep(seconds)
        began = time.monotonic()
        quick.recovered()
        ledger.go_on()
        log(f"    recovered after {time.monotonic() - began:.0f} s")
