{{- /* The token between operator and scaler, and root's password of the cluster, unless the user gives one. */}}
{{- $prefix := include "roost.prefix" . }}
{{- $secrets := list }}
{{- if include "roost.hasOperator" . }}
{{- $secrets = list (dict "name" "roost-scaler-token" "key" "token" "part" "roost-scaler") }}
{{- end }}
{{- if and .Values.cluster.enabled (not .Values.cluster.rootPasswordSecret) }}
{{- $secrets = append $secrets (dict "name" (printf "%s-root-password" .Values.cluster.name) "key" "password" "part" "roost-cluster"
      "value" .Values.cluster.rootPassword "keep" true) }}
{{- end }}
{{- if and .Values.cluster.rootPassword .Values.cluster.rootPasswordSecret }}
{{- fail "set cluster.rootPassword or cluster.rootPasswordSecret, not both" }}
{{- end }}
{{- $names := list }}
{{- $args := list }}
{{- range $secrets }}
---
{{ include "roost.secret" (merge (dict "root" $) .) }}
{{- if not .value }}
{{- $names = append $names .name }}
{{- $args = append $args (printf "%s/%s/%s" $.Release.Namespace .name .key) }}
{{- end }}
{{- end }}
{{- if $names }}
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ $prefix }}-secrets
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "roost.labels" (dict "root" . "name" "roost-secrets") | nindent 4 }}
automountServiceAccountToken: false
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ $prefix }}-secrets
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "roost.labels" (dict "root" . "name" "roost-secrets") | nindent 4 }}
rules:
- apiGroups: [""]
  resources: [secrets]
  resourceNames: {{ toJson $names }}
  verbs: [get, patch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ $prefix }}-secrets
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "roost.labels" (dict "root" . "name" "roost-secrets") | nindent 4 }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $prefix }}-secrets}
subjects:
- {kind: ServiceAccount, name: {{ $prefix }}-secrets, namespace: {{ .Release.Namespace | quote }}}
---
{{- include "roost.job" (dict "root" . "name" $prefix "end" "secrets" "part" "roost-secrets"
      "spec" (include "roost.secretsJob" (dict "root" . "args" $args))) }}
{{- end }}
{{- define "roost.secretsJob" }}
backoffLimit: 20
template:
  metadata:
    labels: {{- include "roost.selector" (dict "root" .root "name" "roost-secrets") | nindent 6 }}
  spec:
    serviceAccountName: {{ include "roost.prefix" .root }}-secrets
    automountServiceAccountToken: true
    restartPolicy: OnFailure
    securityContext: {{- include "roost.podSecurity" .root | nindent 6 }}
    {{- with .root.Values.image.pullSecrets }}
    imagePullSecrets: {{- toYaml . | nindent 4 }}
    {{- end }}
    {{- with include "roost.nodeSelector" (list .root .root.Values.operator.nodeSelector) }}
    nodeSelector: {{- . | nindent 6 }}
    {{- end }}
    {{- with .root.Values.operator.tolerations }}
    tolerations: {{- include "roost.valueTexts" . | nindent 4 }}
    {{- end }}
    containers:
    - name: secrets
      image: {{ include "roost.image" (list .root "operator") }}
      imagePullPolicy: {{ .root.Values.image.pullPolicy }}
      command: [/usr/bin/roost-scaler, secrets]
      args: {{ toJson .args }}
      resources:
        requests: {cpu: 10m, memory: 16Mi}
        limits: {memory: 64Mi}
      securityContext: {{- include "roost.containerSecurity" .root | nindent 8 }}
{{- end }}
