{{/*
A map as a container's env list, sorted by name. Values that are maps are references (valueFrom);
all others become strings, and numbers keep their digits (YAML reads them as floats).
*/}}
{{- define "rabbitonce.envList" -}}
{{- range $name := keys . | sortAlpha }}
{{- $value := get $ $name }}
- name: {{ $name }}
{{- if kindIs "map" $value }}
  valueFrom: {{- toYaml $value | nindent 4 }}
{{- else if kindIs "float64" $value }}
  value: {{ $value | toJson | quote }}
{{- else }}
  value: {{ $value | toString | quote }}
{{- end }}
{{- end }}
{{- end -}}

{{/*
The sidecar's env list. All sources meet in one map, so no name comes twice: a server-side apply refuses a list that repeats one.
*/}}
{{- define "rabbitonce.env" -}}
{{- $sidecar := .Values.rabbitonce -}}
{{- if hasKey $sidecar.env "PUBLISH_TO" -}}
{{- fail "PUBLISH_TO is in rabbitonce.env: use rabbitonce.publishTo" -}}
{{- end -}}
{{- if not (or $sidecar.queues $sidecar.publishTo) -}}
{{- fail "rabbitonce.queues is empty: name the queues to consume" -}}
{{- end -}}
{{- $env := dict
      "FORWARD_TIMEOUT" (printf "%ds" (int $sidecar.forwardTimeoutSeconds))
      "HEALTH_ADDR" (printf ":%d" (int $sidecar.healthPort))
      "SHUTDOWN_GRACE" (printf "%ss" (include "rabbitonce.shutdownGraceSeconds" .)) -}}
{{- with $sidecar.queues -}}
{{- /* A JSON list only where commas would not do, because plain names are easier to read in a manifest. */ -}}
{{- $needsJSON := or (contains "," (join "" .)) (regexMatch "^\\s*\\[\\s*\"" (first .)) -}}
{{- $_ := set $env "QUEUES" (ternary (toJson .) (join "," .) $needsJSON) -}}
{{- $_ := set $env "FORWARD_URL" (required "rabbitonce.forwardUrl is empty: say where the messages go, such as http://127.0.0.1:8080/orders" $sidecar.forwardUrl) -}}
{{- end -}}
{{- range $queue, $bindings := $sidecar.bind -}}
{{- if not (has $queue $sidecar.queues) -}}
{{- fail (printf "rabbitonce.bind names the queue %s, which is not in rabbitonce.queues" $queue) -}}
{{- end -}}
{{- with $bindings -}}
{{- $_ := set $env (printf "QUEUE_%s_RABBITMQ_BIND" (upper (regexReplaceAll "[^a-zA-Z0-9]" $queue "_"))) (join "," .) -}}
{{- end -}}
{{- end -}}
{{- with $sidecar.forwardStatusDone -}}
{{- $_ := set $env "FORWARD_STATUS_DONE" . -}}
{{- end -}}
{{- with $sidecar.forwardHealthPath -}}
{{- $_ := set $env "FORWARD_HEALTH_PATH" . -}}
{{- end -}}
{{- with $sidecar.forwardHealthStatus -}}
{{- $_ := set $env "FORWARD_HEALTH_STATUS" . -}}
{{- end -}}
{{- with $sidecar.forwardBatch -}}
{{- $mayNamePolicy := or $sidecar.envFrom (contains "FORWARD_ON_UNKNOWN" (keys $sidecar.env $sidecar.secrets | join " ")) -}}
{{- if and $sidecar.queues (not $mayNamePolicy) -}}
{{- fail "rabbitonce.forwardBatch needs rabbitonce.env.FORWARD_ON_UNKNOWN: set retry if your service skips a repeated Idempotency-Key, or set table or lookup" -}}
{{- end -}}
{{- $_ := set $env "FORWARD_BATCH" . -}}
{{- end -}}
{{- with $sidecar.replyTo -}}
{{- $mayBeOverridden := or $sidecar.envFrom (regexMatch "_(FORWARD_STATUS_DONE|REPLY_TO)" (keys $sidecar.env | join " ")) -}}
{{- if and $sidecar.queues (regexMatch "^20[45]( *[,-] *20[45])*$" (toString $sidecar.forwardStatusDone)) (not $mayBeOverridden) -}}
{{- fail "rabbitonce.replyTo needs an answer with a body: set rabbitonce.forwardStatusDone to \"201,204\", and answer callers with 201" -}}
{{- end -}}
{{- $_ := set $env "REPLY_TO" (join "," .) -}}
{{- end -}}
{{- with $sidecar.publishTo -}}
{{- $_ := set $env "PUBLISH_TO" (join "," .) -}}
{{- /* A plain sidecar gets SIGTERM together with the service, which may publish until it exits. */ -}}
{{- if not (include "rabbitonce.native" $) -}}
{{- $_ := set $env "PUBLISH_LINGER" (printf "%ds" (int $sidecar.serviceStopSeconds)) -}}
{{- $_ := set $env "SHUTDOWN_GRACE" (printf "%ds" (add (include "rabbitonce.shutdownGraceSeconds" $) (int $sidecar.serviceStopSeconds))) -}}
{{- end -}}
{{- end -}}
{{- with $sidecar.publishTable -}}
{{- if not $sidecar.publishTo -}}
{{- fail "rabbitonce.publishTable needs rabbitonce.publishTo: list what the rows may publish" -}}
{{- end -}}
{{- if not (or (hasKey $sidecar.secrets "PUBLISH_TABLE_URL") (include "rabbitonce.secretSpared" (dict "name" "PUBLISH_TABLE_URL" "sidecar" $sidecar))) -}}
{{- fail "rabbitonce.publishTable needs rabbitonce.secrets.PUBLISH_TABLE_URL: give the name and key of a Secret with the database's URL" -}}
{{- end -}}
{{- $_ := set $env "PUBLISH_TABLE" . -}}
{{- end -}}
{{- with $sidecar.managementUrl -}}
{{- if dig "RABBITMQ_MANAGEMENT_URL" "name" "" $sidecar.secrets -}}
{{- fail "RABBITMQ_MANAGEMENT_URL is in rabbitonce.secrets and in rabbitonce.managementUrl too" -}}
{{- end -}}
{{- $_ := set $env "RABBITMQ_MANAGEMENT_URL" . -}}
{{- end -}}
{{- if $sidecar.drain -}}
{{- $_ := set $env "HEALTH_DRAIN" "true" -}}
{{- end -}}
{{- with dig "limits" "memory" "" $sidecar.resources -}}
{{- $_ := set $env "GOMEMLIMIT" (include "rabbitonce.gomemlimit" .) -}}
{{- end -}}
{{- range $name, $file := include "rabbitonce.tlsEnv" . | fromYaml -}}
{{- $_ := set $env $name $file -}}
{{- end -}}
{{- range $name, $secret := $sidecar.secrets -}}
{{- if and $secret.name (eq $sidecar.secretsAs "files") -}}
{{- $_ := set $env (printf "%s_FILE" $name) (printf "/etc/rabbitonce/secrets/%s" $name) -}}
{{- else if $secret.name -}}
{{- $_ := set $env $name (dict "secretKeyRef" (dict "name" $secret.name "key" (default $name $secret.key))) -}}
{{- else if not (include "rabbitonce.secretSpared" (dict "name" $name "sidecar" $sidecar)) -}}
{{- fail (printf "rabbitonce.secrets.%s.name is empty: name an existing Secret, or bring the variable by rabbitonce.envFrom or by rabbitonce.env.%s_FILE" $name $name) -}}
{{- end -}}
{{- end -}}
{{- if and $sidecar.queues (eq (get $sidecar.env "DEDUP_STORE" | toString) "sql") (not (hasKey $sidecar.secrets "DEDUP_URL")) (not (include "rabbitonce.secretSpared" (dict "name" "DEDUP_URL" "sidecar" $sidecar))) -}}
{{- fail "DEDUP_STORE=sql needs rabbitonce.secrets.DEDUP_URL, such as {name: orders-database, key: url}" -}}
{{- end -}}
{{- range $name, $value := $sidecar.env -}}
{{- if or (dig $name "name" "" $sidecar.secrets) (and (hasKey $env $name) (ne $name "GOMEMLIMIT")) -}}
{{- fail (printf "%s is in rabbitonce.env and in another value of rabbitonce too" $name) -}}
{{- end -}}
{{- if has $name (list "RABBITMQ_URL" "REDIS_URL") -}}
{{- include "rabbitonce.refusePassword" (dict "name" $name "url" (toString $value)) -}}
{{- end -}}
{{- if and (hasSuffix "FORWARD_LOOKUP_URL" $name) (regexMatch `(?i)^[\w:+-]*(postg|pgsql|mysql|mariadb|trilogy)` (toString $value)) -}}
{{- fail (printf "rabbitonce.env.%s names a database, and may hold a password: put the URL into rabbitonce.secrets.%s" $name $name) -}}
{{- end -}}
{{- $_ := set $env $name $value -}}
{{- end -}}
{{- /* The entries of a list are whole names, whatever they contain. */ -}}
{{- if and (regexMatch "[\\s\\pZ;#]" (get $env "QUEUES")) (not (hasKey $env "QUEUES_VERBATIM")) -}}
{{- $_ := set $env "QUEUES_VERBATIM" "true" -}}
{{- end -}}
{{- include "rabbitonce.envList" $env -}}
{{- end -}}

