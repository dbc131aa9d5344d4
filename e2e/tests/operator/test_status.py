"""Conditions, Events, pause, hibernation, the window and what the operator says about itself, on a control plane: the pods'
status is patched by the test, as a kubelet would.
"""

import http.server
import json
import ssl
import threading
import time
import urllib.error
import urllib.request

import pytest

from conftest import PATIENCE, wait_until
from engine_fixture import free_ports
from operator_fixture import condition, cr, part
from cluster_status import events, generic_status, make_ready, pods, wait_cluster_ready

# Without a class, the claim would be the reason for an unschedulable pod.
META = [{"name": "fe-meta", "mountPath": "/opt/starrocks/fe/meta", "storageSize": "1Gi", "storageClassName": "standard"}]


@pytest.mark.long("operator", cases="status[12]")
@pytest.mark.parametrize("status, reason, seen_as", [
    ({"containerStatuses": [{"name": "fe", "ready": False, "restartCount": 3, "image": "i", "imageID": "i", "state": {
        "waiting": {"reason": "CrashLoopBackOff", "message": "back-off"}}, "lastState": {
            "terminated": {"exitCode": 137, "reason": "OOMKilled"}}}]}, "CrashLoopBackOff", "Failed"),
    ({"containerStatuses": [{"name": "fe", "ready": False, "restartCount": 0, "image": "i", "imageID": "i", "state": {
        "waiting": {"reason": "ImagePullBackOff", "message": "no such image"}}}]}, "ImagePullBackOff", "Failed"),
    ({"conditions": [{"type": "PodScheduled", "status": "False", "reason": "Unschedulable", "message": "0/3 nodes"}]},
     "Unschedulable", "InProgress"),
])
def test_a_pods_own_reason_is_the_clusters(plane, plane_namespace, plane_start, status, reason, seen_as):
    ns = plane_namespace
    plane_start()
    plane.apply([cr(ns, starRocksFeSpec=part(storageVolumes=META))])
    wait_until("the FE's pod", lambda: pods(plane, ns, "fe"), 60)
    plane.set_status(ns, "pod", "c-fe-0", {"phase": "Pending", **status})
    wait_until(f"Degraded by {reason}", lambda: condition(plane, ns, "Degraded").get("reason") == reason, 30)
    assert "c-fe-0" in condition(plane, ns, "Degraded")["message"]
    assert generic_status(plane.get("-n", ns, "src", "c")) == seen_as
    wait_until("an Event tells it", lambda: events(plane, ns, reason), 30)
    assert events(plane, ns, reason)[0]["type"] == "Warning"
    plane.set_status(ns, "pod", "c-fe-0", {"conditions": None, "containerStatuses": None})
    wait_cluster_ready(plane, ns)
    assert generic_status(plane.get("-n", ns, "src", "c")) == "Current"
    assert not condition(plane, ns, "Stalled")
    wait_until("and that it is over", lambda: events(plane, ns, "Recovered"), 30)


@pytest.mark.long("operator")
def test_a_quota_that_forbids_pods_is_named(plane, plane_namespace, plane_start):
    """A StatefulSet has no condition for it: only Events tell."""
    ns = plane_namespace
    plane.apply([{"apiVersion": "v1", "kind": "ResourceQuota", "metadata": {"name": "no-pods"}, "spec": {"hard": {"pods": "0"}}}], ns)
    wait_until("the quota counts", lambda: plane.get("-n", ns, "resourcequota", "no-pods").get("status", {}).get("hard"), 60)
    plane_start()
    plane.apply([cr(ns, starRocksFeSpec=part())])
    wait_until("Degraded by the quota", lambda: condition(plane, ns, "Degraded").get("reason") == "QuotaExceeded", 60)
    assert "no-pods" in condition(plane, ns, "Degraded")["message"]
    plane.kubectl("-n", ns, "delete", "resourcequota", "no-pods")
    wait_until("the pod", lambda: pods(plane, ns, "fe"), 120)
    wait_cluster_ready(plane, ns)


