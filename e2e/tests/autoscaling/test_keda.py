"""The owner of the CN count: with KEDA's CRDs alone, and with KEDA's operator, its adapter and the HPA controller."""

import contextlib
import json
import time

import pytest
import yaml

import go_modules
from conftest import REPO, run, wait_until
from engine_fixture import BUILD, Process, free_ports
from faults_fixture import SOAK
from keda_fixture import KedaPlane, StubScaler, keda_programs
from operator_fixture import condition as condition_of
from operator_fixture import cr, operators, part
from plane_fixture import Plane
from tools.tiers import PREVIOUS_RELEASE

STEADY_S = 600 if SOAK else 17  # more than one sync of the HPA


def cluster_of(namespace, **scaling):
    return cr(namespace, starRocksFeSpec=part(), starRocksCnSpec={
        k: v for k, v in part(roostAutoscaling={"maxReplicas": 40, **scaling}).items() if k != "replicas"})


def scaled(plane, namespace):
    return plane.find("-n", namespace, "scaledobject", "c-cn")


def replicas(plane, namespace):
    return plane.get("-n", namespace, "src", "c")["spec"]["starRocksCnSpec"].get("replicas", 1)


def bounds(plane, namespace):
    spec = (scaled(plane, namespace) or {}).get("spec", {})
    return spec.get("minReplicaCount"), spec.get("maxReplicaCount")


@contextlib.contextmanager
def roost(plane, tmp_path, desired=0, tls=False, **scaling):
    """A namespace with a cluster, the operator that serves it, and its scaler."""
    namespace = plane.new_namespace()
    (tmp_path / "token").write_text("stub-token\n")
    certs = tls and plane.certificates(namespace, "tls", "scaler", "IP:127.0.0.1")
    trust = [f"--scaler-ca-file={certs}/ca.crt"] if tls else []
    with StubScaler(desired, tls=tls and (certs / "tls.crt", certs / "tls.key")) as scaler, operators(plane, namespace, tmp_path) as start:
        plane.apply([cluster_of(namespace, **scaling)])
        operator = start(f"--scaler-url={scaler.url}", f"--scaler-token-file={tmp_path}/token", *trust)
        yield namespace, scaler, operator
        plane.kubectl("delete", "namespace", namespace, "--wait=false")


# ---- KEDA's definitions, and nobody who acts on them ----
@pytest.fixture(scope="module")
def bare():
    with Plane() as p:
        p.crds()
        yield p


@pytest.mark.long("operator")
def test_operator_follows_keda_as_it_is_installed(bare, tmp_path):
    """First without KEDA: only /scale is patched. Then its CRDs appear, and the objects with them, valid to the letter."""
    with roost(bare, tmp_path, desired=3) as (namespace, scaler, _):
        wait_until("the fast path patches /scale", lambda: replicas(bare, namespace) == 3, 30)
        assert bare.kubectl("get", "crd", "scaledobjects.keda.sh", check=False) == ""
        go_modules.install(bare, go_modules.keda_crds())
        found = wait_until("a ScaledObject", lambda: scaled(bare, namespace), 60)
        trigger = found["spec"]["triggers"][0]
        assert trigger["metadata"]["url"] == f"{scaler.url}/v1/namespaces/{namespace}/clusters/c/pools/cn"
        assert scaler.asked[0] == trigger["metadata"]["url"].removeprefix(scaler.url), "one path for both"
        assert found["spec"]["fallback"] == {"failureThreshold": 3, "replicas": 1, "behavior": "currentReplicasIfHigher"}
        auth = bare.get("-n", namespace, "triggerauthentication", trigger["authenticationRef"]["name"])
        secret = auth["spec"]["secretTargetRef"][0]
        data = bare.get("-n", namespace, "secret", secret["name"])
        assert data["data"][secret["key"]] == "c3R1Yi10b2tlbg==" and data["immutable"]
        # Drift is put right; what is no longer wanted goes.
        bare.kubectl("-n", namespace, "patch", "scaledobject", "c-cn", "--type=merge", "-p", '{"spec":{"pollingInterval":99}}')
        wait_until("the interval is put right", lambda: scaled(bare, namespace)["spec"]["pollingInterval"] == 1, 30)
        bare.kubectl("-n", namespace, "patch", "src", "c", "--type=merge", "-p",
                     '{"spec":{"starRocksCnSpec":{"roostAutoscaling":{"keda":{"enabled":false}}}}}')
        wait_until("the ScaledObject goes", lambda: not scaled(bare, namespace), 30)
        wait_until("what it logged in with goes as well", lambda: not bare.get("-n", namespace, "triggerauthentication")["items"])
        scaler.desired = 5
        wait_until("the fast path goes on", lambda: replicas(bare, namespace) == 5, 30)


