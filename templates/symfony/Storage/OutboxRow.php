<?php

declare(strict_types=1);

namespace App\Outbox\Storage;

/** A row of the outbox. It is no entity: rows are written through DBAL, which also works during a flush. */
final class OutboxRow
{
    /** What the row is inserted with in `last_error`: see LegacyNotes. */
    public ?string $legacyNote = null;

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
}
