<?php

declare(strict_types=1);

namespace Outboxify\Bundle\Messenger;

use Outboxify\Bundle\Settings;
use Symfony\Component\Messenger\Envelope;
use Symfony\Component\Messenger\Stamp\BusNameStamp;
use Symfony\Component\Messenger\Stamp\ErrorDetailsStamp;
use Symfony\Component\Messenger\Stamp\NonSendableStampInterface;
use Symfony\Component\Messenger\Stamp\StampInterface;

/**
 * Reads and writes the event id of a queued message. A worker loses a message with a stamp that it cannot load, and its
 * retry drops an unknown header. So the id travels in a stamp that every Messenger has and keeps: a BusNameStamp
 * between two with the real name, where nothing reads it. Only an application whose own stamp is sendable uses that,
 * since its inboxes may know no other.
 */
final class IdStamps
{
    private const PREFIX = 'outbox_event_id:';

    /** A message without a bus must not get one, so it has the id in the first of these. */
    private const CARRIERS = [ErrorDetailsStamp::class, BusNameStamp::class];

    /** Returns the event id, whichever stamp has it. */
    public static function find(Envelope $envelope): ?string
    {
        $values = self::values($envelope);

        return array_pop($values);
    }

    /**
     * @internal
     *
     * @return list<string> the notes of Fingerprints, and last the id
     */
    public static function values(Envelope $envelope): array
    {
        return array_map([self::class, 'read'], self::all($envelope));
    }

    /** @internal returns the stamp that has the id */
    public static function last(Envelope $envelope): ?StampInterface
    {
        $stamps = self::all($envelope);

        return array_pop($stamps);
    }

    /**
     * @internal
     *
     * @return list<StampInterface> the stamps to add to the envelope, so that these values reach its consumer
     */
    public static function create(Envelope $envelope, string ...$values): array
    {
        if (self::isSendable()) {
            return array_map(static fn(string $value): object => Settings::createStamp($value), $values);
        }
        $bare = self::without($envelope);
        $bus = $bare->last(BusNameStamp::class);
        $carry = static fn(string $value): StampInterface => null === $bus
            ? new ErrorDetailsStamp('', 0, self::PREFIX . $value)
            : new BusNameStamp(self::PREFIX . $value);

        return array_filter([...array_map($carry, $values), $bus ?? $bare->last(ErrorDetailsStamp::class)]);
    }

    /** @internal returns the envelope with this id alone */
    public static function replace(Envelope $envelope, string $id): Envelope
    {
        $bare = self::without($envelope);

        return $bare->with(...self::create($bare, $id));
    }

    /** @internal lets the id of the application's stamp reach the consumer, also if that stamp does not */
    public static function forTransport(Envelope $envelope): Envelope
    {
        $own = $envelope->last(Settings::stampClass());

        return null === $own || self::isSendable()
            ? $envelope
            : self::replace($envelope, $own->getEventId())->with($own);
    }

    /** @internal */
    public static function without(Envelope $envelope): Envelope
    {
        foreach (self::CARRIERS as $class) {
            [$kept, $followsCarrier] = [[], false];
            foreach ($envelope->all($class) as $stamp) {
                $isCarrier = null !== self::read($stamp);
                if (!$isCarrier && !($followsCarrier && $stamp == end($kept))) {
                    $kept[] = $stamp;
                }
                $followsCarrier = $isCarrier;
            }
            $envelope = $kept === $envelope->all($class) ? $envelope : $envelope->withoutAll($class)->with(...$kept);
        }

        return $envelope->withoutAll(Settings::stampClass());
    }

    /** @internal */
    public static function isSendable(): bool
    {
        return !is_a(Settings::stampClass(), NonSendableStampInterface::class, true);
    }

    /** @return list<StampInterface> */
    private static function all(Envelope $envelope): array
    {
        $stamps = array_merge(...array_map([$envelope, 'all'], [...self::CARRIERS, Settings::stampClass()]));

        return array_values(array_filter($stamps, static fn(object $stamp): bool => null !== self::read($stamp)));
    }

    private static function read(StampInterface $stamp): ?string
    {
        $text = match (true) {
            $stamp instanceof BusNameStamp => $stamp->getBusName(),
            $stamp instanceof ErrorDetailsStamp => $stamp->getExceptionMessage(),
            default => self::PREFIX . $stamp->getEventId(),
        };

        return str_starts_with($text, self::PREFIX) ? substr($text, \strlen(self::PREFIX)) : null;
    }
}
