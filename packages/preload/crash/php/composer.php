<?php

declare(strict_types=1);

namespace Composer\Autoload;

/** Composer puts its autoloader first. Its call is unqualified, so it finds this function before PHP's. */
function spl_autoload_register(callable $loader, bool $throws = true, bool $prepends = false): bool
{
    \spl_autoload_register($loader, $throws, $prepends);
    \Outboxify\Crash\Hooks::putFirst();

    return true;
}
