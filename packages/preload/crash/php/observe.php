<?php

declare(strict_types=1);

// `outboxify crash` names this file in `auto_prepend_file`. It reports the events of src/crash/events.ts.

namespace Outboxify\Crash;

if (false !== getenv('OUTBOXIFY_CRASH') && \PHP_VERSION_ID >= 80000) {
    // OPcache would serve a library without its hooks, or keep them for a later run.
    ini_set('opcache.enable', '0');
    array_map(
        static fn(string $name) => require_once __DIR__ . "/$name.php",
        ['composer', 'Dbal', 'Events', 'Guard', 'Hooks', 'Messenger', 'Session', 'Source', 'Units', 'Values'],
    );
    Dbal::observe();
    Messenger::observe();
    Units::observe();
    Hooks::putFirst();
}
