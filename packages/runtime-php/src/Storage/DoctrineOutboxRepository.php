<?php

declare(strict_types=1);

namespace Outboxify\Bundle\Storage;

use Doctrine\DBAL\Connection;
use Doctrine\DBAL\Exception\DriverException;
use Doctrine\DBAL\Exception\UniqueConstraintViolationException;
use Doctrine\ORM\EntityManagerInterface;
use Outboxify\Bundle\Doctrine\Sql;
use Outboxify\Bundle\Doctrine\Transactions;
use Outboxify\Bundle\EventId;
use Outboxify\Bundle\Messenger\SendError;
use Outboxify\Bundle\Settings;

/** Uses the default entity manager's connection, so that a row commits together with the entities. */
final class DoctrineOutboxRepository implements OutboxRepository
{
    /** Unconfirmed, and in no backlog. */
    private const IS_ADRIFT = '(' . LegacyNotes::IS_UNCONFIRMED . ' AND NOT (' . LegacyNotes::IS_WAITING . '))';

    /** A longer payload is read only when its turn comes, so that a batch stays within PHP's memory limit. */
    private const MAX_INLINE_LENGTH = 32_000;

    /** In bytes. The lowest default of `max_allowed_packet` is 1 MB. */
    private const ALWAYS_FITS = 400_000;

    private const MYSQL_OUT_OF_RANGE = 1690;

    private string $typeColumn;
    private string $aggregateColumns;

    /** @var array<string, string> as SQL literals */
    private array $skippedServers = [];

    public function __construct(
        private EntityManagerInterface $entityManager,
        private Sql $sql,
        private Transactions $transactions,
    ) {
        $this->typeColumn = Settings::outboxTypeColumn();
        $this->aggregateColumns = Settings::outboxAggregateTypeColumn() . ', ' . Settings::outboxAggregateIdColumn();
    }

    public function store(OutboxRow $message): bool
    {
        // The key of a partitioned table includes the time, so it would accept the id again a second later.
        if (Settings::outboxIsPartitioned() && [] !== $this->findExisting([$message->id])) {
            return false;
        }
        $payload = str_starts_with($message->payload, '{"') ? $this->sql->withStoredAt() : '?';
        // A locking read needs the right to update, even if it reads nothing.
        $status =
            $message->mustBeMarkable && $this->sql->isPostgresql()
                ? "COALESCE((SELECT status FROM {$this->table()} WHERE false FOR UPDATE), 'pending')"
                : "'pending'";
        $insert = "INSERT INTO {$this->table()}
            (id, $this->aggregateColumns, $this->typeColumn, payload, occurred_at, available_at, status, last_error)
            VALUES ({$this->sql->id($message->id)}, ?, ?, ?, $payload, {$this->now()}, {$this->now()}, $status, ?)";
        $values = [
            $message->aggregateType,
            $message->aggregateId,
            $message->type,
            $this->sql->escape($message->payload),
            $message->legacyNote,
        ];
        $this->assertFitsInPacket($values[3]);
        $ifTaken = match (true) {
            // An error would abort the transaction.
            $this->sql->isPostgresql() => ' ON CONFLICT DO NOTHING',
            // This needs the right to update. It overflows, since a row that is left as it is can count like an insert.
            $this->sql->isMysql() && $message->mustBeMarkable
                => ' ON DUPLICATE KEY UPDATE attempts = EXP(1000 + attempts)',
            default => '',
        };
        try {
            return $this->connection()->executeStatement($insert . $ifTaken, $values) > 0;
        } catch (UniqueConstraintViolationException) {
            return false;
        } catch (DriverException $error) {
            // PostgreSQL quotes a row that it refuses, and DBAL 2 every value.
            return self::MYSQL_OUT_OF_RANGE === self::readCode($error) ? false : throw SendError::withoutValues($error);
        }
    }

    /** DBAL 2 has a method of its own for the driver's code. */
    private static function readCode(DriverException $error): int
    {
        return (int) (method_exists($error, 'getErrorCode') ? $error->getErrorCode() : $error->getCode());
    }

