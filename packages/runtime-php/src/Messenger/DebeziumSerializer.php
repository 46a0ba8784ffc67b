<?php

declare(strict_types=1);

namespace Outboxify\Bundle\Messenger;

use Outboxify\Bundle\EventId;
use Outboxify\Bundle\Storage\OutboxMessageFactory;
use Outboxify\Bundle\Storage\OutboxRow;
use Symfony\Component\Messenger\Envelope;
use Symfony\Component\Messenger\Exception\MessageDecodingFailedException;
use Symfony\Component\Messenger\Stamp\NonSendableStampInterface;
use Symfony\Component\Messenger\Transport\Serialization\SerializerInterface;

/**
 * The `serializer` of a Kafka transport that also gets outbox rows from Debezium. It builds only whitelisted classes
 * from them.
 */
final class DebeziumSerializer implements SerializerInterface
{
    /**
     * @param SerializerInterface $inner for all other messages, including retries; Messenger's default unless you pass
     * another
     */
    public function __construct(private OutboxMessageFactory $factory, private SerializerInterface $inner) {}

    public function decode(array $encodedEnvelope): Envelope
    {
        $headers = $encodedEnvelope['headers'] ?? [];
        if (!isset($headers['outboxType'])) {
            return $this->inner->decode($encodedEnvelope);
        }
        try {
            $id =
                EventId::parse($headers['eventId'] ?? null) ??
                throw new \UnexpectedValueException('The header "eventId" is not a UUID.');
            [$envelope] = $this->factory->restore(
                OutboxRow::create($id, $headers['outboxType'], '', '', $encodedEnvelope['body'] ?? ''),
            );
        } catch (\Throwable $error) {
            throw new MessageDecodingFailedException(
                sprintf('Cannot decode the outbox row "%s": %s', $id ?? '', $error->getMessage()),
                0,
                $error,
            );
        }

        return $envelope->withoutStampsOfType(NonSendableStampInterface::class);
    }

    public function encode(Envelope $envelope): array
    {
        return $this->inner->encode($envelope);
    }
}
