{{/* The StarRocksCluster's spec as JSON: the generated one, then each role's values, then cluster.spec. */}}
{{- define "roost.spec" }}
{{- $spec := include "roost.generatedSpec" . | fromYaml }}
{{- with $spec.Error }}{{ fail . }}{{ end }}
{{- $own := .Values.cluster.spec | default dict | toJson | fromJson }}
{{- range $role := list "fe" "be" "cn" }}
{{- $field := printf "starRocks%sSpec" (title $role) }}
{{- with get $spec $field }}
{{- $values := include "roost.roleValues" (list $ $role) | fromJson }}
{{- include "roost.completeLists" (list $values .) }}
{{- include "roost.merge" (list . $values) }}
{{- include "roost.completeLists" (list (get $own $field | default dict) .) }}
{{- end }}
{{- end }}
{{- include "roost.merge" (list $spec $own) }}
{{- include "roost.selectOwnPools" (list . $spec) }}
{{- include "roost.resolveForecastZone" $spec }}
{{- toJson $spec }}
{{- end }}

{{/* Called with a list of the root and a role. Returns the role's pod settings as JSON, with the StarRocksCluster's field names. */}}
{{- define "roost.roleValues" }}
{{- $cluster := (first .).Values.cluster }}
{{- $role := last . }}
{{- $given := get $cluster $role | toJson | fromJson }}
{{- $fields := pick $given "secrets" "configMaps" "storageVolumes" "affinity" "topologySpreadConstraints" }}
{{- $_ := set $fields (print $role "EnvVars") (include "roost.valueTexts" $given.env | fromYamlArray) }}
{{- $_ := set $fields "tolerations" (include "roost.valueTexts" $given.tolerations | fromYamlArray) }}
{{- $_ := set $fields "nodeSelector" (include "roost.texts" $given.nodeSelector | fromYaml) }}
{{- range $fields.storageVolumes }}
{{- if and $cluster.storageClassName (not (or .storageClassName .hostPath .csi)) }}{{ $_ := set . "storageClassName" $cluster.storageClassName }}{{ end }}
{{- end }}
{{- $peers := dict "matchLabels" (dict "app.starrocks.ownerreference/name" (print $cluster.name "-" $role)) }}
{{- range $fields.topologySpreadConstraints }}
{{- if not (hasKey . "labelSelector") }}{{ $_ := set . "labelSelector" $peers }}{{ end }}
{{- end }}
{{- range $name, $value := $fields }}{{ if not $value }}{{ $_ := unset $fields $name }}{{ end }}{{ end }}
{{- toJson $fields }}
{{- end }}

{{/*
Called with a list of two role specs. Appends to each list of the first the entries of the second that it does not replace.
The user's entries stay first, so a list that repeats the generated entries is unchanged and restarts no pod.
*/}}
{{- define "roost.completeLists" }}
{{- $own := first . }}
{{- $generated := last . }}
{{- $keys := dict "feEnvVars" "name" "beEnvVars" "name" "cnEnvVars" "name" "imagePullSecrets" "name" "storageVolumes" "name"
      "secrets" "mountPath" "configMaps" "mountPath" "tolerations" "key" "topologySpreadConstraints" "topologyKey" }}
{{- range $field, $key := $keys }}
{{- with $list := get $own $field }}
{{- $taken := list }}
{{- range . }}{{ $taken = append $taken (get . $key | toString | trimSuffix "/") }}{{ end }}
{{- range get $generated $field | default list }}
{{- if not (has (get . $key | toString | trimSuffix "/") $taken) }}{{ $list = append $list . }}{{ end }}
{{- end }}
{{- $_ := set $own $field $list }}
{{- end }}
{{- end }}
{{- end }}

