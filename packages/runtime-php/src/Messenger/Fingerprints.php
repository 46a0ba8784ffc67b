<?php

declare(strict_types=1);

namespace Outboxify\Bundle\Messenger;

use Outboxify\Bundle\EventId;
use Outboxify\Bundle\Settings;
use Symfony\Component\EventDispatcher\EventSubscriberInterface;
use Symfony\Component\Messenger\Envelope;
use Symfony\Component\Messenger\Event\SendMessageToTransportsEvent;
use Symfony\Component\Messenger\Event\WorkerMessageFailedEvent;
use Symfony\Component\Messenger\Event\WorkerMessageReceivedEvent;
use Symfony\Component\Messenger\Event\WorkerRunningEvent;
use Symfony\Component\Messenger\Stamp\NonSendableStampInterface;
use Symfony\Component\Messenger\Stamp\ReceivedStamp;

/**
 * @internal tells deliveries of one id apart: a copy also has the same class, content, queue and handler. The content
 *           is the same if the bodies that were sent are, or the decoded messages: a serializer may add to either.
 */
final class Fingerprints implements EventSubscriberInterface
{
    private const NOTE = 'failed delivery';
    private const BODY_NOTE = 'first body:';

    /** The worker's current delivery. */
    private ?Envelope $received = null;

    private ?string $eventId = null;
    private string $queue = '';

    /** Hashed on arrival, since a handler may change its message. */
    private ?string $content = null;

    /** The hash of what was first sent. A retry may have been encoded again. */
    private ?string $body = null;

    /** @var array<string, int> how often the delivery has sent each follow-up */
    private array $followUps = [];

    public function __construct(private ReceivedEventIds $receivedIds, private Queues $queues) {}

    public static function getSubscribedEvents(): array
    {
        return [
            WorkerMessageReceivedEvent::class => ['onReceived', -2048],
            // Messenger sends a retry at 100, and to the failure transport at -100.
            WorkerMessageFailedEvent::class => [['beforeRetry', 101], ['beforeFailureTransport', -99]],
            WorkerRunningEvent::class => ['forget', -1024],
            SendMessageToTransportsEvent::class => ['onSend', -1023],
        ];
    }

    public function of(object $message, string $eventId): string
    {
        [$handler, $envelope] = RunningHandler::find();
        [$content, $mappedHandler] = $this->receivedIds->findMapped($message);
        $content ??= $message === $this->received?->getMessage() ? $this->content : null;
        $transport = $envelope?->last(ReceivedStamp::class)?->getTransportName();
        $queue = match (true) {
            $eventId === $this->eventId, $this->receivedIds->isFromWorker($message) => $this->queue,
            null !== $transport => $this->queues->identify($envelope, $transport),
            default => '',
        };
        $handler = $mappedHandler ?? $handler;
        $decoded = self::hash($content ?? ContentHash::of($message), $queue, $handler);
        $hasBody = null !== $this->body && $this->receivedIds->isFromWorker($message);

        // A row that release 0.9.0 stored has only the last hash.
        return $hasBody ? self::hash($this->body, $queue, $handler) . "#$decoded" : $decoded;
    }

    public function onReceived(WorkerMessageReceivedEvent $event): void
    {
        $this->forget();
        $this->received = $event->getEnvelope();
        $message = $this->received->getMessage();
        [$failedIn, $contentBefore, $contentAfter] = self::readNote($this->received);
        $this->queue = $this->queues->identify($this->received, $event->getReceiverName(), $failedIn);
        try {
            $this->eventId = $this->receivedIds->find($message) ?? EventId::of($message);
        } catch (\Throwable) {
            // An error in the message's getter must not stop the worker. An inbox meets it again.
        }
        if (null !== $this->eventId) {
            $content = ContentHash::of($message);
            $this->content = $content === $contentAfter ? $contentBefore : $content;
            $this->body = self::readBodyNote($this->received) ?? ReceivedBodies::hash($this->received);
        }
    }

    public function forget(): void
    {
        $this->received = $this->eventId = $this->content = $this->body = null;
        [$this->queue, $this->followUps] = ['', []];
    }

