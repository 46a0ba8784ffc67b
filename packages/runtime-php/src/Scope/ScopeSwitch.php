<?php

declare(strict_types=1);

namespace Outboxify\Bundle\Scope;

use Psr\Log\LoggerInterface;

/** @internal `OUTBOX_SCOPES`: `off` turns every outbox scope off, and `off:A,B` those that list one of these classes */
final class ScopeSwitch
{
    /** @var list<string> class names, with or without their namespace; `*` stands for all */
    public array $offFor = [];

    private static ?string $logged = null;

    public function __construct(?LoggerInterface $logger = null)
    {
        $value = self::readVariable('OUTBOX_SCOPES');
        if ('off' === $value) {
            $this->offFor = ['*'];
        } elseif (str_starts_with($value, 'off:')) {
            $this->offFor = preg_split('/[\s,]+/', substr($value, 4), -1, \PREG_SPLIT_NO_EMPTY);
        }
        if (null === $logger || \in_array($value, ['', 'on', self::$logged], true)) {
            return;
        }
        self::$logged = $value;
        if ([] === $this->offFor) {
            $logger->error(
                'OUTBOX_SCOPES is "{value}", so scopes stay on. Use "on", "off" or "off:OrderPlaced,OrderPaid".',
                ['value' => $value],
            );
        } else {
            $logger->warning(
                'OUTBOX_SCOPES is "{value}": these handlers send without the outbox, so a crash can lose a message.',
                ['value' => $value],
            );
        }
    }

    /** The process's own environment overrides `.env` files. */
    public static function readVariable(string $name): string
    {
        return trim((string) (getenv($name) ?: $_ENV[$name] ?? ($_SERVER[$name] ?? '')));
    }

    /** @param class-string[] $messageClasses what a scope lists */
    public function isOff(array $messageClasses = []): bool
    {
        foreach ($this->offFor as $name) {
            $isNamed = static fn(string $class): bool => str_ends_with("\\$class", '\\' . ltrim($name, '\\'));
            if ('*' === $name || [] !== array_filter($messageClasses, $isNamed)) {
                return true;
            }
        }

        return false;
    }
}
