{{- range .Values.extraObjects }}
{{- if and $.Release.IsInstall ($.Values.karpenter).pools (eq (toString .kind) "StorageClass") }}
{{- $marks := dig "metadata" "annotations" dict (lookup .apiVersion .kind "" .metadata.name | default dict) }}
{{- $owner := printf "%s/%s" (get $marks "meta.helm.sh/release-namespace") (get $marks "meta.helm.sh/release-name") }}
{{- if not (has $owner (list "/" (printf "%s/%s" $.Release.Namespace $.Release.Name))) }}
{{- fail (printf "the StorageClass %s belongs to the release %s. For a further cluster, remove it from extraObjects and set karpenter.dedicated=true" .metadata.name $owner) }}
{{- end }}
{{- end }}
---
{{ toYaml . }}
{{- end }}
