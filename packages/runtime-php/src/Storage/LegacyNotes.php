<?php

declare(strict_types=1);

namespace Outboxify\Bundle\Storage;

use Doctrine\ORM\EntityManagerInterface;
use Outboxify\Bundle\Doctrine\LockLimit;
use Outboxify\Bundle\Doctrine\Sql;
use Outboxify\Bundle\Doctrine\Transactions;
use Outboxify\Bundle\EventId;
use Outboxify\Bundle\RecoveryMode;
use Outboxify\Bundle\Settings;

/**
 * Records the outcome of a row's direct publish in `last_error`. With recovery, a send marks its row as sent.
 * Without it, `outboxify ops cut-over` does so, and leaves the rows that are not confirmed to the relay.
 */
final class LegacyNotes
{
    public const NOT_CONFIRMED = 'legacy publish: not confirmed';
    public const SENT = 'legacy publish: sent';
    public const TO_REPEAT = self::SENT . '; to be repeated';
    public const CANNOT_BE_CONFIRMED = 'legacy publish: cannot be confirmed';
    public const RECOVERED = 'recovered';
    public const RETRIED = self::NOT_CONFIRMED . '; retried';
    private const ONLY_LOGGED = self::NOT_CONFIRMED . '; its error was only logged';

    /** A failed recovery adds its reason to `last_error`. */
    public const IS_UNCONFIRMED = "last_error LIKE '" . self::NOT_CONFIRMED . "%'";

    /** The rows that are not recovery's to send or to mark as sent. */
    public const IS_FOR_RELAY =
        "(last_error IS NULL OR last_error NOT LIKE 'legacy publish: %' OR last_error = '" . self::TO_REPEAT . "')";

    /** A row of a backlog has its destination after this, in quotes. */
    private const WAITS_FOR = self::NOT_CONFIRMED . '; waits for ';
    public const IS_WAITING = "last_error LIKE '" . self::WAITS_FOR . "%'";

    public function __construct(
        private EntityManagerInterface $entityManager,
        private Sql $sql,
        private Transactions $transactions,
        private LockLimit $lockLimit,
    ) {}

    /** Returns the `last_error` of a row in the backlog of a transport or port. */
    public static function waitingFor(string $destination): string
    {
        return self::WAITS_FOR . "'$destination'";
    }

    /** Reads what waitingFor() has written. */
    public static function toDestination(string $note): string
    {
        return substr($note, \strlen(self::WAITS_FOR) + 1, -1);
    }

    /** Recovery finds its rows by the prefix of `last_error`, so that stays in front of the reason. */
    public static function withReason(string $reason): string
    {
        return self::NOT_CONFIRMED . "; $reason";
    }

    public static function isUnconfirmed(string $note): bool
    {
        return str_starts_with($note, self::NOT_CONFIRMED);
    }

    /**
     * Deletes the rows of messages that were not sent, unless a relay has sent them since.
     *
     * @param string[] $ids
     */
    public function withdraw(array $ids): void
    {
        $delete = $this->sql->deleteById(Settings::outboxTable());
        $this->entityManager
            ->getConnection()
            ->executeStatement("$delete WHERE id IN ({$this->sql->ids($ids)}) AND status <> 'sent'");
    }

    /**
     * Starts the grace period of rows again, and returns those that recovery has sent already. It waits for a recovery
     * that holds one. Call it outside any transaction.
     *
     * @param string[] $ids
     *
     * @return string[]
     */
    public function renew(array $ids): array
    {
        $connection = $this->entityManager->getConnection();
        [$table, $isListed] = [$this->sql->tableById(Settings::outboxTable()), "id IN ({$this->sql->ids($ids)})"];
        $connection->executeStatement(
            "UPDATE $table SET available_at = {$this->now()} WHERE $isListed AND status = 'pending'",
        );
        $recovered = $connection->fetchFirstColumn(
            "SELECT {$this->sql->hex('id')} FROM $table WHERE $isListed AND last_error = ?",
            [self::RECOVERED],
        );

        return array_map([EventId::class, 'fromHex'], $recovered);
    }

    /**
     * Skips the rows that a relay holds, and keeps the error of one that it has tried. Call it outside any transaction.
     *
     * @param string[] $ids
     */
    public function write(array $ids, bool $wasSent): void
    {
        $this->lockLimit->run(function () use ($ids, $wasSent): void {
            $repeated = $wasSent ? $this->findRepeated($ids) : [];
            $this->writeNote(array_values(array_diff($ids, $repeated)), $wasSent ? self::SENT : self::NOT_CONFIRMED);
            $this->writeNote($repeated, self::TO_REPEAT);
        });
    }

    /**
     * Notes that the code did not get the error of a send, so that recovery sends these rows whatever their age.
     *
     * @param string[] $ids
     */
    public function noteHiddenError(array $ids): void
    {
        if ([] !== $ids && RecoveryMode::recovers()) {
            $isUntried = "last_error = '" . self::NOT_CONFIRMED . "'";
            $this->lockLimit->run(fn() => $this->update($ids, "last_error = '" . self::ONLY_LOGGED . "'", $isUntried));
        }
    }

    /**
     * @param string[] $ids
     *
     * @return string[]
     */
    private function findRepeated(array $ids): array
    {
        if ([] === RecoveryMode::repeatedTypes()) {
            return [];
        }
        [$table, $type] = [$this->sql->tableById(Settings::outboxTable()), Settings::outboxTypeColumn()];
        $rows = $this->entityManager
            ->getConnection()
            ->fetchAllNumeric(
                "SELECT {$this->sql->hex('id')}, $type FROM $table WHERE id IN ({$this->sql->ids($ids)})",
            );
        $repeated = array_filter($rows, static fn(array $row): bool => RecoveryMode::repeats($row[1]));

        return array_map([EventId::class, 'fromHex'], array_column($repeated, 0));
    }

    /** @param string[] $ids */
    private function writeNote(array $ids, string $note): void
    {
        if ([] === $ids) {
            return;
        }
        $wasSent = self::NOT_CONFIRMED !== $note;
        $hasNoError = $wasSent ? self::IS_UNCONFIRMED : "last_error = '" . self::NOT_CONFIRMED . "'";
        $changes = "last_error = '$note'";
        if (self::SENT === $note && RecoveryMode::recovers()) {
            $changes .= ', ' . OutboxRow::toSentAssignments($this->now());
        }
        $this->update($ids, $changes, "(last_error IS NULL OR $hasNoError)");
    }

    /**
     * Changes the pending rows that meet the condition, and that no relay holds.
     *
     * @param string[] $ids
     */
    private function update(array $ids, string $changes, string $condition): void
    {
        $connection = $this->entityManager->getConnection();
        $table = $this->sql->tableById(Settings::outboxTable());
        $isOpen = "id IN ({$this->sql->ids($ids)}) AND status = 'pending' AND $condition";
        $update = "UPDATE $table SET $changes";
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

    private function now(): string
    {
        return $this->sql->now(Settings::outboxTable(), 'occurred_at');
    }
}
