"""The operator behind a fault proxy (e2e/faultproxy): whatever the API server does, it converges to the undisturbed end
state, and every write that the API server accepted keeps what e2e/faultproxy/oracle.py asks of it.

Each row of FAULTS is planted while a cluster is created and then scaled; ROOST_SOAK=1 runs all of them, else a sample by
ROOST_SEED. Where a fault must show (RBAC, quota) the Degraded condition is looked at as well.
"""

import asyncio
import concurrent.futures
import itertools
import json
import os
import signal
import statistics
import time
import urllib.request

import pytest

from conftest import PATIENCE, wait_until
from fault_plane import SOAK, Kept, actions, cluster_cr, difference, restless_scene, sample, scene
from freezing import freeze

pytestmark = pytest.mark.long("operator")
OBJECT = r"/(services|statefulsets|deployments)/c-"

# name -> rules: (action, where). `times` bounds the fault; what is unbounded ends with calm().
FAULTS = {
    "watch-cut": [(actions.watch_cut(2), {"verb": "WATCH", "times": 40})],
    "watch-cut-at-once": [(actions.watch_cut(0), {"verb": "WATCH", "times": 30})],
    "watch-half-open": [(actions.watch_blackhole(1), {"verb": "WATCH", "times": 12})],
    "watch-garbage": [(actions.watch_garbage(2), {"verb": "WATCH", "times": 20})],
    "gone-event": [(actions.watch_gone(1), {"verb": "WATCH", "times": 30})],
    "gone-http": [(actions.status(410, "Expired"), {"verb": "WATCH", "times": 30})],
    "gone-list": [(actions.status(410, "Expired"), {"verb": "LIST", "times": 12})],
    "conflict": [(actions.status(409, "Conflict"), {"verb": "PATCH", "path": OBJECT, "times": 5})],
    "conflict-status": [(actions.status(409, "Conflict"), {"verb": "PATCH", "path": "/status", "times": 5})],
    "busy-1": [(actions.status(429, "TooManyRequests", retry_after="1"), {"verb": "PATCH|POST", "times": 4})],
    "busy-absent": [(actions.status(429, "TooManyRequests"), {"verb": "PATCH|POST", "times": 4})],
    "busy-garbage": [(actions.status(429, "TooManyRequests", retry_after="soon"), {"verb": "PATCH|GET", "times": 4})],
    "busy-negative": [(actions.status(429, "TooManyRequests", retry_after="-7"), {"verb": "PATCH|LIST", "times": 4})],
    "busy-huge": [(actions.status(429, "TooManyRequests", retry_after="99999999999999999999"), {"verb": "PATCH", "times": 2})],
    "500": [(actions.status(500, "InternalError"), {"verb": "PATCH|GET|LIST", "times": 5})],
    "503": [(actions.status(503, "ServiceUnavailable"), {"verb": "PATCH|WATCH", "times": 6})],
    "504": [(actions.status(504, "Timeout"), {"verb": "PATCH|LIST", "times": 5})],
    "reset": [(actions.cut, {"verb": "PATCH|POST|GET|LIST", "times": 6})],
    "unanswered": [(actions.commit_unanswered, {"verb": "PATCH|POST", "times": 6})],
    "unanswered-hang": [(actions.commit_hang, {"verb": "PATCH", "path": OBJECT, "times": 1})],
    "hang": [(actions.hang, {"verb": "PATCH", "path": OBJECT, "times": 1})],
    "truncated": [(actions.truncate, {"verb": "PATCH|GET|LIST", "times": 5})],
    "not-json": [(actions.garbage, {"verb": "PATCH|GET|LIST", "times": 5})],
    "bad-chunk": [(actions.bad_chunk, {"verb": "PATCH|GET|LIST", "times": 5})],
    "slow": [(actions.slow, {"verb": "PATCH", "path": OBJECT, "times": 1})],
    "slow-list": [(actions.slow, {"verb": "LIST", "path": "/services", "times": 1})],
    "deleted-event-hidden": [(actions.watch_hide(lambda e: e["type"] == "DELETED"), {"verb": "WATCH", "times": 12})],
    "service-events-hidden": [(actions.watch_hide(lambda e: e["object"]["kind"] == "Service"), {"verb": "WATCH", "times": 12})],
}
SAMPLE = 4
JOBS = int(os.environ.get("ROOST_JOBS", "4" if SOAK else "2"))


