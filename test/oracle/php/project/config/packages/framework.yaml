framework:
    secret: oracle
    http_method_override: false
    messenger:
        default_bus: event.bus
        buses:
            command.bus: { middleware: [doctrine_transaction] }
            event.bus: ~
        transports:
            async: '%env(MESSENGER_TRANSPORT_DSN)%'
        routing:
            App\Message\Event: async
