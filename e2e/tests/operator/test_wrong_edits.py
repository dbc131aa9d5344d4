"""Wrong edits of configuration, images and Secrets, with a real API server, its controllers and the engine's pods as processes."""

import contextlib
import json

import pymysql
import pytest

import operator_fixture
from cluster_status import wait_cluster_ready
from conftest import wait_until
from engine_fixture import BUILD
from faults_fixture import S3_PASSWORD, S3_USER, Faulty
from operator_fixture import cr, operators, part, wait_ready
from process_kubelet import ProcessKubelet
from releases import release

KEY_FILES = "aws_s3_access_key_file = /etc/roost/s3/access_key\naws_s3_secret_key_file = /etc/roost/s3/secret_key\n"
KEYS_MOUNT = [{"name": "s3", "mountPath": "/etc/roost/s3"}]
IMAGE, MISSING_IMAGE = "roost/engine:dev", "roost/engine:missing"


def put(plane, namespace, kind, name, data):
    plane.apply([{"apiVersion": "v1", "kind": kind, "metadata": {"name": name, "namespace": namespace},
                  "stringData" if kind == "Secret" else "data": data}])


def uids(plane, namespace):
    return {pod["metadata"]["name"]: pod["metadata"]["uid"] for pod in plane.get("-n", namespace, "pods")["items"]}


def copies(plane, namespace, kind):
    return {copy["metadata"]["name"]: copy for copy in plane.get("-n", namespace, kind, "-l", "roost.io/config-of")["items"]}


def conf_info(role):
    return {"configMapName": f"{role}-conf", "resolveKey": f"{role}.conf"}


class Kubelet(ProcessKubelet):
    """It also reports why a container does not run, and updates the mounted keys."""

    def keep_running(self, pod):
        if pod.container["image"] == MISSING_IMAGE:
            return self.report_waiting(pod, "ImagePullBackOff")
        if pod.restarts and not pod.alive():
            return self.report_waiting(pod, "CrashLoopBackOff")
        if pod.process and pod.container["name"] == "fe":
            for name, text in self.secret(pod, "s3").items():
                (pod.root / "next").write_text(text)
                (pod.root / "next").replace(pod.root / "etc/roost/s3" / name)
        return super().keep_running(pod)

    def report_waiting(self, pod, reason):
        container = {"name": pod.container["name"], "image": pod.container["image"], "ready": False, "restartCount": pod.restarts,
                     "state": {"waiting": {"reason": reason}}}
        self.call(f"pods/{pod.name}/status", method="PATCH",
                  body={"metadata": {"uid": pod.metadata["uid"]}, "status": {"containerStatuses": [container]}})


class Site:
    """Three FEs, three BEs and a CN. The BEs' file is empty, as the chart's is."""

    def __init__(self, plane, kubelet, storage):
        self.plane, self.kubelet, self.namespace = plane, kubelet, kubelet.namespace
        self.conf = {"fe": "".join(line for line in storage.splitlines(keepends=True) if "_key" not in line) + KEY_FILES, "be": ""}
        self.set_key(S3_PASSWORD)
        for role in self.conf:
            self.add_line(role, "")
        self.declare(IMAGE)
        wait_ready(plane, self.namespace, timeout=300)

    def set_key(self, key):
        put(self.plane, self.namespace, "Secret", "s3", {"access_key": S3_USER, "secret_key": key})

    def add_line(self, role, line):
        put(self.plane, self.namespace, "ConfigMap", f"{role}-conf", {f"{role}.conf": self.conf[role] + line})

    def declare(self, image):
        fe, be = ({"image": image, "replicas": 3, "configMapInfo": conf_info(role), "terminationGracePeriodSeconds": 5}
                  for role in self.conf)
        self.plane.apply([cr(self.namespace, starRocksFeSpec=fe | {"secrets": KEYS_MOUNT}, starRocksBeSpec=be,
                             starRocksCnSpec={"image": IMAGE, "replicas": 1})])

    def sql(self, statement):
        host = self.kubelet.call("services/c-fe-service")["spec"]["clusterIP"]
        with pymysql.connect(host=host, port=9030, user="root", autocommit=True) as connection, connection.cursor() as cursor:
            cursor.execute(statement)
            return cursor.fetchall()

    def until_it_works(self, statement):
        def works():
            with contextlib.suppress(pymysql.Error):
                self.sql(statement)
                return True
        wait_until(statement, works, 120, every=1)

    def until_it_fails(self, statement, words):
        def fails():
            try:
                self.sql(statement)
            except pymysql.Error as error:
                return words in str(error)
            return False
        wait_until(f"{statement} fails", fails, 120, every=1)

    def containers(self, role):
        pods = self.kubelet.items("pods", f"?labelSelector=app.kubernetes.io/component={role}")
        return {pod["metadata"]["uid"]: pod["status"].get("containerStatuses", [{}])[0] | {"pod": pod["metadata"]["name"]} for pod in pods}

    def survives_a_restart(self, role):
        """Once the rollout has failed, a working pod is deleted."""
        wait_until("a pod fails", lambda: any("waiting" in c.get("state", {}) for c in self.containers(role).values()), 120, every=1)
        old = {uid: c["pod"] for uid, c in self.containers(role).items() if c.get("ready")}
        assert len(old) == 2, old
        self.restart(*old.popitem())

    def restart(self, uid, name):
        self.plane.kubectl("-n", self.namespace, "delete", "pod", name, "--wait=false")
        wait_until(f"{name} returns", lambda: any(c["pod"] == name and new != uid and c.get("ready")
                                                  for new, c in self.containers(name.split("-")[1]).items()), 120, every=1)
        self.until_it_works("INSERT INTO d.t VALUES (1)")

    def recovers(self):
        def at_rest():
            sets = self.plane.get("-n", self.namespace, "sts")["items"]
            return all(s["status"].get("readyReplicas") == 3 and s["status"]["currentRevision"] == s["status"]["updateRevision"]
                       for s in sets)
        wait_until("all pods have the corrected template", at_rest, 300, every=2)
        wait_ready(self.plane, self.namespace)


