<?php

declare(strict_types=1);

namespace App\Outbox\Runtime;

use App\Outbox\InboxInterface;
use App\Outbox\Runtime\Doctrine\InboxTable;
use App\Outbox\Runtime\Doctrine\Transactions;
use App\Outbox\Runtime\Messenger\ReceivedEventIds;
use App\Outbox\Runtime\Scope\Scope;
use App\Outbox\Runtime\Scope\Scopes;

/** Lets each consumer handle an event once, however often it is delivered. */
class Inbox implements InboxInterface
{
    public function __construct(
        private InboxTable $table,
        private Transactions $transactions,
        private Scopes $scopes,
        private ReceivedEventIds $receivedIds,
    ) {}

    public function handleOnce(object $message, string $consumer, callable $work, bool $readCommitted = false): mixed
    {
        if (1 !== preg_match('/^[^\0]{1,190}$/Du', $consumer)) {
            throw new \InvalidArgumentException(
                sprintf('The consumer name "%s" must have 1 to 190 characters.', $consumer),
            );
        }
        $eventId = $this->receivedIds->find($message) ?? EventId::of($message);
        if (null === $eventId) {
            return $work();
        }

        return $this->scopes->run(
            Scope::withoutMessages($this->transactions),
            fn() => $this->table->record($eventId, $consumer, get_debug_type($message)) ? $work() : null,
            // Closing the entity manager would fail the message's other handlers, and its retry in this worker.
            $this->receivedIds->isFromWorker($message),
            $readCommitted,
        );
    }
}
