<?php

declare(strict_types=1);

namespace App\Outbox\Runtime\Doctrine;

/** @internal tells from its text what a statement would do to a held transaction */
final class StatementKind
{
    public const READ = 'read';
    public const WRITE = 'write';

    /** It begins a transaction past DBAL, or asks for one whose commit is likely to fail. */
    public const CONTROL = 'control';

    /** It takes a lock, changes a setting or the schema, or is unknown. */
    public const OTHER = 'other';

    private const LOCKS_OR_SETS =
        '/\bFOR\s+(?:NO\s+KEY\s+|KEY\s+)?(?:UPDATE|SHARE)\b|\bLOCK\s+IN\s+SHARE\b' .
        '|\b(?:pg_\w*advisory\w*|(?:GET|RELEASE)_\w*LOCKS?|set_config|(?:pg_)?sleep)\s*\(/i';

    public static function of(string $sql): string
    {
        $sql = preg_replace('~^(?:[\s(]+|/\*.*?\*/|--[^\n]*)+~s', '', $sql) ?? $sql;
        $has = static fn(string $pattern): bool => 1 === preg_match($pattern, $sql);

        return match (true) {
            $has('/^(?:INSERT|UPDATE|DELETE|REPLACE|MERGE)\b/i') => self::WRITE,
            $has('/^(?:BEGIN|START|COMMIT|LOCK\s+TABLES|SET\b.*\b(?:SERIALIZABLE|autocommit))\b/is') => self::CONTROL,
            $has('/^WITH\b.*[()]\s*(?:INSERT|UPDATE|DELETE|MERGE)\s/is') => self::WRITE,
            $has('/^(?:SELECT|WITH)\b/i') && !$has(self::LOCKS_OR_SETS) => self::READ,
            // Doctrine's own, in a nested transaction.
            $has('/^(?:SAVEPOINT|RELEASE|ROLLBACK\s+TO)\b/i') => self::READ,
            default => self::OTHER,
        };
    }
}
