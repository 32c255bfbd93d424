# A service that only publishes needs neither queues nor Redis.
service:
  image: {repository: registry.example.com/shop, tag: "1.4.2"}
rabbitonce:
  publishTo: [shop/orders.*, amq.default/mails]
  secrets:
    RABBITMQ_URL: {name: orders-messaging}
