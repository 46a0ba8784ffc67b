<?php

declare(strict_types=1);

namespace Outboxify\Bundle\Relay;

use Outboxify\Bundle\Doctrine\LockLimit;
use Outboxify\Bundle\Messenger\OtherServerException;
use Outboxify\Bundle\Messenger\SendError;
use Outboxify\Bundle\Routing\Whitelist;
use Outboxify\Bundle\Storage\Backlog;
use Outboxify\Bundle\Storage\BacklogWatch;
use Outboxify\Bundle\Storage\Destination;
use Outboxify\Bundle\Storage\DoctrineOutboxRepository;
use Outboxify\Bundle\Storage\LegacyNotes;
use Outboxify\Bundle\Storage\OutboxMessageFactory;
use Outboxify\Bundle\Storage\OutboxRepository;
use Outboxify\Bundle\Storage\OutboxRow;
use Psr\Log\LoggerInterface;
use Symfony\Component\Messenger\Envelope;

/** Sends pending rows at least once. They stay locked until they are marked, so several relays may run. */
final class Relay
{
    /** After so many failures of a target in a row, another message tries it too. */
    private const DOUBT_AFTER = 3;

    /** How many rows beyond the batch may be that other message. */
    private const PROBE_ROWS = 20;

    /** The first row of a backlog may be passed by one of its own aggregate once it is so old. */
    private const STUCK_IN_SECONDS = 5;

    /** Another relay may have waited in vain for the confirm of a row that is so old. */
    private const OVERDUE_IN_SECONDS = 4;

    /** So many bytes of payload may be on their way to the broker at once. */
    private const MAX_BYTES_TOGETHER = 4_000_000;

    /** @var array<string, true> types that are not on the whitelist; their rows wait for a relay that knows them */
    private array $unknownTypes = [];

    /** @var array<string, array<string, true>> by row, the transports that have it already while another does not */
    private array $delivered = [];

    /** @var array<string, array<string, true>> by row, the transports that have refused it ahead of its turn */
    private array $refused = [];

    /** @var array<string, bool> the rows that were sent together with others, and whether the broker has answered */
    private array $sentAhead = [];

    /** @var array<string, \Throwable|null> by target, the outcome of the last send in this batch */
    private array $outcomes = [];

    /** @var list<array{OutboxRow, \Throwable}> */
    private array $failures = [];

    /** @var array<string, true> the rows of this batch that have had their turn */
    private array $seen = [];

    /** @var array<string, string> the aggregates of this batch that have a row which is not sent */
    private array $heldUp = [];

    /** The row during whose send the transaction was last lost. */
    private ?string $interrupted = null;

    private bool $isLastTry = false;
    private bool $needsRestart = false;

    public function __construct(
        private OutboxRepository $repository,
        private OutboxMessageFactory $factory,
        private Whitelist $whitelist,
        private Publisher $publisher,
        private Outages $outages,
        private Metrics $metrics,
        private DoctrineOutboxRepository $table,
        private ?RowOrder $orderedRows = null,
        private ?Sampling $backPressure = null,
        private ?LoggerInterface $logger = null,
        private ?Leader $leader = null,
        private ?Backlog $backlog = null,
        private ?BacklogWatch $watch = null,
        private ?LockLimit $lockLimit = null,
    ) {}

    /** Throws if the options cannot work. */
    public function start(RelayOptions $options): void
    {
        if ('off' !== $options->leader && null === $this->leader) {
            throw self::missingPart('OUTBOX_LEADER', 'leader', '"composer require symfony/lock", then ');
        }
        if ('none' !== $options->order && null === $this->orderedRows) {
            throw self::missingPart('OUTBOX_ORDER', 'ordering');
        }
        if ([] !== $options->lowPriorityTypes && null === $this->backPressure) {
            throw self::missingPart('OUTBOX_LOW_PRIORITY_TYPES', 'low-priority');
        }
        $this->backPressure?->assertTypes($options);
        $this->leader($options)?->prepare($options);
    }

    public function end(RelayOptions $options): void
    {
        $this->leader($options)?->release();
    }

