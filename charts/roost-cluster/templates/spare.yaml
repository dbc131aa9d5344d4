{{- $c := .Values.cluster }}
{{- if and $c.enabled ($c.cn).spareNodes }}
{{- $spec := include "roost.spec" . | fromJson }}
{{- $cn := $spec.starRocksCnSpec | default dict }}
{{- if not (or $cn.requests $cn.limits) }}{{ fail "cluster.cn.spareNodes requires CNs with cluster.cn.resources" }}{{ end }}
{{- $class := printf "%s.%s.roost-spare" $c.name .Release.Namespace }}
{{- $labels := dict "roost.io/spare-for" $c.name }}
---
apiVersion: scheduling.k8s.io/v1
kind: PriorityClass
metadata: {name: {{ quote $class }}}
description: Placeholder pods, which any CN preempts.
value: -10                         # the lowest for which Cluster Autoscaler still adds nodes
preemptionPolicy: Never
---
apiVersion: apps/v1
kind: Deployment
{{ include "roost.metadata" (list . (print $c.name "-cn-spare")) }}
spec:
  replicas: {{ if $spec.hibernate }}0{{ else }}{{ int $c.cn.spareNodes }}{{ end }}
  strategy: {type: Recreate}
  selector: {matchLabels: {{ toJson $labels }}}
  template:
    metadata: {labels: {{ toJson $labels }}}
    spec:
      priorityClassName: {{ quote $class }}
      terminationGracePeriodSeconds: 0
      automountServiceAccountToken: false
      securityContext: {runAsNonRoot: true, {{ if not (.Capabilities.APIVersions.Has "security.openshift.io/v1") }}runAsUser: 1000, {{ end }}seccompProfile: {type: RuntimeDefault}}
      {{- range $field, $value := pick $cn "nodeSelector" "tolerations" "imagePullSecrets" "schedulerName" }}
      {{ $field }}: {{ toJson $value }}
      {{- end }}
      {{- with ($cn.affinity).nodeAffinity }}
      affinity: {nodeAffinity: {{ toJson . }}}
      {{- end }}
      containers:
      - name: placeholder
        image: {{ quote $cn.image }}   # so that the machine has pulled it
        {{- with $cn.imagePullPolicy }}
        imagePullPolicy: {{ . }}
        {{- end }}
        command: [sleep, infinity]
        resources: {{ pick $cn "requests" "limits" | toJson }}
        securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
{{- end }}
