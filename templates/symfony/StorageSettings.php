<?php

declare(strict_types=1);

namespace App\Outbox;

/** `outboxify update` sets these from outboxify.json. */
final class StorageSettings
{
    public const OUTBOX_TABLE = 'outbox';
    public const OUTBOX_IS_PARTITIONED = false;
    public const OUTBOX_TYPE_COLUMN = 'message_type';
    public const OUTBOX_AGGREGATE_TYPE_COLUMN = 'aggregate_type';
    public const OUTBOX_AGGREGATE_ID_COLUMN = 'aggregate_id';
    public const INBOX_TABLE = 'inbox';
    public const LEADER_LOCK = 'outbox-relay:example-service';
}
