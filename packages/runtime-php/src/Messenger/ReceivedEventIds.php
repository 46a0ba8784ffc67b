<?php

declare(strict_types=1);

namespace Outboxify\Bundle\Messenger;

use Outboxify\Bundle\EventId;
use Symfony\Component\EventDispatcher\EventSubscriberInterface;
use Symfony\Component\Messenger\Envelope;
use Symfony\Component\Messenger\Event\WorkerMessageReceivedEvent;
use Symfony\Component\Messenger\Stamp\ReceivedStamp;

/** Remembers the event id of a received envelope, since a handler only gets the message. */
final class ReceivedEventIds implements EventSubscriberInterface
{
    /** @var \WeakMap<object, string|null> */
    private \WeakMap $ids;

    /** @var \WeakMap<object, true> the worker's current message, and what it was converted to */
    private \WeakMap $fromWorker;

    /** @var \WeakMap<object, array{string, string|null}> */
    private \WeakMap $mapped;

    private ScheduledRuns $scheduledRuns;

    public function __construct()
    {
        $this->scheduledRuns = new ScheduledRuns();
        $this->mapped = new \WeakMap();
        $this->ids = new \WeakMap();
        $this->fromWorker = new \WeakMap();
    }

    public static function getSubscribedEvents(): array
    {
        return [WorkerMessageReceivedEvent::class => ['onReceived', -1024]];
    }

    public function find(object $message): ?string
    {
        return $this->ids[$message] ?? null;
    }

    public function isFromWorker(object $message): bool
    {
        return isset($this->fromWorker[$message]);
    }

    /** Lets a message's copy in another class count as the same delivery. */
    public function share(object $message, object $copy, ?string $id): void
    {
        $this->ids[$copy] = $id;
        if ($this->isFromWorker($message)) {
            $this->fromWorker[$copy] = true;
        }
    }

    /** A message and its integration event have one content, and a handler keeps its name behind a conversion. */
    public function noteMapped(object $message, string $contentHash, ?string $handler = null): void
    {
        $this->mapped[$message] = [$contentHash, $handler];
    }

    /** @return array{string|null, string|null} what noteMapped() was given */
    public function findMapped(object $message): array
    {
        return $this->mapped[$message] ?? [null, null];
    }

    /** Serves buses without the default middleware. */
    public function onReceived(WorkerMessageReceivedEvent $event): void
    {
        $message = $event->getEnvelope()->getMessage();
        $this->fromWorker = new \WeakMap();
        $this->fromWorker[$message] = true;
        $this->ids[$message] = $this->idOf($event->getEnvelope());
    }

    /** Serves envelopes that no worker received, such as those of `sync://`. */
    public function during(Envelope $envelope, \Closure $handle): Envelope
    {
        if (null === $envelope->last(ReceivedStamp::class)) {
            return $handle();
        }
        $message = $envelope->getMessage();
        $before = $this->find($message);
        $this->ids[$message] = $this->idOf($envelope);
        try {
            return $handle();
        } finally {
            $this->ids[$message] = $before;
        }
    }

    private function idOf(Envelope $envelope): ?string
    {
        return EventId::parse(IdStamps::find($envelope)) ??
            ($this->scheduledRuns->findId($envelope) ?? ReceivedBodies::findReplacedId($envelope));
    }
}
