# For prometheus-operator: what to scrape. FE and workers answer /metrics without a token; the scaler asks for its own.
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: roost-engine
  namespace: roost-system
spec:
  namespaceSelector: {any: true}
  selector:
    matchExpressions:
    - {key: app.starrocks.ownerreference/name, operator: Exists}
    - {key: app.kubernetes.io/component, operator: In, values: [fe, fe-observer, be, cn]}
  jobLabel: app.kubernetes.io/component
  podMetricsEndpoints:
  # The relabelings add the cluster for the alerts, and the labels by which StarRocks' Kubernetes dashboard selects.
  - port: http-port
    path: /metrics
    interval: 15s
    relabelings:
    - {sourceLabels: [__meta_kubernetes_pod_label_app_starrocks_ownerreference_name], regex: "(.*)-(fe|fe-observer|be|cn)", targetLabel: cluster}
    - {sourceLabels: [__meta_kubernetes_pod_label_app_starrocks_ownerreference_name], targetLabel: service, replacement: "${1}-search"}
    - {sourceLabels: [service], regex: "(.*)-fe(-observer)?-search", targetLabel: app_starrocks_ownerreference_name}
  - port: webserver-port
    path: /metrics
    interval: 15s
    relabelings:
    - {sourceLabels: [__meta_kubernetes_pod_label_app_starrocks_ownerreference_name], regex: "(.*)-(fe|fe-observer|be|cn)", targetLabel: cluster}
    - {sourceLabels: [__meta_kubernetes_pod_label_app_starrocks_ownerreference_name], targetLabel: service, replacement: "${1}-service"}
    - {sourceLabels: [service], regex: "(.*)-..-service", targetLabel: app_starrocks_ownerreference_name}
    - {sourceLabels: [__meta_kubernetes_pod_label_app_kubernetes_io_component], targetLabel: app_kubernetes_io_component}
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: roost-operator
  namespace: roost-system
spec:
  selector: {matchLabels: {app.kubernetes.io/name: roost-operator}}
  jobLabel: app.kubernetes.io/name
  podMetricsEndpoints:
  # Its series carry the namespace of their cluster, which must not be renamed exported_namespace.
  - {port: metrics, path: /metrics, interval: 15s, honorLabels: true}
---
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: roost-scaler
  namespace: roost-system
spec:
  selector: {matchLabels: {app.kubernetes.io/name: roost-scaler}}
  jobLabel: app.kubernetes.io/name
  endpoints:
  - port: http
    path: /metrics
    interval: 5s
    # Its series carry the namespace of the pool, which must not be renamed exported_namespace.
    honorLabels: true
    authorization: {credentials: {name: roost-scaler-token, key: token}}
