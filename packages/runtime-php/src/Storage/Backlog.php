<?php

declare(strict_types=1);

namespace Outboxify\Bundle\Storage;

use Doctrine\ORM\EntityManagerInterface;
use Outboxify\Bundle\Doctrine\Sql;
use Outboxify\Bundle\EventId;
use Outboxify\Bundle\Settings;

/**
 * The rows that wait for a transport or port which had an outage. Their `last_error` names it. Their latest
 * `available_at` tells when recovery last tried them. Release 0.6 reads that from the oldest row only.
 */
final class Backlog
{
    /** A backlog that recovery has not tried for so long holds nothing back. */
    private const HOLD_IN_SECONDS = 10;

    /** No index has `last_error`, so a handler looks only at so many rows from each end of the index by status. */
    private const WINDOW = 200;

    private const MOVING_IN_SECONDS = 3;

    public function __construct(
        private EntityManagerInterface $entityManager,
        private Sql $sql,
        private DoctrineOutboxRepository $table,
    ) {}

    /**
     * Returns whether a new message has to wait, and since when. The count is exact only for a short backlog.
     *
     * @return array{isFresh: bool, renewedAt: ?string, count: int}
     */
    public function readHold(string $destination): array
    {
        $end = fn(string $order): string => "SELECT * FROM (
            SELECT id, available_at, last_error FROM {$this->sql->tableByStatus(Settings::outboxTable())}
            WHERE status = 'pending' ORDER BY occurred_at $order LIMIT " .
            self::WINDOW .
            ") rows_$order";
        [$isFresh, $renewedAt, $count] = $this->entityManager->getConnection()->fetchNumeric(
            "SELECT CASE WHEN MAX(available_at) > {$this->ago(self::HOLD_IN_SECONDS)} THEN 1 ELSE 0 END AS is_fresh,
            MAX(available_at) AS renewed_at, COUNT(*) AS row_count
            FROM ({$end('ASC')} UNION {$end('DESC')}) both_ends WHERE last_error = ?",
            [LegacyNotes::waitingFor($destination)],
        );

        return ['isFresh' => 1 === (int) $isFresh, 'renewedAt' => $renewedAt, 'count' => (int) $count];
    }

