{{- include "rabbitonce.restoreChartBlocks" . -}}
{{- with .Values.podMonitor -}}
{{- if .enabled -}}
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata: {{- include "rabbitonce.metadata" (dict "root" $ "labels" .labels "annotations" .annotations) | nindent 2 }}
spec: {{- include "rabbitonce.podMonitorSpec" (dict "labels" (include "rabbitonce.selectorLabels" $ | fromYaml) "interval" .interval) | nindent 2 }}
{{- end }}
{{- end }}
