# The kind and the name are the target's. A strategic merge puts the sidecar before other init containers.
apiVersion: apps/v1
kind: Deployment
metadata: {name: target}
spec:
  template:
    spec:
      initContainers:
        - name: rabbitonce
          image: rabbitonce:0.14.0
          restartPolicy: Always
          env:
            - {name: GOMEMLIMIT, value: 57MiB}
            - {name: HEALTH_DRAIN, value: "true"}
            - {name: SHUTDOWN_GRACE, value: 65s} # FORWARD_TIMEOUT and 5 s
            # The line above would override the ConfigMap. This name overrides both, and stays unset without the key.
            - name: RABBITONCE_SHUTDOWN_GRACE
              valueFrom: {configMapKeyRef: {name: rabbitonce, key: SHUTDOWN_GRACE, optional: true}}
          envFrom:
            - configMapRef: {name: rabbitonce}
            - secretRef: {name: rabbitonce}
          ports: [{name: health, containerPort: 8085}]
          startupProbe: {httpGet: {path: /startupz, port: health}, periodSeconds: 1, failureThreshold: 60}
          livenessProbe: {httpGet: {path: /livez, port: health}, timeoutSeconds: 3}
          readinessProbe: {httpGet: {path: /readyz, port: health}, periodSeconds: 5, timeoutSeconds: 3, failureThreshold: 2}
          lifecycle: {preStop: {exec: {command: [rabbitonce, drain]}}}
          resources: {requests: {cpu: 50m, memory: 32Mi}, limits: {memory: 64Mi}}
          securityContext:
            runAsNonRoot: true
            readOnlyRootFilesystem: true
            allowPrivilegeEscalation: false
            capabilities: {drop: [ALL]}
            seccompProfile: {type: RuntimeDefault}