    /**
     * Returns the number of rows that it fetched. Throws only if the database fails.
     *
     * @param \Closure(): bool $shouldStop asked between two messages
     * @param bool             $isLastTry  the process will not wait for a target that is down
     */
    public function relayBatch(RelayOptions $options, \Closure $shouldStop, bool $isLastTry = false): int
    {
        $this->isLastTry = $isLastTry;
        try {
            $leader = $this->leader($options);
            // A new lead is committed first, so that the other relays see it and need not wait for the batch.
            if (null !== $leader && !$leader->leads() && !$this->repository->withLocks([$leader, 'take'])) {
                return 0;
            }

            return $this->repository->withLocks(function () use ($options, $shouldStop, $leader): int {
                // Before any send: a batch that gave up its marks would repeat its messages.
                if (null !== $options->lockWaitSeconds) {
                    $this->lockLimit?->within($options->lockWaitSeconds, [$this->table, 'reserveForWrites']);
                }
                $rows = false === $leader?->take() ? [] : $this->fetch($options->batchSize, $options);
                [$sent, $dropped] = [[], []];
                foreach ($rows as $at => [$row, $aggregate]) {
                    $this->seen[$row->id] = true;
                    // What the broker has answered is recorded first, or another worker would repeat it.
                    $isAnswered = $this->sentAhead[$row->id] ?? false;
                    if ((!$isAnswered && $shouldStop()) || false === $leader?->keep()) {
                        break;
                    }
                    if (!isset($this->delivered[$row->id]) && $this->backPressure?->drops($row, $options)) {
                        $dropped[] = $row;
                    } elseif (!isset($this->heldUp[$aggregate])) {
                        // Also during the send, which may try another row.
                        $this->heldUp[$aggregate] = $aggregate;
                        if ($this->relay($row, $options)) {
                            $sent[] = $row->id;
                            unset($this->heldUp[$aggregate]);
                            if (null !== $row->waitsFor && !isset($this->sentAhead[$row->id]) && !$shouldStop()) {
                                $this->sendAhead($row, array_column(\array_slice($rows, $at + 1), 0));
                            }
                            unset($this->sentAhead[$row->id]);
                        } else {
                            $this->assertLocks($row);
                            if (null !== $row->waitsFor && \in_array($row, array_column($this->failures, 0), true)) {
                                // The row leaves the backlog, which goes on without it.
                                unset($this->heldUp[$aggregate], $this->sentAhead[$row->id]);
                            }
                        }
                    }
                }
                if ($options->recovers) {
                    $this->table->markRecovered($sent);
                } else {
                    $this->repository->markSent($sent);
                }
                $this->backPressure?->markDropped($dropped);
                $this->recordFailures($options);
                if ($options->recovers) {
                    $this->renewHolds();
                }

                return \count($rows);
            });
        } catch (\Throwable $error) {
            // What went to a `doctrine://` transport was rolled back.
            [$this->delivered, $this->sentAhead] = [[], []];
            // A row whose failure spoilt the transaction must not block the others for ever.
            $this->recordFailures($options);

            throw $error;
        } finally {
            [$this->failures, $this->seen, $this->heldUp, $this->outcomes] = [[], [], [], []];
        }
    }

    /** Whether a target has been down for long that may reconnect only in a new process. */
    public function needsRestart(): bool
    {
        return $this->needsRestart;
    }

    /** @return list<string> the types that have no route, or whose broker is down */
    public function skippedTypes(): array
    {
        return [...$this->unknownTypes(), ...$this->outages->waitingTypes()];
    }

    /** @return list<string> the types that have been found to have no route */
    public function unknownTypes(): array
    {
        return array_keys($this->unknownTypes);
    }

    /** Whether the type has a route. One that has none is logged, and skipped from then on. */
    public function isKnown(string $type): bool
    {
        if (!isset($this->unknownTypes[$type]) && !$this->whitelist->allows($type)) {
            $this->unknownTypes[$type] = true;
            $this->logger?->error('Messages of type "{type}" wait in the outbox: no route puts it on the whitelist.', [
                'type' => $type,
            ]);
        }

        return !isset($this->unknownTypes[$type]);
    }

    private function leader(RelayOptions $options): ?Leader
    {
        return 'off' === $options->leader ? null : $this->leader;
    }

