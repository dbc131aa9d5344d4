apiVersion: v1
kind: Service
metadata:
  labels: {app.kubernetes.io/component: fe, app.starrocks.ownerreference/name: roost}
  name: roost-fe-search
  namespace: data
  ownerReferences:
  - {apiVersion: starrocks.com/v1, blockOwnerDeletion: true, controller: true, kind: StarRocksCluster, name: roost, uid: 11111111-2222-3333-4444-555555555555}
spec:
  clusterIP: None
  ports:
  - {appProtocol: mysql, name: query-port, port: 9031, protocol: TCP, targetPort: 9031}
  publishNotReadyAddresses: true
  selector: {app.kubernetes.io/component: fe, app.starrocks.ownerreference/name: roost-fe}
---
apiVersion: v1
kind: Service
metadata:
  annotations: {lb: nlb}
  labels: {app.kubernetes.io/component: fe, app.starrocks.ownerreference/name: roost, outer: 'yes'}
  name: roost-fe-service
  namespace: data
  ownerReferences:
  - {apiVersion: starrocks.com/v1, blockOwnerDeletion: true, controller: true, kind: StarRocksCluster, name: roost, uid: 11111111-2222-3333-4444-555555555555}
spec:
  loadBalancerIP: 10.1.2.3
  loadBalancerSourceRanges: [10.0.0.0/8]
  ports:
  - {name: http, port: 8031, protocol: TCP, targetPort: 8031}
  - {appProtocol: mysql, name: query, port: 3306, protocol: TCP, targetPort: 9031}
  - {name: arrow-flight, port: 9408, protocol: TCP, targetPort: 9408}
  selector: {app.kubernetes.io/component: fe, app.starrocks.ownerreference/name: roost-fe}
  type: LoadBalancer
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  labels: {app.kubernetes.io/component: fe, app.starrocks.ownerreference/name: roost}
  name: roost-fe
  namespace: data
  ownerReferences:
  - {apiVersion: starrocks.com/v1, blockOwnerDeletion: true, controller: true, kind: StarRocksCluster, name: roost, uid: 11111111-2222-3333-4444-555555555555}
