"""The operator on an API server that serves OpenShift's security API, whose restricted constraint rejects fixed IDs."""

import re

import pytest

from conftest import wait_until
from operator_fixture import cr, operators, part

CONSTRAINTS = {"apiVersion": "apiextensions.k8s.io/v1", "kind": "CustomResourceDefinition",
               "metadata": {"name": "securitycontextconstraints.security.openshift.io"},
               "spec": {"group": "security.openshift.io", "scope": "Cluster",
                        "names": {"kind": "SecurityContextConstraints", "plural": "securitycontextconstraints"},
                        "versions": [{"name": "v1", "served": True, "storage": True, "schema": {"openAPIV3Schema": {"type": "object"}}}]}}


@pytest.fixture(params=[False, True])
def openshift(request, plane):
    if request.param:
        plane.apply([CONSTRAINTS])
        wait_until("the API is served", lambda: plane.kubectl("get", "--raw=/apis/security.openshift.io/v1", check=False))
    yield request.param
    plane.kubectl("delete", "crd", CONSTRAINTS["metadata"]["name"], "--ignore-not-found")


def test_pods_leave_their_ids_to_openshift(plane, plane_namespace, tmp_path, openshift):
    ns = plane_namespace
    with operators(plane, ns, tmp_path) as start:
        start()
        plane.apply([cr(ns, starRocksFeSpec=part(runAsNonRoot=True))])
        wait_until("the FE's pod", lambda: plane.there("-n", ns, "pod", "c-fe-0"))
        pod = plane.get("-n", ns, "pod", "c-fe-0")["spec"]
    ids = re.findall(r"runAsUser|runAsGroup|fsGroup\b", str(pod))
    assert sorted(ids) == ([] if openshift else ["fsGroup", "runAsGroup", "runAsUser"])
    assert pod["containers"][0]["securityContext"]["runAsNonRoot"]