    private static function missingPart(string $setting, string $part, string $first = ''): \LogicException
    {
        return new \LogicException(
            "$setting needs a part that this relay lacks. Run $first\"outboxify relay --with $part --write\".",
        );
    }

    /** @return list<array{OutboxRow, string}> each row with a key; the rows of one key have to be sent in order */
    private function fetch(int $limit, RelayOptions $options): array
    {
        $exceptTypes = $this->skippedTypes();
        if ('none' !== $options->order || 'off' !== $options->leader) {
            return $this->orderedRows->claim($limit, $options, $exceptTypes, array_values($this->heldUp));
        }
        $rows = match (true) {
            $options->recovers => $this->table->fetchUnconfirmed($limit, $options->graceMs, $exceptTypes),
            $options->runsBesideRecovery => $this->table->fetchForRelay($limit, $options->cutOverAt, $exceptTypes),
            default => $this->repository->fetchPending($limit, $options->cutOverAt, $exceptTypes),
        };

        return array_map(
            static fn(OutboxRow $row): array => [$row, $row->waitsFor ?? $row->id],
            $options->recovers ? [...$this->claimBacklogs($limit), ...$rows] : $rows,
        );
    }

    /** @return list<OutboxRow> */
    private function claimBacklogs(int $limit): array
    {
        $rows = [];
        foreach ($this->backlog?->findDestinations() ?? [] as $destination) {
            if (!$this->outages->isDown($destination)) {
                array_push($rows, ...$this->backlog->claim($destination, $limit, $this->unknownTypes()));
            }
        }

        return $rows;
    }

    /** Only an attempt renews a hold. */
    private function renewHolds(): void
    {
        foreach (array_intersect($this->backlog?->findDestinations() ?? [], array_keys($this->outcomes)) as $target) {
            if (false !== $this->watch?->noteAttempt($target, $this->outcomes[$target], time())) {
                $this->backlog->renew($target, $this->unknownTypes());
            }
        }
    }

    /**
     * Sends the rows that follow one which got through, all at once. Their turns then only record the outcome. A row
     * without an answer is sent alone in its turn, which finds the one that is at fault.
     *
     * @param list<OutboxRow> $rows
     */
    private function sendAhead(OutboxRow $first, array $rows): void
    {
        [$envelope, $destination] = $this->factory->restore($first);
        $targets = null === $destination->port ? $this->publisher->targetsOf($envelope, $destination) : [];
        foreach ($targets as $target) {
            $envelopes = $this->restoreRun($rows, $first->waitsFor, $targets, $target);
            foreach ($this->publisher->publishTogether($envelopes, $envelope, $target) as $id => $isTaken) {
                $this->sentAhead[$id] = null !== $isTaken && ($this->sentAhead[$id] ?? true);
                if (true === $isTaken) {
                    $this->delivered[$id][$target] = true;
                } elseif (false === $isTaken) {
                    $this->refused[$id][$target] = true;
                }
            }
        }
    }

    /**
     * Yields the messages for a target one at a time, up to the first row that needs a turn of its own.
     *
     * @param list<OutboxRow> $rows
     * @param list<string>    $working the targets that have just taken a message
     *
     * @return \Generator<string, Envelope>
     */
    private function restoreRun(array $rows, string $backlog, array $working, string $target): \Generator
    {
        $bytes = 0;
        foreach ($rows as $row) {
            $isInDoubt = false === ($this->sentAhead[$row->id] ?? null);
            if ($row->waitsFor !== $backlog || $isInDoubt || $bytes >= self::MAX_BYTES_TOGETHER) {
                return;
            }
            try {
                [$envelope, $destination] = $this->restore($row);
                $targets = $this->publisher->targetsOf($envelope, $destination);
                $this->publisher->assertServer($envelope, $destination, $target);
                $bytes += \strlen($row->payload);
            } catch (\Throwable) {
                return;
            }
            if ([] !== array_diff($targets, $working)) {
                return;
            }
            if (\in_array($target, $targets, true) && !$this->hasAnswered($target, $row)) {
                yield $row->id => $envelope;
            }
        }
    }

    private function hasAnswered(string $target, OutboxRow $row): bool
    {
        return isset($this->delivered[$row->id][$target]) || isset($this->refused[$row->id][$target]);
    }