@pytest.mark.long("operator")
@pytest.mark.parametrize("target", [("starrocks.com/v1", "StarRocksCluster", "c"), ("apps/v1", "Deployment", "c-cn")], ids=lambda t: t[1])
def test_the_operator_yields_to_an_hpa_while_it_exists(bare, tmp_path, target):
    go_modules.install(bare, go_modules.keda_crds())
    with roost(bare, tmp_path, desired=2) as (namespace, scaler, _):
        def deployed():
            return bare.get("-n", namespace, "deploy", "c-cn")["spec"]["replicas"]

        wait_until("the FE's pod", lambda: bare.there("-n", namespace, "pod", "c-fe-0"), 60)
        bare.set_status(namespace, "pod", "c-fe-0", {"phase": "Running", "conditions": [{"type": "Ready", "status": "True"}]})
        wait_until("two", lambda: deployed() == 2 and scaled(bare, namespace), 60)
        bare.apply([{"apiVersion": "autoscaling/v2", "kind": "HorizontalPodAutoscaler", "metadata": {"name": "own"}, "spec": {
            "scaleTargetRef": dict(zip(("apiVersion", "kind", "name"), target)), "minReplicas": 4, "maxReplicas": 9}}], namespace)
        wait_until("the status names it", lambda: "Autoscaler own" in condition_of(bare, namespace, "Autoscaled").get("message", ""), 60)
        bare.kubectl("-n", namespace, "scale", *target[1:], "--replicas=4")
        wait_until("four, and no second autoscaler", lambda: deployed() == 4 and not scaled(bare, namespace), 60)
        scaler.desired, asked = 6, len(scaler.asked)
        wait_until("the scaler was asked again", lambda: len(scaler.asked) > asked + 2, 60)
        assert deployed() == 4
        bare.kubectl("-n", namespace, "delete", "hpa", "own")
        wait_until("the operator scales again", lambda: deployed() == 6, 60)


@pytest.mark.long("operator")
@pytest.mark.parametrize("hpa_of", ["operator", "user"])
def test_a_manifest_that_ends_autoscaling_sets_the_count(bare, tmp_path, hpa_of):
    """The autoscaler still exists then: the operator and Helm both delete it afterwards."""
    def patch(**cn):
        bare.kubectl("-n", namespace, "patch", "src", "c", "--type=merge", "-p", json.dumps({"spec": {"starRocksCnSpec": cn}}))

    def observed():
        found = bare.get("-n", namespace, "src", "c")
        return found["status"]["observedGeneration"] == found["metadata"]["generation"]

    namespace = bare.new_namespace()
    with operators(bare, namespace, tmp_path) as start:
        bare.apply([cr(namespace, starRocksFeSpec=part(), starRocksCnSpec=part())])
        if hpa_of == "operator":
            patch(autoScalingPolicy={"maxReplicas": 9})
        else:
            bare.apply([{"apiVersion": "autoscaling/v2", "kind": "HorizontalPodAutoscaler", "metadata": {"name": "own"}, "spec": {
                "scaleTargetRef": {"apiVersion": "starrocks.com/v1", "kind": "StarRocksCluster", "name": "c"},
                "maxReplicas": 9}}], namespace)
        start()
        wait_until("the FE's pod", lambda: bare.there("-n", namespace, "pod", "c-fe-0"), 60)
        bare.set_status(namespace, "pod", "c-fe-0", {"phase": "Running", "conditions": [{"type": "Ready", "status": "True"}]})
        wait_until("the CNs", lambda: bare.there("-n", namespace, "deploy", "c-cn") and condition_of(bare, namespace, "Autoscaled"), 60)
        bare.kubectl("-n", namespace, "scale", "src", "c", "--replicas=0")
        wait_until("the count is observed", observed, 60)
        patch(replicas=3, autoScalingPolicy=None)
        wait_until("the manifest is observed", observed, 60)
        assert replicas(bare, namespace) == 3


