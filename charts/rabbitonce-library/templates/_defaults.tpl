{{/*
A block whose entries are all commented out is null, and Helm then drops its default. These templates put the default back, in place.
Templates cannot read values.yaml, so its blocks are repeated here; a test compares the two.
*/}}
{{- define "rabbitonce.sidecarBlocks" -}}
image: {repository: rabbitonce, tag: "0.14.0", digest: "", pullPolicy: IfNotPresent}
queues: []
bind: {}
publishTo: []
secrets:
  RABBITMQ_URL: {name: "", key: RABBITMQ_URL}
  REDIS_URL: {name: "", key: REDIS_URL}
replyTo: []
envFrom: []
env: {}
tls:
  broker: {secret: "", ca: ca.crt, cert: "", key: ""}
  store: {secret: "", ca: ca.crt, cert: "", key: ""}
  service: {secret: "", ca: ca.crt, cert: "", key: ""}
probes:
  startup: {periodSeconds: 1, failureThreshold: 60}
  liveness: {periodSeconds: 10, timeoutSeconds: 3, failureThreshold: 3}
  readiness: {periodSeconds: 5, timeoutSeconds: 3, failureThreshold: 2}
resources:
  requests: {cpu: 50m, memory: 32Mi}
  limits: {memory: 64Mi}
securityContext:
  runAsNonRoot: true
  readOnlyRootFilesystem: true
  allowPrivilegeEscalation: false
  capabilities: {drop: [ALL]}
  seccompProfile: {type: RuntimeDefault}
volumeMounts: []
{{- end -}}

{{- define "rabbitonce.restoreSidecarBlocks" -}}
{{- include "rabbitonce.restoreBlocks" (dict "values" .Values.rabbitonce "defaults" (include "rabbitonce.sidecarBlocks" . | fromYaml)) -}}
{{- end -}}

{{/* From a dict: values, defaults. Inside resources, securityContext and secrets, null is the way to remove an entry, so it stays removed. */}}
{{- define "rabbitonce.restoreBlocks" -}}
{{- range $key, $value := .values -}}
  {{- if kindIs "invalid" $value -}}
    {{- $_ := unset $.values $key -}}
  {{- end -}}
{{- end -}}
{{- range $key, $default := .defaults -}}
  {{- if and (not (hasKey $.values $key)) (has (kindOf $default) (list "map" "slice")) -}}
    {{- $_ := set $.values $key $default -}}
  {{- else if kindIs "map" $default -}}
    {{- $inner := ternary dict $default (has $key (list "resources" "securityContext" "secrets")) -}}
    {{- include "rabbitonce.restoreBlocks" (dict "values" (get $.values $key) "defaults" $inner) -}}
  {{- end -}}
{{- end -}}
{{- end -}}
