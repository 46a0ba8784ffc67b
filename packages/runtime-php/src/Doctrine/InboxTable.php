<?php

declare(strict_types=1);

namespace Outboxify\Bundle\Doctrine;

use Doctrine\DBAL\Connection;
use Doctrine\ORM\EntityManagerInterface;
use Outboxify\Bundle\EventId;
use Outboxify\Bundle\Messenger\ContentHash;
use Outboxify\Bundle\Settings;

/**
 * The first delivery of an id has its row under that id, where every release looks for it, with its fingerprint after
 * the type. A fingerprint is one hash, or two with `#` between them, of which either marks a copy. A delivery with
 * another fingerprint has a row for each hash, under an id derived from it. It also renews the first row, so that no
 * purge removes that one earlier.
 */
final class InboxTable implements Purgeable
{
    public function __construct(private EntityManagerInterface $entityManager, private Sql $sql) {}

    /**
     * Returns whether this is the first delivery. The primary key decides a race: the second of two deliveries waits
     * here until the first has committed or rolled back.
     */
    public function record(
        string $eventId,
        string $consumer,
        string $type,
        ?Connection $connection = null,
        ?string $fingerprint = null,
    ): bool {
        $connection ??= $this->entityManager->getConnection();
        $suffix = null === $fingerprint ? '' : "#$fingerprint";
        $type = substr($this->sql->escape($type), 0, 253 - \strlen($suffix)) . $suffix;
        if ($this->insertOrCount($eventId, $consumer, $type, $connection)) {
            return true;
        }
        $rowIds = $this->listRowIds($eventId, $consumer, $connection, $fingerprint) ?: [$eventId];
        if ([$eventId] === $rowIds) {
            return false;
        }
        $isFirst = true;
        foreach ($rowIds as $rowId) {
            $isFirst = $isFirst && $this->insertOrCount($rowId, $consumer, $type, $connection);
        }
        // It was counted as a duplicate of the first row, and is none.
        $this->renew($eventId, $consumer, $connection, -1);

        return $isFirst;
    }

    public function has(string $eventId, string $consumer, Connection $connection, ?string $fingerprint = null): bool
    {
        return null !== $this->findRecord($eventId, $consumer, $connection, $fingerprint);
    }

    public function countDuplicate(
        string $eventId,
        string $consumer,
        Connection $connection,
        ?string $fingerprint = null,
    ): void {
        $rowId = $this->findRecord($eventId, $consumer, $connection, $fingerprint) ?? $eventId;
        $this->renew($rowId, $consumer, $connection, 1);
        if ($rowId !== $eventId) {
            $this->renew($eventId, $consumer, $connection, 0);
        }
    }

    public function delete(string $eventId, string $consumer, ?string $fingerprint = null): void
    {
        $connection = $this->entityManager->getConnection();
        foreach ($this->listRowIds($eventId, $consumer, $connection, $fingerprint) as $rowId) {
            $connection->executeStatement("DELETE FROM {$this->table()} {$this->whereKey($rowId)}", [$consumer]);
        }
    }

    /** Deletes the rows without a delivery in the last $days, and returns their number. */
    public function purge(int $days, int $batchSize): int
    {
        [$total, $after] = [0, null];
        do {
            [$count, $after] = $this->purgeBatch($days, $batchSize, $after);
            $total += $count;
        } while (null !== $after);

        return $total;
    }

    public function purgeBatch(int $days, int $limit, ?string $after): array
    {
        $connection = $this->entityManager->getConnection();
        $isOld = "COALESCE(last_duplicate_at, processed_at) < {$this->now(-$days * 86400)}";
        // No index has the time, so each batch continues along the primary key.
        $rest = null === $after ? '' : "WHERE event_id > {$this->sql->id($after)}";
        $rows = $connection->fetchAllNumeric(
            "SELECT {$this->sql->hex('event_id')} AS id, CASE WHEN $isOld THEN 1 ELSE 0 END
            FROM {$this->table()} $rest ORDER BY event_id LIMIT $limit",
        );
        $last = \count($rows) < $limit ? null : EventId::fromHex(end($rows)[0]);
        $old = array_column(array_filter($rows, static fn(array $row): bool => 1 === (int) $row[1]), 0);
        // The limit may have cut off other consumers' rows of the last id.
        $ids = array_filter([...array_map([EventId::class, 'fromHex'], $old), $last]);
        if ([] === $ids) {
            return [0, null];
        }
        $delete = "DELETE FROM {$this->table()} WHERE event_id IN ({$this->sql->ids($ids)}) AND $isOld";

        return [(int) $connection->executeStatement($delete), $last];
    }

