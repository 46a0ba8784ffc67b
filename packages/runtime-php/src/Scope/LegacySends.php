<?php

declare(strict_types=1);

namespace App\Outbox\Runtime\Scope;

use App\Outbox\EventIdStamp;
use App\Outbox\Runtime\Doctrine\Transactions;
use Psr\Log\LoggerInterface;
use Symfony\Component\Messenger\Envelope;
use Symfony\Component\Messenger\Transport\Sender\SenderInterface;

/** @internal watches the legacy sends of stored messages, and notes the outcome on their rows in batches */
final class LegacySends
{
    private const BATCH_SIZE = 100;
    private const BATCH_WAIT_IN_NANOSECONDS = 1_000_000_000;

    /** @var \WeakMap<EventIdStamp, string[]> the transports of a row that do not have its message yet */
    private \WeakMap $missing;

    /** @var array<string, bool> by row, whether its message was sent */
    private array $outcomes = [];

    private int|float $dueAt = 0;
    private bool $flushesAtShutdown = false;
    private \Closure $write;

    public function __construct(private Transactions $transactions, private ?LoggerInterface $logger = null)
    {
        $this->missing = new \WeakMap();
    }

    /**
     * @param string[]                       $transports
     * @param \Closure(string[], bool): void $write      notes on rows whether they were sent
     */
    public function watch(EventIdStamp $stamp, array $transports, \Closure $write): void
    {
        $this->missing[$stamp] = $transports;
        $this->write = $write;
    }

    public function isWatching(Envelope $envelope): bool
    {
        $stamp = $envelope->last(EventIdStamp::class);

        return null !== $stamp && [] !== ($this->missing[$stamp] ?? []);
    }

    /** Sends an envelope. Its row counts as sent when the last of its transports has taken it. */
    public function send(Envelope $envelope, SenderInterface $sender, string $transport): Envelope
    {
        if (!$this->isWatching($envelope)) {
            return $sender->send($envelope);
        }
        $stamp = $envelope->last(EventIdStamp::class);
        try {
            $sent = $sender->send($envelope);
        } catch (\Throwable $error) {
            $this->noteFailed([$stamp->getEventId()]);

            throw $error;
        }
        // A caller's rollback would take back what went to `doctrine://`.
        if (0 === $this->transactions->level() || !$this->transactions->cover($sender)) {
            $this->missing[$stamp] = array_diff($this->missing[$stamp], [$transport]);
        }
        $this->note($stamp->getEventId(), [] === $this->missing[$stamp]);

        return $sent;
    }

    /** @param string[] $ids rows whose message may not have left */
    public function noteFailed(array $ids): void
    {
        foreach ($ids as $id) {
            $this->note($id, false);
        }
    }

    /** For a process that sends many messages, or runs for long. */
    public function flushIfDue(): void
    {
        if (\count($this->outcomes) >= self::BATCH_SIZE || hrtime(true) >= $this->dueAt) {
            $this->flush();
        }
    }

    /** Writes the notes, unless a transaction is open. Never throws: a lost note costs one duplicate. */
    public function flush(): void
    {
        try {
            if ([] === $this->outcomes || !$this->transactions->isIdle()) {
                return;
            }
            [$outcomes, $this->outcomes] = [$this->outcomes, []];
            foreach ([false, true] as $wasSent) {
                foreach (array_chunk(array_keys($outcomes, $wasSent, true), self::BATCH_SIZE) as $ids) {
                    ($this->write)($ids, $wasSent);
                }
            }
        } catch (\Throwable $error) {
            $this->logger?->warning(
                'Could not note legacy sends in the outbox, so the relay may repeat them: {error}',
                ['error' => $error->getMessage(), 'exception' => $error],
            );
        }
    }

    private function note(string $id, bool $wasSent): void
    {
        if ([] === $this->outcomes) {
            $this->dueAt = hrtime(true) + self::BATCH_WAIT_IN_NANOSECONDS;
        }
        $this->outcomes[$id] = $wasSent;
        if (!$this->flushesAtShutdown) {
            // After exit(), and in a script that only boots the kernel, no event marks the end.
            $this->flushesAtShutdown = true;
            $self = \WeakReference::create($this);
            register_shutdown_function(static fn() => $self->get()?->flush());
        }
    }
}
