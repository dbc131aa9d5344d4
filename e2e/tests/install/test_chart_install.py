"""A first installation with a cluster, an upgrade from the previous chart, and the images and NodePools that the chart renders."""

import base64
import functools
import itertools
import json
import os
import re
import shutil
import subprocess

import pytest
import yaml

from conftest import PATIENCE, REPO, TOOLS, run, wait_until
from operator_fixture import operators
from plane_fixture import Plane

CHART = REPO / "charts/roost"
VERSION = yaml.safe_load((CHART / "Chart.yaml").read_text())["appVersion"]
RELEASE_WITH_DEV_TAGS = "8a75aafb"
DAYS, WEEK = ["Sun", "Mon", "Tue", "Wed", "Thu", "Fri", "Sat"], 7 * 1440


@pytest.fixture(params=["helm", pytest.param("helm-4", marks=pytest.mark.long("packages"))])
def each_helm(request):
    return functools.partial(helm, program=run(TOOLS / "build-bin", request.param, timeout=2400).stdout.strip())


def helm(plane, *args, error="", program=TOOLS / "helm"):
    done = subprocess.run([program, *args], env=os.environ | {"KUBECONFIG": plane.kubeconfig, "ROOST_USE_KUBECONFIG": "1"},
                          text=True, capture_output=True, timeout=5 * PATIENCE)
    assert bool(done.returncode) == bool(error) and error in done.stderr, done.stderr
    return done.stdout


@pytest.mark.long("packages")
def test_one_command_installs_the_crds_and_a_cluster(tmp_path, each_helm):
    helm = each_helm
    newer = shutil.copytree(CHART, tmp_path / "roost")
    for crd in newer.rglob("roost.io_roostusers.yaml"):
        crd.write_text(crd.read_text().replace("jsonPath: .spec.cluster", "jsonPath: .spec.other"))
    values = "--set=cluster.enabled=true,cluster.backup.schedule=0 2 * * *,cluster.backup.repository.location=s3://b/x"
    with Plane() as plane:
        helm(plane, "install", "roost", CHART, values, error="Add --set crds.preinstall=true")
        helm(plane, "install", "roost", CHART, values, "--set=crds.preinstall=true")
        assert plane.there("src", "roost") and plane.there("roostscheduledbackup", "roost")
        assert plane.get("src", "roost")["spec"]["starRocksFeSpec"]["image"] == f"localhost/roost/engine:{VERSION}"
        plane.apply([{"apiVersion": "storage.k8s.io/v1", "kind": "StorageClass", "provisioner": "ebs.csi.aws.com",
                      "metadata": {"name": "roost-gp3-500", "annotations": {"meta.helm.sh/release-name": "first"}}}])
        helm(plane, "install", "second", CHART, "-f", CHART / "values-eks.yaml", error="For a further cluster")
        helm(plane, "upgrade", "roost", newer, "--reuse-values", error="the CRD roostusers.roost.io differs")
        plane.kubectl("apply", "--server-side", "--force-conflicts", "-f", "-", stdin=helm(plane, "show", "crds", newer))
        first = plane.get("src", "roost")
        helm(plane, "upgrade", "roost", newer, "--reuse-values", "--set=cluster.cn.maxReplicas=17")
        assert plane.get("src", "roost")["spec"]["starRocksCnSpec"]["roostAutoscaling"]["maxReplicas"] == 17
        helm(plane, "rollback", "roost", "1")
        restored = plane.get("src", "roost")
        assert (restored["metadata"]["uid"], restored["spec"]) == (first["metadata"]["uid"], first["spec"])
        helm(plane, "uninstall", "roost")
        assert not plane.get("src")["items"] and len(plane.get("crds")["items"]) == 9


@pytest.mark.long("packages")
def test_a_given_root_password_replaces_the_generated_one(plane, each_helm, tmp_path):
    def upgrade(**cluster):
        values = json.dumps({"name": "c", **cluster})
        each_helm(plane, "upgrade", "--install", "c", REPO / "charts/roost-cluster", "-n", namespace, "--reset-values",
                  f"--set-json=cluster={values}")

    def stored():
        data = plane.get("-n", namespace, "secret", "c-root-password").get("data", {})
        return [base64.b64decode(data.get(key, "")).decode() for key in ("password", "previous")]

    namespace = plane.new_namespace()
    upgrade()
    with operators(plane, namespace, tmp_path) as start:
        start()
        wait_until("the generated password", lambda: stored()[0])
    generated, odd = stored()[0], "a: 'b\" #\\ é\n"
    for given, want in ({"rootPassword": odd}, [odd, generated]), ({"rootPassword": odd}, [odd, generated]), \
            ({"rootPassword": "0123"}, ["0123", odd]), ({}, ["0123", ""]), ({"rootPassword": "last"}, ["last", "0123"]):
        upgrade(**given)
        assert stored() == want