    /** @return array{Envelope, Destination} */
    private function restore(OutboxRow $row): array
    {
        try {
            [$envelope, $destination] = $this->factory->restore($row);
        } catch (\UnexpectedValueException $error) {
            throw OutboxRow::EMPTIED === $row->payload
                ? new EmptiedRowException('its message was removed when it was first sent')
                : $error;
        }
        // A message that has left in time is only waiting to be marked.
        $hasLeft = isset($this->delivered[$row->id]) && ($this->sentAhead[$row->id] ?? false);

        return [$hasLeft ? $envelope : Lifetime::deduct($envelope, $row), $destination];
    }

    private function relay(OutboxRow $row, RelayOptions $options): bool
    {
        try {
            if (!$this->isKnown($row->type) || !$this->publish($row, $options)) {
                return false;
            }
        } catch (OtherServerException $error) {
            $this->skipServer($error);

            return false;
        } catch (\Throwable $error) {
            // takesAnother() may have sent and marked it, before its large payload was read for this turn.
            if (!($error instanceof EmptiedRowException && isset($this->delivered[$row->id]))) {
                $this->noteFailure($row, $error, $options);

                return false;
            }
        }
        unset($this->delivered[$row->id]);
        $this->metrics->addPublished($row);
        // A backlog is logged as a whole.
        if ($options->recovers && null === $row->waitsFor) {
            $this->logger?->warning('Recovered {type} {id}, whose own send was never confirmed.', [
                'type' => $row->type,
                'id' => $row->id,
            ]);
        }

        return true;
    }

    private function skipServer(OtherServerException $error): void
    {
        if ($this->table->skipServer($error->description)) {
            $this->logger?->warning($error->getMessage());
        }
    }

    /**
     * Ends a batch whose rows may be another relay's by now. The row loses an attempt only if that happens to it twice.
     */
    private function assertLocks(OutboxRow $row): void
    {
        try {
            $this->table->assertLocks();
        } catch (\Exception $error) {
            if ($this->interrupted !== $row->id && 0 === $row->attempts && !$this->isLastTry) {
                $this->failures = array_values(
                    array_filter($this->failures, static fn(array $failure): bool => $failure[0] !== $row),
                );
            }
            $this->interrupted = $row->id;

            throw $error;
        }
    }

    /** Returns whether every target has the message. */
    private function publish(OutboxRow $row, RelayOptions $options): bool
    {
        [$envelope, $destination] = $this->restore($row);
        $isComplete = true;
        $targets = $this->publisher->targetsOf($envelope, $destination);
        // While a row waits for one target, no worker repeats it to the others.
        foreach (array_unique([...array_intersect($targets, [$row->waitsFor]), ...$targets]) as $target) {
            if (isset($this->delivered[$row->id][$target])) {
                continue;
            }
            $isComplete = $this->publishTo($row, $envelope, $destination, $target, $options) && $isComplete;
            if (!$isComplete && null !== $row->waitsFor) {
                $this->moveBacklogRow($row, $target);
                break;
            }
        }

        return $isComplete;
    }

    /** A row that has got through to one target must not hold that up while another is down. */
    private function moveBacklogRow(OutboxRow $row, string $target): void
    {
        if ($target !== $row->waitsFor && $this->outages->isDown($target)) {
            $this->backlog->add([$row->id], $target);
        }
    }

    private function publishTo(
        OutboxRow $row,
        Envelope $envelope,
        Destination $destination,
        string $target,
        RelayOptions $options,
    ): bool {
        if ($this->outages->holdsBack($target, $row->type)) {
            return false;
        }
        $error = $this->trySend($row, $envelope, $destination, $target, $options);
        if (null === $error) {
            return true;
        }
        if ($this->isPassed($row, $target, $error, $options)) {
            return $this->sendSuspect($row, $envelope, $destination, $target, $options);
        }
        $this->noteOutage($row, $target, $error, $options);
        $delay = $options->outageDelay($this->outages->failures($target));
        $this->needsRestart =
            $this->needsRestart ||
            ($delay * 1000 >= $options->brokerWaitMaxMs &&
                !$this->publisher->reconnects($envelope, $destination, $target));

        return false;
    }