{{/* Called with a list of "fe" or "be", and its conf. Returns the configured data directories as JSON, normalized and with a final slash. */}}
{{- define "roost.dataPaths" }}
{{- $role := first . }}
{{- $key := eq $role "fe" | ternary "meta_dir" "storage_root_path" }}
{{- $line := regexFindAll (printf `(?m)^\s*%s\s*=.*$` $key) (last .) -1 | last | default "" }}
{{- $value := regexReplaceAll `^[^=]*=` $line "" | replace "${STARROCKS_ROOT}" "/opt/starrocks" }}
{{- $value = regexReplaceAll `\$\{(STARROCKS|DORIS)_HOME\}` $value (print "/opt/starrocks/" $role) }}
{{- $paths := list }}
{{- range splitList ";" $value }}
{{- with splitList "," . | first | trim }}{{ $paths = append $paths (print (clean .) "/") }}{{ end }}
{{- end }}
{{- toJson $paths }}
{{- end }}

{{/* Called with a list of the root, "fe" or "be", and the default data directory. Not empty if the user's volumes hold the data instead. */}}
{{- define "roost.hasOwnDataVolume" }}
{{- $cluster := (first .).Values.cluster }}
{{- $role := index . 1 }}
{{- $path := last . }}
{{- $own := get ($cluster.spec | default dict) (printf "starRocks%sSpec" (title $role)) | default dict }}
{{- $volumes := concat ($own.storageVolumes | default list) ((get $cluster $role).storageVolumes | default list) }}
{{- range $volumes }}
{{- if eq (clean (toString .mountPath)) $path }}true{{ end }}
{{- end }}
{{- $paths := include "roost.dataPaths" (list $role ((get $cluster $role).conf | default "")) | fromJsonArray }}
{{- /* The data is elsewhere only if each path is known to be on one of the user's volumes. */}}
{{- $usesDefault := empty $paths }}
{{- $covered := not $own.configMapInfo }}
{{- range $data := $paths }}
{{- if hasPrefix (print $path "/") $data }}{{ $usesDefault = true }}{{ end }}
{{- $mounted := false }}
{{- range $volumes }}
{{- if hasPrefix (print (clean (toString .mountPath)) "/") $data }}{{ $mounted = true }}{{ end }}
{{- end }}
{{- if or (not $mounted) (contains "$" $data) }}{{ $covered = false }}{{ end }}
{{- end }}
{{- if and (not $usesDefault) (or $covered $own.storageVolumes) }}true{{ end }}
{{- /* A list under cluster.spec may be complete, and an existing StatefulSet cannot get another claim. */}}
{{- range $own.storageVolumes }}
{{- if or $own.configMapInfo (hasPrefix (print (clean (toString .mountPath)) "/") $path) }}true{{ end }}
{{- end }}
{{- end }}

{{/* An empty zone follows the FE's TZ. Without one, the manifest shows that the forecast is in UTC. */}}
{{- define "roost.resolveForecastZone" }}
{{- $forecast := ((.starRocksCnSpec).roostAutoscaling).forecast | default dict }}
{{- if and (hasKey $forecast "timeZone") (not $forecast.timeZone) }}
{{- $_ := set $forecast "timeZone" "UTC" }}
{{- range (.starRocksFeSpec).feEnvVars }}
{{- if eq .name "TZ" }}{{ $_ := unset $forecast "timeZone" }}{{ end }}
{{- end }}
{{- end }}
{{- end }}

