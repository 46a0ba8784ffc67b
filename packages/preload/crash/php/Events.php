<?php

declare(strict_types=1);

namespace Outboxify\Crash;

/** Writes the file `events`, and carries out the kill that the file `plan` orders. */
final class Events
{
    private const JSON = \JSON_INVALID_UTF8_SUBSTITUTE | \JSON_PARTIAL_OUTPUT_ON_ERROR | \JSON_UNESCAPED_SLASHES;
    private const LIBRARY_CLASS = '/^(?:Symfony|Doctrine|Outboxify)\\\\/';

    public static function now(): float
    {
        return microtime(true) * 1000;
    }

    public static function readPlan(): array
    {
        return json_decode((string) @file_get_contents(getenv('OUTBOXIFY_CRASH') . '/plan'), true) ?? [];
    }

    /** One append, so that no other process and no kill comes between these events. */
    public static function write(array ...$events): void
    {
        $stamp = ['launch' => (int) getenv('OUTBOXIFY_CRASH_PROCESS'), 'at' => self::now()];
        $lines = array_map(static fn(array $event): string => json_encode($event + $stamp, self::JSON) . "\n", $events);
        @file_put_contents(getenv('OUTBOXIFY_CRASH') . '/events', implode('', $lines), \FILE_APPEND);
    }

    /** Writes commits and publishes, whose keys still lack the unit. Does not return if one of them is fatal. */
    public static function writeSteps(array ...$steps): void
    {
        $unit = Units::findCurrent();
        $kill = Units::$isAgain ? null : self::readPlan()['kill'] ?? null;
        $isTest = 'test' === ($_SERVER['APP_ENV'] ?? getenv('APP_ENV'));
        $isFatal = false;
        foreach ($steps as $index => $step) {
            $step['key'] = ($unit['label'] ?? '') . ": $step[key]";
            if (!$isFatal && $step['key'] === ($kill['key'] ?? null)) {
                $isFatal = $step['isFatal'] = self::count($kill['counter']) === $kill['nth'];
            }
            $steps[$index] = $step + array_filter(['unit' => $unit, 'isTest' => $isTest]);
        }
        self::write(...$steps);
        if ($isFatal) {
            self::stop();
        }
    }

    /** Unlike `exit`, this runs no destructor and no shutdown function. */
    public static function stop(): void
    {
        if (\function_exists('posix_kill')) {
            posix_kill(getmypid(), 9);
        }
        while (true) {
            sleep(60);
        }
    }

    /** @return list<array{site: string, caller: string}> */
    public static function captureStack(): array
    {
        $trace = debug_backtrace(\DEBUG_BACKTRACE_IGNORE_ARGS);
        $frames = [];
        foreach ($trace as $index => $call) {
            $caller = ($trace[$index + 1] ?? []) + ['class' => '', 'function' => ''];
            $isLibrary = preg_match('~/(?:vendor|var/cache|outboxify-bundle)/~', $call['file'] ?? '/vendor/');
            if (!$isLibrary && !preg_match(self::LIBRARY_CLASS, $caller['class'])) {
                $name = ltrim(Values::shorten($caller['class']) . ".$caller[function]", '.');
                $frames[] = ['site' => "$call[file]:$call[line]", 'caller' => str_contains($name, '{') ? '' : $name];
            }
        }

        return $frames;
    }

    /** Whether a class whose name begins so is on the call stack. */
    public static function isCalledBy(string $prefix): bool
    {
        $classes = array_column(debug_backtrace(\DEBUG_BACKTRACE_IGNORE_ARGS), 'class');

        return [] !== array_filter($classes, static fn(string $class): bool => str_starts_with($class, $prefix));
    }

    private static function count(string $counter): int
    {
        $file = fopen($counter, 'a');
        flock($file, \LOCK_EX);
        fwrite($file, '.');

        return fstat($file)['size'];
    }
}