    /** Returns the error if it looks like an outage. Any other is thrown. */
    private function trySend(
        OutboxRow $row,
        Envelope $envelope,
        Destination $destination,
        string $target,
        RelayOptions $options,
    ): ?\Throwable {
        try {
            $this->publisher->assertServer($envelope, $destination, $target);
            if (isset($this->refused[$row->id][$target])) {
                unset($this->refused[$row->id]);

                throw new RefusedException(RefusedException::NACK);
            }
            $isOverdue = $options->recovers || $row->ageInSeconds >= self::OVERDUE_IN_SECONDS;
            $this->publisher->publish($envelope, $destination, $target, $isOverdue);
        } catch (\Throwable $error) {
            if ($options->recovers && $error instanceof RefusedException) {
                // A nack is an answer, so the broker works.
                $this->noteAnswer($target);

                throw $error;
            }

            return Publisher::isOutage($error) ? $error : throw $error;
        }
        $this->noteAnswer($target);
        $this->delivered[$row->id][$target] = true;

        return null;
    }

    private function noteAnswer(string $target): void
    {
        $this->outages->noteSuccess($target);
        $this->outcomes[$target] = null;
    }

    /** Whether another row gets through where this one has failed. */
    private function isPassed(OutboxRow $row, string $target, \Throwable $error, RelayOptions $options): bool
    {
        if (null === $row->waitsFor) {
            return $this->isInDoubt($row, $target, $options) && $this->takesAnother($target, $options);
        }
        if (SendError::isUnreachable($error)) {
            return false;
        }
        // New messages wait behind this row, and their delivery ranks above order. Each probe risks more of that.
        $probes = $row->ageInSeconds >= self::STUCK_IN_SECONDS ? ['next', 'random', 'any'] : ['next', 'random'];
        // A probe that hangs shows an outage, which could end during a further one.
        $end = Outages::now() + 1;
        foreach ($probes as $probe) {
            if (Outages::now() < $end && $this->takesAnother($target, $options, $probe)) {
                return true;
            }
        }

        return false;
    }

    /**
     * Messenger reports a message that the broker will never take like a broker that is down. Only another message can
     * tell.
     */
    private function isInDoubt(OutboxRow $row, string $target, RelayOptions $options): bool
    {
        $failures = $this->outages->failures($target) + 1;

        return $this->isLastTry ||
            $row->attempts > 0 ||
            $failures >= self::DOUBT_AFTER ||
            $options->outageDelay($failures) * 1000 >= $options->brokerWaitMaxMs;
    }

    /**
     * Sends one later row to the target, and returns whether it got through.
     *
     * @param 'next'|'random'|'any' $probe the next or a random row that is the first of its aggregate, or any row
     */
    private function takesAnother(string $target, RelayOptions $options, string $probe = 'random'): bool
    {
        $next = [];
        foreach ($this->fetch($options->batchSize + self::PROBE_ROWS, $options) as [$row, $aggregate]) {
            if (null !== $row->waitsFor) {
                $next['any' === $probe ? $row->id : "$row->aggregateType $row->aggregateId"] ??= $row;
            } elseif (!isset($this->seen[$row->id])) {
                $next[$aggregate] ??= $row;
            }
        }
        $others = array_filter(
            $next,
            fn(OutboxRow $row): bool => !isset($this->seen[$row->id]) && !$this->hasAnswered($target, $row),
        );
        // The next row may have the same fault, so chance decides. Rows that have not failed yet come first.
        if ('next' !== $probe) {
            shuffle($others);
        }
        usort($others, static fn(OutboxRow $one, OutboxRow $other): int => $one->attempts <=> $other->attempts);
        foreach ($others as $row) {
            try {
                [$envelope, $destination] = $this->restore($row);
                $targets = $this->publisher->targetsOf($envelope, $destination);
                if (!\in_array($target, $targets, true)) {
                    continue;
                }
                $isTaken = null === $this->trySend($row, $envelope, $destination, $target, $options);
                if ($isTaken && $options->recovers && [$target] === $targets) {
                    // Its turn may come in another worker, which would send it again.
                    $this->table->markRecovered([$row->id]);
                }

                return $isTaken;
            } catch (RefusedException) {
                return $this->refused[$row->id][$target] = true;
            } catch (\Throwable) {
                // That row has a fault of its own, which is counted in its turn.
            }
        }

        return false;
    }

