"""Files out of pinned Go modules: the CRDs of KEDA, Karpenter and others, so that a real API server judges our manifests.
As a program it fetches them, for tests that run without a network; --all adds those of the group `packages`."""

import functools
import json
import os
import pathlib
import subprocess
import sys
import tempfile

import yaml

from conftest import REPO

GO = REPO / "e2e/tools/go"
KEDA = "github.com/kedacore/keda/v2@v2.21.0"
OLDEST_KEDA = "github.com/kedacore/keda/v2@v2.14.1"
KWOK = "sigs.k8s.io/kwok@v0.8.0"
KARPENTER = "sigs.k8s.io/karpenter@v1.14.1"
KARPENTER_AWS = "github.com/aws/karpenter-provider-aws@v1.14.1"
PROMETHEUS_OPERATOR = "github.com/prometheus-operator/prometheus-operator@v0.85.0"
# The CRD is generated from helm-controller's types, because the controller needs a newer Go (go-flux/controllers).
HELM_RELEASE = REPO / "e2e/cluster/go-flux"
FLUX_KUSTOMIZE = "github.com/fluxcd/kustomize-controller@v1.7.3"
FLUX_SOURCE = "github.com/fluxcd/source-controller@v1.8.5"
CERT_MANAGER = "github.com/cert-manager/cert-manager@v1.19.1"
ARGO_CD = "github.com/argoproj/argo-cd/v3@v3.1.8"
# The Lua that Argo CD runs its health checks in.
LUA = "github.com/yuin/gopher-lua@v1.1.1"


@functools.cache
def module(name):
    """The folder of a module; downloaded, not built."""
    with tempfile.TemporaryDirectory() as folder:
        done = subprocess.run([GO, "mod", "download", "-json", name], cwd=folder, text=True, capture_output=True, timeout=600,
                              env={**os.environ, "GOFLAGS": "-mod=mod"})
    found = json.loads(done.stdout) if done.stdout.strip() else {}
    assert "Dir" in found, f"Go module {name} cannot be had: {found.get('Error') or done.stderr.strip()}"[:300]
    return pathlib.Path(found["Dir"])


def crds(*files):
    """The definitions in these files; text, as kubectl takes it."""
    docs = []
    for file in files:
        docs += [d for d in yaml.safe_load_all(file.read_text()) if d and d["kind"] == "CustomResourceDefinition"]
    assert docs, files
    return docs


def keda_crds(version=KEDA):
    return crds(*sorted((module(version) / "config/crd/bases").glob("keda.sh_*.yaml")))


def kwok_stages():
    """Nodes and pods become Ready at once."""
    return [module(KWOK) / f"kustomize/stage/{name}.yaml" for name in (
        "node/fast/node-initialize", "node/heartbeat-with-lease/node-heartbeat-with-lease",
        "pod/fast/pod-ready", "pod/fast/pod-complete", "pod/fast/pod-delete")]


def karpenter_crds():
    core = module(KARPENTER) / "kwok"
    return crds(*sorted((core / "charts/crds").glob("*.yaml")), *sorted((core / "apis/crds").glob("*.yaml")))


def aws_crds():
    return crds(module(KARPENTER_AWS) / "pkg/apis/crds/karpenter.k8s.aws_ec2nodeclasses.yaml")


def cert_manager_crds():
    return crds(*(module(CERT_MANAGER) / f"deploy/crds/cert-manager.io_{kind}.yaml" for kind in ("certificates", "issuers")))


def argo_crds():
    return crds(module(ARGO_CD) / "manifests/crds/application-crd.yaml")


@functools.cache
def lua():
    """The interpreter; built in seconds."""
    program = pathlib.Path(tempfile.mkdtemp(prefix="roost-lua-")) / "lua"
    done = subprocess.run([GO, "-C", module(LUA), "build", "-o", program, "./cmd/glua"], text=True, capture_output=True, timeout=600,
                          env={**os.environ, "GOFLAGS": "-mod=readonly"})
    assert done.returncode == 0, done.stderr
    return program


def monitoring_crds():
    folder = module(PROMETHEUS_OPERATOR) / "example/prometheus-operator-crd"
    return crds(*(folder / f"monitoring.coreos.com_{kind}.yaml" for kind in ("podmonitors", "prometheusrules", "servicemonitors")))


def flux_crds():
    return crds(module(FLUX_KUSTOMIZE) / "config/crd/bases/kustomize.toolkit.fluxcd.io_kustomizations.yaml",
                module(FLUX_SOURCE) / "config/crd/bases/source.toolkit.fluxcd.io_gitrepositories.yaml") + helm_release_crds()


@functools.cache
def helm_release_crds():
    done = subprocess.run([GO, "run", "sigs.k8s.io/controller-tools/cmd/controller-gen", "crd",
                           "paths=github.com/fluxcd/helm-controller/api/v2", "output:crd:stdout"], cwd=HELM_RELEASE, text=True,
                          capture_output=True, timeout=3600)
    assert done.returncode == 0, done.stderr
    return [d for d in yaml.safe_load_all(done.stdout) if d and d["kind"] == "CustomResourceDefinition"]


def install(plane, docs):
    """Server-side: KEDA's are too large for a client's annotation."""
    text = json.dumps({"apiVersion": "v1", "kind": "List", "items": docs})
    plane.kubectl("apply", "--server-side", "--force-conflicts", "-f", "-", stdin=text, timeout=300)
    for d in docs:
        plane.wait_established(d["metadata"]["name"])


if __name__ == "__main__":
    for one in (KEDA, OLDEST_KEDA, KWOK, KARPENTER):
        print(module(one))
    if sys.argv[1:] == ["--all"]:
        for one in (KARPENTER_AWS, PROMETHEUS_OPERATOR, FLUX_KUSTOMIZE, FLUX_SOURCE, ARGO_CD, CERT_MANAGER):
            print(module(one))
        print(lua())
        print(f"{len(helm_release_crds())} definition of Flux' HelmRelease")