{{/*
From a dict: name, url. A password can hide in every part of a URL, so this accepts only the parts that are known to hold none.
The schema could do the same, but its error would print the URL.
*/}}
{{- define "rabbitonce.refusePassword" -}}
{{- $user := `([\w.~+%-]+@)?` -}}
{{- $host := `([\w.-]+|\[[0-9a-fA-F:.]+\])(:[0-9]+)?` -}}
{{- $hosts := printf `(%s(, *%s)*)?` $host $host -}}
{{- $path := `(/[\w.~/%-]*)?` -}}
{{- $options := `([?&](db=[0-9]+|skip_verify=(true|false)))*` -}}
{{- $isPlain := regexMatch (print `^(amqps?|rediss?|valkeys?|unix)://` $user $hosts $path $options `$`) .url -}}
{{- $hasEncodedColon := regexMatch `(?i)%3a.*@` .url -}}
{{- if or (not $isPlain) $hasEncodedColon -}}
{{- fail (printf "rabbitonce.env.%s may hold a password: write only scheme://user@host:port/path, and put the password into rabbitonce.secrets.%s_PASSWORD. Or put the whole URL into rabbitonce.secrets.%s" .name (trimSuffix "_URL" .name) .name) -}}
{{- end -}}
{{- end -}}

{{/* Not empty when a secret without a name may be left out: it comes by env, envFrom or a file, or nothing reads it. */}}
{{- define "rabbitonce.secretSpared" -}}
{{- if or .sidecar.envFrom (hasKey .sidecar.env .name) (hasKey .sidecar.env (printf "%s_FILE" .name)) (and (eq .name "REDIS_URL") (or (not .sidecar.queues) (has (get .sidecar.env "DEDUP_STORE" | toString) (list "memory" "sql")))) -}}
true
{{- end -}}
{{- end -}}

{{/* Nine tenths of a memory limit in Mi or Gi: the garbage collector works harder before the kernel kills. */}}
{{- define "rabbitonce.gomemlimit" -}}
{{- $mebibytes := regexFind "^[0-9]+" . | int64 -}}
{{- if hasSuffix "Gi" . -}}
{{- $mebibytes = mul $mebibytes 1024 -}}
{{- end -}}
{{- printf "%dMiB" (div (mul $mebibytes 9) 10) -}}
{{- end -}}
