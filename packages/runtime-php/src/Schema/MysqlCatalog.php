<?php

declare(strict_types=1);

namespace Outboxify\Bundle\Schema;

use Doctrine\DBAL\Connection;
use Symfony\Component\DependencyInjection\Attribute\Exclude;

/** Reads a table from the information_schema of MySQL or MariaDB, which needs SELECT on the table. */
#[Exclude]
final class MysqlCatalog
{
    /** @param string $name `table` or `database.table` */
    public static function readTable(Connection $connection, string $name): ?Table
    {
        $parts = str_contains($name, '.')
            ? explode('.', $name, 2)
            : [$connection->fetchOne('SELECT DATABASE()'), $name];
        // The columns of these views differ between servers and versions.
        $read = static fn(string $view, string $order): array => array_map(
            'array_change_key_case',
            $connection->fetchAllAssociative(
                "SELECT * FROM information_schema.$view WHERE table_schema = ? AND table_name = ? ORDER BY $order",
                $parts,
            ),
        );
        $table = $read('tables', 'table_name')[0] ?? null;
        if (null === $table) {
            return null;
        }
        $indexes = [];
        foreach ($read('statistics', 'index_name, seq_in_index') as $row) {
            $index = $indexes[$row['index_name']] ??= self::toIndex($row);
            $index->keys[] = ['column' => null === $row['column_name'] ? null : strtolower($row['column_name'])];
        }

        return new Table(
            schema: $table['table_schema'],
            name: $table['table_name'],
            isOrdinary: 1 !== preg_match('/VIEW|SEQUENCE|TEMPORARY/i', $table['table_type']),
            columns: array_map('strtolower', array_column($read('columns', 'ordinal_position'), 'column_name')),
            indexes: array_values($indexes),
        );
    }

    private static function toIndex(array $row): Index
    {
        $state = match (true) {
            'NO' === ($row['is_visible'] ?? null) => 'invisible',
            'YES' === ($row['ignored'] ?? null) => 'ignored',
            default => 'valid',
        };

        return new Index(
            $row['index_name'],
            [],
            strtolower($row['index_type']),
            $state,
            0 === (int) $row['non_unique'],
        );
    }
}
