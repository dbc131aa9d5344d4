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
