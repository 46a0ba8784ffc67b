<?php

declare(strict_types=1);

use Symfony\Component\DependencyInjection\Loader\Configurator\ContainerConfigurator;

// Help: bin/console config:dump-reference outboxify. The names of tables and columns follow outboxify.json.
return static function (ContainerConfigurator $container): void {
    $container->extension('outboxify', [
        'stamp_class' => \App\Outbox\EventIdStamp::class,
    ]);

    // The classes in Routes/ name the messages that may be sent from the outbox.
    $services = $container->services()->defaults()->autowire()->autoconfigure();
    $services->load('App\\Outbox\\', '../../src/Outbox/');
};
