apiVersion: v1
kind: Service
metadata:
  labels: {app.kubernetes.io/component: fe, app.starrocks.ownerreference/name: o}
  name: o-fe-search
  namespace: data
  ownerReferences:
  - {apiVersion: starrocks.com/v1, blockOwnerDeletion: true, controller: true, kind: StarRocksCluster, name: o, uid: 11111111-2222-3333-4444-555555555555}
spec:
  clusterIP: None
  ports:
  - {appProtocol: mysql, name: query-port, port: 9031, protocol: TCP, targetPort: 9031}
  publishNotReadyAddresses: true
  selector: {app.kubernetes.io/component: fe, app.starrocks.ownerreference/name: o-fe}
---
apiVersion: v1
kind: Service
metadata:
  labels: {app.kubernetes.io/component: fe, app.starrocks.ownerreference/name: o}
  name: o-fe-service
  namespace: data
  ownerReferences:
  - {apiVersion: starrocks.com/v1, blockOwnerDeletion: true, controller: true, kind: StarRocksCluster, name: o, uid: 11111111-2222-3333-4444-555555555555}
spec:
  ports:
  - {name: http, port: 8030, protocol: TCP, targetPort: 8030}
  - {name: rpc, port: 9020, protocol: TCP, targetPort: 9020}
  - {appProtocol: mysql, name: query, nodePort: 30306, port: 3306, protocol: TCP, targetPort: 9031}
  - {name: edit-log, port: 9011, protocol: TCP, targetPort: 9011}
  selector: {app.kubernetes.io/component: fe, app.starrocks.ownerreference/name: o-fe}
  type: LoadBalancer
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  labels: {app.kubernetes.io/component: fe, app.starrocks.ownerreference/name: o}
  name: o-fe
  namespace: data
  ownerReferences:
  - {apiVersion: starrocks.com/v1, blockOwnerDeletion: true, controller: true, kind: StarRocksCluster, name: o, uid: 11111111-2222-3333-4444-555555555555}
spec:
  podManagementPolicy: Parallel
  replicas: 3
  selector:
    matchLabels: {app.kubernetes.io/component: fe, app.starrocks.ownerreference/name: o-fe}
  serviceName: o-fe-search
  template:
    metadata:
      labels: {app.kubernetes.io/component: fe, app.starrocks.ownerreference/name: o-fe, team: data}
      name: o-fe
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
        - {name: FE_SERVICE_NAME, value: o-fe-service.data}
        - {name: CONFIGMAP_MOUNT_PATH, value: /etc/starrocks/fe/conf}
        image: starrocks/fe-ubuntu:3.5.6
        imagePullPolicy: IfNotPresent
        lifecycle:
          preStop:
            exec:
              command: [/bin/bash, -c, /opt/starrocks/fe/bin/stop_fe.sh -g]
        livenessProbe:
          failureThreshold: 3
          httpGet: {path: /api/health, port: 8030}
          periodSeconds: 5
        name: fe
        ports:
        - {containerPort: 8030, name: http-port, protocol: TCP}
        - {containerPort: 9020, name: rpc-port, protocol: TCP}
        - {containerPort: 9031, name: query-port, protocol: TCP}
        readinessProbe:
          failureThreshold: 3
          httpGet: {path: /api/health, port: 8030}
          periodSeconds: 5
        securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: false}
        startupProbe:
          failureThreshold: 60
          httpGet: {path: /api/health, port: 8030}
          periodSeconds: 5
        volumeMounts:
        - {mountPath: /opt/starrocks/fe/meta, name: fe-meta}
        - {mountPath: /opt/starrocks/fe/log, name: fe-log}
        - {mountPath: /etc/starrocks/fe/conf, name: fe-conf}
      securityContext: {fsGroupChangePolicy: OnRootMismatch}
      terminationGracePeriodSeconds: 120
      volumes:
      - name: fe-meta
        persistentVolumeClaim: {claimName: fe-meta}
      - emptyDir: {}
        name: fe-log
      - configMap: {name: fe-conf}
        name: fe-conf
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
        requests: {storage: 20Gi}
---
apiVersion: v1
kind: Service
metadata:
  labels: {app.kubernetes.io/component: fe-observer, app.starrocks.ownerreference/name: o}
  name: o-fe-observer-search
  namespace: data
  ownerReferences:
  - {apiVersion: starrocks.com/v1, blockOwnerDeletion: true, controller: true, kind: StarRocksCluster, name: o, uid: 11111111-2222-3333-4444-555555555555}
spec:
  clusterIP: None
  ports:
  - {appProtocol: mysql, name: query-port, port: 9031, protocol: TCP, targetPort: 9031}
  publishNotReadyAddresses: true
  selector: {app.kubernetes.io/component: fe-observer, app.starrocks.ownerreference/name: o-fe-observer}
