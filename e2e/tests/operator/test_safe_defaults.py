"""What a manifest with no further field gets from the operator, with a real API server."""

import base64
import contextlib
import http.client
import json
import subprocess

import pymysql
import pytest

import go_modules
from conftest import REPO, wait_until
from engine_fixture import BUILD
from faults_fixture import S3_PASSWORD, S3_USER, Faulty
from operator_fixture import bare_cr, condition, cr, operators, part, wait_ready
from release_pods import RELEASE_0_4_7, ReleasePods
from releases import release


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


def test_the_scaler_may_use_only_the_objects_of_its_clusters(plane, plane_namespace, tmp_path):
    ns = plane_namespace

    def may(*request):
        return plane.kubectl("-n", ns, "auth", "can-i", f"--as=system:serviceaccount:{ns}:scaler", *request, check=False).strip() == "yes"

    with operators(plane, ns, tmp_path) as start:
        start(f"--scaler-account={ns}/scaler")
        plane.apply([bare_cr(ns, starRocksFeSpec=part())])
        wait_until("the scaler's Role", lambda: may("get", "secret/c-roost-token"))
        assert may("get", "secret/c-roost-tls") and may("patch", "configmap/c-roost-history")
        assert may("patch", "deployment/c-cn", "--subresource=scale")
        assert not may("get", "secret/c-root-password") and not may("patch", "configmap/other")


def test_a_set_waits_for_the_config_map_with_its_data_path(plane, plane_namespace, tmp_path):
    ns = plane_namespace
    with operators(plane, ns, tmp_path) as start:
        start()
        plane.apply([cr(ns, starRocksFeSpec=part(configMapInfo={"configMapName": "conf", "resolveKey": "fe.conf"}))])
        wait_until("the FE's Service", lambda: plane.there("-n", ns, "svc", "c-fe-service"))
        plane.kubectl("-n", ns, "create", "configmap", "conf", "--from-literal=fe.conf=meta_dir = /data")
        wait_until("the path is named", lambda: condition(plane, ns, "Degraded").get("reason") == "DataPathWithoutVolume")
        assert not plane.there("-n", ns, "sts", "c-fe")


@pytest.mark.long("operator", cases="secrets")
@pytest.mark.parametrize(("field", "mount", "variables"), [
    ("secrets", {"mountPath": "/opt/starrocks/fe/conf/fe.conf", "subPath": "fe.conf"}, []),
    ("secrets", {"mountPath": "/etc/mine"}, [{"name": "CONFIGMAP_MOUNT_PATH", "value": "/etc/mine"}]),
    ("configMaps", {"mountPath": "/opt/starrocks/fe/conf/"}, [])])
def test_data_paths_are_checked_however_the_file_is_mounted(plane, plane_namespace, tmp_path, field, mount, variables):
    def outcome():
        return condition(plane, ns, "Degraded").get("reason") == "DataPathWithoutVolume" or plane.there("-n", ns, "sts", "c-fe")

    ns, fe = plane_namespace, part(feEnvVars=variables, **{field: [{"name": "conf", **mount}]})
    with operators(plane, ns, tmp_path) as start:
        start()
        plane.apply([cr(ns, starRocksFeSpec=fe)])
        wait_until("the FE's Service", lambda: plane.there("-n", ns, "svc", "c-fe-service"))
        kind = ("secret", "generic") if field == "secrets" else ("configmap",)
        plane.kubectl("-n", ns, "create", *kind, "conf", "--from-literal=fe.conf=meta_dir = /data")
        wait_until("the path is named, or pods are created", outcome)
        assert not plane.there("-n", ns, "sts", "c-fe")
        plane.apply([cr(ns, starRocksFeSpec=fe | {"storageVolumes": [{"name": "disk", "mountPath": "/data", "storageSize": "1Gi"}]})])
        wait_until("the FE's pod", lambda: plane.there("-n", ns, "pod", "c-fe-0"))
        assert not condition(plane, ns, "EphemeralData")


def test_a_root_secret_is_restored_before_the_first_login(plane, plane_namespace, tmp_path):
    ns = plane_namespace
    with operators(plane, ns, tmp_path) as start:
        start()
        plane.apply([bare_cr(ns, starRocksFeSpec=part())])
        wait_until("the FE's pod",
                   lambda: plane.get("-n", ns, "src/c").get("status", {}).get("starRocksFeStatus", {}).get("creatingInstances"))
        before = plane.get("-n", ns, "secret/c-root-password")["data"]
        plane.kubectl("-n", ns, "delete", "secret/c-root-password")
        plane.set_status(ns, "pod", "c-fe-0", {"phase": "Running"})
        wait_until("the Secret", lambda: plane.there("-n", ns, "secret", "c-root-password"))
        assert plane.get("-n", ns, "secret/c-root-password")["data"] == before


