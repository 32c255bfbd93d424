# A queue as EasyNetQ names it, with a comma and a blank.
service:
  image: {repository: registry.example.com/orders, tag: "1.4.2"}
rabbitonce:
  queues: ["Shop.OrderPlaced, Shop_billing", refunds]
  bind:
    "Shop.OrderPlaced, Shop_billing": ["Shop.OrderPlaced%2C%20Shop/#"]
  forwardUrl: http://127.0.0.1:8080/{queue}
  forwardStatusDone: 204
  secrets:
    RABBITMQ_URL: {name: orders-messaging}
    REDIS_URL: {name: orders-messaging}
keda:
  enabled: true
  managementUrl: {name: orders-messaging}
