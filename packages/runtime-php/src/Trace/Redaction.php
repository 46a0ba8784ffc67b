<?php

declare(strict_types=1);

namespace Outboxify\Bundle\Trace;

/** @internal describes statements, messages and errors without their values */
final class Redaction
{
    private const MAX_DEPTH = 4;

    private const MYSQL_TEXT = <<<'REGEX'
    `[^`]*+`(*SKIP)(*FAIL) | '(?:[^'\\]++|\\.|'')*+'? | "(?:[^"\\]++|\\.|"")*+"? | (?<comment>(?:\#|--\s)[^\n]*+)
    REGEX;

    private const STANDARD_TEXT = <<<'REGEX'
    "[^"]*+"(*SKIP)(*FAIL) | \bE'(?:[^'\\]++|\\.|'')*+'? | '(?:[^']++|'')*+'?
    | (?<tag>\$(?:[a-z_]\w*)?\$).*?(?:\k<tag>|\z) | (?<comment>--[^\n]*+)
    REGEX;

    public static function statement(string $sql, bool $isMysql): string
    {
        $text = preg_replace_callback(
            '~' . ($isMysql ? self::MYSQL_TEXT : self::STANDARD_TEXT) . ' | (?<comment>/\*.*?(?:\*/|\z))~isxJ',
            static fn(array $match): string => '' === ($match['comment'] ?? '') ? '?' : ' ',
            $sql,
        );
        $replacements = [
            // Numbers and booleans, and ids inside names, such as that of a tenant's schema.
            '/[\da-f]{8}(?:[-_]?[\da-f]{4}){3}[-_]?[\da-f]{12}|(?:-|\$|\b)\d[\w.]*|\d{4,}|\b(?:true|false)\b/i' => '?',
            '/\s+/' => ' ',
            // The length of a list is a value too.
            '/\?(?: ?, ?\?)++/' => '?',
            '/\(\?\)(?: ?, ?\(\?\))++/' => '(?)',
        ];

        return trim(preg_replace(array_keys($replacements), $replacements, $text ?? '?') ?? '?');
    }

    /** Only declared properties are named, since the keys of an array may be data. */
    public static function shape(mixed $value, int $depth = 0): string
    {
        if ($depth >= self::MAX_DEPTH || !(\is_array($value) || \is_object($value))) {
            return get_debug_type($value);
        }
        [$named, $others] = [[], []];
        foreach (\is_array($value) ? $value : get_mangled_object_vars($value) as $key => $item) {
            $name = substr((string) strrchr("\0$key", "\0"), 1);
            if (\is_array($value) || ($name === (string) $key && !property_exists($value::class, $name))) {
                $others[self::shape($item, $depth + 1)] = true;
            } elseif ('eventId' !== $name) {
                $named[] = "$name: " . self::shape($item, $depth + 1);
            }
        }
        ksort($others);
        $items = implode(' | ', array_keys($others));

        return \is_array($value)
            ? "[$items]"
            : '{' . implode(', ', '' === $items ? $named : [...$named, "*: $items"]) . '}';
    }

    public static function error(\Throwable $error): string
    {
        return trim(get_debug_type($error) . ' ' . ($error->getCode() ?: ''));
    }
}
