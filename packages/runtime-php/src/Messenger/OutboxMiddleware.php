<?php

declare(strict_types=1);

namespace App\Outbox\Runtime\Messenger;

use App\Outbox\Runtime\Scope\Scopes;
use Symfony\Component\Messenger\Envelope;
use Symfony\Component\Messenger\Middleware\MiddlewareInterface;
use Symfony\Component\Messenger\Middleware\StackInterface;
use Symfony\Component\Messenger\Stamp\DispatchAfterCurrentBusStamp;

/**
 * Decorates `dispatch_after_current_bus`, which every bus runs outside `doctrine_transaction`. No bus has to list it.
 */
final class OutboxMiddleware implements MiddlewareInterface
{
    public function __construct(
        private Scopes $scopes,
        private Transports $transports,
        private ReceivedEventIds $receivedIds,
        private ?MiddlewareInterface $inner = null,
    ) {}

    public function handle(Envelope $envelope, StackInterface $stack): Envelope
    {
        $this->scopes->sendCommitted();
        if (DeduplicationLocks::areTakenBy($envelope)) {
            $this->scopes->releaseRolledBackLocks();
        }
        if ($this->scopes->tracer->isTracing($envelope->getMessage())) {
            $this->scopes->tracer->noteDispatch($envelope, $this->transports->reachesBroker($envelope));
        }
        if ($this->wouldLeaveScope($envelope)) {
            $envelope = $envelope->withoutAll(DispatchAfterCurrentBusStamp::class);
        }
        try {
            return $this->receivedIds->during(
                $envelope,
                fn(): Envelope => ($this->inner ?? $stack->next())->handle($envelope, $stack),
            );
        } finally {
            $this->scopes->sendCommitted();
        }
    }

    /**
     * Messenger would hold such a message until the scope has ended, too late to store it. The scope delays the send
     * instead.
     */
    private function wouldLeaveScope(Envelope $envelope): bool
    {
        if (null === $envelope->last(DispatchAfterCurrentBusStamp::class) || !$this->scopes->isOpen()) {
            return false;
        }

        return null === $this->scopes->findListing($envelope->getMessage())
            ? $this->scopes->joinsDeferred($this->transports->routed($envelope))
            : $this->transports->isAsynchronous($envelope);
    }
}
