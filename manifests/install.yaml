# The chart without values and CRDs; tools/package git_address writes it.
apiVersion: v1
kind: Namespace
metadata: {name: roost-system}
---
# Source: roost/templates/networkpolicy.yaml
# Who may speak to whom. Operator: probes and metrics only. Scaler: its one port.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: roost-operator
  namespace: "roost-system"
  labels:
    app.kubernetes.io/name: roost-operator
    app.kubernetes.io/instance: "roost"
    app.kubernetes.io/part-of: roost
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: roost-0.5.0
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: roost-operator
      app.kubernetes.io/instance: "roost"
  policyTypes: [Ingress]
  ingress:
  - ports: [{port: metrics}, {port: health}]
---
# Source: roost/templates/networkpolicy.yaml
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: roost-scaler
  namespace: "roost-system"
  labels:
    app.kubernetes.io/name: roost-scaler
    app.kubernetes.io/instance: "roost"
    app.kubernetes.io/part-of: roost
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: roost-0.5.0
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: roost-scaler
      app.kubernetes.io/instance: "roost"
  policyTypes: [Ingress]
  ingress:
  - ports: [{port: http}]
---
# Source: roost/templates/operator.yaml
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: roost-operator
  namespace: "roost-system"
  labels:
    app.kubernetes.io/name: roost-operator
    app.kubernetes.io/instance: "roost"
    app.kubernetes.io/part-of: roost
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: roost-0.5.0
spec:
  maxUnavailable: 1
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels:
      app.kubernetes.io/name: roost-operator
      app.kubernetes.io/instance: "roost"
---
# Source: roost/templates/scaler.yaml
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: roost-scaler
  namespace: "roost-system"
  labels:
    app.kubernetes.io/name: roost-scaler
    app.kubernetes.io/instance: "roost"
    app.kubernetes.io/part-of: roost
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: roost-0.5.0
spec:
  maxUnavailable: 1
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels:
      app.kubernetes.io/name: roost-scaler
      app.kubernetes.io/instance: "roost"
---
# Source: roost/templates/rbac.yaml
apiVersion: v1
kind: ServiceAccount
metadata:
  name: roost-operator
  namespace: "roost-system"
  labels:
    app.kubernetes.io/name: roost-operator
    app.kubernetes.io/instance: "roost"
    app.kubernetes.io/part-of: roost
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: roost-0.5.0
automountServiceAccountToken: false
---
# Source: roost/templates/rbac.yaml
apiVersion: v1
kind: ServiceAccount
metadata:
  name: roost-scaler
  namespace: "roost-system"
  labels:
    app.kubernetes.io/name: roost-scaler
    app.kubernetes.io/instance: "roost"
    app.kubernetes.io/part-of: roost
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: roost-0.5.0
automountServiceAccountToken: false
---
# Source: roost/templates/secrets.yaml
apiVersion: v1
kind: ServiceAccount
metadata:
  name: roost-secrets
  namespace: "roost-system"
  labels:
    app.kubernetes.io/name: roost-secrets
    app.kubernetes.io/instance: "roost"
    app.kubernetes.io/part-of: roost
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: roost-0.5.0
automountServiceAccountToken: false
---
# Source: roost/templates/secrets.yaml
apiVersion: v1
kind: Secret
metadata:
  name: roost-scaler-token
  namespace: "roost-system"
  labels:
    app.kubernetes.io/name: roost-scaler
    app.kubernetes.io/instance: "roost"
    app.kubernetes.io/part-of: roost
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: roost-0.5.0
  annotations:
    roost.io/value: made-once
type: Opaque
---
# Source: roost/templates/rbac.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: roost-operator
  labels:
    app.kubernetes.io/name: roost-operator
    app.kubernetes.io/instance: "roost"
    app.kubernetes.io/part-of: roost
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: roost-0.5.0
rules:
- apiGroups: [starrocks.com]
  resources: [starrocksclusters]
  verbs: [get, list, watch]
- apiGroups: [starrocks.com]
  resources: [starrocksclusters/status, starrocksclusters/scale]
  verbs: [patch]
- apiGroups: [starrocks.com]
  resources: [starrocksclusters/finalizers, starrockswarehouses/finalizers]
  verbs: [update]
- apiGroups: [starrocks.com]
  resources: [starrockswarehouses]
  verbs: [get, list, watch, patch]
- apiGroups: [starrocks.com]
  resources: [starrockswarehouses/status, starrockswarehouses/scale]
  verbs: [patch]
- apiGroups: [apps]
  resources: [statefulsets, deployments]
  verbs: [get, list, watch, create, patch, delete]
- apiGroups: [apps]
  resources: [controllerrevisions, replicasets]
  verbs: [list]
- apiGroups: [autoscaling]
  resources: [horizontalpodautoscalers]
  verbs: [get, list, watch, create, patch, delete]
