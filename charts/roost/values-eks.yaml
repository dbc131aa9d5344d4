# The reference architecture on Amazon EKS: three zones, a NodePool for each role, and CNs on spot instances that scale from zero.
# Edit the lines marked CHANGE. docs/eks.md lists the prerequisites. This file has not been run on AWS.
image:
  registry: 111122223333.dkr.ecr.us-east-1.amazonaws.com         # CHANGE
  architecture: amd64

crds: {install: false}             # the first installation adds --set crds.preinstall=true
operator: {replicas: 2, watchNodes: karpenter.sh/nodepool}
scaler: {replicas: 2, tls: {enabled: true}}
monitoring:
  enabled: true
  labels: {release: kube-prometheus-stack}         # CHANGE: the name of your kube-prometheus-stack release

karpenter:
  clusterName: my-cluster                          # CHANGE
  nodeRole: KarpenterNodeRole-my-cluster           # CHANGE: the IAM role of Karpenter's nodes
  zones: [us-east-1a, us-east-1b, us-east-1c]      # CHANGE
  amiAlias: al2023@v20250920                       # CHANGE as docs/eks.md shows; with @latest, each new AMI replaces all nodes
  dedicated: false                                 # true for each further cluster, so that they share no nodes
  pools:
    fe: {role: fe, instanceTypes: [m6i.2xlarge, m7i.2xlarge], limits: {cpu: 48}}
    be: {role: be, instanceTypes: [r6i.4xlarge, r7i.4xlarge], limits: {cpu: 192}}
    cn:
      role: cn
      capacityTypes: [spot, on-demand]             # Karpenter prefers spot
      instanceTypes: [r5.4xlarge, r5n.4xlarge, r6a.4xlarge, r6i.4xlarge, r6in.4xlarge, r7i.4xlarge]
      limits: {cpu: 400}
      disk: {volumeSize: 500Gi, iops: 4000, throughput: 1000}    # the data cache

