<?php

declare(strict_types=1);

namespace Outboxify\Bundle\Payload;

/** Reverses Encoder. Check classesIn() against the whitelist before decoding a row. */
final class Decoder
{
    /** @return list<string> every class that decode() would instantiate */
    public static function classesIn(mixed $data): array
    {
        if (!\is_array($data)) {
            return [];
        }
        if (isset($data['@serialized'])) {
            return self::serializedClasses(self::bytes($data['@serialized']));
        }
        $own = isset($data['@class']) ? [$data['@class']] : [];

        return array_values(
            array_unique(array_merge($own, ...array_map([self::class, 'classesIn'], array_values($data)))),
        );
    }

    public static function decode(mixed $data): mixed
    {
        return match (true) {
            !\is_array($data) => $data,
            isset($data['@serialized']) => self::unserialize(self::bytes($data['@serialized'])),
            isset($data['@class']) => self::object($data['@class'], $data),
            isset($data['@base64']) => self::bytes($data['@base64']),
            isset($data['@float']) => ['INF' => \INF, '-INF' => -\INF, 'NAN' => \NAN][$data['@float']] ??
                (float) $data['@float'],
            isset($data['@pairs']) => array_column(self::decode($data['@pairs']), 1, 0),
            default => self::entries($data),
        };
    }

    private static function bytes(string $base64): string
    {
        $bytes = base64_decode($base64, true);

        return false === $bytes ? throw new \UnexpectedValueException('The payload has invalid base64.') : $bytes;
    }

    private static function entries(array $data): array
    {
        $keys = $data['@order'] ?? array_keys($data);
        if (!isset($data['@order']) && $keys !== array_keys($keys)) {
            sort($keys, \SORT_STRING);
        }

        return array_combine($keys, array_map(static fn(int|string $key): mixed => self::decode($data[$key]), $keys));
    }

    private static function object(string $class, array $data): object
    {
        if (isset($data['@case']) && is_a($class, \UnitEnum::class, true)) {
            return \constant($class . '::' . $data['@case']);
        }
        if (isset($data['@date']) && is_a($class, \DateTimeInterface::class, true)) {
            return (new $class($data['@date']))->setTimezone(new \DateTimeZone($data['@zone']));
        }
        if (isset($data['@uid']) && is_a($class, \Symfony\Component\Uid\AbstractUid::class, true)) {
            return $class::fromString($data['@uid']);
        }
        unset($data['@class']);

        return self::hydrate(new \ReflectionClass($class), $data);
    }

    /** Sets the properties without the constructor, as unserialize() does. */
    private static function hydrate(\ReflectionClass $class, array $data): object
    {
        $object = $class->newInstanceWithoutConstructor();
        for ($owner = $class; $owner; $owner = $owner->getParentClass()) {
            foreach ($owner->getProperties() as $property) {
                $name = $property->name;
                if ($property->class === $owner->name && !$property->isStatic() && \array_key_exists($name, $data)) {
                    $value = self::decode($data[$name]);
                    // Only the class that declares a readonly property may set it.
                    \Closure::bind(
                        static function () use ($object, $name, $value): void {
                            $object->$name = $value;
                        },
                        null,
                        $owner->name,
                    )();
                    unset($data[$name]);
                }
            }
        }
        if ([] !== $data) {
            throw new \UnexpectedValueException(
                sprintf(
                    '"%s" has no property "%s". Has the class changed since the message was stored?',
                    $class->name,
                    array_key_first($data),
                ),
            );
        }

        return $object;
    }

    private static function unserialize(string $serialized): object
    {
        $object = @unserialize($serialized, ['allowed_classes' => self::serializedClasses($serialized)]);

        return \is_object($object)
            ? $object
            : throw new \UnexpectedValueException('The payload has an invalid serialized object.');
    }

    /** @return list<string> */
    private static function serializedClasses(string $serialized): array
    {
        $classes = [];
        // Strings are skipped by their length, so that text which looks like an object is not taken for one.
        for (
            $at = 0;
            $at < \strlen($serialized) &&
            1 === preg_match('/([sOC]):(\d{1,10}):"/', $serialized, $match, \PREG_OFFSET_CAPTURE, $at);

        ) {
            $start = $match[0][1] + \strlen($match[0][0]);
            $at = $start + (int) $match[2][0];
            if ('s' !== $match[1][0]) {
                $classes[] = substr($serialized, $start, $at - $start);
            }
        }

        return array_values(array_unique($classes));
    }
}
