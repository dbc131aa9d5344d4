"""What a manifest with no further field gets from the operator, with a real API server."""

from conftest import wait_until
from operator_fixture import condition, cr, operators, part


def test_claims_without_a_storage_class_are_reported(plane, plane_namespace, tmp_path):
    ns = plane_namespace
    unschedulable = {"conditions": [{"type": "PodScheduled", "status": "False", "reason": "Unschedulable"}]}
    with operators(plane, ns, tmp_path) as start:
        start()
        plane.apply([cr(ns, starRocksFeSpec=part())])
        wait_until("the FE's pod", lambda: plane.there("-n", ns, "pod", "c-fe-0"))
        assert plane.get("-n", ns, "pvc", "fe-meta-c-fe-0")["spec"]["resources"]["requests"] == {"storage": "10Gi"}
        plane.set_status(ns, "pod", "c-fe-0", unschedulable)
        wait_until("the cause is named", lambda: condition(plane, ns, "Degraded").get("reason") == "NoStorageClass")
        assert "storageClassName" in condition(plane, ns, "Degraded")["message"]
        plane.kubectl("-n", ns, "patch", "pvc", "fe-meta-c-fe-0", "-p", '{"spec": {"storageClassName": "standard"}}')
        plane.kubectl("-n", ns, "annotate", "pod", "c-fe-0", "retried=true")
        wait_until("the class is found", lambda: condition(plane, ns, "Degraded").get("reason") == "Unschedulable")
