<?php

declare(strict_types=1);

namespace App\Outbox;

final class RecoverySettings
{
    /** 'recover' sends only messages whose own send was never confirmed. 'relay' is needed for outbox-only. */
    public const MODE = 'recover';
    public const KEEP_SENT_DAYS = 14;
    public const KEEP_INBOX_DAYS = 30; // A copy that arrives later is handled again. Null keeps all records.
}
