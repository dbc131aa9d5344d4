{{- define "roost.labels" -}}
app.kubernetes.io/name: {{ .name }}
app.kubernetes.io/instance: {{ .root.Release.Name | quote }}
app.kubernetes.io/part-of: roost
app.kubernetes.io/managed-by: {{ .root.Release.Service }}
helm.sh/chart: {{ printf "%s-%s" .root.Chart.Name .root.Chart.Version | replace "+" "_" }}
{{- end -}}

{{/* What Kubernetes takes as text only, whatever YAML or --set made of it: 12 is a number there, 1.7e9 one with an exponent. */}}
{{- define "roost.text" -}}
{{- if and (kindIs "float64" .) (eq (floor .) .) }}{{ printf "%.0f" . }}{{ else if not (kindIs "invalid" .) }}{{ toString . }}{{ end }}
{{- end -}}
{{/* The same for each value of a map: annotations, node selectors. */}}
{{- define "roost.texts" -}}
{{- $out := dict }}
{{- range $k, $v := . }}{{ $_ := set $out $k (include "roost.text" $v) }}{{ end }}
{{- toYaml $out }}
{{- end -}}
{{/* The same for "value" in a list of maps: environments, tolerations. */}}
{{- define "roost.valueTexts" -}}
{{- $out := list }}
{{- range . }}
{{- $item := deepCopy . }}
{{- if hasKey . "value" }}{{ $_ := set $item "value" (include "roost.text" .value) }}{{ end }}
{{- $out = append $out $item }}
{{- end }}
{{- toYaml $out }}
{{- end -}}

{{/*
A Secret whose random value the operator or the Job in secrets.yaml makes, once. A template that made it would make another at each rendering, and
who renders without a cluster (Argo CD, helm template) cannot see the old one. Versions before this one wrote the value into the
release: there it stays, or the upgrade would take it away.
Called with root, name, key, part; value, when the user has given one; keep, when it outlives the release.
*/}}
{{- define "roost.secret" -}}
{{- $old := lookup "v1" "Secret" .root.Release.Namespace .name | default dict }}
{{- $made := dig "metadata" "annotations" "roost.io/value" "" $old }}
apiVersion: v1
kind: Secret
metadata:
  name: {{ .name }}
  namespace: {{ .root.Release.Namespace | quote }}
  labels: {{- include "roost.labels" (dict "root" .root "name" .part) | nindent 4 }}
  annotations:
    {{- if .keep }}
    helm.sh/resource-policy: keep
    {{- end }}
    {{- if .value }}
type: Opaque
  {{- /* Helm 4 applies on the server, and would conflict with the generated key's field manager. stringData has no such owner. */}}
  {{- $taken := false }}
  {{- $key := .key }}
  {{- range dig "metadata" "managedFields" list $old }}
  {{- if and (not (hasPrefix "helm" (.manager | default ""))) (hasKey (dig "fieldsV1" "f:data" dict .) (print "f:" $key)) }}{{ $taken = true }}{{ end }}
  {{- end }}
  {{- if $taken }}
stringData:
  {{ .key }}: {{ toJson .value }}
data:
  {{- else }}
data:
  {{ .key }}: {{ .value | b64enc }}
  {{- end }}
  {{- /* The operator needs the old password to set the new one, and may restart in the same upgrade. */}}
  {{- $current := dig "data" .key "" $old }}
  {{- with eq $current (b64enc .value) | ternary (dig "data" "previous" "" $old) $current }}
  previous: {{ . }}
  {{- end }}
    {{- else if and $old (not $made) }}
type: Opaque
data:
  {{ .key }}: {{ index $old.data .key }}
    {{- else }}
    roost.io/value: made-once
type: Opaque
    {{- end }}
{{- end -}}

{{/* Called with a list of the root and the object's name. */}}
{{- define "roost.metadata" -}}
metadata:
  name: {{ last . | quote }}
  namespace: {{ (first .).Release.Namespace | quote }}
  labels: {{- include "roost.labels" (dict "root" (first .) "name" "roost-cluster") | nindent 4 }}
{{- end -}}

{{/*
Not empty if this release contains the operator, the scaler, their CRDs and monitors. Unless operator.enabled decides, a release
with a cluster leaves them to another release that owns the operator's ClusterRole, and keeps that choice in upgrades.
*/}}
{{- define "roost.hasOperator" -}}
{{- if eq .Chart.Name "roost-cluster" }}
{{- else if kindIs "bool" .Values.operator.enabled }}{{ if .Values.operator.enabled }}true{{ end }}
{{- else if or (not .Values.cluster.enabled) .Values.watchNamespaces }}true
{{- else }}
{{- $owner := lookup "rbac.authorization.k8s.io/v1" "ClusterRole" "" "roost-operator" | default dict | dig "metadata" "annotations" dict }}
{{- $release := get $owner "meta.helm.sh/release-name" }}
{{- $other := and $release (or (ne $release .Release.Name) (ne (get $owner "meta.helm.sh/release-namespace") .Release.Namespace)) }}
{{- $conf := lookup "v1" "ConfigMap" .Release.Namespace (print .Values.cluster.name "-fe-conf") | default dict }}
{{- if not (or $other (dig "metadata" "annotations" "roost.io/operator" "" $conf)) }}true{{ end }}
{{- end }}
{{- end -}}

