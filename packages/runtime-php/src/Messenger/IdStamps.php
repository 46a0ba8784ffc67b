<?php

declare(strict_types=1);

namespace Outboxify\Bundle\Messenger;

use Outboxify\Bundle\Settings;
use Symfony\Component\Messenger\Envelope;
use Symfony\Component\Messenger\Stamp\NonSendableStampInterface;
use Symfony\Component\Messenger\Stamp\SerializerStamp;
use Symfony\Component\Messenger\Stamp\StampInterface;

/**
 * Reads and writes the event id of a queued message. A worker loses a message with a stamp that it cannot load, and its
 * retry drops an unknown header. So the id travels in a SerializerStamp, which every Messenger has and keeps. Only an
 * application whose own stamp is sendable uses that, since its inboxes may know no other.
 */
final class IdStamps
{
    private const KEY = 'outbox_event_id';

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
        // Symfony decodes with the first context and encodes with the last. Its normalizers cache by context, for good.
        $own = $envelope->last(SerializerStamp::class);
        $cover = new SerializerStamp([self::KEY => ''] + ($own?->getContext() ?? []));
        $carriers = array_map(static fn(string $value) => new SerializerStamp([self::KEY => $value]), $values);

        return [...null === $own ? [$cover] : [], ...$carriers, $cover];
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
        $isForeign = static fn(SerializerStamp $stamp): bool => !isset($stamp->getContext()[self::KEY]);

        return $envelope
            ->withoutAll(Settings::stampClass())
            ->withoutAll(SerializerStamp::class)
            ->with(...array_filter($envelope->all(SerializerStamp::class), $isForeign));
    }

    /** @internal */
    public static function isSendable(): bool
    {
        return !is_a(Settings::stampClass(), NonSendableStampInterface::class, true);
    }

    /** @return list<StampInterface> */
    private static function all(Envelope $envelope): array
    {
        $hasValue = static fn(SerializerStamp $stamp): bool => '' !== self::read($stamp);

        return [
            ...array_filter($envelope->all(SerializerStamp::class), $hasValue),
            ...$envelope->all(Settings::stampClass()),
        ];
    }

    private static function read(StampInterface $stamp): string
    {
        $value = $stamp instanceof SerializerStamp ? $stamp->getContext()[self::KEY] ?? '' : $stamp->getEventId();

        return \is_string($value) ? $value : '';
    }
}
