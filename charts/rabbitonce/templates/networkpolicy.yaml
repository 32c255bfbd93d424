{{- include "rabbitonce.restoreChartBlocks" . -}}
{{- $policy := .Values.networkPolicy -}}
{{- if $policy.enabled -}}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {{- include "rabbitonce.metadata" (dict "root" .) | nindent 2 }}
spec:
  podSelector:
    matchLabels: {{- include "rabbitonce.selectorLabels" . | nindent 6 }}
  policyTypes: {{ ternary "[Ingress, Egress]" "[Ingress]" (not (empty $policy.egress)) }}
  ingress:
    {{- if and .Values.service.enabled .Values.service.ports }}
    - ports:
        {{- range .Values.service.ports }}
        - {port: {{ int .containerPort }}, protocol: {{ default "TCP" .protocol }}}
        {{- end }}
    {{- end }}
    {{- with $policy.monitoring }}
    - from: {{- toYaml . | nindent 8 }}
      ports:
        - {port: {{ int $.Values.rabbitonce.healthPort }}, protocol: TCP}
    {{- end }}
  {{- with $policy.egress }}
  egress: {{- toYaml . | nindent 4 }}
  {{- end }}
{{- end }}
