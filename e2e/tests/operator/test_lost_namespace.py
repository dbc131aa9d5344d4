"""Scaling to zero and the loss of a namespace under load, with a real API server, operator, scaler, engine and MinIO."""

import base64
import concurrent.futures
import contextlib
import http.client
import itertools
import json
import time

import pymysql
import pytest

import go_modules
from conftest import REPO, wait_until
from engine_fixture import BUILD, free_ports
from faults_fixture import Faulty
from operator_fixture import cr, wait_ready
from process_kubelet import ProcessKubelet

pytestmark = pytest.mark.soak


class Site:
    def __init__(self, plane, kubelet, storage):
        self.plane, self.kubelet, self.namespace, self.storage = plane, kubelet, kubelet.namespace, storage

    def install(self):
        conf = {"fe.conf": self.storage + "run_mode = shared_data\nroost_stream_load_relay = always", "cn.conf": "be_http_port = 8040"}
        fe, cn = ({"image": "roost/engine:dev", "configMapInfo": {"configMapName": "conf", "resolveKey": key}} for key in conf)
        scaling = {"minReplicas": 0, "maxReplicas": 1, "scaleInWindowSeconds": 5}
        self.plane.apply([{"apiVersion": "v1", "kind": "ConfigMap", "metadata": self.named("conf"), "data": conf},
                          cr(self.namespace, starRocksFeSpec=fe | {"replicas": 1}, starRocksCnSpec=cn | {"roostAutoscaling": scaling})])
        self.put("RoostScheduledBackup", "c", schedule="0 0 1 1 *", continuous=True)
        wait_ready(self.plane, self.namespace, timeout=300)
        self.host = self.kubelet.call("services/c-fe-service")["spec"]["clusterIP"]

    def named(self, name):
        return {"name": name, "namespace": self.namespace}

    def put(self, kind, name, **spec):
        self.plane.apply([{"apiVersion": "roost.io/v1", "kind": kind, "metadata": self.named(name),
                           "spec": {"cluster": "c", "repository": {"location": "s3://roost/backups"}, **spec}}])

    def complete(self, kind, name, **spec):
        def ended():
            status = self.plane.get("-n", self.namespace, kind, name).get("status", {})
            return status.get("phase") in ("Completed", "Failed") and status
        self.put(kind, name, **spec)
        status = wait_until(f"{kind} {name} ends", ended, 300)
        assert "lastFailureTime" not in status, status

    def sql(self, statement):
        with pymysql.connect(host=self.host, port=9030, user="root", autocommit=True) as connection, connection.cursor() as cursor:
            cursor.execute(statement)
            return cursor.fetchall()

    def load(self, k):
        with contextlib.closing(http.client.HTTPConnection(self.host, 8030, timeout=300)) as fe:
            fe.request("PUT", "/api/d/t/_stream_load", f"{k}\n", {"Authorization": "Basic " + base64.b64encode(b"root:").decode()})
            answer = json.load(fe.getresponse())
        assert answer["Status"] == "Success", answer


@pytest.fixture
def site(plane, plane_namespace, tmp_path):
    go_modules.install(plane, go_modules.crds(*(REPO / "crds").glob("roost.io_*.yaml")))
    (tmp_path / "token").write_text("token")
    port, = free_ports(1)
    programs = {"roost-scaler": [f"--listen=127.0.0.1:{port}", "--token-file=token"],
                "roost-operator": [f"--scaler-url=http://127.0.0.1:{port}", "--scaler-token-file=token", "--backups",
                                   "--metrics-bind-address=0", "--health-probe-bind-address=0"]}
    with Faulty(be=0) as minio, ProcessKubelet(plane, plane_namespace, tmp_path) as kubelet, contextlib.ExitStack() as stack:
        for name, flags in programs.items():
            program = kubelet.spawn(name, BUILD / name, f"--kubeconfig={plane.kubeconfig}", f"--namespace={plane_namespace}", *flags)
            stack.callback(program.stop)
        one = Site(plane, kubelet, minio.fe_conf)
        one.install()
        for statement in "CREATE DATABASE d", "CREATE TABLE d.t (k INT)":
            one.sql(statement)
        yield one


def test_a_deleted_namespace_loses_at_most_a_minute(site):
    def load_until_the_end():
        with contextlib.suppress(AssertionError, OSError, http.client.HTTPException):
            for k in itertools.count():
                site.load(k)
                acknowledged[k] = time.monotonic()
                time.sleep(0.5)

    acknowledged = {}
    with concurrent.futures.ThreadPoolExecutor() as pool:
        loading = pool.submit(load_until_the_end)
        time.sleep(70)
        was_loading = not loading.done()
        site.plane.kubectl("delete", "namespace", site.namespace)
    site.plane.kubectl("create", "namespace", site.namespace)
    site.install()
    site.complete("RoostRestore", "c", pointInTime="latest")
    lost, end = acknowledged.keys() - {k for k, in site.sql("SELECT k FROM d.t")}, max(acknowledged.values())
    seconds = end - min((acknowledged[k] for k in lost), default=end)
    print(f"lost {len(lost)} of {len(acknowledged)} loads: the last {seconds:.1f} s")
    assert was_loading and len(lost) < len(acknowledged) and seconds <= 60


def test_nothing_fails_while_cns_scale_to_zero_and_back(site):
    site.sql("CREATE MATERIALIZED VIEW d.m REFRESH DEFERRED MANUAL AS SELECT count(*) n FROM d.t")
    work = [site.load, lambda k: site.complete("RoostBackup", f"b{k}"),
            lambda _: site.sql("REFRESH MATERIALIZED VIEW d.m FORCE WITH SYNC MODE")]
    for k in range(len(work)):  # each kind of work is the first to need a CN once
        wait_until("no CN", lambda: [pod.container["name"] for pod in list(site.kubelet.pods.values())] == ["fe"], 300)
        for step in work[k:] + work[:k]:
            step(k)
        site.sql(f"INSERT INTO d.t VALUES ({k})")
    assert site.sql("SELECT count(*), (SELECT n FROM d.m) FROM d.t") == ((6, 4),)
