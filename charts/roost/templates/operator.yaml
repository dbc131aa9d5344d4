{{- if include "roost.hasOperator" . }}
apiVersion: apps/v1
kind: Deployment
metadata:
  name: roost-operator
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "roost.labels" (dict "root" . "name" "roost-operator") | nindent 4 }}
spec:
  replicas: {{ .Values.operator.replicas }}
  selector:
    matchLabels: {{- include "roost.selector" (dict "root" . "name" "roost-operator") | nindent 6 }}
  template:
    metadata:
      labels: {{- include "roost.labels" (dict "root" . "name" "roost-operator") | nindent 8 }}
      {{- with .Values.podAnnotations }}
      annotations: {{- include "roost.texts" . | nindent 8 }}
      {{- end }}
    spec:
      serviceAccountName: roost-operator
      automountServiceAccountToken: true
      securityContext: {{- include "roost.podSecurity" . | nindent 8 }}
      {{- with .Values.image.pullSecrets }}
      imagePullSecrets: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with include "roost.nodeSelector" (list . .Values.operator.nodeSelector) }}
      nodeSelector: {{- . | nindent 8 }}
      {{- end }}
      {{- with .Values.operator.tolerations }}
      tolerations: {{- include "roost.valueTexts" . | nindent 8 }}
      {{- end }}
      {{- with .Values.operator.affinity }}
      affinity: {{- toYaml . | nindent 8 }}
      {{- end }}
      topologySpreadConstraints: {{- include "roost.spread" (dict "root" . "name" "roost-operator") | trim | nindent 6 }}
      containers:
      - name: operator
        image: {{ include "roost.image" (list . "operator") }}
        imagePullPolicy: {{ .Values.image.pullPolicy }}
        command: [/usr/bin/roost-operator]
        args:
        - --metrics-bind-address=:8080
        - --health-probe-bind-address=:8081
        - --dns-domain-suffix={{ .Values.operator.dnsDomainSuffix }}
        - --volume-name-with-hash={{ .Values.operator.volumeNameWithHash }}
        {{- if .Values.operator.leaderElect }}
        - --leader-elect
        {{- end }}
        {{- if .Values.operator.backups }}
        - --backups
        {{- end }}
        {{- if .Values.operator.backendPools }}
        - --backend-pools
        {{- end }}
        {{- if .Values.operator.sqlObjects }}
        - --sql-objects
        {{- end }}
        {{- with .Values.operator.feSslMode }}
        - --fe-ssl-mode={{ . }}
        {{- end }}
        {{- with .Values.operator.denyList }}
        - --deny-list={{ . }}
        {{- end }}
        {{- with .Values.watchNamespaces }}
        - --namespace={{ join "," . }}
        {{- end }}
        {{- if .Values.scaler.enabled }}
        {{- if (.Values.scaler.tls).enabled }}
        - --scaler-ca-file=/etc/roost/scaler-tls/ca.crt
        {{- end }}
        - --scaler-url=http{{ if (.Values.scaler.tls).enabled }}s{{ end }}://roost-scaler.{{ .Release.Namespace }}.svc:9091
        - --scaler-token-file=/etc/roost/scaler/token
        - --scaler-account={{ .Release.Namespace }}/roost-scaler
        {{- else }}
        - --scaler-url=
        {{- end }}
        {{- if .Values.operator.watchNodes }}
        - --watch-nodes={{ .Values.operator.watchNodes }}
        {{- end }}
        env:
        - name: POD_NAMESPACE
          valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
        - name: POD_NAME
          valueFrom: {fieldRef: {fieldPath: metadata.name}}
        {{- with .Values.operator.env }}
        {{- include "roost.valueTexts" . | nindent 8 }}
        {{- end }}
        ports:
        - {name: metrics, containerPort: 8080}
        - {name: health, containerPort: 8081}
        livenessProbe:
          httpGet: {path: /healthz, port: health}
          periodSeconds: 10
        readinessProbe:
          httpGet: {path: /readyz, port: health}
          periodSeconds: 5
        resources: {{- toYaml .Values.operator.resources | nindent 10 }}
        securityContext: {{- include "roost.containerSecurity" . | nindent 10 }}
        volumeMounts:
        - {name: scaler-token, mountPath: /etc/roost/scaler, readOnly: true}
        {{- if (.Values.scaler.tls).enabled }}
        - {name: scaler-tls, mountPath: /etc/roost/scaler-tls, readOnly: true}
        {{- end }}
      volumes:
      {{- if (.Values.scaler.tls).enabled }}
      - name: scaler-tls
        secret: {secretName: {{ .Values.scaler.tls.secretName | default "roost-scaler-tls" | quote }}, items: [{key: ca.crt, path: ca.crt}]}
      {{- end }}
      - name: scaler-token
        secret:
          secretName: roost-scaler-token
          # Until the Job has made it: a pod that started without it would see it a minute later.
          optional: {{ not .Values.scaler.enabled }}
          items: [{key: token, path: token}]
---
{{ include "roost.disruptionBudget" (dict "root" . "name" "roost-operator") }}
{{- end }}
