apiVersion: apps/v1
kind: Deployment
metadata: {name: orders}
spec:
  replicas: 2
  selector: {matchLabels: {app: orders}}
  template:
    metadata: {labels: {app: orders}}
    spec:
      terminationGracePeriodSeconds: {{ include "rabbitonce.terminationGracePeriodSeconds" . }}
      imagePullSecrets:
        {{- include "rabbitonce.imagePullSecrets" . | nindent 8 }}
      initContainers:
        {{- include "rabbitonce.initContainers" . | nindent 8 }}
      containers:
        - name: orders
          image: {{ .Values.image }}
          ports: [{name: http, containerPort: 8080}]
          {{- include "rabbitonce.lifecycle" . | nindent 10 }}
        {{- include "rabbitonce.containers" . | nindent 8 }}
      volumes:
        {{- include "rabbitonce.volumes" . | nindent 8 }}
