<?php

declare(strict_types=1);

namespace Outboxify\Bundle\Storage;

/** Tells which entity a message is about. The relay keeps the messages of one aggregate in order. */
final class Aggregates
{
    public function __construct(private WrittenEntities $entities) {}

    /** @return array{string, string}|null `aggregate_type` and `aggregate_id` */
    public function find(object $message): ?array
    {
        try {
            return $this->findBest($message);
        } catch (\Throwable) {
            // The aggregate only describes the row, which must be stored anyway.
            return null;
        }
    }

    /** @return array{string, string}|null */
    private function findBest(object $message): ?array
    {
        $values = self::valuesOf($message);
        $title = self::shortName($message::class);
        [$ranked, $namespaces] = [[], []];
        foreach ($this->entities->find($values) as [$class, $id, $state, $property]) {
            $type = self::shortName($class);
            $namespaces[substr($class, 0, -\strlen($type))] = true;
            // Tables count from 1, so a number only identifies an entity under a name that fits.
            if (null === $property || !is_numeric($values[$property]) || self::refersTo($property, $type)) {
                $ranked[] = self::rank($title, $type, $id, $state, $property);
            }
        }
        // An entity that was not loaded, or that SQL has changed.
        foreach ($values as $property => $id) {
            if (
                'eventId' !== $property &&
                1 === preg_match('/^(\w{1,200}?)(?:Id|_id|Uuid)$/D', (string) $property, $match)
            ) {
                $type = ucfirst($match[1]);
                $isEntity =
                    [] !==
                    array_filter(
                        array_keys($namespaces),
                        static fn(string $namespace): bool => class_exists($namespace . $type),
                    );
                $ranked[] = self::rank($title, $type, $id, $isEntity ? -1 : null, $property);
            }
        }
        usort($ranked, static fn(array $one, array $other): int => $other[0] <=> $one[0]);
        [[$rank], $type, $id] = $ranked[0] ?? [[0], '', ''];

        return 0 === $rank ? null : [lcfirst($type), 1 === preg_match('/^[ -~]{1,255}$/D', $id) ? $id : sha1($id)];
    }

    /**
     * The message picks among the written entities. A row that was only inserted may be a log entry, so it counts
     * least.
     *
     * @param int|null    $state    see WrittenEntities; -1 for an entity that is not loaded, null if the type may be no
     *                              entity
     * @param string|null $property where the message has the id
     */
    private static function rank(string $title, string $type, string $id, ?int $state, ?string $property): array
    {
        $isNamed = 1 === preg_match('/' . preg_quote($type, '/') . '(?![a-z])/', $title, $match, \PREG_OFFSET_CAPTURE);
        [$isCarried, $isWritten] = [null !== $property, $state > WrittenEntities::LOADED];
        $rank = match (true) {
            'aggregateId' === $property => 10,
            null === $state => 1,
            $isCarried && $isNamed && $isWritten => 9,
            ($isCarried || $isNamed) && WrittenEntities::CHANGED === $state => 8,
            $isCarried && $isNamed => 7,
            $isCarried && $isWritten => 6,
            $isNamed && $isWritten => 5,
            WrittenEntities::CHANGED === $state => 4,
            $isCarried => 3,
            default => $isWritten ? 2 : 0,
        };

        // `OrderLineAdded` with both ids is about the line, whether or not the order is written too.
        return [[$rank, $isNamed, -($match[0][1] ?? 0), $isNamed ? \strlen($type) : 0, $state ?? -2], $type, $id];
    }

    private static function refersTo(string $property, string $type): bool
    {
        $stem = preg_replace('/^(?:aggregate|entity)|_|(?:id|number|no|code)$/i', '', $property);

        return false !== stripos($stem, $type) || str_ends_with(strtolower($type), strtolower($stem));
    }

    /** @return array<string, string> the properties that may be ids, also one object or array down */
    private static function valuesOf(object|array $holder, string $prefix = ''): array
    {
        $values = [];
        $properties = \is_array($holder) ? $holder : get_mangled_object_vars($holder);
        foreach ($properties as $key => $value) {
            $name = substr((string) strrchr("\0$key", "\0"), 1);
            $name = match (true) {
                '' === $prefix => $name,
                'id' === $name && !str_ends_with($prefix, 'Id') => $prefix . 'Id',
                default => 1 === \count($properties) && \is_object($holder) ? $prefix : $name,
            };
            // The __toString() of anything but an id may load an entity, or throw.
            $text =
                !\is_object($value) || 1 === preg_match('/(?:Id|U[ul]id\w*)$/D', $value::class)
                    ? WrittenEntities::toText($value)
                    : null;
            if (\is_int($key) || '' === $name) {
                continue;
            }
            if (null !== $text && '' !== $text) {
                $values[$name] = $text;
            } elseif ('' === $prefix && (\is_object($value) || \is_array($value))) {
                $values += self::valuesOf($value, $name);
            }
        }

        return $values;
    }

    private static function shortName(string $class): string
    {
        return substr((string) strrchr("\\$class", '\\'), 1);
    }
}
