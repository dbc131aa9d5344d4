# A plain Prometheus in the cluster, without prometheus-operator: pods found by upstream's labels.
global: {scrape_interval: 15s, evaluation_interval: 15s}
rule_files: [rules.yaml]
scrape_configs:
- job_name: roost-engine
  kubernetes_sd_configs: [{role: pod}]
  relabel_configs:
  - {source_labels: [__meta_kubernetes_pod_label_app_kubernetes_io_component, __meta_kubernetes_pod_container_port_name], regex: "fe(-observer)?;http-port|(be|cn);webserver-port", action: keep}
  - {source_labels: [__meta_kubernetes_namespace], target_label: namespace}
  - {source_labels: [__meta_kubernetes_pod_name], target_label: pod}
  - {source_labels: [__meta_kubernetes_pod_label_app_starrocks_ownerreference_name], regex: "(.*)-(fe|fe-observer|be|cn)", target_label: cluster}
- job_name: roost-operator
  kubernetes_sd_configs: [{role: pod, namespaces: {names: [roost-system]}}]
  relabel_configs:
  - {source_labels: [__meta_kubernetes_pod_label_app_kubernetes_io_name, __meta_kubernetes_pod_container_port_name], regex: "roost-operator;metrics", action: keep}
- job_name: roost-scaler
  scrape_interval: 5s
  honor_labels: true
  authorization: {credentials_file: /etc/prometheus/roost-scaler/token}
  static_configs: [{targets: [roost-scaler.roost-system.svc:9091]}]
