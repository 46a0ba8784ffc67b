<?php

declare(strict_types=1);

namespace Outboxify\Bundle\Relay;

use Outboxify\Bundle\Settings;
use Outboxify\Bundle\Storage\OutboxRow;
use Symfony\Component\Messenger\Bridge\Amqp\Transport\AmqpStamp;
use Symfony\Component\Messenger\Envelope;

/** A message's AMQP `expiration` counts from its dispatch, so the time in the outbox is deducted. */
final class Lifetime
{
    /** Throws a LifetimeEndedException if nothing is left. A row that an operator has retried keeps all of it. */
    public static function deduct(Envelope $envelope, OutboxRow $row): Envelope
    {
        // RabbitMQ removes the expiration of a delayed message when it leaves the delay queue.
        if ($row->isRetried || $row->isDelayed) {
            return $envelope;
        }
        if (is_a($envelope->getMessage(), Settings::clientCallClass())) {
            return new Envelope(self::deductFromCall($envelope->getMessage(), $row));
        }
        $stamp = $envelope->last(AmqpStamp::class);
        $lifetimeMs = $stamp?->getAttributes()['expiration'] ?? null;
        if (!is_numeric($lifetimeMs)) {
            return $envelope;
        }
        $rest = ['expiration' => self::toRest($lifetimeMs, $row)];

        return $envelope->withoutAll(AmqpStamp::class)->with(AmqpStamp::createWithAttributes($rest, $stamp));
    }

    private static function deductFromCall(object $call, OutboxRow $row): object
    {
        $arguments = $call->arguments();
        foreach ($arguments as $key => $value) {
            if (is_a($value, 'PhpAmqpLib\Message\AMQPMessage') && $value->has('expiration')) {
                $value->set('expiration', self::toRest($value->get('expiration'), $row));
            } elseif (\is_array($value) && isset($value['message_id']) && is_numeric($value['expiration'] ?? null)) {
                // ClientCall has given an id to the properties of each AMQP client that it knows.
                $arguments[$key]['expiration'] = self::toRest($value['expiration'], $row);
            }
        }

        return Settings::clientCallClass()::create(new \stdClass(), $arguments, $row->id);
    }

    private static function toRest(int|float|string $lifetimeMs, OutboxRow $row): string
    {
        $restMs = (int) $lifetimeMs - self::readAgeMs($row);
        if ($restMs <= 0) {
            throw new LifetimeEndedException(
                "its lifetime has ended. To send it all the same, run 'outboxify ops retry'",
            );
        }

        return (string) $restMs;
    }

    /** The database's whole seconds limit what a wrong clock on this host can do. */
    private static function readAgeMs(OutboxRow $row): int
    {
        $storedAt = json_decode($row->payload, true)['storedAt'] ?? null;
        $seconds = is_numeric($storedAt) ? microtime(true) - $storedAt / 1e6 : $row->ageInSeconds;

        return (int) (1000 * max(0, $row->ageInSeconds - 1, min($seconds, $row->ageInSeconds + 1)));
    }
}
