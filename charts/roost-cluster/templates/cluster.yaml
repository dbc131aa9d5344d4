{{- if .Values.cluster.enabled }}
{{- $c := .Values.cluster }}
{{- range $role := list "fe" "be" "cn" }}
---
apiVersion: v1
kind: ConfigMap
{{ include "roost.metadata" (list $ (printf "%s-%s-conf" $c.name $role)) }}
  {{- if and (eq $role "fe") (not (include "roost.hasOperator" $)) }}
  annotations: {roost.io/operator: external}
  {{- end }}
data:
  {{ $role }}.conf: |
    {{- if and (eq $role "fe") ($c.objectStorage).path }}
    {{- include "roost.objectStorageConf" $ | trim | nindent 4 }}
    {{- end }}
    {{- if and (eq $role "fe") (or ($c.directory).integrations ($c.directory).groupProviders) }}
    roost_security_dir = /etc/roost/security
    authentication_chain = native{{ range $c.directory.integrations }},{{ .name }}{{ end }}
    {{- end }}
    {{- (index $c $role).conf | nindent 4 }}
{{- end }}
{{- if ($c.serviceAccount).create }}
---
apiVersion: v1
kind: ServiceAccount
{{ include "roost.metadata" (list . ($c.serviceAccount.name | default $c.name)) }}
  annotations: {{- include "roost.texts" $c.serviceAccount.annotations | nindent 4 }}
{{- end }}
{{- $spec := include "roost.spec" . | fromJson }}
{{- $annotations := dict "roost.io/engine" "true" }}
{{- if or ($c.backup).restoreFrom ($c.backup).restoreTime }}{{ $_ := set $annotations "roost.io/await-restore" $c.name }}{{ end }}
{{- $users := list }}
{{- range $c.users }}
{{- $users = append $users (dict "name" .name "host" (.hosts | default "%") "grants" (join "\n" .grants | splitList "\n" | compact)
      "passwordSecret" (dict "name" .secret "key" (.key | default "password"))) }}
{{- end }}
{{- if $users }}{{ $_ := set $annotations "roost.io/users" (toJson $users) }}{{ end }}
---
apiVersion: starrocks.com/v1
kind: StarRocksCluster
{{ include "roost.metadata" (list . $c.name) }}
  annotations: {{- include "roost.texts" (mergeOverwrite $annotations ($c.annotations | default dict)) | nindent 4 }}
spec: {{- toYaml $spec | nindent 2 }}
{{- end }}

{{- define "roost.objectStorageConf" }}
{{- $s := .Values.cluster.objectStorage }}
aws_s3_path = {{ $s.path }}
{{- with $s.region }}
aws_s3_region = {{ . }}
{{- end }}
{{- with $s.endpoint }}
aws_s3_endpoint = {{ . }}
{{- end }}
{{- if $s.credentialsSecret }}
aws_s3_access_key_file = /etc/roost/s3/access_key
aws_s3_secret_key_file = /etc/roost/s3/secret_key
{{- else }}
aws_s3_use_aws_sdk_default_behavior = true
{{- end }}
{{- end }}