@pytest.fixture(scope="module")
def undisturbed(kwok_plane, tmp_path_factory):
    """End state and counts of the same life without a fault."""
    with restless_scene(kwok_plane, tmp_path_factory.mktemp("undisturbed")) as s:
        began = time.monotonic()
        s.start()
        life(s)
        return s.state(), dict(s.oracle.counts(s.namespace)), time.monotonic() - began


def life(s):
    """Create, settle, scale compute nodes up, lose a Service, settle."""
    s.apply(cluster_cr(s.namespace))
    s.settle()
    s.patch({"spec": {"starRocksCnSpec": {"replicas": 2}, "starRocksFeSpec": {"limits": {"cpu": "2"}}}})
    s.settle()
    uid = s.api.get("services", "c-be-service")["metadata"]["uid"]
    s.api.delete("services", "c-be-service")
    wait_until("the Service is back", lambda: (found := s.api.get("services", "c-be-service")) and found["metadata"]["uid"] != uid, 90, 0.1)
    s.settle()


def alone(plane, folder, undisturbed, fault):
    """One life under one fault; a line about it. How long it took beyond the fault (wanted: two undisturbed lives) is told and not
    asserted: it is a time, and true of ROOST_JOBS=1 on a quiet machine only."""
    with restless_scene(plane, folder) as s:
        began = time.monotonic()
        for act, where in FAULTS[fault]:
            s.proxy.rule(act, **where)
        s.start()
        life(s)
        ended = time.monotonic()
        fired, fault = sum(r.fired for r in s.proxy.rules), max(began, *(r.last(ended) for r in s.proxy.rules)) - began
        s.proxy.calm()
        s.quiet()
        state, counts, normal = undisturbed
        assert s.alive() and fired > 0, f"fired {fired} times"
        assert not (found := difference(s.state(), state)), "\n".join(found)
        assert dict(s.oracle.counts(s.namespace)) == counts
        return (f"fired {fired} times, {len(s.own_writes())} accepted writes, end state and counts equal; settled: {ended - began:.1f} s = "
                f"fault {fault:.1f} s + {(ended - began - fault) / normal:.2f} x {normal:.1f} s")


def test_a_fault_costs_time_only(kwok_plane, tmp_path, undisturbed):
    """JOBS faults side by side, each alone in a namespace with an operator of its own."""
    kept, bad = Kept("faults"), []
    chosen = sample(FAULTS, SAMPLE)

    def one(fault):
        try:
            kept.add(fault, alone(kwok_plane, tmp_path, undisturbed, fault))
            print(f"{fault}: {kept.passed[fault]}", flush=True)
        except AssertionError as error:
            bad.append(f"{fault}: {error}")
            print(bad[-1], flush=True)

    with concurrent.futures.ThreadPoolExecutor(JOBS) as pool:
        list(pool.map(one, [f for f in chosen if f not in kept.passed]))
    print(f"faults: {len(kept.passed)} of {len(FAULTS)} run alone, {len(bad)} bad")
    assert not bad, "\n".join(bad[:3])


