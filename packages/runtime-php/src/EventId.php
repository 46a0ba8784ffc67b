<?php

declare(strict_types=1);

namespace Outboxify\Bundle;

final class EventId
{
    private static int $lastTick = 0;

    /** Returns a UUIDv7. The ids of one process ascend, which orders the rows of one second. */
    public static function generate(): string
    {
        // Milliseconds, then a counter of 12 bits.
        self::$lastTick = max(self::$lastTick + 1, (int) (microtime(true) * 1000) << 12);
        $random = random_bytes(8);
        $random[0] = \chr((\ord($random[0]) & 0x3f) | 0x80);

        return self::fromHex(sprintf('%012x7%03x%s', self::$lastTick >> 12, self::$lastTick & 0xfff, bin2hex($random)));
    }

    public static function fromHex(string $hex): string
    {
        return vsprintf('%s%s-%s-%s-%s-%s%s%s', str_split(strtolower($hex), 4));
    }

    /** Returns the value as a lower-case UUID, or null if it is not one. */
    public static function parse(mixed $value): ?string
    {
        $text = \is_string($value) || $value instanceof \Stringable ? strtolower((string) $value) : '';

        return 1 === preg_match('/^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$/D', $text) ? $text : null;
    }

    /** Returns the message's own id, if it has one that is a UUID. */
    public static function of(object $message): ?string
    {
        if (null === Settings::eventIdProperty()) {
            return null;
        }
        foreach (get_mangled_object_vars($message) as $name => $value) {
            if (
                Settings::eventIdProperty() === $name ||
                str_ends_with((string) $name, "\0" . Settings::eventIdProperty())
            ) {
                return self::parse($value);
            }
        }

        // A getter without a property may return a new id each time.
        foreach ([Settings::eventIdProperty(), 'get' . ucfirst(Settings::eventIdProperty())] as $getter) {
            if (
                self::isGetter($message, $getter) &&
                self::parse($message->$getter()) === ($id = self::parse($message->$getter()))
            ) {
                return $id;
            }
        }

        return null;
    }

    private static function isGetter(object $message, string $name): bool
    {
        $method = method_exists($message, $name) ? new \ReflectionMethod($message, $name) : null;

        return null !== $method && $method->isPublic() && 0 === $method->getNumberOfRequiredParameters();
    }
}
