<?php

declare(strict_types=1);

namespace Outboxify\Crash;

/** Turns messages, parameters and rows into plain JSON, without loading anything from the database. */
final class Values
{
    private const MAX_DEPTH = 6;

    public static function shorten(string $class): string
    {
        return basename(strtr(explode("\0", $class)[0], '\\', '/'));
    }

    /** @param list<object> $parents */
    public static function toPlain(mixed $value, int $depth = 0, array $parents = []): mixed
    {
        $next = static fn(mixed $each): mixed => self::toPlain($each, $depth + 1, $parents);

        return match (true) {
            \is_string($value) => self::toText($value),
            \is_scalar($value) => $value,
            $depth > self::MAX_DEPTH, \in_array($value, $parents, true) => null,
            \is_array($value) => array_map($next, $value),
            // Doctrine stores a Ulid in this form too.
            $value instanceof \Symfony\Component\Uid\AbstractUid => $value->toRfc4122(),
            $value instanceof \DateTimeInterface => $value->format(\DATE_ATOM),
            $value instanceof \BackedEnum => $value->value,
            $value instanceof \Doctrine\ORM\PersistentCollection => $next($value->unwrap()),
            \is_object($value) => self::findString($value) ?? self::toProperties($value, $depth, $parents),
            default => null,
        };
    }

    /** @param list<object> $parents */
    public static function toProperties(object $owner, int $depth = 0, array $parents = []): object
    {
        $properties = [];
        foreach (get_mangled_object_vars($owner) as $mangled => $value) {
            $name = preg_replace('/^.*\0/s', '', (string) $mangled);
            // The state of a proxy leads to the whole entity manager.
            if (!preg_match('/^(?:__|lazyObject)/', $name)) {
                $properties[$name] = self::toPlain($value, $depth + 1, [...$parents, $owner]);
            }
        }

        return (object) $properties;
    }

    /** Sixteen bytes that are no text are taken for a UUID. */
    private static function toText(string $value): string
    {
        $isUuid = 16 === \strlen($value) && 1 !== preg_match('/^[^\x00-\x08\x0e-\x1f]*$/u', $value);

        return $isUuid ? vsprintf('%s%s-%s-%s-%s-%s%s%s', str_split(bin2hex($value), 4)) : $value;
    }

    /** The string of an entity would hide its id, and `__toString` could load a relation. */
    private static function findString(object $value): ?string
    {
        $properties = get_mangled_object_vars($value);
        $isLazy =
            $value instanceof \Doctrine\Persistence\Proxy ||
            (\PHP_VERSION_ID >= 80400 && (new \ReflectionClass($value))->isUninitializedLazyObject($value));
        $mayBeEntity = $isLazy || array_filter($properties, 'is_object') || property_exists($value, 'id');
        $isValue = $value instanceof \Ramsey\Uuid\UuidInterface || ($value instanceof \Stringable && !$mayBeEntity);
        try {
            return $isValue ? (string) $value : null;
        } catch (\Throwable) {
            return null;
        }
    }
}
