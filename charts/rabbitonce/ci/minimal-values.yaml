# The least that the chart needs, and the status that means success.
service:
  image: {repository: registry.example.com/orders, tag: "1.4.2"}
rabbitonce:
  queues: [orders]
  forwardUrl: http://127.0.0.1:8080/orders
  forwardStatusDone: 204
  secrets:
    RABBITMQ_URL: {name: orders-messaging}
    REDIS_URL: {name: orders-messaging}
