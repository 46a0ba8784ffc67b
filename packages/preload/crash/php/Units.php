<?php

declare(strict_types=1);

namespace Outboxify\Crash;

/** Knows the request, job or command that is running. PHP runs one at a time. */
final class Units
{
    /** Its units are its jobs. */
    private const WORKER = 'messenger:consume';

    /** Whether the broker has delivered the current job before. */
    public static bool $isAgain = false;

    /** @var array{id: string, kind: string, label: string}|null */
    private static ?array $current = null;

    public static function observe(): void
    {
        Hooks::around('Symfony/Component/Console/Application', 'doRunCommand', static function ($method, $arguments) {
            $name = (string) $arguments[0]->getName();
            $work = static fn() => $method(...$arguments);

            return self::WORKER === $name ? $work() : self::run('command', "command $name", $work);
        });
        if ('cli' === \PHP_SAPI) {
            Events::write(['type' => 'run']);
        } else {
            self::beginRequest();
        }
    }

    public static function findCurrent(): ?array
    {
        // The bundle's recovery may take a turn at the end of a request, and then sends the messages of others.
        return Events::isCalledBy('Outboxify\Bundle\Relay\Recovery') ? null : self::$current;
    }

    /** @param array{jobId?: string, isAgain?: bool} $delivery */
    public static function run(string $kind, string $label, \Closure $work, array $delivery = []): mixed
    {
        $outer = [self::$current, self::$isAgain];
        $unit = self::begin($kind, $label, $delivery);
        try {
            return $work();
        } finally {
            Events::write(['type' => 'end', 'unit' => $unit]);
            [self::$current, self::$isAgain] = $outer;
        }
    }

    public static function leave(): void
    {
        if (null !== self::$current) {
            Events::write(['type' => 'end', 'unit' => self::$current]);
        }
        self::$current = null;
    }

    private static function begin(string $kind, string $label, array $delivery = []): array
    {
        self::$current = ['id' => bin2hex(random_bytes(8)), 'kind' => $kind, 'label' => $label];
        self::$isAgain = $delivery['isAgain'] ?? false;
        Events::write(['type' => 'begin', 'unit' => self::$current] + $delivery);

        return self::$current;
    }

    private static function beginRequest(): void
    {
        $segments = explode('/', explode('?', $_SERVER['REQUEST_URI'] ?? '/')[0]);
        $path = implode('/', preg_replace('/^(?!(?:[a-z_-]*|v\d+)$).*/', '*', $segments));
        self::begin('request', ($_SERVER['REQUEST_METHOD'] ?? 'GET') . " $path");
        // A function that is registered during the shutdown runs after those of the application.
        register_shutdown_function('register_shutdown_function', [self::class, 'leave']);
    }
}
