"""values-eks.yaml: accepted by the real CRDs, and run with MinIO through TLS, password rotation, backup and restore."""

import contextlib
import json
import ssl

import pymysql
import pytest
import yaml

import go_modules
from conftest import REPO, TOOLS, run, wait_until
from engine_fixture import BUILD, free_ports
from faults_fixture import S3_PASSWORD, S3_USER, Faulty, call
from plane_fixture import Plane
from process_kubelet import ProcessKubelet
from scaler_double import certificates

pytestmark = pytest.mark.long("packages")
CHART, NAMESPACE = REPO / "charts/roost", "production"
STATE = "SELECT * FROM d.local", "SELECT * FROM d.shared", "SELECT * FROM d.m", "SHOW GRANTS FOR ann", "SHOW CREATE MATERIALIZED VIEW d.m"


def render(namespace, *settings):
    text = run(TOOLS / "helm", "template", "roost", CHART, "-n", namespace, "--kube-version=1.34.0", "-f", CHART / "values-eks.yaml",
               *(f"--set={s}" for s in settings)).stdout
    return [doc for doc in yaml.load_all(text, yaml.CSafeLoader) if doc]


@pytest.fixture(scope="module")
def eks():
    with Plane() as plane:
        go_modules.install(plane, go_modules.crds(*(REPO / "crds").glob("*.yaml")) + go_modules.karpenter_crds() + go_modules.aws_crds()
                           + go_modules.monitoring_crds() + go_modules.cert_manager_crds())
        yield plane


def test_the_real_crds_accept_it(eks):
    docs = render("default", "cluster.backup.restoreFrom=x", "cluster.spec.maintenanceWindow.start=02:30",
                  "cluster.spec.maintenanceWindow.durationMinutes=90")
    assert {"NodePool", "EC2NodeClass", "Certificate", "PodMonitor", "RoostScheduledBackup", "RoostRestore"} <= {d["kind"] for d in docs}
    eks.kubectl("apply", "--server-side", "--dry-run=server", "--validate=strict", "-f", "-", stdin=yaml.safe_dump_all(docs))


@pytest.mark.parametrize("value", ["restoreFrom=x", "restoreTime=latest", "keep=3"])
def test_a_cluster_awaits_the_restore_of_its_release(value):
    metadata = {doc["kind"]: doc["metadata"] for doc in render("default", f"cluster.backup.{value}")}
    assert metadata["StarRocksCluster"]["annotations"].get("roost.io/await-restore") == metadata.get("RoostRestore", {}).get("name")


def test_a_placeholder_reserves_what_a_cn_needs():
    docs = {(doc["kind"], doc["metadata"]["name"]): doc for doc in render("own", "cluster.cn.spareNodes=2")}
    cn, spare = docs["StarRocksCluster", "analytics"]["spec"]["starRocksCnSpec"], docs["Deployment", "analytics-cn-spare"]["spec"]
    pod = spare["template"]["spec"]
    placeholder = pod | pod["containers"][0] | pod["containers"][0]["resources"]
    assert all(placeholder[field] == cn[field] for field in ("image", "requests", "limits", "nodeSelector", "tolerations"))
    assert spare["replicas"] == 2 and docs["PriorityClass", pod["priorityClassName"]]["value"] < 0


def test_network_policies_admit_observers_and_warehouses():
    def admits(policy, namespace, component, owner):
        labels = {"app.kubernetes.io/component": component, "app.starrocks.ownerreference/name": f"{owner}-{component}"}
        return any(peer["podSelector"]["matchLabels"].items() <= labels.items()
                   and peer.get("namespaceSelector", {}).get("matchLabels", {}).get("kubernetes.io/metadata.name", "own") == namespace
                   for peer in policy["ingress"][1]["from"])

    expected = {("own", "fe-observer", "analytics"): True, ("own", "cn", "etl-warehouse"): True, ("team", "cn", "bi-warehouse"): True,
                ("other", "cn", "analytics"): False, ("own", "be", "other"): False}
    policies = [doc["spec"] for doc in render("own", "cluster.spec.warehouseNamespaces={team}")
                if doc["kind"] == "NetworkPolicy" and doc["metadata"]["name"].startswith("analytics")]
    assert [{pod: admits(policy, *pod) for pod in expected} for policy in policies] == [expected] * 4


