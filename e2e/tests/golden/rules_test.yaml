# promtool test rules: for each alert series that must raise it, then series that must not.
rule_files:
- rules.yaml
evaluation_interval: 1m
tests:
- interval: 1m
  input_series:
  - series: roost_queue_oldest_wait_seconds{namespace="n",cluster="c",pool="cn"}
    values: 90x20
  alert_rule_test:
  - eval_time: 5m
    alertname: RoostQueriesWait
    exp_alerts:
    - exp_labels:
        severity: warning
        namespace: n
        cluster: c
        pool: cn
- interval: 1m
  input_series:
  - series: roost_queue_oldest_wait_seconds{namespace="n",cluster="c",pool="cn"}
    values: 30x20
  alert_rule_test:
  - eval_time: 5m
    alertname: RoostQueriesWait
    exp_alerts: []
- interval: 1m
  input_series:
  - series: roost_pool_desired{namespace="n",cluster="c",pool="cn"}
    values: 4x30
  - series: roost_pool_current{namespace="n",cluster="c",pool="cn"}
    values: 2x30
  alert_rule_test:
  - eval_time: 15m
    alertname: RoostNodesDoNotCome
    exp_alerts:
    - exp_labels:
        severity: warning
        namespace: n
        cluster: c
        pool: cn
- interval: 1m
  input_series:
  - series: roost_pool_desired{namespace="n",cluster="c",pool="cn"}
    values: 4x30
  - series: roost_pool_current{namespace="n",cluster="c",pool="cn"}
    values: 2x7 4x20
  alert_rule_test:
  - eval_time: 15m
    alertname: RoostNodesDoNotCome
    exp_alerts: []
- interval: 1m
  input_series:
  - series: roost_snapshot_age_seconds{namespace="n",cluster="c",pool="cn"}
    values: 20x10
  alert_rule_test:
  - eval_time: 5m
    alertname: RoostLoadUnknown
    exp_alerts:
    - exp_labels:
        severity: critical
        namespace: n
        cluster: c
        pool: cn
- interval: 1m
  input_series:
  - series: roost_snapshot_age_seconds{namespace="n",cluster="c",pool="cn"}
    values: 1x10
  alert_rule_test:
  - eval_time: 5m
    alertname: RoostLoadUnknown
    exp_alerts: []
- interval: 1m
  input_series:
  - series: starrocks_fe_query_err{namespace="n",instance="i"}
    values: 0+10x20
  - series: starrocks_fe_query_total{namespace="n",instance="i"}
    values: 0+100x20
  alert_rule_test:
  - eval_time: 15m
    alertname: RoostQueriesFail
    exp_alerts:
    - exp_labels:
        severity: warning
        namespace: n
- interval: 1m
  input_series:
  - series: starrocks_fe_query_err{namespace="n",instance="i"}
    values: 0+1x20
  - series: starrocks_fe_query_total{namespace="n",instance="i"}
    values: 0+100x20
  alert_rule_test:
  - eval_time: 15m
    alertname: RoostQueriesFail
    exp_alerts: []
- interval: 1m
  input_series:
  - series: roost_fe_abandoned_transactions_total{namespace="n",instance="i"}
    values: 0 0 0 1 1
  alert_rule_test:
  - eval_time: 2m
    alertname: RoostWritesNotCommitted
    exp_alerts: []
  - eval_time: 4m
    alertname: RoostWritesNotCommitted
    exp_alerts:
    - exp_labels:
        severity: warning
        namespace: n
        instance: i
- interval: 1m
  input_series:
  - series: starrocks_fe_query_queue_rejected{namespace="n",instance="i"}
    values: 0 0 3 3 3
  alert_rule_test:
  - eval_time: 4m
    alertname: RoostQueueRefuses
    exp_alerts:
    - exp_labels:
        severity: warning
        namespace: n
        instance: i
- interval: 1m
  input_series:
  - series: starrocks_fe_query_queue_rejected{namespace="n",instance="i"}
    values: 3x5
  - series: starrocks_fe_query_queue_timeout{namespace="n",instance="i"}
    values: '0x5'
  alert_rule_test:
  - eval_time: 4m
    alertname: RoostQueueRefuses
    exp_alerts: []
- interval: 1m
  input_series:
  - series: node_info{namespace="n",type="be_node_num",state="total"}
    values: 3x20
  - series: node_info{namespace="n",type="be_node_num",state="alive"}
    values: 2x20
  alert_rule_test:
  - eval_time: 10m
    alertname: RoostBackendDown
    exp_alerts:
    - exp_labels:
        severity: critical
        namespace: n