spec:
  podManagementPolicy: Parallel
  replicas: 1
  selector:
    matchLabels: {app.kubernetes.io/component: fe, app.starrocks.ownerreference/name: roost-fe}
  serviceName: roost-fe-search
  template:
    metadata:
      annotations: {note: a}
      labels: {app.kubernetes.io/component: fe, app.starrocks.ownerreference/name: roost-fe, team: data}
      name: roost-fe
      namespace: data
    spec:
      automountServiceAccountToken: false
      containers:
      - args: [$(FE_SERVICE_NAME)]
        command: [/opt/starrocks/fe_entrypoint.sh]
        env:
        - name: POD_NAME
          valueFrom:
            fieldRef: {fieldPath: metadata.name}
        - name: POD_IP
          valueFrom:
            fieldRef: {fieldPath: status.podIP}
        - name: HOST_IP
          valueFrom:
            fieldRef: {fieldPath: status.hostIP}
        - name: POD_NAMESPACE
          valueFrom:
            fieldRef: {fieldPath: metadata.namespace}
        - {name: HOST_TYPE, value: FQDN}
        - {name: COMPONENT_NAME, value: fe}
        - {name: FE_SERVICE_NAME, value: roost-fe-service.data}
        - {name: CONFIGMAP_MOUNT_PATH, value: /etc/starrocks/fe/conf}
        - {name: ROOST_TOKEN_FILE, value: /etc/roost/token/token}
        - {name: ROOST_CATALOG_KEY_FILE, value: /etc/roost/catalog-key/keys}
        - name: ROOST_CLUSTER_FOUNDED
          valueFrom:
            configMapKeyRef: {key: persistent, name: roost-fe-founded, optional: true}
        - {name: ROOST_AWAIT_RESTORE, value: "true"}
        - {name: ROOST_FEATURE_LEVEL_HOLD, value: "12"}
        image: roost/engine:1.0.0
        imagePullPolicy: Always
        lifecycle:
          preStop:
            exec:
              command: [/bin/bash, -c, /opt/starrocks/fe/bin/stop_fe.sh -g]
        livenessProbe:
          failureThreshold: 3
          httpGet: {path: /api/health, port: 8031}
          periodSeconds: 5
        name: fe
        ports:
        - {containerPort: 8031, name: http-port, protocol: TCP}
        - {containerPort: 9020, name: rpc-port, protocol: TCP}
        - {containerPort: 9031, name: query-port, protocol: TCP}
        readinessProbe:
          failureThreshold: 3
          httpGet: {path: /api/health, port: 8031}
          periodSeconds: 5
        resources:
          limits: {memory: 2Gi}
          requests: {cpu: 500m, memory: 1Gi}
        securityContext:
          allowPrivilegeEscalation: false
          capabilities:
            drop: [ALL]
          readOnlyRootFilesystem: true
          runAsGroup: 1000
          runAsNonRoot: true
          runAsUser: 1000
        startupProbe:
          failureThreshold: 60
          httpGet: {path: /api/health, port: 8031}
          periodSeconds: 5
        volumeMounts:
        - {mountPath: /opt/starrocks/fe/meta, name: fe-meta}
        - {mountPath: /opt/starrocks/fe/log, name: fe-log}
        - {mountPath: /etc/starrocks/fe/conf, name: fe-conf}
        - {mountPath: /etc/roost/s3, name: s3-3071}
        - {mountPath: /tmp, name: roost-tmp}
        - {mountPath: /etc/roost/token, name: roost-token, readOnly: true}
        - {mountPath: /etc/roost/catalog-key, name: roost-catalog-key, readOnly: true}
      securityContext:
        fsGroup: 1000
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      serviceAccountName: fe
      serviceAccount: fe
      terminationGracePeriodSeconds: 120
      volumes:
      - name: fe-meta
        persistentVolumeClaim: {claimName: fe-meta}
      - emptyDir: {}
        name: fe-log
      - configMap: {name: fe-conf}
        name: fe-conf
      - name: s3-3071
        secret: {secretName: s3}
      - emptyDir: {}
        name: roost-tmp
      - name: roost-token
        secret: {secretName: roost-roost-token}
      - name: roost-catalog-key
        secret: {secretName: roost-roost-catalog-key}
  updateStrategy:
    rollingUpdate: {partition: 0}
    type: RollingUpdate
  volumeClaimTemplates:
  - apiVersion: v1
    kind: PersistentVolumeClaim
    metadata: {name: fe-meta}
    spec:
      accessModes: [ReadWriteOnce]
      resources:
        requests: {storage: 1Gi}
      storageClassName: fast
---
apiVersion: v1
kind: Service
metadata:
  labels: {app.kubernetes.io/component: cn, app.starrocks.ownerreference/name: roost}
  name: roost-cn-search
  namespace: data
  ownerReferences:
  - {apiVersion: starrocks.com/v1, blockOwnerDeletion: true, controller: true, kind: StarRocksCluster, name: roost, uid: 11111111-2222-3333-4444-555555555555}
spec:
  clusterIP: None
  ports:
  - {name: heartbeat, port: 9059, protocol: TCP, targetPort: 9059}
  publishNotReadyAddresses: true
  selector: {app.kubernetes.io/component: cn, app.starrocks.ownerreference/name: roost-cn}
---
apiVersion: v1
kind: Service
metadata:
  labels: {app.kubernetes.io/component: cn, app.starrocks.ownerreference/name: roost}
  name: roost-cn-service
  namespace: data
  ownerReferences:
  - {apiVersion: starrocks.com/v1, blockOwnerDeletion: true, controller: true, kind: StarRocksCluster, name: roost, uid: 11111111-2222-3333-4444-555555555555}
spec:
  ports:
  - {name: thrift, port: 9060, protocol: TCP, targetPort: 9060}
  - {name: webserver, port: 8049, protocol: TCP, targetPort: 8049}
  - {name: heartbeat, port: 9059, protocol: TCP, targetPort: 9059}
  - {name: brpc, port: 8060, protocol: TCP, targetPort: 8060}
  selector: {app.kubernetes.io/component: cn, app.starrocks.ownerreference/name: roost-cn}
  type: ClusterIP
