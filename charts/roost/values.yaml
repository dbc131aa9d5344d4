# Each value as it is used; nothing here needs a change for a first try.
image:
  operator: roost/operator:dev     # operator and scaler
  engine: roost/engine:dev         # what cluster.* starts
  pullPolicy: IfNotPresent
  pullSecrets: []

# Namespaces that the operator and the scaler serve; empty: all (ClusterRole), else a Role in each.
watchNamespaces: []

crds:
  install: true                    # as templates, kept on uninstall (helm.sh/resource-policy: keep)

operator:
  replicas: 1
  leaderElect: true
  dnsDomainSuffix: svc.cluster.local
  volumeNameWithHash: true
  denyList: ""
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
  # The only Secrets that the scaler may read: <cluster>-roost-token of each cluster of Roost's engine; of each cluster with
  # StarRocks images <cluster>-roost-sql (sqlUser) or the Secret with root's password, and the one with the CA (tls: caSecretName,
  # else secretName). Empty: any, by name, in the namespaces that are served.
  secretNames: []
  resources:
    requests: {cpu: 50m, memory: 16Mi}
    limits: {memory: 64Mi}
  nodeSelector: {}
  tolerations: []

podAnnotations: {}                 # of the operator's and the scaler's pods

networkPolicy:
  enabled: true

# A cluster beside the operator; the CR's spec is what cluster.spec says, the root password is generated once.
cluster:
  enabled: false
  name: roost
  rootPassword: ""                 # any text; empty: made once in the cluster. It lies in Secret <name>-root-password
  users: []                        # {name, secret, key: password, hosts: "%", grants: [db_admin, "SELECT ON shop.*"]}; made when missing
  fe: {replicas: 1, storage: 10Gi, conf: ""}
  be: {replicas: 1, storage: 20Gi, conf: ""}
  cn: {minReplicas: 1, maxReplicas: 3, scaleInWindowSeconds: 300, conf: ""}
  storageClassName: ""
