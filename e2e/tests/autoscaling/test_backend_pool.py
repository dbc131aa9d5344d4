"""Autoscalers change the BE count of a real engine without losing a replica or leaving a dead BE."""

import contextlib

import pymysql
import pytest
import yaml

import go_modules
from conftest import REPO, wait_until
from engine_fixture import BUILD
from keda_fixture import KedaPlane, keda_programs
from operator_fixture import condition, cr, wait_ready
from process_kubelet import ProcessKubelet

pytestmark = pytest.mark.long("operator")

POOL = {"apiVersion": "roost.io/v1", "kind": "RoostBackendPool"}
RULES = yaml.safe_load((REPO / "e2e/tests/golden/roost-operator-rules.yaml").read_text())
ROWS, BUCKETS = 1000, 6


class Site:
    """Cluster c with at least one BE. Its operator has the chart's privileges."""

    def __init__(self, plane, kubelet):
        self.plane, self.kubelet, self.namespace, self.operator = plane, kubelet, kubelet.namespace, None

    def install(self):
        head = {"apiVersion": "rbac.authorization.k8s.io/v1", "metadata": {"name": "op"}}
        conf = {"fe.conf": "http_port = 8030", "be.conf": "be_http_port = 8040"}
        fe, be = ({"image": "roost/engine:dev", "replicas": 1, "configMapInfo": {"configMapName": "conf", "resolveKey": key}}
                  for key in conf)
        self.apply({"apiVersion": "v1", "kind": "ServiceAccount", "metadata": {"name": "op"}},
                   head | {"kind": "Role", "rules": RULES},
                   head | {"kind": "RoleBinding", "subjects": [{"kind": "ServiceAccount", "name": "op", "namespace": self.namespace}],
                           "roleRef": {"apiGroup": "rbac.authorization.k8s.io", "kind": "Role", "name": "op"}},
                   {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "conf"}, "data": conf},
                   cr(self.namespace, starRocksFeSpec=fe, starRocksBeSpec=be))
        self.start_operator()
        wait_ready(self.plane, self.namespace, timeout=300)
        self.sql("CREATE DATABASE d")

    def start_operator(self):
        config = self.plane.write_kubeconfig(self.kubelet.folder / "kubeconfig", self.plane.token_of(self.namespace, "op"))
        self.operator = self.kubelet.spawn("operator", BUILD / "roost-operator", f"--kubeconfig={config}", f"--namespace={self.namespace}",
                                           "--backend-pools", "--scaler-url=", "--metrics-bind-address=0", "--health-probe-bind-address=0")

    def apply(self, *objects):
        self.plane.apply(list(objects), self.namespace)

    def kubectl(self, *args):
        return self.plane.kubectl("-n", self.namespace, *args)

    def sql(self, statement):
        host = self.kubelet.call("services/c-fe-service")["spec"]["clusterIP"]
        with (pymysql.connect(host=host, port=9030, user="root", autocommit=True, cursorclass=pymysql.cursors.DictCursor) as connection,
              connection.cursor() as cursor):
            cursor.execute(statement)
            return cursor.fetchall()

    def settles_at(self, count):
        def settled():
            states = [(row["Alive"], row["SystemDecommissioned"]) for row in self.sql("SHOW BACKENDS")]
            assert states == [("true", "false")] * count
            return self.kubectl("get", "src").splitlines()[1].split()[1:5] == ["True", "Running", "1/1", f"{count}/{count}"]
        wait_until(f"the cluster has {count} live BEs and no other", settled, 180, every=1)

    def message(self, kind):
        return condition(self.plane, self.namespace, kind).get("message", "")

    def create_pool(self):
        go_modules.install(self.plane, go_modules.crds(REPO / "crds/roost.io_roostbackendpools.yaml"))
        self.apply(POOL | {"metadata": {"name": "p"}, "spec": {"cluster": "c"}})
        wait_until("the pool is applied", lambda: "Applied" in self.kubectl("get", "roostbackendpools"), 120, every=1)

    def scale(self, count):
        self.kubectl("scale", "roostbackendpool/p", f"--replicas={count}")

    def scale_with_keda(self, target, count):
        """The minimum and maximum stay apart, so that the count comes from the metric."""
        always = {"type": "cron",
                  "metadata": {"timezone": "UTC", "start": "0 0 1 1 *", "end": "59 23 31 12 *", "desiredReplicas": str(count)}}
        at_once = {"horizontalPodAutoscalerConfig": {"behavior": {"scaleDown": {"stabilizationWindowSeconds": 0}}}}
        self.apply({"apiVersion": "keda.sh/v1alpha1", "kind": "ScaledObject", "metadata": {"name": "bes"},
                    "spec": {"scaleTargetRef": target, "minReplicaCount": 1, "maxReplicaCount": 4, "advanced": at_once,
                             "triggers": [always]}})

    def load(self, replicas):
        self.sql(f"CREATE TABLE d.t (k INT) DISTRIBUTED BY HASH(k) BUCKETS {BUCKETS} PROPERTIES ('replication_num' = '{replicas}')")
        self.sql(f"INSERT INTO d.t SELECT * FROM TABLE(generate_series(1, {ROWS}))")
        assert all(int(row["TabletNum"]) for row in self.sql("SHOW BACKENDS"))

    def check_data(self, replicas):
        assert self.sql("SELECT count(*) n, sum(k) s FROM d.t") == [{"n": ROWS, "s": sum(range(ROWS + 1))}]
        placed = {(row["TabletId"], row["BackendId"]) for row in self.sql("SHOW TABLET FROM d.t")}
        assert len(placed) == BUCKETS * replicas
        assert {str(backend) for _, backend in placed} <= {str(row["BackendId"]) for row in self.sql("SHOW BACKENDS")}