---
apiVersion: v1
kind: Service
metadata:
  labels: {app.kubernetes.io/component: fe-observer, app.starrocks.ownerreference/name: o}
  name: o-fe-observer-service
  namespace: data
  ownerReferences:
  - {apiVersion: starrocks.com/v1, blockOwnerDeletion: true, controller: true, kind: StarRocksCluster, name: o, uid: 11111111-2222-3333-4444-555555555555}
spec:
  ports:
  - {name: http, port: 8030, protocol: TCP, targetPort: 8030}
  - {appProtocol: mysql, name: query, port: 9031, protocol: TCP, targetPort: 9031}
  selector: {app.kubernetes.io/component: fe-observer, app.starrocks.ownerreference/name: o-fe-observer}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  labels: {app.kubernetes.io/component: fe-observer, app.starrocks.ownerreference/name: o}
  name: o-fe-observer
  namespace: data
  ownerReferences:
  - {apiVersion: starrocks.com/v1, blockOwnerDeletion: true, controller: true, kind: StarRocksCluster, name: o, uid: 11111111-2222-3333-4444-555555555555}
spec:
  ordinals: {start: 1}
  podManagementPolicy: Parallel
  replicas: 0
  selector:
    matchLabels: {app.kubernetes.io/component: fe-observer, app.starrocks.ownerreference/name: o-fe-observer}
  serviceName: o-fe-observer-search
  template:
    metadata:
      labels: {app.kubernetes.io/component: fe-observer, app.starrocks.ownerreference/name: o-fe-observer, team: data}
      name: o-fe-observer
      namespace: data
    spec:
      automountServiceAccountToken: false
      containers:
      - args: [$(FE_SERVICE_NAME)]
        command: [/bin/bash, -c, 'until [ -f "$1" ] || timeout 15 mysql --connect-timeout 2 -h "$FE_SERVICE_NAME" -P "$2" -u root --batch -e ''SHOW FRONTENDS'' | grep -q "[[:space:]]$POD_NAME[.].*OBSERVER";
            do echo "Waiting for the operator to register $POD_NAME as an observer" >&2; sleep 2; done; shift 2; exec "$@"', observer, /opt/starrocks/fe/meta/image/ROLE, '9031', /opt/starrocks/fe_entrypoint.sh]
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
        - {name: FE_SERVICE_NAME, value: o-fe-service.data}
        - {name: CONFIGMAP_MOUNT_PATH, value: /etc/starrocks/fe/conf}
        - {name: IS_FE_OBSERVER, value: 'true'}
        image: starrocks/fe-ubuntu:3.5.6
        imagePullPolicy: IfNotPresent
        lifecycle:
          preStop:
            exec:
              command: [/bin/bash, -c, /opt/starrocks/fe/bin/stop_fe.sh -g]
        livenessProbe:
          failureThreshold: 3
          httpGet: {path: /api/health, port: 8030}
          periodSeconds: 5
        name: fe
        ports:
        - {containerPort: 8030, name: http-port, protocol: TCP}
        - {containerPort: 9020, name: rpc-port, protocol: TCP}
        - {containerPort: 9031, name: query-port, protocol: TCP}
        readinessProbe:
          failureThreshold: 3
          httpGet: {path: /api/health, port: 8030}
          periodSeconds: 5
        securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: false}
        startupProbe:
          failureThreshold: 60
          httpGet: {path: /api/health, port: 8030}
          periodSeconds: 5
        volumeMounts:
        - {mountPath: /opt/starrocks/fe/meta, name: fe-meta}
        - {mountPath: /opt/starrocks/fe/log, name: fe-log}
        - {mountPath: /etc/starrocks/fe/conf, name: fe-conf}
      securityContext: {fsGroupChangePolicy: OnRootMismatch}
      terminationGracePeriodSeconds: 120
      volumes:
      - name: fe-meta
        persistentVolumeClaim: {claimName: fe-meta}
      - emptyDir: {}
        name: fe-log
      - configMap: {name: fe-conf}
        name: fe-conf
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
        requests: {storage: 20Gi}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  labels: {app.kubernetes.io/component: fe-observer, app.starrocks.ownerreference/name: o}
  name: o-fe-observer
  namespace: data
  ownerReferences:
  - {apiVersion: starrocks.com/v1, blockOwnerDeletion: true, controller: true, kind: StarRocksCluster, name: o, uid: 11111111-2222-3333-4444-555555555555}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app.kubernetes.io/component: fe-observer, app.starrocks.ownerreference/name: o-fe-observer}
  unhealthyPodEvictionPolicy: AlwaysAllow
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  labels: {app.kubernetes.io/component: fe, app.starrocks.ownerreference/name: o}
  name: o-fe
  namespace: data
  ownerReferences:
  - {apiVersion: starrocks.com/v1, blockOwnerDeletion: true, controller: true, kind: StarRocksCluster, name: o, uid: 11111111-2222-3333-4444-555555555555}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app.kubernetes.io/component: fe, app.starrocks.ownerreference/name: o-fe}
  unhealthyPodEvictionPolicy: AlwaysAllow
