"""A new version of the operator that makes other pod templates: no pod of a running cluster is replaced for that alone."""

import json

import pytest

import operator_fixture
from conftest import wait_until
from operator_fixture import cr, operators, part
from cluster_status import make_ready, wait_cluster_ready
from releases import release

ROLES = ("fe", "be", "cn")


def policy(plane, ns, kind, name):
    return plane.get("-n", ns, kind, name)["spec"]["template"]["spec"]["securityContext"]["fsGroupChangePolicy"]


def test_a_new_version_replaces_no_pod(plane, plane_namespace, tmp_path, monkeypatch):
    ns = plane_namespace
    newer = tmp_path / "roost-operator"
    program = operator_fixture.OPERATOR.read_bytes()
    old, new = b"fsGroupChangePolicy: OnRootMismatch", b"fsGroupChangePolicy: Always        "
    assert program.count(old) >= 3 and len(old) == len(new)
    newer.write_bytes(program.replace(old, new))
    newer.chmod(0o755)

    def uids():
        return {p["metadata"]["name"]: p["metadata"]["uid"] for p in plane.get("-n", ns, "pods")["items"]}

    with operators(plane, ns, tmp_path) as start:
        first = start()
        password = {"name": "MYSQL_PWD", "valueFrom": {"secretKeyRef": {"name": "root", "key": "password"}}}
        plane.kubectl("-n", ns, "create", "secret", "generic", "root", "--from-literal=password=x")
        plane.apply([cr(ns, starRocksFeSpec=part(feEnvVars=[password]), starRocksBeSpec=part(2, beEnvVars=[password]),
                        starRocksCnSpec=part(2, cnEnvVars=[password]))])
        wait_cluster_ready(plane, ns, ROLES)
        before = uids()
        first.stop()
        monkeypatch.setattr(operator_fixture, "OPERATOR", newer)
        start()
        # It is at work, and its templates are others.
        plane.apply([cr(ns, "d", starRocksFeSpec=part())])
        wait_until("another cluster's set", lambda: plane.there("-n", ns, "sts", "d-fe"), 60)
        assert policy(plane, ns, "sts", "d-fe") == "Always"
        plane.kubectl("-n", ns, "delete", "src", "d")
        # A newer chart also names the Secret that the pods already read.
        plane.kubectl("-n", ns, "patch", "src", "c", "--type=merge", "-p", json.dumps({"spec": {"rootPasswordSecret": {"name": "root"}}}))
        plane.kubectl("-n", ns, "scale", "src", "c", "--replicas=3")
        wait_until("three compute nodes", lambda: plane.get("-n", ns, "deploy", "c-cn")["spec"]["replicas"] == 3, 60)
        wait_cluster_ready(plane, ns, ROLES)
        assert before.items() <= uids().items()
        assert {policy(plane, ns, *s) for s in (("sts", "c-fe"), ("sts", "c-be"), ("deploy", "c-cn"))} == {"OnRootMismatch"}
        # With the next change of the pods they get it.
        plane.kubectl("-n", ns, "patch", "src", "c", "--type=merge", "-p",
                      json.dumps({"spec": {"starRocksFeSpec": {"requests": {"memory": "300Mi"}}}}))
        wait_until("the FE's new template", lambda: make_ready(plane, ns, "fe") or policy(plane, ns, "sts", "c-fe") == "Always", 60)
        assert policy(plane, ns, "sts", "c-be") == "OnRootMismatch"


@pytest.mark.soak
@pytest.mark.timeout(1800)
def test_an_upgrade_from_the_last_release_replaces_no_pod(plane, plane_namespace, tmp_path, monkeypatch):
    ns = plane_namespace

    def state():
        pods = {p["metadata"]["name"]: p["metadata"]["uid"] for p in plane.get("-n", ns, "pods")["items"]}
        return pods | {f"c-{role}": plane.get("-n", ns, kind, f"c-{role}")["spec"]["template"]
                       for kind, role in zip(("sts", "sts", "deploy"), ROLES, strict=True)}

    with operators(plane, ns, tmp_path) as start:
        with monkeypatch.context() as patch:
            patch.setattr(operator_fixture, "OPERATOR", release("375d6c57", "roost-operator") / "roost-operator")
            old = start()
        plane.kubectl("-n", ns, "create", "configmap", "conf", "--from-literal=be.conf=roost_slots = 2")
        conf = {"configMapInfo": {"configMapName": "conf", "resolveKey": "be.conf"}, "configRestartPolicy": "OnChange"}
        plane.apply([cr(ns, starRocksFeSpec=part(), starRocksBeSpec=part(2, **conf), starRocksCnSpec=part(2))])
        wait_cluster_ready(plane, ns, ROLES)
        before = state()
        old.stop()
        start()
        plane.kubectl("-n", ns, "scale", "src", "c", "--replicas=3")
        wait_until("three compute nodes", lambda: plane.get("-n", ns, "deploy", "c-cn")["spec"]["replicas"] == 3, 60)
        wait_cluster_ready(plane, ns, ROLES)
        after = state()
        assert {name: after.get(name) for name in before} == before