{{- define "roost.generatedSpec" }}
{{- $c := .Values.cluster }}
rootPasswordSecret: {name: {{ include "roost.rootSecret" . }}}
{{- if ($c.tls).enabled }}
tls:
  allPorts: true
  secretName: {{ $c.tls.secretName | default (print $c.name "-tls") | quote }}
  {{- if $c.tls.byOperator }}
  {{- if $c.tls.issuerRef }}{{ fail "set cluster.tls.byOperator or cluster.tls.issuerRef, not both" }}{{ end }}
  issue: {dnsNames: {{ $c.tls.dnsNames | default list | toJson }}}
  {{- end }}
{{- end }}
{{- range $role := list "fe" "be" "cn" }}
{{- $r := index $c $role }}
{{- if dig "enabled" true $r }}
starRocks{{ title $role }}Spec:
  image: {{ include "roost.image" (list $ "engine") }}
  {{- with $.Values.image.pullPolicy }}
  imagePullPolicy: {{ . }}
  {{- end }}
  {{- with $.Values.image.pullSecrets }}
  imagePullSecrets: {{ toJson . }}
  {{- end }}
  {{- if or ($c.serviceAccount).create ($c.serviceAccount).name }}
  serviceAccount: {{ $c.serviceAccount.name | default $c.name | quote }}
  {{- end }}
  {{- range $kind, $amounts := $r.resources }}
  {{ $kind }}: {{- include "roost.texts" $amounts | nindent 4 }}
  {{- end }}
  configMapInfo: {configMapName: {{ $c.name }}-{{ $role }}-conf, resolveKey: {{ $role }}.conf}
  runAsNonRoot: true
  readOnlyRootFilesystem: true
  {{- /* The operator adds MYSQL_PWD itself. Existing releases have it here unless they set variables, and a change would restart their pods. */}}
  {{- $own := get ($c.spec | default dict) (printf "starRocks%sSpec" (title $role)) | default dict }}
  {{- $byToken := and (ne $role "fe") (eq (($c.spec).workerRegistration | toString) "Token") }}
  {{- $password := not (or $byToken $r.env (get $own (print $role "EnvVars"))) }}
  {{- $zone := and (eq $role "fe") $c.timeZone }}
  {{- if or $password $zone }}
  {{ $role }}EnvVars:
  {{- end }}
  {{- if $password }}
  - name: MYSQL_PWD
    valueFrom: {secretKeyRef: {name: {{ include "roost.rootSecret" $ }}, key: password}}
  {{- end }}
  {{- if $zone }}
  - {name: TZ, value: {{ quote $c.timeZone }}}
  {{- end }}
  {{- if and (eq $role "fe") (or ($c.objectStorage).credentialsSecret ($c.directory).integrations ($c.directory).groupProviders) }}
  secrets:
  {{- with ($c.objectStorage).credentialsSecret }}
  - {name: {{ quote . }}, mountPath: /etc/roost/s3}
  {{- end }}
  {{- range ($c.directory).integrations }}
  - {name: {{ quote .secret }}, mountPath: /etc/roost/security/integrations/{{ .name }}}
  {{- end }}
  {{- range ($c.directory).groupProviders }}
  - {name: {{ quote .secret }}, mountPath: /etc/roost/security/group-providers/{{ .name }}}
  {{- end }}
  {{- end }}
  {{- if eq $role "cn" }}
  roostAutoscaling:
    minReplicas: {{ $r.minReplicas }}
    maxReplicas: {{ $r.maxReplicas }}
    scaleInWindowSeconds: {{ $r.scaleInWindowSeconds }}
    {{- range $name := list "targetUtilization" "maxReplicasWithoutQueue" }}
    {{- if not (kindIs "invalid" (index $r $name)) }}
    {{ $name }}: {{ index $r $name }}
    {{- end }}
    {{- end }}
    {{- with $r.forecast }}
    forecast: {{ toJson . }}
    {{- end }}
  {{- else }}
  replicas: {{ $r.replicas }}
  {{- $data := eq $role "fe" | ternary "/opt/starrocks/fe/meta" "/opt/starrocks/be/storage" }}
  {{- if not (include "roost.hasOwnDataVolume" (list $ $role $data)) }}
  {{- $name := eq $role "fe" | ternary "fe-meta" "be-data" }}
  {{- range $r.storageVolumes }}
  {{- if eq .name $name }}
  {{- fail (printf "cluster.%s.storageVolumes: %s is the name of the data volume at %s. Give the volume at %s another name" $role $name $data .mountPath) }}
  {{- end }}
  {{- end }}
  storageVolumes:
  - name: {{ $name }}
    mountPath: {{ $data }}
    storageSize: {{ $r.storage }}
    {{- with $c.storageClassName }}
    storageClassName: {{ . }}
    {{- end }}
  {{- end }}
  {{- end }}
{{- end }}
{{- end }}
{{- end }}
