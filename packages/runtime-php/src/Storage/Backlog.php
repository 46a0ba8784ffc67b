<?php

declare(strict_types=1);

namespace App\Outbox\Runtime\Storage;

use App\Outbox\Runtime\Doctrine\Sql;
use App\Outbox\Runtime\EventId;
use App\Outbox\StorageSettings;
use Doctrine\ORM\EntityManagerInterface;

/**
 * The rows that wait for a transport or port which had an outage, each with a note that names it. `available_at` of the
 * oldest tells when recovery last worked on them.
 */
final class Backlog
{
    private const TABLE = StorageSettings::OUTBOX_TABLE;

    /** A backlog that recovery has not looked at for so long holds nothing back. */
    private const LEASE_IN_SECONDS = 30;

    public function __construct(
        private EntityManagerInterface $entityManager,
        private Sql $sql,
        private DoctrineOutboxRepository $table,
    ) {}

    /** Whether a new message for the destination has to wait. */
    public function holdsBack(string $destination): bool
    {
        $isFresh = "available_at > {$this->sql->now(self::TABLE, 'occurred_at', -self::LEASE_IN_SECONDS)}";
        [$oldest] = $this->selectOldest("CASE WHEN $isFresh THEN 1 ELSE 0 END", $destination, 1) + [0];

        return 1 === (int) $oldest;
    }

    /** @param string[] $ids */
    public function add(array $ids, string $destination): void
    {
        $this->entityManager->getConnection()->executeStatement(
            "UPDATE {$this->sql->tableById(self::TABLE)} SET last_error = ?
            WHERE id IN ({$this->sql->ids($ids)}) AND status = 'pending'",
            [self::noteOf($destination)],
        );
    }

    /** @return list<string> those that have a backlog */
    public function findDestinations(): array
    {
        $notes = $this->entityManager->getConnection()->fetchFirstColumn(
            "SELECT DISTINCT last_error FROM {$this->sql->tableByStatus(self::TABLE)}
            WHERE status = 'pending' AND " . LegacyNotes::IS_WAITING,
        );

        return array_map(
            static fn(string $note): string => substr($note, \strlen(LegacyNotes::WAITS_FOR) + 1, -1),
            $notes,
        );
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
     * Tells the other processes that recovery works on each backlog. Call it in the transaction of a batch.
     *
     * @param string[] $exceptTypes
     */
    public function renew(array $exceptTypes): void
    {
        foreach ($this->findDestinations() as $destination) {
            $oldest = $this->selectOldest($this->sql->hex('id'), $destination, 1, $exceptTypes);
            foreach ($this->table->lockPending(array_map([EventId::class, 'fromHex'], $oldest)) as $row) {
                $this->table->reschedule($row->id, $row->attempts, self::noteOf($destination), 0);
            }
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
            "SELECT {$this->sql->hex('id')} FROM {$this->sql->tableByStatus(self::TABLE)}
            WHERE status = 'pending' AND occurred_at <= ? AND last_error = ? {$this->table->excluding($exceptTypes)}
            ORDER BY occurred_at, {$this->sql->payloadText('storedAt')}, id LIMIT $limit",
            [end($seconds), self::noteOf($destination), ...$exceptTypes],
        );

        return array_map([EventId::class, 'fromHex'], $ids);
    }

    private function selectOldest(string $value, string $destination, int $limit, array $exceptTypes = []): array
    {
        return $this->entityManager->getConnection()->fetchFirstColumn(
            "SELECT $value AS selected FROM {$this->sql->tableByStatus(self::TABLE)}
            WHERE status = 'pending' AND last_error = ? {$this->table->oldest($limit, $exceptTypes)}",
            [self::noteOf($destination), ...$exceptTypes],
        );
    }

    private static function noteOf(string $destination): string
    {
        return LegacyNotes::WAITS_FOR . "'$destination'";
    }
}
