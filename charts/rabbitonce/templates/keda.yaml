{{- include "rabbitonce.restoreChartBlocks" . -}}
{{- $keda := .Values.keda -}}
{{- if $keda.enabled -}}
{{- if ne .Values.workload.kind "Deployment" -}}
{{- fail "keda scales a Deployment: workload.kind is another" -}}
{{- end -}}
{{- if and .Values.rabbitonce.publishTo (not .Values.rabbitonce.queues) -}}
{{- fail "keda scales by the length of queues: rabbitonce.queues is empty" -}}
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
    {{- $targets := dict . (int $keda.messagesPerReplica) }}
    {{- /* The messages of running jobs have left their queue, which would make busy pods look idle. */}}
    {{- $settings := dict "env" $.Values.rabbitonce.env "queue" . }}
    {{- if include "rabbitonce.workSeconds" $settings | int }}
    {{- $_ := set $targets (print . ".work") (include "rabbitonce.workConcurrency" $settings) }}
    {{- end }}
    {{- range $queue, $perReplica := $targets }}
    - type: rabbitmq
      metadata:
        # Over HTTP the broker counts the messages in flight too.
        protocol: http
        mode: QueueLength
        {{- if contains " " $queue }}
        # KEDA sends a blank in a name as +, under which the broker finds no queue.
        useRegex: "true"
        queueName: {{ printf "^%s$" (regexQuoteMeta $queue | replace " " `\x20`) | quote }}
        {{- else }}
        queueName: {{ $queue | quote }}
        {{- end }}
        value: {{ $perReplica | quote }}
      authenticationRef:
        name: {{ include "rabbitonce.fullname" $ }}
    {{- end }}
    {{- end }}
{{- end }}
