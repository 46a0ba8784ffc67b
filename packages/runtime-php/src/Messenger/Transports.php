<?php

declare(strict_types=1);

namespace Outboxify\Bundle\Messenger;

use Psr\Container\ContainerInterface;
use Symfony\Component\DependencyInjection\Attribute\Target;
use Symfony\Component\Messenger\Envelope;
use Symfony\Component\Messenger\Transport\Sender\SenderInterface;
use Symfony\Component\Messenger\Transport\Sender\SendersLocatorInterface;
use Symfony\Component\Messenger\Transport\Sync\SyncTransport;

/** Messenger's routing and transports. The targets of the arguments select the services: see config/packages. */
final class Transports
{
    public function __construct(
        #[Target('outboxSenders')] private SendersLocatorInterface $outboxSenders,
        #[Target('outboxReceivers')] private ContainerInterface $outboxReceivers,
    ) {}

    /**
     * Returns the transports that the relay has to send an envelope to. `sync://` counts only if there is no other, as
     * in development.
     *
     * @return list<string>
     */
    public function namesFor(Envelope $envelope): array
    {
        $senders = $this->routed($envelope);

        return array_map('strval', array_keys(self::brokers($senders) ?: $senders));
    }

    public function reachesBroker(Envelope $envelope): bool
    {
        return [] !== self::brokers($this->routed($envelope));
    }

    public function isAsynchronous(Envelope $envelope): bool
    {
        $senders = $this->routed($envelope);

        return [] !== $senders && self::brokers($senders) === $senders;
    }

    /** Finds a transport by name. The routing may also name a service that only sends. */
    public function get(string $name, Envelope $envelope): SenderInterface
    {
        $sender = $this->outboxReceivers->has($name)
            ? $this->outboxReceivers->get($name)
            : $this->routed($envelope)[$name] ?? null;

        return $sender instanceof SenderInterface
            ? $sender
            : throw new \RuntimeException(sprintf('Messenger has no transport "%s".', $name));
    }

    /** @return list<string> the AMQP transports that do not wait for confirms */
    public function listUnconfirmed(): array
    {
        $lacksConfirms = function (string $name): bool {
            try {
                return AmqpTransports::lacksConfirms($this->outboxReceivers->get($name));
            } catch (\Throwable) {
                // Its variable is not set here, or it connects when it is built.
                return false;
            }
        };
        // Each is listed under its name and under the id of its service.
        $names = preg_grep(
            '/^messenger\.transport\./',
            array_keys($this->outboxReceivers->getProvidedServices()),
            \PREG_GREP_INVERT,
        );

        return array_values(array_filter(array_map('strval', $names), $lacksConfirms));
    }

    /** @return array<string, SenderInterface> */
    public function routed(Envelope $envelope): array
    {
        $senders = [];
        foreach ($this->outboxSenders->getSenders($envelope) as $name => $sender) {
            $senders[$name] = $sender;
        }

        return $senders;
    }

    private static function brokers(array $senders): array
    {
        return array_filter($senders, static fn(SenderInterface $sender): bool => !($sender instanceof SyncTransport));
    }
}
