<?php

declare(strict_types=1);

namespace Outboxify\Bundle\Doctrine;

use Doctrine\DBAL\Connection;
use Doctrine\DBAL\Exception\DriverException;
use Doctrine\DBAL\Exception\RetryableException;
use Doctrine\ORM\EntityManagerInterface;
use Doctrine\ORM\Events;
use Doctrine\ORM\PersistentCollection;
use Symfony\Component\Messenger\Bridge\Doctrine\Transport\Connection as Queue;
use Symfony\Component\Messenger\Bridge\Doctrine\Transport\DoctrineTransport;

/** Transactions on the default entity manager's connection. Unlike wrapInTransaction(), they add no flush. */
final class Transactions
{
    /** MySQL's code. */
    private const MISSING_SAVEPOINT = 1305;

    private int $depth = 0;
    private int $writes = 0;

    /** How many of the writes commitSoFar() has committed. */
    private int $committedWrites = 0;

    /** Begins the transaction that run() has opened; null if the open one is a caller's. */
    private ?\Closure $begin = null;

    /** The depth of the call of run() that owns the entities; 0 if none does. */
    private int $ownerDepth = 0;

    /** Whether the entity manager takes rolled-back changes for saved, or would save changes whose message is gone. */
    private bool $isStale = false;

    public function __construct(private EntityManagerInterface $entityManager) {}

    /** Returns the nesting level; 0 outside a transaction. */
    public function level(): int
    {
        return $this->entityManager->getConnection()->getTransactionNestingLevel();
    }

    /** Whether no transaction is open, not even one that was begun past DBAL. */
    public function isIdle(): bool
    {
        $connection = $this->entityManager->getConnection();
        if ($connection->isTransactionActive()) {
            return false;
        }
        $native = method_exists($connection, 'getNativeConnection')
            ? $connection->getNativeConnection()
            : $connection->getWrappedConnection();

        return !($native instanceof \PDO && $native->inTransaction());
    }

    /**
     * Runs $work in a new transaction, or behind a savepoint of the open one.
     *
     * @template T
     *
     * @param callable(): T $work
     * @param bool          $ownsEntities  no caller holds an entity, so a rollback may clear the entity manager and
     *                                     need not close it
     * @param bool          $readCommitted the level of a new transaction on MySQL; an open one keeps its own
     *
     * @return T
     */
    public function run(callable $work, bool $ownsEntities = false, bool $readCommitted = false): mixed
    {
        $connection = $this->entityManager->getConnection();
        $events = $this->entityManager->getEventManager();
        $writes = $this->writes;
        if (1 === ++$this->depth) {
            $events->addEventListener([Events::onFlush], $this);
        }
        $this->ownerDepth = $this->ownerDepth ?: ($ownsEntities ? $this->depth : 0);
        try {
            return $connection->isTransactionActive()
                ? $this->inSavepoint($connection, $work)
                : $this->inTransaction($connection, $work, $readCommitted);
        } catch (\Throwable $error) {
            $this->isStale = $this->writes > max($writes, $this->committedWrites) || $this->isStale;
            if ($this->isStale && $this->ownerDepth === $this->depth) {
                $this->isStale = false;
                $this->entityManager->clear();
            }

            throw $error;
        } finally {
            $this->ownerDepth = $this->ownerDepth === $this->depth ? 0 : $this->ownerDepth;
            // While there is an owner, the error may still reach it. Until then onFlush() keeps the changes out.
            if ($this->isStale && 0 === $this->ownerDepth) {
                $this->isStale = false;
                $this->entityManager->close();
            }
            if (0 === --$this->depth) {
                $events->removeEventListener([Events::onFlush], $this);
            }
        }
    }

    /** Whether the only open transaction is that of one call of run(). */
    public function canCommitSoFar(): bool
    {
        return null !== $this->begin && 1 === $this->depth && 1 === $this->level();
    }