@pytest.mark.long("operator")
def test_cns_start_but_do_not_stop_while_the_operator_is_down(bare, tmp_path, request):
    plane, namespace = bare, bare.new_namespace()
    ready = json.dumps({"status": {"phase": "Running", "conditions": [{"type": "Ready", "status": "True"}]}})
    before, asked = {"paused": 0, "lower": 2, "higher": 0}, {"paused": 1, "lower": 1, "higher": 2}

    def deployed():
        return {name: plane.get("-n", namespace, "deploy", f"{name}-cn")["spec"]["replicas"] for name in before}

    def scale(counts):  # as KEDA does
        for name, count in counts.items():
            plane.kubectl("-n", namespace, "scale", "src", name, f"--replicas={count}")

    with operators(plane, namespace, tmp_path) as start:
        plane.apply([cr(namespace, name, **cluster_of(namespace, minReplicas=0)["spec"]) for name in before])
        operator = start()
        wait_until("the FEs are ready", lambda: [plane.kubectl("-n", namespace, "patch", f"pod/{name}-fe-0", "--subresource=status",
                                                               "--type=merge", "-p", ready) for name in before], 120)
        wait_until("the Deployments exist", deployed, 120)
        scale(before)
        wait_until("the operator has scaled", lambda: deployed() == before, 120)
        operator.stop()
        plane.kubectl("-n", namespace, "annotate", "src", "paused", "roost.io/paused=true")
        scaler = Process("scaler", [BUILD / "roost-scaler", f"--kubeconfig={plane.kubeconfig}", f"--namespace={namespace}",
                                    f"--listen=127.0.0.1:{free_ports(1)[0]}"], tmp_path)
        request.addfinalizer(scaler.stop)
        scale(asked)
        wait_until("the scaler has started CNs", lambda: deployed()["higher"] == 2, 120)
        time.sleep(2)
        assert deployed() == before | {"higher": 2}
        start()
        scale({"higher": 1})
        wait_until("the operator has taken over", lambda: deployed() == {"paused": 0, "lower": 1, "higher": 1}, 120)