@pytest.mark.parametrize("how", ["event", "http"])
def test_410_is_answered_by_a_fresh_list(kwok_plane, tmp_path, how):
    """Never by a watch from the beginning or from the version that was refused, and not in a hot loop."""
    with restless_scene(kwok_plane, tmp_path) as s:
        # A watch that the operator gives up on a busy machine would be refused unheard.
        s.start("operator", f"--watch-idle-seconds={PATIENCE}")
        s.apply(cluster_cr(s.namespace))
        s.settle()
        wait_until("Services are watched", lambda: any((r.verb, r.plural) == ("WATCH", "services") for r in s.proxy.requests))
        first = len(s.proxy.requests)
        act = actions.watch_gone_at_once if how == "event" else actions.status(410, "Expired")
        rule = s.proxy.rule(act, verb="WATCH", path="/services", times=4)
        s.proxy.cut_all()
        s.patch({"spec": {"starRocksFeSpec": {"service": {"annotations": {"a": "b"}}}}})
        s.plane.kubectl("-n", s.namespace, "annotate", "svc", "c-fe-service", "x=y")
        wait_until("the watch was refused four times", lambda: rule.fired == 4, 90)
        s.settle()
        wait_until("the Service is as it should be", lambda: s.plane.get("-n", s.namespace, "svc", "c-fe-service")[
            "metadata"]["annotations"].get("a") == "b", 60)
        def asked():
            return [r for r in s.proxy.requests[first:] if r.plural == "services"]
        wait_until("a list after each 410", lambda: sum(r.verb == "LIST" for r in asked()) >= rule.fired, 60)
        assert len(asked()) < 60, f"{len(asked())} requests"
        assert all(r.query.get("resourceVersion", ["0"])[0] not in ("", "0") for r in asked() if r.verb == "WATCH")


def test_a_change_that_a_status_overtakes_is_not_lost(kwok_plane, tmp_path):
    """Before each of four statuses a person changes something: the answer to the status shows it before the watch does."""
    with restless_scene(kwok_plane, tmp_path) as s:
        def change(value):
            s.patch({"spec": {"starRocksFeSpec": {"service": {"annotations": {"value": str(value)}}}}})

        async def before(x):
            await asyncio.to_thread(change, overtaken.fired)

        s.proxy.rule(actions.watch_late(1), verb="WATCH", path="/starrocksclusters")
        s.start()
        s.apply(cluster_cr(s.namespace))
        s.settle()
        s.quiet()
        overtaken = s.proxy.rule(before, verb="PATCH", path="/starrocksclusters/c/status", times=4)
        change("first")
        wait_until("four changes were overtaken", lambda: overtaken.fired == 4, 60)
        wait_until("the last of them is carried out",
                   lambda: s.api.get("services", "c-fe-service")["metadata"]["annotations"].get("value") == "4", 60, 0.1)
        s.settle()


def test_conflicts_on_one_cluster_hold_up_no_other(kwok_plane, tmp_path):
    with restless_scene(kwok_plane, tmp_path) as s:
        rule = s.proxy.rule(actions.status(409, "Conflict"), verb="PATCH", path="/c-")
        s.start()
        s.apply(cluster_cr(s.namespace), cluster_cr(s.namespace, "d"))
        s.settle("d")
        wait_until("the other one was refused in eight tries", lambda: len(rule.exchanges) >= 16)
        # A try is an apply and a forced one. Each of the two statuses that tell of it brings one try ahead of its time.
        tries = [began for began, _ in rule.exchanges[:16:2]]
        pauses = [round(b - a, 2) for a, b in itertools.pairwise(tries)]
        assert statistics.median(pauses) >= 1 and sum(pauses) >= len(pauses) - 2, f"more than 2 requests a second: {pauses}"
        s.proxy.calm()
        s.settle("c", 180)


@pytest.mark.parametrize("kind", sample(["services", "count/statefulsets.apps", "count/deployments.apps"], 1))
def test_a_quota_shows_and_heals(kwok_plane, tmp_path, kind):
    with restless_scene(kwok_plane, tmp_path) as s:
        s.apply({"apiVersion": "v1", "kind": "ResourceQuota", "metadata": {"name": "q", "namespace": s.namespace},
                 "spec": {"hard": {kind: "0"}}})
        wait_until("the quota counts", lambda: s.plane.get("-n", s.namespace, "quota", "q").get("status", {}).get("used"), 60)
        s.start()
        s.apply(cluster_cr(s.namespace))
        seen = wait_until("Degraded says so", s.degraded, 60)
        assert "quota" in seen["message"], seen
        s.plane.kubectl("-n", s.namespace, "delete", "quota", "q")
        s.settle(timeout=180)
        assert not s.deletes()


