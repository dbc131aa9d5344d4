# A first installation needs only image.registry.
image:
  # Images are <registry>/roost/operator and <registry>/roost/engine, tagged with the chart's appVersion. They are not published.
  registry: ""                     # empty: localhost, for images that are loaded on the nodes
  operator: ""                     # a full image name instead; also runs the scaler
  engine: ""                       # likewise; set it to upgrade the chart without restarting the cluster
  architecture: ""                 # amd64 or arm64: of the NodePools, and of the nodes for the operator, the scaler and Jobs
  pullPolicy: IfNotPresent
  pullSecrets: []

# Namespaces that the operator and the scaler serve; empty: all (ClusterRole), else a Role in each.
watchNamespaces: []

crds:
  install: true                    # they are kept on uninstall
  preinstall: false                # creates them before the release, for a first installation with cluster.enabled

operator:
  # false: only the cluster, as in the chart roost-cluster. auto: false if cluster.enabled is set and another release has the operator.
  enabled: auto
  replicas: 1                      # use 2 in production; replicas are spread over nodes and zones
  leaderElect: true
  dnsDomainSuffix: svc.cluster.local
  volumeNameWithHash: true
  denyList: ""
  backups: true                    # reconcile RoostBackup, RoostScheduledBackup and RoostRestore
  backendPools: true               # let RoostBackendPools set the BE count
  sqlObjects: true                 # reconcile RoostDatabase, RoostRole and RoostUser
  feSslMode: ""                    # DISABLED, PREFERRED or REQUIRED: unverified TLS to clusters without spec.tls
  # More of its environment: KUBE_STARROCKS_UNSUPPORTED_ENVS "A,B" keeps these out of the pods, as upstream's does.
  env: []
  # Label selector of machines to watch ("karpenter.sh/nodepool"): compute nodes drain at a spot notice, startup taints go
  # when they serve. Needs rights on Nodes, which are cluster-wide also when watchNamespaces is set; empty: none.
  watchNodes: ""
  resources:
    requests: {cpu: 100m, memory: 32Mi}
    limits: {memory: 128Mi}
  affinity: {}
  nodeSelector: {}
  tolerations: []

scaler:
  enabled: true
  replicas: 1
  tls: {enabled: false, secretName: "", issuerRef: {}}   # as cluster.tls, for the name roost-scaler.<namespace>.svc
  resources:
    requests: {cpu: 50m, memory: 16Mi}
    limits: {memory: 64Mi}
  nodeSelector: {}
  tolerations: []

podAnnotations: {}                 # of the operator's and the scaler's pods

networkPolicy:
  enabled: true
  scanClients: []                  # NetworkPolicy peers that may reach the port of connector reads; empty: any

# Monitors and alerts for prometheus-operator, and a dashboard for Grafana's sidecar. labels: those that your Prometheus selects.
monitoring: {enabled: false, labels: {}}

# A NodePool and an EC2NodeClass for each pool; values-eks.yaml has an example.
# A pool has role, instanceTypes, capacityTypes, limits, disk, startupTaints and budgets. Its nodePool and nodeClass are merged over the
# generated specs, whose lists they replace. dedicated reserves the pools for this cluster; changing it replaces the nodes and pods.
karpenter: {clusterName: "", nodeRole: "", amiAlias: "", zones: [], dedicated: false, pools: {}}

extraObjects: []                   # more manifests, installed as they are

# A cluster in the release's namespace.
cluster:
  enabled: false
  name: roost
  rootPassword: ""                 # any text; empty: the operator generates one. It is in the Secret <name>-root-password
  rootPasswordSecret: ""           # or your own Secret with the key "password". Changing the password rotates it
  users: []                        # {name, secret, key: password, hosts: "%", grants: [db_admin, "SELECT ON shop.*"]}; only adds, so prefer RoostUser
  # Each role also takes env, secrets, configMaps, storageVolumes, nodeSelector, tolerations, affinity and topologySpreadConstraints;
  # see docs/configuring.md
  fe: {replicas: 1, storage: 10Gi, conf: "", resources: {}}
  be: {enabled: true, replicas: 1, storage: 20Gi, conf: "", resources: {}}
  # spareNodes: placeholder pods that keep room for so many more CNs
  # targetUtilization, maxReplicasWithoutQueue: optional; see docs/autoscaling.md
  # forecast: {enabled, learn, timeZone, workingDays, holidays, closes}; see docs/forecast.md
  cn: {enabled: true, minReplicas: 1, maxReplicas: 3, scaleInWindowSeconds: 300, forecast: {}, spareNodes: 0, conf: "", resources: {}}
  timeZone: ""                     # of a new cluster, such as Europe/Berlin; empty: UTC
  storageClassName: ""
  serviceAccount: {create: false, name: "", annotations: {}}   # of all three roles; a created one is named after the cluster by default
  # path: bucket/prefix. credentialsSecret has access_key and secret_key; without it, pods use their IAM role.
  objectStorage: {path: "", region: "", endpoint: "", credentialsSecret: ""}
  # Nodes always use TLS; enabled also requires it of clients. Without secretName, cert-manager issues the certificate: from issuerRef, or else from a new CA.
  # byOperator: the operator issues it instead.
  tls: {enabled: false, secretName: "", issuerRef: {}, byOperator: false, dnsNames: []}
  # Lists of {name, secret}; the keys of a Secret are the properties. See docs/directory.md
  directory: {integrations: [], groupProviders: []}
  # repository: as in a RoostBackup. restoreFrom: the snapshot that fills a new cluster.
  # Optional: continuous and retentionDays, as in a RoostScheduledBackup; restoreTime (a time, or latest) and restoreSource.
  backup: {repository: {}, schedule: "", keep: 7, restoreFrom: ""}
  annotations: {}
  spec: {}                         # other fields of the StarRocksCluster; a role's lists are merged with the generated ones, and null removes a field
