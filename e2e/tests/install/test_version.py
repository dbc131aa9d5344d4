"""One version for the programs and the charts, which must change with the charts."""
import re
import shutil

import pytest
import yaml
from conftest import REPO, run

HEADER = "lib/base/version.h"
VERSION = re.findall(r'"(\d+\.\d+\.\d+)"', (REPO / HEADER).read_text())[0]


@pytest.mark.parametrize("program", ["roost", "roost-fe", "roost-be", "roost-scaler", "roost-operator"])
def test_programs_report_the_version(program):
    assert run(REPO / "build" / program, "version" if program == "roost-operator" else "--version").stdout == f"{program} {VERSION}\n"


def test_a_changed_chart_needs_a_new_version(tmp_path):
    run("env", "-C", REPO, "cp", "-r", "--parents", "charts", "crds", "manifests", "e2e/tools/charts", HEADER, tmp_path)
    tool = tmp_path / "e2e/tools/charts"
    run(tool, "--check")
    shutil.copy(tmp_path / "charts/roost/templates/extra.yaml", tmp_path / "charts/roost/templates/more.yaml")
    for arguments in ([], ["--check"]):
        done = run(tool, *arguments, check=False)
        assert done.returncode == 1 and f"their version is still {VERSION}" in done.stdout
    (tmp_path / HEADER).write_text('#define ROOST_VERSION "99.0.0"\n')
    assert run(tool, "--check", check=False).returncode == 1
    run(tool)
    run(tool, "--check")
    for name in ("roost", "roost-cluster"):
        chart = yaml.safe_load((tmp_path / "charts" / name / "Chart.yaml").read_text())
        assert (chart["version"], chart["appVersion"]) == ("99.0.0", "99.0.0")


def test_the_version_restarts_no_pod_with_a_pinned_image():
    """The operator copies no label of a StarRocksCluster or ConfigMap to pods, so the version may appear in those."""
    text = run(REPO / "e2e/cluster/helm", "template", "a", REPO / "charts/roost-cluster", "--kube-version", "1.34.0",
               "--set", "image.engine=pinned:1,image.operator=pinned:1,cluster.cn.spareNodes=1,cluster.cn.resources.requests.cpu=1").stdout
    objects = [o for o in yaml.safe_load_all(text) if o]
    assert "StarRocksCluster" in [o["kind"] for o in objects]
    for o in objects:
        o["metadata"].get("labels", {}).pop("helm.sh/chart", None)
    assert VERSION not in yaml.dump(objects)
