<?php

declare(strict_types=1);

namespace App\Outbox;

use Outboxify\Bundle\EventId;
use Symfony\Component\Messenger\Stamp\NonSendableStampInterface;

/** Identifies an event for the inbox. Only its id is sent, so no consumer needs this class. */
final class EventIdStamp implements NonSendableStampInterface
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
