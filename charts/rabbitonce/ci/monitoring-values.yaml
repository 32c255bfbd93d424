# Metrics, alerts and the dashboard, for the Prometheus Operator and Grafana's sidecar.
service:
  image: {repository: registry.example.com/orders, tag: "1.4.2"}
rabbitonce:
  queues: [orders]
  forwardUrl: http://127.0.0.1:8080/orders
  forwardStatusDone: 204
  secrets:
    RABBITMQ_URL: {name: orders-messaging}
    REDIS_URL: {name: orders-messaging}
podMonitor: {enabled: true, interval: 15s, labels: {release: prometheus}}
prometheusRule: {enabled: true, labels: {release: prometheus}, runbookUrl: https://wiki.example.com/runbooks}
dashboard: {enabled: true}
