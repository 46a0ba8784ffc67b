<?php

declare(strict_types=1);

namespace Outboxify\Bundle\Messenger;

use Outboxify\Bundle\EventId;
use Symfony\Component\EventDispatcher\EventSubscriberInterface;
use Symfony\Component\Messenger\Envelope;
use Symfony\Component\Messenger\Event\SendMessageToTransportsEvent;
use Symfony\Component\Messenger\Stamp\HandledStamp;
use Symfony\Component\Messenger\Stamp\SentStamp;

/**
 * @internal notices that the work of an inbox dispatches its own message again under the same id, as it does to put it
 *           off. The inbox must not take that message for a copy.
 */
final class Redispatches implements EventSubscriberInterface
{
    /** @var list<array{consumer: string, eventId: string, class: string, isRepeated: bool}> outermost first */
    private array $running = [];

    /** The message whose dispatch during() is watching. */
    private ?object $dispatched = null;

    public static function getSubscribedEvents(): array
    {
        return [SendMessageToTransportsEvent::class => ['onSend', -2048]];
    }

    /** @return array{mixed, bool} the result of $work, and whether it has dispatched the message again */
    public function watch(string $consumer, string $eventId, object $message, callable $work): array
    {
        $this->running[] = [
            'consumer' => $consumer,
            'eventId' => $eventId,
            'class' => $message::class,
            'isRepeated' => false,
        ];
        try {
            return [$work(), end($this->running)['isRepeated']];
        } finally {
            array_pop($this->running);
        }
    }

    /** Whether the caller is inside this very work, which has dispatched its message again without a queue. */
    public function isRunning(string $consumer, string $eventId): bool
    {
        foreach ($this->running as $work) {
            if ($work['consumer'] === $consumer && $work['eventId'] === $eventId) {
                return true;
            }
        }

        return false;
    }

    /** Judges a dispatch by its result, since the outbox may give the message a new id. */
    public function during(Envelope $envelope, \Closure $dispatch): Envelope
    {
        if ([] === $this->running) {
            return $dispatch();
        }
        [$outer, $this->dispatched] = [$this->dispatched, $envelope->getMessage()];
        try {
            return $envelope = $dispatch();
        } finally {
            $this->dispatched = $outer;
            // `sync://` leaves one SentStamp too.
            $isHandledHere =
                null !== $envelope->last(HandledStamp::class) && \count($envelope->all(SentStamp::class)) < 2;
            if (!$isHandledHere) {
                $this->note($envelope);
            }
        }
    }

    /** Serves buses without the default middleware. */
    public function onSend(SendMessageToTransportsEvent $event): void
    {
        if ($event->getEnvelope()->getMessage() !== $this->dispatched) {
            $this->note($event->getEnvelope());
        }
    }

    /** Takes note of a message that is sent or stored. */
    public function note(Envelope $envelope): void
    {
        $message = $envelope->getMessage();
        foreach ($this->running as $index => $work) {
            if ($work['class'] !== $message::class) {
                continue;
            }
            $eventId = EventId::parse(IdStamps::find($envelope)) ?? EventId::of($message);
            if ($work['eventId'] === $eventId) {
                $this->running[$index]['isRepeated'] = true;
            }
        }
    }
}
