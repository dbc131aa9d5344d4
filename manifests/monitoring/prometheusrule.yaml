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
      expr: max by (namespace, cluster, kind) (roost_operator_cluster_problem{problem="ScalingFailed"}) > 0
      for: 5m
      labels: {severity: critical}
      annotations:
        summary: "{{ $labels.namespace }}/{{ $labels.cluster }}: the {{ $labels.kind }} does not scale as configured; see its condition ScalingFailed"
    - alert: RoostScalerUnknown
      expr: max by (namespace, cluster, kind) (roost_operator_cluster_problem{problem="QueueUnknown"}) > 0
      for: 5m
      labels: {severity: warning}
      annotations:
        summary: "{{ $labels.namespace }}/{{ $labels.cluster }}: the scaler returns no CN count to the operator"
        description: The operator's fast path to /scale is idle; with KEDA installed the HPA still follows.
  - name: roost-engine
    rules:
    - alert: RoostQueriesFail
      expr: sum by (namespace, cluster) (rate(starrocks_fe_query_err[5m])) > 0.05 * sum by (namespace, cluster) (rate(starrocks_fe_query_total[5m]))
      for: 5m
      labels: {severity: warning}
      annotations:
        summary: "{{ $labels.namespace }}/{{ $labels.cluster }}: more than 5% of the queries fail"
    - alert: RoostWritesNotCommitted
      expr: increase(roost_fe_abandoned_transactions_total[1h]) > 0
      labels: {severity: warning}
      annotations:
        summary: "{{ $labels.namespace }}/{{ $labels.cluster }}: a connection ended with uncommitted writes, which were rolled back"
    - alert: RoostQueueRefuses
      expr: increase(starrocks_fe_query_queue_rejected[5m]) > 0 or increase(starrocks_fe_query_queue_timeout[5m]) > 0
      labels: {severity: warning}
      annotations:
        summary: "{{ $labels.namespace }}/{{ $labels.cluster }}: queries are refused by a full queue, or time out in it"
    - alert: RoostBackendDown
      expr: max by (namespace, cluster) (node_info{type="be_node_num",state="total"}) > max by (namespace, cluster) (node_info{type="be_node_num",state="alive"})
      for: 5m
      labels: {severity: critical}
      annotations:
        summary: "{{ $labels.namespace }}/{{ $labels.cluster }}: a BE is not alive; its tablets have one replica less"
    - alert: RoostDiskFull
      expr: starrocks_be_disks_avail_capacity < 0.1 * starrocks_be_disks_total_capacity
      for: 10m
      labels: {severity: critical}
      annotations:
        summary: "{{ $labels.namespace }}/{{ $labels.cluster }}, {{ $labels.instance }}: less than a tenth of {{ $labels.path }} is free"
    - alert: RoostFrontendDiskFull
      expr: roost_fe_disk_free_ratio < 0.1
      for: 10m
      labels: {severity: critical}
      annotations:
        summary: "{{ $labels.namespace }}/{{ $labels.cluster }}, {{ $labels.instance }}: less than a tenth of the catalog's volume is free"
    - alert: RoostMemoryHigh
      expr: starrocks_be_process_mem_bytes > 0.95 * starrocks_be_mem_limit_bytes
      for: 5m
      labels: {severity: warning}
      annotations:
        summary: "{{ $labels.namespace }}/{{ $labels.cluster }}, {{ $labels.instance }}: resident memory is at the limit"
    - alert: RoostExecutorsDie
      expr: increase(roost_executor_crashes_total[10m]) + increase(roost_executor_kills_total[10m]) > 3
      labels: {severity: warning}
      annotations:
        summary: "{{ $labels.namespace }}/{{ $labels.cluster }}, {{ $labels.instance }}: executor processes crash or pass their memory limit"
    - alert: RoostRowsetQuarantined
      expr: roost_rowsets_quarantined > 0
      labels: {severity: critical}
      annotations:
        summary: "{{ $labels.namespace }}/{{ $labels.cluster }}, {{ $labels.instance }}: torn files were moved away at start"
        description: Other replicas serve the tablet; compare SHOW TABLET and let it be copied anew.
  - name: roost-availability
    rules:
    - alert: RoostNodeLost
      expr: max by (namespace, cluster, node, zone) (roost_operator_cluster_node_lost) > 0
      for: 2m
      labels: {severity: warning}
      annotations:
        summary: "{{ $labels.namespace }}/{{ $labels.cluster }}: Node {{ $labels.node }} in zone {{ $labels.zone }} holds its pods and does not respond"
    - alert: RoostFrontendLost
      expr: roost_fe_frontends_lost > 0
      for: 5m
      labels: {severity: critical}
      annotations:
        summary: "{{ $labels.namespace }}/{{ $labels.cluster }}, {{ $labels.instance }}: {{ $value }} FEs do not answer the leader; see SHOW FRONTENDS"
    - alert: RoostWorkerCutOff
      expr: roost_fe_workers_cut_off > 0
      for: 2m
      labels: {severity: warning}
      annotations:
        summary: "{{ $labels.namespace }}/{{ $labels.cluster }}, {{ $labels.instance }}: {{ $value }} workers cannot reach other workers or object storage; see their ErrMsg"
    - alert: RoostTabletsUnderReplicated
      expr: roost_fe_tablets_under_replicated > 0
      for: 10m
      labels: {severity: warning}
      annotations:
        summary: "{{ $labels.namespace }}/{{ $labels.cluster }}, {{ $labels.instance }}: {{ $value }} tablets are under-replicated; see SHOW BACKENDS"
    - alert: RoostTabletsUnwritable
      expr: roost_fe_tablets_unwritable > 0
      for: 1m
      labels: {severity: critical}
      annotations:
        summary: "{{ $labels.namespace }}/{{ $labels.cluster }}, {{ $labels.instance }}: {{ $value }} tablets have no write quorum; see SHOW BACKENDS"
    - alert: RoostTransactionStuck
      expr: roost_fe_transaction_oldest_seconds > 3600
      for: 5m
      labels: {severity: warning}
      annotations:
        summary: "{{ $labels.namespace }}/{{ $labels.cluster }}, {{ $labels.instance }}: a transaction has been open for over an hour; see SHOW PROC '/transactions'"
    - alert: RoostCatalogCopyOld
      expr: roost_fe_catalog_copy_age_seconds > 900
      for: 5m
      labels: {severity: critical}
      annotations:
        summary: "{{ $labels.namespace }}/{{ $labels.cluster }}, {{ $labels.instance }}: the catalog's copy in object storage is over 15 minutes old"
    - alert: RoostRecoveryPointOld
      expr: roost_fe_recovery_point_age_seconds > 300
      for: 5m
      labels: {severity: critical}
      annotations:
        summary: "{{ $labels.namespace }}/{{ $labels.cluster }}, {{ $labels.instance }}: the last recovery point is over 5 minutes old; see SHOW REPOSITORIES"
    - alert: RoostCertificateExpiring
      expr: (roost_fe_certificate_expiry_timestamp_seconds > 0) - time() < 604800
      for: 10m
      labels: {severity: critical}
      annotations:
        summary: "{{ $labels.namespace }}/{{ $labels.cluster }}, {{ $labels.instance }}: the TLS certificate expires within 7 days"
    - alert: RoostStorageOwnershipInDoubt
      expr: roost_fe_storage_in_doubt > 0
      for: 10m
      labels: {severity: warning}
      annotations:
        summary: "{{ $labels.namespace }}/{{ $labels.cluster }}, {{ $labels.instance }}: garbage collection in object storage is suspended; see the FE's log"
    - alert: RoostViewRefreshFailed
      expr: roost_fe_materialized_views_failed > 0
      for: 10m
      labels: {severity: warning}
      annotations:
        summary: "{{ $labels.namespace }}/{{ $labels.cluster }}, {{ $labels.instance }}: the last refresh of a materialized view failed"
    - alert: RoostJobFailed
      expr: increase(roost_fe_job_runs_total{state="FAILED"}[30m]) > 0
      labels: {severity: warning}
      annotations:
        summary: "{{ $labels.namespace }}/{{ $labels.cluster }}, {{ $labels.instance }}: a {{ $labels.type }} job failed and is not retried; see information_schema.job_runs"
    - alert: RoostJobRetrying
      expr: roost_fe_job_retrying_seconds > 600
      labels: {severity: warning}
      annotations:
        summary: "{{ $labels.namespace }}/{{ $labels.cluster }}, {{ $labels.instance }}: a {{ $labels.type }} job has been failing for over 10 minutes; see information_schema.job_runs"
    - alert: RoostJobStopped
      expr: roost_fe_jobs_stopped > 0
      for: 5m
      labels: {severity: warning}
      annotations:
        summary: "{{ $labels.namespace }}/{{ $labels.cluster }}, {{ $labels.instance }}: {{ $value }} {{ $labels.type }} jobs are paused by an error, or have a failed file or run"
    - alert: RoostLoadsFail
      expr: increase(starrocks_fe_txn_failed[10m]) > 5 + increase(starrocks_fe_txn_success[10m]) / 10
      for: 10m
      labels: {severity: warning}
      annotations:
        summary: "{{ $labels.namespace }}/{{ $labels.cluster }}, {{ $labels.instance }}: many loads and other writes fail; see SHOW LOAD"
    - alert: RoostStorageForked
      expr: roost_fe_storage_fork_time_seconds > 0 and time() - roost_fe_storage_fork_time_seconds < 86400
      for: 1m
      labels: {severity: warning}
      annotations:
        summary: "{{ $labels.namespace }}/{{ $labels.cluster }}, {{ $labels.instance }}: the cluster is a clone or a restored copy, or its clone took over its lineage"
  - name: roost-control
    rules:
    - alert: RoostNoLeader
      expr: max(roost_operator_leader) < 1 or absent(roost_operator_leader)
      for: 2m
      labels: {severity: critical}
      annotations:
        summary: No operator leads, so none of its clusters is reconciled
    - alert: RoostReconcileErrors
      expr: max by (namespace, cluster, kind) (roost_operator_cluster_problem{problem="ReconcileFails"}) > 0
      for: 2m
      labels: {severity: warning}
      annotations:
        summary: "{{ $labels.namespace }}/{{ $labels.cluster }}: its reconciliation keeps failing; see the operator's log and the condition Degraded"
    - alert: RoostClustersDegraded
      expr: max by (namespace, cluster, kind) (roost_operator_cluster_problem{problem="Degraded"}) > 0
      for: 10m
      labels: {severity: warning}
      annotations:
        summary: "{{ $labels.namespace }}/{{ $labels.cluster }}: the {{ $labels.kind }} is degraded; see its condition Degraded"
    - alert: RoostStorageUnavailable
      expr: max by (namespace, cluster, kind) (roost_operator_cluster_problem{problem="StorageUnavailable"}) > 0
      for: 2m
      labels: {severity: critical}
      annotations:
        summary: "{{ $labels.namespace }}/{{ $labels.cluster }}: object storage refuses the credentials or is unreachable; see the condition StorageUnavailable"
    - alert: RoostWritesRefused
      expr: max by (namespace, cluster, kind) (roost_operator_cluster_problem{problem="WriteRefused"}) > 0
      for: 1m
      labels: {severity: warning}
      annotations:
        summary: "{{ $labels.namespace }}/{{ $labels.cluster }}: the API server refuses the operator's writes (RBAC, quota, admission)"
    - alert: RoostBackupsFail
      expr: max by (namespace, cluster, kind) (roost_operator_cluster_problem{problem="BackupFailing"}) > 0
      for: 30m
      labels: {severity: critical}
      annotations:
        summary: "{{ $labels.namespace }}/{{ $labels.cluster }}: a backup has failed or is overdue; see the condition BackupFailing"
