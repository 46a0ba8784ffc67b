<?php

declare(strict_types=1);

namespace Outboxify\Bundle\Relay;

use Outboxify\Bundle\Storage\OutboxRow;

/** Drops rows of low priority. `outboxify relay --with low-priority` writes BackPressure. */
interface Sampling
{
    public function assertTypes(RelayOptions $options): void;

    public function drops(OutboxRow $row, RelayOptions $options): bool;

    /** @param list<OutboxRow> $rows */
    public function markDropped(array $rows): void;
}