@contextlib.contextmanager
def running(plane, folder):
    with ProcessKubelet(plane, plane.new_namespace(), folder) as kubelet:
        one = Site(plane, kubelet)
        try:
            one.install()
            yield one
        finally:
            if one.operator:
                one.operator.stop()


@pytest.fixture
def site(tmp_path):
    """The control plane lacks the pool's CRD at first, as after an upgrade of the operator alone."""
    with KedaPlane(gate=True, kwok=False) as plane:
        plane.crds()
        with running(plane, tmp_path) as one:
            yield one


@pytest.fixture
def keda_site(tmp_path):
    keda_programs()
    with KedaPlane(gate=True, kwok=False) as plane:
        plane.crds()
        plane.start_keda()
        with running(plane, tmp_path) as one:
            yield one


def test_the_scale_subresource_scales_out_and_in(site):
    site.create_pool()
    # The HPA controller applies its minimum without any metric.
    site.apply({"apiVersion": "autoscaling/v2", "kind": "HorizontalPodAutoscaler", "metadata": {"name": "bes"},
                "spec": {"scaleTargetRef": POOL | {"name": "p"}, "minReplicas": 3, "maxReplicas": 3}})
    site.settles_at(3)
    site.kubectl("delete", "hpa/bes")
    selector = site.plane.get("-n", site.namespace, "roostbackendpool/p", "--subresource=scale")["status"]["selector"]
    assert site.kubectl("get", "pods", "-l", selector, "-o", "name").split() == [f"pod/c-be-{i}" for i in range(3)]
    site.load(replicas=2)

    site.scale(1)
    wait_until("the last step is refused", lambda: "BeScaleInRefused" in site.kubectl("get", "src"), 180)
    site.check_data(replicas=2)
    site.scale(2)
    site.settles_at(2)

    site.operator.stop()
    site.scale(3)
    site.start_operator()
    site.settles_at(3)
    site.check_data(replicas=2)

    site.sql("DROP TABLE d.t FORCE")
    site.kubectl("delete", "roostbackendpool/p")
    site.settles_at(1)
    assert "the BE count changes from 1 to 3" in site.kubectl("get", "events")


def test_a_backend_whose_pod_was_scaled_away_is_dropped(site):
    site.kubectl("annotate", "src/c", "roost.io/paused=true")
    wait_until("the cluster is paused", lambda: condition(site.plane, site.namespace, "Paused"))
    site.kubectl("scale", "statefulset/c-be", "--replicas=2")
    wait_until("the BE has joined", lambda: [row["Alive"] for row in site.sql("SHOW BACKENDS")] == ["true"] * 2, 120, every=1)
    site.kubectl("scale", "statefulset/c-be", "--replicas=1")
    wait_until("the BE is named", lambda: "c-be-1" in site.message("BackendLost"), 120, every=1)
    site.kubectl("annotate", "src/c", "roost.io/paused-")
    site.settles_at(1)


def test_keda_scales_a_pool_but_not_the_stateful_set(keda_site):
    site = keda_site
    site.create_pool()
    site.scale_with_keda(POOL | {"name": "p"}, 3)
    site.settles_at(3)
    site.load(replicas=1)
    site.scale_with_keda(POOL | {"name": "p"}, 1)
    site.settles_at(1)
    site.check_data(replicas=1)
    site.kubectl("delete", "scaledobject/bes")

    site.scale_with_keda({"kind": "StatefulSet", "name": "c-be"}, 3)
    wait_until("it is refused", lambda: "kept paused" in site.message("ScalingFailed"))
    assert "UnsupportedTarget" in site.kubectl("get", "src")
    wait_until("KEDA pauses it", lambda: "ScaledObjectPaused" in site.kubectl("get", "scaledobject/bes", "-o", "yaml"))
    site.kubectl("delete", "scaledobject/bes")
    site.settles_at(1)
    site.check_data(replicas=1)