def test_the_default_certificate_lasts_two_years(plane, plane_namespace, tmp_path):
    ns = plane_namespace
    with operators(plane, ns, tmp_path) as start:
        start()
        plane.apply([bare_cr(ns, starRocksFeSpec=part())])
        wait_until("the certificate", lambda: plane.there("-n", ns, "secret", "c-roost-tls"))
    certificate = base64.b64decode(plane.get("-n", ns, "secret/c-roost-tls")["data"]["tls.crt"])
    assert subprocess.run(["openssl", "x509", "-noout", "-checkend", str(2 * 365 * 86400)], input=certificate, check=False).returncode == 0


class Site:
    """Cluster c with one FE and one BE, whose pods run as processes."""

    def __init__(self, plane, kubelet):
        self.plane, self.kubelet, self.ns, self.operator = plane, kubelet, kubelet.namespace, None

    def operate(self, programs):
        if self.operator:
            self.operator.stop()
        self.operator = self.kubelet.spawn(
            "operator", programs / "roost-operator", f"--kubeconfig={self.plane.kubeconfig}", f"--namespace={self.ns}", "--scaler-url=",
            "--sql-objects", "--backups", "--metrics-bind-address=0", "--health-probe-bind-address=0")

    def declare(self, version, **spec):
        role = {"image": f"roost/engine:{version}"}
        volumes = {name: [{"name": f"{name}-{end}", "mountPath": f"/opt/starrocks/{name}/{folder}", "storageSize": "1Gi"}]
                   for name, end, folder in (("fe", "meta", "meta"), ("be", "data", "storage"))}
        self.plane.apply([bare_cr(self.ns, starRocksFeSpec=role | {"storageVolumes": volumes["fe"]},
                                  starRocksBeSpec=role | {"storageVolumes": volumes["be"]}, **spec)])

    def wait_for_tls(self):
        wait_until("TLS", lambda: self.plane.get("-n", self.ns, "src/c")["status"].get("tls", {}).get("mode") == "internal", 400)
        wait_ready(self.plane, self.ns, timeout=200)

    def password(self):
        return base64.b64decode(self.plane.get("-n", self.ns, "secret/c-root-password")["data"]["password"]).decode()

    def sql(self, statement, password="", user="root", cluster="c", port=9030):
        host = self.kubelet.call(f"services/{cluster}-fe-service")["spec"]["clusterIP"]
        with pymysql.connect(host=host, port=port, user=user, password=password, ssl_disabled=True) as link, link.cursor() as cursor:
            cursor.execute(statement)
            link.commit()
            return cursor.fetchall()

    def pod(self, name):
        return next(pod for pod in self.kubelet.pods.values() if pod.name == name)

    def check_protection(self):
        with pytest.raises(pymysql.OperationalError, match="1045"):
            self.sql("SELECT 1")
        assert self.sql("SELECT k FROM d.t", self.password()) == ((7,),)
        wait_until("the operator's user", lambda: ("'roost_operator'@'%'",) in self.sql("SHOW USERS", self.password()))
        assert "MYSQL_PWD" not in json.dumps(self.pod("c-be-0").container)
        with contextlib.closing(http.client.HTTPConnection(self.pod("c-be-0").ip, 8060, timeout=30)) as clear_text:
            with pytest.raises(ConnectionError):
                clear_text.request("GET", "/")
                clear_text.getresponse()


@pytest.fixture
def site(plane, plane_namespace, tmp_path):
    go_modules.install(plane, go_modules.crds(*(REPO / "crds").glob("roost.io_*.yaml")))
    with ReleasePods(plane, plane_namespace, tmp_path) as kubelet:
        one = Site(plane, kubelet)
        yield one
        one.operator.stop()


@pytest.mark.long("operator")
@pytest.mark.timeout(600)
def test_a_new_cluster_is_protected_and_keeps_its_password(site):
    site.operate(BUILD)
    site.declare("dev")
    site.wait_for_tls()
    password = site.password()
    site.sql("CREATE DATABASE d", password)
    site.sql("CREATE TABLE d.t AS SELECT 7 k", password)
    site.check_protection()
    site.plane.kubectl("-n", site.ns, "delete", "src/c", "--cascade=foreground")
    wait_until("the pods end", lambda: not site.kubelet.pods)
    site.declare("dev")
    site.wait_for_tls()
    assert site.password() == password
    site.check_protection()


