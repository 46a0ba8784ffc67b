<?php

declare(strict_types=1);

namespace Outboxify\Bundle\Messenger;

use Symfony\Component\EventDispatcher\EventSubscriberInterface;
use Symfony\Component\Messenger\Envelope;
use Symfony\Component\Messenger\Event\WorkerMessageFailedEvent;
use Symfony\Component\Messenger\Event\WorkerMessageHandledEvent;
use Symfony\Component\Messenger\Event\WorkerMessageReceivedEvent;
use Symfony\Component\Messenger\Event\WorkerRunningEvent;
use Symfony\Component\Messenger\Exception\HandlerFailedException;
use Symfony\Component\Messenger\Stamp\HandledStamp;

/**
 * @internal tells the inbox how a delivery ends. A handler that has returned is not done: a middleware or a listener
 *           may still have to flush, commit, or send what it has dispatched.
 */
final class Deliveries implements EventSubscriberInterface
{
    /** @var list<object> the messages of the running dispatches, outermost first */
    private array $dispatching = [];

    /** The worker's current message. */
    private ?object $received = null;

    /** @var list<array{object, \Closure(bool): void}> each callback with the message whose handler has left it */
    private array $waiting = [];

    public static function getSubscribedEvents(): array
    {
        return [
            WorkerMessageReceivedEvent::class => ['onReceived', -2048],
            WorkerMessageHandledEvent::class => ['onHandled', -2048],
            WorkerMessageFailedEvent::class => ['onFailed', -2048],
            WorkerRunningEvent::class => ['finish', 2048],
        ];
    }

    /** @param \Closure(bool): void $callback is told whether the work stands; outside a delivery, at once */
    public function afterDelivery(\Closure $callback): void
    {
        $message = end($this->dispatching) ?: $this->received;
        if (null === $message) {
            $callback(true);
        } else {
            $this->waiting[] = [$message, $callback];
        }
    }

    public function during(Envelope $envelope, \Closure $dispatch): Envelope
    {
        $this->dispatching[] = $envelope->getMessage();
        $first = \count($this->waiting);
        try {
            return $dispatch();
        } catch (\Throwable $error) {
            $this->fail($first, self::findPartlyHandled($error));

            throw $error;
        } finally {
            array_pop($this->dispatching);
            if ([] === $this->dispatching && null === $this->received) {
                $this->finish();
            }
        }
    }

    public function onReceived(WorkerMessageReceivedEvent $event): void
    {
        // Whatever still waits belongs to a delivery whose listener has thrown.
        $this->fail(0, null);
        $this->received = $event->getEnvelope()->getMessage();
    }

    public function onHandled(WorkerMessageHandledEvent $event): void
    {
        // A batch handler also ends earlier messages here.
        if ($event->getEnvelope()->getMessage() === $this->received) {
            $this->finish();
        }
    }

    public function onFailed(WorkerMessageFailedEvent $event): void
    {
        $this->fail(0, self::findPartlyHandled($event->getThrowable()));
    }

    public function finish(): void
    {
        $this->received = null;
        foreach (array_splice($this->waiting, 0) as [, $callback]) {
            $callback(true);
        }
    }

    /** Fails the callbacks from the index $first on, except for the handlers of $spared. */
    private function fail(int $first, ?object $spared): void
    {
        foreach (array_splice($this->waiting, $first) as [$message, $callback]) {
            if ($message === $spared) {
                $this->waiting[] = [$message, $callback];
            } else {
                $callback(false);
            }
        }
    }

    /**
     * Returns the message, if its retry will leave out the handlers that have succeeded. After a rollback,
     * `doctrine_transaction` removes their stamps.
     */
    private static function findPartlyHandled(\Throwable $error): ?object
    {
        $envelope = $error instanceof HandlerFailedException ? $error->getEnvelope() : null;

        return null === $envelope?->last(HandledStamp::class) ? null : $envelope->getMessage();
    }
}
