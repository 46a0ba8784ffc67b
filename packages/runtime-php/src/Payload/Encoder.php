<?php

declare(strict_types=1);

namespace Outboxify\Bundle\Payload;

use Symfony\Component\Uid\AbstractUid;

/**
 * Turns an object into JSON data that a person can read and that survives a JSON column, which may reorder keys,
 * reformat numbers and refuse NUL. Keys that start with `@` say what JSON cannot.
 */
final class Encoder
{
    /** How many times its own size a message takes while it is encoded and checked. */
    private const COPIES = 9;

    /** @return array<string, mixed> */
    public static function encode(object $object): array
    {
        $serialized = serialize($object);
        self::assertFitsInMemory(\strlen($serialized));
        $data = self::value($object, new \SplObjectStorage());

        // PHP's own format keeps what the readable one cannot, such as cycles. `@preview` is only for people.
        return self::survives($data, $serialized)
            ? $data
            : ['@serialized' => base64_encode($serialized), '@preview' => $data];
    }

    public static function toJson(array $data): string
    {
        return json_encode(
            $data,
            \JSON_THROW_ON_ERROR | \JSON_UNESCAPED_UNICODE | \JSON_UNESCAPED_SLASHES | \JSON_PRESERVE_ZERO_FRACTION,
        );
    }

    /** Running out of memory cannot be caught, so it would also prevent the direct send. */
    private static function assertFitsInMemory(int $length): void
    {
        if ($length > 1 << 20 && memory_get_usage() + self::COPIES * $length > MemoryLimit::read()) {
            $setting = \ini_get('memory_limit');

            throw new \LengthException("It has $length bytes, which is too large for PHP's memory_limit of $setting.");
        }
    }

    private static function survives(array $data, string $serialized): bool
    {
        try {
            return serialize(Decoder::decode(json_decode(self::toJson($data), true, 512, \JSON_THROW_ON_ERROR))) ===
                $serialized;
        } catch (\Throwable) {
            return false;
        }
    }

    private static function value(mixed $value, \SplObjectStorage $seen, int $depth = 0): mixed
    {
        return match (true) {
            // MariaDB refuses JSON that is nested more than 31 levels deep.
            $depth > 20 => '…',
            \is_string($value) => self::isText($value) ? $value : ['@base64' => base64_encode($value)],
            \is_float($value) => self::float($value),
            \is_array($value) => self::entries($value, $seen, $depth),
            \is_object($value) => self::object($value, $seen, $depth),
            default => \is_scalar($value) ? $value : null,
        };
    }

    private static function isText(string $text): bool
    {
        return 1 === preg_match('//u', $text) && !str_contains($text, "\0");
    }

    private static function float(float $number): float|array
    {
        $text = var_export($number, true);

        return '-0.0' !== $text && 1 === preg_match('/^-?[\d.]{3,15}$/', $text) ? $number : ['@float' => $text];
    }

    private static function entries(array $array, \SplObjectStorage $seen, int $depth): array
    {
        $entries = array_map(static fn(mixed $item): mixed => self::value($item, $seen, $depth + 1), $array);
        $keys = array_keys($array);
        if ($keys === array_keys($keys)) {
            return $entries;
        }
        foreach ($keys as $key) {
            if (!self::isKey((string) $key)) {
                return [
                    '@pairs' => array_map(
                        static fn(int|string $key): array => [self::value($key, $seen), $entries[$key]],
                        $keys,
                    ),
                ];
            }
        }
        $sorted = $keys;
        sort($sorted, \SORT_STRING);

        return $sorted === $keys ? $entries : $entries + ['@order' => $keys];
    }

    private static function isKey(string $key): bool
    {
        return self::isText($key) && !str_starts_with($key, '@');
    }

    private static function object(object $object, \SplObjectStorage $seen, int $depth): array|string
    {
        $class = ['@class' => $object::class];

        return match (true) {
            $object instanceof \UnitEnum => $class + ['@case' => $object->name],
            $object instanceof \DateTimeInterface => $class + [
                '@date' => $object->format('Y-m-d\TH:i:s.uP'),
                '@zone' => $object->getTimezone()->getName(),
            ],
            $object instanceof AbstractUid => $class + ['@uid' => (string) $object],
            $object instanceof \Ramsey\Uuid\UuidInterface => [
                '@serialized' => base64_encode(serialize($object)),
                '@preview' => $object->toString(),
            ],
            isset($seen[$object]) => '(the same ' . $object::class . ')',
            self::isPlain($object) => $class + self::properties($object, $seen, $depth),
            default => [
                '@serialized' => base64_encode(serialize($object)),
                '@preview' => $class + self::properties($object, $seen, $depth),
            ],
        };
    }

    /** Whether its properties are all there is to an object. */
    private static function isPlain(object $object): bool
    {
        if (
            $object instanceof \Serializable ||
            array_filter(
                ['__serialize', '__unserialize', '__sleep', '__wakeup'],
                static fn(string $hook): bool => method_exists($object, $hook),
            )
        ) {
            return false;
        }
        for ($class = new \ReflectionClass($object); $class; $class = $class->getParentClass()) {
            if ($class->isInternal()) {
                return false;
            }
        }

        return true;
    }

    private static function properties(object $object, \SplObjectStorage $seen, int $depth): array
    {
        $seen[$object] = true;
        $all = get_mangled_object_vars($object);
        $properties = [];
        foreach (self::keptNames($object, $all) as $name => $mangled) {
            $properties[$name] = self::value($all[$mangled], $seen, $depth + 1);
        }

        return $properties;
    }

    /** Leaves out what an object keeps from serialize(), such as a secret or an entity manager. */
    private static function keptNames(object $object, array $all): array
    {
        if (method_exists($object, '__serialize') || $object instanceof \Serializable) {
            return [];
        }
        $kept = method_exists($object, '__sleep') ? $object->__sleep() : null;
        $names = [];
        foreach (array_keys($all) as $mangled) {
            $name = substr(strrchr("\0" . $mangled, "\0"), 1);
            if (self::isKey($name) && (null === $kept || array_intersect([$name, $mangled], $kept))) {
                $names[$name] = $mangled;
            }
        }

        return $names;
    }
}
