"""make run and make down as an ordinary user, in a clone whose path is long and has special characters, behind a proxy."""

import os
import pathlib
import re
import subprocess
import tempfile

import offline_run
import pytest
from conftest import REPO, run, wait_until
from offline_run import CACHE, copy

pytestmark = pytest.mark.long("packages")
UID = os.geteuid() or 54321
PROXY = "http://127.0.0.1:1"


class User:
    """Has this tree's sources, objects and downloads, since tests have no network."""

    def __init__(self, home):
        self.home, self.clone = home, home / "Month-end reports: q=1" / ("a-long-name-" * 8)
        for name in ".python-version", "Makefile", "charts", "crds", "e2e", "engine", "lib", "manifests", "operator", "scaler", "tools":
            copy(REPO / name, self.clone / name)
        for name in "build/obj/gcc", "build/third_party":
            copy(REPO / name, self.clone / name)
        venv = "venv/" + (REPO / "build/venv").resolve().name
        copy(CACHE / venv, home / ".cache/roost" / venv)
        offline_run.furnish(home, UID)

    def call(self, *argv):
        env = offline_run.environment(self.home, os.environ["PATH"]) | {"http_proxy": PROXY, "https_proxy": PROXY}
        account = {} if os.geteuid() else {"user": UID, "group": UID, "extra_groups": []}
        done = subprocess.run(argv, cwd=self.clone, env=env, text=True, capture_output=True, timeout=1500, check=False, **account)
        assert done.returncode == 0, done.stdout[-4000:] + done.stderr[-2000:]
        return done.stderr + done.stdout

    def pids(self):
        return run("pgrep", "-f", self.home, check=False).stdout.split()


@pytest.fixture
def user():
    with tempfile.TemporaryDirectory(prefix="roost-user-") as home:
        one = User(pathlib.Path(home))
        yield one
        one.call("make", "down")


def test_the_main_job_runs_and_nothing_is_left(user):
    printed = user.call("make", "run")
    print(printed)
    offline_run.check(printed)
    assert "New size: 1" in user.call("e2e/cluster/kubectl", "-n", "roost-quickstart", "get", "events")
    # Without this digest of the programs, a later run would keep the old ones.
    assert "roost.io/image:" in user.call("e2e/cluster/kubectl", "-n", "roost-quickstart", "get", "pod/quickstart-fe-0", "-o", "yaml")

    pids = user.pids()
    listeners = re.findall(r'(\S+):\d+ .*"(.+?)",pid=(\d+)', user.call("ss", "-Hltnp"))
    # KEDA's adapter has no option for the address of its /metrics.
    assert [name for host, name, pid in listeners if pid in pids and not host.startswith(("127.", "[::1]"))] == ["keda-adapter"]

    user.call("make", "down")
    wait_until("no process is left", lambda: not user.pids())
    assert not list((user.home / "tmp").iterdir())
    assert not (user.home / ".kube").exists()
    assert not (user.clone / "build/processes").exists()