@pytest.mark.long("operator")
def test_a_warehouse_has_a_scaled_object_of_its_own(bare, tmp_path):
    """On its own /scale, with a Secret that goes when it goes; its cluster has none."""
    go_modules.install(bare, go_modules.keda_crds())
    namespace = bare.new_namespace()
    (tmp_path / "token").write_text("stub-token\n")
    labels = {"app.kubernetes.io/component": "cn", "app.starrocks.ownerreference/name": "w-warehouse-cn"}
    with StubScaler(3) as scaler, operators(bare, namespace, tmp_path) as start:
        bare.apply([{"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "fe-conf"}, "data": {"fe.conf": "run_mode = shared_data\n"}},
                    {"apiVersion": "starrocks.com/v1", "kind": "StarRocksCluster", "metadata": {"name": "c"}, "spec": {
                        "starRocksFeSpec": part(configMapInfo={"configMapName": "fe-conf", "resolveKey": "fe.conf"})}},
                    {"apiVersion": "starrocks.com/v1", "kind": "StarRocksWarehouse", "metadata": {"name": "w"}, "spec": {
                        "starRocksCluster": "c", "template": {"image": "none", "replicas": 1, "roostAutoscaling": {"maxReplicas": 5}}}}], namespace)
        uid = bare.get("-n", namespace, "starrockswarehouses", "w")["metadata"]["uid"]
        # Its nodes are there already, as after an operator's restart: no FE answers here.
        bare.apply([{"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {
            "name": "w-warehouse-cn", "labels": {"app.kubernetes.io/component": "cn", "app.starrocks.ownerreference/name": "w-warehouse"},
            "ownerReferences": [{"apiVersion": "starrocks.com/v1", "kind": "StarRocksWarehouse", "name": "w", "uid": uid}]},
            "spec": {"replicas": 0, "selector": {"matchLabels": labels}, "template": {
                "metadata": {"labels": labels}, "spec": {"containers": [{"name": "cn", "image": "none"}]}}}}], namespace)
        start(f"--scaler-url={scaler.url}", f"--scaler-token-file={tmp_path}/token")
        wait_until("the FE's pod", lambda: bare.there("-n", namespace, "pod", "c-fe-0"), 60)
        bare.set_status(namespace, "pod", "c-fe-0", {"phase": "Running", "conditions": [{"type": "Ready", "status": "True"}]})
        spec = wait_until("a ScaledObject", lambda: bare.find("-n", namespace, "scaledobject", "w-warehouse-cn"), 60)["spec"]
        assert spec["scaleTargetRef"] == {"apiVersion": "starrocks.com/v1", "kind": "StarRocksWarehouse", "name": "w"}
        path = f"/v1/namespaces/{namespace}/clusters/w-warehouse/pools/cn"
        assert spec["triggers"][0]["metadata"]["url"] == scaler.url + path and path in scaler.asked
        auth = bare.get("-n", namespace, "triggerauthentication", spec["triggers"][0]["authenticationRef"]["name"])
        secret = bare.get("-n", namespace, "secret", auth["spec"]["secretTargetRef"][0]["name"])
        assert secret["data"]["token"] == "c3R1Yi10b2tlbg=="
        assert [(o["kind"], o["name"], o["uid"]) for o in secret["metadata"]["ownerReferences"]] == [("StarRocksWarehouse", "w", uid)]
        wait_until("the fast path patches its /scale", lambda: bare.get(
            "-n", namespace, "starrockswarehouses", "w")["spec"]["template"]["replicas"] == 3, 30)
        assert len(bare.get("-n", namespace, "scaledobject")["items"]) == 1


@pytest.mark.long("operator")
def test_keda_s_own_pause_holds_the_fast_path(bare, tmp_path):
    go_modules.install(bare, go_modules.keda_crds())
    with roost(bare, tmp_path, desired=3) as (namespace, scaler, _):
        wait_until("three", lambda: replicas(bare, namespace) == 3 and scaled(bare, namespace), 60)
        bare.kubectl("-n", namespace, "annotate", "scaledobject", "c-cn", "autoscaling.keda.sh/paused-replicas=3")
        wait_until("it is told", lambda: "paused-replicas" in condition_of(bare, namespace, "ScalingPaused").get("message", ""), 60)
        scaler.desired, asked = 5, len(scaler.asked)
        wait_until("the scaler was asked again", lambda: len(scaler.asked) > asked + 3, 60)
        assert replicas(bare, namespace) == 3
        bare.kubectl("-n", namespace, "annotate", "scaledobject", "c-cn", "autoscaling.keda.sh/paused-replicas-")
        wait_until("it goes on", lambda: replicas(bare, namespace) == 5, 60)


@pytest.mark.long("operator")
def test_the_oldest_keda_gets_what_it_knows(bare, tmp_path):
    """Its CRD has no tolerance, and a fallback of a custom resource does harm there; nothing else waits for that."""
    go_modules.install(bare, go_modules.keda_crds(go_modules.OLDEST_KEDA))
    with roost(bare, tmp_path, desired=3) as (namespace, _, _):
        spec = wait_until("a ScaledObject", lambda: scaled(bare, namespace), 60)["spec"]
        assert "fallback" not in spec and "tolerance" not in json.dumps(spec)
        bare.set_status(namespace, "pod", "c-fe-0", {"phase": "Running", "conditions": [{"type": "Ready", "status": "True"}]})
        bare.kubectl("-n", namespace, "patch", "src", "c", "--type=merge", "-p", json.dumps({"spec": {"starRocksFeProxySpec": part()}}))
        wait_until("a proxy", lambda: bare.there("-n", namespace, "deploy", "c-fe-proxy"), 60)
        bare.kubectl("-n", namespace, "patch", "src", "c", "--type=merge", "-p", '{"spec":{"starRocksFeProxySpec":null}}')
        wait_until("what is no longer wanted goes", lambda: not bare.there("-n", namespace, "deploy", "c-fe-proxy"), 60)
        assert condition_of(bare, namespace, "Degraded")["status"] == "False"


