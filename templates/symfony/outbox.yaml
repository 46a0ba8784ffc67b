# The services of the outbox and the inbox. They keep working if config/services.yaml registers the same classes again,
# provided that it autowires and autoconfigures them.
services:
    _defaults:
        autowire: true
        autoconfigure: true

    App\Outbox\:
        resource: '../../src/Outbox/'
        # This leaves each interface one implementation, which Symfony then autowires.
        exclude: '../../src/Outbox/Testing/'

    outbox.senders_locator:
        class: App\Outbox\Messenger\OutboxSendersLocator
        decorates: messenger.senders_locator
        arguments:
            $outboxSenders: '@outbox.senders_locator.inner'

    outbox.middleware:
        class: App\Outbox\Messenger\OutboxMiddleware
        decorates: messenger.middleware.dispatch_after_current_bus
        arguments:
            $inner: '@outbox.middleware.inner'

    outbox.routes:
        class: Symfony\Component\DependencyInjection\ServiceLocator
        factory: current
        autowire: false
        autoconfigure: false
        arguments: [[!tagged_locator outbox.route]]

    outbox.deduplication:
        class: Symfony\Component\DependencyInjection\ServiceLocator
        autowire: false
        autoconfigure: false
        tags: [container.service_locator]
        arguments: [{ middleware: '@?messenger.middleware.deduplicate_middleware' }]

    Symfony\Contracts\Service\ServiceProviderInterface $outboxRoutes: '@outbox.routes'
    Symfony\Component\Messenger\Transport\Sender\SendersLocatorInterface $outboxSenders: '@messenger.senders_locator'
    Psr\Container\ContainerInterface $outboxReceivers: '@messenger.receiver_locator'
    Psr\Container\ContainerInterface $outboxDeduplication: '@outbox.deduplication'
