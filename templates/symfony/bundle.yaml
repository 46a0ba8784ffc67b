# Help: bin/console config:dump-reference outboxify. The names of tables and columns follow outboxify.json.
outboxify:
    stamp_class: App\Outbox\EventIdStamp

services:
    # The classes in Routes/ name the messages that may be sent from the outbox.
    App\Outbox\:
        resource: '../../src/Outbox/'
        autowire: true
        autoconfigure: true