    /** MySQL answers a statement that is too large by closing the connection, which would lose the caller's write. */
    private function assertFitsInPacket(string $payload): void
    {
        if (\strlen($payload) < self::ALWAYS_FITS || !$this->sql->isMysql()) {
            return;
        }
        $limit = (int) $this->connection()->fetchOne('SELECT @@max_allowed_packet');
        // The client escapes quotes and backslashes, and the rest of the statement needs room too.
        $length = \strlen($payload) + preg_match_all('/["\'\\\\]/', $payload) + 4096;
        if ($length > $limit) {
            throw new \LengthException("Its row has $length bytes, and MySQL's max_allowed_packet is $limit.");
        }
    }

    public function findExisting(array $ids): array
    {
        return $this->selectIds($this->sql->tableById(Settings::outboxTable()), "id IN ({$this->sql->ids($ids)})");
    }

    public function withLocks(callable $work): mixed
    {
        $connection = $this->connection();
        // A transport may roll back a transaction of its own, which must not spoil the batch.
        $lackedSavepoints = !$connection->isTransactionActive() && $this->transactions->enableSavepoints();
        try {
            if ($this->sql->isMysql()) {
                // REPEATABLE READ would lock the gaps between rows, and block the application's inserts.
                $connection->executeStatement('SET TRANSACTION ISOLATION LEVEL READ COMMITTED');
            }
            $connection->beginTransaction();
            if ($this->sql->isPostgresql()) {
                // With statistics from an empty outbox, the planner would sort a whole backlog for each batch.
                $connection->executeQuery("SELECT set_config('enable_seqscan', 'off', true),
                    set_config('enable_bitmapscan', 'off', true),
                    set_config('enable_sort', 'off', true),
                    set_config('jit', 'off', true)");
            }
            $result = $work();
            $connection->commit();

            return $result;
        } catch (\Throwable $error) {
            $this->transactions->rollBack();
            // The connection may be lost. The next query opens a new one.
            $connection->close();

            throw $error;
        } finally {
            if ($lackedSavepoints && !$connection->isTransactionActive()) {
                $this->transactions->disableSavepoints();
            }
        }
    }

    /**
     * Throws if the transaction of withLocks() is gone. After a lost connection, DBAL would silently go on with a new
     * one.
     */
    public function assertLocks(): void
    {
        if (!$this->connection()->isTransactionActive()) {
            throw new \RuntimeException('The transaction of the batch has ended, as after a lost connection.');
        }
        $this->connection()->fetchOne('SELECT 1');
    }

    /** Takes the table lock of a writer, so that no later statement of the transaction waits for one. */
    public function reserveForWrites(): void
    {
        $this->connection()->executeStatement("UPDATE {$this->table()} SET attempts = attempts WHERE 1 = 0");
    }

    public function fetchPending(int $limit, \DateTimeInterface $cutOverAt, array $exceptTypes = []): array
    {
        return $this->lock(
            $this->sql->tableByStatus(Settings::outboxTable()),
            "occurred_at >= {$this->sql->time($cutOverAt)} {$this->oldest($limit, $exceptTypes)}",
            array_values($exceptTypes),
        );
    }

    /**
     * Like fetchPending(), without the rows that recovery looks after.
     *
     * @param string[] $exceptTypes
     *
     * @return list<OutboxRow>
     */
    public function fetchForRelay(int $limit, \DateTimeInterface $cutOverAt, array $exceptTypes): array
    {
        $isCurrent = "occurred_at >= {$this->sql->time($cutOverAt)}";

        return $this->lock(
            $this->sql->tableByStatus(Settings::outboxTable()),
            LegacyNotes::IS_FOR_RELAY . " AND $isCurrent {$this->oldest($limit, $exceptTypes)}",
            array_values($exceptTypes),
        );
    }

    /**
     * Like fetchPending(), for the rows whose own send was not confirmed within the grace period.
     *
     * @param string[] $exceptTypes
     *
     * @return list<OutboxRow>
     */
    public function fetchUnconfirmed(int $limit, int $graceMs, array $exceptTypes): array
    {
        return $this->lock(
            $this->sql->tableByStatus(Settings::outboxTable()),
            "{$this->isPast($graceMs)} AND " . self::IS_ADRIFT . " {$this->oldest($limit, $exceptTypes)}",
            array_values($exceptTypes),
        );
    }

    /**
     * Returns the oldest pending rows that have a `last_error` and are past the grace period. It takes no lock.
     *
     * @param string[] $exceptTypes
     *
     * @return list<array{id: string, type: string, note: string}>
     */
    public function findNoted(int $limit, int $graceMs, array $exceptTypes): array
    {
        $rows = $this->connection()->fetchAllNumeric(
            "SELECT {$this->sql->hex('id')} AS hex_id, $this->typeColumn, last_error
            FROM {$this->sql->tableByStatus(Settings::outboxTable())}
            WHERE status = 'pending' AND {$this->isPast($graceMs)}
            AND (last_error IN (?, ?) OR " .
                self::IS_ADRIFT .
                ") {$this->oldest($limit, $exceptTypes)}",
            [LegacyNotes::SENT, LegacyNotes::CANNOT_BE_CONFIRMED, ...array_values($exceptTypes)],
        );

        return array_map(
            static fn(array $row): array => ['id' => EventId::fromHex($row[0]), 'type' => $row[1], 'note' => $row[2]],
            $rows,
        );
    }

    /**
     * Returns the unconfirmed rows that have been due for longer than $hours, as those of a restored dump have. A
     * backlog, a retry, a rejection and an error that the code did not get leave another `last_error`.
     *
     * @param string[] $exceptTypes
     *
     * @return array<string, string> their types by id
     */
    public function findExpired(int $limit, int $hours, array $exceptTypes): array
    {
        $before = $this->now(-$hours * 3600);
        $rows = $this->connection()->fetchAllNumeric(
            "SELECT {$this->sql->hex('id')} AS hex_id, $this->typeColumn FROM {$this->sql->tableByStatus(
                Settings::outboxTable(),
            )}
            WHERE status = 'pending' AND occurred_at < $before AND available_at < $before AND last_error = ?
            {$this->oldest($limit, $exceptTypes)}",
            [LegacyNotes::NOT_CONFIRMED, ...array_values($exceptTypes)],
        );

        return array_combine(array_map([EventId::class, 'fromHex'], array_column($rows, 0)), array_column($rows, 1));
    }

