"""kubectl roost, with a real kubectl, API server and engine. Only port-forward and logs, which need a kubelet, are replaced."""

import functools
import json
import os
import subprocess

import pytest
import yaml

from conftest import REPO, TOOLS, run
from engine_fixture import BUILD
from faults_fixture import Faulty
from operator_fixture import cr, part
from plane_fixture import BIN
from scaler_process import Scaler

KUBECTL = """#!/bin/bash
case "$*" in
  *port-forward*service/c-fe-service\\ :query) port={query} ;;
  *port-forward*service/c-fe-service\\ :http) port={http} ;;
  *\\ logs\\ *-c\\ fe*) exec echo 'a log line with plum-root and plum-conf' ;;
  *) exec {real} "$@" ;;
esac
echo "Forwarding from 127.0.0.1:$port -> 1"
exec sleep 100
"""
UPSTREAM = """
operator:
  starrocksOperator: {watchNamespace: team, replicaCount: 2}
starrocks:
  initPassword: {enabled: true, password: 1234}
  datadog: {log: {enabled: true}}
  starrocksCluster: {name: shop, enabledCn: true, componentValues: {nodeSelector: {pool: all}, image: {tag: 3.5.0}}}
  starrocksFESpec: {replicas: 3, nodeSelector: {}, configyaml: {qe_max_connection: 9}, service: {type: NodePort}}
  starrocksBeSpec:
    nodeSelector: {pool: be}
    resources: {requests: {cpu: 4}}
    storageSpec: {name: be, storageCount: 2, spillStorageSize: 5Gi}
  starrocksCnSpec: {replicas: 2, emptyDirs: [{name: tmp, mountPath: /scratch}]}
  secrets: [{name: extra, data: {a: b}}]
"""


@pytest.fixture
def plugin(plane, plane_namespace, tmp_path):
    (tmp_path / "kubectl-roost").symlink_to(BUILD / "roost")

    def call(*args, status=0):
        done = subprocess.run([BIN / "kubectl", "roost", *args, "-n", plane_namespace, f"--kubeconfig={plane.kubeconfig}"], cwd=tmp_path,
                              env=os.environ | {"PATH": f"{tmp_path}:{os.environ['PATH']}"}, capture_output=True, text=True, timeout=120)
        assert done.returncode == status, done.stderr
        return done
    return call


def test_load_sql_status_and_report(plane, plane_namespace, plugin, tmp_path):
    fe = part(feEnvVars=[{"name": "URL", "value": "plum-env"}], configMapInfo={"configMapName": "conf", "resolveKey": "fe.conf"})
    objects = (("Secret", "root", {"stringData": {"password": "plum-root"}}),
               ("ConfigMap", "conf", {"data": {"fe.conf": "aws_s3_secret_key = plum-conf\n# plum\nqe_max_connection = 9"}}),
               ("ServiceAccount", "default", {}),
               ("Pod", "c-fe-0", {"spec": {"containers": [{"name": "proxy", "image": "i"},
                                                          {"name": "fe", "image": "i", "args": ["plum"]}]}}))
    plane.apply([cr(plane_namespace, rootPasswordSecret={"name": "root"}, starRocksFeSpec=fe, starRocksBeSpec=part()),
                 *({"apiVersion": "v1", "kind": kind, "metadata": {"name": name}, **rest} for kind, name, rest in objects)],
                plane_namespace)
    with Faulty(s3=False, fe_conf="roost_stream_load_relay = external") as e:
        e.sql("SET PASSWORD = PASSWORD('plum-root')")
        e.connect = functools.partial(e.connect, password="plum-root")
        pool = {"namespace": "n", "name": "c", "fe": f"127.0.0.1:{e.http_port}", "minReplicas": 2, "maxReplicas": 2,
                "tokenFile": str(e.folder / "meta/token")}
        e.processes["scaler"] = Scaler(tmp_path, {"clusters": [pool]}).process
        ports = {"query": e.query_port, "http": e.http_port}
        (tmp_path / "kubectl").write_text(KUBECTL.format(real=BIN / "kubectl", **ports))
        (tmp_path / "kubectl").chmod(0o755)
        (tmp_path / "rows.csv").write_text("k,s\n1,a\n2,b\n")
        plugin("load", "c", "rows.csv", "shop.t")
        assert plugin("sql", "c", "--format=csv", "-e", "SELECT sum(k) n FROM shop.t").stdout.split() == ["n", "3"]
        e.wait("a scaling decision", lambda: "none since" not in plugin("status", "c").stdout)
        status = plugin("status", "c").stdout
        assert all(word in status for word in ("LEADER", "UnhealthyTabletNum", "shop", "0 waiting")), status
    plugin("report", "c", "bundle")  # with the FE down, as when one is needed
    files = {path.name: path.read_text() for path in (tmp_path / "bundle").iterdir()}
    assert "plum" not in str(files) and "a log line" in files["c-fe-0.log"] and "qe_max_connection = 9" in files["fe.conf"]
    assert json.loads(files["starrocksclusters.json"])[0]["spec"]["starRocksFeSpec"]["replicas"] == 1
    assert '"other" not found' in plugin("status", "other", status=3).stderr
    assert "usage" in plugin("stats", "c", status=2).stderr


def test_converted_values_install(plane, plane_namespace, plugin, tmp_path):
    (tmp_path / "old.yaml").write_text(UPSTREAM)
    done = plugin("convert-values", "old.yaml")
    assert [line.split()[2].removeprefix("starrocks.") for line in done.stderr.splitlines()] == [
        "datadog.log.enabled", "starrocksCluster.componentValues.image.tag", "starrocksBeSpec.storageSpec.spillStorageSize"]
    text = run(TOOLS / "helm", "template", REPO / "charts/roost", "-n", plane_namespace, "--kube-version=1.34.0",
               "--set=crds.install=false", "-f", "-", stdin=done.stdout).stdout
    docs = {(doc["kind"], doc["metadata"]["name"]): doc for doc in yaml.safe_load_all(text) if doc}
    plane.kubectl("apply", "--dry-run=server", "--validate=strict", "-f", "-", stdin=json.dumps(docs["StarRocksCluster", "shop"]))
    fe, be, cn = (docs["StarRocksCluster", "shop"]["spec"][f"starRocks{role}Spec"] for role in ("Fe", "Be", "Cn"))
    assert (fe["replicas"], fe["nodeSelector"], be["nodeSelector"], be["requests"]) == (3, {"pool": "all"}, {"pool": "be"}, {"cpu": 4})
    assert [volume["name"] for volume in be["storageVolumes"] + cn["storageVolumes"]] == ["be0-data", "be1-data", "be-log", "tmp"]
    assert "storage0;/opt/starrocks/be/storage1" in docs["ConfigMap", "shop-be-conf"]["data"]["be.conf"] and "roostAutoscaling" not in cn
    assert docs["Secret", "extra"]["stringData"] == {"a": "b"} and docs["Secret", "shop-root-password"]["data"]["password"] == "MTIzNA=="
