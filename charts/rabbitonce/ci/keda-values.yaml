# Scaled by the length of the queues.
service:
  image: {repository: registry.example.com/orders, tag: "1.4.2"}
rabbitonce:
  queues: [orders, refunds]
  forwardUrl: http://127.0.0.1:8080/{queue}
  forwardStatusDone: 204
  secrets:
    RABBITMQ_URL: {name: orders-messaging}
    REDIS_URL: {name: orders-messaging}
keda:
  enabled: true
  minReplicas: 0
  maxReplicas: 20
  managementUrl: {name: orders-messaging}
podDisruptionBudget: {enabled: true, maxUnavailable: 25%}
