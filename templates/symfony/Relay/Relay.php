<?php

declare(strict_types=1);

namespace App\Outbox\Relay;

use App\Outbox\Routing\Whitelist;
use App\Outbox\Storage\OutboxMessage;
use App\Outbox\Storage\OutboxMessageFactory;
use App\Outbox\Storage\OutboxRepository;
use Psr\Log\LoggerInterface;

/** Sends pending rows at least once. They stay locked until they are marked, so several relays may run. */
final class Relay
{
    /** @var array<string, true> types that are not on the whitelist; their rows wait for a relay that knows them */
    private array $unknownTypes = [];

    /** @var array<string, array<string, true>> by row, the transports that have it already while another does not */
    private array $delivered = [];

    /** @var list<array{OutboxMessage, \Throwable}> */
    private array $failures = [];

    private bool $needsRestart = false;

    public function __construct(
        private OutboxRepository $repository,
        private OutboxMessageFactory $factory,
        private Whitelist $whitelist,
        private Publisher $publisher,
        private Outages $outages,
        private Metrics $metrics,
        private ?LoggerInterface $logger = null,
    ) {
    }

    /**
     * Returns the number of rows that it fetched. Throws only if the database fails.
     *
     * @param \Closure(): bool $shouldStop asked between two messages
     */
    public function relayBatch(RelayOptions $options, \Closure $shouldStop): int
    {
        try {
            return $this->repository->withLocks(function () use ($options, $shouldStop): int {
                $rows = $this->repository->fetchPending($options->batchSize, $options->cutOverAt, [...array_keys($this->unknownTypes), ...$this->outages->waitingTypes()]);
                $sent = [];
                foreach ($rows as $row) {
                    if (!$shouldStop() && $this->relay($row, $options)) {
                        $sent[] = $row->id;
                    }
                }
                $this->repository->markSent($sent);
                $this->recordFailures($options);

                return \count($rows);
            });
        } catch (\Throwable $error) {
            // What went to a `doctrine://` transport was rolled back.
            $this->delivered = [];
            // A row whose failure spoilt the transaction must not block the others for ever.
            $this->recordFailures($options);

            throw $error;
        } finally {
            $this->failures = [];
        }
    }

    /** Whether a port has been down for long. Unlike Messenger's transports, it may reconnect only in a new process. */
    public function needsRestart(): bool
    {
        return $this->needsRestart;
    }

    private function relay(OutboxMessage $row, RelayOptions $options): bool
    {
        try {
            if (!$this->isKnown($row->type) || !$this->publish($row, $options)) {
                return false;
            }
        } catch (\Throwable $error) {
            $this->noteFailure($row, $error, $options);

            return false;
        }
        unset($this->delivered[$row->id]);
        $this->metrics->add('outbox_published_total', ['type' => $row->type]);

        return true;
    }

    private function isKnown(string $type): bool
    {
        if (!isset($this->unknownTypes[$type]) && !$this->whitelist->allows($type)) {
            $this->unknownTypes[$type] = true;
            $this->logger?->error('Messages of type "{type}" wait in the outbox: no route puts it on the whitelist.', ['type' => $type]);
        }

        return !isset($this->unknownTypes[$type]);
    }

    /** Returns whether every target has the message. */
    private function publish(OutboxMessage $row, RelayOptions $options): bool
    {
        [$envelope, $destination] = $this->factory->restore($row);
        $isComplete = true;
        foreach ($this->publisher->targetsOf($envelope, $destination) as $target) {
            if (isset($this->delivered[$row->id][$target])) {
                continue;
            }
            if ($this->outages->holdsBack($target, $row->type)) {
                $isComplete = false;
                continue;
            }
            try {
                $this->publisher->publish($envelope, $destination, $target);
                $this->outages->noteSuccess($target);
                $this->delivered[$row->id][$target] = true;
            } catch (\Throwable $error) {
                $delay = $this->noteOutage($row, $target, Publisher::isOutage($error) ? $error : throw $error, $options);
                $this->needsRestart = $this->needsRestart || (null !== $destination->port && $delay * 1000 >= $options->brokerWaitMaxMs);
                $isComplete = false;
            }
        }

        return $isComplete;
    }

    /** A broker that is down is not the message's fault, so it costs no attempt. */
    private function noteOutage(OutboxMessage $row, string $target, \Throwable $error, RelayOptions $options): float
    {
        $delay = $this->outages->noteFailure($target, $options);
        $this->outages->holdsBack($target, $row->type);
        $this->metrics->add('outbox_publish_errors_total', ['fault' => 'broker']);
        $this->logger?->error('Cannot send to "{target}"; waiting {delay} s: {error}', ['target' => $target, 'delay' => $delay, 'id' => $row->id, 'error' => $error->getMessage(), 'exception' => $error]);

        return $delay;
    }

    private function noteFailure(OutboxMessage $row, \Throwable $error, RelayOptions $options): void
    {
        $this->failures[] = [$row, $error];
        $this->metrics->add('outbox_publish_errors_total', ['fault' => 'message']);
        if ($row->attempts + 1 >= $options->maxAttempts) {
            unset($this->delivered[$row->id]);
            $this->metrics->add('outbox_failed_total');
        }
        $this->logger?->error('Attempt {attempt} of {max} failed for {type} {id}: {error}', ['attempt' => $row->attempts + 1, 'max' => $options->maxAttempts, 'type' => $row->type, 'id' => $row->id, 'error' => $error->getMessage(), 'exception' => $error]);
    }

    private function recordFailures(RelayOptions $options): void
    {
        foreach ($this->failures as [$row, $error]) {
            [$attempts, $reason] = [$row->attempts + 1, get_debug_type($error).': '.$error->getMessage()];
            if ($attempts >= $options->maxAttempts) {
                $this->repository->markFailed($row->id, $attempts, $reason);
            } else {
                $this->repository->reschedule($row->id, $attempts, $reason, $options->retryDelay($attempts));
            }
        }
    }
}
