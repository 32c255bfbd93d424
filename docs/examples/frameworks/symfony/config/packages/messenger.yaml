framework:
  messenger:
    buses:
      messenger.bus.default:
        middleware: [doctrine_transaction, App\Inbox]