    /** Commits the transaction of run(), calls $afterCommit, and begins another one whatever has failed. */
    public function commitSoFar(\Closure $afterCommit): void
    {
        $connection = $this->entityManager->getConnection();
        $begin = $this->begin;
        try {
            $connection->releaseSavepoint('outbox_1');
            $connection->commit();
            $this->committedWrites = $this->writes;
            $afterCommit();
        } finally {
            $this->rollBack();
            $this->begin = $begin;
            $begin();
            $connection->createSavepoint('outbox_1');
        }
    }

    /**
     * Runs the insert of a message. If it fails, the transaction cannot commit, even if a caller swallows the error.
     *
     * @template T
     *
     * @param callable(): T $insert
     *
     * @return T
     */
    public function storeMessage(callable $insert): mixed
    {
        ++$this->writes;
        try {
            return $insert();
        } catch (\Throwable $error) {
            if ($this->level() > 0) {
                $this->entityManager->getConnection()->setRollbackOnly();
            }

            throw $error;
        }
    }

    /** Runs $work so that its failure leaves an open transaction usable. */
    public function undoOnError(callable $work): mixed
    {
        $connection = $this->entityManager->getConnection();
        if (!$connection->isTransactionActive()) {
            return $work();
        }
        $connection->createSavepoint('outbox_row');
        $wasDoomed = $connection->isRollbackOnly();
        try {
            $result = $work();
        } catch (\Throwable $error) {
            $connection->rollbackSavepoint('outbox_row');
            // Before DBAL 4, the rollback of a nested transaction, as `doctrine://` has one, dooms the outer one.
            \Closure::bind(fn() => ($this->isRollbackOnly = $wasDoomed), $connection, Connection::class)();

            throw $error;
        }
        $connection->releaseSavepoint('outbox_row');

        return $result;
    }

    /** Runs $work in the open transaction. If PostgreSQL has aborted that by then, it undoes $work and returns true. */
    public function undoIfAborted(callable $work): bool
    {
        $connection = $this->entityManager->getConnection();
        $connection->createSavepoint('outbox_work');
        try {
            $work();
            $connection->releaseSavepoint('outbox_work');

            return false;
        } catch (DriverException $error) {
            if (HeldTransaction::TRANSACTION_ABORTED !== $error->getSQLState()) {
                throw $error;
            }
            $connection->rollbackSavepoint('outbox_work');
            $connection->releaseSavepoint('outbox_work');

            return true;
        }
    }

    /** Whether a transport is `doctrine://` on this connection, so that what it sends commits with the data. */
    public function cover(object $transport): bool
    {
        $queue = self::findQueue($transport);

        return \is_object($queue) &&
            \in_array($this->entityManager->getConnection(), get_mangled_object_vars($queue), true);
    }

    /** Keeps a `doctrine://` transport from creating its table during $work. On MySQL that would commit. */
    public static function withoutSetup(object $transport, callable $work): mixed
    {
        $queue = self::findQueue($transport);
        $swap = function (bool $isOn): bool {
            [$wasOn, $this->autoSetup] = [$this->autoSetup, $isOn];

            return $wasOn;
        };
        $swap = \Closure::bind($swap, $queue, Queue::class);
        $wasOn = $swap(false);
        try {
            return $work();
        } finally {
            $swap($wasOn);
        }
    }

    /** Messenger has no accessor for it, nor for its connection. */
    private static function findQueue(object $transport): ?object
    {
        return $transport instanceof DoctrineTransport
            ? get_mangled_object_vars($transport)["\0" . DoctrineTransport::class . "\0connection"] ?? null
            : null;
    }

    /** @internal counts the flushes that write */
    public function onFlush(): void
    {
        if ($this->isStale) {
            throw new \LogicException(
                'Cannot flush: an outbox scope was rolled back, and the entity manager still has its changes.',
            );
        }
        if (self::hasScheduledWrites($this->entityManager)) {
            ++$this->writes;
        }
    }

