"""make run and make down as an ordinary user, in a clone whose path is long and has spaces."""

import os
import pathlib
import re
import subprocess
import tempfile

import pytest
from conftest import REPO, TOOLS, run, wait_until
from go_modules import GO

pytestmark = pytest.mark.long("packages")
UID = os.geteuid() or 54321
CACHE = pathlib.Path(os.environ.get("XDG_CACHE_HOME", pathlib.Path.home() / ".cache")) / "roost"
# The user has no Go sources, so a run that wants any other program fails.
PROGRAMS = ("etcd", "hyperkube", "keda-operator", "keda-adapter", "helm", "minio")


def copy(source, target):
    target.parent.mkdir(parents=True, exist_ok=True)
    if run("cp", "-alT", source.resolve(), target, check=False).returncode:
        run("cp", "-aT", source.resolve(), target)


class User:
    """Has this tree's sources, objects and downloads, since tests have no network."""

    def __init__(self, home):
        self.home, self.clone = home, home / "Month-end reports" / ("a-long-name-" * 8)
        self.clone.mkdir(parents=True)
        (home / "tmp").mkdir()
        run(TOOLS / "build-bin", *PROGRAMS, timeout=3600)
        for name in "Makefile", "charts", "crds", "e2e", "engine", "lib", "manifests", "operator", "scaler":
            copy(REPO / name, self.clone / name)
        for name in "build/obj/gcc", "build/third_party":
            copy(REPO / name, self.clone / name)
        programs = [path for name in (*PROGRAMS, "kube") for path in CACHE.glob(f"bin/{name}*")]
        for path in *programs, CACHE / "venv" / (REPO / "build/venv").resolve().name:
            copy(path, home / ".cache/roost" / path.relative_to(CACHE))
        go_root, modules = map(pathlib.Path, run(GO, "env", "GOROOT", "GOMODCACHE").stdout.splitlines())
        copy(go_root, home / "toolchain")
        copy(modules / "cache/download/github.com/kedacore", home / "modules/github.com/kedacore")
        # The files are hard links, so they keep their owner.
        run("find", home, "-type", "d", "-exec", "chown", UID, "{}", "+")

    def call(self, *argv):
        env = {"HOME": self.home, "TMPDIR": self.home / "tmp", "PATH": f"{self.home}/toolchain/bin:{os.environ['PATH']}",
               "GOPROXY": f"file://{self.home}/modules", "GOSUMDB": "off", "GOFLAGS": "-modcacherw",
               "ROOST_MIN_MEMORY_MB": "0", "ROOST_MIN_DISK_MB": "0"}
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
    assert "Containers cannot run here: they need root" in printed
    assert len(re.findall(r"q\d\.\d: .* equal to DuckDB's", printed)) == 13
    assert "ScaledObject quickstart-cn sets the CN count" in printed
    assert "SHOW COMPUTE NODES lists 1: no ghost" in printed
    assert "New size: 1" in user.call("e2e/cluster/kubectl", "-n", "roost-quickstart", "get", "events")

    pids = user.pids()
    listeners = re.findall(r'(\S+):\d+ .*"(.+?)",pid=(\d+)', user.call("ss", "-Hltnp"))
    # KEDA's adapter has no option for the address of its /metrics.
    assert [name for host, name, pid in listeners if pid in pids and not host.startswith(("127.", "[::1]"))] == ["keda-adapter"]

    user.call("make", "down")
    wait_until("no process is left", lambda: not user.pids())
    assert not list((user.home / "tmp").iterdir())
    assert not (user.clone / "build/processes").exists()
