<?php

declare(strict_types=1);

namespace Outboxify\Bundle\Doctrine;

/** @internal what recovery needs of the inbox, which a project may not have */
interface Purgeable
{
    /**
     * Looks at the next $limit rows after the id $after, and deletes those without a delivery in the last $days.
     *
     * @return array{int, string|null} the number deleted, and the id to go on after; null at the end of the table
     */
    public function purgeBatch(int $days, int $limit, ?string $after): array;
}
