"""Each role's values, the lists of cluster.spec, and the mistakes that the chart rejects."""

import json

import pytest
import yaml
from conftest import REPO, TOOLS, run
from release_pods import RELEASE_0_4_7, extract

CHART = REPO / "charts/roost-cluster"
DEBUG = {"name": "ROOST_LOG", "value": "debug"}
CLOSE = {"firstWorkingDay": -1, "lastWorkingDay": 4, "from": "07:30", "replicas": 4}
S3 = {"name": "s3", "mountPath": "/etc/roost/s3"}


def template(values, *args, chart=CHART):
    return run(TOOLS / "helm", "template", "r", chart, "--kube-version=1.34.0", "--set=crds.install=false", *args, "-f", "-",
               stdin=json.dumps(values), check=False)


def objects(cluster, *args, chart=CHART):
    done = template({"cluster": cluster}, "--set=image.engine=e:1", *args, chart=chart)
    assert done.returncode == 0, done.stderr
    return [doc for doc in yaml.load_all(done.stdout, yaml.CSafeLoader) if doc]


def spec_of(cluster, *args, chart=CHART):
    return next(doc["spec"] for doc in objects(cluster, *args, chart=chart) if doc["kind"] == "StarRocksCluster")


def volume(name, path):
    return {"name": name, "mountPath": path, "storageSize": "1Gi"}


@pytest.mark.parametrize(("cluster", "words"), [
    ({"fe": {"resources": {"limits": {"memory": "512m"}}}}, "cluster.fe.resources.limits.memory cannot be 512m"),
    ({"cn": {"resources": {"requests": {"memory": 512}}}}, "cluster.cn.resources.requests.memory cannot be 512."),
    ({"be": {"resources": {"limits": {"memroy": "1Gi"}}}}, "cluster.be.resources.limits.memroy is not a resource"),
    ({"spec": {"starRocksBeSpec": {"limits": {"memory": "4GB"}}}}, "cluster.spec.starRocksBeSpec.limits.memory cannot be 4GB"),
    ({"be": {"storage": "512m"}}, "cluster.be.storage cannot be 512m"),
    ({"cn": {"storageVolumes": [{"name": "v", "mountPath": "/v", "storageSize": 20}]}},
     "cluster.cn.storageVolumes[0].storageSize cannot be 20."),
    ({"fe": {"storageVolumes": [volume("fe-meta", "/log")]}}, "cluster.fe.storageVolumes: fe-meta is the name of the data volume"),
    ({"spec": {"hibernat": True}}, "'hibernat' not allowed"),
    ({"spec": {"starRocksCnSpec": {"roostAutoscaling": {"keda": {"enable": False}}}}}, "'enable' not allowed"),
    ({"spec": {"starRocksBeSpec": {"tolerations": [{"efect": "NoSchedule"}]}}}, "'efect' not allowed"),
    ({"fe": {"env": [{"name": "A", "vaule": "b"}]}}, "'vaule' not allowed"),
    ({"cn": {"forecast": {"closes": [CLOSE]}}}, "cluster.cn.forecast.closes[0].replicas is 4, but cluster.cn.maxReplicas allows only 3"),
    ({"cn": {"maxReplicas": 9, "forecast": {"closes": [CLOSE]}}, "spec": {"starRocksCnSpec": {"roostAutoscaling": {"maxReplicas": 2}}}},
     "cluster.spec.starRocksCnSpec.roostAutoscaling.maxReplicas allows only 2")])
def test_a_mistake_is_rejected_by_name(cluster, words):
    done = template({"cluster": cluster})
    assert done.returncode and words in done.stderr, done.stderr


def test_the_operator_has_the_same_check_of_memory():
    done = template({"operator": {"resources": {"limits": {"memory": "128m"}}}}, chart=REPO / "charts/roost")
    assert done.returncode and "operator.resources.limits.memory cannot be 128m" in done.stderr


def test_valid_sizes_and_a_close_at_the_maximum_are_accepted():
    resources = {"requests": {"cpu": "500m", "memory": 2000000000, "ephemeral-storage": "1.5G"}, "limits": {"memory": "4Gi", "a.io/gpu": 1}}
    assert spec_of({"cn": {"resources": resources, "maxReplicas": 4, "forecast": {"closes": [CLOSE]}}})


