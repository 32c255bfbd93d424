# An ordinary Deployment. What rabbitonce adds: the entry under initContainers, the hook, and the grace period.
# The Secret orders-messaging holds RABBITMQ_URL and REDIS_URL.
apiVersion: apps/v1
kind: Deployment
metadata: {name: orders}
spec:
  replicas: 2
  selector: {matchLabels: {app: orders}}
  template:
    metadata: {labels: {app: orders}}
    spec:
      terminationGracePeriodSeconds: 80  # SHUTDOWN_GRACE (65 s) + the service's own stop (10 s) + 5 s
      initContainers:
        - name: rabbitonce
          image: registry.example.com/rabbitonce:0.14.0
          restartPolicy: Always  # a native sidecar: starts before the service, stops after it
          env:
            - {name: QUEUES, value: orders}
            - {name: FORWARD_URL, value: "http://127.0.0.1:8080/orders"}
            - {name: FORWARD_STATUS_DONE, value: "204"}  # your handler answers 204 after its commit
            - {name: HEALTH_DRAIN, value: "true"}  # for the service's hook below
            - {name: GOMEMLIMIT, value: 57MiB}  # nine tenths of the memory limit
            # - {name: FORWARD_ON_UNKNOWN, value: retry}  # only if your handler skips repeats
          envFrom: [{secretRef: {name: orders-messaging}}]
          ports: [{name: health, containerPort: 8085}]
          startupProbe: {httpGet: {path: /startupz, port: health}, periodSeconds: 1, failureThreshold: 60}
          livenessProbe: {httpGet: {path: /livez, port: health}, timeoutSeconds: 3}
          readinessProbe: {httpGet: {path: /readyz, port: health}, timeoutSeconds: 3}
          lifecycle: {preStop: {exec: {command: [rabbitonce, drain]}}}  # stops sending when the pod stops
          resources: {requests: {cpu: 50m, memory: 32Mi}, limits: {memory: 64Mi}}
          securityContext:
            {runAsNonRoot: true, readOnlyRootFilesystem: true, allowPrivilegeEscalation: false,
             capabilities: {drop: [ALL]}, seccompProfile: {type: RuntimeDefault}}
      containers:
        - name: orders
          image: registry.example.com/orders:1.4.2
          ports: [{name: http, containerPort: 8080}]
          lifecycle: {preStop: {httpGet: {path: /drain, port: 8085}}}  # waits until no request is in flight