@pytest.mark.long("operator")
@pytest.mark.timeout(600)
def test_a_deleted_root_secret_is_restored(site):
    site.operate(BUILD)
    site.declare("dev")
    wait_until("the operator has logged in", lambda: site.plane.there("-n", site.ns, "configmap", "c-fe-founded"), 200)
    password, pods = site.password(), set(site.kubelet.pods)
    site.plane.kubectl("-n", site.ns, "delete", "secret/c-root-password", "pod/c-fe-0")
    wait_until("a new FE", lambda: any(pod.ready for uid, pod in list(site.kubelet.pods.items()) if uid not in pods), 60)
    assert site.password() == password and site.sql("SELECT 1", password)


@pytest.mark.long("operator")
@pytest.mark.timeout(600)
def test_the_fe_is_reached_through_a_service_with_other_ports(site):
    role, ports = {"image": "roost/engine:dev"}, [{"name": "http", "port": 8080}, {"name": "query", "port": 3306}]
    site.operate(BUILD)
    site.plane.apply([bare_cr(site.ns, starRocksFeSpec=role | {"service": {"ports": ports}}, starRocksBeSpec=role)])
    wait_until("the FE", lambda: any(pod.ready for pod in list(site.kubelet.pods.values())), 100)
    wait_until("the BE registers", lambda: site.sql("SHOW BACKENDS", site.password(), port=3306), 60)
    wait_until("the level, which TLS waits for", lambda: site.plane.get("-n", site.ns, "src/c")["status"].get("featureLevel"))
    for_scaler = site.plane.get("-n", site.ns, "src/c")["status"]["starRocksFeStatus"]
    assert (for_scaler.get("httpPort"), for_scaler.get("queryPort")) == (8080, 3306)


@pytest.mark.long("operator")
@pytest.mark.timeout(600)
def test_a_password_from_sql_is_noticed_with_the_operators_own_user(site):
    site.operate(release(RELEASE_0_4_7, "roost-operator"))
    site.declare("dev", sqlUser={"enabled": True})
    wait_ready(site.plane, site.ns, timeout=200)
    site.operate(BUILD)
    wait_until("the open root is reported", lambda: condition(site.plane, site.ns, "RootWithoutPassword"))
    site.sql("SET PASSWORD = PASSWORD('plum')")
    wait_until("the password is noticed", lambda: not condition(site.plane, site.ns, "RootWithoutPassword"), 60)
    assert condition(site.plane, site.ns, "Degraded")["status"] == "False"


@pytest.mark.long("operator")
@pytest.mark.timeout(900)
def test_tls_begins_when_a_password_from_sql_is_named_after_the_new_image(site):
    site.operate(release(RELEASE_0_4_7, "roost-operator"))
    site.declare("dev")
    wait_ready(site.plane, site.ns, timeout=200)
    site.sql("SET PASSWORD = PASSWORD('plum')")
    site.operate(BUILD)
    site.plane.kubectl("-n", site.ns, "create", "secret", "generic", "root", "--from-literal=password=plum")
    before = site.pod("c-fe-0")
    site.declare("dev", rootPasswordSecret={"name": "root"})
    wait_until("the FE restarts", lambda: before not in list(site.kubelet.pods.values()), 100)
    wait_until("TLS begins", lambda: site.plane.get("-n", site.ns, "src/c")["status"].get("tls"), 60)
    site.wait_for_tls()


@pytest.mark.long("operator")
@pytest.mark.timeout(900)
def test_an_existing_cluster_is_protected_with_its_next_image(site):
    site.operate(release(RELEASE_0_4_7, "roost-operator"))
    site.declare("0.4.7")
    wait_ready(site.plane, site.ns, timeout=200)
    site.sql("CREATE DATABASE d")
    site.sql("CREATE TABLE d.t AS SELECT 7 k")
    pods = set(site.kubelet.pods)
    site.operate(BUILD)
    wait_until("the open root is reported", lambda: condition(site.plane, site.ns, "RootWithoutPassword"))
    site.declare("dev")
    wait_until("the image waits", lambda: condition(site.plane, site.ns, "Degraded").get("reason") == "RootPasswordRequired")
    assert set(site.kubelet.pods) == pods and site.sql("SELECT k FROM d.t") == ((7,),)
    site.plane.kubectl("-n", site.ns, "delete", "pod/c-fe-0")
    wait_until("a new FE", lambda: any(pod.ready for uid, pod in list(site.kubelet.pods.items()) if uid not in pods), 100)
    assert {pod.container["image"] for pod in list(site.kubelet.pods.values())} == {"roost/engine:0.4.7"}
    site.declare("dev", rootPasswordSecret={"name": "c-root-password", "generate": True})
    site.wait_for_tls()
    site.check_protection()


