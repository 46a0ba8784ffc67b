<?php

declare(strict_types=1);

namespace Outboxify\Bundle\Doctrine;

use Doctrine\ORM\EntityManagerInterface;
use Outboxify\Bundle\EventId;

/**
 * The SQL that differs between PostgreSQL, MySQL or MariaDB, and SQLite. Times come from the database's clock, in UTC.
 */
final class Sql
{
    private ?string $dialect = null;

    private ?bool $isOldMysql = null;

    /** @var array<string, string> by table */
    private array $statusHints = [];

    public function __construct(private EntityManagerInterface $entityManager) {}

    public function isMysql(): bool
    {
        return 'mysql' === $this->dialect();
    }

    public function isPostgresql(): bool
    {
        return 'postgresql' === $this->dialect();
    }

    /** Quotes `table` or `schema.table`. */
    public function table(string $name): string
    {
        $quote = $this->isMysql() ? '`' : '"';

        return $quote . str_replace('.', "$quote.$quote", $name) . $quote;
    }

    /** Quotes a table whose rows are found by id. With stale statistics, MySQL would read and lock them all. */
    public function tableById(string $name): string
    {
        return $this->table($name) . ($this->isMysql() ? ' FORCE INDEX (PRIMARY)' : '');
    }

    /** Begins a DELETE of such rows. MySQL takes the hint only in the form for several tables. */
    public function deleteById(string $name): string
    {
        return 'DELETE ' . ($this->isMysql() ? "{$this->table($name)} " : '') . "FROM {$this->tableById($name)}";
    }

    /** Quotes a table whose rows are found by status and time. That index has the name that the project gave it. */
    public function tableByStatus(string $name): string
    {
        return $this->table($name) . ($this->isMysql() ? ($this->statusHints[$name] ??= $this->findHint($name)) : '');
    }

    /** Returns a literal, because DBAL 2, 3 and 4 bind binary values differently. */
    public function id(string $uuid): string
    {
        $uuid = EventId::parse($uuid) ?? throw new \InvalidArgumentException(sprintf('"%s" is not a UUID.', $uuid));

        return $this->isPostgresql() ? "'$uuid'" : "X'" . str_replace('-', '', $uuid) . "'";
    }

    /** @param string[] $uuids */
    public function ids(array $uuids): string
    {
        return implode(', ', array_map([$this, 'id'], $uuids));
    }

    /** Selects an id column as 32 hexadecimal digits. */
    public function hex(string $column): string
    {
        return $this->isPostgresql() ? "replace($column::text, '-', '')" : "HEX($column)";
    }

    /** Selects a hash of a text in hexadecimal digits. MySQL 9.6 has no MD5(). */
    public function hash(string $text): string
    {
        return $this->isMysql() ? "SHA2($text, 256)" : "MD5($text)";
    }

