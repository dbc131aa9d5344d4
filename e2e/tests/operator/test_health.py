"""Each fault is named by `kubectl get` within two minutes, with a real API server, operator, engine and MinIO."""

import contextlib
import json
import socket
import time

import pymysql
import pytest

import go_modules
from conftest import REPO, wait_until
from engine_fixture import BUILD, free_ports
from faults_fixture import S3_PASSWORD, S3_USER, Faulty, call
from operator_fixture import condition, cr, wait_ready
from process_kubelet import ProcessKubelet

PROMISED_S = 120
WRONG_KEY = "a-key-that-must-not-leak"


class Site:
    """Cluster c with an FE, two BEs and a CN. The keys of its object storage are in the Secret s3-keys."""

    def __init__(self, plane, kubelet, minio, metrics_port):
        self.plane, self.kubelet, self.namespace, self.minio = plane, kubelet, kubelet.namespace, minio
        self.metrics_port = metrics_port

    def install(self):
        storage = [line for line in self.minio.fe_conf.splitlines() if line.startswith("aws_s3_") and "_key" not in line]
        keys = [f"aws_s3_{key}_file = /etc/roost/s3/{key}" for key in ("access_key", "secret_key")]
        conf = {"fe.conf": "\n".join(storage + keys), "be.conf": "be_http_port = 8040", "cn.conf": "be_http_port = 8040"}
        fe, be, cn = ({"image": "roost/engine:dev", "configMapInfo": {"configMapName": "conf", "resolveKey": key}} for key in conf)
        fe["secrets"] = [{"name": "s3-keys", "mountPath": "/etc/roost/s3"}]
        self.set_secret_key(S3_PASSWORD)
        self.plane.apply([{"apiVersion": "v1", "kind": "ConfigMap", "metadata": self.named("conf"), "data": conf},
                          cr(self.namespace, starRocksFeSpec=fe | {"replicas": 1}, starRocksBeSpec=be | {"replicas": 2},
                             starRocksCnSpec=cn | {"replicas": 1})])
        wait_ready(self.plane, self.namespace, timeout=300)
        self.sql("CREATE DATABASE d")
        self.sql("CREATE TABLE d.t (k INT) DISTRIBUTED BY HASH(k) BUCKETS 2 PROPERTIES ('replication_num' = '2')")
        self.sql("INSERT INTO d.t VALUES (1), (2)")

    def named(self, name):
        return {"name": name, "namespace": self.namespace}

    def kubectl(self, *args):
        return self.plane.kubectl("-n", self.namespace, *args)

    def patch(self, resource, body, *flags):
        self.kubectl("patch", resource, "--type=merge", "-p", json.dumps(body), *flags)

    def sql(self, statement):
        host = self.kubelet.call("services/c-fe-service")["spec"]["clusterIP"]
        with pymysql.connect(host=host, port=9030, user="root", autocommit=True) as connection, connection.cursor() as cursor:
            cursor.execute(statement)
            return cursor.fetchall()

    def set_secret_key(self, key):
        """Also updates the mounted file, as a kubelet does."""
        self.plane.apply([{"apiVersion": "v1", "kind": "Secret", "metadata": self.named("s3-keys"),
                           "stringData": {"access_key": S3_USER, "secret_key": key}}])
        for path in self.kubelet.folder.glob("*/etc/roost/s3/secret_key"):
            path.write_text(key)

    def schedule(self, name, **spec):
        self.plane.apply([{"apiVersion": "roost.io/v1", "kind": "RoostScheduledBackup", "metadata": self.named(name),
                           "spec": {"cluster": "c", "schedule": "0 0 1 1 *", "immediate": True, **spec}}])

    def row(self):
        header, row = self.kubectl("get", "src").splitlines()
        return dict(zip(header.split(), row.split(), strict=False))

    def shows(self, **columns):
        def shown():
            row = self.row()
            assert columns.items() <= row.items(), row
            return True
        began = time.monotonic()
        wait_until(f"kubectl get shows {columns}", shown, PROMISED_S, every=1)
        took = time.monotonic() - began
        print(f"{columns} after {took:.0f} s")
        assert took < PROMISED_S

    def message(self, kind):
        return condition(self.plane, self.namespace, kind)["message"]

    def alerts_on(self, problem):
        labels = f'namespace="{self.namespace}",cluster="c",kind="StarRocksCluster",problem="{problem}"'
        return f"roost_operator_cluster_problem{{{labels}}} 1\n" in call(self.metrics_port, "GET", "/metrics")[2]


