{{- /* Rejects values that Kubernetes would accept, but that are mistakes. values.schema.json rejects unknown keys. */}}
{{- $c := .Values.cluster }}
{{- $resources := dict "operator.resources" (.Values.operator).resources "scaler.resources" (.Values.scaler).resources }}
{{- $volumes := dict }}
{{- $sizes := dict }}
{{- range $role := list "fe" "be" "cn" }}
{{- $given := get $c $role | default dict }}
{{- $_ := set $resources (printf "cluster.%s.resources" $role) $given.resources }}
{{- $_ := set $volumes (print "cluster." $role) $given.storageVolumes }}
{{- $_ := set $sizes (printf "cluster.%s.storage" $role) $given.storage }}
{{- end }}
{{- range $field, $role := pick ($c.spec | default dict) "starRocksFeSpec" "starRocksBeSpec" "starRocksCnSpec" "starRocksFeProxySpec" }}
{{- $_ := set $resources (print "cluster.spec." $field) $role }}
{{- $_ := set $volumes (print "cluster.spec." $field) ($role | default dict).storageVolumes }}
{{- range $list, $containers := pick ($role | default dict) "sidecars" "initContainers" }}
{{- range $i, $container := $containers }}
{{- $_ := set $resources (printf "cluster.spec.%s.%s[%d].resources" $field $list $i) $container.resources }}
{{- end }}
{{- end }}
{{- end }}

{{- range $path, $given := $resources }}
{{- range $kind, $amounts := pick ($given | default dict) "requests" "limits" }}
{{- range $name, $amount := $amounts }}
{{- if not (regexMatch `^(cpu|memory|ephemeral-storage|hugepages-.+|.+/.+)$` $name) }}
{{- fail (printf "%s.%s.%s is not a resource. Use cpu, memory or ephemeral-storage" $path $kind $name) }}
{{- end }}
{{- if has $name (list "memory" "ephemeral-storage") }}{{ $_ := set $sizes (printf "%s.%s.%s" $path $kind $name) $amount }}{{ end }}
{{- end }}
{{- end }}
{{- end }}

{{- range $path, $list := $volumes }}
{{- range $i, $volume := $list }}{{ $_ := set $sizes (printf "%s.storageVolumes[%d].storageSize" $path $i) $volume.storageSize }}{{ end }}
{{- end }}

{{- /* Kubernetes prints 1.2Gi as 1288490188800m. */}}
{{- range $path, $size := $sizes }}
{{- $text := include "roost.text" $size }}
{{- if not (regexMatch `^([0-9.]+([KMGTPE]i|[kMGTPE]|[eE]\+?[0-9]+)|[0-9]{7,}|[0-9]{10,}m|0|)$` $text) }}
{{- fail (printf "%s cannot be %s. Write a size such as 512Mi or 4Gi: a plain number counts bytes, and m means thousandths of a byte" $path $text) }}
{{- end }}
{{- end }}

{{- if $c.enabled }}
{{- $scaling := ((include "roost.spec" . | fromJson).starRocksCnSpec).roostAutoscaling | default dict }}
{{- $inSpec := ((($c.spec).starRocksCnSpec).roostAutoscaling) | default dict }}
{{- $specPath := "cluster.spec.starRocksCnSpec.roostAutoscaling" }}
{{- range $i, $close := ($scaling.forecast).closes }}
{{- if gt (int $close.replicas) (int $scaling.maxReplicas) }}
{{- fail (printf "%s.forecast.closes[%d].replicas is %d, but %s.maxReplicas allows only %d CNs. Raise maxReplicas, or lower replicas"
      (empty ($inSpec.forecast).closes | ternary "cluster.cn" $specPath) $i (int $close.replicas)
      (empty $inSpec.maxReplicas | ternary "cluster.cn" $specPath) (int $scaling.maxReplicas)) }}
{{- end }}
{{- end }}

{{- if and .Release.IsUpgrade (.Capabilities.APIVersions.Has "starrocks.com/v1/StarRocksCluster") }}
{{- $existing := list }}
{{- range (lookup "starrocks.com/v1" "StarRocksCluster" .Release.Namespace "").items }}
{{- $generated := eq (dig "metadata" "labels" "app.kubernetes.io/name" "" .) "roost-cluster" }}
{{- if and $generated (eq (dig "metadata" "annotations" "meta.helm.sh/release-name" "" .) $.Release.Name) (not .metadata.deletionTimestamp) }}
{{- $existing = append $existing .metadata.name }}
{{- end }}
{{- end }}
{{- if and $existing (not (has $c.name $existing)) }}
{{- fail (printf "cluster.name cannot change from %s to %s: Helm would delete the cluster and create an empty one. Restore the name, or install the new cluster as another release" (first $existing) $c.name) }}
{{- end }}
{{- end }}
{{- end }}
