<?php

declare(strict_types=1);

use App\Outbox\Runtime\Messenger\OutboxMiddleware;
use App\Outbox\Runtime\Messenger\OutboxSendersLocator;
use Psr\Container\ContainerInterface;
use Symfony\Component\DependencyInjection\Loader\Configurator\ContainerConfigurator;
use Symfony\Component\DependencyInjection\ServiceLocator;
use Symfony\Component\Messenger\Transport\Sender\SendersLocatorInterface;
use Symfony\Component\Messenger\Transport\TransportFactoryInterface;
use Symfony\Contracts\Service\ServiceProviderInterface;

use function Symfony\Component\DependencyInjection\Loader\Configurator\service;
use function Symfony\Component\DependencyInjection\Loader\Configurator\tagged_locator;

// The services of the outbox and the inbox. They keep working if config/services.php registers the same classes again,
// provided that it autowires and autoconfigures them.
return static function (ContainerConfigurator $container): void {
    $services = $container->services()->defaults()->autowire()->autoconfigure();

    // The exclusion leaves each interface one implementation, which Symfony then autowires.
    $services->load('App\\Outbox\\', '../../src/Outbox/')
        ->exclude('../../src/Outbox/Runtime/Testing/');

    // Inside dualPublish() or storeOnly(), hands messages to the outbox in place of their transports.
    $services->set('outbox.senders_locator', OutboxSendersLocator::class)
        ->decorate('messenger.senders_locator')
        ->arg('$outboxSenders', service('outbox.senders_locator.inner'));

    // On every bus: gives the inbox the id of a received message, and sends what waited for a commit.
    $services->set('outbox.middleware', OutboxMiddleware::class)
        ->decorate('messenger.middleware.dispatch_after_current_bus')
        ->arg('$inner', service('outbox.middleware.inner'));

    // The classes in Routes/, which name the messages that the relay may send.
    $services->set('outbox.routes', ServiceLocator::class)
        ->factory('current')
        ->autowire(false)
        ->autoconfigure(false)
        ->args([[tagged_locator('outbox.route')]]);

    // Lets a rollback release the lock of a DeduplicateStamp.
    $services->set('outbox.deduplication', ServiceLocator::class)
        ->autowire(false)
        ->autoconfigure(false)
        ->tag('container.service_locator')
        ->args([['middleware' => service('messenger.middleware.deduplicate_middleware')->ignoreOnInvalid()]]);

    $services->alias(ServiceProviderInterface::class.' $outboxRoutes', 'outbox.routes');
    $services->alias(SendersLocatorInterface::class.' $outboxSenders', 'messenger.senders_locator');
    $services->alias(TransportFactoryInterface::class.' $outboxFactory', 'messenger.transport_factory');
    $services->alias(ContainerInterface::class.' $outboxReceivers', 'messenger.receiver_locator');
    $services->alias(ContainerInterface::class.' $outboxDeduplication', 'outbox.deduplication');
};