@pytest.mark.long("packages")
def test_an_upgrade_updates_the_crds_and_keeps_a_named_engine_image(tmp_path):
    run("git", "-C", REPO, "archive", "-o", tmp_path / "old.tar", RELEASE_WITH_DEV_TAGS, "charts/roost")
    run("tar", "-C", tmp_path, "-xf", tmp_path / "old.tar")
    with Plane() as plane:
        helm(plane, "install", "roost", tmp_path / "charts/roost")
        plane.kubectl("wait", "--for=condition=Established", "crd", "--all")
        helm(plane, "upgrade", "roost", tmp_path / "charts/roost", "--set=cluster.enabled=true")
        before = plane.get("src", "roost")["spec"]
        for flags in ["--reuse-values"], ["--reset-values", "--set=cluster.enabled=true"]:
            helm(plane, "upgrade", "roost", CHART, *flags, "--set=image.engine=roost/engine:dev")
            assert plane.get("src", "roost")["spec"] == before
        assert "triggers" in str(plane.get("crd", "starrocksclusters.starrocks.com")["spec"])
        plane.kubectl("patch", "src", "roost", "--type=merge", "-p", '{"spec":{"starRocksFeSpec":{"image":"own"}}}')
        helm(plane, "upgrade", "roost", CHART, "--reuse-values", "--set=cluster.spec.starRocksFeSpec.image=own")
        assert plane.get("src", "roost")["spec"]["starRocksBeSpec"] == before["starRocksBeSpec"]


def template(*args, **values):
    return run(TOOLS / "helm", "template", "roost", CHART, "--kube-version=1.34.0", "--set=crds.install=false", *args, "-f", "-",
               stdin=json.dumps(values)).stdout


def eks(**values):
    docs = yaml.load_all(template("-f", CHART / "values-eks.yaml", **values), yaml.CSafeLoader)
    return {(doc["kind"], doc["metadata"]["name"]): doc.get("spec") for doc in docs if doc}


@pytest.mark.parametrize("flags", [[], ["--include-crds"], ["--include-crds", "--set=crds.preinstall=true"]])
def test_an_offline_rendering_has_each_crd_once(flags):
    """A pipeline that prunes would delete a missing one, and with it every cluster."""
    assert template("--set=crds.install=true,cluster.enabled=true", *flags).count("\nkind: CustomResourceDefinition\n") == 9


@pytest.mark.parametrize("registry", ["", "registry.example.com/team"])
def test_images_follow_the_release(registry):
    text = template(image={"registry": registry}, cluster={"enabled": True})
    assert set(re.findall(r"image: (\S+)", text)) == {f"{registry or 'localhost'}/roost/{n}:{VERSION}" for n in ("operator", "engine")}


def test_pods_and_pools_have_the_architecture_of_the_images():
    docs = eks(image={"architecture": "arm64"})
    selectors = [spec["template"]["spec"]["nodeSelector"] for (kind, _), spec in docs.items() if kind in ("Deployment", "Job")]
    assert selectors == [{"kubernetes.io/arch": "arm64"}] * 3 and "amd64" not in str(docs)


def test_two_clusters_share_no_object_and_no_pool():
    a = eks(cluster={"name": "a"})
    b = eks(cluster={"name": "b"}, operator={"enabled": False}, karpenter={"dedicated": True}, extraObjects=[])
    assert not a.keys() & b.keys()
    pools = {name: pool["template"] for (kind, name), pool in (a | b).items() if kind == "NodePool"}
    for cluster, role in itertools.product("ab", ("fe", "be", "cn")):
        pod = (a | b)["StarRocksCluster", cluster][f"starRocks{role.title()}Spec"]
        assert [name for name, node in pools.items() if pod["nodeSelector"].items() <= node["metadata"]["labels"].items()
                and all(taint in pod["tolerations"] for taint in node["spec"]["taints"])] == [f"{cluster}-{role}"]


def test_argo_cd_gets_no_public_image_and_keeps_the_storage_class_and_the_nodes():
    text = template("--api-versions=starrocks.com/v1", cluster={"enabled": True})
    assert set(re.findall(r"image: (\S*engine):", text)) == {"localhost/roost/engine"}
    docs = eks()
    be = docs["StarRocksCluster", "analytics"]["starRocksBeSpec"]
    assert be["storageVolumes"][0]["storageClassName"] == "roost-gp3-500" and ("StorageClass", "roost-gp3-500") in docs
    assert be["nodeSelector"] == {"roost.io/role": "be"}


def test_a_pool_takes_any_field():
    docs = eks(karpenter={"pools": {"cn": {
        "startupTaints": [{"key": "cilium", "value": True, "effect": "NoExecute"}], "budgets": [{"nodes": 2}], "nodePool": {"weight": 5},
        "nodeClass": {"tags": {"team": "finance"}, "userData": "a\nb\n", "subnetSelectorTerms": [{"id": "subnet-1"}]}}}})
    pool, node_class = docs["NodePool", "analytics-cn"], docs["EC2NodeClass", "analytics-cn"]
    assert {t["key"]: t.get("value") for t in pool["template"]["spec"]["startupTaints"]} == {"cilium": "true", "roost.io/starting": None}
    assert (pool["disruption"]["budgets"], pool["weight"]) == ([{"nodes": "2"}], 5)
    assert node_class["tags"] == {"roost.io/role": "cn", "team": "finance"}
    assert (node_class["userData"], node_class["subnetSelectorTerms"]) == ("a\nb\n", [{"id": "subnet-1"}])


