# rabbitonce by itself, before a service elsewhere in the cluster.
service: {enabled: false}
rabbitonce:
  queues: [orders]
  forwardUrl: http://orders.shop.svc:8080/orders
  forwardStatusDone: 204
  secrets:
    RABBITMQ_URL: {name: orders-messaging}
    REDIS_URL: {name: orders-messaging}
