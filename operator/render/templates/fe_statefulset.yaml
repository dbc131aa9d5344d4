# The FE pods. Their template must stay upstream's to the byte of meaning: a difference restarts them.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: "${name}-fe"
  namespace: "${namespace}"
  labels: {app.kubernetes.io/component: fe, app.starrocks.ownerreference/name: "${name}"}
  ownerReferences:
    - ${owner}
spec:
  replicas: ${replicas}
  selector:
    matchLabels: {app.kubernetes.io/component: fe, app.starrocks.ownerreference/name: "${name}-fe"}
  serviceName: "${name}-fe-search"
  podManagementPolicy: ${pod.managementPolicy}
  updateStrategy: ${pod.updateStrategy}
  minReadySeconds: ${spec.starRocksFeSpec.minReadySeconds}
  persistentVolumeClaimRetentionPolicy:
    whenDeleted: ${spec.starRocksFeSpec.persistentVolumeClaimRetentionPolicy.whenDeleted}
  template:
    metadata:
      name: "${name}-fe"
      namespace: "${namespace}"
      labels: ${pod.labels}
      annotations: ${spec.starRocksFeSpec.annotations}
    spec:
      serviceAccountName: ${spec.starRocksFeSpec.serviceAccount}
      serviceAccount: ${spec.starRocksFeSpec.serviceAccount} # its alias, which the server sets and would keep
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: ${pod.grace}
      affinity: ${pod.affinity}
      topologySpreadConstraints: ${spec.starRocksFeSpec.topologySpreadConstraints}
      tolerations: ${spec.starRocksFeSpec.tolerations}
      imagePullSecrets: ${spec.starRocksFeSpec.imagePullSecrets}
      nodeSelector: ${spec.starRocksFeSpec.nodeSelector}
      hostAliases: ${spec.starRocksFeSpec.hostAliases}
      schedulerName: ${spec.starRocksFeSpec.schedulerName}
      priorityClassName: ${spec.starRocksFeSpec.priorityClassName}
      shareProcessNamespace: ${spec.starRocksFeSpec.shareProcessNamespace}
      securityContext:
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: ${pod.seccomp}
        fsGroup: ${pod.uid}
        sysctls: ${spec.starRocksFeSpec.sysctls}
      initContainers: ${spec.starRocksFeSpec.initContainers}
      containers:
        - name: fe
          image: ${spec.starRocksFeSpec.image}
          imagePullPolicy: ${pod.pullPolicy}
          workingDir: ${pod.workingDir}
          command: ${pod.command}
          args: ${pod.args}
          ports: ${pod.ports}
          env: ${pod.env}
          resources:
            limits: ${spec.starRocksFeSpec.limits}
            requests: ${spec.starRocksFeSpec.requests}
            claims: ${spec.starRocksFeSpec.claims}
          volumeMounts: ${pod.mounts}
          startupProbe: ${pod.startupProbe}
          livenessProbe: ${pod.livenessProbe}
          readinessProbe: ${pod.readinessProbe}
          lifecycle:
            preStop: ${pod.preStop}
            postStart: ${spec.starRocksFeSpec.lifecycle.postStart}
          securityContext:
            runAsUser: ${pod.uid}
            runAsGroup: ${pod.uid}
            runAsNonRoot: ${pod.nonRoot}
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: ${pod.readOnlyRoot}
            capabilities: ${pod.capabilities}
        - ${pod.sidecars}
      volumes: ${pod.volumes}
  volumeClaimTemplates: ${pod.claims}
