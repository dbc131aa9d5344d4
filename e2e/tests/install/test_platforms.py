"""Installation on other systems. These tests download and compile, so `make soak` runs them in a part that has a network."""

import os
import shutil
import sys

import debian_root
import first_job
import pytest
from conftest import REPO, run

pytestmark = [pytest.mark.soak, pytest.mark.skipif("ROOST_ALONE" in os.environ, reason="needs a network")]
ALONE = REPO / "e2e/tools/alone"
BUILD_SECONDS = 3600


@pytest.fixture(scope="module")
def packages():
    run(REPO / "tools/package", "tarball", "wheel")
    return [*REPO.glob("build/dist/*.tar.gz"), *REPO.glob("build/dist/*.whl")]


@pytest.mark.skipif(os.geteuid() != 0, reason="chroot requires root")
@pytest.mark.parametrize("release", ["bookworm", "trixie"])
def test_an_unprivileged_user_of_a_minimal_debian(packages, release, tmp_path):
    root = tmp_path / "root"
    shell = debian_root.create(release, root)
    run("install", "-m644", *packages, root / "opt")
    shutil.rmtree(root / "usr/share/zoneinfo", ignore_errors=True)
    first_job.check(shell(1000, "mkdir a; cd a; tar -xf /opt/*.tar.gz; mv roost-* moved; PATH=$PWD/moved/bin:$PATH" + first_job.JOB))
    shell(0, "apt-get install -qy --no-install-recommends python3-venv")
    first_job.check(shell(1000, "python3 -m venv venv; . venv/bin/activate; pip install --no-index /opt/*.whl" + first_job.JOB))
    shutil.rmtree(root)


def test_pip_builds_the_last_commit_from_a_git_url(tmp_path):
    venv = tmp_path / "venv"
    run(sys.executable, "-m", "venv", venv)
    run(venv / "bin/pip", "install", "--no-cache-dir", f"git+{REPO.as_uri()}", timeout=BUILD_SECONDS)
    first_job.check(run(ALONE, "env", "-iC", tmp_path, f"PATH={venv}/bin:/usr/bin", "sh", "-ec", first_job.JOB).stdout)


def test_arm64_under_qemu(tmp_path):
    run("make", "-C", REPO, f"-j{os.cpu_count()}", "arm64", timeout=BUILD_SECONDS)
    assert "AArch64" in run("readelf", "-h", REPO / "build/arm64/roost-duck").stdout
    done = run(REPO / "e2e/tools/qemu-arm64", ALONE, "env", "-iC", tmp_path, f"PATH={REPO}/build/arm64:/usr/bin",
               "sh", "-ec", first_job.JOB)
    first_job.check(done.stdout, seccomp=False)  # qemu-user does not implement it
