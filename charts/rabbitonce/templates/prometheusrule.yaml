{{- include "rabbitonce.restoreChartBlocks" . -}}
{{- with .Values.prometheusRule -}}
{{- if .enabled -}}
{{- $spec := $.Files.Get "files/rabbitonce.rules.yaml" | replace "https://example.com/rabbitonce/docs/runbooks" .runbookUrl | fromYaml -}}
{{- /* Jobs, and Deployments that scale to zero, are meant to have no pod at times. */ -}}
{{- if or (ne $.Values.workload.kind "Deployment") (and $.Values.keda.enabled (eq (int $.Values.keda.minReplicas) 0)) -}}
  {{- range $group := $spec.groups -}}
    {{- range $group.rules -}}
      {{- if eq (get . "alert") "RabbitonceAbsent" -}}
        {{- $_ := set $group "rules" (without $group.rules .) -}}
      {{- end -}}
    {{- end -}}
  {{- end -}}
{{- end -}}
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata: {{- include "rabbitonce.metadata" (dict "root" $ "labels" .labels "annotations" .annotations) | nindent 2 }}
spec: {{- toYaml $spec | nindent 2 }}
{{- end }}
{{- end }}
