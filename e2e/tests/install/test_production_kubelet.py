"""values-eks.yaml, installed with Helm on the local Kubernetes with MinIO, and operated from outside with kubectl roost."""

import json
import os
import subprocess

import pytest
import yaml

import kubelet_fixture
from conftest import REPO, TOOLS, run
from engine_fixture import BUILD
from plane_fixture import BIN
from scaler_double import certificates

pytestmark = pytest.mark.soak
CHART, NAMESPACE = REPO / "charts/roost", "production"
STATE = "SELECT * FROM d.local JOIN d.shared USING (k) ORDER BY k; SHOW GRANTS FOR ann; SHOW CREATE MATERIALIZED VIEW d.m"


def local_values(endpoint):
    """One small node, without AWS and without the controllers of Karpenter, cert-manager and Prometheus."""
    small = {"resources": {"requests": {"cpu": "20m", "memory": "192Mi", "ephemeral-storage": "64Mi"}, "limits": {"memory": "1Gi"}}}
    anywhere = {"nodeSelector": None, "topologySpreadConstraints": []}
    return {"image": {"operator": "roost/operator:dev", "engine": kubelet_fixture.IMAGE}, "monitoring": {"enabled": False},
            "karpenter": {"pools": dict.fromkeys(("fe", "be", "cn"))}, "scaler": {"tls": {"secretName": "tls"}},
            "cluster": {"fe": small | {"conf": "audit_log_dir = ${STARROCKS_HOME}/meta/audit"},  # no NLB to wait for
                        "be": small, "cn": small | {"maxReplicas": 1}, "storageClassName": "standard",
                        "tls": {"secretName": "tls"}, "backup": {"repository": {"location": "s3://roost/backups"}},
                        "objectStorage": {"path": "roost/tables", "endpoint": endpoint, "credentialsSecret": "quickstart-s3"},
                        "spec": {f"starRocks{role}Spec": anywhere for role in ("Fe", "Be", "Cn")}}}


class Release:
    def __init__(self, cluster, storage_namespace, folder):
        self.cluster, self.folder, self.values = cluster, folder, local_values(f"http://s3.{storage_namespace}.svc:9000")
        self.minio = [d | {"metadata": {"name": d["metadata"]["name"]}}
                      for d in yaml.safe_load_all((REPO / "manifests/examples/quickstart.yaml").read_text())
                      if d["metadata"]["name"].endswith("s3")]
        cluster.apply(yaml.safe_dump_all(self.minio), storage_namespace)
        certificates(folder, f"DNS:analytics-fe-service.{NAMESPACE}.svc.cluster.local,DNS:roost-scaler.{NAMESPACE}.svc,DNS:lb.test")
        (folder / "kubectl-roost").symlink_to(BUILD / "roost")

    def kubectl(self, *args, **options):
        return self.cluster.kubectl("-n", NAMESPACE, *args, timeout=660, **options)

    def install(self, *flags):
        self.kubectl("create", "namespace", NAMESPACE)
        self.cluster.apply([d for d in self.minio if d["kind"] == "Secret"], NAMESPACE)
        files = {"tls.crt": "good.crt", "tls.key": "fe.key", "ca.crt": "ca.pem"}
        self.kubectl("create", "secret", "generic", "tls", *(f"--from-file={key}={self.folder / file}" for key, file in files.items()))
        run(TOOLS / "helm", "install", "roost", CHART, "-n", NAMESPACE, "-f", CHART / "values-eks.yaml", "-f", "-", *flags,
            stdin=json.dumps(self.values))
        self.kubectl("wait", "--for=condition=Ready", "--timeout=600s", "src/analytics")

    def destroy(self):
        run(TOOLS / "helm", "uninstall", "roost", "-n", NAMESPACE, "--ignore-not-found")
        self.kubectl("delete", "namespace", NAMESPACE, "--ignore-not-found")

    def plugin(self, command, *args, stdin="", status=0):
        done = subprocess.run(["kubectl", "roost", command, "analytics", *args, "-n", NAMESPACE, f"--kubeconfig={self.cluster.kubeconfig}"],
                              env=os.environ | {"PATH": f"{self.folder}:{BIN}"}, input=stdin, capture_output=True, text=True, timeout=600)
        assert done.returncode == status, done.stdout + done.stderr
        return done.stdout + done.stderr * status

    def stream_load(self, table, body):
        """As through a load balancer: only the FE is reachable, and under another name."""
        address = self.cluster.get("-n", NAMESPACE, "svc", "analytics-fe-service")["spec"]["clusterIP"]
        return json.loads(run("curl", "-sS", "--noproxy", "*", "--resolve", f"lb.test:8030:{address}", "--cacert", self.folder / "ca.pem",
                              "-u", "ann:plum", "-T-", f"https://lb.test:8030/api/d/{table}/_stream_load", stdin=body).stdout)


@pytest.fixture
def release(cluster, namespace, tmp_path):
    if cluster.there("-n", "roost-system", "deployment", "roost-operator"):
        pytest.skip("another release owns the chart's cluster roles")
    kubelet_fixture.images()
    cluster.kubectl("apply", "--server-side", "--force-conflicts", "-f", REPO / "crds")
    one = Release(cluster, namespace, tmp_path)
    yield one
    one.destroy()


def test_load_back_up_and_restore_from_outside(release):
    release.install()
    assert "Loaded 2 rows" in release.plugin("load", "-", "d.local", stdin="k,s\n1,a\n2,b\n")
    release.plugin("sql", stdin="""CREATE TABLE d.shared (k INT) PROPERTIES ('storage_volume' = 'builtin_storage_volume');
        CREATE USER ann IDENTIFIED BY 'plum'; GRANT INSERT ON d.shared TO ann;
        CREATE MATERIALIZED VIEW d.m REFRESH MANUAL AS SELECT sum(k) k FROM d.local;""")
    assert release.stream_load("shared", "2\n3\n")["NumberLoadedRows"] == 2
    before = release.plugin("sql", "--format=csv", "-e", STATE)
    assert before.startswith("k,s\n2,b\n")
    snapshot = release.plugin("backup").split("Snapshot ")[1].split(":")[0]
    assert "NoSuchBucket" in release.plugin("backup", "s3://absent/x", status=1)
    assert "LEADER" in release.plugin("status")
    release.plugin("report", release.folder / "report")
    assert "ready" in (release.folder / "report/analytics-be-2.log").read_text()

    release.destroy()
    release.install(f"--set=cluster.backup.restoreFrom={snapshot}")
    release.kubectl("wait", "--for=condition=Ready", "--timeout=600s", "roostrestore/analytics")
    assert release.plugin("sql", "--format=csv", "-e", STATE) == before
