"""make run with pods as processes, for a user who has no network."""

import os
import pathlib
import re

from conftest import TOOLS, run
from go_modules import GO

CACHE = pathlib.Path(os.environ.get("XDG_CACHE_HOME", pathlib.Path.home() / ".cache")) / "roost"
# The user has no Go sources, so a run that wants any other program fails.
PROGRAMS = ("etcd", "hyperkube", "keda-operator", "keda-adapter", "helm", "minio")


def copy(source: pathlib.Path, target: pathlib.Path) -> None:
    target.parent.mkdir(parents=True, exist_ok=True)
    if run("cp", "-alT", source.resolve(), target, check=False).returncode:
        run("cp", "-aT", source.resolve(), target)


def furnish(home: pathlib.Path, uid: int) -> None:
    """Copies this machine's Go and its programs of other projects into the home directory, and gives that to the user."""
    run(TOOLS / "build-bin", *PROGRAMS, timeout=3600)
    for name in *PROGRAMS, "kube":
        for path in CACHE.glob(f"bin/{name}*"):
            copy(path, home / ".cache/roost/bin" / path.name)
    go_root, modules = map(pathlib.Path, run(GO, "env", "GOROOT", "GOMODCACHE").stdout.splitlines())
    copy(go_root, home / "toolchain")
    copy(modules / "cache/download/github.com/kedacore", home / "modules/github.com/kedacore")
    (home / "tmp").mkdir()
    # The files are hard links, so they keep their owner.
    run("find", home, "-type", "d", "-exec", "chown", uid, "{}", "+")


def environment(home: pathlib.Path, path: str) -> dict[str, str]:
    return {"HOME": str(home), "TMPDIR": f"{home}/tmp", "PATH": f"{home}/toolchain/bin:{path}",
            "GOPROXY": f"file://{home}/modules", "GOSUMDB": "off", "GOFLAGS": "-modcacherw",
            "ROOST_MIN_MEMORY_MB": "0", "ROOST_MIN_DISK_MB": "0"}


def check(printed: str) -> None:
    assert "Containers cannot run here: they need root" in printed
    assert len(re.findall(r"q\d\.\d: .* equal to DuckDB's", printed)) == 13
    assert "ScaledObject quickstart-cn sets the CN count" in printed
    assert "SHOW COMPUTE NODES lists 1: no ghost" in printed
