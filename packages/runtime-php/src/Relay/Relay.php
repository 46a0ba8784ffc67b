<?php

declare(strict_types=1);

namespace App\Outbox\Runtime\Relay;

use App\Outbox\Runtime\Messenger\OtherServerException;
use App\Outbox\Runtime\Routing\Whitelist;
use App\Outbox\Runtime\Storage\Backlog;
use App\Outbox\Runtime\Storage\Destination;
use App\Outbox\Runtime\Storage\DoctrineOutboxRepository;
use App\Outbox\Runtime\Storage\LegacyNotes;
use App\Outbox\Runtime\Storage\OutboxMessageFactory;
use App\Outbox\Runtime\Storage\OutboxRepository;
use App\Outbox\Runtime\Storage\OutboxRow;
use Psr\Log\LoggerInterface;
use Symfony\Component\Messenger\Envelope;

/** Sends pending rows at least once. They stay locked until they are marked, so several relays may run. */
final class Relay
{
    /** After so many failures of a target in a row, another message tries it too. */
    private const DOUBT_AFTER = 3;

    /** How many rows beyond the batch may be that other message. */
    private const PROBE_ROWS = 20;

    /** @var array<string, true> types that are not on the whitelist; their rows wait for a relay that knows them */
    private array $unknownTypes = [];

    /** @var array<string, array<string, true>> by row, the transports that have it already while another does not */
    private array $delivered = [];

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
                $rows = false === $leader?->take() ? [] : $this->fetch($options->batchSize, $options);
                [$sent, $dropped] = [[], []];
                foreach ($rows as [$row, $aggregate]) {
                    $this->seen[$row->id] = true;
                    if ($shouldStop() || false === $leader?->keep()) {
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
                        } else {
                            $this->assertLocks($row);
                        }
                    }
                }
                if ($options->recovers) {
                    $this->table->markRecovered($sent);
                } else {
                    $this->repository->markSent($sent);
                }
                $this->backPressure?->markDropped($dropped);
                if ($options->clearsSent) {
                    $this->table->clearPayloads([...$sent, ...array_column($dropped, 'id')]);
                }
                $this->recordFailures($options);
                if ($options->recovers) {
                    $this->backlog?->renew($this->unknownTypes());
                }

                return \count($rows);
            });
        } catch (\Throwable $error) {
            // What went to a `doctrine://` transport was rolled back.
            $this->delivered = [];
            // A row whose failure spoilt the transaction must not block the others for ever.
            $this->recordFailures($options);

            throw $error;
        } finally {
            [$this->failures, $this->seen, $this->heldUp] = [[], [], []];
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
        $rows = $options->recovers
            ? $this->table->fetchUnconfirmed($limit, $options->graceMs, $exceptTypes)
            : $this->repository->fetchPending($limit, $options->cutOverAt, $exceptTypes);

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
            $this->noteFailure($row, $error, $options);

            return false;
        }
        unset($this->delivered[$row->id]);
        $this->metrics->addPublished($row);
        if ($options->recovers) {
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
        [$envelope, $destination] = $this->factory->restore($row);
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
        if ($this->isInDoubt($row, $target, $options) && $this->takesAnother($target, $options)) {
            return $this->sendSuspect($row, $envelope, $destination, $target, $options);
        }
        $delay = $this->noteOutage($row, $target, $error, $options);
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
            if ($options->recovers) {
                $this->publisher->assertServer($envelope, $destination, $target);
            }
            $this->publisher->publish($envelope, $destination, $target);
        } catch (\Throwable $error) {
            return Publisher::isOutage($error) ? $error : throw $error;
        }
        $this->outages->noteSuccess($target);
        $this->delivered[$row->id][$target] = true;

        return null;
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

    /** Sends one later row to the target, and returns whether it got through. */
    private function takesAnother(string $target, RelayOptions $options): bool
    {
        $next = [];
        foreach ($this->fetch($options->batchSize + self::PROBE_ROWS, $options) as [$row, $aggregate]) {
            if (null !== $row->waitsFor) {
                // Only a row about something else may pass the first of a backlog.
                $next["$row->aggregateType $row->aggregateId"] ??= $row;
            } elseif (!isset($this->seen[$row->id])) {
                $next[$aggregate] ??= $row;
            }
        }
        $others = array_filter(
            $next,
            fn(OutboxRow $row): bool => !isset($this->seen[$row->id]) && !isset($this->delivered[$row->id][$target]),
        );
        // The next row may have the same fault, so chance decides. Rows that have not failed yet come first.
        shuffle($others);
        usort($others, static fn(OutboxRow $one, OutboxRow $other): int => $one->attempts <=> $other->attempts);
        foreach ($others as $row) {
            try {
                [$envelope, $destination] = $this->factory->restore($row);
                $targets = $this->publisher->targetsOf($envelope, $destination);
                if (!\in_array($target, $targets, true)) {
                    continue;
                }
                $isTaken = null === $this->trySend($row, $envelope, $destination, $target, $options);
                if ($isTaken && null !== $row->waitsFor && [$target] === $targets) {
                    // Its turn may come in another worker, which would send it again.
                    $this->table->markRecovered([$row->id]);
                }

                return $isTaken;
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
            self::toNote($error->getMessage(), $options),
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
    private function noteOutage(OutboxRow $row, string $target, \Throwable $error, RelayOptions $options): float
    {
        $delay = $this->outages->noteFailure($target, $options);
        $this->outages->holdsBack($target, $row->type);
        $this->metrics->add('outbox_publish_errors_total', ['fault' => 'broker']);
        if ($options->logsOutageOnce && $this->outages->failures($target) > 1) {
            return $delay;
        }
        $this->logger?->error('Cannot send to "{target}"; waiting {delay} s: {error}', [
            'target' => $target,
            'delay' => $delay,
            'id' => $row->id,
            'error' => $error->getMessage(),
            'exception' => $error,
        ]);

        return $delay;
    }

    private function noteFailure(OutboxRow $row, \Throwable $error, RelayOptions $options): void
    {
        $this->failures[] = [$row, $error];
        $this->metrics->add('outbox_publish_errors_total', ['fault' => 'message']);
        if ($row->attempts + 1 >= $options->maxAttempts) {
            unset($this->delivered[$row->id]);
            $this->metrics->add('outbox_failed_total');
        }
        $this->logger?->error('Attempt {attempt} of {max} failed for {type} {id}: {error}', [
            'attempt' => $row->attempts + 1,
            'max' => $options->maxAttempts,
            'type' => $row->type,
            'id' => $row->id,
            'error' => $error->getMessage(),
            'exception' => $error,
        ]);
    }

    /** Recovery finds its rows by their note, so that stays in front of the reason. */
    private static function toNote(string $reason, RelayOptions $options): string
    {
        return $options->recovers ? LegacyNotes::NOT_CONFIRMED . "; $reason" : $reason;
    }

    private function recordFailures(RelayOptions $options): void
    {
        foreach ($this->failures as [$row, $error]) {
            $attempts = $row->attempts + 1;
            $reason = self::toNote(get_debug_type($error) . ': ' . $error->getMessage(), $options);
            if ($attempts >= $options->maxAttempts) {
                $this->repository->markFailed($row->id, $attempts, $reason);
            } else {
                $this->repository->reschedule($row->id, $attempts, $reason, $options->retryDelay($attempts));
            }
        }
    }
}
