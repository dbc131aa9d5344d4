# A StarRocksCluster placed on the pools of this folder: each role on its own, FE one to a zone, BE and CN one to a
# machine; the operator makes the disruption budgets. Requests fit the smaller of the types (384 GiB), so that Karpenter may take any of them.
apiVersion: v1
kind: Namespace
metadata:
  name: analytics
---
apiVersion: starrocks.com/v1
kind: StarRocksCluster
metadata:
  name: analytics
  namespace: analytics
  annotations:
    roost.io/engine: "true"
spec:
  starRocksFeSpec:
    image: localhost/roost/engine:0.5.0
    replicas: 3
    requests: {cpu: "28", memory: 48Gi}
    limits: {memory: 48Gi}
    nodeSelector: {roost.io/role: fe}
    tolerations: [{key: roost.io/role, value: fe, effect: NoSchedule}]
    topologySpreadConstraints:
    - maxSkew: 1
      minDomains: 3
      topologyKey: topology.kubernetes.io/zone
      whenUnsatisfiable: DoNotSchedule
      labelSelector: {matchLabels: {app.kubernetes.io/component: fe, app.starrocks.ownerreference/name: analytics-fe}}
    storageVolumes:
    - {name: fe-meta, mountPath: /opt/starrocks/fe/meta, storageSize: 100Gi, storageClassName: roost-gp3}
  starRocksBeSpec:
    image: localhost/roost/engine:0.5.0
    replicas: 3
    requests: {cpu: "88", memory: 340Gi}
    limits: {memory: 340Gi}
    nodeSelector: {roost.io/role: be}
    tolerations: [{key: roost.io/role, value: be, effect: NoSchedule}]
    topologySpreadConstraints:
    - maxSkew: 1
      topologyKey: topology.kubernetes.io/zone
      whenUnsatisfiable: DoNotSchedule
      labelSelector: {matchLabels: {app.kubernetes.io/component: be, app.starrocks.ownerreference/name: analytics-be}}
    storageVolumes:
    - {name: be-data, mountPath: /opt/starrocks/be/storage, storageSize: 2000Gi, storageClassName: roost-gp3-1000}
  starRocksCnSpec:
    image: localhost/roost/engine:0.5.0
    requests: {cpu: "88", memory: 340Gi}
    limits: {memory: 340Gi}
    nodeSelector: {roost.io/role: cn}
    tolerations:
    - {key: roost.io/role, value: cn, effect: NoSchedule}
    - {key: roost.io/starting, operator: Exists, effect: NoSchedule}
    affinity:
      podAntiAffinity:
        requiredDuringSchedulingIgnoredDuringExecution:
        - topologyKey: kubernetes.io/hostname
          labelSelector: {matchLabels: {app.kubernetes.io/component: cn, app.starrocks.ownerreference/name: analytics-cn}}
    topologySpreadConstraints:
    - maxSkew: 1
      topologyKey: topology.kubernetes.io/zone
      whenUnsatisfiable: ScheduleAnyway
      labelSelector: {matchLabels: {app.kubernetes.io/component: cn, app.starrocks.ownerreference/name: analytics-cn}}
    terminationGracePeriodSeconds: 110
    roostAutoscaling:
      minReplicas: 0
      maxReplicas: 40
      waitTargetSeconds: 10
      scaleInWindowSeconds: 300