---
apiVersion: apps/v1
kind: Deployment
metadata:
  labels: {app.kubernetes.io/component: cn, app.starrocks.ownerreference/name: roost}
  name: roost-cn
  namespace: data
  ownerReferences:
  - {apiVersion: starrocks.com/v1, blockOwnerDeletion: true, controller: true, kind: StarRocksCluster, name: roost, uid: 11111111-2222-3333-4444-555555555555}
spec:
  replicas: 2
  selector:
    matchLabels: {app.kubernetes.io/component: cn, app.starrocks.ownerreference/name: roost-cn}
  strategy:
    rollingUpdate: {maxUnavailable: 1}
    type: RollingUpdate
  template:
    metadata:
      labels: {app.kubernetes.io/component: cn, app.starrocks.ownerreference/name: roost-cn}
      namespace: data
    spec:
      automountServiceAccountToken: false
      containers:
      - args: [$(FE_SERVICE_NAME)]
        command: [/opt/starrocks/cn_entrypoint.sh]
        env:
        - {name: LOG_CONSOLE, value: '1'}
        - {name: POD_IP, value: 127.0.0.1}
        - name: POD_NAME
          valueFrom:
            fieldRef: {fieldPath: metadata.name}
        - name: HOST_IP
          valueFrom:
            fieldRef: {fieldPath: status.hostIP}
        - name: POD_NAMESPACE
          valueFrom:
            fieldRef: {fieldPath: metadata.namespace}
        - {name: HOST_TYPE, value: IP}
        - {name: COMPONENT_NAME, value: cn}
        - {name: FE_SERVICE_NAME, value: roost-fe-service}
        - {name: FE_QUERY_PORT, value: '9031'}
        - {name: ROOST_TOKEN_FILE, value: /etc/roost/token/token}
        image: roost/engine:1.0.0
        imagePullPolicy: IfNotPresent
        lifecycle:
          postStart:
            exec:
              command: [/bin/true]
          preStop:
            exec:
              command: [/bin/bash, -c, /opt/starrocks/cn/bin/stop_cn.sh -g]
        name: cn
        ports:
        - {containerPort: 9060, name: thrift-port, protocol: TCP}
        - {containerPort: 8049, name: webserver-port, protocol: TCP}
        - {containerPort: 9059, name: heartbeat-port, protocol: TCP}
        - {containerPort: 8060, name: brpc-port, protocol: TCP}
        readinessProbe:
          failureThreshold: 3
          httpGet: {path: /api/health, port: 8049}
          periodSeconds: 5
        securityContext:
          allowPrivilegeEscalation: false
          capabilities:
            drop: [ALL]
          readOnlyRootFilesystem: true
          runAsGroup: 1000
          runAsNonRoot: true
          runAsUser: 1000
        startupProbe:
          failureThreshold: 3
          httpGet: {path: /api/health, port: 8049}
          periodSeconds: 5
        volumeMounts:
        - {mountPath: /opt/starrocks/cn/cache, name: cn-cache}
        - {mountPath: /opt/starrocks/cn/log, name: cn-log}
        - {mountPath: /opt/starrocks/cn/conf/cn.conf, name: cn-conf-1157, subPath: cn.conf}
        - {mountPath: /opt/starrocks/cn/storage, name: cn-data}
        - {mountPath: /tmp, name: roost-tmp}
        - {mountPath: /etc/roost/token, name: roost-token, readOnly: true}
      - {image: busybox, name: tail}
      hostAliases:
      - hostnames: [meta]
        ip: 10.9.9.9
      imagePullSecrets:
      - {name: pull}
      nodeSelector: {pool: cn}
      securityContext:
        fsGroup: 1000
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      terminationGracePeriodSeconds: 300
      tolerations:
      - {key: cn, operator: Exists}
      volumes:
      - ephemeral:
          volumeClaimTemplate:
            spec:
              accessModes: [ReadWriteOnce]
              resources:
                requests: {storage: 5Gi}
        name: cn-cache
      - emptyDir: {}
        name: cn-log
      - configMap: {name: cn-conf}
        name: cn-conf-1157
      - emptyDir: {}
        name: cn-data
      - emptyDir: {}
        name: roost-tmp
      - name: roost-token
        secret: {secretName: roost-roost-token}
