"""The groups of `make test-long`. Every test that is in no group and is not marked `soak` runs in `make test`.

A whole file joins a group here, and a single test with `@pytest.mark.long("GROUP")`.
"""

import pathlib
import subprocess
from typing import NamedTuple

ROOT = pathlib.Path(__file__).resolve().parents[2]
# When work on a release begins, raise the seed and name the last commit of the release before it.
SEED = 2
PREVIOUS_RELEASE = "8a75aafb"
PREVIOUS_LEVEL = 15
# All other tests that need a kubelet are in the group `cluster`.
MAIN_JOB = "e2e/tests/install/test_main_job.py"


class Group(NamedTuple):
    sources: str  # prefixes of the paths whose change makes the group run early
    phases: str  # of e2e/tools/test
    files: dict[str, str]  # by folder of e2e/tests


GROUPS = {
    "operator": Group("operator/ scaler/ lib/ crds/", "integration", {
        "operator": "kstatus operator_clock operator_denied operator_faults operator_mutations operator_webhooks operator_writes "
                    "resource_watches starrocks upstream_rights",
        "autoscaling": "scaler_cells scaler_end",
        "harness": "plane",
    }),
    "faults": Group("engine/ lib/", "integration", {
        "ha": "broken_links changes_killed half_broken id_conflicts minority quorum_faults quorum_members quorum_pods "
              "tpch_worker_killed transaction_leases",
        "operator": "quorum_operator",
    }),
    "limits": Group("engine/", "integration", {
        "sql": "bad_queries statement_sizes",
        "storage": "growth large_catalog",
        "tables": "many_partitions",
        "workload": "isolation sizing",
    }),
    "clients": Group("engine/server/ e2e/tests/drivers/", "integration", {"clients": "dbt web_ui workbench"}),
    "packages": Group("manifests/ charts/ kustomization.yaml Makefile e2e/tools/", "integration", {
        "install": "bundle git_address manifests package production standalone",
    }),
    "cluster": Group("operator/ charts/ Dockerfile engine/image/ e2e/cluster/", "e2e", {}),
    "threads": Group("engine/ lib/ operator/ scaler/", "check", {}),
    "down": Group("e2e/cluster/", "e2e", {"harness": "cluster_down"}),
    "lint": Group(".clang-tidy", "check", {}),
}
# `down` removes the cluster of `make run`, and needs a machine with no other Kubernetes process.
DEFAULT_GROUPS = [group for group in GROUPS if group != "down"]
GROUP_OF_FILE = {f"e2e/tests/{folder}/test_{name}.py": group
                 for group, of in GROUPS.items() for folder, names in of.files.items() for name in names.split()}


def changed_files() -> set[str] | None:
    """Since the previous release, committed or not. None: the checkout lacks that release."""
    changed: set[str] = set()
    for command in ["diff", "--name-only", PREVIOUS_RELEASE, "--"], ["ls-files", "--others", "--exclude-standard"]:
        done = subprocess.run(["git", *command], cwd=ROOT, capture_output=True, text=True)
        if done.returncode:
            return None
        changed.update(done.stdout.splitlines())
    return changed


def changed_first(changed: set[str]) -> list[str]:
    def is_changed(group: str) -> bool:
        return any(path.startswith(tuple(GROUPS[group].sources.split())) or GROUP_OF_FILE.get(path) == group for path in changed)

    return sorted(DEFAULT_GROUPS, key=lambda group: not is_changed(group))
