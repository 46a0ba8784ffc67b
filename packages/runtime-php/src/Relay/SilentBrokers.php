<?php

declare(strict_types=1);

namespace Outboxify\Bundle\Relay;

use Symfony\Component\DependencyInjection\Attribute\AsTaggedItem;
use Symfony\Component\Messenger\Exception\TransportException;
use Symfony\Component\Messenger\Transport\Serialization\SerializerInterface;
use Symfony\Component\Messenger\Transport\TransportFactoryInterface;
use Symfony\Component\Messenger\Transport\TransportInterface;

/**
 * Keeps recovery in a worker from calling a broker that does not answer. Some transports connect when they are built,
 * so this is also a transport factory, which supports no DSN.
 */
#[AsTaggedItem(priority: 1012)]
final class SilentBrokers implements TransportFactoryInterface
{
    private const WAIT_IN_SECONDS = 0.5;
    private const TRUST_IN_SECONDS = 1;

    /** AmqpConfirms asks for RabbitMQ. A broker behind HTTP may be reachable only through a proxy. */
    private const REDIS_SCHEMES = ['redis', 'rediss', 'valkey', 'valkeys'];

    /** Whether the process has messages of its own to handle. */
    public bool $isInWorker = false;

    /** @var array<string, string> by transport */
    private array $addresses = [];

    /** @var array<string, ServerProbe> by address */
    private array $probes = [];

    /** @var array<string, float> by address */
    private array $answeredAt = [];

    public function supports(string $dsn, array $options): bool
    {
        $url = parse_url($dsn) ?: [];
        parse_str($url['query'] ?? '', $query);
        $hasOtherAddress =
            str_contains($dsn, ',') || [] !== preg_grep('/^(?:host|port)$/', array_keys($options + $query));
        $isRedis = \in_array($url['scheme'] ?? '', self::REDIS_SCHEMES, true);
        if ($isRedis && isset($url['host'], $options['transport_name']) && !$hasOtherAddress) {
            $this->addresses[$options['transport_name']] = "$url[host]:" . ($url['port'] ?? 6379);
            $this->assertTransport($options['transport_name']);
        }

        return false;
    }

    public function createTransport(string $dsn, array $options, SerializerInterface $serializer): TransportInterface
    {
        throw new \LogicException('This factory supports no DSN.');
    }

    public function assertTransport(string $name): void
    {
        if (isset($this->addresses[$name])) {
            $this->assertAnswers($this->addresses[$name], "PING\r\n");
        }
    }

    /** @param string $address the host and port */
    public function assertAnswers(string $address, string $greeting): void
    {
        if (!$this->isInWorker || Outages::now() < ($this->answeredAt[$address] ?? -\INF) + self::TRUST_IN_SECONDS) {
            return;
        }
        $probe = $this->probes[$address] ??= new ServerProbe("tcp://$address", $greeting);
        if (!$probe->isAnswered(self::WAIT_IN_SECONDS)) {
            throw new TransportException("The broker at $address does not answer.");
        }
        $this->answeredAt[$address] = Outages::now();
    }
}