- interval: 1m
  input_series:
  - series: node_info{namespace="n",type="be_node_num",state="total"}
    values: 3x20
  - series: node_info{namespace="n",type="be_node_num",state="alive"}
    values: 3x20
  alert_rule_test:
  - eval_time: 10m
    alertname: RoostBackendDown
    exp_alerts: []
- interval: 1m
  input_series:
  - series: starrocks_be_disks_avail_capacity{namespace="n",instance="i",path="/s"}
    values: 5x30
  - series: starrocks_be_disks_total_capacity{namespace="n",instance="i",path="/s"}
    values: 100x30
  alert_rule_test:
  - eval_time: 15m
    alertname: RoostDiskFull
    exp_alerts:
    - exp_labels:
        severity: critical
        namespace: n
        instance: i
        path: /s
- interval: 1m
  input_series:
  - series: starrocks_be_disks_avail_capacity{namespace="n",instance="i",path="/s"}
    values: 50x30
  - series: starrocks_be_disks_total_capacity{namespace="n",instance="i",path="/s"}
    values: 100x30
  alert_rule_test:
  - eval_time: 15m
    alertname: RoostDiskFull
    exp_alerts: []
- interval: 1m
  input_series:
  - series: starrocks_be_process_mem_bytes{namespace="n",instance="i"}
    values: 99x30
  - series: starrocks_be_mem_limit_bytes{namespace="n",instance="i"}
    values: 100x30
  alert_rule_test:
  - eval_time: 10m
    alertname: RoostMemoryHigh
    exp_alerts:
    - exp_labels:
        severity: warning
        namespace: n
        instance: i
- interval: 1m
  input_series:
  - series: starrocks_be_process_mem_bytes{namespace="n",instance="i"}
    values: 50x30
  - series: starrocks_be_mem_limit_bytes{namespace="n",instance="i"}
    values: 100x30
  alert_rule_test:
  - eval_time: 10m
    alertname: RoostMemoryHigh
    exp_alerts: []
- interval: 1m
  input_series:
  - series: roost_executor_crashes_total{namespace="n",instance="i"}
    values: 0+1x20
  - series: roost_executor_kills_total{namespace="n",instance="i"}
    values: '0x20'
  alert_rule_test:
  - eval_time: 15m
    alertname: RoostExecutorsDie
    exp_alerts:
    - exp_labels:
        severity: warning
        namespace: n
        instance: i
- interval: 1m
  input_series:
  - series: roost_executor_crashes_total{namespace="n",instance="i"}
    values: 1x20
  - series: roost_executor_kills_total{namespace="n",instance="i"}
    values: '0x20'
  alert_rule_test:
  - eval_time: 15m
    alertname: RoostExecutorsDie
    exp_alerts: []
- interval: 1m
  input_series:
  - series: roost_rowsets_quarantined{namespace="n",instance="i"}
    values: 1x5
  alert_rule_test:
  - eval_time: 3m
    alertname: RoostRowsetQuarantined
    exp_alerts:
    - exp_labels:
        severity: critical
        namespace: n
        instance: i
- interval: 1m
  input_series:
  - series: roost_rowsets_quarantined{namespace="n",instance="i"}
    values: '0x5'
  alert_rule_test:
  - eval_time: 3m
    alertname: RoostRowsetQuarantined
    exp_alerts: []
- interval: 1m
  input_series:
  - series: roost_operator_leader{instance="o"}
    values: '0x10'
  alert_rule_test:
  - eval_time: 5m
    alertname: RoostNoLeader
    exp_alerts:
    - exp_labels:
        severity: critical
- interval: 1m
  input_series:
  - series: roost_operator_leader{instance="o"}
    values: 1x10
  - series: roost_operator_leader{instance="standby"}
    values: '0x10'
  alert_rule_test:
  - eval_time: 5m
    alertname: RoostNoLeader
    exp_alerts: []
