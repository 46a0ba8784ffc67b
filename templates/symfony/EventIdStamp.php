<?php

declare(strict_types=1);

namespace App\Outbox;

use App\Outbox\Runtime\EventId;
use Symfony\Component\Messenger\Stamp\StampInterface;

/**
 * Identifies an event: both the direct dispatch and the relay send it, and the inbox drops the second copy.
 * Every application that consumes these messages needs this class, under this name, to decode them.
 */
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
