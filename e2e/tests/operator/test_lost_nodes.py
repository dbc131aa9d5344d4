"""Lost Nodes, ended pods and rejected templates, on a control plane where the test plays the kubelets."""

import json

import pytest
from cluster_status import events, make_ready, pods, wait_cluster_ready
from conftest import wait_until
from operator_fixture import condition, cr, part


def start(plane, ns, plane_start):
    plane_start()
    plane.apply([cr(ns, starRocksFeSpec=part(), starRocksCnSpec=part() | {"limits": {"memory": "1Gi"}})])
    wait_until("the FE's pod", lambda: pods(plane, ns, "fe"))
    make_ready(plane, ns, "fe")
    return wait_until("the CN's pod", lambda: pods(plane, ns, "cn"))[0]["metadata"]["name"]


def test_a_cn_on_a_lost_node_is_replaced(plane, plane_namespace, plane_start):
    ns = plane_namespace
    lost = start(plane, ns, plane_start)
    node = {"apiVersion": "v1", "kind": "Node", "metadata": {"name": ns, "labels": {"topology.kubernetes.io/zone": "north"}},
            "spec": {"unschedulable": True}, "status": {"conditions": [{"type": "Ready", "status": "Unknown"}]}}
    binding = {"apiVersion": "v1", "kind": "Binding", "metadata": {"name": lost}, "target": {"kind": "Node", "name": ns}}
    try:
        for body in node, binding:
            plane.kubectl("-n", ns, "create", "-f", "-", stdin=json.dumps(body))
        other = wait_until("another CN", lambda: [p for p in pods(plane, ns, "cn") if p["metadata"]["name"] != lost], 90)[0]
        assert f"Node {ns} in zone north" in wait_until("an Event", lambda: events(plane, ns, "NodeLost"))[0]["message"]
        plane.set_status(ns, "pod", other["metadata"]["name"], {"phase": "Running", "conditions": [{"type": "Ready", "status": "True"}]})
        wait_until("the cluster is ready", lambda: condition(plane, ns, "Ready").get("status") == "True")
        assert plane.get("-n", ns, "pod", lost)["metadata"]["deletionTimestamp"]
    finally:
        plane.kubectl("delete", "node", ns, check=False)


@pytest.mark.long("operator")
def test_an_evicted_cn_is_deleted_once_it_is_replaced(plane, plane_namespace, plane_start):
    ns = plane_namespace
    evicted = start(plane, ns, plane_start)
    plane.set_status(ns, "pod", evicted, {"phase": "Failed", "reason": "Evicted", "message": "the disk is full"})
    other = wait_until("another CN", lambda: [p for p in pods(plane, ns, "cn") if p["metadata"]["name"] != evicted])[0]
    plane.set_status(ns, "pod", other["metadata"]["name"], {"phase": "Running", "conditions": [{"type": "Ready", "status": "True"}]})
    wait_until("the cluster is ready", lambda: condition(plane, ns, "Ready").get("status") == "True")
    wait_until("the pod is gone", lambda: len(pods(plane, ns, "cn")) == 1)
    assert "the disk is full" in wait_until("an Event", lambda: events(plane, ns, "PodEnded"))[0]["message"]


@pytest.mark.long("operator")
def test_a_rejected_template_does_not_stop_scaling(plane, plane_namespace, plane_start):
    ns = plane_namespace
    start(plane, ns, plane_start)
    wait_cluster_ready(plane, ns, ("fe", "cn"))
    plane.kubectl("-n", ns, "patch", "src/c", "--type=merge", "-p", '{"spec": {"starRocksCnSpec": {"requests": {"memory": "2Gi"}}}}')
    wait_until("it is rejected", lambda: condition(plane, ns, "Degraded").get("reason") == "Refused")
    plane.kubectl("-n", ns, "scale", "src/c", "--replicas=3")
    wait_until("three CNs", lambda: len(pods(plane, ns, "cn")) == 3, 90)
    assert condition(plane, ns, "Degraded")["reason"] == "Refused"
