<?php

declare(strict_types=1);

namespace Outboxify\Bundle\Messenger;

use Symfony\Component\Messenger\Bridge\Amqp\Transport\AmqpFactory;
use Symfony\Component\Messenger\Bridge\Amqp\Transport\AmqpTransport;
use Symfony\Component\Messenger\Bridge\Amqp\Transport\Connection;
use Symfony\Component\Messenger\Transport\Sender\SenderInterface;

/** @internal reaches into Messenger's AMQP transports, which have no API for publisher confirms */
final class AmqpTransports
{
    /** The extension takes 0 for no limit. */
    private const NO_WAIT_IN_SECONDS = 0.00001;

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

    /** Does nothing if the application has a factory of its own, or any `confirm_timeout`: an empty one wants none. */
    public static function replaceFactory(SenderInterface $sender, \Closure $create): void
    {
        $factory = self::readConnection($sender, 'amqpFactory');
        $isUsual = null !== $factory && AmqpFactory::class === $factory::class;
        if (!$isUsual || isset(self::readConnection($sender, 'connectionOptions')['confirm_timeout'])) {
            return;
        }
        try {
            $connection = self::readPrivate(self::find($sender), AmqpTransport::class, 'connection');
            \Closure::bind(fn() => ($this->amqpFactory = $create()), $connection, Connection::class)();
        } catch (\Error) {
            // This version of Messenger does not allow it, which the self-test reports.
        }
    }

    public static function lacksConfirms(SenderInterface $sender): bool
    {
        $factory = self::readConnection($sender, 'amqpFactory');

        return null !== $factory && !isset($factory->confirms) && !self::waitsByItself($sender);
    }

    /** Returns 0 unless the application has set a limit. */
    public static function readConfirmTimeout(SenderInterface $sender): float
    {
        return (float) (self::readConnection($sender, 'connectionOptions')['confirm_timeout'] ?? 0);
    }

    /** After a timeout, many versions of Messenger take each confirm for that of the following message. */
    public static function discardLateConfirms(SenderInterface $sender): void
    {
        try {
            $channel = self::waitsByItself($sender) ? self::readConnection($sender, 'amqpChannel') : null;
            while ($channel?->isConnected()) {
                $channel->waitForConfirm(self::NO_WAIT_IN_SECONDS);
            }
        } catch (\Throwable) {
            // None is left. Any other failure is for the send to report.
        }
    }

    private static function waitsByItself(SenderInterface $sender): bool
    {
        return '' !== (self::readConnection($sender, 'connectionOptions')['confirm_timeout'] ?? '');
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
