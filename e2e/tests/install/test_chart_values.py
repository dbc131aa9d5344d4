"""The chart's values: what is refused and by which name, what becomes text, and that rendering twice gives the same."""

import base64
import functools
import json
import pathlib
import shutil

import pytest
import yaml
from conftest import REPO, TOOLS, run
from engine_fixture import Engine

CHART = REPO / "charts/roost"


def helm(*args, chart=CHART, stdin=None):
    return run(TOOLS / "helm", "template", "roost", chart, "--namespace", "roost-system", "--kube-version", "1.34.4", *args,
               check=False, stdin=stdin)


def rendered(*args, crds=False, **more):
    """Without the CRDs, which take longer than all the rest."""
    done = helm(*args, f"--set=crds.install={str(crds).lower()}", **more)
    assert done.returncode == 0, done.stderr
    return [doc for doc in yaml.load_all(done.stdout, yaml.CSafeLoader) if doc]


def one(docs, kind, end):
    found = [d for d in docs if d["kind"] == kind and d["metadata"]["name"].endswith(end)]
    assert len(found) == 1, f"{kind} …{end}: {len(found)} rendered"
    return found[0]


@pytest.mark.parametrize("value, words", [
    ("operator.replica=2", "at '/operator': additional properties 'replica' not allowed"),
    ("scalers.enabled=false", "additional properties 'scalers' not allowed"),
    ("cluster.be.storag=1Gi", "at '/cluster/be': additional properties 'storag' not allowed"),
    ("cluster.rootPassword=0815", None),
    ("cluster.rootPassword=815", "/cluster/rootPassword"),
    ("cluster.name=Roost", "/cluster/name"),
    ("operator.replicas=many", "/operator/replicas"),
])
def test_a_wrong_value_is_refused_by_name(value, words):
    done = helm("--set", value, "--set", "crds.install=false")
    assert (done.returncode == 0) == (words is None) and (words or "") in done.stderr, done.stderr


def test_what_worked_is_taken():
    """Of earlier values.yaml files and of --set in its looser forms."""
    args = [f"--set={v}" for v in (
        "operator.leaderElect=yes", "networkPolicy.enabled=1", "operator.resources=null", "operator.affinity=null", "watchNamespaces={a,b}",
        "cluster.be.storage=1000000000", "cluster.cn.maxReplicas=9", "image.pullSecrets[0].name=registry", "image.pullPolicy=Always",
        "operator.tolerations[0].key=a", "operator.watchNodes=karpenter.sh/nodepool", "global.anything=1")]
    assert rendered(*args, "--set-string=operator.replicas=2,operator.volumeNameWithHash=false,scaler.enabled=true")


def test_what_kubernetes_takes_as_text_is_text():
    values = json.dumps({
        "podAnnotations": {"built": 1700000000, "yes": True, "half": 0.5, "word": "w", "hash": "12e3"},
        "operator": {"nodeSelector": {"pool": 7}, "tolerations": [{"key": "spot", "value": True}], "env": [{"name": "A", "value": 5}]},
        "scaler": {"nodeSelector": {"pool": 7}, "tolerations": [{"key": "spot", "value": True}]}})
    docs = rendered("-f", "-", stdin=values)
    for program in "roost-operator", "roost-scaler":
        template = one(docs, "Deployment", program)["spec"]["template"]
        assert template["metadata"]["annotations"] == {"built": "1700000000", "yes": "true", "half": "0.5", "word": "w", "hash": "12e3"}
        assert template["spec"]["nodeSelector"] == {"pool": "7"}
        assert template["spec"]["tolerations"] == [{"key": "spot", "value": "true"}]
    env = one(docs, "Deployment", "roost-operator")["spec"]["template"]["spec"]["containers"][0]["env"]
    assert {"name": "A", "value": "5"} in env


def test_rendering_twice_gives_the_same():
    """As Argo CD does it, which sees no cluster: nothing random, and no Secret's value that a sync would write."""
    first, second = (rendered("--set", "cluster.enabled=true") for _ in range(2))
    assert first == second
    for secret in (d for d in first if d["kind"] == "Secret"):
        assert "data" not in secret and "stringData" not in secret


