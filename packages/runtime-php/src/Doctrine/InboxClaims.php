<?php

declare(strict_types=1);

namespace App\Outbox\Runtime\Doctrine;

use App\Outbox\Runtime\Messenger\SendError;
use Doctrine\DBAL\Connection;
use Doctrine\ORM\EntityManagerInterface;
use Psr\Log\LoggerInterface;
use Symfony\Component\Messenger\Exception\RecoverableMessageHandlingException;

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
    public function claim(string $consumer, string $eventId): bool
    {
        $this->connection->followApplication();
        $deadline = microtime(true) + $this->claimWaitSeconds;
        do {
            try {
                // The lock comes first: its last holder has written the record before freeing it.
                [$isClaimed, $isDone] = $this->connection->run(
                    fn(Connection $own): array => [
                        $this->connection->tryLock("$eventId $consumer"),
                        $this->table->has($eventId, $consumer, $own),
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
                $this->free($consumer, $eventId);
                $this->countDuplicate($consumer, $eventId);

                return false;
            }
            if ($isClaimed) {
                return true;
            }
            usleep(self::POLL_MICROSECONDS);
        } while (microtime(true) < $deadline);

        // Messenger retries this exception whatever `max_retries` is.
        throw new RecoverableMessageHandlingException(
            sprintf('Another process is still handling %s for "%s". This copy is put off.', $eventId, $consumer),
        );
    }

    public function markAsDone(string $consumer, string $eventId, string $type): void
    {
        $record = fn(?Connection $own = null): bool => $this->table->record($eventId, $consumer, $type, $own);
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

    public function free(string $consumer, string $eventId): void
    {
        $this->connection->unlock("$eventId $consumer");
    }

    private function countDuplicate(string $consumer, string $eventId): void
    {
        try {
            $this->connection->run(fn(Connection $own) => $this->table->countDuplicate($eventId, $consumer, $own));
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
