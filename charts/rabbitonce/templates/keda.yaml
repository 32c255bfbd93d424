{{- include "rabbitonce.restoreChartBlocks" . -}}
{{- $keda := .Values.keda -}}
{{- if $keda.enabled -}}
{{- if ne .Values.workload.kind "Deployment" -}}
{{- fail "keda scales a Deployment: workload.kind is another" -}}
{{- end -}}
apiVersion: keda.sh/v1alpha1
kind: TriggerAuthentication
metadata: {{- include "rabbitonce.metadata" (dict "root" .) | nindent 2 }}
spec:
  secretTargetRef:
    - parameter: host
      name: {{ required "keda.managementUrl.name is empty: name the Secret with the URL of RabbitMQ's management API" $keda.managementUrl.name }}
      key: {{ $keda.managementUrl.key }}
---
apiVersion: keda.sh/v1alpha1
kind: ScaledObject
{{- /* KEDA puts "keda-hpa-" before this name, and the result has to fit 63 characters. */}}
{{- $name := include "rabbitonce.limitedName" (dict "root" . "limit" 54) }}
metadata: {{- include "rabbitonce.metadata" (dict "root" . "name" $name) | nindent 2 }}
spec:
  scaleTargetRef:
    name: {{ include "rabbitonce.fullname" . }}
  minReplicaCount: {{ int $keda.minReplicas }}
  maxReplicaCount: {{ int $keda.maxReplicas }}
  cooldownPeriod: {{ int $keda.cooldownSeconds }}
  triggers:
    {{- range .Values.rabbitonce.queues }}
    - type: rabbitmq
      metadata:
        # Over HTTP the broker counts the messages under way too.
        protocol: http
        mode: QueueLength
        queueName: {{ . | quote }}
        value: {{ int $keda.messagesPerReplica | quote }}
      authenticationRef:
        name: {{ include "rabbitonce.fullname" $ }}
    {{- end }}
{{- end }}