    /** @param string[] $ids */
    public function giveUp(array $ids, string $note): void
    {
        $this->update($ids, "status = 'failed', last_error = ?", [$note], "AND status = 'pending'");
    }

    /** Leaves out, from now on, the rows that describe their servers so. Returns whether that is new. */
    public function skipServer(string $description): bool
    {
        $isNew = !isset($this->skippedServers[$description]);
        $this->skippedServers[$description] = $this->connection()->quote($description);

        return $isNew;
    }

    /**
     * @param string[] $ids
     *
     * @return array<string, OutboxRow> by id, those that are still due and that no other relay holds
     */
    public function lockPending(array $ids): array
    {
        $table = $this->sql->tableById(Settings::outboxTable());

        return [] === $ids ? [] : array_column($this->lock($table, "id IN ({$this->sql->ids($ids)})"), null, 'id');
    }

    /** @param string[] $ids */
    public function markDropped(array $ids): void
    {
        $this->update($ids, "{$this->asSent()}, last_error = 'dropped: low priority'");
    }

    public function markSent(array $ids): void
    {
        $this->update($ids, "{$this->asSent()}, last_error = NULL");
    }

    /** @param string[] $ids */
    public function markRecovered(array $ids): void
    {
        $this->update($ids, "{$this->asSent()}, last_error = ?", [LegacyNotes::RECOVERED]);
    }

    /**
     * Marks rows as sent that need no send, and keeps their `last_error`.
     *
     * @param string[] $ids
     */
    public function close(array $ids): void
    {
        $this->update($ids, $this->asSent(), [], "AND status = 'pending'");
    }

    public function reschedule(string $id, int $attempts, string $error, int $delayInSeconds): void
    {
        $this->update(
            [$id],
            "attempts = $attempts, last_error = ?, available_at = {$this->now($delayInSeconds)}",
            [$this->toText($error)],
            "AND status = 'pending'",
        );
    }

    public function markFailed(string $id, int $attempts, string $error): void
    {
        $this->update(
            [$id],
            "status = 'failed', attempts = $attempts, last_error = ?",
            [$this->toText($error)],
            "AND status = 'pending'",
        );
    }

