<?php

declare(strict_types=1);

namespace Outboxify\Bundle\Messenger;

use Outboxify\Bundle\Scope\OneWriteScopes;
use Outboxify\Bundle\Scope\Scopes;
use Outboxify\Bundle\Scope\StoredMessages;
use Symfony\Component\EventDispatcher\EventDispatcherInterface;
use Symfony\Component\Messenger\Envelope;
use Symfony\Component\Messenger\Middleware\MiddlewareInterface;
use Symfony\Component\Messenger\Middleware\StackInterface;
use Symfony\Component\Messenger\Middleware\StackMiddleware;
use Symfony\Component\Messenger\Stamp\DispatchAfterCurrentBusStamp;

/**
 * Decorates `dispatch_after_current_bus`, which every bus runs outside `doctrine_transaction`. No bus has to list it.
 */
final class OutboxMiddleware implements MiddlewareInterface
{
    /** How many dispatches are running. */
    private int $depth = 0;

    public function __construct(
        private Scopes $scopes,
        private Transports $transports,
        private ReceivedEventIds $receivedIds,
        private ?MiddlewareInterface $inner = null,
        private ?OneWriteScopes $oneWriteScopes = null,
        private ?OneWriteSenders $oneWriteSenders = null,
        private ?Deliveries $deliveries = null,
        private ?Redispatches $redispatches = null,
        private ?StoredMessages $storedMessages = null,
        private ?EventDispatcherInterface $events = null,
    ) {}

    public function handle(Envelope $envelope, StackInterface $stack): Envelope
    {
        $dispatch = fn(): Envelope => $this->dispatch($envelope, $stack);
        if (null === $this->deliveries || null === $this->redispatches) {
            return $dispatch();
        }

        return $this->deliveries->during($envelope, fn() => $this->redispatches->during($envelope, $dispatch));
    }

    private function dispatch(Envelope $envelope, StackInterface $stack): Envelope
    {
        $this->scopes->sendCommitted();
        if (DeduplicationLocks::areTakenBy($envelope)) {
            $this->scopes->releaseRolledBackLocks();
        }
        $ofStored = $this->storedMessages?->resume($envelope, $stack);
        $stack = $ofStored ?? $stack;
        if ($this->scopes->tracer->isTracing($envelope->getMessage())) {
            $this->scopes->tracer->noteDispatch($envelope, $this->transports->reachesBroker($envelope));
        }
        $sentEvent = null;
        if (null === $ofStored && $this->wouldLeaveScope($envelope)) {
            if ($this->depth > 0 && null !== $this->inner && $this->oneWriteSenders?->isActive()) {
                $sentEvent = PostponedSentEvent::create($stack, $this->events);
                $stack = $sentEvent ?? $stack;
                // A message for `doctrine://` has to stay in the transaction of that flush.
                $isListed = null !== $this->scopes->findListing($envelope->getMessage());
                $flush = $isListed ? ($stack = PostponedFlush::create($stack)) : null;
                $this->oneWriteSenders->postponed[$envelope->getMessage()] = fn(\Closure $send) => $this->postpone(
                    static fn() => [
                        null === $sentEvent ? $send() : $sentEvent->dispatchAfter($send),
                        $flush?->run($envelope),
                    ],
                );
            }
            $envelope = $envelope->withoutAll(DispatchAfterCurrentBusStamp::class);
        }
        if ($this->depth > 0 && null !== $envelope->last(DispatchAfterCurrentBusStamp::class)) {
            $stack = $this->afterCommittedSends($stack);
        }
        $handle = fn(): Envelope => ($this->inner ?? $stack->next())->handle($envelope, $stack);
        $taken = $this->oneWriteSenders?->taken;
        ++$this->depth;
        try {
            $result = $this->receivedIds->during(
                $envelope,
                fn(): Envelope => $this->oneWriteSenders?->during($envelope, $this->transports, $handle) ?? $handle(),
            );
            // A message that went to `doctrine://` in a caller's transaction has no send left to wait for.
            if (null !== $sentEvent) {
                $this->postpone(static fn() => $sentEvent->dispatchAfter());
            }

            return $result;
        } catch (\Throwable $error) {
            if (
                !isset($this->oneWriteSenders->postponed[$envelope->getMessage()]) ||
                $taken !== $this->oneWriteSenders->taken
            ) {
                throw $error;
            }
            // A middleware has rejected it. Messenger would have run that one after the current message's commit.
            $this->postpone(static fn() => throw $error);

            return $envelope;
        } finally {
            $this->oneWriteSenders?->postponed->offsetUnset($envelope->getMessage());
            if (0 === --$this->depth) {
                $this->oneWriteScopes?->withdrawPostponed();
                $this->storedMessages?->withdrawPostponed();
            }
            $this->scopes->sendCommitted();
        }
    }

    /** Messenger resumes a postponed message behind this middleware. It must not overtake what has committed. */
    private function afterCommittedSends(StackInterface $stack): StackInterface
    {
        return new StackMiddleware(
            ClosureMiddleware::create(function (Envelope $envelope) use ($stack): Envelope {
                $this->scopes->sendCommitted();

                return $stack->next()->handle($envelope, $stack);
            }),
        );
    }

    /** Queues the send of a message that a scope of one write has stored, where Messenger would have queued it. */
    private function postpone(\Closure $send): void
    {
        $sender = ClosureMiddleware::create(static function (Envelope $envelope) use ($send): Envelope {
            $send();

            return $envelope;
        });
        $this->inner->handle(new Envelope($send, [new DispatchAfterCurrentBusStamp()]), new StackMiddleware($sender));
    }

    /**
     * Messenger would hold such a message until the scope has ended, too late to store it. The scope delays the send
     * instead.
     */
    private function wouldLeaveScope(Envelope $envelope): bool
    {
        $isInScope = $this->scopes->isOpen() || $this->oneWriteSenders?->isActive();
        if (null === $envelope->last(DispatchAfterCurrentBusStamp::class) || !$isInScope) {
            return false;
        }

        return null === $this->scopes->findListing($envelope->getMessage())
            ? $this->scopes->joinsDeferred($this->transports->routed($envelope))
            : $this->transports->isAsynchronous($envelope);
    }
}
