framework:
    messenger:
        failure_transport: failed
        # With PostgreSQL's notifications, a worker can be idle while a message waits.
        transports:
            shared:
                dsn: 'doctrine://default?queue_name=shared'
                options: { use_notify: false }
                retry_strategy: { max_retries: 1, delay: 0 }
            own:
                dsn: 'doctrine://default?queue_name=%env(REPLICA)%'
                options: { use_notify: false }
                retry_strategy: { max_retries: 1, delay: 0 }
            failed:
                dsn: 'doctrine://default?queue_name=failed'
                options: { use_notify: false }
        routing:
            Acme\Shop\Topology\Job: shared

parameters:
    env(REPLICA): none

services:
    _defaults:
        autowire: true
    replica:
        alias: Acme\Shop\Topology\Replica
        public: true
    work.a:
        class: Acme\Shop\Topology\Work
        arguments: { $service: a }
        tags: [{ name: messenger.message_handler, alias: a }]
    work.b:
        class: Acme\Shop\Topology\Work
        arguments: { $service: b }
        tags: [{ name: messenger.message_handler, alias: b }]
    work.c:
        class: Acme\Shop\Topology\Work
        arguments: { $service: c }
        tags: [{ name: messenger.message_handler, alias: c }]
        shared: false