def test_the_form_in_which_kubernetes_prints_a_fractional_size_is_accepted():
    assert spec_of({"be": {"resources": {"limits": {"memory": "1288490188800m"}}}})  # 1.2Gi


def test_the_operator_takes_an_affinity_that_the_cluster_does_not():
    term = {"topologyKey": "zone", "labelSelector": {}, "matchLabelKeys": ["pod-template-hash"]}
    affinity = {"podAntiAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": [term]}}
    done = template({"operator": {"affinity": affinity}}, chart=REPO / "charts/roost")
    assert "pod-template-hash" in done.stdout, done.stderr


@pytest.mark.parametrize("role", ["fe", "be", "cn"])
def test_each_role_has_its_own_pod_settings(role):
    same = {"secrets": [{"name": "s", "mountPath": "/s"}], "configMaps": [{"name": "m", "mountPath": "/m"}], "nodeSelector": {"pool": "a"},
            "tolerations": [{"key": "pool", "operator": "Exists"}], "affinity": {"podAntiAffinity": {}}}
    spread = {"topologyKey": "zone", "maxSkew": 1, "whenUnsatisfiable": "DoNotSchedule"}
    plain = spec_of({})
    spec = spec_of({role: same | {"env": [{"name": "N", "value": 5}], "topologySpreadConstraints": [spread],
                                  "storageVolumes": [volume("more", "/more")]}})
    field = f"starRocks{role.title()}Spec"
    before, after = plain.pop(field), spec.pop(field)
    peers = {"matchLabels": {"app.starrocks.ownerreference/name": f"roost-{role}"}}
    assert spec == plain
    assert after == before | same | {f"{role}EnvVars": [{"name": "N", "value": "5"}],
                                     "topologySpreadConstraints": [spread | {"labelSelector": peers}],
                                     "storageVolumes": [volume("more", "/more"), *before.get("storageVolumes", [])]}


def test_lists_of_the_spec_are_merged():
    own = {"feEnvVars": [DEBUG], "secrets": [{"name": "ca", "mountPath": "/ca"}],
           "storageVolumes": [volume("fe-log", "/opt/starrocks/fe/log")], "tolerations": None, "configMaps": []}
    values = {"env": [{"name": "ROOST_LOG", "value": "info"}, {"name": "A", "value": "b"}], "tolerations": [{"key": "a"}],
              "configMaps": [{"name": "m", "mountPath": "/m"}]}
    fe = spec_of({"timeZone": "Asia/Tokyo", "objectStorage": {"credentialsSecret": "s3"}, "fe": values,
                  "spec": {"starRocksFeSpec": own}})["starRocksFeSpec"]
    assert fe["feEnvVars"] == [DEBUG, {"name": "A", "value": "b"}, {"name": "TZ", "value": "Asia/Tokyo"}]
    assert fe["secrets"] == [*own["secrets"], S3] and [v["name"] for v in fe["storageVolumes"]] == ["fe-log", "fe-meta"]
    assert "tolerations" not in fe and fe["configMaps"] == []


@pytest.mark.parametrize(("conf", "path", "kept"), [
    ("", "/opt/starrocks/be/storage/", False), ("", "/opt/starrocks/be", True), ("", "/opt/starrocks/be/stor", True),
    ("storage_root_path = /data", "/data", False), ("# storage_root_path = /data", "/data", True),
    ("storage_root_path = /opt/starrocks/be/storage0", "/opt/starrocks/be/storage0", False),
    ("storage_root_path = ${STARROCKS_HOME}/storage;/data\nmem_limit = 1G", "/data", True),
    ("storage_root_path = ${STARROCKS_ROOT}/be/storage", "/log", True),
    ("storage_root_path = ${DATA}", "/log", True), ("storage_root_path =\nmem_limit = 1G", "/log", True),
    ("meta_dir = /meta", "/log", True), ("storage_root_path = ${STARROCKS_HOME}/disk", "/opt/starrocks/be/disk", False),
    ("storage_root_path = /opt//starrocks/be/./storage", "/log", True),
    ("storage_root_path = ${STARROCKS_HOME}/../be/storage", "/log", True),
    ("storage_root_path = $STARROCKS_HOME/storage", "/log", True), ("storage_root_path = /data", "/log", True),
    ("storage_root_path = /data/a,medium:ssd; /data/b;", "/data/", False),
    ("storage_root_path = /data; /opt/starrocks/be/storage\n", "/data", True)])
