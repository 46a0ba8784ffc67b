<?php

declare(strict_types=1);

namespace Outboxify\Bundle\SelfTest;

/** The test's message. It is no Route, so only the test's own relay has it on its whitelist. */
final class Probe
{
    public string $text = 'Zoë "✓" 🙂';

    public static function type(): string
    {
        return self::class;
    }

    public static function expect(bool $isMet, string $failure): void
    {
        if (!$isMet) {
            throw new \UnexpectedValueException($failure);
        }
    }

    /** Calls $run with a closure that throws, and expects that very error back. */
    public static function abort(\Closure $run): void
    {
        $abort = new \RuntimeException('The test aborts this work.');
        try {
            $run(static fn() => throw $abort);
        } catch (\RuntimeException $error) {
            self::expect($error === $abort, $error->getMessage());
        }
        self::expect(isset($error), 'An error of the work did not reach the caller.');
    }
}
