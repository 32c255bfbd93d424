# The service's container with all that a pod's container may have, in a namespace with the restricted level.
service:
  image: {repository: registry.example.com/orders, tag: "1.4.2", pullPolicy: Always}
  command: [python]
  args: [-u, /app/service.py]
  ports: [{name: http, containerPort: 8080}]
  env:
    WORKERS: 4
    DEBUG: false
    DATABASE_URL: {secretKeyRef: {name: orders-database, key: url}}
  envFrom: [{configMapRef: {name: orders}}]
  volumeMounts: [{name: tmp, mountPath: /tmp}]
  resources: {requests: {cpu: 250m, memory: 256Mi}, limits: {memory: 512Mi}}
  readinessProbe: {httpGet: {path: /ready, port: http}}
  livenessProbe: {httpGet: {path: /healthz, port: http}, periodSeconds: 30}
  startupProbe: {httpGet: {path: /healthz, port: http}, failureThreshold: 30}
  securityContext:
    {runAsNonRoot: true, runAsUser: 1000, allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}, seccompProfile: {type: RuntimeDefault}}
volumes: [{name: tmp, emptyDir: {}}]
initContainers:
  - name: migrate
    image: registry.example.com/orders:1.4.2
    args: [migrate]
    securityContext:
      {runAsNonRoot: true, runAsUser: 1000, allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}, seccompProfile: {type: RuntimeDefault}}
podLabels: {team: shop}
podAnnotations: {example.com/owner: shop}
podSpec:
  topologySpreadConstraints:
    - {maxSkew: 1, topologyKey: topology.kubernetes.io/zone, whenUnsatisfiable: ScheduleAnyway, labelSelector: {matchLabels: {app.kubernetes.io/instance: orders}}}
workload:
  spec: {strategy: {rollingUpdate: {maxUnavailable: 0, maxSurge: 1}}}
rabbitonce:
  queues: [orders, refunds]
  forwardUrl: http://127.0.0.1:8080/{queue}
  forwardStatusDone: 204
  secrets:
    RABBITMQ_URL: {name: orders-messaging}
    REDIS_URL: {name: orders-messaging}
  env: {FORWARD_HEALTH_PATH: /healthz, FORWARD_CONCURRENCY: 8, QUEUE_REFUNDS_RETRY_MAX_ATTEMPTS: 3}
