{{- include "rabbitonce.restoreChartBlocks" . -}}
{{- with .Values.dashboard -}}
{{- if .enabled -}}
apiVersion: v1
kind: ConfigMap
metadata: {{- include "rabbitonce.metadata" (dict "root" $ "labels" .labels "annotations" .annotations) | nindent 2 }}
data:
  rabbitonce.json: {{- $.Files.Get "files/rabbitonce.json" | toYaml | nindent 4 }}
{{- end }}
{{- end }}
