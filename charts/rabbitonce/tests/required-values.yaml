# Only the required values, so that tests see the defaults of all others.
service:
  image: {repository: registry.example.com/orders, tag: "1.4.2"}
rabbitonce:
  queues: [orders]
  forwardUrl: http://127.0.0.1:8080/orders
  secrets:
    RABBITMQ_URL: {name: orders-messaging}
    REDIS_URL: {name: orders-messaging}
