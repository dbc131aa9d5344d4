apiVersion: starrocks.com/v1
kind: StarRocksCluster
metadata:
  name: roost
  namespace: data
  uid: 11111111-2222-3333-4444-555555555555
  annotations: {roost.io/engine: "true"}
spec:
  restore: {repository: {location: "s3://backups/roost"}, pointInTime: latest}
  starRocksFeSpec:
    image: roost/engine:1.0.0
    imagePullPolicy: Always
    replicas: 1
    roostFeatureLevelHold: 12
    runAsNonRoot: true
    readOnlyRootFilesystem: true
    serviceAccount: fe
    podLabels: {team: data, app.kubernetes.io/component: stolen}
    annotations: {note: a}
    requests: {cpu: 500m, memory: 1Gi}
    limits: {memory: 2Gi}
    configMapInfo: {configMapName: fe-conf, resolveKey: fe.conf}
    secrets:
    - {name: s3, mountPath: /etc/roost/s3}
    storageVolumes:
    - {name: fe-meta, mountPath: /opt/starrocks/fe/meta, storageSize: 1Gi, storageClassName: fast}
    service:
      type: LoadBalancer
      loadBalancerIP: 10.1.2.3
      loadBalancerSourceRanges: [10.0.0.0/8]
      annotations: {lb: nlb}
      labels: {outer: "yes"}
      ports:
      - {name: query, port: 3306}
  starRocksCnSpec:
    image: roost/engine:1.0.0
    replicas: 2
    runAsNonRoot: true
    readOnlyRootFilesystem: true
    terminationGracePeriodSeconds: 300
    startupProbeFailureSeconds: 12
    livenessProbeFailureSeconds: 0
    capabilities: {drop: [ALL]}
    nodeSelector: {pool: cn}
    tolerations:
    - {key: cn, operator: Exists}
    hostAliases:
    - {ip: 10.9.9.9, hostnames: [meta]}
    imagePullSecrets:
    - {name: pull}
    cnEnvVars:
    - {name: LOG_CONSOLE, value: "1"}
    - {name: POD_IP, value: 127.0.0.1}
    configMaps:
    - {name: cn-conf, mountPath: /opt/starrocks/cn/conf/cn.conf, subPath: cn.conf}
    storageVolumes:
    - {name: cn-cache, mountPath: /opt/starrocks/cn/cache, storageSize: 5Gi}
    sidecars:
    - {name: tail, image: busybox}
    updateStrategy: {rollingUpdate: {maxUnavailable: 1}}
    lifecycle: {postStart: {exec: {command: [/bin/true]}}}
    roostAutoscaling: {minReplicas: 1, maxReplicas: 3}
---
apiVersion: v1
kind: ConfigMap
metadata: {name: fe-conf, namespace: data}
data:
  fe.conf: |
    http_port = 8031
    query_port = 9031
    arrow_flight_port = 9408
---
apiVersion: v1
kind: ConfigMap
metadata: {name: cn-conf, namespace: data}
data:
  cn.conf: |
    webserver_port = 8049
    heartbeat_service_port = 9059
