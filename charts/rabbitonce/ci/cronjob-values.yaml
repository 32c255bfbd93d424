# The same every night.
workload: {kind: CronJob, spec: {schedule: "0 2 * * *", concurrencyPolicy: Forbid}}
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