@pytest.mark.long("operator")
@pytest.mark.timeout(900)
def test_a_cluster_moves_from_empty_dirs_to_claims(site):
    """The steps of "Clusters without PVCs" in docs/storage.md."""
    def declare(name, version, **spec):
        role = {"image": f"roost/engine:{version}"}
        plane.apply([bare_cr(ns, name, starRocksFeSpec=role, starRocksBeSpec=role, **spec)])

    def put(version, kind, name, **fields):
        plane.apply([{"apiVersion": version, "kind": kind, "metadata": {"name": name, "namespace": ns}, **fields}])

    plane, ns = site.plane, site.ns
    site.operate(release(RELEASE_0_4_7, "roost-operator"))
    declare("old", "0.4.7")
    wait_ready(plane, ns, "old", timeout=200)
    for statement in ("CREATE DATABASE d", "CREATE TABLE d.t AS SELECT 7 k", "CREATE USER ann IDENTIFIED BY 'a'",
                      "GRANT SELECT ON d.t TO ann"):
        site.sql(statement, cluster="old")
    site.operate(BUILD)
    wait_until("the emptyDir is reported", lambda: condition(plane, ns, "EphemeralData", "old"))
    with Faulty(be=0) as minio:
        put("v1", "Secret", "s3", stringData={"access_key": S3_USER, "secret_key": S3_PASSWORD})
        repository = {"location": "s3://roost/move", "endpoint": minio.conf("fe")["aws_s3_endpoint"], "credentialsSecret": "s3"}
        put("roost.io/v1", "RoostBackup", "move", spec={"cluster": "old", "repository": repository})
        plane.kubectl("-n", ns, "wait", "roostbackup/move", "--for=condition=Ready", "--timeout=100s")
        put("v1", "Secret", "c-roost-catalog-key", data=plane.get("-n", ns, "secret/old-roost-catalog-key")["data"])
        declare("c", "dev", restore={"repository": repository, "snapshot": plane.get("-n", ns, "roostbackup/move")["status"]["snapshot"]})
        site.wait_for_tls()
    plane.kubectl("-n", ns, "delete", "src/old")
    before = set(site.kubelet.pods)
    plane.kubectl("-n", ns, "delete", "pod/c-fe-0", "pod/c-be-0")
    wait_until("new pods", lambda: [pod.ready for uid, pod in list(site.kubelet.pods.items()) if uid not in before] == [True, True], 200)
    wait_ready(plane, ns, timeout=200)
    site.check_protection()
    assert site.sql("SELECT k FROM d.t", "a", "ann") == ((7,),) and not condition(plane, ns, "EphemeralData")


@pytest.mark.long("operator")
@pytest.mark.timeout(600)
@pytest.mark.parametrize("attempt", ["another path", "a recreated set"])
def test_an_attempt_to_leave_an_empty_dir_loses_no_data(site, attempt):
    def declare(**be):
        role = {"image": "roost/engine:0.4.7"}
        plane.apply([bare_cr(ns, starRocksFeSpec=role, starRocksBeSpec=role | {"storageVolumes": [beside]} | be)])

    plane, ns = site.plane, site.ns
    beside = {"name": "tables", "mountPath": "/opt/starrocks/be/tables", "storageSize": "1Gi"}
    site.operate(release(RELEASE_0_4_7, "roost-operator"))
    declare()
    wait_ready(plane, ns, timeout=200)
    site.sql("CREATE DATABASE d")
    site.sql("CREATE TABLE d.t AS SELECT 7 k")
    pods = set(site.kubelet.pods)
    site.operate(BUILD)
    wait_until("the emptyDir is reported", lambda: condition(plane, ns, "EphemeralData"))
    if attempt == "another path":
        plane.kubectl("-n", ns, "create", "configmap", "conf", "--from-literal=be.conf=storage_root_path = ${STARROCKS_HOME}/tables")
        declare(configMapInfo={"configMapName": "conf", "resolveKey": "be.conf"})
    else:
        declare(storageVolumes=[beside, {"name": "be-data", "mountPath": "/opt/starrocks/be/storage", "storageSize": "1Gi"}])
        plane.kubectl("-n", ns, "delete", "sts/c-be", "--cascade=orphan")
    wait_until("the restart is refused, or happens",
               lambda: condition(plane, ns, "Degraded").get("reason") == "RestartWouldLoseData" or set(site.kubelet.pods) != pods, 60)
    assert set(site.kubelet.pods) == pods and site.sql("SELECT k FROM d.t") == ((7,),)
