# The first trigger's value is the desired count, so its target is 1. The user's triggers follow, and the highest decides.
# An unknown queue is a 503 at the scaler, so the fallback holds the replicas.
apiVersion: keda.sh/v1alpha1
kind: ScaledObject
metadata:
  name: "${name}-cn"
  namespace: "${namespace}"
  labels: {app.kubernetes.io/component: autoscaler, app.starrocks.ownerreference/name: "${name}"}
  annotations: ${scale.annotations}
  ownerReferences:
    - ${owner}
spec:
  scaleTargetRef: {apiVersion: starrocks.com/v1, kind: "${owner.kind}", name: "${owner.name}"}
  pollingInterval: ${scale.poll}
  cooldownPeriod: ${scale.cooldown}
  minReplicaCount: ${scale.min}
  maxReplicaCount: ${scale.max}
  fallback: {failureThreshold: 3, replicas: "${scale.fallback}", behavior: currentReplicasIfHigher}
  advanced:
    horizontalPodAutoscalerConfig:
      behavior:
        scaleUp: ${scale.up}
        scaleDown: ${scale.down}
  triggers:
    - type: ${scale.type}
      metricType: AverageValue
      metadata: ${scale.metadata}
      authenticationRef: ${scale.authRef}
    - ${scale.triggers}