    /** Tries a row once more after another got through, since the broker may have come back in between. */
    private function sendSuspect(
        OutboxRow $row,
        Envelope $envelope,
        Destination $destination,
        string $target,
        RelayOptions $options,
    ): bool {
        $error = $this->trySend($row, $envelope, $destination, $target, $options);
        if (!($error instanceof RefusedException)) {
            return null === $error ? true : throw $error;
        }
        // Its queue is full and others are not. The row steps aside, and loses no attempt.
        $this->repository->reschedule(
            $row->id,
            $row->attempts,
            $error->getMessage(),
            (int) ceil($options->brokerWaitMaxMs / 1000),
        );
        $this->metrics->add('outbox_publish_errors_total', ['fault' => 'broker']);
        $this->logger?->error('"{target}" has no room for {type} {id}: {error}', [
            'target' => $target,
            'type' => $row->type,
            'id' => $row->id,
            'error' => $error->getMessage(),
        ]);

        return false;
    }

    /** A broker that is down is not the message's fault, so it costs no attempt. */
    private function noteOutage(OutboxRow $row, string $target, \Throwable $error, RelayOptions $options): void
    {
        $this->outcomes[$target] = $error;
        $delay = $this->outages->noteFailure($target, $options);
        $this->outages->holdsBack($target, $row->type);
        $this->metrics->add('outbox_publish_errors_total', ['fault' => 'broker']);
        if (null !== $row->waitsFor || ($options->logsOutageOnce && $this->outages->failures($target) > 1)) {
            return;
        }
        $this->logger?->error('Cannot send to "{target}"; waiting {delay} s: {error}', [
            'target' => $target,
            'delay' => $delay,
            'id' => $row->id,
            'error' => SendError::describe($error),
        ]);
    }

    private function noteFailure(OutboxRow $row, \Throwable $error, RelayOptions $options): void
    {
        $this->failures[] = [$row, $error];
        $this->metrics->add('outbox_publish_errors_total', ['fault' => 'message']);
        if (self::isFinal($row, $error, $options)) {
            unset($this->delivered[$row->id]);
            $this->metrics->add('outbox_failed_total');
        }
        if (self::strikesMany($error)) {
            return;
        }
        $this->logger?->error('Attempt {attempt} of {max} failed for {type} {id}: {error}', [
            'attempt' => $row->attempts + 1,
            'max' => $options->maxAttempts,
            'type' => $row->type,
            'id' => $row->id,
            'error' => SendError::describe($error),
            'class' => get_debug_type($error),
        ]);
    }

    /**
     * Each send of a refused message reaches the queues that have room. One outside a backlog may have been refused
     * before, in a backlog or in its own send.
     */
    private static function isFinal(OutboxRow $row, \Throwable $error, RelayOptions $options): bool
    {
        return $row->attempts + 1 >= $options->maxAttempts ||
            $error instanceof EmptiedRowException ||
            $error instanceof LifetimeEndedException ||
            ($error instanceof RefusedException && null === $row->waitsFor);
    }

    /** Such failures are logged once for a batch. */
    private static function strikesMany(\Throwable $error): bool
    {
        return $error instanceof EmptiedRowException ||
            $error instanceof LifetimeEndedException ||
            $error instanceof RefusedException;
    }

    private function recordFailures(RelayOptions $options): void
    {
        $unlogged = [];
        foreach ($this->failures as [$row, $error]) {
            $attempts = $row->attempts + 1;
            $reason = SendError::describe($error);
            if (self::strikesMany($error)) {
                $unlogged[] = $reason;
            } else {
                $reason = get_debug_type($error) . ": $reason";
            }
            $note = $options->recovers ? LegacyNotes::withReason($reason) : $reason;
            if (self::isFinal($row, $error, $options)) {
                $this->repository->markFailed($row->id, $attempts, $note);
            } else {
                $this->repository->reschedule($row->id, $attempts, $note, $options->retryDelay($attempts));
            }
        }
        foreach (array_count_values($unlogged) as $reason => $count) {
            $this->logger?->error('{count} outbox messages were not sent. The reason for each: {reason}', [
                'count' => $count,
                'reason' => $reason,
            ]);
        }
    }
}