    public function retryFailed(int $limit, array $ids = [], ?string $type = null): int
    {
        [$isFailed, $values] = $this->selectFailed($ids, $type);
        $failed = $this->selectIds(
            $this->sql->tableByStatus(Settings::outboxTable()),
            "$isFailed AND NOT ({$this->isEmptied()}) ORDER BY occurred_at LIMIT $limit",
            $values,
        );
        // Without its `last_error`, recovery would leave the row to the relay.
        $note = 'CASE WHEN ' . LegacyNotes::IS_UNCONFIRMED . " THEN '" . LegacyNotes::RETRIED . "' END";

        return $this->update(
            $failed,
            "status = 'pending', attempts = 0, last_error = $note, available_at = {$this->now()}",
            [],
            "AND status = 'failed'",
        );
    }

    /**
     * Counts the failed rows that retryFailed() refuses, since they have no message.
     *
     * @param string[] $ids none for all
     */
    public function countEmptied(array $ids, ?string $type): int
    {
        [$isFailed, $values] = $this->selectFailed($ids, $type);
        $table = $this->sql->tableByStatus(Settings::outboxTable());

        return (int) $this->connection()->fetchOne(
            "SELECT COUNT(*) FROM $table WHERE $isFailed AND {$this->isEmptied()}",
            $values,
        );
    }