class Site:
    """The release in a namespace. This class stands in for cert-manager, and starts operator and scaler under their own accounts."""

    def __init__(self, plane, kubelet, endpoint):
        self.plane, self.kubelet, self.folder, self.programs = plane, kubelet, kubelet.folder, []
        self.password, (self.scaler_port, self.metrics_port) = "spring", free_ports(2)
        self.settings = [f"cluster.objectStorage.endpoint={endpoint}", "cluster.objectStorage.path=roost/tables",
                         "cluster.objectStorage.credentialsSecret=s3", "cluster.backup.repository.location=s3://roost/backups",
                         "cluster.fe.conf=audit_log_dir = ${STARROCKS_HOME}/meta/audit"]  # no NLB to wait for
        names = [n for doc in render(NAMESPACE) if doc["kind"] == "Certificate" for n in doc["spec"].get("dnsNames", [])]
        certificates(self.folder, ",".join(f"DNS:{name}" for name in names))
        (self.folder / "token").write_text("token")

    def kubectl(self, *args, **options):
        return self.plane.kubectl("-n", NAMESPACE, *args, **options)

    def put(self, kind, name, **fields):
        version = "v1" if kind == "Secret" else "roost.io/v1"
        self.kubectl("apply", "-f", "-", stdin=json.dumps({"apiVersion": version, "kind": kind, "metadata": {"name": name}, **fields}))

    def issue(self, which):
        files = {"tls.crt": f"{which}.crt", "tls.key": "fe.key", "ca.crt": "ca.pem"}
        self.put("Secret", "analytics-tls", stringData={key: (self.folder / file).read_text() for key, file in files.items()})

    def upgrade(self, *settings):
        self.settings += settings
        docs = render(NAMESPACE, *self.settings, f"cluster.rootPassword={self.password}")
        self.plane.kubectl("apply", "--server-side", "-f", "-", stdin=yaml.safe_dump_all(docs))

    def install(self, *settings):
        self.plane.kubectl("create", "namespace", NAMESPACE)
        self.put("Secret", "s3", stringData={"access_key": S3_USER, "secret_key": S3_PASSWORD})
        self.upgrade(*settings)
        for name, flags in (
                ("roost-scaler", [f"--listen=127.0.0.1:{self.scaler_port}", "--token-file=token",
                                  "--tls-cert=good.crt", "--tls-key=fe.key"]),
                ("roost-operator", [f"--scaler-url=https://localhost:{self.scaler_port}", "--scaler-token-file=token", "--backups",
                                    f"--scaler-account={NAMESPACE}/roost-scaler",
                                    "--scaler-ca-file=ca.pem", f"--metrics-bind-address=127.0.0.1:{self.metrics_port}",
                                    "--health-probe-bind-address=0"])):
            config = self.plane.write_kubeconfig(self.folder / f"{name}.kubeconfig", self.kubectl("create", "token", name).strip())
            self.programs.append(self.kubelet.spawn(name, BUILD / name, f"--kubeconfig={config}", *flags))

    def destroy(self):
        while self.programs:
            self.programs.pop().stop()
        self.plane.kubectl("delete", "namespace", NAMESPACE)

    def wait(self, resource, reason, words="", tls=None):
        def reached():
            found = self.plane.get("-n", NAMESPACE, resource)
            status = found.get("status", {})
            ready = status.get("conditions", [{}])[0]
            assert status.get("observedGeneration") == found["metadata"]["generation"] and status.get("tls", {}).get("mode") == tls, ready
            assert ready["reason"] == reason and words in ready["message"], ready
            return status
        return wait_until(f"{resource} is {reason}", reached, 300)

    def sql(self, statement, **options):
        host = self.kubelet.call("services/analytics-fe-service")["spec"]["clusterIP"]
        trust = ssl.create_default_context(cafile=self.folder / "ca.pem")
        trust.check_hostname = False
        options = {"user": "root", "password": self.password, "autocommit": True, **(options or {"ssl": trust})}
        try:
            with pymysql.connect(host=host, port=9030, read_timeout=120, **options) as connection, connection.cursor() as cursor:
                cursor.execute(statement)
                return cursor.fetchall()
        except pymysql.MySQLError as error:
            raise AssertionError(f"{statement}: {error}") from error


@pytest.fixture
def site(eks, tmp_path):
    with Faulty(be=0) as minio, ProcessKubelet(eks, NAMESPACE, tmp_path) as kubelet, contextlib.ExitStack() as stack:
        one = Site(eks, kubelet, minio.conf("fe")["aws_s3_endpoint"])
        one.snapshots = lambda: sorted(p.name.split("@")[0] for p in (minio.folder / "s3/roost/backups/snapshots").iterdir())
        stack.callback(one.destroy)
        yield one


