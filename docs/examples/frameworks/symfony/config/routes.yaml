messages_orders:
  path: /messages/orders
  methods: POST
  controller: App\Controller\MessageController::orders
messages_health:
  path: /messages/health
  controller: App\Controller\MessageController::health
