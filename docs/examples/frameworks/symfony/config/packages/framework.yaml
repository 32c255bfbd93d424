framework:
  secret: example
  router: { utf8: true }
  trusted_hosts: ['^shop\.example\.com$']
  messenger:
    transports:
      async: '%env(MESSENGER_TRANSPORT_DSN)%'
    routing:
      App\PlaceOrder: async
