<?php

declare(strict_types=1);

namespace Outboxify\Bundle\Relay;

use Doctrine\DBAL\Exception\DriverException;
use Doctrine\ORM\EntityManagerInterface;
use Outboxify\Bundle\Doctrine\LockLimit;
use Outboxify\Bundle\Doctrine\Purgeable;
use Outboxify\Bundle\Messenger\SendError;
use Outboxify\Bundle\RecoveryMode;
use Outboxify\Bundle\Storage\Backlog;
use Outboxify\Bundle\Storage\BacklogWatch;
use Outboxify\Bundle\Storage\DoctrineOutboxRepository;
use Outboxify\Bundle\Storage\LegacyNotes;
use Psr\Log\LoggerInterface;

/** One turn of the relay in a project that has recovery. It also marks settled rows as sent, and purges. */
final class Recovery
{
    private const ROWS_PER_STATEMENT = 1000;
    private const PURGE_INTERVAL_IN_SECONDS = 60;
    private const INBOX_PURGE_INTERVAL_IN_SECONDS = 3600;
    private const RECOVERY_PAUSE_IN_SECONDS = 0.25;

    private float $purgeAt = 0;
    private float $recoverAt = 0;
    private float $purgeInboxAt = 0;
    private ?string $inboxPurgedUpTo = null;

    public function __construct(
        private Relay $relay,
        private DoctrineOutboxRepository $table,
        private EntityManagerInterface $entityManager,
        private Backlog $backlog,
        private BacklogWatch $watch,
        private LockLimit $lockLimit,
        private ?LoggerInterface $logger = null,
        private ?Purgeable $inbox = null,
    ) {}

    /**
     * Returns the number of rows that it dealt with. Throws only if the database fails.
     *
     * @param \Closure(): bool $shouldStop asked between two messages
     */
    public function runBatch(RelayOptions $options, \Closure $shouldStop, bool $isLastTry = false): int
    {
        try {
            $count = $options->recovers
                ? $this->recover($options, $shouldStop, $isLastTry)
                : $this->relayAndRecover($options, $shouldStop, $isLastTry);

            return $count + $this->purgeIfDue($options) + $this->purgeInboxIfDue($options);
        } catch (DriverException $error) {
            // The connection may be lost. The next query, which may be a handler's, opens a new one.
            if (!LockLimit::isTimeout($error)) {
                $this->entityManager->getConnection()->close();
            }

            throw $error;
        }
    }

    private function relayAndRecover(RelayOptions $options, \Closure $shouldStop, bool $isLastTry): int
    {
        $count = 0;
        if ($options->runsBesideRecovery && Outages::now() >= $this->recoverAt) {
            $count = $this->recover($options->forRecovery(), $shouldStop, $isLastTry);
            // Its search passes all pending rows, which would slow down each batch of a busy relay.
            $this->recoverAt = 0 === $count ? Outages::now() + self::RECOVERY_PAUSE_IN_SECONDS : 0;
        }

        return $count + $this->relay->relayBatch($options, $shouldStop, $isLastTry);
    }

    private function recover(RelayOptions $options, \Closure $shouldStop, bool $isLastTry): int
    {
        [$count, $hasUnsent] = $this->lockLimit->within($options->lockWaitSeconds, fn() => $this->poll($options));
        if (!$hasUnsent) {
            return $count;
        }
        $expired = $this->lockLimit->within($options->lockWaitSeconds, fn() => $this->giveUpExpired($options));

        return $count + ($expired ?: $this->relay->relayBatch($options, $shouldStop, $isLastTry));
    }

    /** @return array{int, bool} the number of rows that need no send, and whether others do */
    private function poll(RelayOptions $options): array
    {
        // These two are the only queries of the outbox while there is nothing to do.
        $backlogs = $this->backlog->findDestinations();
        $this->watch->notePoll($backlogs);
        $rows = $this->table->findNoted(self::ROWS_PER_STATEMENT, $options->graceMs, $this->relay->skippedTypes());
        $routed = array_filter($rows, fn(array $row): bool => $this->relay->isKnown($row['type']));
        $settled = array_filter($routed, static fn(array $row): bool => !LegacyNotes::isUnconfirmed($row['note']));
        $this->table->close(array_column($settled, 'id'));
        $unconfirmed = \count($routed) - \count($settled);

        return [\count($rows) - $unconfirmed, $unconfirmed > 0 || [] !== $backlogs];
    }

    /** Returns the number of rows that it found. An old row may come from a restored dump. */
    private function giveUpExpired(RelayOptions $options): int
    {
        $types = $this->table->findExpired(
            self::ROWS_PER_STATEMENT,
            $options->maxAgeHours,
            $this->relay->unknownTypes(),
        );
        $ids = array_keys(array_filter($types, [$this->relay, 'isKnown']));
        $reason = "older than $options->maxAgeHours hours. To send it all the same, run 'outboxify ops retry'";
        $this->table->giveUp($ids, LegacyNotes::withReason($reason));
        if ([] !== $ids) {
            $this->logger?->error("Recovery has given up {count} of its messages, each $reason.", [
                'count' => \count($ids),
            ]);
        }

        return \count($types);
    }

    /** Passes through the table with one batch in each turn. */
    private function purgeInboxIfDue(RelayOptions $options): int
    {
        if (null === $this->inbox || Outages::now() < $this->purgeInboxAt) {
            return 0;
        }
        $this->purgeInboxAt = Outages::now() + self::INBOX_PURGE_INTERVAL_IN_SECONDS;
        $days = RecoveryMode::keepInboxDays();
        if (null === $days) {
            return 0;
        }
        try {
            [$count, $last] = $this->lockLimit->within(
                $options->lockWaitSeconds,
                fn() => $this->inbox->purgeBatch($days, self::ROWS_PER_STATEMENT, $this->inboxPurgedUpTo),
            );
        } catch (DriverException $error) {
            // The inbox's migration may not have run yet, which must not hold up the outbox.
            $this->logger?->warning('Recovery cannot purge the inbox: {error}', [
                'error' => SendError::describe($error),
            ]);

            return 0;
        }
        $this->inboxPurgedUpTo = $last;
        if (null !== $last) {
            $this->purgeInboxAt = 0;
        }

        return $count;
    }

    private function purgeIfDue(RelayOptions $options): int
    {
        if (!RecoveryMode::isPresent() || Outages::now() < $this->purgeAt) {
            return 0;
        }
        // A purge that fails, as without the right to delete, must not fail each turn.
        $this->purgeAt = Outages::now() + self::PURGE_INTERVAL_IN_SECONDS;
        $count = $this->lockLimit->within(
            $options->lockWaitSeconds,
            fn() => $this->table->purgeSent(self::ROWS_PER_STATEMENT, RecoveryMode::keepSentDays()),
        );
        if (self::ROWS_PER_STATEMENT === $count) {
            $this->purgeAt = 0;
        }

        return $count;
    }
}
