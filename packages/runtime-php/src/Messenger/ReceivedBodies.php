<?php

declare(strict_types=1);

namespace Outboxify\Bundle\Messenger;

use Outboxify\Bundle\EventId;
use Outboxify\Bundle\Settings;
use Symfony\Component\Messenger\Envelope;
use Symfony\Component\Messenger\Transport\Serialization\PhpSerializer;
use Symfony\Component\Messenger\Transport\Serialization\SerializerInterface;

/**
 * @internal remembers what a message was decoded from. A serializer that calls the message's constructor may give each
 *           copy a new time or id.
 */
final class ReceivedBodies
{
    /** Symfony's serializer adds this stamp from 6.1 on. */
    private const BODY_STAMP = 'Symfony\Component\Messenger\Stamp\SerializedMessageStamp';

    /** These differ between the copies of one message. */
    private const DELIVERY_HEADER = '/stamp|trace|^baggage$|^x-(?:(?:first-|last-)?death|deliver|delay|acquired)/i';

    /** @var \WeakMap<object, array>|null the encoded envelope of each message */
    private static ?\WeakMap $encoded = null;

    /** Covers the class, the body, and the headers that a serializer may read into the message. */
    public static function hash(Envelope $envelope): ?string
    {
        $encoded = self::find($envelope);
        if (null === $encoded) {
            return null;
        }
        $headers = array_filter(
            $encoded['headers'] ?? [],
            static fn($name): bool => 1 !== preg_match(self::DELIVERY_HEADER, (string) $name),
            \ARRAY_FILTER_USE_KEY,
        );
        ksort($headers);

        return hash('sha256', serialize([$envelope->getMessage()::class, ['headers' => $headers] + $encoded]));
    }

    /** Returns the id in a JSON body, if decoding has given the message another. */
    public static function findReplacedId(Envelope $envelope): ?string
    {
        $body = self::find($envelope)['body'] ?? null;
        try {
            $decodedId = \is_string($body) ? EventId::of($envelope->getMessage()) : null;
        } catch (\Throwable) {
            // An error in the message's getter must not stop the worker.
            return null;
        }
        if (null === $decodedId || false !== stripos($body, $decodedId)) {
            return null;
        }

        return EventId::parse(json_decode($body, true)[Settings::eventIdProperty()] ?? null);
    }

    private static function find(Envelope $envelope): ?array
    {
        $stamps = $envelope->all()[self::BODY_STAMP] ?? [];

        return self::$encoded[$envelope->getMessage()] ??
            ([] === $stamps ? null : ['body' => end($stamps)->getSerializedMessage()]);
    }

    /** The class has no name, since the container would take a named one for the application's serializer. */
    public static function watch(SerializerInterface $serializer): SerializerInterface
    {
        // It calls no constructor, and its body holds the stamps.
        if ($serializer instanceof PhpSerializer) {
            return $serializer;
        }

        return new class ($serializer, (self::$encoded ??= new \WeakMap())) implements SerializerInterface {
            public function __construct(private SerializerInterface $inner, private \WeakMap $encoded) {}

            public function decode(array $encodedEnvelope): Envelope
            {
                $envelope = $this->inner->decode($encodedEnvelope);
                $this->encoded[$envelope->getMessage()] = $encodedEnvelope;

                return $envelope;
            }

            public function encode(Envelope $envelope): array
            {
                $encoded = $this->inner->encode($envelope);
                $stamp = IdStamps::isSendable() ? null : $envelope->last(Settings::stampClass());
                // An application's serializer may write every stamp, also one that is not sendable.
                $namesStamp =
                    null !== $stamp &&
                    str_contains(serialize($encoded), (new \ReflectionClass($stamp))->getShortName());

                return $namesStamp ? $this->inner->encode($envelope->withoutAll($stamp::class)) : $encoded;
            }
        };
    }
}