@pytest.mark.long("operator")
def test_no_generation_is_called_ready_before_it_rolled_out(plane, plane_namespace, plane_start):
    """Every status that says Ready for a generation must stand beside a set that has that generation's image."""
    ns = plane_namespace
    plane_start()
    plane.apply([cr(ns, starRocksFeSpec=part())])
    wait_cluster_ready(plane, ns)
    for round_ in range(3):
        image = f"registry.test/fe:{round_}"
        plane.kubectl("-n", ns, "patch", "src", "c", "--type=merge", "-p",
                      json.dumps({"spec": {"starRocksFeSpec": {"image": image}}}))
        want = plane.get("-n", ns, "src", "c")["metadata"]["generation"]
        end = time.monotonic() + PATIENCE
        while time.monotonic() < end:
            ready = condition(plane, ns, "Ready")
            if ready.get("observedGeneration") == want and ready["status"] == "True":
                # Read after the status: what it tells must hold by now.
                live = pods(plane, ns, "fe")
                assert [p["spec"]["containers"][0]["image"] for p in live] == [image]
                break
            make_ready(plane, ns, "fe")
        else:
            raise AssertionError(f"never ready: {plane.get('-n', ns, 'src', 'c')['status']}")


@pytest.mark.long("operator")
def test_the_same_event_is_told_once(plane, plane_namespace, plane_start):
    ns = plane_namespace
    plane_start()
    plane.apply([cr(ns, starRocksFeSpec=part(storageVolumes=META))])
    wait_cluster_ready(plane, ns)
    bad = {"phase": "Pending", "conditions": [{"type": "PodScheduled", "status": "False", "reason": "Unschedulable", "message": "full"}]}
    for _ in range(3):
        plane.set_status(ns, "pod", "c-fe-0", bad)
        wait_until("Degraded", lambda: condition(plane, ns, "Degraded").get("status") == "True", 30)
        wait_cluster_ready(plane, ns)
    told = events(plane, ns, "Unschedulable")
    assert len(told) == 1, told
    assert len(events(plane, ns, "Ready")) == 1


def test_a_paused_cluster_is_left_alone(plane, plane_namespace, plane_start):
    ns = plane_namespace
    plane_start()
    plane.apply([cr(ns, starRocksFeSpec=part())])
    wait_cluster_ready(plane, ns)
    plane.kubectl("-n", ns, "annotate", "src", "c", "roost.io/paused=true")
    wait_until("it says so", lambda: condition(plane, ns, "Paused").get("status") == "True", 30)
    plane.kubectl("-n", ns, "delete", "service", "c-fe-service")
    plane.kubectl("-n", ns, "patch", "src", "c", "--type=merge", "-p", '{"spec": {"starRocksFeSpec": {"replicas": 3}}}')
    wait_until("what waits is told", lambda: "paused" in condition(plane, ns, "Progressing").get("message", ""), 30)
    time.sleep(3)
    assert plane.get("-n", ns, "sts", "c-fe")["spec"]["replicas"] == 1
    assert not plane.there("-n", ns, "service", "c-fe-service")
    plane.kubectl("-n", ns, "annotate", "src", "c", "roost.io/paused-")
    wait_until("it goes on", lambda: plane.get("-n", ns, "sts", "c-fe")["spec"]["replicas"] == 3
               and plane.there("-n", ns, "service", "c-fe-service"), 30)


@pytest.mark.long("operator")
def test_a_scale_without_compute_nodes_stops_no_later_edit(plane, plane_namespace, plane_start):
    ns = plane_namespace
    plane_start()
    plane.apply([cr(ns, starRocksFeSpec=part())])
    wait_cluster_ready(plane, ns)
    plane.kubectl("-n", ns, "scale", "src", "c", "--replicas=3", check=False)
    wait_until("it is told", lambda: events(plane, ns, "ScaleIgnored"), 60)
    plane.kubectl("-n", ns, "patch", "src", "c", "--type=merge", "-p", '{"spec": {"starRocksFeSpec": {"requests": {"memory": "200Mi"}}}}')
    wait_until("the memory", lambda: plane.get("-n", ns, "sts", "c-fe")["spec"]["template"]["spec"]["containers"][0]["resources"].get(
        "requests") == {"memory": "200Mi"}, 60)
    assert condition(plane, ns, "Degraded")["status"] == "False" and not plane.there("-n", ns, "deploy", "c-cn")


class Logs(http.server.BaseHTTPRequestHandler):
    """A kubelet that has one container's log."""

    def do_GET(self):
        self.server.asked.append(self.path)
        self.send_response(200)
        self.end_headers()
        self.wfile.write(b"starting\n[2026-12-23 10:00:00] fe_entrypoint.sh: no space left, password=abc\n\n")

    def log_message(self, *_):
        pass


