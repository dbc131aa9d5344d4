"""The groups of `make test-long`. Every test that is in no group and is not marked `soak` runs in `make test`.

A file, a test or some of its cases join a group with `pytest.mark.long`; conftest.py describes the marks.
"""

import functools
import pathlib
import re
import subprocess
from typing import NamedTuple

ROOT = pathlib.Path(__file__).resolve().parents[2]
# When work on a release begins, raise the seed and name the last commit of the release before it.
SEED = 4
PREVIOUS_RELEASE = "4680f27a"
PREVIOUS_LEVEL = 20
# All other tests that need a kubelet are in the group `cluster`.
MAIN_JOB = "e2e/tests/install/test_main_job.py"


class Group(NamedTuple):
    sources: str  # prefixes of the paths whose change makes the group run early
    phases: str  # of e2e/tools/test


GROUPS = {
    "operator": Group("operator/ scaler/ lib/ crds/", "integration"),
    "variants": Group("engine/ lib/", "integration"),
    "lint": Group("engine/ lib/ operator/ scaler/ .clang-tidy", "check"),
    "faults": Group("engine/ lib/", "integration"),
    "limits": Group("engine/", "integration"),
    "clients": Group("engine/server/ e2e/tests/drivers/", "integration"),
    "packages": Group("manifests/ charts/ kustomization.yaml Makefile Dockerfile tools/ e2e/tools/", "integration"),
    "cluster": Group("operator/ charts/ Dockerfile engine/image/ e2e/cluster/", "e2e"),
    "threads": Group("engine/ lib/ operator/ scaler/", "check"),
    "down": Group("e2e/cluster/", "e2e"),
}
# `down` removes the cluster of `make run`, and needs a machine with no other Kubernetes process.
DEFAULT_GROUPS = [group for group in GROUPS if group != "down"]
MODULE_MARK = r"^pytestmark = .*(?:,\n .*)*"


@functools.cache
def sources() -> dict[str, str]:
    return {str(path.relative_to(ROOT)): path.read_text() for path in sorted(ROOT.glob("e2e/tests/**/test_*.py"))}


def has_module_mark(file: str, mark: str) -> bool:
    return any(f"pytest.mark.{mark}" in marks for marks in re.findall(MODULE_MARK, sources()[file], re.MULTILINE))


@functools.cache
def files_of(group: str) -> list[str]:
    """The files that can have tests of a group, or of `make test` for the empty name. Collecting a file is slow."""
    if not group:
        return [file for file in sources() if not has_module_mark(file, "long(")]
    return [file for file, text in sources().items() if f'long("{group}"' in text]


def quick_files() -> list[str]:
    return [file for file in sources() if has_module_mark(file, "quick")]


def is_slow_unit(test: pathlib.Path) -> bool:
    return (ROOT / test).read_text().startswith("/* Tier: not in make test-quick. */")


def changed_files(since: str = PREVIOUS_RELEASE) -> set[str] | None:
    """Committed or not. None: the checkout lacks that commit."""
    changed: set[str] = set()
    for command in ["diff", "--name-only", since, "--"], ["ls-files", "--others", "--exclude-standard"]:
        done = subprocess.run(["git", *command], cwd=ROOT, capture_output=True, text=True)
        if done.returncode:
            return None
        changed.update(done.stdout.splitlines())
    return changed


def changed_first(changed: set[str]) -> list[str]:
    def is_changed(group: str) -> bool:
        return any(path.startswith(tuple(GROUPS[group].sources.split())) or path in files_of(group) for path in changed)

    return sorted(DEFAULT_GROUPS, key=lambda group: not is_changed(group))