def test_a_job_that_says_something_else_has_another_name():
    """A Job cannot be changed: an upgrade that tried would fail, and each later one."""
    def jobs(*args):
        cluster = "cluster.enabled=true,cluster.users[0].name=ann,cluster.users[0].secret=a"
        return {d["metadata"]["name"]: d["spec"] for d in rendered("--set", cluster, *args) if d["kind"] == "Job"}

    seen = jobs()
    assert len(seen) == 1
    for value in ("image.engine=r/e:2", "image.operator=r/o:2", "image.pullPolicy=Always", "cluster.name=other",
                  "image.pullSecrets[0].name=registry", "operator.nodeSelector.pool=7", "cluster.rootPassword=x"):
        for name, spec in jobs("--set", value).items():
            assert seen.setdefault(name, spec) == spec, f"{value} changes {name}"


@pytest.mark.long("packages")
@pytest.mark.parametrize("password", [
    "it's\\7 \"a\" $PATH #2;%d", "'", "\\", "\\'", "a\\\\'' -- ", "`id` $(id)", "0815", "%s%n", "zwei\nZeilen", "Paßwort ☃", "x" * 200])
def test_any_text_is_a_password(monkeypatch, password):
    values = json.dumps({"cluster": {"enabled": True, "rootPassword": password}})
    docs = rendered("-f", "-", stdin=values)
    assert base64.b64decode(one(docs, "Secret", "-root-password")["data"]["password"]).decode() == password
    assert one(docs, "StarRocksCluster", "roost")["spec"]["rootPasswordSecret"] == {"name": "roost-root-password"}
    monkeypatch.setenv("ROOST_INITIAL_ROOT_PASSWORD", password)
    fe = Engine(be=0)
    fe.connect = functools.partial(fe.connect, password=password.encode())
    with fe:
        assert fe.sql("SELECT 1") == ((1,),)


def test_values_reach_the_whole_spec():
    values = {"image": {"pullSecrets": [{"name": "mine"}]}, "cluster": {
        "enabled": True, "rootPasswordSecret": "own", "serviceAccount": {"name": "s3"}, "be": {"enabled": False},
        "fe": {"resources": {"requests": {"cpu": 0.5}}}, "timeZone": "Asia/Tokyo",
        "spec": {"hibernate": True, "starRocksCnSpec": {"roostAutoscaling": None, "replicas": 0, "runAsNonRoot": False}}}}
    docs = rendered("-f", "-", stdin=json.dumps(values))
    spec = one(docs, "StarRocksCluster", "roost")["spec"]
    fe, cn = spec.pop("starRocksFeSpec"), spec.pop("starRocksCnSpec")
    assert spec == {"hibernate": True, "rootPasswordSecret": {"name": "own"}} and "roost-root-password" not in str(docs)
    assert all((role["imagePullSecrets"], role["serviceAccount"]) == ([{"name": "mine"}], "s3") for role in (fe, cn))
    assert {"name": "TZ", "value": "Asia/Tokyo"} in fe["feEnvVars"]
    assert fe["requests"] == {"cpu": "0.5"} and (cn["replicas"], cn["runAsNonRoot"]) == (0, False) and "roostAutoscaling" not in cn


def test_the_cluster_chart_leaves_the_password_and_the_users_to_the_operator():
    users = [{"name": "ann", "secret": "a", "key": "k", "hosts": "127.%", "grants": ["SELECT ON `it's`.*\n", "db_admin"]},
             {"name": "bo", "secret": "b"}]
    docs = rendered("-f", "-", stdin=json.dumps({"cluster": {"users": users}}), chart=REPO / "charts/roost-cluster")
    assert not {"Job", "Role", "ServiceAccount"} & {doc["kind"] for doc in docs}
    assert json.loads(one(docs, "StarRocksCluster", "roost")["metadata"]["annotations"]["roost.io/users"]) == [
        {"name": "ann", "host": "127.%", "passwordSecret": {"name": "a", "key": "k"}, "grants": ["SELECT ON `it's`.*", "db_admin"]},
        {"name": "bo", "host": "%", "passwordSecret": {"name": "b", "key": "password"}, "grants": []}]


def test_the_operator_has_no_right_for_what_is_turned_off():
    def resources(*off):
        docs = rendered(*(f"--set={name}=false" for name in off))
        return {(resource, verb) for doc in docs if doc["metadata"]["name"].startswith("roost-operator") for rule in doc.get("rules", [])
                for resource in rule["resources"] for verb in rule["verbs"] if resource.startswith(("roost", "role", "leases"))}

    assert not resources("operator.backups", "operator.backendPools", "operator.sqlObjects", "operator.leaderElect", "scaler.enabled")
    assert {verb for resource, verb in resources("operator.backups") if "backup" in resource or "restore" in resource} == {"list", "watch"}
    assert ("roostusers", "list") in resources() - resources("operator.sqlObjects")


