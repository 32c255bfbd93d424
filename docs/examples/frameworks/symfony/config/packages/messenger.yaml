framework:
  messenger:
    buses:
      messenger.bus.default:
        middleware: [App\Inbox]
