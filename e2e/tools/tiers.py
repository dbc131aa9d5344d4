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
SEED = 4
PREVIOUS_RELEASE = "4680f27a"
PREVIOUS_LEVEL = 20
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
        "clients": "cli_layouts cli_ledgers cli_load_again cli_remedies cli_reports",
        "sql": "distributed_aggregation dump_types one_planner",
    }),
    "lint": Group("engine/ lib/ operator/ scaler/ .clang-tidy", "check", {}),
    "faults": Group("engine/ lib/", "integration", {
        "ha": "broken_links changes_killed half_broken id_conflicts minority quorum_faults quorum_members quorum_pods scale_in "
              "tpch_worker_killed transaction_leases",
        "operator": "quorum_operator",
        "lake": "lake_stores",
    }),
    "limits": Group("engine/", "integration", {
        "acceleration": "many_groups",
        "sql": "bad_queries broadcast_limit generated_sql long_values statement_sizes",
        "lake": "expire_snapshots",
        "storage": "damaged_snapshot growth large_catalog scan_limits",
        "tables": "many_partitions",
        "workload": "isolation sizing",
    }),
    "clients": Group("engine/server/ e2e/tests/drivers/", "integration", {"clients": "cluster_page dbt queries_page web_ui workbench"}),
    "packages": Group("manifests/ charts/ kustomization.yaml Makefile Dockerfile tools/ e2e/tools/", "integration", {
        "install": "bundle chart_release git_address manifests package production standalone",
        "harness": "make",
    }),
    "cluster": Group("operator/ charts/ Dockerfile engine/image/ e2e/cluster/", "e2e", {}),
    "threads": Group("engine/ lib/ operator/ scaler/", "check", {}),
    "down": Group("e2e/cluster/", "e2e", {"harness": "cluster_down"}),
}
# Further variants of features that `make test` covers: patterns for the start of a test's name after `test_`, by group and file.
RECENT = f"(18|{PREVIOUS_LEVEL}|21)"  # the newest formats; 18 has the newest samples of the operator and the scaler
VARIANTS = {
    "operator": {
        "autoscaling/keda": "operator_follows_keda the_operator_yields a_manifest_that_ends cns_start_but a_warehouse_has "
                            "keda_s_own_pause the_oldest_keda a_failing_trigger",
        "autoscaling/scaler_sql": "a_queue_that_is_off over_tls the_documented_example",
        "autoscaling/scaler_trust": "what_is_no_good",
        "autoscaling/spot_notice": r"a_planned_disruption\w+\[(?!drift) a_recommendation an_empty_machine",
        "operator/adoption": r"a_cluster_of_upstream\w+\[(?!with-cn) a_cluster_that_is_not_well",
        "operator/crds": "what_upstreams_schema a_change_is_taken",
        "operator/dropin": "machines_are_watched what_is_given_back",
        "operator/lost_nodes": "an_evicted_cn a_rejected_template",
        "operator/membership_double": "starrocks_may_drop a_dead_follower a_dropped_fe no_ghosts a_statefulset no_leader_restarts "
                                      "an_upgrade_halts only_what_needs what_a_volume an_autoscaled_number",
        "operator/resources": "a_stuck_restore the_restore_command a_completed_restore a_declared_database a_cluster_starts_empty "
                              "a_cluster_awaits a_failed_initial_restore a_user_is_dropped hibernation workers_get_no_password",
        "operator/sql_user": "an_fe_that_refuses a_lost_answer a_warehouse",
        "operator/status": r"a_pods_own_reason\w+\[status[12] a_quota no_generation the_same_event a_scale_without a_crash_brings",
        "operator/stored_state": rf"clusters_and_their_status\[(?!{RECENT}) a_history_foresees\[(?!{RECENT})",
    },
    "variants": {
        "acceleration/compound_keys": r"generated_models\w+\[monthly",
        "acceleration/generic_plans": r"reads_equal_a_model\w+\[(?!daily)",
        "acceleration/rewrite": r"a_generated_mix\[\d+-(?!both) a_view_created_during",
        "acceleration/scan_aggregation": r"generated_stars\w+\[upserted common_spellings a_pivot_of_many",
        "acceleration/scan_measures": "generated_measures",
        "acceleration/summaries": r"users_reports\w+\[monthly generated_reports",
        "acceleration/warming": "a_new_cn_copies a_damaged_list",
        "clients/streamed_results": r"rows_of_one_node\w+\[mysql-16000 a_failure_after a_late_overflow",
        "install/monitoring": "rules_fire_on_recorded",
        "lake/lake": r"overwrite_and_manifest\w+\[(?!rest) no_commit_is_lost\w+\[(?!folder) a_databases_life\[rest",
        "lake/lake_aggregation": "generated_stars_on_hive",
        "lake/lake_files": r"orc\[(?!0.12-zlib) wide_binary views_refresh_by_iceberg_partition\[(?!day.ts.-date) a_bitmap_is_copied",
        "lake/lake_types": r"generated_stars\[\w+-native",
        "lake/parquet_decoder": r"first_and_later_answers\w+\[(?!indexed)",
        "lake/parquet_writers": r"filters_find\w+\[\d+-(pyarrow|pandas|duckdb)",
        "security/policy_forms": r"forms\[(?!INT) conversions\[(?!DATE-STRING)",
        "security/policy_histories": r"histories\[(?![01]\])",
        "security/policy_judge": r"statements\[(?![034]\])",
        "load/connector_read": "a_scan_waits",
        "load/routine_load": "oauth_tokens msk_iam an_offline_partition each_message_is_loaded_once a_recreated_topic avro_values "
                             "nested_avro an_avro_boolean debezium_deletes the_halves_of a_batch_with_colliding",
        "security/company_directory": r"size_limits\[(?!size=30) nested_groups\w+\[(?!dn) too_many a_replica\w+\[frozen",
        "security/directory": r"an_open_session\w+\[(?!lea) a_leaver\w+\[(?!removed) an_outage\[down settings_from_files",
        "security/privileges": "the_table_of_grants",
        "security/query_port_tls": r"clients_connect\[(?!pem) what_cannot_serve",
        "security/secrets": "masking_neither views_follow comments_and_hints a_location_cannot a_new_address",
        "sql/cases": r"case\[.*shared-data",
        "sql/kernels": r"results\[(?!0-0)",
        "sql/queries": "golden_cases_by_any_strategy",
        "sql/random_queries": r"generated_queries\[[124] correlated_membership\[[124]",
        "sql/round_trip": r"round_trip\[(?!DUPLICATE-local|PRIMARY-shared)",
        "storage/buckets": r"objects_of_the_previous_level small_and_large_writes\w+\[(?!PRIMARY-2) buckets_are_compacted",
        "storage/compaction": "the_fe_stops_during",
        "storage/formats": rf"engine_data\[(?!1-log|{RECENT}-snapshot)",
        "storage/generated_scans": r"scans_agree_with_duckdb\[(?!upserted) scans_of_hive",
        "storage/object_encoding": r"all_readers_agree\[(?!extremes|runs)",
        "storage/objects": r"a_new_cn_reads\w+\[(?!n-INT) a_write_to_a_key_table",
        "storage/path_columns": r"paths_agree\w+\[(?!keyed)",
        "storage/recovery_points": "jobs_are_restored expiry_repair only_a_successor latest_is_neither empty_databases a_drill "
                                   "a_missing_point functions_are a_name_conflict restoring_an_empty the_age_survives "
                                   "points_are_complete",
        "tables/changes": r"\w+\[bucket",
        "tables/delete_vectors": r"a_change_writes_only_its_rows\[(?!buckets) a_former_column a_delete_by_key",
        "tables/distributed_writes": r"\w+\[local statistics_and_merge auto_increment wide_rows",
        "tables/generated": r"however_rows_come\[(local-PRIMARY|bucket-DUPLICATE)",
        "tables/histories": r"histories\[one_fe",
        "tables/keys": r"\w+\[local",
        "tables/partition_pruning": r"pruned_queries\w+\[(?!ranges)",
        "tables/row_changes": r"\w+\[(UNIQUE|PRIMARY-local|PARTITION)",
        "tables/sort_key": r"every_writer_sorts\[(?!duplicate-local|primary_ordered-shared)",
        "workload/schedules": "sixty_days",
    },
    "faults": {
        "ha/faults": "sigkill_of_executors sigkill_of_the_parser a_node_that_hangs a_worker_that_forgets sigkill_of_everything "
                     "sigkill_of_a_backend",
        "ha/linearizable": "cut_off",
        "ha/quorum": "a_number_names what_others_cost restarts_one_by_one queries_elsewhere the_scaler_hears no_acknowledged_change",
        "workload/exchange": r"a_passing_fault\w+\[(?!PUT-answer0) a_lasting_fault consumers_read_while a_slow_request the_second_key "
                             "exchange_objects_are outputs_are_combined",
    },
    "limits": {
        "acceleration/query_cache": r"on_request_a_first_run entries_survive_compaction\[(?!PRIMARY)",
        "acceleration/reports": "one_cn_aggregates a_shared_join a_long_case",
        "lake/lake_aws": r"encrypted_multipart_upload\[moto one_day_of",
        "load/load_headers": "a_large_file",
        "security/trust": "huge_statements",
        "sql/common_decimal": "the_last_row_of_a_large",
        "storage/reclaim": "a_large_catalog",
        "storage/streaming": "shared_data_table_larger scan_reads_ahead concurrent_scans uncached_table damaged_object "
                             "objects_are_uploaded",
        "workload/queue": "many_clients a_node_that_joins a_hung_replica",
    },
    "clients": {
        "clients/drivers": r"jdbc\[(?!connector-j\]) python\[connector alembic\[mysql a_client_without connector_j_logs_in",
    },
    "packages": {
        "install/chart_install": "one_command_installs",
        "install/chart_values": "any_text_is the_packaged_chart",
    },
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
        return any(path.startswith(tuple(GROUPS[group].sources.split())) or GROUP_OF_FILE.get(path) == group for path in changed)

    return sorted(DEFAULT_GROUPS, key=lambda group: not is_changed(group))