- apiGroups: [networking.k8s.io]
  resources: [ingresses]
  verbs: [get, list, watch, create, patch, delete]
- apiGroups: [policy]
  resources: [poddisruptionbudgets]
  verbs: [get, list, watch, create, patch, delete]
- apiGroups: [keda.sh]
  resources: [scaledobjects, triggerauthentications]
  verbs: [get, list, watch, create, patch, delete]
- apiGroups: [""]
  resources: [services]
  verbs: [get, list, watch, create, patch, delete]
- apiGroups: [""]
  resources: [pods]
  verbs: [list, watch, patch, delete]
- apiGroups: [""]
  resources: [pods/log]
  verbs: [get]
- apiGroups: [""]
  resources: [persistentvolumeclaims]
  verbs: [get, patch, delete]
- apiGroups: [""]
  resources: [configmaps]
  verbs: [get, list, watch, create, patch, delete]
- apiGroups: [""]
  resources: [secrets]
  verbs: [get, create, update]
- apiGroups: [""]
  resources: [events]
  verbs: [list, create, patch]
- apiGroups: [roost.io]
  resources: [roostbackendpools]
  verbs: [list, watch]
- apiGroups: [roost.io]
  resources: [roostbackendpools/status]
  verbs: [patch]
- apiGroups: [roost.io]
  resources: [roostbackups]
  verbs: [list, watch, create, delete]
- apiGroups: [roost.io]
  resources: [roostscheduledbackups]
  verbs: [list, watch]
- apiGroups: [roost.io]
  resources: [roostrestores]
  verbs: [list, watch, create, patch]
- apiGroups: [roost.io]
  resources: [roostbackups/status, roostscheduledbackups/status, roostrestores/status]
  verbs: [patch]
- apiGroups: [roost.io]
  resources: [roostdatabases, roostroles, roostusers]
  verbs: [list, watch, patch]
- apiGroups: [roost.io]
  resources: [roostdatabases/status, roostroles/status, roostusers/status]
  verbs: [patch]
# For the scaler's Roles. Kubernetes lets the operator grant only the rights that it has.
- apiGroups: [rbac.authorization.k8s.io]
  resources: [roles, rolebindings]
  verbs: [create, patch]
- apiGroups: [apps]
  resources: [deployments/scale]
  verbs: [get, patch]
# The zones of the backends.
- apiGroups: [""]
  resources: [nodes]
  verbs: [get]
---
# Source: roost/templates/rbac.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: roost-scaler
  labels:
    app.kubernetes.io/name: roost-scaler
    app.kubernetes.io/instance: "roost"
    app.kubernetes.io/part-of: roost
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: roost-0.5.0
rules:
- apiGroups: [starrocks.com]
  resources: [starrocksclusters, starrockswarehouses]
  verbs: [get, list, watch]
---
# Source: roost/templates/rbac.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: roost-operator
  labels:
    app.kubernetes.io/name: roost-operator
    app.kubernetes.io/instance: "roost"
    app.kubernetes.io/part-of: roost
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: roost-0.5.0
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: roost-operator}
subjects:
- {kind: ServiceAccount, name: roost-operator, namespace: "roost-system"}
---
# Source: roost/templates/rbac.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: roost-scaler
  labels:
    app.kubernetes.io/name: roost-scaler
    app.kubernetes.io/instance: "roost"
    app.kubernetes.io/part-of: roost
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: roost-0.5.0
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: roost-scaler}
subjects:
- {kind: ServiceAccount, name: roost-scaler, namespace: "roost-system"}
---
# Source: roost/templates/rbac.yaml
# The lease lives beside the operator, wherever it watches.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: roost-operator-lease
  namespace: "roost-system"
  labels:
    app.kubernetes.io/name: roost-operator
    app.kubernetes.io/instance: "roost"
    app.kubernetes.io/part-of: roost
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: roost-0.5.0
rules:
- apiGroups: [coordination.k8s.io]
  resources: [leases]
  verbs: [create]
- apiGroups: [coordination.k8s.io]
  resources: [leases]
  resourceNames: [c6c79638.starrocks.com]
  verbs: [get, update]
---
# Source: roost/templates/scaler.yaml
# Of several replicas the holder of the lease decides.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: roost-scaler-lease
  namespace: "roost-system"
  labels:
    app.kubernetes.io/name: roost-scaler
    app.kubernetes.io/instance: "roost"
    app.kubernetes.io/part-of: roost
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: roost-0.5.0
rules:
- apiGroups: [coordination.k8s.io]
  resources: [leases]
  verbs: [create]
- apiGroups: [coordination.k8s.io]
  resources: [leases]
  resourceNames: [roost-scaler]
  verbs: [get, update]
