<?php

declare(strict_types=1);

namespace Outboxify\Bundle\Storage;

use Symfony\Component\DependencyInjection\Attribute\Exclude;

/** Where a stored message goes: to transports of Messenger, or to a method of one of the application's ports. */
#[Exclude]
final class Destination
{
    /** The addresses of the transports' brokers, as Servers describes them. */
    public ?string $server = null;

    /** @param list<string> $transports */
    private function __construct(public array $transports, public ?string $port, public ?string $method) {}

    /** @param list<string> $names */
    public static function transports(array $names): self
    {
        return new self($names, null, null);
    }

    public static function port(string $port, string $method): self
    {
        return new self([], $port, $method);
    }

    public static function fromPayload(array $payload): self
    {
        $destination = new self($payload['transports'] ?? [], $payload['port'] ?? null, $payload['method'] ?? null);
        $destination->server = $payload['server'] ?? null;

        return $destination;
    }

    /** Debezium's connector routes by `transports`, which has to stay the last and longest key of the payload. */
    public function toPayload(): array
    {
        return null === $this->port
            ? array_filter(['server' => $this->server]) + ['transports' => $this->transports]
            : ['port' => $this->port, 'method' => $this->method];
    }
}
