framework:
    secret: oracle
    http_method_override: false
    messenger:
        default_bus: event.bus
        buses:
            command.bus: { middleware: [doctrine_transaction] }
            event.bus: ~
            flushing.bus: { middleware: [doctrine_ping_connection, doctrine_close_connection, doctrine_transaction] }
            worker.bus: { middleware: [doctrine_ping_connection, doctrine_close_connection] }
        transports:
            async: '%env(MESSENGER_TRANSPORT_DSN)%'
        routing:
            App\Message\Event: async
