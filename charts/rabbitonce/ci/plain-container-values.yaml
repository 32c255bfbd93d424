# An ordinary container, for clusters before 1.29.
service:
  image: {repository: registry.example.com/orders, tag: "1.4.2"}
rabbitonce:
  sidecar: plain
  queues: [orders]
  forwardUrl: http://127.0.0.1:8080/orders
  forwardStatusDone: 204
  secrets:
    RABBITMQ_URL: {name: orders-messaging}
    REDIS_URL: {name: orders-messaging}