---
# Source: roost/templates/secrets.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: roost-secrets
  namespace: "roost-system"
  labels:
    app.kubernetes.io/name: roost-secrets
    app.kubernetes.io/instance: "roost"
    app.kubernetes.io/part-of: roost
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: roost-0.5.0
rules:
- apiGroups: [""]
  resources: [secrets]
  resourceNames: ["roost-scaler-token"]
  verbs: [get, patch]
---
# Source: roost/templates/rbac.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: roost-operator-lease
  namespace: "roost-system"
  labels:
    app.kubernetes.io/name: roost-operator
    app.kubernetes.io/instance: "roost"
    app.kubernetes.io/part-of: roost
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: roost-0.5.0
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: roost-operator-lease}
subjects:
- {kind: ServiceAccount, name: roost-operator, namespace: "roost-system"}
---
# Source: roost/templates/scaler.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: roost-scaler-lease
  namespace: "roost-system"
  labels:
    app.kubernetes.io/name: roost-scaler
    app.kubernetes.io/instance: "roost"
    app.kubernetes.io/part-of: roost
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: roost-0.5.0
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: roost-scaler-lease}
subjects:
- {kind: ServiceAccount, name: roost-scaler, namespace: "roost-system"}
---
# Source: roost/templates/secrets.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: roost-secrets
  namespace: "roost-system"
  labels:
    app.kubernetes.io/name: roost-secrets
    app.kubernetes.io/instance: "roost"
    app.kubernetes.io/part-of: roost
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: roost-0.5.0
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: roost-secrets}
subjects:
- {kind: ServiceAccount, name: roost-secrets, namespace: "roost-system"}
---
# Source: roost/templates/scaler.yaml
apiVersion: v1
kind: Service
metadata:
  name: roost-scaler
  namespace: "roost-system"
  labels:
    app.kubernetes.io/name: roost-scaler
    app.kubernetes.io/instance: "roost"
    app.kubernetes.io/part-of: roost
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: roost-0.5.0
spec:
  selector:
    app.kubernetes.io/name: roost-scaler
    app.kubernetes.io/instance: "roost"
  ports:
  - {name: http, port: 9091, targetPort: http}
---
# Source: roost/templates/operator.yaml
apiVersion: apps/v1
kind: Deployment
metadata:
  name: roost-operator
  namespace: "roost-system"
  labels:
    app.kubernetes.io/name: roost-operator
    app.kubernetes.io/instance: "roost"
    app.kubernetes.io/part-of: roost
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: roost-0.5.0
spec:
  replicas: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: roost-operator
      app.kubernetes.io/instance: "roost"
  template:
    metadata:
      labels:
        app.kubernetes.io/name: roost-operator
        app.kubernetes.io/instance: "roost"
        app.kubernetes.io/part-of: roost
        app.kubernetes.io/managed-by: Helm
        helm.sh/chart: roost-0.5.0
    spec:
      serviceAccountName: roost-operator
      automountServiceAccountToken: true
      securityContext:
        runAsNonRoot: true
        seccompProfile: {type: RuntimeDefault}
      topologySpreadConstraints:
      - topologyKey: kubernetes.io/hostname
        maxSkew: 1
        whenUnsatisfiable: ScheduleAnyway
        labelSelector:
          matchLabels:
            app.kubernetes.io/name: roost-operator
            app.kubernetes.io/instance: "roost"
      - topologyKey: topology.kubernetes.io/zone
        maxSkew: 1
        whenUnsatisfiable: ScheduleAnyway
        labelSelector:
          matchLabels:
            app.kubernetes.io/name: roost-operator
            app.kubernetes.io/instance: "roost"
      containers:
      - name: operator
        image: localhost/roost/operator:0.5.0
        imagePullPolicy: IfNotPresent
        command: [/usr/bin/roost-operator]
        args:
        - --metrics-bind-address=:8080
        - --health-probe-bind-address=:8081
        - --dns-domain-suffix=svc.cluster.local
        - --volume-name-with-hash=true
        - --leader-elect
        - --backups
        - --backend-pools
        - --sql-objects
        - --scaler-url=http://roost-scaler.roost-system.svc:9091
        - --scaler-token-file=/etc/roost/scaler/token
        - --scaler-account=roost-system/roost-scaler
        env:
        - name: POD_NAMESPACE
          valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
        - name: POD_NAME
          valueFrom: {fieldRef: {fieldPath: metadata.name}}
        ports:
        - {name: metrics, containerPort: 8080}
        - {name: health, containerPort: 8081}
        livenessProbe:
          httpGet: {path: /healthz, port: health}
          periodSeconds: 10
        readinessProbe:
          httpGet: {path: /readyz, port: health}
          periodSeconds: 5
        resources:
          limits:
            memory: 128Mi
          requests:
            cpu: 100m
            memory: 32Mi
        securityContext:
          allowPrivilegeEscalation: false
          readOnlyRootFilesystem: true
          capabilities: {drop: [ALL]}
        volumeMounts:
        - {name: scaler-token, mountPath: /etc/roost/scaler, readOnly: true}
      volumes:
      - name: scaler-token
        secret:
          secretName: roost-scaler-token
          # Until the Job has made it: a pod that started without it would see it a minute later.
          optional: false
          items: [{key: token, path: token}]
