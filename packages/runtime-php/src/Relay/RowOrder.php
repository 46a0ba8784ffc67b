<?php

declare(strict_types=1);

namespace Outboxify\Bundle\Relay;

use Outboxify\Bundle\Storage\OutboxRow;

/** Claims rows in order. `outboxify relay --with ordering` writes OrderedRows. */
interface RowOrder
{
    /** @return list<array{OutboxRow, string}> */
    public function claim(int $limit, RelayOptions $options, array $exceptTypes, array $exceptAggregates): array;
}
