# The BE pods. Their template must stay upstream's to the byte of meaning: a difference restarts them.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: "${name}-be"
  namespace: "${namespace}"
  labels: {app.kubernetes.io/component: be, app.starrocks.ownerreference/name: "${name}"}
  ownerReferences:
    - ${owner}
spec:
  replicas: ${replicas}
  selector:
    matchLabels: {app.kubernetes.io/component: be, app.starrocks.ownerreference/name: "${name}-be"}
  serviceName: "${name}-be-search"
  podManagementPolicy: ${pod.managementPolicy}
  updateStrategy: ${pod.updateStrategy}
  minReadySeconds: ${spec.starRocksBeSpec.minReadySeconds}
  persistentVolumeClaimRetentionPolicy:
    whenDeleted: ${spec.starRocksBeSpec.persistentVolumeClaimRetentionPolicy.whenDeleted}
  template:
    metadata:
      name: "${name}-be"
      namespace: "${namespace}"
      labels: ${pod.labels}
      annotations: ${spec.starRocksBeSpec.annotations}
    spec:
      serviceAccountName: ${spec.starRocksBeSpec.serviceAccount}
      serviceAccount: ${spec.starRocksBeSpec.serviceAccount} # its alias, which the server sets and would keep
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: ${pod.grace}
      affinity: ${pod.affinity}
      topologySpreadConstraints: ${spec.starRocksBeSpec.topologySpreadConstraints}
      tolerations: ${spec.starRocksBeSpec.tolerations}
      imagePullSecrets: ${spec.starRocksBeSpec.imagePullSecrets}
      nodeSelector: ${spec.starRocksBeSpec.nodeSelector}
      hostAliases: ${spec.starRocksBeSpec.hostAliases}
      schedulerName: ${spec.starRocksBeSpec.schedulerName}
      priorityClassName: ${spec.starRocksBeSpec.priorityClassName}
      shareProcessNamespace: ${spec.starRocksBeSpec.shareProcessNamespace}
      securityContext:
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: ${pod.seccomp}
        fsGroup: ${pod.uid}
        sysctls: ${spec.starRocksBeSpec.sysctls}
      initContainers: ${spec.starRocksBeSpec.initContainers}
      containers:
        - name: be
          image: ${spec.starRocksBeSpec.image}
          imagePullPolicy: ${pod.pullPolicy}
          workingDir: ${pod.workingDir}
          command: ${pod.command}
          args: ${pod.args}
          ports: ${pod.ports}
          env: ${pod.env}
          resources:
            limits: ${spec.starRocksBeSpec.limits}
            requests: ${spec.starRocksBeSpec.requests}
            claims: ${spec.starRocksBeSpec.claims}
          volumeMounts: ${pod.mounts}
          startupProbe: ${pod.startupProbe}
          livenessProbe: ${pod.livenessProbe}
          readinessProbe: ${pod.readinessProbe}
          lifecycle:
            preStop: ${pod.preStop}
            postStart: ${spec.starRocksBeSpec.lifecycle.postStart}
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
