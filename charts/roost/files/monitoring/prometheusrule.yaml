# For prometheus-operator: the groups of rules.yaml (a test compares them).
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: roost
  namespace: roost-system
spec:
  groups:
  - name: roost-autoscaling
    rules:
    - alert: RoostQueriesWait
      expr: max by (namespace, cluster, pool) (roost_queue_oldest_wait_seconds) > 60
      for: 2m
      labels: {severity: warning}
      annotations:
        summary: "{{ $labels.namespace }}/{{ $labels.cluster }}: a query has waited {{ $value | humanizeDuration }}"
        description: Nodes do not come (maxReplicas, quota, no spot capacity), or one query needs more than the pool can give.
    - alert: RoostNodesDoNotCome
      expr: max by (namespace, cluster, pool) (roost_pool_desired) > max by (namespace, cluster, pool) (roost_pool_current)
      for: 10m
      labels: {severity: warning}
      annotations:
        summary: "{{ $labels.namespace }}/{{ $labels.cluster }}: fewer compute nodes than wanted for 10 minutes"
        description: Look for pending pods (kubectl get pods -l app.kubernetes.io/component=cn) and the NodeClaims of Karpenter.
    - alert: RoostLoadUnknown
      expr: max by (namespace, cluster, pool) (roost_snapshot_age_seconds) > 15
      for: 1m
      labels: {severity: critical}
      annotations:
        summary: "{{ $labels.namespace }}/{{ $labels.cluster }}: the scaler has not read the FE's queue for {{ $value | humanizeDuration }}"
        description: Replicas are held as they are. The FE is down, or refuses the scaler's token.
    - alert: RoostScalingFailed
      expr: sum by (kind) (roost_operator_clusters{condition="ScalingFailed"}) > 0
      for: 5m
      labels: {severity: critical}
      annotations:
        summary: "{{ $value }} of kind {{ $labels.kind }} do not scale as configured; their condition ScalingFailed has the cause"
    - alert: RoostScalerUnknown
      expr: rate(roost_operator_scaler_unknown_total[5m]) > 0.5 * rate(roost_operator_scaler_asks_total[5m]) and rate(roost_operator_scaler_asks_total[5m]) > 0
      for: 5m
      labels: {severity: warning}
      annotations:
        summary: The scaler does not answer the operator
        description: The operator's fast path to /scale is idle; with KEDA installed the HPA still follows.
  - name: roost-engine
    rules:
    - alert: RoostQueriesFail
      expr: sum by (namespace) (rate(starrocks_fe_query_err[5m])) > 0.05 * sum by (namespace) (rate(starrocks_fe_query_total[5m]))
      for: 5m
      labels: {severity: warning}
      annotations:
        summary: More than 5% of the queries fail
    - alert: RoostWritesNotCommitted
      expr: increase(roost_fe_abandoned_transactions_total[1h]) > 0
      labels: {severity: warning}
      annotations:
        summary: A connection ended with uncommitted writes, which were rolled back
    - alert: RoostQueueRefuses
      expr: increase(starrocks_fe_query_queue_rejected[5m]) > 0 or increase(starrocks_fe_query_queue_timeout[5m]) > 0
      labels: {severity: warning}
      annotations:
        summary: Queries are refused by a full queue, or time out in it
    - alert: RoostBackendDown
      expr: max by (namespace) (node_info{type="be_node_num",state="total"}) > max by (namespace) (node_info{type="be_node_num",state="alive"})
      for: 5m
      labels: {severity: critical}
      annotations:
        summary: A BE is not alive; its tablets have one replica less
    - alert: RoostDiskFull
      expr: starrocks_be_disks_avail_capacity < 0.1 * starrocks_be_disks_total_capacity
      for: 10m
      labels: {severity: critical}
      annotations:
        summary: "{{ $labels.instance }}: less than a tenth of {{ $labels.path }} is free"
    - alert: RoostFrontendDiskFull
      expr: roost_fe_disk_free_ratio < 0.1
      for: 10m
      labels: {severity: critical}
      annotations:
        summary: "{{ $labels.instance }}: less than a tenth of the catalog's volume is free"
    - alert: RoostMemoryHigh
      expr: starrocks_be_process_mem_bytes > 0.95 * starrocks_be_mem_limit_bytes
      for: 5m
      labels: {severity: warning}
      annotations:
        summary: "{{ $labels.instance }}: resident memory is at the limit"
    - alert: RoostExecutorsDie
      expr: increase(roost_executor_crashes_total[10m]) + increase(roost_executor_kills_total[10m]) > 3
      labels: {severity: warning}
      annotations:
        summary: "{{ $labels.instance }}: executor processes crash or pass their memory limit"
    - alert: RoostRowsetQuarantined
      expr: roost_rowsets_quarantined > 0
      labels: {severity: critical}
      annotations:
        summary: "{{ $labels.instance }}: torn files were moved away at start"
        description: Other replicas serve the tablet; compare SHOW TABLET and let it be copied anew.
  - name: roost-availability
    rules:
    - alert: RoostNodeLost
      expr: roost_operator_node_lost > 0
      for: 2m
      labels: {severity: warning}
      annotations:
        summary: "Node {{ $labels.node }} in zone {{ $labels.zone }} does not respond, and holds pods of a cluster"
    - alert: RoostFrontendLost
      expr: roost_fe_frontends_lost > 0
      for: 5m
      labels: {severity: critical}
      annotations:
        summary: "{{ $labels.instance }}: {{ $value }} FEs do not answer the leader; see SHOW FRONTENDS"
    - alert: RoostWorkerCutOff
      expr: roost_fe_workers_cut_off > 0
      for: 2m
      labels: {severity: warning}
      annotations:
        summary: "{{ $labels.instance }}: {{ $value }} workers cannot reach other workers or object storage; see their ErrMsg"
    - alert: RoostTabletsUnderReplicated
      expr: roost_fe_tablets_under_replicated > 0
      for: 10m
      labels: {severity: warning}
      annotations:
        summary: "{{ $labels.instance }}: {{ $value }} tablets are under-replicated; see SHOW BACKENDS"
    - alert: RoostTabletsUnwritable
      expr: roost_fe_tablets_unwritable > 0
      for: 1m
      labels: {severity: critical}
      annotations:
        summary: "{{ $labels.instance }}: {{ $value }} tablets have no write quorum; see SHOW BACKENDS"
    - alert: RoostTransactionStuck
      expr: roost_fe_transaction_oldest_seconds > 3600
      for: 5m
      labels: {severity: warning}
      annotations:
        summary: "{{ $labels.instance }}: a transaction has been open for over an hour; see SHOW PROC '/transactions'"
    - alert: RoostCatalogCopyOld
      expr: roost_fe_catalog_copy_age_seconds > 900
      for: 5m
      labels: {severity: critical}
      annotations:
        summary: "{{ $labels.instance }}: the catalog's copy in object storage is over 15 minutes old"
    - alert: RoostRecoveryPointOld
      expr: roost_fe_recovery_point_age_seconds > 300
      for: 5m
      labels: {severity: critical}
      annotations:
        summary: "{{ $labels.instance }}: the last recovery point is over 5 minutes old; see SHOW REPOSITORIES"
    - alert: RoostCertificateExpiring
      expr: (roost_fe_certificate_expiry_timestamp_seconds > 0) - time() < 604800
      for: 10m
      labels: {severity: critical}
      annotations:
        summary: "{{ $labels.instance }}: the TLS certificate expires within 7 days"
    - alert: RoostStorageOwnershipInDoubt
      expr: roost_fe_storage_in_doubt > 0
      for: 10m
      labels: {severity: warning}
      annotations:
        summary: "{{ $labels.instance }}: garbage collection in object storage is suspended; see the FE's log"
    - alert: RoostViewRefreshFailed
      expr: roost_fe_materialized_views_failed > 0
      for: 10m
      labels: {severity: warning}
      annotations:
        summary: "{{ $labels.instance }}: the last refresh of a materialized view failed"
    - alert: RoostJobFailed
      expr: increase(roost_fe_job_runs_total{state="FAILED"}[30m]) > 0
      labels: {severity: warning}
      annotations:
        summary: "{{ $labels.instance }}: a {{ $labels.type }} job failed and is not retried; see information_schema.job_runs"
    - alert: RoostJobRetrying
      expr: roost_fe_job_retrying_seconds > 600
      labels: {severity: warning}
      annotations:
        summary: "{{ $labels.instance }}: a {{ $labels.type }} job has been failing for over 10 minutes; see information_schema.job_runs"
    - alert: RoostJobStopped
      expr: roost_fe_jobs_stopped > 0
      for: 5m
      labels: {severity: warning}
      annotations:
        summary: "{{ $labels.instance }}: {{ $value }} {{ $labels.type }} jobs are paused by an error, or have a failed file or run"
    - alert: RoostLoadsFail
      expr: increase(starrocks_fe_txn_failed[10m]) > 5 + increase(starrocks_fe_txn_success[10m]) / 10
      for: 10m
      labels: {severity: warning}
      annotations:
        summary: "{{ $labels.instance }}: many loads and other writes fail; see SHOW LOAD"
    - alert: RoostStorageForked
      expr: roost_fe_storage_fork_time_seconds > 0 and time() - roost_fe_storage_fork_time_seconds < 86400
      for: 1m
      labels: {severity: warning}
      annotations:
        summary: "{{ $labels.instance }}: the cluster is a clone or a restored copy, or its clone took over its lineage"
  - name: roost-control
    rules:
    - alert: RoostNoLeader
      expr: max(roost_operator_leader) < 1 or absent(roost_operator_leader)
      for: 2m
      labels: {severity: critical}
      annotations:
        summary: No operator leads; nothing is reconciled
    - alert: RoostReconcileErrors
      expr: increase(roost_operator_reconcile_errors_total[10m]) > 5
      labels: {severity: warning}
      annotations:
        summary: Reconcile steps fail again and again; see the operator's log and the Degraded condition of the clusters
    - alert: RoostClustersDegraded
      expr: sum by (kind) (roost_operator_clusters{condition="Degraded"}) > 0
      for: 10m
      labels: {severity: warning}
      annotations:
        summary: "{{ $value }} of kind {{ $labels.kind }} are degraded; kubectl get src,warehouses -A and their Degraded condition say why"
    - alert: RoostWritesRefused
      expr: increase(roost_operator_writes_refused_total[10m]) > 0
      labels: {severity: warning}
      annotations:
        summary: The API server refuses what the operator writes (RBAC, quota, admission)
    - alert: RoostBackupsFail
      expr: roost_backup_schedules_failing > 0
      for: 30m
      labels: {severity: critical}
      annotations:
        summary: Scheduled backups are failing; see kubectl get roostscheduledbackups -A
