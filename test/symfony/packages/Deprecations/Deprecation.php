<?php

declare(strict_types=1);

namespace Doctrine\Deprecations;

use Outboxify\Test\Deprecations;

/** Doctrine's own class recognizes outside callers by Composer's folders, so it misses them with Debian's packages. */
final class Deprecation
{
    /** @var list<string> */
    private static array $ignoredLinks = [];

    public static function trigger(string $package, string $link, string $message, mixed ...$arguments): void
    {
        if (!in_array($link, self::$ignoredLinks, true)) {
            Deprecations::inspect(sprintf($message, ...$arguments), debug_backtrace());
        }
    }

    public static function triggerIfCalledFromOutside(string $package, string $link, string $message, mixed ...$arguments): void
    {
        Deprecations::inspect(sprintf($message, ...$arguments), debug_backtrace(DEBUG_BACKTRACE_IGNORE_ARGS, 2));
    }

    public static function ignoreDeprecations(string ...$links): void
    {
        self::$ignoredLinks = array_unique([...self::$ignoredLinks, ...$links]);
    }
}
