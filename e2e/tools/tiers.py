"""The groups of `make test-long`. Every test that is in no group and is not marked `soak` runs in `make test`.

A whole file joins a group in GROUPS, and a single test in VARIANTS or with `@pytest.mark.long("GROUP")`.
"""

import functools
import pathlib
import re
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
        "operator": "crd_fields kstatus operator_clock operator_crash operator_denied operator_faults operator_mutations "
                    "operator_webhooks operator_writes render_examples resource_watches starrocks upstream_rights",
        "autoscaling": "scaler_cells scaler_end",
        "harness": "plane",
    }),
    "variants": Group("engine/ lib/", "integration", {
        "acceleration": "generic_reports",
        "clients": "cli_ledgers cli_reports",
    }),
    "faults": Group("engine/ lib/", "integration", {
        "ha": "broken_links changes_killed half_broken id_conflicts minority quorum_faults quorum_members quorum_pods "
              "scale_in tpch_worker_killed transaction_leases",
        "operator": "quorum_operator",
    }),
    "limits": Group("engine/", "integration", {
        "acceleration": "many_groups",
        "sql": "bad_queries long_values statement_sizes",
        "lake": "expire_snapshots",
        "storage": "damaged_snapshot growth large_catalog scan_limits",
        "tables": "many_partitions",
        "workload": "isolation sizing",
    }),
    "clients": Group("engine/server/ e2e/tests/drivers/", "integration", {"clients": "dbt web_ui workbench"}),
    "packages": Group("manifests/ charts/ kustomization.yaml Makefile e2e/tools/", "integration", {
        "install": "bundle chart_release git_address manifests package production standalone",
        "harness": "make",
    }),
    "cluster": Group("operator/ charts/ Dockerfile engine/image/ e2e/cluster/", "e2e", {}),
    "threads": Group("engine/ lib/ operator/ scaler/", "check", {}),
    "down": Group("e2e/cluster/", "e2e", {"harness": "cluster_down"}),
    "lint": Group(".clang-tidy", "check", {}),
}
# Further variants of features that `make test` covers: patterns for the start of a test's name after `test_`, by group and file.
RECENT = f"({PREVIOUS_LEVEL}|{PREVIOUS_LEVEL + 2})"
VARIANTS = {
    "operator": {
        "autoscaling/scaler_sql": "a_queue_that_is_off over_tls the_documented_example",
        "operator/adoption": r"a_cluster_of_upstream\w+\[(?!with-cn) a_cluster_that_is_not_well",
        "operator/crds": "what_upstreams_schema",
        "operator/membership_double": "starrocks_may_drop a_dead_follower a_dropped_fe no_ghosts a_statefulset no_leader_restarts "
                                      "an_upgrade_halts only_what_needs what_a_volume an_autoscaled_number",
        "operator/resources": "a_stuck_restore the_restore_command a_completed_restore a_declared_database a_cluster_starts_empty "
                              "a_cluster_awaits a_failed_initial_restore a_user_is_dropped hibernation",
        "operator/sql_user": "an_fe_that_refuses a_lost_answer a_warehouse",
        "operator/stored_state": rf"clusters_and_their_status\[(?!{RECENT})",
    },
    "variants": {
        "acceleration/generic_plans": r"reads_equal_a_model\w+\[(?!daily)",
        "acceleration/rewrite": r"a_generated_mix\[\d+-(?!both)",
        "acceleration/scan_aggregation": r"generated_stars\w+\[monthly",
        "acceleration/scan_measures": "generated_measures",
        "sql/random_queries": r"generated_queries\[[124]",
        "storage/buckets": r"objects_of_the_previous_level small_and_large_writes\w+\[(?!PRIMARY-2)",
        "storage/formats": rf"engine_data\[(?!1-log|{RECENT})",
        "storage/generated_scans": r"scans_agree_with_duckdb\[(plain|monthly|uniques)",
        "storage/objects": r"a_new_cn_reads\w+\[(?!n-INT)",
        "storage/path_columns": r"paths_agree\w+\[(?!keyed)",
        "storage/recovery_points": "jobs_are_restored",
        "tables/histories": r"histories\[one_fe",
        "load/routine_load": "oauth_tokens msk_iam an_offline_partition each_message_is_loaded_once",
    },
    "faults": {
        "ha/faults": "sigkill_of_executors sigkill_of_the_parser a_node_that_hangs a_worker_that_forgets sigkill_of_everything",
        "ha/linearizable": "cut_off",
        "ha/quorum": "a_number_names what_others_cost restarts_one_by_one",
        "workload/exchange": r"a_passing_fault\w+\[(?!PUT-answer0) a_lasting_fault\w+\[(?!PUT-answer0)",
    },
    "limits": {
        "acceleration/query_cache": "by_default_a_first_run",
        "acceleration/reports": "one_cn_aggregates",
        "load/load_headers": "a_large_file",
    },
    "clients": {"clients/drivers": r"jdbc\[(cursor-\d|mariadb-2|connector-j-prepared)"},
    "packages": {"install/chart_install": "one_command_installs"},
}
VARIANTS_OF_FILE = {f"e2e/tests/{file.replace('/', '/test_')}.py": (group, patterns.split())
                    for group, files in VARIANTS.items() for file, patterns in files.items()}
# `down` removes the cluster of `make run`, and needs a machine with no other Kubernetes process.
DEFAULT_GROUPS = [group for group in GROUPS if group != "down"]
GROUP_OF_FILE = {f"e2e/tests/{folder}/test_{name}.py": group
                 for group, of in GROUPS.items() for folder, names in of.files.items() for name in names.split()}


def group_of(file: str, test: str) -> str | None:
    group, patterns = VARIANTS_OF_FILE.get(file, ("", []))
    return group if any(re.match(f"test_{pattern}", test) for pattern in patterns) else GROUP_OF_FILE.get(file)


@functools.cache
def files_of(group: str) -> list[str]:
    """The files that can have integration tests of a group, or of `make test` for the empty name. Collecting a file is slow."""
    files = sorted(str(path.relative_to(ROOT)) for path in ROOT.glob("e2e/tests/**/test_*.py"))
    if not group:
        return [file for file in files if file not in GROUP_OF_FILE]
    return [file for file in files if group in (GROUP_OF_FILE.get(file), VARIANTS_OF_FILE.get(file, ("",))[0])
            or f'long("{group}")' in (ROOT / file).read_text()]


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
