<?php

declare(strict_types=1);

use Outboxify\Bundle\Messenger\OutboxMiddleware;
use Outboxify\Bundle\Messenger\OutboxSendersLocator;
use Outboxify\Bundle\Settings;
use Psr\Container\ContainerInterface;
use Symfony\Component\DependencyInjection\ContainerBuilder;
use Symfony\Component\DependencyInjection\Loader\Configurator\ContainerConfigurator;
use Symfony\Component\DependencyInjection\ServiceLocator;
use Symfony\Component\Messenger\Transport\Sender\SendersLocatorInterface;
use Symfony\Component\Messenger\Transport\TransportFactoryInterface;
use Symfony\Contracts\Service\ServiceProviderInterface;

use function Symfony\Component\DependencyInjection\Loader\Configurator\service;
use function Symfony\Component\DependencyInjection\Loader\Configurator\tagged_locator;

return static function (ContainerConfigurator $container, ContainerBuilder $builder): void {
    $config = $builder->getDefinition(Settings::class)->getArgument(0);
    $unused = ['{DependencyInjection,Testing}', '{OutboxifyBundle,Settings}.php', 'Relay/OutboxLockStore.php'];
    if (null === $config['outbox_table']) {
        array_push(
            $unused,
            '{Integration,Relay,Routing,Schema,Storage}',
            'Outbox.php',
            'Command/{Check,Dispatch,Metrics,Purge,RetryFailed}Command.php',
            'Doctrine/FlushTransaction.php',
            'Messenger/{BusMiddleware,DirectConfirms,Servers}.php',
            'Scope/StoredMessages.php',
            'SelfTest/{Outbox,Relay}Checks.php',
        );
    }
    if (null === $config['inbox_table']) {
        array_push(
            $unused,
            'Inbox.php',
            '{Command,Doctrine,SelfTest}/Inbox*.php',
            'Doctrine/ClaimConnection.php',
            'Messenger/{Fingerprints,PutOffCopies,Queues}.php',
        );
    }
    if (null === $config['outbox_partitions']) {
        $unused[] = 'Doctrine/PartitionedSchema.php';
    }
    if ('procedure' !== $config['outbox_partitions']) {
        $unused[] = 'Command/RotateCommand.php';
    }
    if (null === $config['mode']) {
        $unused[] = 'Relay/Recovery{,Subscriber}.php';
    }

    $services = $container->services()->defaults()->autowire()->autoconfigure();

    // A cache warmer or another bundle may use these before this bundle boots, so each loads the settings.
    $services->load('Outboxify\\Bundle\\', '../src/')
        ->exclude(array_map(static fn(string $path): string => "../src/$path", $unused))
        ->configurator([service(Settings::class), 'configure']);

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
