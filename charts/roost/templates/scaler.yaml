{{- if and (include "roost.hasOperator" .) .Values.scaler.enabled }}
apiVersion: apps/v1
kind: Deployment
metadata:
  name: roost-scaler
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "roost.labels" (dict "root" . "name" "roost-scaler") | nindent 4 }}
spec:
  replicas: {{ .Values.scaler.replicas }}
  selector:
    matchLabels: {{- include "roost.selector" (dict "root" . "name" "roost-scaler") | nindent 6 }}
  template:
    metadata:
      labels: {{- include "roost.labels" (dict "root" . "name" "roost-scaler") | nindent 8 }}
      {{- with .Values.podAnnotations }}
      annotations: {{- include "roost.texts" . | nindent 8 }}
      {{- end }}
    spec:
      serviceAccountName: roost-scaler
      automountServiceAccountToken: true
      securityContext: {{- include "roost.podSecurity" . | nindent 8 }}
      {{- with .Values.image.pullSecrets }}
      imagePullSecrets: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with include "roost.nodeSelector" (list . .Values.scaler.nodeSelector) }}
      nodeSelector: {{- . | nindent 8 }}
      {{- end }}
      {{- with .Values.scaler.tolerations }}
      tolerations: {{- include "roost.valueTexts" . | nindent 8 }}
      {{- end }}
      topologySpreadConstraints: {{- include "roost.spread" (dict "root" . "name" "roost-scaler") | trim | nindent 6 }}
      containers:
      - name: scaler
        image: {{ include "roost.image" (list . "operator") }}
        imagePullPolicy: {{ .Values.image.pullPolicy }}
        command: [/usr/bin/roost-scaler]
        args:
        - --listen=[::]:9091
        {{- if (.Values.scaler.tls).enabled }}
        - --tls-cert=/etc/roost/scaler-tls/tls.crt
        - --tls-key=/etc/roost/scaler-tls/tls.key
        - --tls-ca=/etc/roost/scaler-tls/ca.crt
        - --tls-server-name=roost-scaler.{{ .Release.Namespace }}.svc
        {{- end }}
        - --token-file=/etc/roost/scaler/token
        - --lease=$(POD_NAMESPACE)/roost-scaler
        - --decision-log=/var/log/roost/decisions.jsonl
        - --dns-domain-suffix={{ .Values.operator.dnsDomainSuffix }}
        {{- with .Values.watchNamespaces }}
        - --namespace={{ join "," . }}
        {{- end }}
        env:
        - name: POD_NAMESPACE
          valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
        - name: POD_IP
          valueFrom: {fieldRef: {fieldPath: status.podIP}}
        ports:
        - {name: http, containerPort: 9091}
        livenessProbe:
          httpGet: {path: /healthz, port: http{{ if (.Values.scaler.tls).enabled }}, scheme: HTTPS{{ end }}}
          periodSeconds: 10
        readinessProbe:
          httpGet: {path: /readyz, port: http{{ if (.Values.scaler.tls).enabled }}, scheme: HTTPS{{ end }}}
          periodSeconds: 5
        resources: {{- toYaml .Values.scaler.resources | nindent 10 }}
        securityContext: {{- include "roost.containerSecurity" . | nindent 10 }}
        volumeMounts:
        - {name: scaler-token, mountPath: /etc/roost/scaler, readOnly: true}
        - {name: log, mountPath: /var/log/roost}
        {{- if (.Values.scaler.tls).enabled }}
        - {name: scaler-tls, mountPath: /etc/roost/scaler-tls, readOnly: true}
        {{- end }}
      volumes:
      {{- if (.Values.scaler.tls).enabled }}
      - name: scaler-tls
        secret: {secretName: {{ .Values.scaler.tls.secretName | default "roost-scaler-tls" | quote }}}
      {{- end }}
      - name: scaler-token
        secret: {secretName: roost-scaler-token, items: [{key: token, path: token}]}
      - name: log
        emptyDir: {sizeLimit: 128Mi}
---
{{ include "roost.disruptionBudget" (dict "root" . "name" "roost-scaler") }}
---
apiVersion: v1
kind: Service
metadata:
  name: roost-scaler
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "roost.labels" (dict "root" . "name" "roost-scaler") | nindent 4 }}
spec:
  selector: {{- include "roost.selector" (dict "root" . "name" "roost-scaler") | nindent 4 }}
  ports:
  - {name: http, port: 9091, targetPort: http}
---
# Of several replicas the holder of the lease decides.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: roost-scaler-lease
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "roost.labels" (dict "root" . "name" "roost-scaler") | nindent 4 }}
rules:
- apiGroups: [coordination.k8s.io]
  resources: [leases]
  verbs: [create]
- apiGroups: [coordination.k8s.io]
  resources: [leases]
  resourceNames: [roost-scaler]
  verbs: [get, update]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: roost-scaler-lease
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "roost.labels" (dict "root" . "name" "roost-scaler") | nindent 4 }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: roost-scaler-lease}
subjects:
- {kind: ServiceAccount, name: roost-scaler, namespace: {{ .Release.Namespace | quote }}}
{{- end }}
