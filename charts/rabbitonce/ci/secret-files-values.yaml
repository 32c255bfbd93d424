# Secrets as files: a changed password is used at the next connection, without a restart.
service:
  image: {repository: registry.example.com/orders, tag: "1.4.2"}
rabbitonce:
  queues: [orders]
  forwardUrl: http://127.0.0.1:8080/orders
  forwardStatusDone: 204
  secretsAs: files
  secrets:
    RABBITMQ_URL: {name: broker, key: url}
    RABBITMQ_PASSWORD: {name: broker, key: password}
    REDIS_URL: {name: redis, key: url}