---
# Source: roost/templates/scaler.yaml
apiVersion: apps/v1
kind: Deployment
metadata:
  name: roost-scaler
  namespace: "roost-system"
  labels:
    app.kubernetes.io/name: roost-scaler
    app.kubernetes.io/instance: "roost"
    app.kubernetes.io/part-of: roost
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: roost-0.5.0
spec:
  replicas: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: roost-scaler
      app.kubernetes.io/instance: "roost"
  template:
    metadata:
      labels:
        app.kubernetes.io/name: roost-scaler
        app.kubernetes.io/instance: "roost"
        app.kubernetes.io/part-of: roost
        app.kubernetes.io/managed-by: Helm
        helm.sh/chart: roost-0.5.0
    spec:
      serviceAccountName: roost-scaler
      automountServiceAccountToken: true
      securityContext:
        runAsNonRoot: true
        seccompProfile: {type: RuntimeDefault}
      topologySpreadConstraints:
      - topologyKey: kubernetes.io/hostname
        maxSkew: 1
        whenUnsatisfiable: ScheduleAnyway
        labelSelector:
          matchLabels:
            app.kubernetes.io/name: roost-scaler
            app.kubernetes.io/instance: "roost"
      - topologyKey: topology.kubernetes.io/zone
        maxSkew: 1
        whenUnsatisfiable: ScheduleAnyway
        labelSelector:
          matchLabels:
            app.kubernetes.io/name: roost-scaler
            app.kubernetes.io/instance: "roost"
      containers:
      - name: scaler
        image: localhost/roost/operator:0.5.0
        imagePullPolicy: IfNotPresent
        command: [/usr/bin/roost-scaler]
        args:
        - --listen=[::]:9091
        - --token-file=/etc/roost/scaler/token
        - --lease=$(POD_NAMESPACE)/roost-scaler
        - --decision-log=/var/log/roost/decisions.jsonl
        - --dns-domain-suffix=svc.cluster.local
        env:
        - name: POD_NAMESPACE
          valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
        - name: POD_IP
          valueFrom: {fieldRef: {fieldPath: status.podIP}}
        ports:
        - {name: http, containerPort: 9091}
        livenessProbe:
          httpGet: {path: /healthz, port: http}
          periodSeconds: 10
        readinessProbe:
          httpGet: {path: /readyz, port: http}
          periodSeconds: 5
        resources:
          limits:
            memory: 64Mi
          requests:
            cpu: 50m
            memory: 16Mi
        securityContext:
          allowPrivilegeEscalation: false
          readOnlyRootFilesystem: true
          capabilities: {drop: [ALL]}
        volumeMounts:
        - {name: scaler-token, mountPath: /etc/roost/scaler, readOnly: true}
        - {name: log, mountPath: /var/log/roost}
      volumes:
      - name: scaler-token
        secret: {secretName: roost-scaler-token, items: [{key: token, path: token}]}
      - name: log
        emptyDir: {sizeLimit: 128Mi}
---
# Source: roost/templates/secrets.yaml
apiVersion: batch/v1
kind: Job
metadata:
  name: roost-be12e8f2-secrets
  namespace: "roost-system"
  labels:
    app.kubernetes.io/name: roost-secrets
    app.kubernetes.io/instance: "roost"
    app.kubernetes.io/part-of: roost
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: roost-0.5.0
spec:
  
  backoffLimit: 20
  template:
    metadata:
      labels:
        app.kubernetes.io/name: roost-secrets
        app.kubernetes.io/instance: "roost"
      # A mesh's proxy would keep the Job from completing.
      annotations: {sidecar.istio.io/inject: "false", linkerd.io/inject: disabled}
    spec:
      serviceAccountName: roost-secrets
      automountServiceAccountToken: true
      restartPolicy: OnFailure
      securityContext:
        runAsNonRoot: true
        seccompProfile: {type: RuntimeDefault}
      containers:
      - name: secrets
        image: localhost/roost/operator:0.5.0
        imagePullPolicy: IfNotPresent
        command: [/usr/bin/roost-scaler, secrets]
        args: ["roost-system/roost-scaler-token/token"]
        resources:
          requests: {cpu: 10m, memory: 16Mi}
          limits: {memory: 64Mi}
        securityContext:
          allowPrivilegeEscalation: false
          readOnlyRootFilesystem: true
          capabilities: {drop: [ALL]}
