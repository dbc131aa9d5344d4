# The same through KEDA's prometheus trigger, asked of the scaler itself: it answers /api/v1/query for its own series, so
# no Prometheus stands between the queue and the nodes. ignoreNullValues: "false" is a must: an empty answer would count
# as 0. TriggerAuthentication: scaledobject-metrics-api.yaml.
apiVersion: keda.sh/v1alpha1
kind: ScaledObject
metadata:
  name: analytics-cn
  namespace: analytics
spec:
  scaleTargetRef: {apiVersion: starrocks.com/v1, kind: StarRocksCluster, name: analytics}
  pollingInterval: 1
  cooldownPeriod: 60
  minReplicaCount: 0
  maxReplicaCount: 40
  fallback: {failureThreshold: 3, replicas: 1, behavior: currentReplicasIfHigher}
  advanced:
    horizontalPodAutoscalerConfig:
      behavior:
        scaleUp:
          stabilizationWindowSeconds: 0
          tolerance: "0"
          policies: [{type: Pods, value: 1000, periodSeconds: 15}]
        scaleDown:
          stabilizationWindowSeconds: 0
          tolerance: "0"
          policies: [{type: Pods, value: 1000, periodSeconds: 15}]
  triggers:
  - type: prometheus
    metricType: AverageValue
    metadata:
      serverAddress: http://roost-scaler.roost-system.svc:9091
      query: roost_pool_desired{namespace="analytics",cluster="analytics",pool="cn"}
      threshold: "1"
      ignoreNullValues: "false"
      timeout: "800"
      authModes: bearer
    authenticationRef: {name: roost-scaler-prometheus}
---
apiVersion: keda.sh/v1alpha1
kind: TriggerAuthentication
metadata:
  name: roost-scaler-prometheus
  namespace: analytics
spec:
  secretTargetRef:
  - {parameter: bearerToken, name: roost-scaler-token, key: token}
  # With scaler.tls: use https in serverAddress, copy ca.crt from the scaler's TLS Secret into this one, and add
  # - {parameter: ca, name: roost-scaler-token, key: ca.crt}
