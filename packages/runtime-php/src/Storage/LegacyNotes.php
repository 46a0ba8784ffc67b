<?php

declare(strict_types=1);

namespace App\Outbox\Runtime\Storage;

use App\Outbox\Runtime\Doctrine\Sql;
use App\Outbox\Runtime\Doctrine\Transactions;
use App\Outbox\Runtime\EventId;
use App\Outbox\StorageSettings;
use Doctrine\ORM\EntityManagerInterface;

/**
 * Says in `last_error` what became of a row's legacy send. `outboxify ops cut-over` closes the rows that were sent, and
 * leaves those that are not confirmed to the relay.
 */
final class LegacyNotes
{
    public const NOT_CONFIRMED = 'legacy publish: not confirmed';
    public const SENT = 'legacy publish: sent';

    private const TABLE = StorageSettings::OUTBOX_TABLE;

    public function __construct(
        private EntityManagerInterface $entityManager,
        private Sql $sql,
        private Transactions $transactions,
    ) {}

    /**
     * Deletes the rows of messages that were not sent, unless a relay has sent them since.
     *
     * @param string[] $ids
     */
    public function withdraw(array $ids): void
    {
        $table = $this->sql->table(self::TABLE);
        $this->entityManager
            ->getConnection()
            ->executeStatement("DELETE FROM $table WHERE id IN ({$this->sql->ids($ids)}) AND status <> 'sent'");
    }

    /**
     * Skips the rows that a relay holds or has tried. Call it outside any transaction.
     *
     * @param string[] $ids
     */
    public function write(array $ids, bool $wasSent): void
    {
        $connection = $this->entityManager->getConnection();
        // By any other index, MySQL would lock rows that are not in the list, and wait for them.
        $table = $this->sql->table(self::TABLE) . ($this->sql->isMysql() ? ' FORCE INDEX (PRIMARY)' : '');
        $isOpen =
            "id IN ({$this->sql->ids($ids)}) AND status = 'pending' AND (last_error IS NULL OR last_error = '" .
            self::NOT_CONFIRMED .
            "')";
        $update = "UPDATE $table SET last_error = '" . ($wasSent ? self::SENT : self::NOT_CONFIRMED) . "'";
        if (!$this->sql->isMysql()) {
            $connection->executeStatement(
                "$update WHERE id IN (SELECT id FROM $table WHERE $isOpen {$this->sql->skipLocked()})",
            );

            return;
        }
        // MySQL cannot update a table that a subquery reads.
        $this->transactions->run(function () use ($connection, $table, $isOpen, $update): void {
            $locked = $connection->fetchFirstColumn(
                "SELECT {$this->sql->hex('id')} FROM $table WHERE $isOpen {$this->sql->skipLocked()}",
            );
            if ([] !== $locked) {
                $connection->executeStatement(
                    "$update WHERE id IN ({$this->sql->ids(array_map([EventId::class, 'fromHex'], $locked))})",
                );
            }
        });
    }
}
