<?php

declare(strict_types=1);

namespace Outboxify\Bundle\Messenger;

/** @internal */
final class ContentHash
{
    /** Covers the class and the content. A UUID is the same in upper and lower case. */
    public static function of(object $message): string
    {
        $content = self::describe($message, 4);
        $uuid = '/s:36:"[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}"/i';
        $lower = static fn(array $match): string => strtolower($match[0]);

        return hash('sha256', preg_replace_callback($uuid, $lower, $content) ?? $content);
    }

    /** Returns a UUID that depends only on the arguments. It keeps the time and version of $id, and sorts beside it. */
    public static function deriveId(string $id, string $name): string
    {
        $hash = hash('sha256', "$id $name");

        return sprintf(
            '%s%s-8%s-%s',
            substr($id, 0, 15),
            substr($hash, 0, 3),
            substr($hash, 3, 3),
            substr($hash, 6, 12),
        );
    }

    private static function describe(mixed $value, int $depth): string
    {
        try {
            return serialize($value);
        } catch (\Throwable) {
            // A message that stays in its process may hold a closure or a connection.
            $parts = \is_object($value) ? get_mangled_object_vars($value) : $value;
            $describe = static fn(mixed $part): string => self::describe($part, $depth - 1);

            return serialize([get_debug_type($value), 0 === $depth ? [] : array_map($describe, $parts)]);
        }
    }
}