def test_a_conflict_does_not_end_a_refusal(kwok_plane, tmp_path):
    with scene(kwok_plane, tmp_path) as s:
        s.start()
        s.apply(cluster_cr(s.namespace, be=0, cn=0))
        s.settle()
        s.patch({"spec": {"starRocksFeSpec": {"requests": {"memory": "2Gi"}, "limits": {"memory": "1Gi"}}}})
        wait_until("it is refused", lambda: s.condition("Degraded").get("reason") == "Refused")
        since = s.degraded()["lastTransitionTime"]
        rule = s.proxy.rule(actions.status(409, "Conflict"), verb="PATCH", path="/statefulsets/c-fe")
        s.patch({"metadata": {"annotations": {"look": "again"}}})
        wait_until("a second reconciliation has met the conflict", lambda: rule.fired > 3)
        assert (degraded := s.degraded()) and degraded["lastTransitionTime"] == since


def test_a_terminating_namespace_is_not_fought(kwok_plane, tmp_path):
    with restless_scene(kwok_plane, tmp_path) as s:
        s.apply({"apiVersion": "v1", "kind": "ConfigMap",
                 "metadata": {"name": "holds", "namespace": s.namespace, "finalizers": ["roost.io/test"]}})
        s.start()
        s.apply(cluster_cr(s.namespace))
        s.settle()
        s.plane.kubectl("delete", "namespace", s.namespace, "--wait=false")
        wait_until("the cluster is gone", lambda: not s.plane.kubectl("-n", s.namespace, "get", "src", "-o", "name", check=False), 60)
        s.quiet()
        assert s.alive() and not s.deletes()
        s.patch({"metadata": {"finalizers": None}}, "holds", "configmaps")


def test_a_foreign_object_is_not_taken(kwok_plane, tmp_path):
    """Also when it carries no label that a watch would show."""
    with restless_scene(kwok_plane, tmp_path) as s:
        s.apply({"apiVersion": "v1", "kind": "Service", "metadata": {"name": "c-fe-service", "namespace": s.namespace},
                 "spec": {"selector": {"app": "mine"}, "ports": [{"port": 80}]}})
        s.oracle.foreign.add((s.namespace, "services", "c-fe-service"))
        before = s.plane.get("-n", s.namespace, "svc", "c-fe-service")["spec"]
        s.start()
        s.apply(cluster_cr(s.namespace))
        seen = wait_until("Degraded says so", s.degraded, 60)
        assert seen["reason"] == "NameTaken" and "c-fe-service" in seen["message"]
        assert s.plane.get("-n", s.namespace, "svc", "c-fe-service")["spec"] == before
        s.oracle.foreign.clear()  # first: once it is gone, the name is the operator's before kubectl has returned
        s.plane.kubectl("-n", s.namespace, "delete", "svc", "c-fe-service")
        s.settle(timeout=180)
        s.quiet()


def test_an_old_view_destroys_nothing(kwok_plane, tmp_path):
    """A restarted operator that is shown the past (another API server, behind) writes nothing destructive from it."""
    with restless_scene(kwok_plane, tmp_path) as s:
        stale = actions.Stale()
        s.proxy.rule(stale.learn, verb="LIST")
        s.start()
        s.apply(cluster_cr(s.namespace, be=2))
        s.settle()
        s.operator.process.kill()
        s.operator.process.wait(PATIENCE)
        s.start()  # this one's lists are what will be replayed
        wait_until("its lists", lambda: "lists=complete" in s.operator.log.read_text(), 30)
        s.operator.process.kill()
        s.operator.process.wait(PATIENCE)
        s.patch({"spec": {"starRocksBeSpec": {"replicas": 3}, "starRocksCnSpec": None}})
        s.proxy.calm()
        s.start()
        wait_until("the compute nodes are gone", lambda: not s.api.get("deployments", "c-cn"), 90)
        s.settle()
        deletes = len(s.deletes())
        s.operator.process.kill()
        s.operator.process.wait(PATIENCE)
        s.proxy.rule(stale.replay, verb="LIST")
        s.proxy.rule(actions.hang, verb="WATCH")
        s.start()
        time.sleep(8)
        assert len(s.deletes()) == deletes
        assert s.plane.get("-n", s.namespace, "sts", "c-be")["spec"]["replicas"] == 3
        s.proxy.calm()
        s.proxy.cut_all()
        s.settle(timeout=180)
        wait_until("the past is over", lambda: not s.api.get("deployments", "c-cn"), 180)
        assert s.plane.get("-n", s.namespace, "sts", "c-be")["spec"]["replicas"] == 3


