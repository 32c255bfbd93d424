image: registry.example.com/orders:1.4.2

# What you change; all others have defaults: charts/rabbitonce-library/README.md.
rabbitonce:
  image: {repository: registry.example.com/rabbitonce}
  queues: [orders]
  forwardUrl: http://127.0.0.1:8080/orders
  forwardStatusDone: 204  # the handler must answer 204 after its commit
  secrets:
    RABBITMQ_URL: {name: orders-messaging}
    REDIS_URL: {name: orders-messaging}