@pytest.mark.long("packages")
def test_the_packaged_chart_is_the_same(tmp_path):
    run(TOOLS / "helm", "package", CHART, "--destination", tmp_path)
    package, = pathlib.Path(tmp_path).glob("roost-*.tgz")
    assert rendered(crds=True, chart=package) == rendered(crds=True)


def test_the_charts_are_complete_without_links(tmp_path):
    """Flux drops symbolic links."""
    assert not [path for path in (REPO / "charts").rglob("*") if path.is_symlink()]
    run(REPO / "e2e/tools/charts", "--check")
    shutil.copytree(CHART, tmp_path / "roost", ignore=shutil.ignore_patterns("files"))
    assert "has no files/crds" in helm(chart=tmp_path / "roost").stderr


def test_cluster_releases_share_no_object():
    def objects(*args, **options):
        docs = rendered("--set=cluster.tls.enabled=true", *args, **options)
        return {(d["kind"], d["metadata"]["name"]) for d in docs}

    first = objects("--set=cluster.enabled=true")
    second = objects("--set=cluster.name=second", chart=REPO / "charts/roost-cluster")
    assert second == objects("--set=cluster.name=second,cluster.enabled=true,operator.enabled=false,monitoring.enabled=true")
    assert ("StarRocksCluster", "second") in second
    assert not first & second and not second & objects("--set=cluster.name=third", chart=REPO / "charts/roost-cluster")


@pytest.mark.parametrize("program", ["roost-operator", "roost-scaler"])
def test_replicas_are_spread_and_have_a_budget(program):
    docs = rendered()
    spec = one(docs, "Deployment", program)["spec"]
    budget = one(docs, "PodDisruptionBudget", program)["spec"]
    assert (budget["selector"], budget["maxUnavailable"]) == (spec["selector"], 1)
    assert {c["topologyKey"]: c["labelSelector"] for c in spec["template"]["spec"]["topologySpreadConstraints"]} == dict.fromkeys(
        ("kubernetes.io/hostname", "topology.kubernetes.io/zone"), spec["selector"])


def test_the_scaler_gets_its_rights_from_the_operator():
    docs = rendered("--set=scaler.scaleDeployments=true,scaler.secretNames={a}")
    assert [rule["apiGroups"] for rule in one(docs, "ClusterRole", "roost-scaler")["rules"]] == [["starrocks.com"]]
    assert "rolebindings" in str(one(docs, "ClusterRole", "roost-operator"))
    assert "rolebindings" not in str(one(rendered("--set=scaler.enabled=false"), "ClusterRole", "roost-operator"))


def test_directory_secrets_are_mounted_where_the_fe_reads_them():
    directory = {"integrations": [{"name": "corp", "secret": "a"}, {"name": "sso", "secret": "b"}],
                 "groupProviders": [{"name": "teams", "secret": "c"}]}
    values = {"cluster": {"enabled": True, "directory": directory, "objectStorage": {"credentialsSecret": "s3"}}}
    docs = rendered("-f", "-", stdin=yaml.safe_dump(values))
    conf = dict(line.split(" = ") for line in one(docs, "ConfigMap", "fe-conf")["data"]["fe.conf"].strip().splitlines())
    root, mounts = conf["roost_security_dir"], one(docs, "StarRocksCluster", "")["spec"]["starRocksFeSpec"]["secrets"]
    assert conf["authentication_chain"] == "native,corp,sso"
    assert {m["name"]: m["mountPath"] for m in mounts} == {"s3": "/etc/roost/s3", "a": f"{root}/integrations/corp",
                                                           "b": f"{root}/integrations/sso", "c": f"{root}/group-providers/teams"}


def test_the_settings_for_work_are_optional_and_can_be_zero():
    for given in {}, {"targetUtilization": 60, "maxReplicasWithoutQueue": 0}:
        docs = rendered("-f", "-", stdin=json.dumps({"cluster": {"enabled": True, "cn": given}}))
        scaling = one(docs, "StarRocksCluster", "roost")["spec"]["starRocksCnSpec"]["roostAutoscaling"]
        assert scaling == {"minReplicas": 1, "maxReplicas": 3, "scaleInWindowSeconds": 300, **given}