    public function beforeRetry(WorkerMessageFailedEvent $event): void
    {
        $envelope = $event->getEnvelope();
        // A message without a stamped id may have consumers that take no stamp of ours.
        if (null === IdStamps::last($envelope)) {
            return;
        }
        $this->keepId($event);
        $this->addBodyNote($event);
        if (ContentHash::of($envelope->getMessage()) !== $this->content) {
            $this->addNote($event);
        }
    }

    public function beforeFailureTransport(WorkerMessageFailedEvent $event): void
    {
        if (!$event->willRetry()) {
            $this->addBodyNote($event);
            $this->addNote($event);
        }
    }

    /**
     * A follow-up that has inherited the delivery's stamp gets an id of its own, since two of them may be equal. A copy
     * of the delivery gives its follow-ups the same ids.
     */
    public function onSend(SendMessageToTransportsEvent $event): void
    {
        $envelope = $event->getEnvelope();
        $stamp = IdStamps::last($envelope);
        $isInherited = null !== $stamp && null !== $this->received && $stamp === IdStamps::last($this->received);
        if (!$isInherited || null === $this->eventId || $envelope->getMessage() === $this->received->getMessage()) {
            // A retry does not pass the bus, so this is a new body.
            if (null !== self::readBodyNote($envelope)) {
                $bare = IdStamps::without($envelope);
                // LegacySends knows a stored message by the instance of its stamp.
                $own = $envelope->last(Settings::stampClass());
                $event->setEnvelope(
                    null === $own ? IdStamps::replace($bare, IdStamps::find($envelope)) : $bare->with($own),
                );
            }

            return;
        }
        [$handler] = RunningHandler::find();
        $key = self::hash($this->content, $this->queue, $handler, ContentHash::of($envelope->getMessage()));
        $this->followUps[$key] = ($this->followUps[$key] ?? 0) + 1;
        $id = ContentHash::deriveId($this->eventId, "$key {$this->followUps[$key]}");
        $event->setEnvelope(IdStamps::replace($envelope, $id));
    }

    /** Another application may have sent the id in a stamp that this one does not send. */
    private function keepId(WorkerMessageFailedEvent $event): void
    {
        $envelope = $event->getEnvelope();
        $id = IdStamps::find($envelope);
        if ($id !== IdStamps::find($envelope->withoutStampsOfType(NonSendableStampInterface::class))) {
            $event->addStamps(...IdStamps::create($envelope, $id));
        }
    }

    /** Lets the next attempt have this one's fingerprint. The note travels like an id, and before the real one. */
    private function addNote(WorkerMessageFailedEvent $event): void
    {
        $message = $event->getEnvelope()->getMessage();
        if (null === $this->eventId || $message !== $this->received->getMessage()) {
            return;
        }
        $note = [$this->queue, $this->content, ContentHash::of($message)];
        if ($note !== self::readNote($event->getEnvelope())) {
            $text = implode(':', [self::NOTE, ...$note]);
            $event->addStamps(...IdStamps::create($event->getEnvelope(), $text, $this->eventId));
        }
    }

    private function addBodyNote(WorkerMessageFailedEvent $event): void
    {
        $envelope = $event->getEnvelope();
        $isCurrent = null !== $this->body && $envelope->getMessage() === $this->received->getMessage();
        if ($isCurrent && null === self::readBodyNote($envelope)) {
            $event->addStamps(...IdStamps::create($envelope, self::BODY_NOTE . $this->body, $this->eventId));
        }
    }

    private static function readBodyNote(Envelope $envelope): ?string
    {
        foreach (IdStamps::values($envelope) as $value) {
            if (str_starts_with($value, self::BODY_NOTE)) {
                return substr($value, \strlen(self::BODY_NOTE));
            }
        }

        return null;
    }

    /** @return array{?string, ?string, ?string} the queue, and the content before and after the failed work */
    private static function readNote(Envelope $envelope): array
    {
        foreach (array_reverse(IdStamps::values($envelope)) as $value) {
            $parts = explode(':', $value);
            if (self::NOTE === array_shift($parts) && 3 === \count($parts)) {
                return $parts;
            }
        }

        return [null, null, null];
    }

    private static function hash(string ...$parts): string
    {
        return substr(hash('sha256', implode(' ', $parts)), 0, 32);
    }
}
