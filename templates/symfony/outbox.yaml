# The services of the outbox and the inbox. If config/services.yaml has them too, it must autowire and autoconfigure.
services:
    _defaults:
        autowire: true
        autoconfigure: true

    App\Outbox\:
        resource: '../../src/Outbox/'
        # This leaves each interface one implementation, which Symfony then autowires.
        exclude: '../../src/Outbox/Runtime/Testing/'

    # Inside dualPublish() or storeOnly(), hands messages to the outbox in place of their transports.
    outbox.senders_locator:
        class: App\Outbox\Runtime\Messenger\OutboxSendersLocator
        decorates: messenger.senders_locator
        arguments:
            $outboxSenders: '@outbox.senders_locator.inner'

    # On every bus: gives the inbox the id of a received message, and sends what waited for a commit.
    outbox.middleware:
        class: App\Outbox\Runtime\Messenger\OutboxMiddleware
        decorates: messenger.middleware.dispatch_after_current_bus
        arguments:
            $inner: '@outbox.middleware.inner'

    # The classes in Routes/, which name the messages that the relay may send.
    outbox.routes:
        class: Symfony\Component\DependencyInjection\ServiceLocator
        factory: current
        autowire: false
        autoconfigure: false
        arguments: [[!tagged_locator outbox.route]]

    # Lets a rollback release the lock of a DeduplicateStamp.
    outbox.deduplication:
        class: Symfony\Component\DependencyInjection\ServiceLocator
        autowire: false
        autoconfigure: false
        tags: [container.service_locator]
        arguments: [{ middleware: '@?messenger.middleware.deduplicate_middleware' }]

    Symfony\Contracts\Service\ServiceProviderInterface $outboxRoutes: '@outbox.routes'
    Symfony\Component\Messenger\Transport\Sender\SendersLocatorInterface $outboxSenders: '@messenger.senders_locator'
    Symfony\Component\Messenger\Transport\TransportFactoryInterface $outboxFactory: '@messenger.transport_factory'
    Psr\Container\ContainerInterface $outboxReceivers: '@messenger.receiver_locator'
    Psr\Container\ContainerInterface $outboxDeduplication: '@outbox.deduplication'
