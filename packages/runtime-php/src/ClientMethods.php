<?php

declare(strict_types=1);

namespace Outboxify\Bundle;

/** The part of OutboxInterface for a project that calls a broker's client without Messenger. */
interface ClientMethods
{
    /**
     * Stands for `$client->$method(...$arguments)`. A scope that lists ClientCall stores the call; elsewhere it is made
     * at once.
     *
     * @param class-string $route the PortRoute through which the relay repeats the call
     */
    public function publishWith(string $route, object $client, string $method, mixed ...$arguments): void;
}