def test_a_leader_that_was_stopped_writes_no_more(kwok_plane, tmp_path):
    """Split brain: SIGSTOP past the lease, a second leads, SIGCONT."""
    with restless_scene(kwok_plane, tmp_path) as s:
        def until(identity, what, condition):
            """A leader whose API server takes 10 s for a renewal ends, and its kubelet starts it again."""
            def restarted_or_true():
                if not s.alive() and "the lease is lost" in s.operator.log.read_text():
                    s.start(identity, "--leader-elect")
                return condition()
            wait_until(what, restarted_or_true, PATIENCE)

        s.start("operator-a", "--leader-elect")
        s.apply(cluster_cr(s.namespace))
        until("operator-a", "it is settled", s.is_settled)
        s.quiet()  # a write that is on its way when its writer is stopped cannot be called back
        first = s.operator
        freeze(first.process.pid)
        s.start("operator-b", "--leader-elect")
        s.patch({"spec": {"starRocksCnSpec": {"replicas": 3}}})
        until("operator-b", "the second leads", lambda: [w for w in s.own_writes() if w.identity == "operator-b"])
        until("operator-b", "it is settled", s.is_settled)
        s.patch({"spec": {"starRocksCnSpec": None}})
        first.process.send_signal(signal.SIGCONT)
        until("operator-b", "the compute nodes are gone", lambda: not s.api.get("deployments", "c-cn"))
        began = next(i for i, w in enumerate(s.own_writes()) if w.identity == "operator-b")
        late = [w for w in s.own_writes()[began:] if w.identity == "operator-a"]
        assert not late, late
        assert first.process.wait(PATIENCE) != 0, "a deposed leader ends"
        assert "the lease is lost" in first.log.read_text()


