"""Fixtures that run the operator against the real Kubernetes."""

import pytest

from conftest import REPO, run
from operator_fixture import OPERATOR, operators


@pytest.fixture(scope="session")
def crds(cluster):
    if not OPERATOR.exists():
        run("make", "-C", REPO, timeout=1800)
    cluster.kubectl("apply", "--server-side", "--force-conflicts", "-f", REPO / "crds" / "starrocks.com_starrocksclusters.yaml",
                    "-f", REPO / "crds" / "starrocks.com_starrockswarehouses.yaml")
    for kind in ("starrocksclusters", "starrockswarehouses"):
        cluster.kubectl("wait", "--for=condition=Established", f"crd/{kind}.starrocks.com", "--timeout=30s")


@pytest.fixture
def start(cluster, crds, namespace, tmp_path):
    with operators(cluster, namespace, tmp_path) as go:
        yield go
