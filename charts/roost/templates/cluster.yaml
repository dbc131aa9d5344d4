{{- if .Values.cluster.enabled }}
{{- $c := .Values.cluster }}
{{- $secret := printf "%s-root-password" $c.name }}
{{- range $component := list "fe" "be" "cn" }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $c.name }}-{{ $component }}-conf
  namespace: {{ $.Release.Namespace | quote }}
  labels: {{- include "roost.labels" (dict "root" $ "name" "roost-cluster") | nindent 4 }}
data:
  {{ $component }}.conf: |
    {{- (index $c $component).conf | nindent 4 }}
{{- end }}
---
apiVersion: starrocks.com/v1
kind: StarRocksCluster
metadata:
  name: {{ $c.name }}
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "roost.labels" (dict "root" . "name" "roost-cluster") | nindent 4 }}
  annotations: {roost.io/engine: "true"}
spec:
  starRocksFeSpec:
    image: {{ .Values.image.engine }}
    imagePullPolicy: {{ .Values.image.pullPolicy }}
    replicas: {{ $c.fe.replicas }}
    configMapInfo: {configMapName: {{ $c.name }}-fe-conf, resolveKey: fe.conf}
    runAsNonRoot: true
    readOnlyRootFilesystem: true
    feEnvVars: &password
    - name: MYSQL_PWD
      valueFrom: {secretKeyRef: {name: {{ $secret }}, key: password}}
    storageVolumes:
    - {name: fe-meta, mountPath: /opt/starrocks/fe/meta, storageSize: {{ $c.fe.storage }}{{ with $c.storageClassName }}, storageClassName: {{ . }}{{ end }}}
  starRocksBeSpec:
    image: {{ .Values.image.engine }}
    imagePullPolicy: {{ .Values.image.pullPolicy }}
    replicas: {{ $c.be.replicas }}
    configMapInfo: {configMapName: {{ $c.name }}-be-conf, resolveKey: be.conf}
    runAsNonRoot: true
    readOnlyRootFilesystem: true
    beEnvVars: *password
    storageVolumes:
    - {name: be-data, mountPath: /opt/starrocks/be/storage, storageSize: {{ $c.be.storage }}{{ with $c.storageClassName }}, storageClassName: {{ . }}{{ end }}}
  starRocksCnSpec:
    image: {{ .Values.image.engine }}
    imagePullPolicy: {{ .Values.image.pullPolicy }}
    configMapInfo: {configMapName: {{ $c.name }}-cn-conf, resolveKey: cn.conf}
    runAsNonRoot: true
    readOnlyRootFilesystem: true
    cnEnvVars: *password
    roostAutoscaling:
      minReplicas: {{ $c.cn.minReplicas }}
      maxReplicas: {{ $c.cn.maxReplicas }}
      scaleInWindowSeconds: {{ $c.cn.scaleInWindowSeconds }}
---
{{- include "roost.job" (dict "root" . "name" $c.name "end" "initpwd" "part" "roost-cluster"
      "spec" (include "roost.initpwdJob" (dict "root" .))) }}
{{- end }}
{{- /* A Job that speaks SQL as root, up to its env. */}}
{{- define "roost.sqlJob" }}
backoffLimit: 20
template:
  metadata:
    labels: {{- include "roost.selector" (dict "root" .root "name" (print "roost-" .name)) | nindent 6 }}
  spec:
    restartPolicy: OnFailure
    automountServiceAccountToken: false
    securityContext: {runAsNonRoot: true, runAsUser: 1000, runAsGroup: 1000, seccompProfile: {type: RuntimeDefault}}
    {{- with .root.Values.image.pullSecrets }}
    imagePullSecrets: {{- toYaml . | nindent 4 }}
    {{- end }}
    containers:
    - name: {{ .name }}
      image: {{ .root.Values.image.engine }}
      imagePullPolicy: {{ .root.Values.image.pullPolicy }}
      securityContext: {{- include "roost.containerSecurity" .root | nindent 8 }}
      env:
      - name: ROOT_PASSWORD
        valueFrom: {secretKeyRef: {name: {{ .root.Values.cluster.name }}-root-password, key: password}}
{{- end }}
{{- define "roost.initpwdJob" }}
{{- include "roost.sqlJob" (dict "root" .root "name" "initpwd") }}
      command:
      - /bin/bash
      - -c
      # Sets root's password once; a second run finds it set and says so. The statement goes in by standard input, so that no
      # process list shows the password, which is quoted as any text has to be.
      - |
        host={{ .root.Values.cluster.name }}-fe-service port=9030
        if MYSQL_PWD="$ROOT_PASSWORD" mysql -h "$host" -P "$port" -u root -e 'SELECT 1' >/dev/null 2>&1; then
          echo "root's password is set already"; exit 0
        fi
        quoted=${ROOT_PASSWORD//\\/\\\\}
        quoted=${quoted//\'/\'\'}
        printf "SET PASSWORD = PASSWORD('%s');\n" "$quoted" | mysql -h "$host" -P "$port" -u root
{{- end }}