    /** @return array<string, int> by consumer */
    public function countDuplicates(): array
    {
        return array_map(
            'intval',
            $this->entityManager
                ->getConnection()
                ->fetchAllKeyValue("SELECT consumer, SUM(duplicates) FROM {$this->table()} GROUP BY consumer"),
        );
    }

    private function insertOrCount(string $eventId, string $consumer, string $type, Connection $connection): bool
    {
        [$table, $id, $now] = [$this->table(), $this->sql->id($eventId), $this->now()];
        $insert = "INSERT INTO $table (event_id, consumer, message_type, processed_at) VALUES ($id, ?, ?, $now)";
        $values = [$consumer, $type];
        if ($this->sql->isMysql()) {
            // MySQL counts an insert as one row and an update as two.
            return 1 ===
                (int) $connection->executeStatement(
                    "$insert ON DUPLICATE KEY UPDATE duplicates = duplicates + 1, last_duplicate_at = $now",
                    $values,
                );
        }
        if (1 === (int) $connection->executeStatement("$insert ON CONFLICT (event_id, consumer) DO NOTHING", $values)) {
            return true;
        }
        $this->renew($eventId, $consumer, $connection, 1);

        return false;
    }

    /** Returns the id of the row that records this delivery or a copy of it. */
    private function findRecord(
        string $eventId,
        string $consumer,
        Connection $connection,
        ?string $fingerprint,
    ): ?string {
        foreach ($this->listRowIds($eventId, $consumer, $connection, $fingerprint) as $rowId) {
            if ($rowId === $eventId || $this->has($rowId, $consumer, $connection)) {
                return $rowId;
            }
        }

        return null;
    }

    /**
     * A row without a fingerprint matches any.
     *
     * @return list<string> where a delivery's rows belong; empty if its id has none
     */
    private function listRowIds(string $eventId, string $consumer, Connection $connection, ?string $fingerprint): array
    {
        // The transaction has this row's lock already. A plain read would fix its snapshot before the work begins.
        $lock = $this->sql->isMysql() && $connection->isTransactionActive() ? 'FOR UPDATE' : '';
        $select = "SELECT message_type FROM {$this->table()} {$this->whereKey($eventId)} $lock";
        $type = $connection->fetchOne($select, [$consumer]);
        if (false === $type) {
            return [];
        }
        if (null === $fingerprint || 1 !== preg_match('/(?:#[0-9a-f]{32})+$/D', (string) $type, $noted)) {
            return [$eventId];
        }
        $hashes = explode('#', $fingerprint);

        return [] === array_intersect($hashes, explode('#', $noted[0]))
            ? array_map(static fn(string $hash): string => ContentHash::deriveId($eventId, $hash), $hashes)
            : [$eventId];
    }

    private function renew(string $rowId, string $consumer, Connection $connection, int $duplicates): void
    {
        $connection->executeStatement(
            "UPDATE {$this->table()} SET duplicates = duplicates + $duplicates, last_duplicate_at = {$this->now()}
            {$this->whereKey($rowId)}",
            [$consumer],
        );
    }

    /** Its placeholder is the consumer. */
    private function whereKey(string $eventId): string
    {
        return "WHERE event_id = {$this->sql->id($eventId)} AND consumer = ?";
    }

    private function now(int $plusSeconds = 0): string
    {
        return $this->sql->now(Settings::inboxTable(), 'processed_at', $plusSeconds);
    }

    private function table(): string
    {
        return $this->sql->table(Settings::inboxTable());
    }
}
