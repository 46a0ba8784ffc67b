<?php

declare(strict_types=1);

namespace Outboxify\Bundle\Relay;

use Doctrine\ORM\EntityManagerInterface;
use Outboxify\Bundle\Doctrine\Sql;
use Outboxify\Bundle\EventId;
use Outboxify\Bundle\Settings;
use Outboxify\Bundle\Storage\DoctrineOutboxRepository;
use Outboxify\Bundle\Storage\LegacyNotes;
use Outboxify\Bundle\Storage\OutboxRow;

/**
 * Claims rows in the order in which they were stored. The relay that locks the first waiting row of an aggregate owns
 * that aggregate for one batch, so any number of relays split the aggregates among themselves.
 */
final class OrderedRows implements RowOrder
{
    public function __construct(
        private EntityManagerInterface $entityManager,
        private Sql $sql,
        private DoctrineOutboxRepository $repository,
    ) {}

    /**
     * Locks the next rows that wait for no earlier one, other than those in the result.
     *
     * @param list<string> $exceptTypes      their rows hold up their aggregates
     * @param list<string> $exceptAggregates keys that an earlier call returned
     *
     * @return list<array{OutboxRow, string}> each row with the key of its aggregate
     */
    public function claim(int $limit, RelayOptions $options, array $exceptTypes, array $exceptAggregates): array
    {
        $hasLeader = 'off' !== $options->leader;
        do {
            $ready = $this->findReady($limit, $options, $exceptTypes, $exceptAggregates);
            $claimed = $this->lock($ready, $hasLeader);
            $exceptAggregates = [...$exceptAggregates, ...array_values(array_unique($ready))];
        } while ([] === $claimed && [] !== $ready && !$hasLeader);

        return $claimed;
    }

    /** @param array<string, string> $ready */
    private function lock(array $ready, bool $hasLeader): array
    {
        // The first rows are locked alone: to lock a later one of another relay's aggregate would hold that relay up.
        $rows = $this->repository->lockPending(array_keys(array_unique($ready)));
        $owned = array_flip(array_intersect_key($ready, $rows));
        $later = array_filter(
            array_diff_key($ready, $rows),
            static fn(string $aggregate): bool => isset($owned[$aggregate]),
        );
        $rows += $this->repository->lockPending(array_keys($later));
        $claimed = [];
        foreach ($ready as $id => $aggregate) {
            if (isset($rows[$id], $owned[$aggregate])) {
                $claimed[] = [$rows[$id], $aggregate];
            } elseif ($hasLeader) {
                // The last leader is still in its batch, and must not be overtaken.
                break;
            } else {
                unset($owned[$aggregate]);
            }
        }

        return $claimed;
    }

    /** @return array<string, string> the keys of the aggregates by the ids of the rows, in order */
    private function findReady(int $limit, RelayOptions $options, array $exceptTypes, array $exceptAggregates): array
    {
        $connection = $this->entityManager->getConnection();
        $table = $this->sql->tableByStatus(Settings::outboxTable());
        $isCurrent = "occurred_at >= {$this->sql->time($options->cutOverAt)}";
        $type = Settings::outboxAggregateTypeColumn();
        $id = Settings::outboxAggregateIdColumn();
        // A hash compares alike under every collation. A leader without OUTBOX_ORDER lets no row wait for another.
        $key = 'aggregate' === $options->order ? $this->sql->hash("CONCAT($type, ' ', $id)") : $this->sql->hex('id');
        $states =
            'aggregate' === $options->order && 'block' === $options->afterFailed ? "'pending', 'failed'" : "'pending'";
        // These times have 16 digits, so they sort as text. Rows that older code stored have none.
        $storedAt = $this->sql->isMysql()
            ? "CAST(JSON_EXTRACT(payload, '$.storedAt') AS CHAR(16))"
            : "CAST(payload AS json) ->> 'storedAt'";
        $isDue =
            "status = 'pending' AND available_at <= {$this->sql->now(Settings::outboxTable(), 'occurred_at')}" .
            ($options->runsBesideRecovery ? ' AND ' . LegacyNotes::IS_FOR_RELAY : '') .
            $this->repository->excluding($exceptTypes);
        $isWanted = $isCurrent . self::except($key, $exceptAggregates);
        $values = [...$exceptTypes, ...$exceptAggregates];
        // Only the oldest seconds are sorted, and more of them if their rows are held up.
        for ($reach = $limit; ; $reach *= 8) {
            [$count, $end] = $connection->fetchNumeric(
                "SELECT COUNT(*), MAX(occurred_at) FROM (
                    SELECT occurred_at FROM $table WHERE $isDue AND $isWanted ORDER BY occurred_at LIMIT $reach
                ) oldest",
                $values,
            );
            if (null === $end) {
                return [];
            }
            // One statement without locks sees each row in one state, including those that other relays hold.
            $rows = $this->findUnblocked(
                "SELECT {$this->sql->hex('id')} AS hex_id, $key AS aggregate_key,
                    CASE WHEN $isDue THEN 0 ELSE 1 END AS waits, occurred_at, COALESCE($storedAt, '') AS stored_at
                FROM $table WHERE status IN ($states) AND $isWanted AND occurred_at <= ?",
                [...$values, $end],
                $limit,
            );
            if (\count($rows) === $limit || $count < $reach) {
                return array_combine(
                    array_map([EventId::class, 'fromHex'], array_column($rows, 0)),
                    array_column($rows, 1),
                );
            }
        }
    }

    /** Returns id and aggregate of the first rows that neither wait nor follow a waiting row of their aggregate. */
    private function findUnblocked(string $unsent, array $values, int $limit): array
    {
        $connection = $this->entityManager->getConnection();
        $order = 'ORDER BY occurred_at, stored_at, hex_id';
        if (!$this->sql->isOldMysql()) {
            return $connection->fetchAllNumeric(
                "SELECT hex_id, aggregate_key FROM (
                    SELECT hex_id, aggregate_key, occurred_at, stored_at,
                        SUM(waits) OVER (PARTITION BY aggregate_key $order ROWS UNBOUNDED PRECEDING) AS waiting
                    FROM ($unsent) unsent
                ) counted WHERE waiting = 0 $order LIMIT $limit",
                $values,
            );
        }
        [$rows, $blocked] = [[], []];
        foreach ($connection->iterateNumeric("$unsent $order", $values) as [$hex, $aggregate, $waits]) {
            if (1 === (int) $waits) {
                $blocked[$aggregate] = true;
            }
            if (!isset($blocked[$aggregate]) && \count($rows) < $limit) {
                $rows[] = [$hex, $aggregate];
            }
        }

        return $rows;
    }

    private static function except(string $expression, array $values): string
    {
        return [] === $values
            ? ''
            : " AND $expression NOT IN (" . implode(', ', array_fill(0, \count($values), '?')) . ')';
    }
}