    /** Returns the entity manager of a Doctrine event. ORM 2.13 renamed the getter. */
    public static function managerOf(object $event): EntityManagerInterface
    {
        return method_exists($event, 'getObjectManager') ? $event->getObjectManager() : $event->getEntityManager();
    }

    /**
     * In a listener of `onClear`: whether the entity manager is being closed. Doctrine has no event for a failed flush,
     * but closes it then, which clears it while it still counts as open.
     */
    public static function isClosingManager(): bool
    {
        return \in_array('close', array_column(debug_backtrace(\DEBUG_BACKTRACE_IGNORE_ARGS, 7), 'function'), true);
    }

    /** Whether a transaction is open in which no flush can succeed. With savepoints it outlives a failed flush. */
    public function hasFailedFlush(): bool
    {
        return $this->level() > 0 && !$this->entityManager->isOpen();
    }

    /** Whether a flush would write. Doctrine's own computeChangeSets() would call listeners, and alter that flush. */
    public function hasUnflushedChanges(): bool
    {
        if (self::hasScheduledWrites($this->entityManager)) {
            return true;
        }
        foreach ($this->entityManager->getUnitOfWork()->getIdentityMap() as $entities) {
            foreach ($entities as $entity) {
                if ($this->isChanged($entity)) {
                    return true;
                }
            }
        }

        return false;
    }

    private function isChanged(object $entity): bool
    {
        $class = $this->entityManager->getClassMetadata($entity::class);
        if ($class->isReadOnly) {
            return false;
        }
        // A proxy that is not loaded has no original values.
        foreach ($this->entityManager->getUnitOfWork()->getOriginalEntityData($entity) as $name => $original) {
            $isMapped = isset($class->fieldMappings[$name]) || $class->hasAssociation($name);
            if (!$isMapped || $name === $class->versionField || $class->isIdentifier($name)) {
                continue;
            }
            $value = $class->getFieldValue($entity, $name);
            $isChanged =
                $value instanceof PersistentCollection
                    ? $value->isDirty()
                    : self::withoutEnums($value) !== self::withoutEnums($original);
            if ($isChanged) {
                return true;
            }
        }

        return false;
    }

    /** Doctrine holds an enum in some places, and its value in others. */
    private static function withoutEnums(mixed $value): mixed
    {
        if (\is_array($value)) {
            return array_map([self::class, 'withoutEnums'], $value);
        }

        return $value instanceof \BackedEnum ? $value->value : $value;
    }

    /** Whether the flush that is running has anything to write. */
    public static function hasScheduledWrites(EntityManagerInterface $entityManager): bool
    {
        $unit = $entityManager->getUnitOfWork();

        return $unit->getScheduledEntityInsertions() ||
            $unit->getScheduledEntityUpdates() ||
            $unit->getScheduledEntityDeletions() ||
            $unit->getScheduledCollectionUpdates() ||
            $unit->getScheduledCollectionDeletions();
    }

    /** Before DBAL 4, which dropped getEventManager(), they can be off. A nested rollback then spoils the whole. */
    public static function hasSavepoints(Connection $connection): bool
    {
        return !method_exists($connection, 'getEventManager') || $connection->getNestTransactionsWithSavepoints();
    }

    /** Sets the savepoint that DBAL expects for a nesting level. Its name depends on the version. */
    public static function createSavepointOfLevel(Connection $connection, int $level): void
    {
        $connection->createSavepoint("DOCTRINE2_SAVEPOINT_$level");
        $connection->createSavepoint("DOCTRINE_$level");
    }

    /** Returns whether they were off. */
    public function enableSavepoints(): bool
    {
        $connection = $this->entityManager->getConnection();
        $wereOff = !self::hasSavepoints($connection);
        if ($wereOff) {
            $connection->setNestTransactionsWithSavepoints(true);
        }

        return $wereOff;
    }