@pytest.mark.long("operator")
def test_one_clusters_typo_leaves_the_others_alone(bare, tmp_path):
    go_modules.install(bare, go_modules.keda_crds())
    with roost(bare, tmp_path, desired=3, keda={"triggers": [cron(1) | {"nmae": "x"}]}) as (namespace, _, _):
        wait_until("the field is named", lambda: "nmae" in condition_of(bare, namespace, "Degraded").get("message", ""), 60)
        reaches(bare, namespace, 3)
        bare.apply([cr(namespace, "good", **cluster_of(namespace)["spec"])])
        spec = wait_until("a ScaledObject", lambda: bare.find("-n", namespace, "scaledobject", "good-cn"), 60)["spec"]
        assert spec["fallback"] and "tolerance" in json.dumps(spec)


@pytest.mark.long("operator")
def test_a_deleted_token_secret_is_restored(bare, tmp_path):
    go_modules.install(bare, go_modules.keda_crds())
    with roost(bare, tmp_path) as (namespace, _, _):
        auth = wait_until("KEDA's login", lambda: bare.find("-n", namespace, "triggerauthentication", "c-cn-scaler"), 60)
        name = auth["spec"]["secretTargetRef"][0]["name"]
        bare.kubectl("-n", namespace, "delete", "secret", name)
        assert wait_until("it is back", lambda: bare.find("-n", namespace, "secret", name), 90)["data"]["token"] == "c3R1Yi10b2tlbg=="


@pytest.mark.long("operator")
def test_an_unreadable_calendar_is_reported_while_scaling_goes_on(bare, tmp_path):
    with roost(bare, tmp_path) as (namespace, scaler, _):
        scaler.fields, scaler.desired = {"forecast_error": "timeZone: unknown"}, 3
        wait_until("the field is named", lambda: "timeZone: unknown" in failure(bare, namespace), 60)
        reaches(bare, namespace, 3)
        scaler.fields = {}
        wait_until("it is over", lambda: not failure(bare, namespace), 60)


# ---- KEDA and the HPA at work ----
@pytest.fixture(scope="module", params=[pytest.param(False, id="without-tolerance"),
                                        pytest.param(True, id="with-tolerance", marks=pytest.mark.long("operator"))])
def keda(request):
    keda_programs()
    with KedaPlane(gate=request.param) as p:
        p.gate = request.param
        p.crds()
        p.start_keda()
        p.fake_node("fake-0")
        yield p


def hpa(plane, namespace):
    found = plane.get("-n", namespace, "hpa")["items"]
    return found[0] if found else {}


def pods(plane, namespace):
    return {p["metadata"]["name"] for p in plane.get("-n", namespace, "pods", "-l", "app.kubernetes.io/component=cn")["items"]}


def reaches(plane, namespace, n):
    wait_until(f"/scale says {n}", lambda: replicas(plane, namespace) == n, 120)


def is_steady(plane, namespace, n, seconds=STEADY_S):
    """No pod is created, and the count is never written: that would raise the generation."""
    def state():
        return plane.get("-n", namespace, "src", "c")["metadata"]["generation"], pods(plane, namespace)

    wait_until(f"{n} pods", lambda: replicas(plane, namespace) == len(pods(plane, namespace)) == n, 120)
    before, end = state(), time.monotonic() + seconds
    while time.monotonic() < end and state() == before:
        time.sleep(1)
    return state() == before