@pytest.mark.long("operator")
def test_a_crash_brings_the_last_line_of_its_log(plane, plane_namespace, plane_start):
    ns = plane_namespace
    kubelet = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Logs)
    kubelet.asked = []
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(plane.folder / "apiserver/apiserver.crt", plane.folder / "apiserver/apiserver.key")
    kubelet.socket = tls.wrap_socket(kubelet.socket, server_side=True)
    threading.Thread(target=kubelet.serve_forever, daemon=True).start()
    plane.apply([{"apiVersion": "v1", "kind": "Node", "metadata": {"name": ns}}])
    plane.kubectl("patch", "node", ns, "--subresource=status", "--type=merge", "-p", json.dumps({"status": {
        "addresses": [{"type": "InternalIP", "address": "127.0.0.1"}],
        "daemonEndpoints": {"kubeletEndpoint": {"Port": kubelet.server_port}}}}))
    try:
        plane_start()
        plane.apply([cr(ns, starRocksFeSpec=part())])
        wait_until("the FE's pod", lambda: pods(plane, ns, "fe"), 60)
        plane.kubectl("create", "--raw", f"/api/v1/namespaces/{ns}/pods/c-fe-0/binding", "-f", "-", stdin=json.dumps({
            "apiVersion": "v1", "kind": "Binding", "metadata": {"name": "c-fe-0"}, "target": {"kind": "Node", "name": ns}}))
        plane.set_status(ns, "pod", "c-fe-0", {"phase": "Running", "containerStatuses": [{
            "name": "fe", "ready": False, "started": False, "restartCount": 3, "image": "i", "imageID": "i",
            "state": {"waiting": {"reason": "CrashLoopBackOff", "message": "back-off"}},
            "lastState": {"terminated": {"exitCode": 1, "reason": "Error", "containerID": "containerd://1"}}}]})
        said = wait_until("the reason", lambda: (lambda m: m if "no space left" in m else None)(
            condition(plane, ns, "Degraded").get("message", "")), 60)
        assert said.endswith("last with exit code 1 (Error): fe_entrypoint.sh: no space left, password=***")
        assert len(kubelet.asked) == 1 and kubelet.asked[0].startswith(f"/containerLogs/{ns}/c-fe-0/fe?")
    finally:
        kubelet.shutdown()
        kubelet.server_close()
        plane.kubectl("delete", "node", ns, "--wait=false", check=False)


def test_hibernation_keeps_volumes_and_wakes_intact(plane, plane_namespace, plane_start):
    ns = plane_namespace
    plane_start()
    storage = [{"name": "data", "mountPath": "/opt/starrocks/be/storage", "storageSize": "1Gi"}]
    plane.apply([cr(ns, starRocksFeSpec=part(), starRocksBeSpec=part(2, storageVolumes=storage), starRocksCnSpec=part(2))])
    roles = ("fe", "be", "cn")
    wait_cluster_ready(plane, ns, roles)
    claims = {c["metadata"]["uid"] for c in plane.get("-n", ns, "pvc")["items"]}
    assert len(claims) == 3

    def hold(role, finalizers):
        for pod in plane.get("-n", ns, "pods", "-l", f"app.kubernetes.io/component={role}")["items"]:
            plane.kubectl("-n", ns, "patch", "pod", pod["metadata"]["name"], "--type=merge", "-p",
                          json.dumps({"metadata": {"finalizers": finalizers}}))

    def replicas():
        return [plane.get("-n", ns, kind, f"c-{role}")["spec"]["replicas"]
                for kind, role in (("sts", "fe"), ("sts", "be"), ("deploy", "cn"))]

    # Pods that take their time to end: the next role waits for them.
    for role in ("cn", "be"):
        hold(role, ["roost.test/hold"])
    plane.kubectl("-n", ns, "patch", "src", "c", "--type=merge", "-p", '{"spec": {"hibernate": true}}')
    wait_until("compute nodes stop", lambda: replicas()[2] == 0, 60)
    time.sleep(3)
    assert replicas() == [1, 2, 0]
    hold("cn", [])
    wait_until("backends stop", lambda: replicas()[1] == 0, 60)
    time.sleep(3)
    assert replicas() == [1, 0, 0]
    hold("be", [])
    wait_until("it sleeps", lambda: condition(plane, ns, "Hibernated").get("reason") == "Hibernated", 120)
    assert replicas() == [0, 0, 0]
    assert not plane.get("-n", ns, "pods")["items"]
    assert {c["metadata"]["uid"] for c in plane.get("-n", ns, "pvc")["items"]} == claims
    # What its owner asked for: whoever waits for the manifest (Flux, kubectl wait) has it.
    wait_until("it is ready so", lambda: (condition(plane, ns, "Ready")["status"], condition(plane, ns, "Ready")["reason"])
               == ("True", "Hibernated"), 60)
    assert generic_status(plane.get("-n", ns, "src", "c")) == "Current"
    plane.kubectl("-n", ns, "patch", "src", "c", "--type=merge", "-p", '{"spec": {"hibernate": false}}')
    # No BE before the FE is ready: nobody plays the kubelet yet.
    wait_until("the FE's pod", lambda: pods(plane, ns, "fe"), 60)
    time.sleep(2)
    assert not pods(plane, ns, "be") and not pods(plane, ns, "cn")
    wait_cluster_ready(plane, ns, roles)
    assert len(pods(plane, ns, "be")) == 2 and len(pods(plane, ns, "cn")) == 2
    assert {c["metadata"]["uid"] for c in plane.get("-n", ns, "pvc")["items"]} == claims
    wait_until("Hibernated is gone", lambda: not condition(plane, ns, "Hibernated"), 30)
    assert {e["reason"] for e in events(plane, ns)} >= {"Hibernated", "Resumed"}


