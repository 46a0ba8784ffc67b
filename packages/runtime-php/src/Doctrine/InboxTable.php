<?php

declare(strict_types=1);

namespace App\Outbox\Runtime\Doctrine;

use App\Outbox\Runtime\EventId;
use App\Outbox\StorageSettings;
use Doctrine\DBAL\Connection;
use Doctrine\ORM\EntityManagerInterface;

final class InboxTable
{
    private const TABLE = StorageSettings::INBOX_TABLE;

    public function __construct(private EntityManagerInterface $entityManager, private Sql $sql) {}

    /**
     * Returns whether this is the first delivery. The primary key decides a race: the second of two deliveries waits
     * here until the first has committed or rolled back.
     */
    public function record(string $eventId, string $consumer, string $type, ?Connection $connection = null): bool
    {
        $connection ??= $this->entityManager->getConnection();
        [$table, $id, $now] = [$this->table(), $this->sql->id($eventId), $this->now()];
        $insert = "INSERT INTO $table (event_id, consumer, message_type, processed_at) VALUES ($id, ?, ?, $now)";
        $values = [$consumer, substr($this->sql->escape($type), 0, 255)];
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
        $this->countDuplicate($eventId, $consumer, $connection);

        return false;
    }

    public function has(string $eventId, string $consumer, Connection $connection): bool
    {
        return false !==
            $connection->fetchOne("SELECT 1 FROM {$this->table()} {$this->whereKey($eventId)}", [$consumer]);
    }

    public function countDuplicate(string $eventId, string $consumer, Connection $connection): void
    {
        $connection->executeStatement(
            "UPDATE {$this->table()} SET duplicates = duplicates + 1, last_duplicate_at = {$this->now()}
            {$this->whereKey($eventId)}",
            [$consumer],
        );
    }

    public function delete(string $eventId, string $consumer): void
    {
        $this->entityManager
            ->getConnection()
            ->executeStatement("DELETE FROM {$this->table()} {$this->whereKey($eventId)}", [$consumer]);
    }

    /** Deletes the rows without a delivery in the last $days, and returns their number. */
    public function purge(int $days, int $batchSize): int
    {
        $connection = $this->entityManager->getConnection();
        $isOld = "COALESCE(last_duplicate_at, processed_at) < {$this->now(-$days * 86400)}";
        $select = "SELECT {$this->sql->hex('event_id')} FROM {$this->table()} WHERE $isOld";
        [$total, $rest] = [0, ''];
        // No index has the time, so each batch continues along the primary key.
        while ($ids = $connection->fetchFirstColumn("$select $rest ORDER BY event_id LIMIT $batchSize")) {
            $ids = array_map([EventId::class, 'fromHex'], $ids);
            $total += (int) $connection->executeStatement(
                "DELETE FROM {$this->table()} WHERE event_id IN ({$this->sql->ids($ids)}) AND $isOld",
            );
            $rest = "AND event_id > {$this->sql->id(end($ids))}";
        }

        return $total;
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

    /** Its placeholder is the consumer. */
    private function whereKey(string $eventId): string
    {
        return "WHERE event_id = {$this->sql->id($eventId)} AND consumer = ?";
    }

    private function now(int $plusSeconds = 0): string
    {
        return $this->sql->now(self::TABLE, 'processed_at', $plusSeconds);
    }

    private function table(): string
    {
        return $this->sql->table(self::TABLE);
    }
}
