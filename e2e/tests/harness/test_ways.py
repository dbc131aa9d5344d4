"""make run chooses how pods run, and refuses what cannot work, before it builds anything."""

import os
import sys

import pytest
from conftest import REPO, TOOLS, run
from plane_fixture import BIN, Plane

# Root in an unprivileged container lacks this capability.
UNPRIVILEGED = [] if os.geteuid() else ["setpriv", "--bounding-set=-sys_admin", "--inh-caps=-sys_admin"]


def unprivileged(*argv):
    return run(*UNPRIVILEGED, "env", "ROOST_PODS=", "ROOST_USE_KUBECONFIG=", *argv, check=False)


def refusal(*settings):
    done = unprivileged(*settings, REPO / "e2e/tools/run")
    assert done.returncode == 1
    assert "] programs" not in done.stdout
    return done.stderr


def test_without_containers_pods_are_processes():
    done = unprivileged(TOOLS / "way")
    assert done.stdout == "processes\n"
    assert "Containers cannot run here: " in done.stderr


@pytest.mark.parametrize(("settings", "reason"), [
    ("ROOST_PODS=containers", "containers cannot run here"),
    ("ROOST_PODS=docker", "use containers or processes"),
    ("NODES=3", "NODES needs"),
    ("ROOST_PODS=processes TMPDIR=/tmp/a:b", "set TMPDIR"),
    ("ROOST_REGISTRY=registry.example", "needs ROOST_USE_KUBECONFIG"),
    ("ROOST_USE_KUBECONFIG=1 KUBECONFIG=", "also needs KUBECONFIG"),
])
def test_refusals(settings, reason):
    assert reason in refusal(*settings.split())


@pytest.mark.parametrize(("ci", "totals"), [("", "0 failed, 1 skipped"), ("true", "1 failed, 0 skipped")])
def test_make_test_names_what_it_left_out(tmp_path, ci, totals):
    script = ("import pathlib, runpy, sys; e2e = runpy.run_path(sys.argv[1])['e2e']; runner = e2e.__globals__;"
              "runner['LOGS'] = pathlib.Path(sys.argv[2]); e2e(); runner['summarize'](0)")
    done = unprivileged(f"CI={ci}", f"PYTHONPATH={REPO}/e2e/tools", sys.executable, "-c", script, REPO / "e2e/tools/test", tmp_path)
    assert "left out: the images, and the tests that need a kubelet" in done.stdout
    assert done.stdout.endswith(f"{totals}\n")


def test_the_users_cluster_stays_the_one_that_the_plan_named(tmp_path):
    run(TOOLS / "build-bin", "kubectl", timeout=3600)
    config, kubectl = tmp_path / "config", tmp_path / "kubectl"
    config.write_text("current-context: trial\ncontexts: [{name: trial, context: {}}, {name: production, context: {}}]\n")
    # Instead of its first request, it switches the user's context, and records its own.
    kubectl.write_text(f"""#!/bin/sh
        case " $* " in *" config "*) exec '{BIN}/kubectl' "$@" ;; esac
        sed -i '1s/trial/production/' {config}
        '{BIN}/kubectl' config current-context >{tmp_path}/used
        exit 1""")
    kubectl.chmod(0o755)
    assert "does not answer" in refusal("ROOST_USE_KUBECONFIG=1", f"KUBECONFIG={config}", f"PATH={tmp_path}:{os.environ['PATH']}")
    assert (tmp_path / "used").read_text() == "trial\n"


def test_helm_uses_the_cluster_of_kubectl():
    settings = "ROOST_USE_KUBECONFIG=1", "KUBECONFIG=/dev/null", "HELM_KUBECONTEXT=production"
    assert run("env", *settings, TOOLS / "helm", "env", "HELM_KUBECONTEXT", timeout=3600).stdout == "\n"


@pytest.mark.long("packages")
def test_a_cluster_without_keda_or_with_other_workloads_is_refused(monkeypatch):
    def reason():
        return refusal("ROOST_USE_KUBECONFIG=1", f"KUBECONFIG={plane.kubeconfig}")

    def add_cluster(namespace, name):
        plane.kubectl("create", "namespace", namespace)
        plane.apply([{"apiVersion": "starrocks.com/v1", "kind": "StarRocksCluster", "metadata": {"name": name}, "spec": {}}], namespace)

    monkeypatch.setenv("HTTPS_PROXY", "http://127.0.0.1:1")
    with Plane() as plane:
        assert "the cluster has no KEDA" in reason()
        plane.crds()
        assert "the cluster has the CRD" in reason()
        plane.kubectl("annotate", "crd", "--all", "meta.helm.sh/release-name=roost", "meta.helm.sh/release-namespace=roost-system")
        add_cluster("roost-quickstart", "quickstart")
        add_cluster("roost-system", "ledger")
        assert "the cluster has the StarRocksCluster roost-system/ledger" in reason()
        plane.kubectl("-n", "roost-system", "delete", "starrockscluster", "ledger")
        plane.kubectl("-n", "roost-system", "create", "deployment", "roost-operator", "--image=operator")
        assert "the cluster has the Deployment" in reason()
        plane.kubectl("-n", "roost-system", "patch", "deployment", "roost-operator",
                      "-p", '{"spec": {"template": {"metadata": {"annotations": {"roost.io/image": "1"}}}}}')
        assert "the cluster has no KEDA" in reason()