@pytest.mark.long("operator")
@pytest.mark.timeout(900)
def test_wrong_edits_leave_the_cluster_working(plane, plane_namespace, tmp_path):
    with Faulty(be=0) as minio, Kubelet(plane, plane_namespace, tmp_path) as kubelet, contextlib.ExitStack() as stack:
        operator = kubelet.spawn("operator", BUILD / "roost-operator", f"--kubeconfig={plane.kubeconfig}", f"--namespace={plane_namespace}",
                                 "--scaler-url=", "--metrics-bind-address=0", "--health-probe-bind-address=0")
        stack.callback(operator.stop)
        site = Site(plane, kubelet, minio.fe_conf)
        site.sql("CREATE DATABASE d")
        site.sql("CREATE TABLE d.t (k INT) PROPERTIES ('replication_num' = '3')")
        site.sql("CREATE TABLE d.shared (k INT) PROPERTIES ('storage_volume' = 'builtin_storage_volume')")
        before = uids(plane, plane_namespace)
        site.set_key("wrong")
        site.until_it_fails("INSERT INTO d.shared VALUES (1)", "SignatureDoesNotMatch")
        site.restart(before.pop("c-fe-1"), "c-fe-1")
        site.set_key(S3_PASSWORD)
        site.until_it_works("INSERT INTO d.shared VALUES (1)")
        site.recovers()
        assert before.items() <= uids(plane, plane_namespace).items()

        for role, line in ("fe", "qe_max_connection = many"), ("be", "be_http_port = many"):
            site.add_line(role, line)
            site.survives_a_restart(role)
            site.add_line(role, "")
            site.recovers()
        site.declare(MISSING_IMAGE)
        site.survives_a_restart("be")
        site.declare(IMAGE)
        site.recovers()
        assert site.sql("SELECT count(*) >= 3 FROM d.t") == ((1,),)


@pytest.mark.long("operator")
@pytest.mark.timeout(600)
def test_the_service_takes_a_new_port_when_all_fes_have_it(plane, plane_namespace, tmp_path):
    ns = plane_namespace

    def frontends(port):
        host = kubelet.call("services/c-fe-service")["spec"]["clusterIP"]
        with (contextlib.suppress(pymysql.Error), pymysql.connect(host=host, port=port, user="root") as connection,
              connection.cursor(pymysql.cursors.DictCursor) as cursor):
            cursor.execute("SHOW FRONTENDS")
            return [row["Alive"] for row in cursor.fetchall()]
        return []

    with Kubelet(plane, ns, tmp_path) as kubelet, contextlib.ExitStack() as stack:
        stack.callback(kubelet.spawn("operator", BUILD / "roost-operator", f"--kubeconfig={plane.kubeconfig}", f"--namespace={ns}",
                                     "--scaler-url=", "--metrics-bind-address=0", "--health-probe-bind-address=0").stop)
        put(plane, ns, "Secret", "s3", {"unused": "key"})
        put(plane, ns, "ConfigMap", "fe-conf", {"fe.conf": "query_port = 9030"})
        fe = {"image": IMAGE, "replicas": 3, "configMapInfo": conf_info("fe"), "terminationGracePeriodSeconds": 5}
        plane.apply([cr(ns, starRocksFeSpec=fe | {"secrets": KEYS_MOUNT})])
        wait_ready(plane, ns, timeout=200)

        put(plane, ns, "ConfigMap", "fe-conf", {"fe.conf": "query_port = 9031\nqe_max_connection = many"})
        wait_until("a pod fails", lambda: "CrashLoopBackOff" in json.dumps(kubelet.items("pods")), 120, every=1)
        assert frontends(9030).count("true") >= 2

        put(plane, ns, "ConfigMap", "fe-conf", {"fe.conf": "query_port = 9031"})
        wait_until("the new port serves", lambda: frontends(9031) == ["true"] * 3, 200, every=1)