- interval: 1m
  input_series:
  - {series: 'roost_fe_tablets_under_replicated{instance="bad"}', values: 3x20}
  - {series: 'roost_fe_tablets_under_replicated{instance="good"}', values: "0x20"}
  - {series: 'roost_fe_tablets_unwritable{instance="bad"}', values: 3x20}
  - {series: 'roost_fe_tablets_unwritable{instance="good"}', values: "0x20"}
  - {series: 'roost_fe_transaction_oldest_seconds{instance="bad"}', values: 4000x20}
  - {series: 'roost_fe_transaction_oldest_seconds{instance="good"}', values: "600x20"}
  - {series: 'roost_fe_catalog_copy_age_seconds{instance="bad"}', values: 1000x20}
  - {series: 'roost_fe_catalog_copy_age_seconds{instance="good"}', values: "60x20"}
  - {series: 'roost_fe_materialized_views_failed{instance="bad"}', values: 1x20}
  - {series: 'roost_fe_materialized_views_failed{instance="good"}', values: "0x20"}
  - {series: 'roost_fe_storage_in_doubt{instance="bad"}', values: 1x20}
  - {series: 'roost_fe_storage_in_doubt{instance="good"}', values: "0x20"}
  - {series: 'roost_fe_storage_fork_time_seconds{instance="bad"}', values: 60x20}
  - {series: 'roost_fe_storage_fork_time_seconds{instance="good"}', values: "0x20"}
  alert_rule_test:
  - {eval_time: 15m, alertname: RoostTabletsUnderReplicated, exp_alerts: [{exp_labels: {severity: warning, instance: bad}}]}
  - {eval_time: 15m, alertname: RoostTabletsUnwritable, exp_alerts: [{exp_labels: {severity: critical, instance: bad}}]}
  - {eval_time: 15m, alertname: RoostTransactionStuck, exp_alerts: [{exp_labels: {severity: warning, instance: bad}}]}
  - {eval_time: 15m, alertname: RoostCatalogCopyOld, exp_alerts: [{exp_labels: {severity: critical, instance: bad}}]}
  - {eval_time: 15m, alertname: RoostStorageOwnershipInDoubt, exp_alerts: [{exp_labels: {severity: warning, instance: bad}}]}
  - {eval_time: 15m, alertname: RoostViewRefreshFailed, exp_alerts: [{exp_labels: {severity: warning, instance: bad}}]}
  - {eval_time: 15m, alertname: RoostStorageForked, exp_alerts: [{exp_labels: {severity: warning, instance: bad}}]}
- interval: 1m
  input_series:
  - {series: 'roost_fe_job_runs_total{type="task",state="FAILED"}', values: 0x10 1x60}
  - {series: 'roost_fe_job_runs_total{type="pipe",state="FAILED"}', values: 3x70}
  - {series: 'roost_fe_job_runs_total{type="pipe",state="RETRYING"}', values: 0+1x70}
  - {series: 'roost_fe_job_retrying_seconds{type="compaction"}', values: 0+60x30}
  - {series: 'roost_fe_job_retrying_seconds{type="pipe"}', values: 20x30}
  - {series: 'roost_fe_jobs_stopped{type="routine_load"}', values: 1x30}
  - {series: 'roost_fe_jobs_stopped{type="pipe"}', values: "0x30"}
  - {series: 'starrocks_fe_txn_failed{instance="bad"}', values: 0+2x30}
  - {series: 'starrocks_fe_txn_success{instance="bad"}', values: 0+2x30}
  - {series: 'starrocks_fe_txn_failed{instance="good"}', values: 0+2x30}
  - {series: 'starrocks_fe_txn_success{instance="good"}', values: 0+100x30}
  - {series: 'roost_fe_disk_free_ratio{instance="bad"}', values: 0.05x30}
  - {series: 'roost_fe_disk_free_ratio{instance="good"}', values: 0.5x30}
  alert_rule_test:
  - {eval_time: 20m, alertname: RoostFrontendDiskFull, exp_alerts: [{exp_labels: {severity: critical, instance: bad}}]}
  - {eval_time: 20m, alertname: RoostJobFailed, exp_alerts: [{exp_labels: {severity: warning, type: task, state: FAILED}}]}
  - {eval_time: 60m, alertname: RoostJobFailed, exp_alerts: []}
  - {eval_time: 20m, alertname: RoostJobRetrying, exp_alerts: [{exp_labels: {severity: warning, type: compaction}}]}
  - {eval_time: 20m, alertname: RoostJobStopped, exp_alerts: [{exp_labels: {severity: warning, type: routine_load}}]}
  - {eval_time: 20m, alertname: RoostLoadsFail, exp_alerts: [{exp_labels: {severity: warning, instance: bad}}]}
- interval: 1m
  input_series:
  - {series: 'roost_fe_recovery_point_age_seconds{instance="bad"}', values: 0+60x20}
  - {series: 'roost_fe_recovery_point_age_seconds{instance="good"}', values: 15x20}
  - {series: 'roost_fe_certificate_expiry_timestamp_seconds{instance="bad"}', values: 86400x20}
  - {series: 'roost_fe_certificate_expiry_timestamp_seconds{instance="good"}', values: 2592000x20}
  - {series: 'roost_fe_certificate_expiry_timestamp_seconds{instance="plain"}', values: 0x20}
  alert_rule_test:
  - {eval_time: 15m, alertname: RoostRecoveryPointOld, exp_alerts: [{exp_labels: {severity: critical, instance: bad}}]}
  - {eval_time: 15m, alertname: RoostCertificateExpiring, exp_alerts: [{exp_labels: {severity: critical, instance: bad}}]}
