# Argo CD knows no health of kinds that it does not know: these checks read the conditions of Roost's resources. Into its
# own ConfigMap, beside what is there: kubectl apply --server-side -n argocd -f health.yaml
# (with Argo CD's chart: configs.cm). Hibernated is healthy, paused is suspended.
apiVersion: v1
kind: ConfigMap
metadata:
  name: argocd-cm
  namespace: argocd
  labels: {app.kubernetes.io/name: argocd-cm, app.kubernetes.io/part-of: argocd}
data:
  resource.customizations.health.starrocks.com_StarRocksCluster: &health |
    local status = obj.status or {}
    if status.observedGeneration ~= obj.metadata.generation then
      return {status = "Progressing", message = "the operator has not looked at it yet"}
    end
    local is = {}
    for _, c in ipairs(status.conditions or {}) do
      if c.status == "True" then is[c.type] = c end
    end
    if is.Stalled then
      return {status = "Degraded", message = is.Stalled.reason .. ": " .. is.Stalled.message}
    elseif is.Paused then
      return {status = "Suspended", message = is.Paused.message}
    elseif is.Ready then
      return {status = "Healthy", message = is.Ready.message}
    end
    local why = is.Degraded or is.Progressing or {message = "not ready"}
    return {status = "Progressing", message = why.message}
  resource.customizations.health.starrocks.com_StarRocksWarehouse: *health
  resource.customizations.health.roost.io_RoostBackup: &ready |
    local status = obj.status or {}
    local ready = (status.conditions or {})[1]
    if ready == nil or status.observedGeneration ~= obj.metadata.generation then
      return {status = "Progressing", message = "the operator has not looked at it yet"}
    elseif ready.status == "True" then
      return {status = "Healthy", message = ready.reason}
    elseif ready.reason == "Running" or ready.reason == "ClusterUnavailable" then
      return {status = "Progressing", message = ready.message}
    end
    return {status = "Degraded", message = ready.reason .. ": " .. ready.message}
  resource.customizations.health.roost.io_RoostScheduledBackup: *ready
  resource.customizations.health.roost.io_RoostRestore: *ready
  resource.customizations.health.roost.io_RoostDatabase: *ready
  resource.customizations.health.roost.io_RoostRole: *ready
  resource.customizations.health.roost.io_RoostUser: *ready
  resource.customizations.health.roost.io_RoostBackendPool: *ready
