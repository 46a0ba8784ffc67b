<?php

declare(strict_types=1);

namespace Outboxify\Bundle\Integration;

use Outboxify\Bundle\EventId;
use Outboxify\Bundle\Messenger\ContentHash;
use Outboxify\Bundle\Messenger\ReceivedEventIds;
use Outboxify\Bundle\Routing\Whitelist;
use Symfony\Component\Messenger\Envelope;
use Symfony\Component\Messenger\Handler\HandlerDescriptor;
use Symfony\Component\Messenger\Handler\HandlersLocatorInterface;
use Symfony\Component\Messenger\Stamp\HandledStamp;

/**
 * Decorates the handlers locator of each bus. Whether a message or its integration event arrives, every handler gets
 * the one that it declares, under the same event id. So subscribers can move one at a time, and queues need not be
 * empty.
 */
final class MappingHandlersLocator implements HandlersLocatorInterface
{
    public function __construct(
        private Whitelist $whitelist,
        private ReceivedEventIds $receivedIds,
        private ?HandlersLocatorInterface $inner = null,
    ) {}

    public function getHandlers(Envelope $envelope): iterable
    {
        $arrived = $envelope->getMessage();
        $mapping = $this->whitelist->findMapping($arrived::class);
        if (null === $mapping) {
            return $this->inner?->getHandlers($envelope) ?? [];
        }
        $isEvent = $arrived::class === $mapping::eventType();
        $id = $isEvent
            ? EventId::parse($arrived->eventId)
            : $this->receivedIds->find($arrived) ?? EventId::of($arrived);
        $this->receivedIds->share($arrived, $arrived, $id);
        $content = $this->receivedIds->findMapped($arrived)[0] ?? self::hashContent($arrived, $mapping, $id);
        $this->receivedIds->noteMapped($arrived, $content);
        $ofMessage = $this->handlersOf($mapping::type(), $envelope);
        // A handler of every message knows nothing of the integration event.
        $ofEvent = array_diff_key(
            $this->handlersOf($mapping::eventType(), $envelope),
            $this->handlersOf(\stdClass::class, $envelope),
        );
        $handlers = [];
        foreach ($ofMessage + $ofEvent as $name => $handler) {
            $handlers[] =
                ($isEvent ? $ofEvent : $ofMessage)[$name] ??
                new HandlerDescriptor(
                    function (object $arrived, mixed ...$more) use (
                        $handler,
                        $mapping,
                        $isEvent,
                        $id,
                        $content,
                    ): mixed {
                        $copy = $isEvent
                            ? $mapping::toMessage($arrived)
                            : $mapping::toEvent($arrived, $id ?? EventId::generate());
                        $this->receivedIds->share($arrived, $copy, $id);
                        $this->receivedIds->noteMapped($copy, $content, $handler->getName());

                        return $handler->getHandler()($copy, ...$more);
                    },
                    ['alias' => $name],
                );
        }

        return self::withoutHandled($handlers, $envelope);
    }

    /** Hashes the integration event, whichever form has arrived. */
    private static function hashContent(object $arrived, Mapping|string $mapping, ?string $id): string
    {
        try {
            $isEvent = $arrived::class === $mapping::eventType();
            $event = $isEvent ? $arrived : $mapping::toEvent($arrived, $id ?? EventId::generate());

            return ContentHash::of($event);
        } catch (\Throwable) {
            // Only a handler that needs the conversion may fail by it.
            return ContentHash::of($arrived);
        }
    }

    /** @return array<string, HandlerDescriptor> by name */
    private function handlersOf(string $class, Envelope $envelope): array
    {
        $handlers = [];
        $probe = new Envelope(Properties::create($class, []), array_merge(...array_values($envelope->all())));
        foreach ($this->inner?->getHandlers($probe) ?? [] as $handler) {
            $handlers[$handler->getName()] = $handler;
        }

        return $handlers;
    }

    /**
     * A retry names the handlers that have succeeded. One that has moved since then has gained or lost its wrapper's
     * name.
     *
     * @param list<HandlerDescriptor> $handlers
     */
    private static function withoutHandled(array $handlers, Envelope $envelope): array
    {
        $unwrap = static fn(string $name): string => preg_replace('/^Closure@/', '', $name);
        $done = array_map(
            static fn(HandledStamp $stamp): string => $unwrap($stamp->getHandlerName()),
            $envelope->all(HandledStamp::class),
        );

        return array_filter(
            $handlers,
            static fn(HandlerDescriptor $handler): bool => !\in_array($unwrap($handler->getName()), $done, true),
        ) ?:
            $handlers;
    }
}
