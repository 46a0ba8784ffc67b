<?php

declare(strict_types=1);

namespace Outboxify\Bundle\Routing;

use Doctrine\Common\Collections\Collection;
use Doctrine\ORM\EntityManagerInterface;
use Symfony\Component\Mailer\Messenger\SendEmailMessage;
use Symfony\Component\Messenger\Stamp\StampInterface;
use Symfony\Component\Uid\AbstractUid;

/**
 * Extends the whitelist to the objects inside a message: stamps, plain values, and the types that an allowed class
 * declares for its properties or names in `@var`, `@param` and `@return`. The context of a mail's template
 * declares no types, so a mail may also hold entities, and objects that run no code of their own when they are rebuilt.
 */
final class NestedClasses
{
    private const ALWAYS = [
        StampInterface::class,
        \UnitEnum::class,
        \DateTimeInterface::class,
        \DateTimeZone::class,
        \DateInterval::class,
        AbstractUid::class,
    ];

    private const IN_MAILS = [Collection::class, \Ramsey\Uuid\UuidInterface::class];

    private const HOOKS = ['__destruct', '__wakeup', '__unserialize', 'unserialize', '__call', '__get', '__set'];

    /** @var array<string, list<string>> */
    private array $declared = [];

    public function __construct(private Whitelist $whitelist, private ?EntityManagerInterface $entityManager = null) {}

    /**
     * @param string[] $classes all that a row names
     *
     * @return string[] those that are not allowed
     */
    public function findForbidden(string $messageClass, array $classes): array
    {
        $types = [...self::ALWAYS, ...$this->declaredBy($messageClass)];
        $left = array_diff($classes, [$messageClass, \stdClass::class, \ArrayObject::class]);
        $isMail = is_a($messageClass, SendEmailMessage::class, true);
        do {
            $allowed = array_filter(
                $left,
                fn(string $class): bool => self::isAny($class, $types) ||
                    $this->whitelist->allows($class) ||
                    ($isMail && $this->fitsInMail($class)),
            );
            $types = array_merge($types, ...array_map([$this, 'declaredBy'], array_values($allowed)));
            $left = array_diff($left, $allowed);
        } while ([] !== $allowed);

        return array_values($left);
    }

    private function fitsInMail(string $class): bool
    {
        if (!class_exists($class)) {
            return false;
        }
        $hasHook = [] !== array_filter(self::HOOKS, static fn(string $hook): bool => method_exists($class, $hook));

        return !$hasHook || self::isAny($class, self::IN_MAILS) || $this->isEntity($class);
    }

    /** A proxy extends its entity. */
    private function isEntity(string $class): bool
    {
        $mapped = is_a($class, \Doctrine\Persistence\Proxy::class, true) ? get_parent_class($class) : $class;

        return false === $this->entityManager?->getMetadataFactory()->isTransient($mapped);
    }

    /** @param string[] $types */
    private static function isAny(string $class, array $types): bool
    {
        foreach ($types as $type) {
            if (is_a($class, $type, true)) {
                return true;
            }
        }

        return false;
    }

    /** @return list<string> */
    private function declaredBy(string $class): array
    {
        return $this->declared[$class] ??= array_values(
            array_filter(array_unique(self::typesOf(new \ReflectionClass($class))), [self::class, 'isSpecific']),
        );
    }

    /** PHP's own interfaces, such as Stringable, and its exceptions would allow almost anything. */
    private static function isSpecific(string $type): bool
    {
        if (interface_exists($type, false)) {
            return !(new \ReflectionClass($type))->isInternal();
        }

        return !\in_array($type, [\Exception::class, \Error::class, \stdClass::class], true);
    }

    /** @return list<string> */
    private static function typesOf(\ReflectionClass $class): array
    {
        $types = self::documentedTypes($class);
        foreach ($class->getProperties() as $property) {
            $types = [
                ...$types,
                ...preg_split('/[?|&()]/', (string) $property->getType(), -1, \PREG_SPLIT_NO_EMPTY) ?: [],
            ];
        }
        foreach (array_filter([$class->getParentClass(), ...array_values($class->getTraits())]) as $inherited) {
            $types = [...$types, ...self::typesOf($inherited)];
        }

        return array_map(static fn(string $type): string => 'self' === $type ? $class->name : $type, $types);
    }

    /** @return list<string> */
    private static function documentedTypes(\ReflectionClass $class): array
    {
        $file = $class->getFileName();
        $source = false !== $file && is_file($file) ? (string) file_get_contents($file) : '';
        preg_match_all(
            '/^use\s+\\\\?((?:[\w\\\\]+\\\\)?(\w+))(?:\s+as\s+(\w+))?\s*;/m',
            $source,
            $uses,
            \PREG_SET_ORDER,
        );
        $imports = [];
        foreach ($uses as $use) {
            $imports[$use[3] ?? $use[2]] = $use[1];
        }
        // Untyped properties mostly get their values from typed parameters.
        preg_match_all(
            '/@(?:\w+-)?(?:var|param|return)\s+([^$\n]+)|([\w\\\\|]+)\s+\.{0,3}\$|targetEntity\W+([\w\\\\]+)/',
            $source,
            $mentions,
        );
        preg_match_all(
            '/\\\\?\b[A-Z][\w\\\\]*/',
            implode(' ', [...$mentions[1], ...$mentions[2], ...$mentions[3]]),
            $names,
        );

        return array_map(static function (string $name) use ($imports, $class): string {
            [$first] = explode('\\', $name);

            return ltrim(
                '' === $first
                    ? $name
                    : ($imports[$first] ?? $class->getNamespaceName() . '\\' . $first) . substr($name, \strlen($first)),
                '\\',
            );
        }, $names[0]);
    }
}
