# e2e/tools/charts copies this chart's templates, its schema and the values from `karpenter` on from charts/roost.
image:
  # Images are <registry>/roost/operator and <registry>/roost/engine, tagged with the chart's appVersion. They are not published.
  registry: ""                     # empty: localhost, for images that are loaded on the nodes
  operator: ""                     # accepted and ignored
  engine: ""                       # a full image name instead; set it to upgrade the chart without restarting the cluster
  architecture: ""                 # amd64 or arm64: of the NodePools
  pullPolicy: IfNotPresent
  pullSecrets: []

# The first two must match the operator's release. The others are accepted and ignored.
operator:
  dnsDomainSuffix: svc.cluster.local
  watchNodes: ""
  nodeSelector: {}
  tolerations: []

networkPolicy:
  enabled: true
  scanClients: []                  # NetworkPolicy peers that may reach the port of connector reads; empty: any

# A NodePool and an EC2NodeClass for each pool; values-eks.yaml has an example.
# A pool has role, instanceTypes, capacityTypes, limits, disk, startupTaints and budgets. Its nodePool and nodeClass are merged over the
# generated specs, whose lists they replace. dedicated reserves the pools for this cluster; changing it replaces the nodes and pods.
karpenter: {clusterName: "", nodeRole: "", amiAlias: "", zones: [], dedicated: false, pools: {}}

extraObjects: []                   # more manifests, installed as they are

# A cluster in the release's namespace.
cluster:
  enabled: true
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
