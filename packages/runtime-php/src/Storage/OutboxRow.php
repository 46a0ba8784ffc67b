<?php

declare(strict_types=1);

namespace Outboxify\Bundle\Storage;

use Outboxify\Bundle\RecoveryMode;
use Symfony\Component\DependencyInjection\Attribute\Exclude;

/** A row of the outbox. It is no entity: rows are written through DBAL, which also works during a flush. */
#[Exclude]
final class OutboxRow
{
    /** The payload of a row that has lost its message when it was marked as sent. */
    public const EMPTIED = '{}';

    /** What the row is inserted with in `last_error`: see LegacyNotes. */
    public ?string $legacyNote = null;

    /** Whether the insert fails for a user who may not update the table. Recovery would repeat each such row. */
    public bool $mustBeMarkable = false;

    /** The transport or port in whose backlog recovery has found the row. */
    public ?string $waitsFor = null;

    /** Whether an operator has made the failed row pending again. */
    public bool $isRetried = false;

    /** Whether the message was dispatched with a delay. It is known once the row has been restored. */
    public bool $isDelayed = false;

    private ?\Closure $readPayload = null;

    private function __construct(
        public string $id,
        public string $type,
        public string $aggregateType,
        public string $aggregateId,
        public string $payload,
        public int $attempts,
        public int $ageInSeconds,
    ) {}

    /** @param string $payload JSON */
    public static function create(
        string $id,
        string $type,
        string $aggregateType,
        string $aggregateId,
        string $payload,
        int $attempts = 0,
        int $ageInSeconds = 0,
    ): self {
        return new self($id, $type, $aggregateType, $aggregateId, $payload, $attempts, $ageInSeconds);
    }

    /** @internal returns the SQL that marks a row as sent. It also empties the row, so that no crash comes between */
    public static function toSentAssignments(string $now): string
    {
        $emptying = RecoveryMode::clearsSent() ? ", payload = '" . self::EMPTIED . "'" : '';

        return "status = 'sent', sent_at = $now$emptying";
    }

    /** Makes each use of `$payload` call $read, so that a batch does not hold all its large payloads in memory. */
    public function loadLazily(\Closure $read): self
    {
        $this->readPayload = $read;
        unset($this->payload);

        return $this;
    }

    public function __get(string $name): string
    {
        return 'payload' === $name
            ? ($this->readPayload)()
            : throw new \LogicException(sprintf('A row of the outbox has no property "%s".', $name));
    }
}
