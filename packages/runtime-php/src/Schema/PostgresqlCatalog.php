<?php

declare(strict_types=1);

namespace Outboxify\Bundle\Schema;

use Doctrine\DBAL\Connection;
use Symfony\Component\DependencyInjection\Attribute\Exclude;

/** Reads a table from PostgreSQL's catalogs, which needs no privilege on the table. */
#[Exclude]
final class PostgresqlCatalog
{
    /** The keys are the parameters of Table. */
    private const TABLE = "SELECT json_build_object(
            'schema', n.nspname,
            'name', c.relname,
            'isOrdinary', c.relkind IN ('r', 'p') AND c.relpersistence <> 't',
            'isPartitioned', c.relkind = 'p',
            'columns', ARRAY(SELECT attname FROM pg_attribute WHERE attrelid = c.oid AND NOT attisdropped),
            'takenNames', ARRAY(SELECT relname FROM pg_class WHERE relnamespace = n.oid AND relname LIKE 'idx%'))
        FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace
        WHERE c.oid = to_regclass(?)";

    /** The keys are the parameters of Index. The bits of indoption are 1 for DESC and 2 for NULLS FIRST. */
    private const INDEXES = "SELECT json_build_object(
            'name', c.relname,
            'keys', ARRAY(
                SELECT json_build_object(
                    'column', a.attname,
                    'hasOtherCollation', i.indcollation[k] IS DISTINCT FROM a.attcollation,
                    'hasOtherNullOrder', i.indoption[k] IN (1, 2))
                FROM generate_series(0, i.indnkeyatts - 1) AS k
                LEFT JOIN pg_attribute a ON a.attrelid = i.indrelid AND a.attnum = i.indkey[k] ORDER BY k),
            'method', am.amname,
            'state', CASE
                WHEN NOT i.indislive THEN 'being dropped'
                WHEN i.indisvalid AND i.indisready AND NOT EXISTS (
                    SELECT FROM pg_inherits JOIN pg_index child ON child.indexrelid = inhrelid
                    WHERE inhparent = c.oid AND NOT child.indisvalid) THEN 'valid'
                ELSE 'invalid' END,
            'isUnique', i.indisunique,
            'isConstraint', EXISTS (SELECT FROM pg_constraint WHERE conindid = c.oid AND contype IN ('p', 'u', 'x')),
            'predicate', pg_get_expr(i.indpred, i.indrelid))
        FROM pg_index i JOIN pg_class c ON c.oid = i.indexrelid JOIN pg_am am ON am.oid = c.relam
        WHERE i.indrelid = to_regclass(?) ORDER BY c.relname";

    /** Resolves the name as the relay does, by the connection's search_path. */
    public static function readTable(Connection $connection, string $quotedName): ?Table
    {
        $read = static fn(string $sql): array => array_map(
            static fn(string $json): array => json_decode($json, true, 512, \JSON_THROW_ON_ERROR),
            $connection->fetchFirstColumn($sql, [$quotedName]),
        );
        $table = $read(self::TABLE)[0] ?? null;
        if (null === $table) {
            return null;
        }
        $table['indexes'] = array_map(static fn(array $index): Index => new Index(...$index), $read(self::INDEXES));

        return new Table(...$table);
    }
}
