<?php

declare(strict_types=1);

namespace Outboxify\Bundle\Doctrine;

/** @internal tells from its text what a statement would do to a held transaction */
final class StatementKind
{
    public const READ = 'read';
    public const WRITE = 'write';

    /** It begins a transaction past DBAL, or asks for one whose commit is likely to fail. */
    public const CONTROL = 'control';

    /** It takes a lock, changes a setting or the schema, calls a function that may write, or is unknown. */
    public const OTHER = 'other';

    private const LOCKS = '/\bFOR\s+(?:NO\s+KEY\s+|KEY\s+)?(?:UPDATE|SHARE)\b|\bLOCK\s+IN\s+SHARE\b|\bINTO\b/i';
    private const TELLS_TIME = '/\b(?:now\s*\(|(?:CURRENT_|LOCAL)TIME(?:STAMP)?\b)/i';

    /** Matches a name before a parenthesis, except keywords, types, and built-in functions that only compute. */
    private const UNKNOWN_FUNCTION =
        '/(?<![\w$])(?!(?:select|from|join|lateral|on|using|where|having|by|and|or|not|in|exists|any|all|some|as' .
        '|materialized|union|except|intersect|distinct|case|when|then|else|between|i?like|over|filter|group|values' .
        '|row|array|limit|offset|index|match|against|cast|convert|(?:var)?char|decimal|numeric|count|sum|min|max|avg' .
        '|bool_\w+|\w+_agg|group_concat|row_number|(?:dense_)?rank|coalesce|nullif|if(?:null)?|greatest|least|abs' .
        '|round|floor|ceil|mod|lower|upper|[lr]?trim|(?:char_)?length|concat(?:_ws)?|substr(?:ing)?|replace' .
        '|left|right|position|locate|md5|(?:un)?hex|extract|date(?:_(?:trunc|part|add|sub|format))?|year|month|day' .
        '|unnest|to_(?:char|date|jsonb?|tsvector|tsquery)|jsonb?_\w+|(?:next|curr|last)val|last_insert_id' .
        '|pg_backend_pid|connection_id|now|current_\w+)\s*\()\w+["`]?\s*\(/i';

    public static function of(string $sql, bool $isPostgresql): string
    {
        $sql = preg_replace('~^(?:[\s(]+|/\*.*?\*/|--[^\n]*)+~s', '', $sql) ?? $sql;
        $has = static fn(string $pattern): bool => 1 === preg_match($pattern, $sql);

        return match (true) {
            $has('/^(?:INSERT|UPDATE|DELETE|REPLACE|MERGE)\b/i') => self::WRITE,
            $has('/^(?:BEGIN|START|COMMIT|LOCK\s+TABLES|SET\b.*\b(?:SERIALIZABLE|autocommit))\b/is') => self::CONTROL,
            $has('/^WITH\b.*[()]\s*(?:INSERT|UPDATE|DELETE|MERGE)\s/is') => self::WRITE,
            // In a transaction, PostgreSQL's clock would show the time of the held write.
            $isPostgresql && $has(self::TELLS_TIME) => self::OTHER,
            $has('/^(?:SELECT|WITH)\b/i') && !$has(self::LOCKS) && !$has(self::UNKNOWN_FUNCTION) => self::READ,
            // Doctrine's own, in a nested transaction.
            $has('/^(?:SAVEPOINT|RELEASE|ROLLBACK\s+TO)\b/i') => self::READ,
            default => self::OTHER,
        };
    }
}
