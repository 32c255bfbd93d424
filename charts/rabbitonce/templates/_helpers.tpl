{{/* Name of the release's objects: the release, and the chart unless the release says it already. */}}
{{- define "rabbitonce.fullname" -}}
{{- $name := default .Chart.Name .Values.nameOverride -}}
{{- if .Values.fullnameOverride -}}
{{- .Values.fullnameOverride | trunc 63 | trimSuffix "-" -}}
{{- else if contains $name .Release.Name -}}
{{- .Release.Name | trunc 63 | trimSuffix "-" -}}
{{- else -}}
{{- printf "%s-%s" .Release.Name $name | trunc 63 | trimSuffix "-" -}}
{{- end -}}
{{- end -}}

{{/* The full name within a limit, from a dict: root, limit. A name that is cut ends in a hash, so that similar releases stay apart. */}}
{{- define "rabbitonce.limitedName" -}}
{{- $name := include "rabbitonce.fullname" .root -}}
{{- if gt (len $name) .limit -}}
{{- printf "%s-%s" (trunc (sub .limit 9 | int) $name | trimAll "-.") (sha256sum $name | trunc 8) -}}
{{- else -}}
{{- $name -}}
{{- end -}}
{{- end -}}

{{/* A CronJob adds 11 characters to its name for each Job. */}}
{{- define "rabbitonce.workloadName" -}}
{{- include "rabbitonce.limitedName" (dict "root" . "limit" (ternary 52 63 (eq .Values.workload.kind "CronJob"))) -}}
{{- end -}}

{{/* Labels that never change over the life of a release. */}}
{{- define "rabbitonce.selectorLabels" -}}
app.kubernetes.io/name: {{ default .Chart.Name .Values.nameOverride | trunc 63 | trimSuffix "-" }}
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end -}}

{{- define "rabbitonce.labels" -}}
helm.sh/chart: {{ printf "%s-%s" .Chart.Name .Chart.Version | replace "+" "_" }}
{{ include "rabbitonce.selectorLabels" . }}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
{{- end -}}

{{/* Metadata of an object, from a dict: root, and optionally name, labels and annotations. */}}
{{- define "rabbitonce.metadata" -}}
name: {{ default (include "rabbitonce.fullname" .root) .name }}
namespace: {{ .root.Release.Namespace }}
labels: {{- merge (include "rabbitonce.labels" .root | fromYaml) (default dict .labels) | toYaml | nindent 2 }}
{{- with .annotations }}
annotations: {{- toYaml . | nindent 2 }}
{{- end }}
{{- end -}}
