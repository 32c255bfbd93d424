# nginx and php-fpm, with an autoscaler that sets the number of pods.
replicas:
service:
  image: {repository: registry.example.com/orders-nginx, tag: 1.4.2}
extraContainers:
  - {name: php-fpm, image: "registry.example.com/orders:1.4.2"}
rabbitonce:
  queues: [orders]
  forwardUrl: http://127.0.0.1:8080/orders
  forwardStatusDone: 204
  secrets:
    RABBITMQ_URL: {name: orders-messaging}
    REDIS_URL: {name: orders-messaging}
    FORWARD_HEADERS: {name: orders-token}
