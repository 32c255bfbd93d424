# A service that ends by itself: the Job ends with it.
workload: {kind: Job, spec: {backoffLimit: 3, ttlSecondsAfterFinished: 3600}}
service:
  image: {repository: registry.example.com/report, tag: "1.4.2"}
rabbitonce:
  sidecar: native
  queues: [reports]
  forwardUrl: http://127.0.0.1:8080/reports
  forwardStatusDone: 204
  secrets:
    RABBITMQ_URL: {name: orders-messaging}
    REDIS_URL: {name: orders-messaging}
