<?php

declare(strict_types=1);

namespace Outboxify\Bundle\Scope;

use Doctrine\DBAL\Exception\DriverException;
use Outboxify\Bundle\Doctrine\LockLimit;
use Outboxify\Bundle\Doctrine\Transactions;
use Outboxify\Bundle\Messenger\AmqpTransports;
use Outboxify\Bundle\Messenger\DirectConfirms;
use Outboxify\Bundle\Messenger\SendError;
use Outboxify\Bundle\RecoveryMode;
use Outboxify\Bundle\Settings;
use Psr\Log\LoggerInterface;
use Symfony\Component\Messenger\Envelope;
use Symfony\Component\Messenger\Transport\Sender\SenderInterface;

/** @internal watches the direct publishes of stored messages, and records the outcome in their rows */
final class LegacySends
{
    private const BATCH_SIZE = 100;
    private const BATCH_WAIT_IN_NANOSECONDS = 1_000_000_000;

    /** A command may work on until recovery takes a row whose confirm it has not read. A request ends soon. */
    private const CONFIRM_WAIT_IN_SECONDS = 'cli' === \PHP_SAPI ? 5 : 1;

    /** The end of a process waits for the broker anyway, when it closes the connection. */
    private const LAST_CONFIRM_WAIT_IN_SECONDS = 15;

    /** @var \WeakMap<object, string[]> the transports of a row that do not have its message yet */
    private \WeakMap $missing;

    /** @var \WeakMap<object, int|float> when the grace period of a row began; INF once recovery has sent it */
    private \WeakMap $storedAt;

    /** @var array<string, bool> by row, whether its message was sent */
    private array $outcomes = [];

    /** @var array<string, array{list<string>, \Throwable}> by transport, the rows whose connection has broken */
    private array $broken = [];

    /** @var (\Closure(list<string>, string, \Throwable): void)|null puts such rows into the transport's backlog */
    public ?\Closure $onOutage = null;

    private int|float $dueAt = 0;
    private bool $flushesAtShutdown = false;

    /** In a batch, whether it has made a send. */
    private ?bool $batchHasSend = null;
    private \Closure $write;
    private ?\Closure $renew = null;

    public function __construct(
        private Transactions $transactions,
        private ?LoggerInterface $logger = null,
        private ?DirectConfirms $confirms = null,
    ) {
        $this->missing = new \WeakMap();
        $this->storedAt = new \WeakMap();
    }

    /**
     * @param string[]                            $transports
     * @param \Closure(string[], bool): void      $write      records in rows whether they were sent
     * @param (\Closure(string[]): string[])|null $renew      restarts their grace period; returns the recovered ones
     */
    public function watch(object $stamp, array $transports, \Closure $write, ?\Closure $renew = null): void
    {
        $this->missing[$stamp] = $transports;
        $this->storedAt[$stamp] = hrtime(true);
        [$this->write, $this->renew] = [$write, $renew];
    }

    public function isWatching(Envelope $envelope): bool
    {
        $stamp = $envelope->last(Settings::stampClass());

        return null !== $stamp && [] !== ($this->missing[$stamp] ?? []);
    }

    /** Sends an envelope. Its row counts as sent when the last of its transports has taken it. */
    public function send(Envelope $envelope, SenderInterface $sender, string $transport): Envelope
    {
        if (!$this->isWatching($envelope)) {
            return $sender->send($envelope);
        }
        $stamp = $envelope->last(Settings::stampClass());
        if ($this->isRecovered($stamp)) {
            return $envelope;
        }
        AmqpTransports::discardLateConfirms($sender);
        $this->note($stamp->getEventId(), false);
        // A caller's rollback would take back what went to `doctrine://`.
        $isFinal = 0 === $this->transactions->level() || !$this->transactions->cover($sender);
        $isLast = [$transport] === array_values($this->missing[$stamp]);
        $onTaken = function () use ($stamp, $transport, $isFinal): void {
            $this->missing[$stamp] = array_diff($this->missing[$stamp], $isFinal ? [$transport] : []);
            $this->note($stamp->getEventId(), [] === $this->missing[$stamp]);
        };
        $send = static fn(): Envelope => $sender->send($envelope);
        $onOutage = function (\Throwable $error) use ($stamp, $transport): void {
            $this->note($stamp->getEventId(), false);
            $this->broken[$transport] = [[...$this->broken[$transport][0] ?? [], $stamp->getEventId()], $error];
        };
        if (null === $this->confirms) {
            $sent = $send();
            $onTaken();
        } else {
            $sent = $this->confirms->send($send, $onTaken, $onOutage);
        }
        if ($isLast) {
            $this->flushBeforeRecovery();
        }

        return $sent;
    }

