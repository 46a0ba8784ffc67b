<?php

declare(strict_types=1);

namespace App\Outbox;

use App\Outbox\Runtime\EventId;
use Symfony\Component\Messenger\Stamp\StampInterface;

/** Identifies an event for the inbox. Every application that consumes it needs this class, under this name. */
final class EventIdStamp implements StampInterface
{
    private string $eventId;

    public function __construct(?string $eventId = null)
    {
        $this->eventId = $eventId ?? EventId::generate();
    }

    public function getEventId(): string
    {
        return $this->eventId;
    }
}
