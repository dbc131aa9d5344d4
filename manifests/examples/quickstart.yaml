# Roost on any Kubernetes: an object store, one FE, one BE, and compute nodes that follow the queue (1 to 3).
# Needs the operator (helm install roost charts/roost) and the images it names. Throw-away credentials: for a try only.
apiVersion: v1
kind: Namespace
metadata:
  name: roost-quickstart
---
apiVersion: v1
kind: Secret
metadata:
  name: quickstart-s3
  namespace: roost-quickstart
type: Opaque
stringData:
  access_key: quickstart
  secret_key: quickstart-only
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: s3
  namespace: roost-quickstart
spec:
  selector:
    matchLabels: {app: s3}
  template:
    metadata:
      labels: {app: s3}
    spec:
      automountServiceAccountToken: false
      securityContext: {runAsNonRoot: true, runAsUser: 1000, runAsGroup: 1000, fsGroup: 1000, seccompProfile: {type: RuntimeDefault}}
      # A folder beside its data is a bucket to MinIO.
      initContainers:
      - name: bucket
        image: localhost/roost/engine:0.5.0
        imagePullPolicy: IfNotPresent
        command: [mkdir, -p, /data/roost]
        securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
        volumeMounts:
        - {name: data, mountPath: /data}
      containers:
      - name: minio
        image: localhost/roost/minio:1
        imagePullPolicy: IfNotPresent
        args: [server, /data, --address, ":9000"]
        env:
        - {name: HOME, value: /tmp}
        - {name: MINIO_BROWSER, value: "off"}
        - {name: MINIO_UPDATE, value: "off"}
        - name: MINIO_ROOT_USER
          valueFrom: {secretKeyRef: {name: quickstart-s3, key: access_key}}
        - name: MINIO_ROOT_PASSWORD
          valueFrom: {secretKeyRef: {name: quickstart-s3, key: secret_key}}
        resources:
          requests: {cpu: 50m}
        ports:
        - {name: s3, containerPort: 9000}
        readinessProbe:
          httpGet: {path: /minio/health/ready, port: s3}
          periodSeconds: 2
        securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
        volumeMounts:
        - {name: data, mountPath: /data}
        - {name: tmp, mountPath: /tmp}
      volumes:
      - name: data
        emptyDir: {}
      - name: tmp
        emptyDir: {}
---
apiVersion: v1
kind: Service
metadata:
  name: s3
  namespace: roost-quickstart
spec:
  selector: {app: s3}
  ports:
  - {name: s3, port: 9000, targetPort: s3}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: quickstart-fe-conf
  namespace: roost-quickstart
data:
  fe.conf: |
    # The default storage volume: tables with PROPERTIES ("storage_volume" = "builtin_storage_volume").
    aws_s3_path = roost
    aws_s3_endpoint = http://s3.roost-quickstart.svc:9000
    aws_s3_region = us-east-1
    aws_s3_access_key_file = /etc/roost/s3/access_key
    aws_s3_secret_key_file = /etc/roost/s3/secret_key
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: quickstart-be-conf
  namespace: roost-quickstart
data:
  be.conf: |
    roost_slots = 2
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: quickstart-cn-conf
  namespace: roost-quickstart
data:
  cn.conf: |
    # Tasks that one compute node runs at once; the scaler counts in these.
    roost_slots = 2
---
apiVersion: starrocks.com/v1
kind: StarRocksCluster
metadata:
  name: quickstart
  namespace: roost-quickstart
  annotations:
    roost.io/engine: "true"
spec:
  starRocksFeSpec:
    image: localhost/roost/engine:0.5.0
    imagePullPolicy: IfNotPresent
    replicas: 1
    runAsNonRoot: true
    readOnlyRootFilesystem: true
    # Requests divide a busy node's CPU. With less than the CNs together, reports wait for the FE instead of in the queue.
    requests: {cpu: 300m, memory: 128Mi}
    limits: {memory: 1Gi}
    configMapInfo: {configMapName: quickstart-fe-conf, resolveKey: fe.conf}
    secrets:
    - {name: quickstart-s3, mountPath: /etc/roost/s3}
    storageVolumes:
    - {name: fe-meta, mountPath: /opt/starrocks/fe/meta, storageSize: 1Gi}
  starRocksBeSpec:
    image: localhost/roost/engine:0.5.0
    imagePullPolicy: IfNotPresent
    replicas: 1
    runAsNonRoot: true
    readOnlyRootFilesystem: true
    requests: {cpu: 100m, memory: 512Mi}
    limits: {memory: 2Gi}
    configMapInfo: {configMapName: quickstart-be-conf, resolveKey: be.conf}
    storageVolumes:
    - {name: be-data, mountPath: /opt/starrocks/be/storage, storageSize: 2Gi}
  starRocksCnSpec:
    image: localhost/roost/engine:0.5.0
    imagePullPolicy: IfNotPresent
    runAsNonRoot: true
    readOnlyRootFilesystem: true
    requests: {cpu: 100m, memory: 512Mi}
    limits: {memory: 2Gi}
    configMapInfo: {configMapName: quickstart-cn-conf, resolveKey: cn.conf}
    roostAutoscaling:
      minReplicas: 1
      maxReplicas: 3
      slotsPerNode: 2
      waitTargetSeconds: 2
      scaleInWindowSeconds: 15
