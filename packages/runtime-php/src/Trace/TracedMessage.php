<?php

declare(strict_types=1);

namespace Outboxify\Bundle\Trace;

use Symfony\Component\DependencyInjection\Attribute\Exclude;

/** @internal a message to one destination, in the records of the scopes around its dispatch */
#[Exclude]
final class TracedMessage
{
    /** @var (\Closure(): string)|null reads its row back; null if it has none */
    public ?\Closure $checkRow = null;

    /**
     * @param list<TraceRecord>    $records
     * @param array<string, mixed> $fields  as they are written
     */
    private function __construct(public array $records, public array $fields) {}

    /** @param list<TraceRecord> $records */
    public static function addTo(array $records, string $type, string $destination, mixed $body): self
    {
        $message = new self($records, [
            'type' => $type,
            'destination' => $destination,
            'shape' => Redaction::shape($body),
            'isMocked' => false,
            'isSent' => false,
            'isStored' => false,
        ]);
        foreach ($records as $record) {
            $record->messages[] = $message;
        }

        return $message;
    }
}
