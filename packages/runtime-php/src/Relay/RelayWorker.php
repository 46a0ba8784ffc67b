<?php

declare(strict_types=1);

namespace Outboxify\Bundle\Relay;

use Outboxify\Bundle\Messenger\SendError;
use Psr\Log\LoggerInterface;

/** Runs the relay until a signal or the time limit. */
final class RelayWorker
{
    private const IDLE_MIN_IN_SECONDS = 0.01;
    private const SAMPLE_INTERVAL_IN_SECONDS = 5;

    private float $stopAt = \INF;
    private float $sampleAt = 0;
    private bool $isFailing = false;

    public function __construct(
        private Relay $relay,
        private Outages $outages,
        private Metrics $metrics,
        private MonitoringServer $server,
        private ?LoggerInterface $logger = null,
        private ?Recovery $recovery = null,
    ) {}

    /**
     * Returns false if it ends because a broker or the database is down.
     *
     * @param bool $once end as soon as no row can be sent
     */
    public function run(RelayOptions $options, bool $once): bool
    {
        if ($options->timeLimitMs > 0) {
            $this->stopAt = min($this->stopAt, Outages::now() + $options->timeLimitMs / 1000);
        }
        if ($options->monitoringPort > 0) {
            $this->server->listen($options->monitoringPort);
        }
        $this->relay->start($options);
        try {
            return $this->loop($options, $once);
        } finally {
            $this->relay->end($options);
        }
    }

    /** The message in flight is finished, and all that were sent are marked. */
    public function stop(): void
    {
        $this->stopAt = 0;
    }

    private function loop(RelayOptions $options, bool $once): bool
    {
        [$idle, $databaseFailures] = [self::IDLE_MIN_IN_SECONDS, 0];
        while (!$this->shouldStop() && !$this->relay->needsRestart()) {
            $fetched = $this->tryBatch($options, $once);
            $databaseFailures = null === $fetched ? $databaseFailures + 1 : 0;
            if ($fetched > 0) {
                $idle = self::IDLE_MIN_IN_SECONDS;
            } elseif ($once) {
                return null !== $fetched && !$this->outages->exist();
            } else {
                $this->wait(
                    null === $fetched
                        ? $options->outageDelay($databaseFailures)
                        : min($idle, $this->outages->nextEnd()),
                );
                $idle = min($idle * 2, $options->idleMaxMs / 1000);
            }
        }

        return !$this->relay->needsRestart();
    }

    /** Returns the number of rows that were fetched, or null if the database failed. */
    private function tryBatch(RelayOptions $options, bool $once): ?int
    {
        try {
            $shouldStop = fn(): bool => $this->shouldStop();
            $fetched =
                $this->recovery?->runBatch($options, $shouldStop, $once) ??
                $this->relay->relayBatch($options, $shouldStop, $once);
            if ($options->monitoringPort > 0 && Outages::now() >= $this->sampleAt) {
                $this->sampleAt = Outages::now() + self::SAMPLE_INTERVAL_IN_SECONDS;
                $this->metrics->sample($options->cutOverAt);
            }
            $this->isFailing = false;

            return $fetched;
        } catch (\Exception $error) {
            $this->metrics->add('outbox_database_errors_total');
            if (!$this->isFailing || !$options->logsOutageOnce) {
                $this->logger?->error('The outbox relay cannot use its table: {error}', [
                    'error' => SendError::describe($error),
                ]);
            }
            $this->isFailing = true;

            return null;
        }
    }

    private function shouldStop(): bool
    {
        $this->server->serve(0);

        return Outages::now() >= $this->stopAt;
    }

    private function wait(float $seconds): void
    {
        $end = Outages::now() + $seconds;
        while (0 < ($left = min($end, $this->stopAt) - Outages::now())) {
            $this->server->serve(min($left, 0.5));
        }
    }
}