    /** Whether recovery has just sent something. */
    public function isMoving(): bool
    {
        $newest =
            "SELECT sent_at, last_error FROM {$this->sql->tableByStatus(Settings::outboxTable())}
            WHERE status = 'sent' ORDER BY occurred_at DESC LIMIT " . self::WINDOW;

        return false !==
            $this->entityManager
                ->getConnection()
                ->fetchOne(
                    "SELECT 1 FROM ($newest) newest WHERE last_error = ? AND sent_at > {$this->ago(
                        self::MOVING_IN_SECONDS,
                    )}",
                    [LegacyNotes::RECOVERED],
                );
    }

    /** @return array{count: int, seconds: int} the number of rows, and the age of the oldest */
    public function measure(string $destination): array
    {
        [$count, $seconds] = $this->entityManager->getConnection()->fetchNumeric(
            "SELECT COUNT(*) AS row_count, {$this->sql->secondsSince('MIN(occurred_at)')} AS age
            FROM {$this->sql->tableByStatus(Settings::outboxTable())} WHERE status = 'pending' AND last_error = ?",
            [LegacyNotes::waitingFor($destination)],
        );

        return ['count' => (int) $count, 'seconds' => (int) $seconds];
    }

    /**
     * @param string[]    $ids
     * @param string|null $renewedAt from readHold(). The rows take it over, so that they do not renew the hold
     */
    public function add(array $ids, string $destination, ?string $renewedAt = null): void
    {
        $time = null === $renewedAt ? [] : ['available_at = ?' => $renewedAt];
        $changes = ['last_error = ?' => LegacyNotes::waitingFor($destination)] + $time;
        $assignments = implode(', ', array_keys($changes));
        $this->entityManager->getConnection()->executeStatement(
            "UPDATE {$this->sql->tableById(Settings::outboxTable())} SET $assignments
            WHERE id IN ({$this->sql->ids($ids)}) AND status = 'pending'",
            array_values($changes),
        );
    }

    /** @return list<string> those that have a backlog */
    public function findDestinations(): array
    {
        $notes = $this->entityManager->getConnection()->fetchFirstColumn(
            "SELECT DISTINCT last_error FROM {$this->sql->tableByStatus(Settings::outboxTable())}
            WHERE status = 'pending' AND " . LegacyNotes::IS_WAITING,
        );

        return array_map([LegacyNotes::class, 'toDestination'], $notes);
    }

    /**
     * Locks the oldest rows, and returns them in order. Whoever holds the first has the destination to itself.
     *
     * @param string[] $exceptTypes
     *
     * @return list<OutboxRow>
     */
    public function claim(string $destination, int $limit, array $exceptTypes): array
    {
        $ids = $this->findInOrder($destination, $limit, $exceptTypes);
        if ([] === $this->table->lockPending(\array_slice($ids, 0, 1))) {
            return [];
        }
        $locked = $this->table->lockPending($ids);
        $claimed = [];
        foreach ($ids as $id) {
            if (!isset($locked[$id])) {
                break;
            }
            $locked[$id]->waitsFor = $destination;
            $claimed[] = $locked[$id];
        }

        return $claimed;
    }

    /**
     * Tells the other processes that recovery has tried a backlog, on its first and last row that recovery can send.
     * Call it in the transaction of a batch.
     *
     * @param string[] $exceptTypes
     */
    public function renew(string $destination, array $exceptTypes): void
    {
        $note = LegacyNotes::waitingFor($destination);
        $newest = $this->entityManager->getConnection()->fetchFirstColumn(
            "SELECT {$this->sql->hex('id')} AS hex_id FROM {$this->sql->tableByStatus(Settings::outboxTable())}
            WHERE status = 'pending' AND last_error = ? {$this->table->excluding($exceptTypes)}
            ORDER BY occurred_at DESC LIMIT 1",
            [$note, ...$exceptTypes],
        );
        $ends = [...$this->selectOldest($this->sql->hex('id'), $destination, 1, $exceptTypes), ...$newest];
        foreach ($this->table->lockPending(array_map([EventId::class, 'fromHex'], $ends)) as $row) {
            $this->table->reschedule($row->id, $row->attempts, $note, 0);
        }
    }

    /** @return list<string> */
    private function findInOrder(string $destination, int $limit, array $exceptTypes): array
    {
        $seconds = $this->selectOldest('occurred_at', $destination, $limit, $exceptTypes);
        if ([] === $seconds) {
            return [];
        }
        // Only the oldest seconds are sorted. The times within them have 16 digits, so they sort as text.
        $ids = $this->entityManager->getConnection()->fetchFirstColumn(
            "SELECT {$this->sql->hex('id')} FROM {$this->sql->tableByStatus(Settings::outboxTable())}
            WHERE status = 'pending' AND occurred_at <= ? AND last_error = ? {$this->table->excluding($exceptTypes)}
            ORDER BY occurred_at, {$this->sql->payloadText('storedAt')}, id LIMIT $limit",
            [end($seconds), LegacyNotes::waitingFor($destination), ...$exceptTypes],
        );

        return array_map([EventId::class, 'fromHex'], $ids);
    }

    private function selectOldest(string $value, string $destination, int $limit, array $exceptTypes = []): array
    {
        return $this->entityManager->getConnection()->fetchFirstColumn(
            "SELECT $value AS selected FROM {$this->sql->tableByStatus(Settings::outboxTable())}
            WHERE status = 'pending' AND last_error = ? {$this->table->oldest($limit, $exceptTypes)}",
            [LegacyNotes::waitingFor($destination), ...$exceptTypes],
        );
    }

    private function ago(int $seconds): string
    {
        return $this->sql->now(Settings::outboxTable(), 'occurred_at', -$seconds);
    }
}