def test_the_generated_volume_stays_while_it_holds_data(conf, path, kept):
    be = spec_of({"be": {"conf": conf, "storageVolumes": [volume("mine", path)]}})["starRocksBeSpec"]
    assert [v["name"] for v in be["storageVolumes"]] == ["mine", "be-data"][:1 + kept]


def test_a_roles_volumes_have_the_clusters_storage_class():
    volumes = [volume("data", "/opt/starrocks/be/storage"), volume("log", "/log") | {"storageClassName": "slow"},
               {"name": "host", "mountPath": "/host", "hostPath": {"path": "/mnt"}}]
    be = spec_of({"storageClassName": "encrypted", "be": {"storageVolumes": volumes}})["starRocksBeSpec"]
    assert [v.get("storageClassName") for v in be["storageVolumes"]] == ["encrypted", "slow", None]


@pytest.mark.parametrize("conf", ["", "storage_root_path = /log"])
def test_a_further_volume_keeps_the_generated_one_with_an_own_config_map(conf):
    own = {"starRocksBeSpec": {"configMapInfo": {"configMapName": "mine"}}}
    be = spec_of({"be": {"conf": conf, "storageVolumes": [volume("log", "/log")]}, "spec": own})["starRocksBeSpec"]
    assert [v["name"] for v in be["storageVolumes"]] == ["log", "be-data"]


@pytest.fixture(scope="module")
def released(tmp_path_factory):
    if run("git", "-C", REPO, "cat-file", "-e", RELEASE_0_4_7, check=False).returncode:
        pytest.skip(f"this checkout lacks commit {RELEASE_0_4_7}")
    return extract("charts/roost-cluster", tmp_path_factory.mktemp("release"))


@pytest.mark.parametrize("cluster", [
    {}, {"timeZone": "Asia/Tokyo", "spec": {"workerRegistration": "Token"}},
    {"spec": {"starRocksFeSpec": {"feEnvVars": [DEBUG]}, "starRocksCnSpec": {"cnEnvVars": [DEBUG]}}},
    {"timeZone": "UTC", "spec": {"starRocksFeSpec": {"feEnvVars": [DEBUG, {"name": "TZ", "value": "UTC"}]}}},
    {"objectStorage": {"credentialsSecret": "s3"}, "spec": {"starRocksFeSpec": {"secrets": [{"name": "ca", "mountPath": "/ca"}, S3]}}},
    {"objectStorage": {"credentialsSecret": "s3"}, "spec": {"starRocksFeSpec": {"secrets": [S3 | {"mountPath": "/etc/roost/s3/"}]}}},
    {"spec": {"starRocksBeSpec": {"storageVolumes": [volume("parent", "/opt/starrocks/be")]}}},
    {"spec": {"starRocksBeSpec": {"storageVolumes": [volume("a", "/a")], "configMapInfo": {"configMapName": "mine"}}}},
    {"storageClassName": "fast", "spec": {"starRocksBeSpec": {"storageVolumes": [volume("be-data", "/opt/starrocks/be/storage")]}}},
    {"be": {"conf": "storage_root_path = /a;/b"}, "spec": {"starRocksBeSpec": {"storageVolumes": [volume("a", "/a"), volume("b", "/b")]}}}])
def test_values_of_the_previous_release_give_the_same_cluster(released, cluster):
    assert spec_of(cluster) == spec_of(cluster, chart=released)


def test_no_pod_has_a_fixed_id_on_openshift():
    cluster = {"enabled": True, "cn": {"spareNodes": 1, "resources": {"requests": {"cpu": 1}}}}
    docs = objects(cluster, "--api-versions=security.openshift.io/v1", chart=REPO / "charts/roost")
    pods = [doc["spec"]["template"]["spec"] for doc in docs if doc["kind"] in ("Deployment", "Job")]
    assert len(pods) == 4 and all(pod["securityContext"]["runAsNonRoot"] for pod in pods)
    assert not [field for field in ("runAsUser", "runAsGroup", "fsGroup") if field in str(pods)]
