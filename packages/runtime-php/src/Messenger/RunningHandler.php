<?php

declare(strict_types=1);

namespace Outboxify\Bundle\Messenger;

use Symfony\Component\Messenger\Envelope;
use Symfony\Component\Messenger\Middleware\HandleMessageMiddleware;
use Symfony\Component\Messenger\Stamp\HandledStamp;

/** @internal finds the handler that Messenger is calling. No event tells of it, so this reads the call stack. */
final class RunningHandler
{
    /** @return array{string, Envelope|null} its name, such as `App\Notify::__invoke@police`, and its envelope */
    public static function find(): array
    {
        $called = [];
        foreach (debug_backtrace() as $frame) {
            if (HandleMessageMiddleware::class !== ($frame['class'] ?? null)) {
                $called = $frame;
            } elseif ('handle' === $frame['function']) {
                return [self::findName($frame['object'], $frame['args'][0], $called), $frame['args'][0]];
            }
        }

        return ['', null];
    }

    /** Messenger runs two services of one class only if their aliases differ, which only its locator knows. */
    private static function findName(HandleMessageMiddleware $middleware, Envelope $envelope, array $called): string
    {
        $read = \Closure::bind(fn() => $this->handlersLocator ?? null, $middleware, HandleMessageMiddleware::class);
        $service = $called['object'] ?? null;
        $done = array_map(static fn($stamp): string => $stamp->getHandlerName(), $envelope->all(HandledStamp::class));
        $alike = [];
        foreach ($read()?->getHandlers($envelope) ?? [] as $descriptor) {
            $handler = new \ReflectionFunction(\Closure::fromCallable($descriptor->getHandler()));
            if ($handler->name !== $called['function'] || \in_array($descriptor->getName(), $done, true)) {
                continue;
            }
            if ($handler->getClosureThis() === $service) {
                return $descriptor->getName();
            }
            // A service that is not shared is built anew by each search.
            if (get_debug_type($handler->getClosureThis()) === get_debug_type($service)) {
                $alike[$descriptor->getName()] = self::listScalars($handler->getClosureThis());
            }
        }

        return array_search(self::listScalars($service), $alike, true) ?:
            array_key_first($alike) ?? get_debug_type($service) . "::{$called['function']}";
    }

    private static function listScalars(?object $service): array
    {
        return array_filter((array) $service, 'is_scalar');
    }
}
