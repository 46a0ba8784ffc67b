<?php

declare(strict_types=1);

namespace Outboxify\Bundle\Trace;

use Doctrine\Persistence\ObjectManager;
use Outboxify\Bundle\Doctrine\InboxTable;
use Outboxify\Bundle\OutboxInterface;
use Outboxify\Bundle\Scope\OneWriteScopes;
use Outboxify\Bundle\Storage\LegacyNotes;
use Outboxify\Bundle\Storage\OutboxMessageFactory;
use Outboxify\Bundle\Storage\OutboxRepository;

/** @internal finds the application's code in the call stack */
final class CallStack
{
    private const STORAGE = [
        OutboxRepository::class,
        OutboxMessageFactory::class,
        LegacyNotes::class,
        InboxTable::class,
    ];

    /** @return array{string, string} the `file:line` and the `Class.method` of the innermost call in the application */
    public static function findCaller(): array
    {
        $frames = debug_backtrace(\DEBUG_BACKTRACE_IGNORE_ARGS);
        foreach ($frames as $index => $frame) {
            $class = $frames[$index + 1]['class'] ?? '';
            if (isset($frame['file']) && !self::isLibrary($frame['file'], $class)) {
                $name = substr((string) strrchr("\\$class", '\\'), 1) . '.' . ($frames[$index + 1]['function'] ?? '');

                return ["{$frame['file']}:{$frame['line']}", 1 === preg_match('/^\w+\.\w+$/', $name) ? $name : ''];
            }
        }

        return ['', ''];
    }

    /** @return list<string> the `file:line` of the application's calls, innermost first, without the scope's callers */
    public static function listSitesInScope(): array
    {
        [$frames, $sites, $inScope] = [debug_backtrace(\DEBUG_BACKTRACE_IGNORE_ARGS), [], []];
        foreach ($frames as $index => $frame) {
            if (OneWriteScopes::class === ($frame['class'] ?? '') && 'runHolding' === $frame['function']) {
                $inScope = $sites;
            } elseif (isset($frame['file']) && !self::isLibrary($frame['file'], $frames[$index + 1]['class'] ?? '')) {
                $sites[] = "{$frame['file']}:{$frame['line']}";
            }
        }

        return $inScope;
    }

    /** Whether the runtime is working on its own tables. */
    public static function isInStorage(): bool
    {
        foreach (debug_backtrace(\DEBUG_BACKTRACE_IGNORE_ARGS) as $frame) {
            $class = $frame['class'] ?? '';
            // The relay may be further out, and call a handler through `sync://`.
            if (Tracer::class === $class && 'record' === $frame['function']) {
                break;
            }
            if ([] !== array_filter(self::STORAGE, static fn(string $own): bool => is_a($class, $own, true))) {
                return true;
            }
        }

        return false;
    }

    public static function isInPostFlush(): bool
    {
        return \in_array('postFlush', array_column(debug_backtrace(\DEBUG_BACKTRACE_IGNORE_ARGS), 'function'), true);
    }

    private static function isLibrary(string $file, string $class): bool
    {
        return str_starts_with($file, \dirname(__DIR__) . \DIRECTORY_SEPARATOR) ||
            1 === preg_match('/^(?:Doctrine|Symfony|Psr|Container\w+)\\\\/', $class) ||
            is_a($class, OutboxInterface::class, true) ||
            is_a($class, ObjectManager::class, true);
    }
}