def owned_by_keda(plane, namespace):
    wait_until("KEDA owns the count", lambda: condition_of(plane, namespace, "Autoscaled").get("reason") == "ScaledObject", 120)


def failure(plane, namespace):
    found = condition_of(plane, namespace, "ScalingFailed")
    return found and f"{found['reason']}: {found['message']}"


def is_degraded(plane, namespace, reason):
    wait_until(reason, lambda: condition_of(plane, namespace, "Degraded").get("reason") == reason, 120)


def set_keda(plane, namespace, **fields):
    plane.kubectl("-n", namespace, "patch", "src", "c", "--type=merge", "-p",
                  json.dumps({"spec": {"starRocksCnSpec": {"roostAutoscaling": {"keda": fields}}}}))


def cron(n):
    hour = time.gmtime().tm_hour
    return {"type": "cron", "metadata": {"timezone": "UTC", "start": f"0 {(hour - 1) % 24} * * *", "end": f"0 {(hour + 3) % 24} * * *",
                                         "desiredReplicas": str(n)}}


@pytest.mark.long("operator")
@pytest.mark.timeout(STEADY_S + 900)
def test_the_users_scaled_object_decides(keda, tmp_path):
    """The sample, with a second trigger that asks for more than the scaler may."""
    with roost(keda, tmp_path, desired=1, maxReplicas=2) as (namespace, scaler, _):
        auth, own = yaml.safe_load_all((REPO / "manifests/keda/scaledobject-metrics-api.yaml").read_text().replace("analytics", namespace))
        own["spec"]["scaleTargetRef"]["name"] = "c"
        own["spec"]["triggers"][0]["metadata"]["url"] = f"{scaler.url}/v1/namespaces/{namespace}/clusters/c/pools/cn"
        own["spec"]["triggers"].append(cron(3))
        keda.kubectl("-n", namespace, "create", "secret", "generic", "roost-scaler-token", "--from-literal=token=stub-token")
        keda.apply([auth, own])
        assert is_steady(keda, namespace, 3)
        assert own["metadata"]["name"] in condition_of(keda, namespace, "Autoscaled")["message"] and not scaled(keda, namespace)
        keda.kubectl("-n", namespace, "annotate", "scaledobject", own["metadata"]["name"], "autoscaling.keda.sh/paused-replicas=0")
        assert is_steady(keda, namespace, 0, 3)


@pytest.mark.long("operator")
@pytest.mark.timeout(STEADY_S + 900)
def test_a_failing_trigger_falls_back_and_is_reported(keda, tmp_path):
    """KEDA has the wrong token, while the operator reads a demand of zero."""
    with roost(keda, tmp_path, keda={"fallbackReplicas": 2, "authenticationRef": {"name": "wrong"}}) as (namespace, scaler, _):
        keda.kubectl("-n", namespace, "create", "secret", "generic", "wrong", "--from-literal=token=wrong")
        keda.apply([{"apiVersion": "keda.sh/v1alpha1", "kind": "TriggerAuthentication", "metadata": {"name": "wrong"},
                     "spec": {"secretTargetRef": [{"parameter": "token", "name": "wrong", "key": "token"}]}}], namespace)
        assert is_steady(keda, namespace, 2)
        assert "s0-metric-api-desired is failing" in condition_of(keda, namespace, "ScalingFailed")["message"]
        scaler.token = "wrong"
        reaches(keda, namespace, 0)
        wait_until("the condition is gone", lambda: not condition_of(keda, namespace, "ScalingFailed"), 60)


def test_keda_scales_over_tls_and_without_the_operator_after_a_scale_in(keda, tmp_path):
    with roost(keda, tmp_path, tls=True) as (namespace, scaler, operator):
        owned_by_keda(keda, namespace)
        assert is_steady(keda, namespace, 0, 6), "the fallback starts a CN after four failed polls"
        for scaler.desired in 4, 2:
            reaches(keda, namespace, scaler.desired)
        wait_until("the HPA is shown two", lambda: keda.get("-n", namespace, "src", "c")["status"]["starRocksCnStatus"]["replicas"] == 2)
        operator.stop()
        scaler.desired = 5
        reaches(keda, namespace, 5)
        assert scaler.refused == 0


