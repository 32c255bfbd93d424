{{/* Secrets and certificates as files of the sidecar, below /etc/rabbitonce. */}}

{{/* The entries for the pod's volumes; may be empty. */}}
{{- define "rabbitonce.volumes" -}}
{{- include "rabbitonce.restoreSidecarBlocks" . -}}
{{- include "rabbitonce.volumeEntries" . | trim -}}
{{- end -}}

{{- define "rabbitonce.volumeEntries" -}}
{{- $sidecar := .Values.rabbitonce -}}
{{- if eq $sidecar.secretsAs "files" }}
- name: rabbitonce-secrets
  projected:
    sources:
      {{- range $name, $secret := $sidecar.secrets }}
      {{- if $secret.name }}
      - secret:
          name: {{ $secret.name }}
          items: [{key: {{ default $name $secret.key | quote }}, path: {{ $name }}}]
      {{- end }}
      {{- end }}
{{- end }}
{{- range $part, $certificates := $sidecar.tls }}
{{- if $certificates.secret }}
- name: rabbitonce-tls-{{ $part }}
  secret:
    secretName: {{ $certificates.secret }}
{{- end }}
{{- end }}
{{- end -}}

{{- define "rabbitonce.mounts" -}}
{{- if eq .Values.rabbitonce.secretsAs "files" }}
- {name: rabbitonce-secrets, mountPath: /etc/rabbitonce/secrets, readOnly: true}
{{- end }}
{{- range $part, $certificates := .Values.rabbitonce.tls }}
{{- if $certificates.secret }}
- {name: rabbitonce-tls-{{ $part }}, mountPath: /etc/rabbitonce/tls/{{ $part }}, readOnly: true}
{{- end }}
{{- end }}
{{- end -}}

{{/* The settings that name the certificates' files, as a map. */}}
{{- define "rabbitonce.tlsEnv" -}}
{{- $prefixes := dict "broker" "RABBITMQ_TLS" "store" "REDIS_TLS" "service" "FORWARD_TLS" -}}
{{- range $part, $certificates := .Values.rabbitonce.tls }}
{{- if $certificates.secret }}
{{- range $field := list "ca" "cert" "key" }}
{{- with get $certificates $field }}
{{ get $prefixes $part }}_{{ upper $field }}_FILE: /etc/rabbitonce/tls/{{ $part }}/{{ . }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
{{- end -}}