{{/* Not empty if an operator removes the startup taint of CN machines. Only the operator's own release, or the user, can know. */}}
{{- define "roost.nodesAreWatched" -}}
{{- if not .Values.operator.watchNodes }}
{{- else if or (include "roost.hasOperator" .) (eq .Chart.Name "roost-cluster") (kindIs "bool" .Values.operator.enabled) }}true
{{- else if lookup "rbac.authorization.k8s.io/v1" "ClusterRole" "" "roost-operator-nodes" }}true
{{- end }}
{{- end -}}

{{/* Called with a list of the root and "operator" or "engine". */}}
{{- define "roost.image" -}}
{{- $root := first . }}
{{- $image := $root.Values.image }}
{{- if get $image (last .) }}{{ get $image (last .) }}
{{- else }}{{ $image.registry | default "localhost" | trimSuffix "/" }}/roost/{{ last . }}:{{ $root.Chart.AppVersion }}
{{- end }}
{{- end -}}

{{/* Called with a list of the root and a node selector, to which it adds the images' architecture. */}}
{{- define "roost.nodeSelector" -}}
{{- $selector := last . | default dict | deepCopy }}
{{- with (first .).Values.image.architecture }}{{ $_ := merge $selector (dict "kubernetes.io/arch" .) }}{{ end }}
{{- if $selector }}{{ include "roost.texts" $selector }}{{ end }}
{{- end -}}

{{/* The start of the names of helper objects, so that several cluster releases can share a namespace. */}}
{{- define "roost.prefix" -}}
{{ if include "roost.hasOperator" . }}roost{{ else }}{{ .Values.cluster.name }}-cluster{{ end }}
{{- end -}}

{{/* Called with root and name: spreads a Deployment's pods where the nodes allow it. */}}
{{- define "roost.spread" -}}
{{- range $key := list "kubernetes.io/hostname" "topology.kubernetes.io/zone" }}
- topologyKey: {{ $key }}
  maxSkew: 1
  whenUnsatisfiable: ScheduleAnyway
  labelSelector:
    matchLabels: {{- include "roost.selector" $ | nindent 6 }}
{{- end }}
{{- end -}}

{{/* Called with root and name. */}}
{{- define "roost.disruptionBudget" -}}
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ .name }}
  namespace: {{ .root.Release.Namespace | quote }}
  labels: {{- include "roost.labels" . | nindent 4 }}
spec:
  maxUnavailable: 1
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels: {{- include "roost.selector" . | nindent 6 }}
{{- end -}}

{{- define "roost.rootSecret" -}}
{{ .Values.cluster.rootPasswordSecret | default (print .Values.cluster.name "-root-password") | quote }}
{{- end -}}

{{/* Applies the second map of a list to the first as a JSON merge patch: null removes a key, and lists are replaced. */}}
{{- define "roost.merge" -}}
{{- $into := first . }}
{{- range $key, $value := last . }}
{{- if kindIs "invalid" $value }}{{ $_ := unset $into $key }}
{{- else if and (kindIs "map" $value) (kindIs "map" (get $into $key)) }}{{ include "roost.merge" (list (get $into $key) $value) }}
{{- else }}{{ $_ := set $into $key $value }}
{{- end }}
{{- end }}
{{- end -}}

{{- define "roost.selector" -}}
app.kubernetes.io/name: {{ .name }}
app.kubernetes.io/instance: {{ .root.Release.Name | quote }}
{{- end -}}

{{/* Pod and container settings of the "restricted" Pod Security Standard. The user is the image's, or the one that OpenShift assigns. */}}
{{- define "roost.podSecurity" -}}
runAsNonRoot: true
seccompProfile: {type: RuntimeDefault}
{{- end -}}
{{- define "roost.containerSecurity" -}}
allowPrivilegeEscalation: false
readOnlyRootFilesystem: true
capabilities: {drop: [ALL]}
{{- end -}}

{{/* What the operator does to a cluster's objects; the least that the reconcile step writes and reads. */}}
{{- define "roost.operatorRules" -}}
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
{{- if .Values.operator.backendPools }}
- apiGroups: [roost.io]
  resources: [roostbackendpools]
  verbs: [list, watch]
- apiGroups: [roost.io]
  resources: [roostbackendpools/status]
  verbs: [patch]
{{- end }}
{{- if .Values.operator.backups }}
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
{{- else if .Values.operator.sqlObjects }}
# A RoostDatabase waits for a restore.
- apiGroups: [roost.io]
  resources: [roostrestores]
  verbs: [list, watch]
{{- end }}
{{- if .Values.operator.sqlObjects }}
- apiGroups: [roost.io]
  resources: [roostdatabases, roostroles, roostusers]
  verbs: [list, watch, patch]
- apiGroups: [roost.io]
  resources: [roostdatabases/status, roostroles/status, roostusers/status]
  verbs: [patch]
{{- end }}
{{- if .Values.scaler.enabled }}
# For the scaler's Roles. Kubernetes lets the operator grant only the rights that it has.
- apiGroups: [rbac.authorization.k8s.io]
  resources: [roles, rolebindings]
  verbs: [create, patch]
- apiGroups: [apps]
  resources: [deployments/scale]
  verbs: [get, patch]
{{- end }}
{{- end -}}

{{/* The operator grants the rest by name, in a Role for each cluster. */}}
{{- define "roost.scalerRules" -}}
- apiGroups: [starrocks.com]
  resources: [starrocksclusters, starrockswarehouses]
  verbs: [get, list, watch]
{{- end -}}