cluster:
  enabled: true
  name: analytics                  # unique in the Kubernetes cluster, because it names the NodePools
  serviceAccount:
    create: true
    annotations: {}                # none for Pod Identity; for IRSA, eks.amazonaws.com/role-arn
  objectStorage: {path: my-bucket/roost, region: us-east-1}      # CHANGE
  backup:
    repository: {location: "s3://my-backups/roost"}              # CHANGE
    schedule: "0 2 * * *"
    keep: 14
    retentionDays: 14
    continuous: true
  tls:
    enabled: true
    dnsNames: [analytics.example.internal]                       # CHANGE: the name that you give the NLB
  storageClassName: roost-gp3-500
  fe:
    replicas: 3
    storage: 100Gi
    resources: {requests: {cpu: 6, memory: 24Gi}, limits: {memory: 24Gi}}
    nodeSelector: {roost.io/role: fe}
    tolerations: [{key: roost.io/role, value: fe, effect: NoSchedule}]
    topologySpreadConstraints:
    - topologyKey: topology.kubernetes.io/zone
      maxSkew: 1
      minDomains: 3
      whenUnsatisfiable: DoNotSchedule
      labelSelector: {matchLabels: {app.kubernetes.io/component: fe}}
    conf: |
      audit_log_dir = ${STARROCKS_HOME}/meta/audit
      # An NLB can send new connections to a stopping FE for two minutes.
      min_graceful_exit_time_second = 120
      max_graceful_exit_time_second = 165
  be:
    replicas: 3
    storage: 1000Gi
    resources: {requests: {cpu: 14, memory: 108Gi}, limits: {memory: 108Gi}}
    nodeSelector: {roost.io/role: be}
    tolerations: [{key: roost.io/role, value: be, effect: NoSchedule}]
    topologySpreadConstraints:
    - topologyKey: topology.kubernetes.io/zone
      maxSkew: 1
      minDomains: 3
      whenUnsatisfiable: DoNotSchedule
      labelSelector: {matchLabels: {app.kubernetes.io/component: be}}
  cn:
    minReplicas: 0
    maxReplicas: 20
    forecast:
      # An empty zone means cluster.timeZone, or else UTC, in which the forecast misses changes of the clocks.
      timeZone: ""                                 # CHANGE: your users' zone, such as America/New_York
      # holidays: ["01-01", "07-04", "12-25"]      # CHANGE
      # Starts the CNs before the users of each close arrive, and more of them at year end:
      # closes:
      # - {firstWorkingDay: -1, lastWorkingDay: 4, from: "07:30", until: "19:00", replicas: 8}
      # - {months: [12], firstWorkingDay: -1, lastWorkingDay: 8, from: "07:30", until: "19:00", replicas: 14}
    # The cache and spill files share the root volume with the images, and must stay below the kubelet's eviction threshold.
    resources: {requests: {cpu: 14, memory: 108Gi, ephemeral-storage: 400Gi}, limits: {memory: 108Gi}}
    nodeSelector: {roost.io/role: cn}
    tolerations: [{key: roost.io/role, value: cn, effect: NoSchedule}, {key: roost.io/starting, operator: Exists, effect: NoSchedule}]
    topologySpreadConstraints:
    - topologyKey: topology.kubernetes.io/zone
      maxSkew: 1
      whenUnsatisfiable: ScheduleAnyway
      labelSelector: {matchLabels: {app.kubernetes.io/component: cn}}
    conf: |
      roost_spot = true
      datacache_disk_size = 50%
      roost_spill_limit = 25%
  spec:
    # Restricts restarts, and Karpenter's replacement of FE and BE nodes:
    # maintenanceWindow: {days: [Sun], start: "02:00", durationMinutes: 240}
    workerRegistration: Token                      # the default; removing it restarts the workers under an operator before 0.5.0
    starRocksFeSpec:
      configRestartPolicy: OnChange
      terminationGracePeriodSeconds: 180
      minReadySeconds: 30                          # beyond the NLB's readiness gate
      service:
        type: LoadBalancer
        loadBalancerSourceRanges: [10.0.0.0/8]     # CHANGE: the networks of your clients
        loadBalancerClass: service.k8s.aws/nlb
        annotations:
          service.beta.kubernetes.io/aws-load-balancer-scheme: internal
          service.beta.kubernetes.io/aws-load-balancer-nlb-target-type: ip
          service.beta.kubernetes.io/aws-load-balancer-attributes: load_balancing.cross_zone.enabled=true
          # In an IPv6 cluster:
          # service.beta.kubernetes.io/aws-load-balancer-ip-address-type: dualstack
          # A stopping FE fails the health check, and must still finish its queries.
          service.beta.kubernetes.io/aws-load-balancer-target-group-attributes:
            preserve_client_ip.enabled=true,target_health_state.unhealthy.connection_termination.enabled=false
          service.beta.kubernetes.io/aws-load-balancer-healthcheck-protocol: http
          service.beta.kubernetes.io/aws-load-balancer-healthcheck-port: "8030"
          service.beta.kubernetes.io/aws-load-balancer-healthcheck-path: /api/health
          service.beta.kubernetes.io/aws-load-balancer-healthcheck-interval: "5"
          service.beta.kubernetes.io/aws-load-balancer-healthcheck-timeout: "4"
          service.beta.kubernetes.io/aws-load-balancer-healthcheck-unhealthy-threshold: "2"
    starRocksBeSpec:
      configRestartPolicy: OnChange
    starRocksCnSpec:
      configRestartPolicy: OnChange
      terminationGracePeriodSeconds: 110           # within the two minutes of a spot notice
      roostAutoscaling:
        keda:
          enabled: true
          pollingIntervalSeconds: 5                # KEDA 2.21 also makes this the deadline of its API calls

# Only for the first cluster; further ones use its StorageClass.
extraObjects:
- apiVersion: storage.k8s.io/v1
  kind: StorageClass
  metadata: {name: roost-gp3-500}
  provisioner: ebs.csi.aws.com
  parameters: {type: gp3, iops: "4000", throughput: "500", encrypted: "true", csi.storage.k8s.io/fstype: xfs}
  volumeBindingMode: WaitForFirstConsumer
  reclaimPolicy: Retain
  allowVolumeExpansion: true
