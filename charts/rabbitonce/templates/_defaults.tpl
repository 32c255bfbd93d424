{{/* The blocks of values.yaml. The library's _defaults.tpl says why they are repeated. */}}
{{- define "rabbitonce.chartBlocks" -}}
rabbitonce: {}
service:
  enabled: true
  image: {repository: "", tag: "", digest: "", pullPolicy: IfNotPresent}
  command: []
  args: []
  ports: []
  env: {}
  envFrom: []
  volumeMounts: []
  resources: {}
  startupProbe: {}
  livenessProbe: {}
  readinessProbe: {}
  lifecycle: {}
  securityContext: {}
workload: {kind: Deployment, spec: {}}
extraContainers: []
initContainers: []
volumes: []
imagePullSecrets: []
podLabels: {}
podAnnotations: {}
podSpec: {}
podDisruptionBudget: {enabled: false, maxUnavailable: 1}
networkPolicy: {enabled: false, monitoring: [], egress: []}
podMonitor: {enabled: false, interval: 30s, labels: {}, annotations: {}}
prometheusRule: {enabled: false, labels: {}, annotations: {}, runbookUrl: "https://example.com/rabbitonce/docs/runbooks"}
dashboard: {enabled: false, labels: {grafana_dashboard: "1"}, annotations: {}}
keda:
  enabled: false
  minReplicas: 1
  maxReplicas: 10
  messagesPerReplica: 100
  cooldownSeconds: 300
  managementUrl: {name: "", key: RABBITMQ_MANAGEMENT_URL}
{{- end -}}

{{/* Every file of this chart begins with this. */}}
{{- define "rabbitonce.restoreChartBlocks" -}}
{{- include "rabbitonce.restoreBlocks" (dict "values" .Values "defaults" (include "rabbitonce.chartBlocks" . | fromYaml)) -}}
{{- include "rabbitonce.restoreSidecarBlocks" . -}}
{{- end -}}