    public function purgeSent(int $limit, int $days): int
    {
        $before = $this->now(-$days * 86400);
        $ids = $this->selectIds(
            $this->sql->tableByStatus(Settings::outboxTable()),
            "status = 'sent' AND occurred_at < $before AND sent_at < $before ORDER BY occurred_at LIMIT $limit",
        );

        return [] === $ids
            ? 0
            : (int) $this->connection()->executeStatement(
                "{$this->sql->deleteById(Settings::outboxTable())} WHERE id IN ({$this->sql->ids(
                    $ids,
                )}) AND status = 'sent'",
            );
    }

    public function sample(string $status, int $limit, \DateTimeInterface $since): array
    {
        $rows = $this->connection()->fetchAllNumeric(
            "SELECT $this->typeColumn, COUNT(*), {$this->sql->secondsSince('MIN(occurred_at)')}
            FROM (
                SELECT $this->typeColumn, occurred_at FROM {$this->table()}
                WHERE status = ? AND occurred_at >= {$this->sql->time($since)} ORDER BY occurred_at LIMIT $limit
            ) oldest
            GROUP BY $this->typeColumn",
            [$status],
        );

        return array_combine(
            array_column($rows, 0),
            array_map(
                static fn(array $row): array => ['count' => (int) $row[1], 'oldestInSeconds' => (int) $row[2]],
                $rows,
            ),
        );
    }

    /** @internal continues a condition. It has a placeholder for each type */
    public function excluding(array $types): string
    {
        $except = static fn(string $value, array $list): string => [] === $list
            ? ''
            : " AND $value NOT IN (" . implode(', ', $list) . ')';

        return $except($this->typeColumn, array_fill(0, \count($types), '?')) .
            $except($this->sql->payloadText('server'), $this->skippedServers);
    }

    /** @internal ends a condition. It has a placeholder for each type */
    public function oldest(int $limit, array $exceptTypes): string
    {
        // InnoDB's index ends with the id already. To sort by it, MySQL would read and lock the whole backlog.
        $order = $this->sql->isMysql() ? 'occurred_at' : 'occurred_at, id';

        return "{$this->excluding($exceptTypes)} ORDER BY $order LIMIT $limit";
    }

    /**
     * @param string[] $ids
     *
     * @return array{string, list<string>} a condition and its values
     */
    private function selectFailed(array $ids, ?string $type): array
    {
        $isFailed = "status = 'failed'" . ([] === $ids ? '' : " AND id IN ({$this->sql->ids($ids)})");

        return null === $type ? [$isFailed, []] : ["$isFailed AND $this->typeColumn = ?", [$type]];
    }

    private function isEmptied(): string
    {
        return "{$this->payloadAsText()} = '" . OutboxRow::EMPTIED . "'";
    }

    private function payloadAsText(): string
    {
        return $this->sql->isPostgresql() ? 'payload::text' : $this->sql->json('payload');
    }

    private function asSent(): string
    {
        return OutboxRow::toSentAssignments($this->now());
    }

    /** The stored times are rounded down, so a row may look up to a second older than it is. */
    private function isPast(int $graceMs): string
    {
        return "available_at <= {$this->now(0 === $graceMs ? 0 : -1 - (int) ceil($graceMs / 1000))}";
    }

    /** @return list<OutboxRow> */
    private function lock(string $table, string $condition, array $values = []): array
    {
        $isDue = "status = 'pending' AND available_at <= {$this->now()}";
        if ($this->sql->isOldMysql()) {
            // A locking scan would wait for each row that a producer has not committed yet.
            $found = $this->connection()->fetchFirstColumn(
                "SELECT HEX(id) FROM $table WHERE $isDue AND $condition",
                $values,
            );
            if ([] === $found) {
                return [];
            }
            $table = $this->sql->tableById(Settings::outboxTable());
            $isDue .= " AND id IN ({$this->sql->ids(array_map([EventId::class, 'fromHex'], $found))})";
        }
        $text = $this->payloadAsText();
        $isSmall = "LENGTH($text) <= " . self::MAX_INLINE_LENGTH;
        // On the relay's rows, `ops retry` writes 'retried', and the console command leaves no `last_error`.
        $marks = "'retried', '" . LegacyNotes::RETRIED . "'";
        $isRetried = "last_error IN ($marks) OR (last_error IS NULL AND available_at > occurred_at)";
        $rows = $this->connection()->fetchAllNumeric(
            "SELECT {$this->sql->hex('id')} AS hex_id, $this->typeColumn, $this->aggregateColumns,
            CASE WHEN $isSmall THEN $text END, attempts, {$this->sql->secondsSince('occurred_at')},
            CASE WHEN $isRetried THEN 1 ELSE 0 END AS is_retried
            FROM $table
            WHERE $isDue AND $condition {$this->sql->skipLocked()}",
            $values,
        );

        return array_map(function (array $columns): OutboxRow {
            [$hex, $type, $aggregate, $aggregateId, $json, $attempts, $age, $isRetried] = $columns;
            $id = EventId::fromHex($hex);
            $row = OutboxRow::create($id, $type, $aggregate, $aggregateId, $json ?? '', (int) $attempts, (int) $age);
            $row->isRetried = 1 === (int) $isRetried;

            return null === $json ? $row->loadLazily(fn(): string => $this->readPayload($id)) : $row;
        }, $rows);
    }

    private function readPayload(string $id): string
    {
        return (string) $this->connection()->fetchOne(
            "SELECT {$this->sql->json('payload')} FROM {$this->table()} WHERE id = {$this->sql->id($id)}",
        );
    }

    /** @return string[] */
    private function selectIds(string $table, string $condition, array $values = []): array
    {
        return array_map(
            [EventId::class, 'fromHex'],
            $this->connection()->fetchFirstColumn(
                "SELECT {$this->sql->hex('id')} FROM $table WHERE $condition",
                $values,
            ),
        );
    }

    /** @param string[] $ids */
    private function update(array $ids, string $changes, array $values = [], string $condition = ''): int
    {
        return [] === $ids
            ? 0
            : (int) $this->connection()->executeStatement(
                "UPDATE {$this->sql->tableById(Settings::outboxTable())} SET $changes
                WHERE id IN ({$this->sql->ids($ids)}) $condition",
                $values,
            );
    }

    /** An error may quote bytes that a text column refuses. */
    private function toText(string $error): string
    {
        return $this->sql->escape(
            json_decode(json_encode(str_replace("\0", ' ', substr($error, 0, 2000)), \JSON_INVALID_UTF8_SUBSTITUTE)),
        );
    }

    private function now(int $plusSeconds = 0): string
    {
        return $this->sql->now(Settings::outboxTable(), 'occurred_at', $plusSeconds);
    }

    private function table(): string
    {
        return $this->sql->table(Settings::outboxTable());
    }

    private function connection(): Connection
    {
        return $this->entityManager->getConnection();
    }
}
