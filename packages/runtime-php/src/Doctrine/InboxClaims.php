<?php

declare(strict_types=1);

namespace Outboxify\Bundle\Doctrine;

use Doctrine\DBAL\Connection;
use Doctrine\ORM\EntityManagerInterface;
use Outboxify\Bundle\Messenger\PutOffCopies;
use Outboxify\Bundle\Messenger\SendError;
use Psr\Log\LoggerInterface;

/**
 * @internal the claims of Inbox::skipDuplicates(). A claim is a lock, which a crash frees; only finished work has a
 *           row. An error of the database is logged and never thrown, so that it costs no message.
 */
final class InboxClaims
{
    private const POLL_MICROSECONDS = 50_000;

    private int $unrecorded = 0;

    /** @param float $claimWaitSeconds how long a copy waits for a claim before it goes back to its transport */
    public function __construct(
        private InboxTable $table,
        private ClaimConnection $connection,
        private EntityManagerInterface $entityManager,
        private Transactions $transactions,
        private ?LoggerInterface $logger = null,
        private float $claimWaitSeconds = 30,
    ) {}

    /** Returns false for a copy of finished work. Otherwise the caller runs the work, and then calls free(). */
    public function claim(string $consumer, string $eventId, ?string $fingerprint = null): bool
    {
        $this->connection->followApplication();
        $deadline = microtime(true) + $this->claimWaitSeconds;
        do {
            try {
                // The lock comes first: its last holder has written the record before freeing it.
                [$isClaimed, $isDone] = $this->connection->run(
                    fn(Connection $own): array => [
                        $this->tryLock("$eventId $consumer", $fingerprint),
                        $this->table->has($eventId, $consumer, $own, $fingerprint),
                    ],
                );
            } catch (\Throwable $error) {
                $this->logError(
                    'The inbox of {consumer} runs {eventId} without a check for duplicates: {error}',
                    $consumer,
                    $eventId,
                    $error,
                );

                return true;
            }
            if ($isDone) {
                $this->free($consumer, $eventId, $fingerprint);
                $this->countDuplicate($consumer, $eventId, $fingerprint);

                return false;
            }
            if ($isClaimed) {
                return true;
            }
            usleep(self::POLL_MICROSECONDS);
        } while (microtime(true) < $deadline);

        throw PutOffCopies::createError($consumer, $eventId);
    }

    public function markAsDone(string $consumer, string $eventId, string $type, ?string $fingerprint = null): void
    {
        $record = fn(?Connection $own = null): bool => $this->table->record(
            $eventId,
            $consumer,
            $type,
            $own,
            $fingerprint,
        );
        try {
            if ($this->entityManager->getConnection()->isConnected() && !$this->transactions->isIdle()) {
                // If the caller rolls the work back, the record has to go with it.
                $this->transactions->undoOnError($record);
            } else {
                $this->connection->run($record);
            }
        } catch (\Throwable $error) {
            ++$this->unrecorded;
            $this->logError(
                'The inbox of {consumer} could not record {eventId} ({unrecorded} in this process): {error}',
                $consumer,
                $eventId,
                $error,
            );
        }
    }

    public function free(string $consumer, string $eventId, ?string $fingerprint = null): void
    {
        $name = "$eventId $consumer";
        foreach (self::listLocks($name, $fingerprint) as $lock) {
            $this->connection->unlock($lock);
        }
    }

    /** Only copies wait for each other. */
    private function tryLock(string $name, ?string $fingerprint): bool
    {
        $locks = self::listLocks($name, $fingerprint);
        $hasAll = array_reduce($locks, fn(bool $has, string $lock) => $has && $this->connection->tryLock($lock), true);
        if ($hasAll) {
            return true;
        }
        foreach ($locks as $lock) {
            $this->connection->unlock($lock);
        }

        return false;
    }

    /** @return list<string> one lock for each hash of the fingerprint */
    private static function listLocks(string $name, ?string $fingerprint): array
    {
        return array_map(static fn(string $hash): string => "$name #$hash", explode('#', (string) $fingerprint));
    }

    private function countDuplicate(string $consumer, string $eventId, ?string $fingerprint): void
    {
        try {
            $this->connection->run(
                fn(Connection $own) => $this->table->countDuplicate($eventId, $consumer, $own, $fingerprint),
            );
        } catch (\Throwable $error) {
            $this->logError(
                'The inbox of {consumer} could not count a copy of {eventId}: {error}',
                $consumer,
                $eventId,
                $error,
            );
        }
    }

    private function logError(string $message, string $consumer, string $eventId, \Throwable $error): void
    {
        $this->logger?->error($message, [
            'consumer' => $consumer,
            'eventId' => $eventId,
            'unrecorded' => $this->unrecorded,
            'error' => SendError::describe($error),
        ]);
    }
}