@pytest.mark.parametrize("karpenter, device", [
    ({}, "/dev/xvda"), ({"amiAlias": "bottlerocket@v1.50.0"}, "/dev/xvdb"),
    ({"pools": {"cn": {"nodeClass": {"amiFamily": "Bottlerocket", "amiSelectorTerms": [{"id": "ami-1"}]}}}}, "/dev/xvdb"),
    ({"amiAlias": "bottlerocket@v1.50.0", "pools": {"cn": {"nodeClass": {"amiSelectorTerms": [{"alias": "al2023@v1"}]}}}}, "/dev/xvda")])
def test_the_volume_that_holds_pods_has_the_size_of_the_pool(karpenter, device):
    disks = eks(karpenter=karpenter)["EC2NodeClass", "analytics-cn"]["blockDeviceMappings"]
    assert [(d["deviceName"], d["ebs"]["volumeSize"]) for d in disks if d.get("rootVolume")] == [(device, "500Gi")]


def test_auto_mode_is_refused_with_the_reason():
    def pool_of(group):
        return {"pools": {"cn": {"nodePool": {"template": {"spec": {"nodeClassRef": {"group": group, "kind": "NodeClass"}}}}}}}

    auto = "--api-versions=eks.amazonaws.com/v1/NodeClass"
    for flags, karpenter in ([auto], {}), ([], pool_of("eks.amazonaws.com")):
        done = subprocess.run([TOOLS / "helm", "template", "roost", CHART, "--kube-version=1.34.0", "-f", CHART / "values-eks.yaml", *flags,
                               "-f", "-"], input=json.dumps({"karpenter": karpenter}), capture_output=True, text=True, check=False)
        assert done.returncode and "EKS Auto Mode" in done.stderr
    assert "kind: EC2NodeClass\n" in template("-f", CHART / "values-eks.yaml", auto, "--api-versions=karpenter.k8s.aws/v1")
    assert "kind: NodePool" not in template("-f", CHART / "values-eks.yaml", auto, karpenter={"pools": dict.fromkeys(("fe", "be", "cn"))})
    assert ("EC2NodeClass", "analytics-cn") not in eks(karpenter=pool_of("karpenter.kwok.sh"))


def test_the_reference_values_add_no_holidays_to_a_calendar():
    forecast = {"timeZone": "Europe/Berlin"}
    spec = eks(cluster={"cn": {"forecast": forecast}})["StarRocksCluster", "analytics"]
    assert spec["starRocksCnSpec"]["roostAutoscaling"]["forecast"] == forecast


@pytest.mark.parametrize("cluster, forecast", [
    ({}, {"timeZone": "UTC"}), ({"timeZone": "Asia/Tokyo"}, {}),
    ({"spec": {"starRocksFeSpec": {"feEnvVars": [{"name": "TZ", "value": "Asia/Tokyo"}]}}}, {})])
def test_the_reference_values_leave_the_forecast_in_the_zone_of_the_cluster(cluster, forecast):
    assert eks(cluster=cluster)["StarRocksCluster", "analytics"]["starRocksCnSpec"]["roostAutoscaling"]["forecast"] == forecast


def test_the_reference_values_show_a_calendar():
    text = (CHART / "values-eks.yaml").read_text()
    values = yaml.safe_load(re.sub(r"# (closes:|- \{.*WorkingDay)", r"\1", text))
    forecast = eks(**values)["StarRocksCluster", "analytics"]["starRocksCnSpec"]["roostAutoscaling"]["forecast"]
    assert forecast["timeZone"] and [close.get("months") for close in forecast["closes"]] == [None, [12]]


@pytest.mark.parametrize("days, start, length, zone, start_in_utc", [
    (["Sun"], "02:00", 240, "UTC", 120), ([], "08:09", 45, "+09:30", -81), (["Sat", "Wed"], "23:30", 90, "-08:00", 1890),
    (["Fri", "Sat", "Sun"], "00:00", 2000, "+14:00", -840), (["Mon"], "12:00", WEEK, "UTC", 720)])
def test_fe_and_be_nodes_drift_only_in_the_maintenance_window(days, start, length, zone, start_in_utc):
    def allowed_minutes(pool):
        allowed = set(range(WEEK))
        for budget in (b for b in docs["NodePool", pool]["disruption"]["budgets"] if b["nodes"] == "0"):
            minute, hour, day, hours, minutes = map(int, re.findall(r"\d+", f"{budget['schedule']} {budget['duration']}"))
            allowed -= {(day * 1440 + hour * 60 + minute + i) % WEEK for i in range(hours * 60 + minutes)}
        return allowed

    docs = eks(cluster={"spec": {"maintenanceWindow": {"days": days, "start": start, "durationMinutes": length, "timeZone": zone}}})
    window = {(DAYS.index(day) * 1440 + start_in_utc + i) % WEEK for day in days or DAYS for i in range(length)}
    assert allowed_minutes("analytics-fe") == allowed_minutes("analytics-be") == window
    assert len(allowed_minutes("analytics-cn")) == WEEK
