<?php

declare(strict_types=1);

namespace Outboxify\Bundle;

use Outboxify\Bundle\Doctrine\InboxClaims;
use Outboxify\Bundle\Doctrine\InboxTable;
use Outboxify\Bundle\Doctrine\Transactions;
use Outboxify\Bundle\Messenger\Deliveries;
use Outboxify\Bundle\Messenger\Fingerprints;
use Outboxify\Bundle\Messenger\ReceivedEventIds;
use Outboxify\Bundle\Messenger\Redispatches;
use Outboxify\Bundle\Scope\Scope;
use Outboxify\Bundle\Scope\Scopes;
use Psr\Log\LoggerInterface;

/** Lets each consumer handle an event once, however often it is delivered. Fingerprints says what a copy is. */
class Inbox implements InboxInterface
{
    private Redispatches $redispatches;

    public function __construct(
        private InboxTable $table,
        private Transactions $transactions,
        private Scopes $scopes,
        private ReceivedEventIds $receivedIds,
        private ?InboxClaims $claims = null,
        private ?Deliveries $deliveries = null,
        ?Redispatches $redispatches = null,
        private ?LoggerInterface $logger = null,
        private ?Fingerprints $fingerprints = null,
    ) {
        $this->redispatches = $redispatches ?? new Redispatches();
    }

    /**
     * Runs $work, in no transaction of the inbox, unless this consumer has handled the event. A copy that arrives
     * meanwhile waits. After an error or a crash, the next delivery runs the work again. A message without an id is
     * always handled.
     *
     * @template T
     *
     * @param string        $consumer names the handler in the table; keep it when you rename or move the class
     * @param callable(): T $work
     *
     * @return T|null null for a duplicate
     */
    public function skipDuplicates(string $consumer, object $message, callable $work): mixed
    {
        if (null === $this->claims || null === $this->deliveries) {
            throw new \LogicException('skipDuplicates() needs all arguments of Inbox::__construct(). Pass them on.');
        }
        $eventId = $this->findIdToCheck($consumer, $message);
        if (null === $eventId) {
            return $work();
        }
        $fingerprint = $this->fingerprints?->of($message, $eventId);
        if (!$this->claims->claim($consumer, $eventId, $fingerprint)) {
            $this->logSkip($consumer, $eventId);

            return null;
        }
        $isDone = false;
        try {
            [$result, $isRepeated] = $this->redispatches->watch($consumer, $eventId, $message, $work);
            $isDone = !$isRepeated;

            return $result;
        } finally {
            $this->deliveries->afterDelivery(function (bool $stands) use (
                $consumer,
                $eventId,
                $message,
                $fingerprint,
                $isDone,
            ): void {
                if ($stands && $isDone) {
                    $this->claims->markAsDone($consumer, $eventId, get_debug_type($message), $fingerprint);
                }
                $this->claims->free($consumer, $eventId, $fingerprint);
            });
        }
    }

    public function handleOnce(object $message, string $consumer, callable $work, bool $readCommitted = false): mixed
    {
        $eventId = $this->findIdToCheck($consumer, $message);
        if (null === $eventId) {
            return $work();
        }

        return $this->scopes->run(
            Scope::withoutMessages($this->transactions),
            fn() => $this->recordAndRun($consumer, $eventId, $message, $work),
            // Closing the entity manager would fail the message's other handlers, and its retry in this worker.
            $this->receivedIds->isFromWorker($message),
            $readCommitted,
        );
    }

    private function recordAndRun(string $consumer, string $eventId, object $message, callable $work): mixed
    {
        $fingerprint = $this->fingerprints?->of($message, $eventId);
        if (!$this->table->record($eventId, $consumer, get_debug_type($message), null, $fingerprint)) {
            $this->logSkip($consumer, $eventId);

            return null;
        }
        [$result, $isRepeated] = $this->redispatches->watch($consumer, $eventId, $message, $work);
        if ($isRepeated) {
            $this->table->delete($eventId, $consumer, $fingerprint);
        }

        return $result;
    }

    /** Returns null if the message has no id, or if this consumer's own work has passed it in again. */
    private function findIdToCheck(string $consumer, object $message): ?string
    {
        if (1 !== preg_match('/^[^\0]{1,190}$/Du', $consumer)) {
            throw new \InvalidArgumentException(
                sprintf('The consumer name "%s" must have 1 to 190 characters.', $consumer),
            );
        }
        $eventId = $this->receivedIds->find($message) ?? EventId::of($message);

        return null === $eventId || $this->redispatches->isRunning($consumer, $eventId) ? null : $eventId;
    }

    private function logSkip(string $consumer, string $eventId): void
    {
        $this->logger?->notice('The inbox of {consumer} skipped a copy of {eventId}.', [
            'consumer' => $consumer,
            'eventId' => $eventId,
        ]);
    }
}