@pytest.mark.long("operator")
def test_triggers_and_behavior_of_the_resource_apply(keda, tmp_path):
    slowly = {"scaleUp": {"policies": [{"type": "Pods", "value": 2, "periodSeconds": 1800}]}}
    with roost(keda, tmp_path, desired=1, keda={"triggers": [cron(5)], "behavior": slowly}) as (namespace, scaler, _):
        reaches(keda, namespace, 3)
        scaler.desired = 9
        assert is_steady(keda, namespace, 3, 3)


@pytest.mark.long("operator")
def test_the_operator_scales_while_keda_rejects_a_trigger(keda, tmp_path):
    typo = cron(1)
    typo["metadata"]["start"] = "0 25 * * *"
    with roost(keda, tmp_path, desired=6, keda={"triggers": [typo]}) as (namespace, scaler, _):
        is_degraded(keda, namespace, "ScaledObjectRejected")
        for scaler.desired in 9, 2:
            reaches(keda, namespace, scaler.desired)
        set_keda(keda, namespace, triggers=[cron(1)])
        owned_by_keda(keda, namespace)
        is_degraded(keda, namespace, "AsExpected")
        set_keda(keda, namespace, triggers=[typo])  # now beside an HPA
        is_degraded(keda, namespace, "ScaledObjectRejected")
        scaler.desired = 4
        assert is_steady(keda, namespace, 4, 3) and condition_of(keda, namespace, "Degraded")["status"] == "True"


@pytest.mark.long("operator")
def test_a_maximum_raised_together_with_a_typo_applies(keda, tmp_path):
    typo = cron(1)
    typo["metadata"]["start"] = "0 25 * * *"
    with roost(keda, tmp_path, desired=2, maxReplicas=3) as (namespace, scaler, _):
        owned_by_keda(keda, namespace)
        wait_until("the HPA", lambda: hpa(keda, namespace), 60)
        keda.kubectl("-n", namespace, "patch", "src", "c", "--type=merge", "-p",
                     json.dumps({"spec": {"starRocksCnSpec": {"roostAutoscaling": {"maxReplicas": 6, "keda": {"triggers": [typo]}}}}}))
        is_degraded(keda, namespace, "ScaledObjectRejected")
        scaler.desired = 5
        assert is_steady(keda, namespace, 5, 20)
        set_keda(keda, namespace, triggers=[cron(1)])
        wait_until("a current HPA", lambda: hpa(keda, namespace).get("spec", {}).get("maxReplicas") == 6, 120)


@pytest.mark.long("operator")
def test_the_operator_scales_while_keda_is_down(keda, tmp_path):
    with roost(keda, tmp_path, desired=2) as (namespace, scaler, _):
        owned_by_keda(keda, namespace)
        reaches(keda, namespace, 2)
        with keda.without_keda():
            scaler.desired = 5
            reaches(keda, namespace, 5)
            is_degraded(keda, namespace, "AutoscalerFailing")
            set_keda(keda, namespace, enabled=False)
            scaler.desired = 0
            reaches(keda, namespace, 0)
            wait_until("the HPA is gone", lambda: not hpa(keda, namespace), 60)
            is_degraded(keda, namespace, "AsExpected")
            assert scaled(keda, namespace)["metadata"]["finalizers"] and not failure(keda, namespace)


@pytest.mark.long("operator")
def test_a_measured_trigger_keeps_its_peak(keda, tmp_path):
    with StubScaler(6) as other:
        trigger = {"type": "metrics-api", "authenticationRef": {"name": "c-cn-scaler"},
                   "metadata": {"url": other.url, "valueLocation": "desired", "targetValue": "1", "authMode": "bearer"}}
        with roost(keda, tmp_path, keda={"triggers": [trigger]}) as (namespace, _, _):
            reaches(keda, namespace, 6)
            other.desired = 0  # inactive too, which KEDA acts on without the HPA
            assert is_steady(keda, namespace, 6, 25)