    /**
     * Calls a port. It may have swallowed an error, so only with recovery do its rows count as sent when it returns.
     *
     * @param object[] $stamps those of its rows
     */
    public function callPort(array $stamps, \Closure $call): void
    {
        if (
            [] !== $stamps &&
            \count(array_filter($stamps, fn($each) => $this->isRecovered($each))) === \count($stamps)
        ) {
            return;
        }
        $ids = array_map(static fn(object $stamp): string => $stamp->getEventId(), $stamps);
        try {
            $call();
        } catch (\Throwable $error) {
            $this->noteFailed($ids);

            throw $error;
        }
        foreach (RecoveryMode::recovers() ? $ids : [] as $id) {
            $this->note($id, true);
        }
        $this->flushBeforeRecovery();
    }

    /** @param string[] $ids rows whose message may not have left */
    public function noteFailed(array $ids): void
    {
        foreach ($ids as $id) {
            $this->note($id, false);
        }
    }

    /** Makes several sends, which share the wait for their confirms and marks. */
    public function inBatch(\Closure $sendAll): void
    {
        [$outer, $this->batchHasSend] = [$this->batchHasSend, false];
        try {
            $sendAll();
        } finally {
            [$hasSend, $this->batchHasSend] = [$this->batchHasSend, $outer];
            if ($hasSend) {
                $this->flushBeforeRecovery();
            }
        }
    }

    /** For a process that sends many messages, or runs for long. */
    public function flushIfDue(): void
    {
        if (\count($this->outcomes) >= self::BATCH_SIZE || hrtime(true) >= $this->dueAt) {
            $this->flush();
        }
    }

    /** Records the outcomes, unless a transaction is open. Never throws: a lost outcome costs one duplicate. */
    public function flush(): void
    {
        try {
            $mayWrite = fn(): bool => [] !== $this->outcomes && $this->transactions->isIdle();
            // Without a new outcome, it only reads the confirms that have come late.
            $this->confirms?->await($mayWrite() ? self::CONFIRM_WAIT_IN_SECONDS : 0);
            if (!$mayWrite()) {
                return;
            }
            [$outcomes, $this->outcomes, $broken, $this->broken] = [$this->outcomes, [], $this->broken, []];
            foreach ($broken as $transport => [$ids, $error]) {
                $this->onOutage?->__invoke($ids, (string) $transport, $error);
            }
            foreach ([false, true] as $wasSent) {
                foreach (array_chunk(array_keys($outcomes, $wasSent, true), self::BATCH_SIZE) as $ids) {
                    ($this->write)($ids, $wasSent);
                }
            }
        } catch (\Throwable $error) {
            // A later call tries again. While the table is locked, it gets no new rows.
            if ($error instanceof DriverException && LockLimit::isTimeout($error)) {
                $this->outcomes += $outcomes ?? [];
            }
            $this->logger?->warning(
                'Could not record direct publishes in the outbox, so the relay may repeat them: {error}',
                ['error' => SendError::describe($error)],
            );
        }
    }

    /** The process may be stopped once it has answered, or work on for longer than the grace period. */
    private function flushBeforeRecovery(): void
    {
        if (null !== $this->batchHasSend) {
            $this->batchHasSend = true;
            $this->flushIfDue();
        } elseif (RecoveryMode::recovers()) {
            $this->flush();
        }
    }

    private function flushAtShutdown(): void
    {
        $this->confirms?->await(self::LAST_CONFIRM_WAIT_IN_SECONDS, true);
        $this->flush();
    }

    /** A send that comes late, as after a long transaction, takes its row back from recovery or leaves it to that. */
    private function isRecovered(object $stamp): bool
    {
        $ageMs = (hrtime(true) - ($this->storedAt[$stamp] ??= hrtime(true))) / 1e6;
        $isLate = RecoveryMode::recovers() && $ageMs > RecoveryMode::graceMs() / 2;
        try {
            if ($isLate && null !== $this->renew && $this->transactions->isIdle()) {
                $this->storedAt[$stamp] = [] === ($this->renew)([$stamp->getEventId()]) ? hrtime(true) : \INF;
            }
        } catch (\Throwable) {
            // A duplicate is better than a send that depends on the database.
        }

        return \INF === $this->storedAt[$stamp];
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
            register_shutdown_function(static fn() => $self->get()?->flushAtShutdown());
        }
    }
}
