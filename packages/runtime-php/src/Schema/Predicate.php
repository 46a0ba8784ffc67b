<?php

declare(strict_types=1);

namespace Outboxify\Bundle\Schema;

use Symfony\Component\DependencyInjection\Attribute\Exclude;

/** Reads the condition of a partial index as pg_get_expr() prints it: terms in parentheses, literals with a type. */
#[Exclude]
final class Predicate
{
    private const TYPE = '(?:::[\w ".]+(?:\(\d+\))?(?:\[\])?)?';

    private const PLACEHOLDERS = [
        '%type' => self::TYPE,
        '%status' => '\(?status\)?' . self::TYPE,
        '%pending' => "'pending\s*'" . self::TYPE,
        '%text' => "'[^']*'" . self::TYPE,
    ];

    private const ONLY_PENDING = [
        '%status = %pending',
        '%pending = %status',
        "%status = ANY \((?:\(?ARRAY\[\(?%pending\)?%type\]\)?|'\{pending\}')%type\)",
    ];

    private const ALL_PENDING = [
        ...self::ONLY_PENDING,
        "%status = ANY \((?:\(?ARRAY\[(?:[^\]]*, )?\(?%pending|'\{(?:[^}]*,)?pending[,}]).*",
        '%status <> (?!%pending)%text',
        'NOT \(%status = (?!%pending)%text\)',
        "%status <> ALL \((?!.*'\{?(?:[^'}]*,)?pending\s*[,}']).*\)",
        // The relay compares each of these columns, and a comparison with NULL is never true.
        '(?:status|occurred_at|available_at) IS NOT NULL',
    ];

    public static function isPendingOnly(string $predicate): bool
    {
        return [] !== preg_grep(self::toPattern(...self::ONLY_PENDING), self::split($predicate, 'AND'));
    }

    /** Whether PostgreSQL derives it from the relay's query. An unknown term does not count as implied. */
    public static function isImplied(string $predicate): bool
    {
        foreach (self::split($predicate, 'AND') as $term) {
            if (!self::isTermImplied($term)) {
                return false;
            }
        }

        return true;
    }

    private static function isTermImplied(string $term): bool
    {
        $choices = self::split($term, 'OR');
        if (\count($choices) > 1) {
            return [] !== array_filter($choices, [self::class, 'isImplied']);
        }
        // Plain letters have the same order in every collation.
        if (1 === preg_match(self::toPattern("%status ([<>]=?) '([a-z]*)'%type"), $term, $match)) {
            [, $operator, $bound] = $match;

            return str_contains($operator, [-1 => '<', 0 => '=', 1 => '>']['pending' <=> $bound]);
        }

        return 1 === preg_match(self::toPattern(...self::ALL_PENDING), $term);
    }

    private static function toPattern(string ...$forms): string
    {
        return '/^(?:' . strtr(implode('|', $forms), self::PLACEHOLDERS) . ')$/';
    }

    /** @return list<string> the operands of the outermost AND or OR, without their parentheses */
    private static function split(string $expression, string $operator): array
    {
        $group = "(\((?:'[^']*'|[^'()]++|(?1))*+\))";
        $unwrap = static fn(string $text): string => 1 === preg_match("/^$group$/", $text)
            ? substr($text, 1, -1)
            : $text;

        return array_map($unwrap, preg_split("/(?:$group|'[^']*')(*SKIP)(*FAIL)| $operator /", $unwrap($expression)));
    }
}