def check_bad_backups(site):
    good = {"cluster": "analytics", "repository": {"location": "s3://roost/backups"}}
    cases = {"RepositoryUnreachable": ("RoostBackup", {"repository": {"location": "s3://absent/x"}}, "NoSuchBucket"),
             "SecretMissing": ("RoostBackup", {"repository": {"location": "s3://roost/x", "credentialsSecret": "lost"}}, "Secret lost"),
             "ClusterUnavailable": ("RoostBackup", {"cluster": "other"}, "names no StarRocksCluster"),
             "InvalidSchedule": ("RoostScheduledBackup", {"schedule": "0 25 * * *"}, "hour")}
    for reason, (kind, spec, _) in cases.items():
        site.put(kind, reason.lower(), spec=good | spec)
    for reason, (kind, _, words) in cases.items():
        site.wait(f"{kind}/{reason.lower()}", reason, words)
        site.kubectl("delete", kind, reason.lower())


def scheduled_backup(site, day):
    """Moves the last run into the past, so that one is due."""
    site.kubectl("patch", "roostscheduledbackup/analytics", "--subresource=status", "--type=merge", "-p",
                 json.dumps({"status": {"lastScheduleTime": f"{day}T00:00:00Z"}}))
    return site.wait(f"roostbackup/analytics-{day}-020000", "Completed")


@pytest.mark.soak
def test_a_deleted_namespace_is_restored(site):
    site.install("cluster.backup.keep=1", "cluster.backup.retentionDays=null")
    site.issue("good")
    site.wait("src/analytics", "Running", tls="required")
    # The shared-data table needs a CN, so the scaler has to read the queue over TLS.
    for statement in ("CREATE DATABASE d", "CREATE TABLE d.local AS SELECT 1 k", "CREATE USER ann", "GRANT SELECT ON d.local TO ann",
                      "CREATE TABLE d.shared PROPERTIES ('storage_volume' = 'builtin_storage_volume') AS SELECT 2 k",
                      "CREATE MATERIALIZED VIEW d.m REFRESH MANUAL AS SELECT sum(k) k FROM d.local"):
        site.sql(statement)
    before = [site.sql(statement) for statement in STATE]
    site.password = "autumn"
    site.upgrade()
    wait_until("the new password works", lambda: site.sql("SELECT 1"))
    first = scheduled_backup(site, "2020-01-01")
    check_bad_backups(site)
    assert site.snapshots() == [first["snapshot"]]
    second = scheduled_backup(site, "2020-01-02")
    assert first["uploadedBytes"] == second["bytes"] > second["uploadedBytes"] == 0
    wait_until("the first has expired", lambda: site.snapshots() == [second["snapshot"]])
    assert site.wait("roostscheduledbackup/analytics", "Scheduled")["lastSuccessTime"] == second["completionTime"]
    metrics = call(site.metrics_port, "GET", "/metrics")[2]
    assert f'last_success_timestamp_seconds{{namespace="{NAMESPACE}",cluster="analytics"}} 1' in metrics

    site.destroy()
    site.password = "winter"
    site.install(f"cluster.backup.restoreFrom={second['snapshot']}")
    site.issue("good")
    site.wait("roostrestore/analytics", "Completed")
    assert [site.sql(statement) for statement in STATE] == before
    site.wait("src/analytics", "Running", tls="required")


@pytest.mark.soak
def test_tls_for_clients_is_required_and_relaxed_in_a_running_cluster(site):
    site.install("cluster.tls.enabled=false", "cluster.fe.replicas=1", "cluster.be.replicas=1", "cluster.cn.minReplicas=1")
    site.wait("src/analytics", "Running", tls="internal")
    for statement in "CREATE DATABASE d", "CREATE TABLE d.t AS SELECT 1 k":
        site.sql(statement, ssl_disabled=True)
    pods = set(site.kubelet.pods)
    site.upgrade("cluster.tls.enabled=true")
    site.wait("src/analytics", "TlsRefused", "Secret analytics-tls cannot be read", tls="internal")
    site.issue("expired")
    site.wait("src/analytics", "TlsRefused", "has expired", tls="internal")
    assert set(site.kubelet.pods) == pods
    site.issue("good")
    site.wait("src/analytics", "Running", tls="required")
    assert site.sql("SELECT k FROM d.t") == ((1,),)
    with pytest.raises(AssertionError, match="5205"):
        site.sql("SELECT 1", ssl_disabled=True)
    site.upgrade("cluster.tls.enabled=false")
    site.wait("src/analytics", "Running", tls="internal")
    assert site.sql("SELECT k FROM d.t", ssl_disabled=True) == ((1,),)
