<?php

declare(strict_types=1);

namespace App\Outbox;

final class OutboxSettings
{
    /** The property or getter in which a message keeps its own id. Null if `eventId` means something else here. */
    public const EVENT_ID_PROPERTY = 'eventId';

    /** Transports on which only stored messages get an event id. */
    public const SKIPPED_TRANSPORTS = [];
}
