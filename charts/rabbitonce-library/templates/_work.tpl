{{/*
Long work is set in rabbitonce.env, for all queues or for one. Templates cannot see what envFrom or a reference brings.
*/}}

{{/* A queue's setting, with the program's precedence; empty if it is unset or a reference. From a dict: env, queue, name. */}}
{{- define "rabbitonce.queueSetting" -}}
{{- $own := printf "QUEUE_%s_%s" (regexReplaceAll "[^a-zA-Z0-9]" .queue "_" | upper) .name -}}
{{- $found := "" -}}
{{- range $name := list .name (print "RABBITONCE_" .name) $own (print "RABBITONCE_" $own) -}}
  {{- $value := get (default dict $.env) $name -}}
  {{- if kindIs "map" $value -}}
    {{- $found = "" -}}
  {{- else if not (kindIs "invalid" $value) -}}
    {{- $found = toString $value | trim | default $found -}}
  {{- end -}}
{{- end -}}
{{- $found -}}
{{- end -}}

{{/* A queue's FORWARD_WORK_MAX in seconds; 0 without long work. From a dict: env, queue. */}}
{{- define "rabbitonce.workSeconds" -}}
{{- $duration := include "rabbitonce.queueSetting" (dict "env" .env "queue" .queue "name" "FORWARD_WORK_MAX") | default "0" -}}
{{- if not (regexMatch "^(0|[0-9]+d|([0-9]*\\.?[0-9]+(h|m|s|ms))+)$" $duration) -}}
{{- fail (printf "FORWARD_WORK_MAX in rabbitonce.env is %q: write a duration such as 90m or 12h" $duration) -}}
{{- end -}}
{{- $units := dict "d" 86400 "h" 3600 "m" 60 "s" 1 "ms" 0.001 -}}
{{- $seconds := 0 -}}
{{- range regexFindAll "[0-9.]+[a-z]+" $duration -1 -}}
{{- $seconds = regexFind "[a-z]+" . | get $units | mulf (regexFind "[0-9.]+" .) | addf $seconds -}}
{{- end -}}
{{- ceil $seconds | int64 -}}
{{- end -}}

{{/* The largest FORWARD_WORK_MAX of all queues, in seconds. */}}
{{- define "rabbitonce.longestWorkSeconds" -}}
{{- $longest := 0 -}}
{{- range .Values.rabbitonce.queues -}}
{{- $longest = include "rabbitonce.workSeconds" (dict "env" $.Values.rabbitonce.env "queue" .) | max $longest -}}
{{- end -}}
{{- $longest -}}
{{- end -}}

{{/* How many jobs of a queue one replica runs. From a dict: env, queue. */}}
{{- define "rabbitonce.workConcurrency" -}}
{{- $jobs := include "rabbitonce.queueSetting" (dict "env" .env "queue" .queue "name" "FORWARD_WORK_CONCURRENCY") | int -}}
{{- $requests := include "rabbitonce.queueSetting" (dict "env" .env "queue" .queue "name" "FORWARD_CONCURRENCY") | int -}}
{{- coalesce $jobs $requests 4 -}}
{{- end -}}
