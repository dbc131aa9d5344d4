{{- $c := .Values.cluster }}
{{- if and $c.rootPassword $c.rootPasswordSecret }}
{{- fail "set cluster.rootPassword or cluster.rootPasswordSecret, not both" }}
{{- end }}
{{- if include "roost.hasOperator" . }}
---
{{ include "roost.secret" (dict "root" . "name" "roost-scaler-token" "key" "token" "part" "roost-scaler") }}
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: roost-secrets
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "roost.labels" (dict "root" . "name" "roost-secrets") | nindent 4 }}
automountServiceAccountToken: false
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: roost-secrets
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "roost.labels" (dict "root" . "name" "roost-secrets") | nindent 4 }}
rules:
- apiGroups: [""]
  resources: [secrets]
  resourceNames: ["roost-scaler-token"]
  verbs: [get, patch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: roost-secrets
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "roost.labels" (dict "root" . "name" "roost-secrets") | nindent 4 }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: roost-secrets}
subjects:
- {kind: ServiceAccount, name: roost-secrets, namespace: {{ .Release.Namespace | quote }}}
---
{{- /* A Job cannot change, so another spec gets another name. */}}
{{- $spec := include "roost.secretsJob" . }}
apiVersion: batch/v1
kind: Job
metadata:
  name: roost-{{ $spec | sha256sum | trunc 8 }}-secrets
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "roost.labels" (dict "root" . "name" "roost-secrets") | nindent 4 }}
spec: {{- $spec | nindent 2 }}
{{- end }}
{{- /* Without cluster.rootPassword it is empty, and the operator generates the password. */}}
{{- if and $c.enabled (not $c.rootPasswordSecret) }}
---
{{ include "roost.secret" (dict "root" . "name" (print $c.name "-root-password") "key" "password" "part" "roost-cluster"
      "value" $c.rootPassword "keep" true) }}
{{- end }}
{{- define "roost.secretsJob" }}
backoffLimit: 20
template:
  metadata:
    labels: {{- include "roost.selector" (dict "root" . "name" "roost-secrets") | nindent 6 }}
    # A mesh's proxy would keep the Job from completing.
    annotations: {sidecar.istio.io/inject: "false", linkerd.io/inject: disabled}
  spec:
    serviceAccountName: roost-secrets
    automountServiceAccountToken: true
    restartPolicy: OnFailure
    securityContext: {{- include "roost.podSecurity" . | nindent 6 }}
    {{- with .Values.image.pullSecrets }}
    imagePullSecrets: {{- toYaml . | nindent 4 }}
    {{- end }}
    {{- with include "roost.nodeSelector" (list . .Values.operator.nodeSelector) }}
    nodeSelector: {{- . | nindent 6 }}
    {{- end }}
    {{- with .Values.operator.tolerations }}
    tolerations: {{- include "roost.valueTexts" . | nindent 4 }}
    {{- end }}
    containers:
    - name: secrets
      image: {{ include "roost.image" (list . "operator") }}
      imagePullPolicy: {{ .Values.image.pullPolicy }}
      command: [/usr/bin/roost-scaler, secrets]
      args: {{ print .Release.Namespace "/roost-scaler-token/token" | list | toJson }}
      resources:
        requests: {cpu: 10m, memory: 16Mi}
        limits: {memory: 64Mi}
      securityContext: {{- include "roost.containerSecurity" . | nindent 8 }}
{{- end }}