def look_again(plane, namespace, cns):
    """Returns when the operator has reconciled the cluster."""
    plane.kubectl("-n", namespace, "scale", "src", "c", f"--replicas={cns}")
    wait_until("the CNs scale", lambda: plane.get("-n", namespace, "deploy", "c-cn")["spec"]["replicas"] == cns)


def template(plane, namespace):
    return plane.get("-n", namespace, "sts", "c-fe")["spec"]["template"]


@pytest.mark.long("operator")
def test_an_upgrade_and_a_rotation_restart_nothing(plane, plane_namespace, tmp_path, monkeypatch):
    ns = plane_namespace

    def start_with(keys, cns):
        """A new operator reads the Secret at once, instead of within a minute."""
        start.operators[-1].stop()
        put(plane, ns, "Secret", "s3", keys)
        start()
        look_again(plane, ns, cns)

    with operators(plane, ns, tmp_path) as start:
        with monkeypatch.context() as patch:
            patch.setattr(operator_fixture, "OPERATOR", release("4680f27a", "roost-operator") / "roost-operator")
            start()
        put(plane, ns, "ConfigMap", "fe-conf", {"fe.conf": KEY_FILES})
        put(plane, ns, "Secret", "s3", {"access_key": "a", "secret_key": "b"})
        meta = {"name": "fe-meta", "mountPath": "/opt/starrocks/fe/meta", "storageSize": "1Gi"}
        fe = part(configMapInfo=conf_info("fe"), secrets=KEYS_MOUNT, storageVolumes=[meta])
        plane.apply([cr(ns, starRocksFeSpec=fe, starRocksCnSpec=part())])
        wait_cluster_ready(plane, ns, ("fe", "cn"))
        before = template(plane, ns)
        start_with({"access_key": "a", "secret_key": "b"}, 2)
        assert template(plane, ns) == before
        start_with({"access_key": "c", "secret_key": "d"}, 3)
        assert template(plane, ns) == before and not copies(plane, ns, "configmaps")
        start_with({"access_key": "c", "secret_key": "d", "read-once": "e"}, 4)
        assert template(plane, ns) != before
        assert [copy["data"] for copy in copies(plane, ns, "configmaps").values()] == [{"fe.conf": KEY_FILES}]


def test_copies_of_a_secret_are_secrets_and_are_deleted_after_their_rollout(plane, plane_namespace, tmp_path):
    ns, names = plane_namespace, []

    def roll_out(password):
        put(plane, ns, "Secret", "conf", {"fe.conf": f"ssl_keystore_password = {password}"})
        plane.kubectl("-n", ns, "annotate", "--overwrite", "src", "c", f"look={len(names)}")
        names.extend(wait_until("a new copy", lambda: copies(plane, ns, "secrets").keys() - names))
        wait_until("the pod has it", lambda: names[-1] in json.dumps(plane.get("-n", ns, "pods")))
        wait_cluster_ready(plane, ns)

    with operators(plane, ns, tmp_path) as start:
        start()
        mount = [{"name": "conf", "mountPath": "/opt/starrocks/fe/conf"}]
        plane.apply([cr(ns, starRocksFeSpec=part(secrets=mount))])
        roll_out("plum")
        for password in "pear", "fig", "lime":
            roll_out(password)
        wait_until("the old copies are deleted", lambda: copies(plane, ns, "secrets").keys() == {names[-1]})
        secrets = copies(plane, ns, "secrets")
        revisions = json.dumps(plane.get("-n", ns, "controllerrevisions"))
        assert all(name in revisions for name in names)
        assert all(secret["immutable"] for secret in secrets.values())
        assert not any(copy.get("data") for copy in copies(plane, ns, "configmaps").values())
