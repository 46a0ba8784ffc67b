<?php

declare(strict_types=1);

namespace Outboxify\Bundle\Messenger;

use Outboxify\Bundle\Outbox;
use Symfony\Component\Messenger\Bridge\Amqp\Transport\AmqpTransport;
use Symfony\Component\Messenger\Bridge\Amqp\Transport\Connection;
use Symfony\Component\Messenger\Transport\Sender\SenderInterface;

/**
 * @internal makes Messenger's AMQP transports wait for RabbitMQ's confirms. Without them, a send returns once the bytes
 *           are in a socket.
 */
final class AmqpTransports
{
    public const CONFIRM_TIMEOUT_IN_SECONDS = 5;

    /** The extension takes 0 for no limit. */
    private const NO_WAIT_IN_SECONDS = 0.00001;

    /** Other transports reject the option. The application's own value wins, and an empty one turns confirms off. */
    public function withConfirms(#[\SensitiveParameter] string $dsn, array $options): array
    {
        // A copy of the runtime may have only an inbox.
        $needsConfirms = 1 === preg_match('~^amqps?://~', $dsn) && class_exists(Outbox::class);

        return $needsConfirms ? $options + ['confirm_timeout' => self::CONFIRM_TIMEOUT_IN_SECONDS] : $options;
    }

    /** Returns the sender if it is an AMQP transport, or the one that it decorates. */
    public static function find(SenderInterface $sender, int $depth = 0): ?AmqpTransport
    {
        if ($sender instanceof AmqpTransport) {
            return $sender;
        }
        $inner = array_filter(
            get_mangled_object_vars($sender),
            static fn(mixed $value): bool => $value instanceof SenderInterface,
        );

        return 1 === \count($inner) && $depth < 5 ? self::find(reset($inner), $depth + 1) : null;
    }

    public static function lacksConfirms(SenderInterface $sender): bool
    {
        $options = self::readConnection($sender, 'connectionOptions');

        return null !== $options && '' === ($options['confirm_timeout'] ?? '');
    }

    public static function readConfirmTimeout(SenderInterface $sender): float
    {
        $options = self::readConnection($sender, 'connectionOptions');

        return (float) ($options['confirm_timeout'] ?? '' ?: self::CONFIRM_TIMEOUT_IN_SECONDS);
    }

    /** After a timeout, many versions of Messenger take each confirm for that of the following message. */
    public static function discardLateConfirms(SenderInterface $sender): void
    {
        try {
            $channel = self::lacksConfirms($sender) ? null : self::readConnection($sender, 'amqpChannel');
            while ($channel?->isConnected()) {
                $channel->waitForConfirm(self::NO_WAIT_IN_SECONDS);
            }
        } catch (\Throwable) {
            // None is left. Any other failure is for the send to report.
        }
    }

    private static function readConnection(SenderInterface $sender, string $property): mixed
    {
        $connection = self::readPrivate(self::find($sender), AmqpTransport::class, 'connection');

        return self::readPrivate($connection, Connection::class, $property);
    }

    private static function readPrivate(?object $owner, string $class, string $property): mixed
    {
        return null === $owner ? null : get_mangled_object_vars($owner)["\0$class\0$property"] ?? null;
    }
}