    /** Undoes enableSavepoints(). DBAL 3's setter reports a deprecation, although this only restores the setting. */
    public function disableSavepoints(): void
    {
        $connection = $this->entityManager->getConnection();
        if (Connection::class === $connection::class && !$connection->isTransactionActive()) {
            \Closure::bind(fn() => ($this->nestTransactionsWithSavepoints = false), $connection, Connection::class)();
        } else {
            // A wrapper class may keep the setting elsewhere.
            $connection->setNestTransactionsWithSavepoints(false);
        }
    }

    private function inTransaction(Connection $connection, callable $work, bool $readCommitted): mixed
    {
        $lacksSavepoints = $this->enableSavepoints();
        $this->begin = function () use ($connection, $readCommitted): void {
            // MySQL rejects this inside a transaction that DBAL does not know of, such as one around a test.
            if ($readCommitted && (new Sql($this->entityManager))->isMysql() && $this->isIdle()) {
                // It applies to the next transaction only. DBAL's setTransactionIsolation() would change the session.
                $connection->executeStatement('SET TRANSACTION ISOLATION LEVEL READ COMMITTED');
            }
            $connection->beginTransaction();
        };
        try {
            ($this->begin)();
            // COMMIT succeeds even if the database gave up the transaction over an error that $work caught. RELEASE
            // fails.
            $result = $this->inSavepoint($connection, $work);
            $connection->commit();

            return $result;
        } catch (\Throwable $error) {
            $this->rollBack();

            throw $error;
        } finally {
            $this->begin = null;
            if ($lacksSavepoints && !$connection->isTransactionActive()) {
                $this->disableSavepoints();
            }
        }
    }

    private function inSavepoint(Connection $connection, callable $work): mixed
    {
        $level = $connection->getTransactionNestingLevel();
        $savepoint = 'outbox_' . $this->depth;
        $connection->createSavepoint($savepoint);
        try {
            $result = $work();
            if ($connection->getTransactionNestingLevel() !== $level) {
                throw new \LogicException(
                    'The work of an outbox scope or inbox must end each transaction that it begins, and no other.',
                );
            }
            $connection->releaseSavepoint($savepoint);

            return $result;
        } catch (\Throwable $error) {
            try {
                $this->rollBackTo($connection, $savepoint, $level);
            } catch (\Throwable) {
                // The whole transaction is gone, as after a deadlock on MySQL. The first error tells why.
                if ($connection->isTransactionActive()) {
                    $connection->setRollbackOnly();
                }
                // A nested transaction of DBAL has found its own savepoint gone too.
                $error = self::MISSING_SAVEPOINT === $error->getCode() ? self::findRetryable($error) ?? $error : $error;
            }

            throw $error;
        }
    }

    private static function findRetryable(?\Throwable $error): ?\Throwable
    {
        return null === $error || $error instanceof RetryableException
            ? $error
            : self::findRetryable($error->getPrevious());
    }

    private function rollBackTo(Connection $connection, string $savepoint, int $level): void
    {
        while (($current = $connection->getTransactionNestingLevel()) > $level) {
            try {
                $connection->rollBack();
            } catch (\Throwable) {
                // DBAL also counts a transaction whose savepoint PostgreSQL refused after an error.
                $connection->rollbackSavepoint($savepoint);
                self::createSavepointOfLevel($connection, $current);
                $connection->rollBack();
            }
        }
        $connection->rollbackSavepoint($savepoint);
    }

    /** Rolls back every open transaction, also on a connection that is lost. */
    public function rollBack(): void
    {
        $connection = $this->entityManager->getConnection();
        try {
            while ($connection->isTransactionActive()) {
                $connection->rollBack();
            }
        } catch (\Throwable) {
            // DBAL and the database disagree on what is open. The next query reconnects.
            $connection->close();
            if (!$connection->isTransactionActive()) {
                $this->clearRollbackOnly($connection);
            }
        }
    }

    /** Only a complete rollback resets this flag of DBAL, which would fail every later commit. */
    private function clearRollbackOnly(Connection $connection): void
    {
        try {
            $connection->beginTransaction();
            $connection->rollBack();
        } catch (\Throwable) {
            $connection->close();
        }
    }
}