def test_objects_at_the_size_limit(kwok_plane, tmp_path):
    """A configuration of 1 MB, and clusters up to the 1.5 MB that etcd takes: memory stays bounded, what etcd refuses is told, a
    neighbour is served."""
    with restless_scene(kwok_plane, tmp_path) as s:
        s.start()
        s.apply(cluster_cr(s.namespace))
        s.settle()
        text = "http_port = 8031\n" + "# filler\n" * 110000
        s.apply({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "big", "namespace": s.namespace}, "data": {"fe.conf": text}})
        s.patch({"spec": {"starRocksFeSpec": {"configMapInfo": {"configMapName": "big", "resolveKey": "fe.conf"}}}})
        wait_until("its port is used", lambda: "8031" in json.dumps(s.api.get("services", "c-fe-service")), 60)
        told = {}
        for size in (700_000, 1_500_000):
            # The cluster is just what etcd takes; what is rendered from it carries defaults and owners of fields besides.
            room = size - len(json.dumps(s.cr()))
            n = 60
            env = [{"name": f"E{i}", "value": "x" * (room // n - 30)} for i in range(n)]
            s.patch({"spec": {"starRocksBeSpec": {"beEnvVars": env}}})
            wait_until("it is rendered or told", lambda: s.degraded() or "E59" in json.dumps(s.api.get("statefulsets", "c-be")), 90)
            told[size] = (s.degraded() or {}).get("message", "rendered")[:120]
            s.apply(cluster_cr(s.namespace, f"n{size}", be=0, cn=0))
            wait_until("the neighbour's FE", lambda: s.api.get("statefulsets", f"n{size}-fe"), 60)
        rss = int(next(line for line in open(f"/proc/{s.operator.process.pid}/status") if line.startswith("VmRSS")).split()[1])
        print(f"VmRSS with objects at the limit: {rss} kB; {told}")
        assert s.alive() and rss < 200 * 1024
        s.patch({"spec": {"starRocksBeSpec": {"beEnvVars": None}}})
        s.settle(timeout=180)
        s.quiet()


HOSTILE = {
    "path-traversal": {"starRocksFeSpec": {"configMapInfo": {"configMapName": "../../secrets/x", "resolveKey": "../../k"}}},
    "newline-label": {"starRocksFeSpec": {"podLabels": {"a\nb": "c\nd"}}},
    "template": {"starRocksFeSpec": {"image": "${name}${uid}"}},
    "negative": {"starRocksBeSpec": {"replicas": -1}},
    "overflow": {"starRocksCnSpec": {"replicas": 2147483648}},
    "million": {"starRocksFeSpec": {"replicas": 1000000}},
    "storage": {"starRocksBeSpec": {"storageVolumes": [{"name": "d", "mountPath": "/d", "storageSize": "abc10Gi"}]}},
    "long-name-volume": {"starRocksBeSpec": {"storageVolumes": [{"name": "d" * 300, "mountPath": "/d", "storageSize": "1Gi"}]}},
    "bad-quantity": {"starRocksBeSpec": {"limits": {"cpu": "many"}}},
    "same-volume-twice": {"starRocksBeSpec": {"storageVolumes": [{"name": "d", "mountPath": "/d", "storageSize": "1Gi"}] * 2}},
    "port-70000": {"starRocksFeSpec": {"service": {"type": "NodePort", "ports": [{"name": "query", "containerPort": 9030, "port": 70000}]}}},
    "no-fe": {"starRocksFeSpec": None},
    "empty": {},
}


def test_hostile_clusters_harm_nobody(kwok_plane, tmp_path):
    """Refused by the API server, or Degraded with a reason; a neighbour is served, the process lives."""
    with restless_scene(kwok_plane, tmp_path) as s:
        s.start()
        told = {}
        for i, (name, spec) in enumerate(HOSTILE.items()):
            cr = cluster_cr(s.namespace, f"h{i}", be=0, cn=0)
            cr["spec"] = {"starRocksFeSpec": cr["spec"]["starRocksFeSpec"]}
            for key, value in spec.items():
                cr["spec"][key] = None if value is None else {"image": "x", **cr["spec"].get(key, {}), **value}
            cr["spec"] = {k: v for k, v in cr["spec"].items() if v is not None}
            done = s.plane.kubectl("-n", s.namespace, "create", "-f", "-", stdin=json.dumps(cr), check=False)
            told[name] = "accepted" if done.strip() else "refused by the API server"
        s.apply(cluster_cr(s.namespace, "good"))
        s.settle("good")
        assert s.alive()
        for i, name in enumerate(HOSTILE):
            if told[name] == "accepted":
                c = wait_until(f"{name} has a condition", lambda: s.condition("Ready", f"h{i}"), 60)
                d = s.condition("Degraded", f"h{i}")
                told[name] = f"Ready={c['status']} Degraded={d.get('status')} {d.get('reason', '')}"
        print("\n".join(f"{k}: {v}" for k, v in told.items()))
        assert told["negative"] == told["overflow"] == "refused by the API server", told


# ---- a control plane that may be hurt ----
@pytest.fixture(scope="module")
def bare_plane():
    """Watches come straight from etcd (the API server keeps no cache), and its CRDs may go."""
    from plane_fixture import Plane

    with Plane(kwok=True, apiserver_flags=("--watch-cache=false",)) as plane:
        plane.crds()
        plane.fake_node("fake-0")
        yield plane


def compact(plane):
    """etcd forgets every revision before this one; gives its number."""
    def call(path, body):
        request = urllib.request.Request(f"http://127.0.0.1:{plane.etcd_port}/v3/kv/{path}", json.dumps(body).encode())
        with urllib.request.urlopen(request, timeout=30) as answer:
            return json.loads(answer.read())
    revision = int(call("range", {"key": "YQ=="})["header"]["revision"])
    call("compaction", {"revision": revision, "physical": True})
    return revision


def test_a_compaction_of_etcd_is_survived(bare_plane, tmp_path):
    """A true 410: what a watch would go on from is compacted away while the operator is cut off; what happened meanwhile is
    seen by a fresh list."""
    with restless_scene(bare_plane, tmp_path) as s:
        s.start()
        s.apply(cluster_cr(s.namespace))
        s.settle()
        for mark in ("one", "two", "three")[: 3 if SOAK else 1]:
            s.proxy.rule(actions.status(503, "ServiceUnavailable"), verb="WATCH")
            s.proxy.cut_all()
            wait_until("every watch is refused", lambda: len({r.plural for r in s.proxy.requests[-400:] if r.status == 503}) >= 9, 60)
            s.api.delete("services", "c-be-service")
            s.patch({"spec": {"starRocksFeSpec": {"service": {"annotations": {"seen": mark}}}}})
            time.sleep(1)
            revision = compact(s.plane)
            first = len(s.proxy.requests)
            s.proxy.calm()

            def gone():
                return {r.plural for r in s.proxy.requests[first:] if r.verb == "WATCH" and r.status == 410}
            wait_until("a watch is told 410", lambda: len(gone()) >= 5, 90)
            s.settle(timeout=180)
            wait_until("the Service is back", lambda: s.api.get("services", "c-be-service"), 90)
            wait_until("what changed is seen", lambda: s.api.get("services", "c-fe-service")["metadata"].get(
                "annotations", {}).get("seen") == mark, 90)
            # A watch that was refused often waits longest before it asks again, and so is told 410 and lists last.
            wait_until("each of them is listed anew", lambda: gone() <= {
                r.plural for r in s.proxy.requests[first:] if r.verb == "LIST"}, 90)
            later = s.proxy.requests[first:]
            assert len(later) < 2000, f"{len(later)} requests: a hot loop"
            print(f"etcd compacted at {revision}: true 410 on {sorted(gone())}, {len(later)} requests until settled")
        s.quiet()


def test_the_crd_goes_and_comes_back(bare_plane, tmp_path):
    """Removing the CRD removes every cluster, also for an operator whose watch is cut off meanwhile."""
    with restless_scene(bare_plane, tmp_path) as s:
        s.start()
        s.apply(cluster_cr(s.namespace))
        s.settle()
        cut_off = s.proxy.rule(actions.status(503, "ServiceUnavailable"), verb="WATCH", path="/starrocksclusters")
        s.proxy.cut_all()
        wait_until("its watch is refused", lambda: cut_off.fired)
        s.oracle.deleted.add(s.cr()["metadata"]["uid"])
        bare_plane.kubectl("delete", "crd", "starrocksclusters.starrocks.com", timeout=PATIENCE)
        s.proxy.calm()
        wait_until("its list is told 404", lambda: any(
            (r.verb, r.plural, r.status) == ("LIST", "starrocksclusters", 404) for r in s.proxy.requests))
        s.quiet()
        first, writes = len(s.proxy.requests), len(s.own_writes())
        s.api.delete("services", "c-be-service")
        time.sleep(10)
        assert not s.own_writes()[writes:], "a cluster that is gone is still served"
        asked = sum(r.plural == "starrocksclusters" for r in s.proxy.requests[first:])
        assert asked < 40, f"a hot loop without the CRD: {asked} requests in 10 s"
        assert s.alive() and not s.deletes()
        bare_plane.crds()
        s.apply(cluster_cr(s.namespace))
        s.settle(timeout=240)
        assert not s.deletes()
        s.quiet()
