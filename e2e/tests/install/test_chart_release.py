"""Releases of the chart on an API server: what upgrades and rollbacks change, and what they leave alone."""

import base64
import os
import shutil
import subprocess

import pytest
from conftest import PATIENCE, REPO, TOOLS, wait_until
from operator_fixture import operators

pytestmark = pytest.mark.long("packages")
CHART = REPO / "charts/roost"
SECRETS = {"roost-scaler-token": "token", "roost-root-password": "password"}
# As charts before this one did: a value made by the template, which is then part of the release.
OLDER = """
{{- range $name, $key := dict "roost-scaler-token" "token" "roost-root-password" "password" }}
---
apiVersion: v1
kind: Secret
metadata: {name: {{ $name }}}
data: {{ dict $key ("older" | b64enc) | toJson }}
{{- end }}
"""


class Release:
    def __init__(self, plane, namespace):
        self.plane, self.namespace = plane, namespace
        self.env = os.environ | {"KUBECONFIG": plane.kubeconfig, "ROOST_USE_KUBECONFIG": "1"}

    def helm(self, *args):
        done = subprocess.run([TOOLS / "helm", "--namespace", self.namespace, *map(str, args)], env=self.env, text=True,
                              capture_output=True, timeout=PATIENCE)
        assert done.returncode == 0, done.stderr
        return done.stdout

    def install(self, chart=CHART, tag="one"):
        """Or an upgrade."""
        self.helm("upgrade", "--install", "roost", chart, "--set", "crds.install=false,cluster.enabled=true",
                  "--set", f"watchNamespaces={{{self.namespace}}},image.engine=roost/engine:{tag}")

    def values(self):
        return {name: base64.b64decode(self.plane.get("-n", self.namespace, "secret", name).get("data", {}).get(key, "")).decode()
                for name, key in SECRETS.items()}

    def job(self):
        """What the chart's Job does, since nothing runs pods here."""
        job, = (j for j in self.plane.get("-n", self.namespace, "jobs")["items"] if j["metadata"]["name"].endswith("-secrets"))
        container = job["spec"]["template"]["spec"]["containers"][0]
        assert container["command"] == ["/usr/bin/roost-scaler", "secrets"]
        return subprocess.Popen([REPO / "build/roost-scaler", "secrets", *container["args"]], env=self.env, text=True,
                                stderr=subprocess.PIPE)


@pytest.fixture
def release(plane, plane_namespace):
    return Release(plane, plane_namespace)


def test_an_upgrade_changes_what_it_says(release, tmp_path):
    release.install()
    with operators(release.plane, release.namespace, tmp_path) as start:
        start()
        wait_until("the operator generates root's password", lambda: release.values()["roost-root-password"])
    # Two at once, as after a Job's pod was lost: one value.
    for job in [release.job() for _ in range(2)]:
        told = job.communicate(timeout=PATIENCE)[1]
        assert job.returncode == 0, told
    made = release.values()
    assert all(len(v) >= 32 for v in made.values()) and len(set(made.values())) == 2
    assert not any(v in told for v in made.values())
    release.install(tag="two")
    image = release.plane.get("-n", release.namespace, "src", "roost")["spec"]["starRocksFeSpec"]["image"]
    assert image == "roost/engine:two"
    assert release.values() == made
    release.helm("rollback", "roost", "1")
    assert release.values() == made
    # The cluster's volumes stay as well, and this is what opens them.
    release.helm("uninstall", "roost")
    left = {s["metadata"]["name"] for s in release.plane.get("-n", release.namespace, "secrets")["items"]}
    assert "roost-root-password" in left and "roost-scaler-token" not in left
    release.install()
    assert release.values()["roost-root-password"] == made["roost-root-password"]


def test_values_of_an_earlier_chart_stay(release, tmp_path):
    older = tmp_path / "roost"
    shutil.copytree(CHART, older)
    (older / "templates/secrets.yaml").write_text(OLDER)
    release.install(older)
    for tag in "one", "two":
        release.install(tag=tag)
        assert set(release.values().values()) == {"older"}
    release.helm("rollback", "roost", "1")
    assert set(release.values().values()) == {"older"}


def test_an_upgrade_cannot_rename_the_cluster(release):
    chart = REPO / "charts/roost-cluster"
    for name in "books", "other":
        release.helm("install", name, chart, f"--set=cluster.name={name}")
    for values in ["--set=cluster.name=ledger"], ["--reset-values"]:
        with pytest.raises(AssertionError, match="cluster.name cannot change from books to"):
            release.helm("upgrade", "books", chart, *values)
    release.helm("upgrade", "books", chart, "--set=cluster.name=books,cluster.fe.replicas=3")
    assert release.plane.get("-n", release.namespace, "src", "books")["spec"]["starRocksFeSpec"]["replicas"] == 3


def test_a_secret_that_cannot_be_had(release):
    """Refused at once, and without the value that was to be written."""
    for which, words in ((f"{release.namespace}/x", "is not NAMESPACE/NAME/KEY"), ("//", "is not NAMESPACE/NAME/KEY")):
        done = subprocess.run([REPO / "build/roost-scaler", "secrets", which], env=release.env, text=True, capture_output=True,
                              timeout=PATIENCE)
        assert done.returncode == 1 and words in done.stderr


def test_a_second_release_leaves_the_operator_to_the_first(release):
    def install(name):
        release.helm("upgrade", "--install", name, CHART, "--set", f"crds.install=false,cluster.enabled=true,cluster.name={name}")
        return "kind: Deployment" in release.helm("get", "manifest", name)

    if release.plane.kubectl("get", "clusterrole", "roost-operator", "--ignore-not-found"):
        pytest.skip("another test owns the chart's cluster roles")
    try:
        assert [install(name) for name in ("first", "second", "first")] == [True, False, True]
    finally:
        release.helm("uninstall", "first", "--ignore-not-found")
    assert not install("second")
