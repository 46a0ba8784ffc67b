<?php

declare(strict_types=1);

namespace Outboxify\Bundle\DependencyInjection;

use Outboxify\Bundle\Integration\Mapping;
use Outboxify\Bundle\Integration\MappingHandlersLocator;
use Outboxify\Bundle\Storage\PayloadCipher;
use Symfony\Component\DependencyInjection\Compiler\CompilerPassInterface;
use Symfony\Component\DependencyInjection\ContainerBuilder;
use Symfony\Component\DependencyInjection\Exception\LogicException;
use Symfony\Component\DependencyInjection\Reference;

/** @internal connects the application's cipher and integration events */
final class ApplicationServicesPass implements CompilerPassInterface
{
    public function process(ContainerBuilder $container): void
    {
        $this->aliasCipher($container);
        if ($this->hasMappings($container)) {
            $this->convertOnEachBus($container);
        }
    }

    /** A cipher is optional, so without the alias payloads would be stored as plain text, with no error. */
    private function aliasCipher(ContainerBuilder $container): void
    {
        $ids = array_keys($container->findTaggedServiceIds('outbox.cipher'));
        if ([] === $ids || $container->has(PayloadCipher::class)) {
            return;
        }
        if (\count($ids) > 1) {
            throw new LogicException(
                sprintf(
                    'The outbox has several ciphers: %s. Alias "%s" to one.',
                    implode(', ', $ids),
                    PayloadCipher::class,
                ),
            );
        }
        $container->setAlias(PayloadCipher::class, $ids[0]);
    }

    private function hasMappings(ContainerBuilder $container): bool
    {
        foreach (array_keys($container->findTaggedServiceIds('outbox.route')) as $id) {
            if (is_a($container->getDefinition($id)->getClass() ?? $id, Mapping::class, true)) {
                return true;
            }
        }

        return false;
    }

    /** An integration event has to reach the handlers of the message that it stands for. */
    private function convertOnEachBus(ContainerBuilder $container): void
    {
        foreach (array_keys($container->findTaggedServiceIds('messenger.bus')) as $bus) {
            $container
                ->autowire("outbox.mapping_locator.$bus", MappingHandlersLocator::class)
                ->setDecoratedService("$bus.messenger.handlers_locator")
                ->setArgument('$inner', new Reference("outbox.mapping_locator.$bus.inner"));
        }
    }
}