    /** Returns the time for a column. Doctrine's hold whole seconds, and rounding could put a new row in the future. */
    public function now(string $table, string $column, int $plusSeconds = 0): string
    {
        return match ($this->dialect()) {
            // COALESCE gives the epoch the column's type, with or without a zone, so the session's zone never matters.
            'postgresql' => "(COALESCE((NULL::{$this->table($table)}).$column, '1970-01-01 00:00:00+00')
                + (floor(extract(epoch FROM statement_timestamp())) + $plusSeconds) * interval '1 second')",
            'mysql' => "(UTC_TIMESTAMP() + INTERVAL $plusSeconds SECOND)",
            'sqlite' => "datetime('now', '$plusSeconds seconds')",
        };
    }

    public function time(\DateTimeInterface $time): string
    {
        return "'" . gmdate('Y-m-d H:i:s', $time->getTimestamp()) . ($this->isPostgresql() ? "+00'" : "'");
    }

    public function secondsSince(string $column): string
    {
        return match ($this->dialect()) {
            'postgresql' => "floor(extract(epoch FROM statement_timestamp()) - extract(epoch FROM $column))",
            'mysql' => "TIMESTAMPDIFF(SECOND, $column, UTC_TIMESTAMP())",
            'sqlite' => "(strftime('%s', 'now') - strftime('%s', $column))",
        };
    }

    /**
     * Returns the placeholder for a JSON object, which gains `storedAt` in microseconds. Whole seconds cannot order the
     * rows, and neither can ids that messages bring along.
     */
    public function withStoredAt(): string
    {
        return match ($this->dialect()) {
            'postgresql' => "CAST('{\"storedAt\":'
                || CAST(extract(epoch FROM statement_timestamp()) * 1000000 AS bigint)
                || ',' || substr(?, 2) AS json)",
            'mysql' => "CONCAT('{\"storedAt\":',
                TIMESTAMPDIFF(MICROSECOND, '1970-01-01', UTC_TIMESTAMP(6)), ',', SUBSTRING(?, 2))",
            'sqlite' => '?',
        };
    }

    /** Selects a key of the payload as text; empty if it is missing. */
    public function payloadText(string $key): string
    {
        return match ($this->dialect()) {
            'postgresql' => "COALESCE(CAST(payload AS json) ->> '$key', '')",
            'mysql' => "COALESCE(JSON_UNQUOTE(JSON_EXTRACT(payload, '$.$key')), '')",
            'sqlite' => "COALESCE(json_extract(payload, '$.$key'), '')",
        };
    }

    /** MySQL and MariaDB each run only their own comment, and only from that version on. MySQL 5.7 waits instead. */
    public function skipLocked(): string
    {
        return match ($this->dialect()) {
            'postgresql' => 'FOR UPDATE SKIP LOCKED',
            'mysql' => 'FOR UPDATE /*!80001 SKIP LOCKED */ /*M!100600 SKIP LOCKED */',
            'sqlite' => '',
        };
    }

    /** Whether the server is MySQL 5.7, which has neither SKIP LOCKED nor window functions. */
    public function isOldMysql(): bool
    {
        return $this->isOldMysql ??=
            $this->isMysql() &&
            str_starts_with((string) $this->entityManager->getConnection()->fetchOne('SELECT VERSION()'), '5.7.');
    }

    /** Escapes what is not ASCII for MySQL, where the character set of a table or a connection may lack it. */
    public function escape(string $text): string
    {
        return $this->isMysql()
            ? preg_replace_callback(
                '/[^\x00-\x7F]+/',
                static fn(array $match): string => trim(json_encode($match[0], \JSON_INVALID_UTF8_SUBSTITUTE), '"'),
                $text,
            )
            : $text;
    }

    /** Selects a JSON column as UTF-8, whatever the character set of the connection. */
    public function json(string $column): string
    {
        return $this->isMysql() ? "CAST(CAST($column AS CHAR CHARACTER SET utf8mb4) AS BINARY)" : $column;
    }

    private function findHint(string $table): string
    {
        $indexes = [];
        foreach (
            $this->entityManager->getConnection()->fetchAllAssociative("SHOW INDEX FROM {$this->table($table)}")
            as $row
        ) {
            $row = array_change_key_case($row);
            // A hint that names a hidden index is an error.
            if ('YES' === ($row['ignored'] ?? '') || 'NO' === ($row['visible'] ?? '')) {
                continue;
            }
            [, , $index, $position, $column] = array_values($row);
            $indexes[$index][$position] = $column;
        }
        foreach ($indexes as $index => $columns) {
            if ('status' === $columns[1] && 'occurred_at' === ($columns[2] ?? null)) {
                return ' FORCE INDEX (`' . str_replace('`', '``', (string) $index) . '`)';
            }
        }

        return '';
    }

    private function dialect(): string
    {
        if (null === $this->dialect) {
            // The names of the platform classes changed in DBAL 3 and 4.
            $platform = $this->entityManager->getConnection()->getDatabasePlatform();
            $names = strtolower(implode(' ', [$platform::class, ...array_values(class_parents($platform))]));
            $this->dialect =
                1 === preg_match('/postgresql|mysql|sqlite/', $names, $match)
                    ? $match[0]
                    : throw new \LogicException(
                        sprintf(
                            'The outbox runs on PostgreSQL, MySQL, MariaDB and SQLite, not on "%s".',
                            $platform::class,
                        ),
                    );
        }

        return $this->dialect;
    }
}
