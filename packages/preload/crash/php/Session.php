<?php

declare(strict_types=1);

namespace Outboxify\Crash;

/** Follows the transactions of one connection, and reports what each has committed. */
final class Session
{
    private const LEADING_COMMENTS = '~^(?:\s+|/\*.*?\*/|--[^\n]*)+~s';
    private const WRITE = '/^(?:WITH\b.*?[()]\s*)?(INSERT|REPLACE|UPDATE|DELETE)\s+' .
        '(?:(?:IGNORE|INTO|ONLY|FROM)\s+)*([\w.$"`]+)/is';

    /** @var list<array> writes, and the publishes of `doctrine://` */
    private array $pending = [];

    /** @var array<string, int> how much was pending at each savepoint */
    private array $savepoints = [];
    private bool $isOpen = false;

    /** PostgreSQL answers the commit of a failed transaction with a rollback, and no error. */
    private bool $hasFailed = false;

    /** A driver's methods call each other, and the observer has queries of its own. */
    private bool $isBusy = false;

    /** @param \WeakReference<object> $connection weak, because DBAL closes a connection by dropping it */
    public function __construct(private \WeakReference $connection, private bool $isPostgresql) {}

    public function run(string $sql, array $parameters, \Closure $work): mixed
    {
        if ($this->isBusy) {
            return $work();
        }
        $this->isBusy = true;
        $bare = preg_replace(self::LEADING_COMMENTS, '', $sql) ?? $sql;
        try {
            $result = $work();
            if (preg_match(self::WRITE, $bare, $match)) {
                $this->noteWrite(strtoupper($match[1]), $match[2], $sql, $parameters, $result);
            } else {
                $this->noteControl(strtoupper($bare));
            }

            return $result;
        } catch (\Doctrine\DBAL\Driver\Exception | \PDOException $error) {
            // MySQL rolls the whole transaction back after a deadlock.
            if ('COMMIT' === strtoupper($bare) || (!$this->isPostgresql && 1213 === $error->getCode())) {
                $this->reset();
            }
            $this->hasFailed = $this->isOpen && $this->isPostgresql;

            throw $error;
        } finally {
            $this->isBusy = false;
        }
    }

    private function noteControl(string $sql): void
    {
        $commitsImplicitly = !$this->isPostgresql && preg_match('/^(?:CREATE|ALTER|DROP|TRUNCATE) (?!TEMP)/', $sql);
        if (preg_match('/^(?:BEGIN|START\s+TRANSACTION)\b/', $sql)) {
            $this->isOpen = true;
        } elseif (preg_match('/^SAVEPOINT\s+(\S+)/', $sql, $match)) {
            $this->savepoints[$match[1]] = \count($this->pending);
        } elseif (preg_match('/^ROLLBACK\s+TO\s+(?:SAVEPOINT\s+)?(\S+)/', $sql, $match)) {
            $this->pending = \array_slice($this->pending, 0, $this->savepoints[$match[1]] ?? 0);
            $this->hasFailed = false;
        } elseif (str_starts_with($sql, 'ROLLBACK')) {
            $this->reset();
        } elseif (str_starts_with($sql, 'COMMIT') || $commitsImplicitly) {
            $this->commit();
        }
    }

    private function noteWrite(string $verb, string $table, string $sql, array $parameters, mixed $result): void
    {
        $count = \is_object($result) ? $result->rowCount() : $result;
        if (0 === (int) $count || (!$this->isOpen && $this->isOpenPastDbal())) {
            return;
        }
        if (!Events::isCalledBy('Symfony\Component\Messenger\Bridge\Doctrine\\')) {
            $rows = \is_object($result) && $result->columnCount() > 0 ? Dbal::readAhead($result) : [];
            $id = [] === $rows && 'INSERT' === $verb ? $this->findGeneratedId($table) : null;
            ksort($parameters);
            $this->pending[] = [
                'at' => Events::now(),
                'verb' => 'REPLACE' === $verb ? 'INSERT' : $verb,
                'table' => preg_replace('/^.*\.|["`]/', '', $table),
                'sql' => $sql,
                'isMysql' => !$this->isPostgresql,
                'parameters' => Values::toPlain($parameters),
                'rows' => $id ? [['id' => (int) $id]] : Values::toPlain($rows),
            ];
        } elseif ('INSERT' === $verb && null !== Messenger::$inserting) {
            $this->pending[] = Messenger::$inserting;
        }
        if (!$this->isOpen) {
            $this->commit();
        }
    }

    /** The end of a transaction that was begun on PDO itself cannot be seen. */
    private function isOpenPastDbal(): bool
    {
        $isOpen = static fn(mixed $each): bool => $each instanceof \PDO && $each->inTransaction();

        return [] !== array_filter((array) $this->connection->get(), $isOpen);
    }

    private function findGeneratedId(string $table): mixed
    {
        $connection = $this->connection->get();
        $hasSavepoint = $this->isPostgresql && $this->isOpen;
        try {
            if (!$this->isPostgresql) {
                return $connection?->lastInsertId();
            }
            $hasSavepoint && $connection?->exec('SAVEPOINT outboxify_crash');
            // `lastval()` may be the id of another table. `currval()` fails if the row has brought its own id.
            $name = $connection?->quote($table);
            $sql = "SELECT max(currval(pg_get_serial_sequence($name, attname))) FROM pg_attribute
                WHERE attrelid = $name::regclass AND attnum > 0 AND NOT attisdropped";

            return $connection?->query($sql)->fetchOne();
        } catch (\Exception) {
            $hasSavepoint && $connection->exec('ROLLBACK TO SAVEPOINT outboxify_crash');

            return null;
        } finally {
            $hasSavepoint && $connection?->exec('RELEASE SAVEPOINT outboxify_crash');
        }
    }

    private function commit(): void
    {
        $pending = $this->hasFailed ? [] : $this->pending;
        $this->reset();
        $writes = array_values(array_filter($pending, static fn(array $each): bool => isset($each['verb'])));
        $publishes = array_filter($pending, static fn(array $each): bool => isset($each['messages']));
        $now = Events::now();
        $steps = array_map(static fn(array $publish): array => $publish + ['startedAt' => $now], $publishes);
        if ([] !== $writes) {
            $names = array_unique(array_map(static fn(array $write): string => "$write[verb] $write[table]", $writes));
            $commit = ['type' => 'commit', 'key' => implode(', ', $names), 'at' => $now, 'writes' => $writes];
            array_unshift($steps, $commit + ['stack' => Events::captureStack()]);
        }
        if ([] !== $steps) {
            Events::writeSteps(...$steps);
        }
    }

    private function reset(): void
    {
        [$this->pending, $this->savepoints, $this->isOpen, $this->hasFailed] = [[], [], false, false];
    }
}
