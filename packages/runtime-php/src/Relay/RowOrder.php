<?php

declare(strict_types=1);

namespace App\Outbox\Runtime\Relay;

use App\Outbox\Runtime\Storage\OutboxRow;

/** Claims rows in order. `outboxify relay --with ordering` writes OrderedRows. */
interface RowOrder
{
    /** @return list<array{OutboxRow, string}> */
    public function claim(int $limit, RelayOptions $options, array $exceptTypes, array $exceptAggregates): array;
}
