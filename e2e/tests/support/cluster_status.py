"""Plays the kubelet for a StarRocksCluster and reads its status."""

import zlib

from conftest import wait_until
from operator_fixture import condition, cr, part

NOW = "2020-01-01T00:00:00Z"


def pods(plane, ns, role):
    found = plane.get("-n", ns, "pods", "-l", f"app.kubernetes.io/component={role}")["items"]
    return [p for p in found if "deletionTimestamp" not in p["metadata"]]


def make_ready(plane, ns, *roles):
    """The kubelet that the plane has not: every pod of these roles becomes ready, every deleted one ends."""
    for role in roles:
        for pod in plane.get("-n", ns, "pods", "-l", f"app.kubernetes.io/component={role}")["items"]:
            name = pod["metadata"]["name"]
            if "deletionTimestamp" in pod["metadata"]:
                plane.kubectl("-n", ns, "delete", "pod", name, "--force", "--grace-period=0", check=False)
            elif pod["status"].get("phase") != "Running":
                number = zlib.crc32(pod["metadata"]["uid"].encode())
                ip = f"10.1.{number % 250 + 1}.{number // 250 % 250 + 1}"
                plane.set_status(ns, "pod", name, {
                    "phase": "Running", "podIP": ip, "podIPs": [{"ip": ip}],
                    "conditions": [{"type": t, "status": "True", "lastTransitionTime": NOW} for t in ("Ready", "ContainersReady")],
                    "containerStatuses": [{"name": role, "ready": True, "started": True, "restartCount": 0, "image": "i",
                                           "imageID": "i", "state": {"running": {"startedAt": NOW}}}]})


def wait_cluster_ready(plane, ns, roles=("fe",), timeout=120):
    def ready():
        make_ready(plane, ns, *roles)
        c = condition(plane, ns, "Ready")
        return c.get("status") == "True" and c["observedGeneration"] == plane.get("-n", ns, "src", "c")["metadata"]["generation"]

    wait_until("the cluster is ready", ready, timeout, every=1)


def events(plane, ns, reason=None):
    found = plane.get("-n", ns, "events")["items"]
    return [e for e in found if e["involvedObject"]["kind"] == "StarRocksCluster" and reason in (None, e["reason"])]


def generic_status(obj):
    """kstatus' published rules for a resource it has no special case for
    (github.com/kubernetes-sigs/cli-utils, pkg/kstatus/README.md): what Flux, Argo CD's health of conditions and Helm wait by."""
    status = obj.get("status", {})
    by_type = {c["type"]: c["status"] for c in status.get("conditions", [])}
    if "deletionTimestamp" in obj["metadata"]:
        return "Terminating"
    if status.get("observedGeneration", obj["metadata"]["generation"]) != obj["metadata"]["generation"]:
        return "InProgress"
    if by_type.get("Reconciling") == "True":
        return "InProgress"
    if by_type.get("Stalled") == "True":
        return "Failed"
    if by_type.get("Ready", "True") != "True":
        return "InProgress"
    return "Current"