@pytest.mark.long("operator")
def test_other_autoscalers_that_do_harm_are_reported(keda, tmp_path):
    with roost(keda, tmp_path, desired=1) as (namespace, _, _):
        wait_until("the CNs", lambda: keda.there("-n", namespace, "deploy", "c-cn"), 120)
        for kind, name, reason in ("StatefulSet", "c-fe", "UnsupportedTarget"), ("Deployment", "c-cn", "QueueIgnored"):
            keda.apply([{"apiVersion": "keda.sh/v1alpha1", "kind": "ScaledObject", "metadata": {"name": f"own-{name}"},
                         "spec": {"scaleTargetRef": {"kind": kind, "name": name}, "triggers": [cron(1)]}}], namespace)
            wait_until(reason, lambda r=reason, n=name: f"{r}: ScaledObject own-{n}" in failure(keda, namespace), 120)


@pytest.mark.long("operator")
def test_a_step_within_the_tolerance(keda, tmp_path):
    with roost(keda, tmp_path, desired=11) as (namespace, scaler, _):
        owned_by_keda(keda, namespace)
        reaches(keda, namespace, 11)
        scaler.desired = 12
        assert is_steady(keda, namespace, 12, 35), "written back"
        assert bounds(keda, namespace) == (0, 40)
        assert ("tolerance" in hpa(keda, namespace)["spec"]["behavior"]["scaleUp"]) == keda.gate
        scaler.desired = 11
        assert is_steady(keda, namespace, 11 if keda.gate else 12, 35)


@pytest.mark.long("operator")
def test_an_unknown_queue_holds_the_count(keda, tmp_path):
    with roost(keda, tmp_path, desired=5, keda={"fallbackReplicas": 2}) as (namespace, scaler, _):
        wait_until("KEDA sees the demand", lambda: (scaled(keda, namespace) or {}).get("status", {}).get("lastActiveTime"), 120)
        reaches(keda, namespace, 5)
        scaler.desired = None
        assert is_steady(keda, namespace, 5, 90)
        scaler.desired = 0
        assert is_steady(keda, namespace, 0, 20)


@pytest.mark.soak
@pytest.mark.timeout(1200)
def test_upgrading_the_operator_restarts_no_pod(keda, tmp_path, monkeypatch):
    def state():
        sets = [o for kind in ("statefulsets", "deployments") for o in keda.get("-n", namespace, kind)["items"]]
        return [o["spec"] for o in sets], {p["metadata"]["uid"] for p in keda.get("-n", namespace, "pods")["items"]}

    release = run(REPO / "e2e/tools/old-release", PREVIOUS_RELEASE, "roost-operator", timeout=900).stdout.strip()
    if not release:
        pytest.skip("this checkout lacks the previous release")
    namespace = keda.new_namespace()
    example = (REPO / "manifests/examples/quickstart.yaml").read_text().replace("roost-quickstart", namespace)
    *objects, cluster = (o for o in yaml.safe_load_all(example) if o["kind"] in ("ConfigMap", "Secret", "StarRocksCluster"))
    cluster["metadata"]["name"] = "c"
    for spec in cluster["spec"].values():
        for volume in spec.get("storageVolumes", ()):
            volume["storageClassName"] = "emptyDir"
    (tmp_path / "token").write_text("stub-token\n")
    with StubScaler(2) as scaler, operators(keda, namespace, tmp_path) as start:
        flags = f"--scaler-url={scaler.url}", f"--scaler-token-file={tmp_path}/token"
        keda.apply([*objects, cluster])
        with monkeypatch.context() as patch:
            patch.setattr("operator_fixture.OPERATOR", f"{release}/roost-operator")
            old = start(*flags)
        wait_until("an FE, a BE and two CNs", lambda: len(state()[1]) == 4 and hpa(keda, namespace), 120)
        old.stop()
        before = state()
        start(*flags)
        owned_by_keda(keda, namespace)
        assert is_steady(keda, namespace, 2, 35) and state() == before
