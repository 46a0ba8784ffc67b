<?php

declare(strict_types=1);

namespace Outboxify\Bundle\Storage;

use Outboxify\Bundle\Messenger\IdStamps;
use Outboxify\Bundle\Payload\Decoder;
use Outboxify\Bundle\Payload\Encoder;
use Outboxify\Bundle\Routing\NestedClasses;
use Outboxify\Bundle\Routing\Route;
use Outboxify\Bundle\Routing\Whitelist;
use Outboxify\Bundle\Settings;
use Symfony\Component\Messenger\Envelope;
use Symfony\Component\Messenger\Stamp\DelayStamp;
use Symfony\Component\Messenger\Stamp\DispatchAfterCurrentBusStamp;
use Symfony\Component\Messenger\Stamp\NonSendableStampInterface;
use Symfony\Component\Messenger\Stamp\ReceivedStamp;
use Symfony\Component\Messenger\Stamp\SentStamp;

/** Turns envelopes into rows, and rows of whitelisted types back into envelopes. */
final class OutboxMessageFactory
{
    private const NOT_STORED = [SentStamp::class, ReceivedStamp::class, DispatchAfterCurrentBusStamp::class];

    public function __construct(
        private Whitelist $whitelist,
        private NestedClasses $nestedClasses,
        private ?Aggregates $aggregates = null,
        private ?PayloadCipher $cipher = null,
    ) {}

    /** @param bool $mayBeSkipped the message can go without a row, which is better than one that recovery refuses */
    public function create(
        string $id,
        Envelope $envelope,
        Destination $destination,
        bool $mayBeSkipped = false,
    ): OutboxRow {
        $message = $envelope->getMessage();
        try {
            $data = Encoder::encode([] === $destination->transports ? $message : $this->toPublished($message, $id));
            $content = ['message' => $data, 'stamps' => self::encodeStamps($envelope)];
            if ($mayBeSkipped && $this->whitelist->allows($message::class)) {
                $this->assertRestorable($data['@class'] ?? $message::class, $content);
            }
            $payload = Encoder::toJson($this->encrypt($content) + $destination->toPayload());
        } catch (\Exception $error) {
            throw new \InvalidArgumentException(
                sprintf('Cannot store "%s" in the outbox: %s', get_debug_type($message), $error->getMessage()),
                0,
                $error,
            );
        }
        [$aggregateType, $aggregateId] = $this->aggregates?->find($message) ?? ['message', $id];

        return OutboxRow::create($id, $message::class, $aggregateType, $aggregateId, $payload);
    }

    /** @return array{Envelope, Destination} */
    public function restore(OutboxRow $row): array
    {
        $payload = json_decode($row->payload, true, 512, \JSON_THROW_ON_ERROR);
        if (isset($payload['encrypted'])) {
            $payload += $this->decrypt($payload['encrypted']);
        }
        if (!isset($payload['message'], $payload['stamps'])) {
            throw new \UnexpectedValueException('The payload lacks "message" or "stamps".');
        }
        // A row keeps the type of its message, also if it holds the integration event.
        $mapping = $this->whitelist->findMapping($row->type);
        $class =
            null !== $mapping && $mapping::eventType() === ($payload['message']['@class'] ?? null)
                ? $mapping::eventType()
                : $row->type;
        $forbidden = $this->whitelist->allows($row->type)
            ? $this->nestedClasses->findForbidden($class, Decoder::classesIn([$payload['message'], $payload['stamps']]))
            : [$row->type];
        if ([] !== $forbidden) {
            throw new \UnexpectedValueException(
                sprintf(
                    'The payload has a "%s", which is not on the whitelist. If it belongs there, add a %s for it.',
                    $forbidden[0],
                    Route::class,
                ),
            );
        }
        $message = Decoder::decode($payload['message']);
        if (!($message instanceof $class)) {
            throw new \UnexpectedValueException(
                sprintf('The payload is a "%s", not a "%s".', get_debug_type($message), $row->type),
            );
        }
        // An integration event has the id in its body.
        $envelope = new Envelope($message, [
            ...Decoder::decode($payload['stamps']),
            ...$class === $row->type ? [Settings::createStamp($row->id)] : [],
        ]);
        $row->isDelayed = $envelope->last(DelayStamp::class)?->getDelay() > 0;
        $envelope = self::withRemainingDelay($envelope, $row->ageInSeconds);

        return [IdStamps::forTransport($envelope), Destination::fromPayload($payload)];
    }

    private function assertRestorable(string $class, array $content): void
    {
        foreach ($this->nestedClasses->findForbidden($class, Decoder::classesIn($content)) as $forbidden) {
            throw new \UnexpectedValueException(
                sprintf('Its "%s" is not on the whitelist. Name that class in a "@param" or a "@var".', $forbidden),
            );
        }
    }

    private function encrypt(array $content): array
    {
        return null === $this->cipher
            ? $content
            : ['encrypted' => base64_encode($this->cipher->encrypt(Encoder::toJson($content)))];
    }

    private function decrypt(string $encrypted): array
    {
        if (null === $this->cipher) {
            throw new \LogicException(
                sprintf('The row is encrypted. Make "%s" an alias of your cipher.', PayloadCipher::class),
            );
        }
        $content = json_decode($this->cipher->decrypt(base64_decode($encrypted)), true);

        return \is_array($content)
            ? $content
            : throw new \UnexpectedValueException("The cipher did not return the row's JSON. Check its key.");
    }

    /** Returns the message's integration event, if it has one. */
    private function toPublished(object $message, string $id): object
    {
        $mapping = $this->whitelist->findMapping($message::class);

        return null !== $mapping && $mapping::type() === $message::class && $mapping::isPublished()
            ? $mapping::toEvent($message, $id)
            : $message;
    }

    /** Stamps that are not sendable are kept too, since transports read them: AmqpStamp has the routing key. */
    private static function encodeStamps(Envelope $envelope): array
    {
        $encoded = [];
        foreach (array_merge(...array_values(IdStamps::without($envelope)->all())) as $stamp) {
            try {
                if (!\in_array($stamp::class, self::NOT_STORED, true)) {
                    $encoded[] = Encoder::encode($stamp);
                }
            } catch (\Exception $error) {
                // One that holds a closure or a connection only has a meaning in this process.
                if (!($stamp instanceof NonSendableStampInterface)) {
                    throw $error;
                }
            }
        }

        return $encoded;
    }

    /**
     * A delay counts from the dispatch, so the time in the outbox is deducted. The age may be up to a second too high.
     */
    private static function withRemainingDelay(Envelope $envelope, int $ageInSeconds): Envelope
    {
        $delay = $envelope->last(DelayStamp::class)?->getDelay();
        if (null === $delay || $ageInSeconds <= 1) {
            return $envelope;
        }
        $remaining = $delay - ($ageInSeconds - 1) * 1000;
        $envelope = $envelope->withoutAll(DelayStamp::class);

        return $remaining > 0 ? $envelope->with(new DelayStamp($remaining)) : $envelope;
    }
}