def test_a_restart_waits_for_the_window_and_scaling_does_not(plane, plane_namespace, plane_start):
    ns = plane_namespace
    plane_start()
    plane.apply([cr(ns, starRocksFeSpec=part(), starRocksBeSpec=part(1))])
    wait_cluster_ready(plane, ns, ("fe", "be"))
    # A window that opens in some hours, whatever the time is.
    later = time.strftime("%H:%M", time.gmtime(time.time() + 6 * 3600))
    plane.kubectl("-n", ns, "patch", "src", "c", "--type=merge", "-p", json.dumps({"spec": {
        "maintenanceWindow": {"start": later, "durationMinutes": 30},
        "starRocksBeSpec": {"image": "registry.test/be:2", "replicas": 2}}}))
    wait_until("it scales", lambda: plane.get("-n", ns, "sts", "c-be")["spec"]["replicas"] == 2, 30)
    wait_until("what waits is told", lambda: "c-be" in condition(plane, ns, "Progressing").get("message", "")
               and "window" in condition(plane, ns, "Progressing")["message"], 30)

    def image():
        return plane.get("-n", ns, "sts", "c-be")["spec"]["template"]["spec"]["containers"][0]["image"]

    assert image() != "registry.test/be:2"
    now = time.strftime("%H:%M", time.gmtime(time.time() - 60))
    plane.kubectl("-n", ns, "patch", "src", "c", "--type=merge", "-p",
                  json.dumps({"spec": {"maintenanceWindow": {"start": now, "durationMinutes": 600}}}))
    wait_until("it changes", lambda: image() == "registry.test/be:2", 30)


