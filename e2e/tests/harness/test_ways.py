"""make run chooses how pods run, and refuses what cannot work, before it builds anything."""

import os
import sys

import pytest
from conftest import REPO, TOOLS, run
from plane_fixture import Plane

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


@pytest.mark.long("packages")
def test_a_cluster_without_keda_is_refused():
    with Plane() as plane:
        assert "the cluster has no KEDA" in refusal("ROOST_USE_KUBECONFIG=1", f"KUBECONFIG={plane.kubeconfig}")