@pytest.fixture(scope="module")
def installed(plane, tmp_path_factory):
    go_modules.install(plane, go_modules.crds(*(REPO / "crds").glob("roost.io_*.yaml")))
    namespace, (port,), folder = plane.new_namespace(), free_ports(1), tmp_path_factory.mktemp("pods")
    with Faulty(be=0) as minio, ProcessKubelet(plane, namespace, folder) as kubelet, contextlib.ExitStack() as stack:
        operator = kubelet.spawn("operator", BUILD / "roost-operator", f"--kubeconfig={plane.kubeconfig}", f"--namespace={namespace}",
                                 "--backups", "--scaler-url=", f"--metrics-bind-address=127.0.0.1:{port}", "--health-probe-bind-address=0")
        stack.callback(operator.stop)
        one = Site(plane, kubelet, minio, port)
        one.install()
        yield one
    plane.kubectl("delete", "namespace", namespace, "--wait=false")


@pytest.fixture
def site(installed):
    """Each test repairs its fault."""
    installed.shows(READY="True", REASON="Running", FE="1/1", BE="2/2")
    yield installed
    installed.shows(READY="True", REASON="Running")


@pytest.mark.long("operator")
def test_refused_credentials(site):
    site.set_secret_key(WRONG_KEY)
    site.shows(READY="False", REASON="CredentialsRefused", FE="1/1", BE="2/2", CN="1/1")
    message = site.message("StorageUnavailable")
    assert "Secret s3-keys" in message and "SignatureDoesNotMatch" in message and site.message("Degraded") == message
    assert not condition(site.plane, site.namespace, "Stalled")
    wait_until("its alert's series", lambda: site.alerts_on("StorageUnavailable"), 30)

    site.kubectl("scale", "src/c", "--replicas=2")
    site.shows(REASON="CredentialsRefused", CN="2/2")
    told = site.kubectl("get", "src,events", "-o", "yaml")
    assert "from 1 to 2" in told and "reason: CredentialsRefused" in told
    assert not [secret for secret in (WRONG_KEY, S3_USER) if secret in told]
    site.kubectl("scale", "src/c", "--replicas=1")
    site.set_secret_key(S3_PASSWORD)


@pytest.mark.long("operator")
def test_an_unreachable_bucket(site):
    command = site.minio.processes["s3"].popen.args
    site.minio.kill("s3")
    site.shows(READY="False", REASON="BucketUnreachable", FE="1/1", BE="2/2", CN="1/1")
    assert "s3://roost/" in site.message("StorageUnavailable") and "Connection refused" in site.message("StorageUnavailable")
    site.minio.start("s3", *command)


def test_a_failed_backup_is_retried(site):
    def phases():
        return [backup.get("status", {}).get("phase") for backup in site.plane.get("-n", site.namespace, "roostbackups")["items"]]

    # With a file in place of its directory, MinIO lists the repository but cannot write to it.
    obstacle = site.minio.folder / "s3/roost/nightly"
    obstacle.write_text("")
    site.schedule("nightly", repository={"location": "s3://roost/nightly"})
    site.shows(READY="True", REASON="BackupFailed")
    assert "RoostScheduledBackup nightly" in site.message("BackupFailing") and phases() == ["Failed"]
    obstacle.unlink()
    wait_until("the retry completes", lambda: phases() == ["Completed"], 300, every=1)
    site.shows(REASON="Running")
    site.kubectl("delete", "roostscheduledbackups,roostbackups", "--all")


@pytest.mark.long("operator")
def test_an_overdue_backup(site):
    with socket.create_server(("127.0.0.1", 0)) as silent:
        site.schedule("slow", repository={"location": "s3://roost/slow", "credentialsSecret": "s3-keys", "region": "us-east-1",
                                          "endpoint": f"http://127.0.0.1:{silent.getsockname()[1]}"})
        wait_until("the backup runs", lambda: "Running" in site.kubectl("get", "roostbackups"), 60)
        site.patch("roostscheduledbackup/slow", {"status": {"lastScheduleTime": "2020-06-01T00:00:00Z"}}, "--subresource=status")
        site.shows(READY="True", REASON="BackupOverdue")
        assert "RoostScheduledBackup slow" in site.message("BackupFailing")
        site.kubectl("delete", "roostscheduledbackups,roostbackups", "--all")


@pytest.mark.long("operator")
def test_a_lost_backend_is_repaired_by_a_rollout(site):
    def uid(pod):
        return site.kubelet.call(f"pods/{pod}")["metadata"].get("uid")

    other = uid("c-be-1")
    lost = next(row for row in site.sql("SHOW BACKENDS") if row[1].startswith("c-be-0."))
    site.sql(f"ALTER SYSTEM DROP BACKEND '{lost[1]}:{lost[2]}'")
    site.shows(READY="False", REASON="NotAlive")
    assert "c-be-0" in site.message("BackendLost")
    site.patch("src/c", {"spec": {"starRocksBeSpec": {"podLabels": {"edition": "2"}}}})
    wait_until("the other BE restarts", lambda: uid("c-be-1") != other, 300)
    assert "edition" in site.kubelet.call("pods/c-be-0")["metadata"]["labels"]
    site.shows(READY="True")
    assert site.sql("SELECT sum(k) FROM d.t") == ((3,),)
