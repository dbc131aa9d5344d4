{{- if and .Values.cluster.enabled .Values.cluster.users }}
{{- include "roost.job" (dict "root" . "name" .Values.cluster.name "end" "users" "part" "roost-cluster" "spec" (include "roost.usersJob" .)) }}
{{- end }}
{{- define "roost.usersJob" }}
{{- include "roost.sqlJob" (dict "root" . "name" "users") }}
      {{- range $i, $user := .Values.cluster.users }}
      - name: PASSWORD_{{ $i }}
        valueFrom: {secretKeyRef: {name: {{ quote $user.secret }}, key: {{ $user.key | default "password" | quote }}}}
      - {name: USER_{{ $i }}, value: {{ printf "'%s'@'%s'" $user.name ($user.hosts | default "%") | quote }}}
      - {name: GRANTS_{{ $i }}, value: {{ join "\n" $user.grants | quote }}}
      {{- end }}
      command:
      - /bin/bash
      - -c
      # A grant on what is not there yet fails, and is tried again with the Job; the others are made meanwhile.
      - |
        host={{ .Values.cluster.name }}-fe-service port=9030
        failed=0
        say() { printf '%s;\n' "$1" | MYSQL_PWD="$ROOT_PASSWORD" mysql -h "$host" -P "$port" -u root 2>&1 >/dev/null | grep ^ERROR && failed=1; }
        for user in "${!USER_@}"; do
          password=PASSWORD_${user#USER_} grants=GRANTS_${user#USER_}
          [ -v "$password" ] || continue
          quoted=${!password//\\/\\\\}
          quoted=${quoted//\'/\'\'}
          say "CREATE USER IF NOT EXISTS ${!user} IDENTIFIED BY '$quoted'"
          while read -r grant; do
            [ -z "$grant" ] || say "GRANT $grant TO USER ${!user}"
          done < <(printf '%s\n' "${!grants}")
        done
        exit $failed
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
    {{- with include "roost.nodeSelector" (list .root dict) }}
    nodeSelector: {{- . | nindent 6 }}
    {{- end }}
    containers:
    - name: {{ .name }}
      image: {{ include "roost.image" (list .root "engine") }}
      imagePullPolicy: {{ .root.Values.image.pullPolicy }}
      securityContext: {{- include "roost.containerSecurity" .root | nindent 8 }}
      env:
      - name: ROOT_PASSWORD
        valueFrom: {secretKeyRef: {name: {{ include "roost.rootSecret" .root }}, key: password}}
{{- end }}
