<?php

declare(strict_types=1);

namespace Outboxify\Bundle\Routing;

use Symfony\Component\DependencyInjection\Attribute\Target;
use Symfony\Contracts\Service\ServiceProviderInterface;

/** The message classes and ports that a row may name. Whoever can write to the table must not choose what code runs. */
final class Whitelist
{
    public function __construct(#[Target('outboxRoutes')] private ServiceProviderInterface $outboxRoutes) {}

    public function allows(string $class): bool
    {
        foreach ($this->routes() as $route) {
            if (!is_a($route, PortRoute::class, true) && is_a($class, $route::type(), true)) {
                return true;
            }
        }

        return false;
    }

    /** @return class-string|null the route that maps this class to or from an integration event */
    public function findMapping(string $class): ?string
    {
        foreach ($this->routes() as $route) {
            if (method_exists($route, 'eventType') && \in_array($class, [$route::type(), $route::eventType()], true)) {
                return $route;
            }
        }

        return null;
    }

    public function port(string $type, string $method): object
    {
        foreach ($this->routes() as $route) {
            if (!is_a($route, PortRoute::class, true) || $route::type() !== $type) {
                continue;
            }
            if (str_starts_with($method, '__') || !method_exists($type, $method)) {
                throw new \LogicException(sprintf('The port "%s" has no method "%s".', $type, $method));
            }

            return $this->outboxRoutes->get($route)->port();
        }

        throw new \LogicException(
            sprintf('The port "%s" is not on the outbox\'s whitelist. Add a %s for it.', $type, PortRoute::class),
        );
    }

    /** @return list<class-string<Route>> */
    private function routes(): array
    {
        return array_keys($this->outboxRoutes->getProvidedServices());
    }
}