def test_a_fenced_pod_is_kept_and_out_of_service(plane, plane_namespace, plane_start):
    ns = plane_namespace
    plane_start()
    plane.apply([cr(ns, starRocksFeSpec=part(), starRocksBeSpec=part(2), starRocksCnSpec=part(1))])
    wait_cluster_ready(plane, ns, ("fe", "be", "cn"))
    pod = plane.get("-n", ns, "pod", "c-be-0")
    cn = pods(plane, ns, "cn")[0]["metadata"]

    def served(name):
        selector = plane.get("-n", ns, "svc", "c-be-service")["spec"]["selector"]
        return selector.items() <= plane.get("-n", ns, "pod", name)["metadata"]["labels"].items()

    wait_until("it is served", lambda: served("c-be-0") and served("c-be-1"), 30)
    plane.kubectl("-n", ns, "patch", "src", "c", "--type=merge", "-p", json.dumps({"spec": {"fence": ["c-be-0", cn["name"]]}}))
    wait_until("it says so", lambda: "c-be-0" in condition(plane, ns, "Fenced").get("message", ""), 30)
    wait_until("it is served no more", lambda: not served("c-be-0") and served("c-be-1"), 30)
    wait_until("another compute node", lambda: {p["metadata"]["name"] for p in pods(plane, ns, "cn")} - {cn["name"]}, 30)
    # Its set wants it back and cannot have it; the pod itself is as it was.
    time.sleep(3)
    kept = plane.get("-n", ns, "pod", "c-be-0")
    assert kept["metadata"]["uid"] == pod["metadata"]["uid"] and kept["spec"] == pod["spec"]
    assert [o["kind"] for o in kept["metadata"]["ownerReferences"]] == ["StarRocksCluster"]
    assert plane.get("-n", ns, "pod", cn["name"])["metadata"]["uid"] == cn["uid"]
    plane.kubectl("-n", ns, "patch", "src", "c", "--type=merge", "-p", '{"spec": {"fence": null}}')
    wait_until("it is served again", lambda: served("c-be-0"), 60)
    wait_until("its set has it back", lambda: [o["kind"] for o in plane.get("-n", ns, "pod", "c-be-0")["metadata"].get(
        "ownerReferences", [])] == ["StatefulSet"], 60)
    assert plane.get("-n", ns, "pod", "c-be-0")["metadata"]["uid"] == pod["metadata"]["uid"]
    wait_cluster_ready(plane, ns, ("fe", "be", "cn"))


def test_what_the_operator_says_about_itself(plane, plane_namespace, plane_start, tmp_path):
    ns = plane_namespace
    metrics, probes = free_ports(2)
    plane_start(f"--metrics-bind-address=127.0.0.1:{metrics}", f"--health-probe-bind-address=127.0.0.1:{probes}")

    def get(port, path):
        try:
            with urllib.request.urlopen(f"http://127.0.0.1:{port}{path}", timeout=5) as answer:
                return answer.status, answer.read().decode()
        except urllib.error.HTTPError as error:
            return error.code, error.read().decode()
        except OSError:
            return 0, ""

    wait_until("ready", lambda: get(probes, "/readyz")[0] == 200, 60)
    plane.apply([cr(ns, starRocksFeSpec=part())])
    wait_cluster_ready(plane, ns)
    plane.kubectl("-n", ns, "delete", "service", "c-fe-service")
    wait_until("healed", lambda: plane.there("-n", ns, "service", "c-fe-service"), 30)

    def counted():
        """The Service exists before the operator has the API server's response."""
        text = get(metrics, "/metrics")[1]
        found = {line.rsplit(" ", 1)[0]: float(line.rsplit(" ", 1)[1]) for line in text.splitlines() if not line.startswith("#")}
        assert found.get('roost_operator_api_writes_total{verb="apply",kind="Service"}', 0) >= 3, text
        return found

    series = wait_until("the repair is counted", counted, 30)
    assert series['roost_operator_api_writes_total{verb="apply",kind="StatefulSet"}'] >= 1
    assert series['roost_operator_api_writes_total{verb="status",kind="StarRocksCluster"}'] >= 1
    assert series["roost_operator_reconcile_seconds_count"] >= 1
    assert series['roost_operator_reconcile_seconds_bucket{le="+Inf"}'] == series["roost_operator_reconcile_seconds_count"]
    assert series["roost_operator_leader"] == 1
    assert "roost_operator_queue_depth" in series and "roost_operator_ask_seconds_count" in series
    assert get(probes, "/healthz") == (200, "ok\n")
    says = lambda what, n: f'\nroost_operator_clusters{{kind="StarRocksCluster",condition="{what}"}} {n}\n' in get(metrics, "/metrics")[1]
    wait_until("it counts as ready", lambda: says("Ready", 1) and says("Degraded", 0) and says("Progressing", 0), 30)
    log = (tmp_path / "operator-0.log").read_text()
    line = next(line for line in log.splitlines() if "object=StatefulSet/c-fe" in line)
    assert f"cluster={ns}/c" in line and "generation=1" in line and "verb=apply" in line
    plane.kubectl("-n", ns, "patch", "src", "c", "--type=merge", "-p", '{"spec": {"starRocksFeSpec": {"observers": 1}}}')
    wait_until("it counts as degraded", lambda: says("Degraded", 1) and says("Ready", 0), 30)
    plane.kubectl("-n", ns, "delete", "src", "c")
    wait_until("it counts no more", lambda: says("Degraded", 0) and says("Ready", 0), 30)
