<?php

declare(strict_types=1);

namespace Outboxify\Bundle\Integration;

/** Lets a mapping copy a message as unserialize() does: a constructor might give the copy a new time or id. */
final class Properties
{
    public static function get(?object $object, string $name): mixed
    {
        return null === $object
            ? null
            : \Closure::bind(static fn(): mixed => $object->$name, null, self::ownerOf($object::class, $name))();
    }

    /**
     * @template T of object
     *
     * @param class-string<T>      $class
     * @param array<string, mixed> $values
     *
     * @return T
     */
    public static function create(string $class, array $values): object
    {
        $object = (new \ReflectionClass($class))->newInstanceWithoutConstructor();
        foreach ($values as $name => $value) {
            \Closure::bind(static fn(): mixed => ($object->$name = $value), null, self::ownerOf($class, $name))();
        }

        return $object;
    }

    private static function ownerOf(string $class, string $name): string
    {
        foreach ([$class, ...array_values(class_parents($class))] as $owner) {
            if (property_exists($owner, $name)) {
                return (new \ReflectionProperty($owner, $name))->class;
            }
        }

        throw new \LogicException(sprintf('"%s" has no property "%s". Adapt its mapping.', $class, $name));
    }
}