- interval: 1m
  input_series:
  - {series: 'roost_fe_frontends_lost{instance="bad"}', values: 1x20}
  - {series: 'roost_fe_frontends_lost{instance="good"}', values: "0x20"}
  - {series: 'roost_fe_workers_cut_off{instance="bad"}', values: 1x20}
  - {series: 'roost_fe_workers_cut_off{instance="good"}', values: "0x20"}
  alert_rule_test:
  - {eval_time: 15m, alertname: RoostFrontendLost, exp_alerts: [{exp_labels: {severity: critical, instance: bad}}]}
  - {eval_time: 15m, alertname: RoostWorkerCutOff, exp_alerts: [{exp_labels: {severity: warning, instance: bad}}]}
- interval: 1m
  input_series:
  - {series: 'roost_operator_cluster_problem{namespace="n",cluster="scalingfailed",kind="k",problem="ScalingFailed"}', values: 1x40}
  - {series: 'roost_operator_cluster_problem{namespace="n",cluster="queueunknown",kind="k",problem="QueueUnknown"}', values: 1x40}
  - {series: 'roost_operator_cluster_problem{namespace="n",cluster="reconcilefails",kind="k",problem="ReconcileFails"}', values: 1x40}
  - {series: 'roost_operator_cluster_problem{namespace="n",cluster="degraded",kind="k",problem="Degraded"}', values: 1x40}
  - {series: 'roost_operator_cluster_problem{namespace="n",cluster="storageunavailable",kind="k",problem="StorageUnavailable"}', values: 1x40}
  - {series: 'roost_operator_cluster_problem{namespace="n",cluster="writerefused",kind="k",problem="WriteRefused"}', values: 1x40}
  - {series: 'roost_operator_cluster_problem{namespace="n",cluster="backupfailing",kind="k",problem="BackupFailing"}', values: 1x40}
  - {series: 'roost_operator_cluster_node_lost{namespace="n",cluster="c",node="m",zone="z"}', values: 1x40}
  alert_rule_test:
  - {eval_time: 0m, alertname: RoostScalingFailed, exp_alerts: []}
  - {eval_time: 35m, alertname: RoostScalingFailed, exp_alerts: [{exp_labels: {severity: critical, namespace: n, cluster: scalingfailed, kind: k}}]}
  - {eval_time: 0m, alertname: RoostScalerUnknown, exp_alerts: []}
  - {eval_time: 35m, alertname: RoostScalerUnknown, exp_alerts: [{exp_labels: {severity: warning, namespace: n, cluster: queueunknown, kind: k}}]}
  - {eval_time: 0m, alertname: RoostReconcileErrors, exp_alerts: []}
  - {eval_time: 35m, alertname: RoostReconcileErrors, exp_alerts: [{exp_labels: {severity: warning, namespace: n, cluster: reconcilefails, kind: k}}]}
  - {eval_time: 0m, alertname: RoostClustersDegraded, exp_alerts: []}
  - {eval_time: 35m, alertname: RoostClustersDegraded, exp_alerts: [{exp_labels: {severity: warning, namespace: n, cluster: degraded, kind: k}}]}
  - {eval_time: 0m, alertname: RoostStorageUnavailable, exp_alerts: []}
  - {eval_time: 35m, alertname: RoostStorageUnavailable, exp_alerts: [{exp_labels: {severity: critical, namespace: n, cluster: storageunavailable, kind: k}}]}
  - {eval_time: 0m, alertname: RoostWritesRefused, exp_alerts: []}
  - {eval_time: 35m, alertname: RoostWritesRefused, exp_alerts: [{exp_labels: {severity: warning, namespace: n, cluster: writerefused, kind: k}}]}
  - {eval_time: 0m, alertname: RoostBackupsFail, exp_alerts: []}
  - {eval_time: 35m, alertname: RoostBackupsFail, exp_alerts: [{exp_labels: {severity: critical, namespace: n, cluster: backupfailing, kind: k}}]}
  - {eval_time: 1m, alertname: RoostNodeLost, exp_alerts: []}
  - {eval_time: 5m, alertname: RoostNodeLost, exp_alerts: [{exp_labels: {severity: warning, namespace: n, cluster: c, node: m, zone: z}}]}
