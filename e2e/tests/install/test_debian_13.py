"""The build from source and make run on a Debian 13 that has nothing installed."""

import os
import pathlib
import shlex
import shutil

import debian_root
import first_job
import offline_run
import pytest
from conftest import REPO, run

pytestmark = [pytest.mark.long("packages"), pytest.mark.skipif(os.geteuid() != 0, reason="chroot requires root")]
CLONE = "opt/a path with spaces"
HOME = "home/user"


@pytest.fixture
def shell(tmp_path):
    root = tmp_path / "root"
    in_root = debian_root.create("trixie", root)
    (root / CLONE).mkdir()
    listed = run("git", "-C", REPO, "ls-files", "-zco", "--exclude-standard").stdout.split("\0")
    files = [name for name in listed if (REPO / name).is_file()]
    run("env", "-C", REPO, "xargs", "-0", "cp", "-a", "--parents", "-t", root / CLONE, stdin="\0".join(files))
    # The root has no network, so it takes the downloads of this checkout.
    shutil.copytree(REPO / "build/third_party", root / CLONE / "build/third_party", symlinks=True)
    return in_root


def test_the_packages_of_the_tests_exist(shell, tmp_path):
    lists = "arm64 build bundle check drivers engine node package rust web"
    plan = shell(0, f"apt-get install --simulate --no-install-recommends $('/{CLONE}/tools/deps' --missing {lists})")
    assert "Inst cargo " in plan
    shutil.rmtree(tmp_path / "root")


def run_as_user(shell, root):
    shell(0, f"apt-get install -qy --no-install-recommends $('/{CLONE}/tools/deps' --missing engine); chown -R 1000 '/{CLONE}'")
    offline_run.furnish(root / HOME, 1000)
    env = offline_run.environment(pathlib.Path("/", HOME), "/usr/bin") | {"PIP_NO_INDEX": "1", "PIP_FIND_LINKS": "/var/cache/wheels"}
    return shell(1000, f"export {shlex.join(map('='.join, env.items()))}; cd '/{CLONE}'; make run 2>&1; make down")


def test_make_pip_install_and_run(shell, tmp_path):
    shell(0, f"apt-get install -qy make; make -C '/{CLONE}'")
    first_job.check(shell(1000, f"mkdir made; cd made; PATH='/{CLONE}/build':$PATH" + first_job.JOB))
    # pip builds in the clone, so it reuses the objects.
    shell(0, f"apt-get install -qy python3-venv; python3 -m venv /opt/venv; /opt/venv/bin/pip install '/{CLONE}'")
    first_job.check(shell(1000, ". /opt/venv/bin/activate" + first_job.JOB))
    shell(0, f"make -C '/{CLONE}' --keep-going WERROR=1")
    offline_run.check(run_as_user(shell, tmp_path / "root"))
    shutil.rmtree(tmp_path / "root")
