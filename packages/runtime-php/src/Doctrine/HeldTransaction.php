<?php

declare(strict_types=1);

namespace Outboxify\Bundle\Doctrine;

use Doctrine\DBAL\Driver\Connection as DriverConnection;
use Doctrine\DBAL\Driver\Exception as DriverException;
use Doctrine\DBAL\Driver\PDO\PDOException;
use Doctrine\DBAL\Driver\ServerInfoAwareConnection;
use Symfony\Component\DependencyInjection\Attribute\Exclude;

/**
 * @internal delays the commit of one write, so that outbox rows can join it. It works below DBAL, whose nesting level
 *           stays what it is without a scope
 */
#[Exclude]
final class HeldTransaction
{
    public const TRANSACTION_ABORTED = '25P02';

    /** How many of the application's writes have succeeded. A transaction counts as one. */
    public int $totalWrites = 0;

    /** How many of them have failed, or were rolled back. */
    public int $failedWrites = 0;

    /** Why a write that the application takes for committed may be gone. */
    public ?\Throwable $loss = null;

    /** Is called once, when that happens. */
    public ?\Closure $onLoss = null;

    /** The id of the application's last insert. On MySQL, the scope's own statements reset the driver's. */
    public int|string|null $insertId = null;

    public LastWrite $lastWrite;

    /** False while the runtime or a transport has the connection. */
    private bool $isWork = false;

    private bool $isHolding = false;
    private bool $holdsWrites = true;
    private bool $isJoining = false;

    /** Whether a bus runs its middleware for a message that is to join the held write. */
    private bool $isDispatching = false;

    /** Whether the application's open transaction has only read so far. */
    private bool $isEmpty = false;

    /** Whether the application's open transaction has written. */
    private bool $hasWritten = false;

    /** Whether the application's open transaction is a savepoint of the held one. */
    private bool $isNested = false;

    /** Whether the held transaction has a setting, a lock or a snapshot that later statements must not inherit. */
    private bool $isSealed = false;

    private function __construct(
        private ?DriverConnection $driver,
        private bool $isPostgresql,
        private bool $isInTransaction,
        private ?\Closure $isObserved,
        private bool $holdsDuringReads,
    ) {
        $this->lastWrite = new LastWrite();
    }

    /**
     * @param DriverConnection|null $driver     null if nothing is to be held
     * @param \Closure|null         $isObserved returns whether others are about to be told of the open transaction
     */
    public static function create(
        ?DriverConnection $driver,
        bool $isPostgresql = false,
        bool $isInTransaction = false,
        ?\Closure $isObserved = null,
        bool $holdsDuringReads = true,
    ): self {
        return new self($driver, $isPostgresql, $isInTransaction, $isObserved, $holdsDuringReads);
    }

    /**
     * Runs $work. Without $holdsWrites it commits first, and the writes of $work commit at once.
     *
     * @param string $reason of that commit
     * @param bool   $isWork whether it is the work of a scope of one write, whose writes a message may announce
     */
    public function run(bool $holdsWrites, callable $work, string $reason = 'transaction', bool $isWork = false): mixed
    {
        if (!$holdsWrites) {
            $this->commit($reason);
        }
        $before = [$this->holdsWrites, $this->isWork];
        [$this->holdsWrites, $this->isWork] = [$holdsWrites, $isWork];
        try {
            return $work();
        } finally {
            [$this->holdsWrites, $this->isWork] = $before;
        }
    }

    /** Runs the insert of a message in the held transaction. Its failure undoes nothing else. */
    public function join(\Closure $insert): mixed
    {
        $this->rememberInsertId();
        // A `doctrine://` transport asks for the id of its own insert.
        $before = [$this->isJoining, $this->insertId];
        $this->isJoining = true;
        try {
            return $insert();
        } finally {
            [$this->isJoining, $this->insertId] = $before;
        }
    }

    /** Runs a dispatch. With $joins, a transaction that its middleware begins nests in the held one. */
    public function dispatch(bool $joins, \Closure $dispatch): mixed
    {
        [$before, $this->isDispatching] = [$this->isDispatching, $joins];
        $this->lastWrite->isFinal = $joins && $this->isHolding;
        try {
            return $dispatch();
        } finally {
            [$this->isDispatching, $this->lastWrite->isFinal] = [$before, false];
        }
    }

    public function isHolding(): bool
    {
        return $this->isHolding;
    }

    /** False while a transaction nests in the held one. */
    public function canCommit(): bool
    {
        return !$this->isNested;
    }

    public function hasEmptyTransaction(): bool
    {
        return null !== $this->driver && $this->isInTransaction && $this->isEmpty;
    }

    /** Runs statements of the outbox that are no part of the application's work. */
    public function aside(\Closure $work): mixed
    {
        $this->rememberInsertId();
        $before = [$this->insertId, $this->totalWrites, $this->failedWrites];
        try {
            return $this->run(false, $work, 'statement');
        } finally {
            [$this->insertId, $this->totalWrites, $this->failedWrites] = $before;
        }
    }

    /** Commits what is held. Throws if that, or an earlier commit, has failed. */
    public function commit(string $reason = 'statement'): void
    {
        if ($this->isHolding && !$this->isNested) {
            $this->isHolding = false;
            $this->rememberInsertId();
            try {
                // COMMIT succeeds even if PostgreSQL has given up the transaction over a statement that went past DBAL.
                if ($this->isPostgresql) {
                    $this->driver->exec('SAVEPOINT outbox_commit');
                }
                $this->driver->commit();
                $this->lastWrite->noteCommit($reason);
            } catch (\Throwable $error) {
                $this->lose($error);
            }
        }
        if (null !== $this->loss) {
            throw $this->loss;
        }
    }

    /** Rolls back what is held, if anything is. */
    public function discard(\Throwable $cause): void
    {
        if ($this->isHolding) {
            $this->lose($cause);
        }
    }

    public function noteLoss(\Throwable $cause): void
    {
        [$onLoss, $this->onLoss] = [$this->onLoss, null];
        $this->loss ??= $cause;
        $onLoss?->__invoke();
    }

    /** The work may have caught the error of a lost write, and must not build on that write. */
    public function assertNoLoss(): void
    {
        if (null !== $this->loss && $this->isWork) {
            throw $this->loss;
        }
    }

    /** Commits, and lets everything pass from now on. A failure is left in $loss. Returns the last $insertId. */
    public function end(): int|string|null
    {
        try {
            if ($this->isNested) {
                $this->onRollBack(static fn() => null);
            }
            $this->commit();
        } catch (\Throwable) {
        }
        [$insertId, $this->driver, $this->insertId] = [$this->insertId, null, null];

        return $insertId;
    }

    /** For a driver that has PostgreSQL prepare a statement at once, where an error aborts the transaction. */
    public function onPrepare(string $sql, \Closure $prepare): mixed
    {
        if (null === $this->driver || $this->isInTransaction) {
            return $prepare();
        }
        $kind = StatementKind::of($sql, true);
        if ($this->isHolding && !$this->accepts($kind)) {
            $this->commit();
        }
        try {
            return $this->isHolding ? $this->runBesideWrite($prepare) : $prepare();
        } catch (\Throwable $error) {
            if (StatementKind::WRITE === $kind && !$this->isJoining) {
                ++$this->failedWrites;
                $this->forgetCommit();
            }

            throw $error;
        }
    }

    public function onStatement(string $sql, \Closure $run): mixed
    {
        $this->assertNoLoss();
        if (null === $this->driver || str_starts_with($sql, LockLimit::MARK)) {
            return $run();
        }
        $kind = StatementKind::of($sql, $this->isPostgresql);
        if (StatementKind::CONTROL === $kind) {
            $this->commit();
            [$this->driver, $this->insertId] = [null, null];

            return $run();
        }
        $isOwnWrite = StatementKind::WRITE === $kind && !$this->isJoining;
        if (StatementKind::WRITE === $kind && $this->isJoining) {
            $run = fn(): mixed => $this->runAndRememberId($run);
        }
        if ($this->isInTransaction) {
            $this->isEmpty = $this->isEmpty && StatementKind::READ === $kind;
            if ($isOwnWrite) {
                [$this->insertId, $this->hasWritten] = [null, true];
                $this->forgetCommit();
            }
            // On MySQL, the first read fixes what all later ones see.
            $seals = StatementKind::OTHER === $kind || (StatementKind::READ === $kind && !$this->isPostgresql);
            $this->isSealed = $this->isSealed || $seals;

            return $run();
        }
        if ($this->isHolding && !$this->accepts($kind)) {
            $this->commit();
        }
        if ($isOwnWrite) {
            $result = $this->countWrite(
                fn() => $this->holdsWrites ? $this->runAndHold($run) : $run(),
                $this->holdsWrites,
            );
            $this->insertId = null;

            return $result;
        }

        return $this->isHolding ? $this->runBesideWrite($run) : $run();
    }

    public function onBegin(\Closure $begin): void
    {
        if ($this->isHolding && ($this->isJoining || $this->isDispatching)) {
            $this->rememberInsertId();
            $this->runOrLose('SAVEPOINT outbox_nested');
            $this->isNested = true;
        } else {
            if ($this->isHolding) {
                $this->commit('transaction');
            }
            $begin();
            [$this->hasWritten, $this->isSealed] = [false, false];
        }
        [$this->isInTransaction, $this->isEmpty] = [true, true];
    }

    public function onCommit(\Closure $commit): void
    {
        [$wasOpen, $this->isInTransaction] = [$this->isInTransaction, false];
        if ($this->isNested) {
            $this->totalWrites += (int) $this->hasWritten;
            [$this->isNested, $this->hasWritten] = [false, false];
            $this->runOrLose('RELEASE SAVEPOINT outbox_nested');

            return;
        }
        $mayHold = $wasOpen && null !== $this->driver && $this->holdsWrites && !$this->isJoining;
        $holds = $mayHold && true !== $this->isObserved?->__invoke();
        $end = $holds ? fn() => $this->holdTransaction($commit) : $commit;
        [$hasWritten, $this->hasWritten] = [$this->hasWritten, false];
        $hasWritten ? $this->countWrite($end, $holds) : $end();
        $this->lastWrite->endTransaction(true);
    }

    public function onRollBack(\Closure $rollBack): void
    {
        [$wasNested, $this->isNested, $this->isInTransaction] = [$this->isNested, false, false];
        $this->failedWrites += (int) $this->hasWritten;
        $this->hasWritten = false;
        $this->lastWrite->endTransaction(false);
        $wasNested ? $this->rollBackTo('outbox_nested') : $rollBack();
    }

    /** Only plain reads and the outbox's own rows join the held write. */
    private function accepts(string $kind): bool
    {
        if ($this->isJoining) {
            return StatementKind::OTHER !== $kind;
        }

        return StatementKind::READ === $kind && $this->holdsWrites && $this->holdsDuringReads && !$this->isSealed;
    }

    private function countWrite(\Closure $write, bool $holds): mixed
    {
        $this->forgetCommit();
        try {
            $result = $write();
        } catch (\Throwable $error) {
            ++$this->failedWrites;

            throw $error;
        }
        ++$this->totalWrites;
        // If it was to be held and is not, it is rolled back, or in a transaction that was begun past DBAL.
        if ($this->isWork && ($this->isHolding || !$holds)) {
            $this->lastWrite->noteHeld();
        }
        if ($this->isWork && !$holds) {
            $this->lastWrite->noteCommit('not-held');
        }

        return $result;
    }

    private function forgetCommit(): void
    {
        if ($this->isWork) {
            $this->lastWrite->forgetCommit();
        }
    }

    private function runAndHold(\Closure $run): mixed
    {
        try {
            $this->driver->beginTransaction();
        } catch (\Throwable) {
            // A transaction was begun past DBAL, or the statement is about to fail for the same reason.
            return $run();
        }
        try {
            $result = $run();
            $this->runDeferredChecks();
        } catch (\Throwable $error) {
            $this->rollBack();

            throw $error;
        }
        [$this->isHolding, $this->isSealed] = [true, false];

        return $result;
    }

    /** Runs a statement so that its failure does not undo the held write. */
    private function runBesideWrite(\Closure $run): mixed
    {
        // Elsewhere a failed read leaves the transaction as it is, and a savepoint would reset lastInsertId().
        $needsSavepoint = $this->isPostgresql || $this->isJoining;
        try {
            if ($needsSavepoint) {
                $this->driver->exec('SAVEPOINT outbox_statement');
            }
            $result = $run();
            if ($needsSavepoint) {
                $this->driver->exec('RELEASE SAVEPOINT outbox_statement');
            }

            return $result;
        } catch (\Throwable $error) {
            $needsSavepoint ? $this->rollBackTo('outbox_statement', $error) : $this->checkStillOpen($error);

            throw $error;
        }
    }

    /** Takes the place of the application's COMMIT, and fails as that would. */
    private function holdTransaction(\Closure $commit): void
    {
        try {
            $this->runDeferredChecks();
            $this->isHolding = true;
        } catch (DriverException $error) {
            if (self::TRANSACTION_ABORTED !== $error->getSQLState()) {
                $this->rollBack();

                throw self::toCommitError($error);
            }
            // The application has caught an earlier error, so its COMMIT is a silent rollback.
            $commit();
        }
    }

    /** DBAL 3 throws a \PDOException from commit(), but not from exec(). Later releases throw a subclass. */
    private static function toCommitError(DriverException $error): \Throwable
    {
        $cause = $error->getPrevious();
        if (!($cause instanceof \PDOException) || !interface_exists(ServerInfoAwareConnection::class)) {
            return $error;
        }

        return class_exists(PDOException::class) ? PDOException::new($cause) : $cause;
    }

    /** Deferred constraints and triggers run once, where the write would have committed. */
    private function runDeferredChecks(): void
    {
        if ($this->isPostgresql) {
            $this->driver->exec('SET CONSTRAINTS ALL IMMEDIATE');
        }
    }

    /** After a deadlock, MySQL has rolled back and would still accept COMMIT. It keeps no savepoint then. */
    private function checkStillOpen(\Throwable $cause): void
    {
        $this->rememberInsertId();
        try {
            $this->driver->exec('SAVEPOINT outbox_statement');
            $this->driver->exec('RELEASE SAVEPOINT outbox_statement');
        } catch (\Throwable) {
            $this->lose($cause);
        }
    }

    private function runAndRememberId(\Closure $insert): mixed
    {
        $result = $insert();
        $this->insertId = null;
        $this->rememberInsertId();

        return $result;
    }

    private function rememberInsertId(): void
    {
        try {
            $this->insertId ??= $this->isPostgresql ? null : ($this->driver?->lastInsertId() ?: null);
        } catch (\Throwable) {
            // DBAL 4 throws if there is none.
        }
    }

    private function rollBackTo(string $savepoint, ?\Throwable $cause = null): void
    {
        try {
            $this->driver->exec("ROLLBACK TO SAVEPOINT $savepoint");
        } catch (\Throwable $error) {
            $this->lose($cause ?? $error);
        }
    }

    private function runOrLose(string $sql): void
    {
        try {
            $this->driver->exec($sql);
        } catch (\Throwable $error) {
            $this->lose($error);

            throw $error;
        }
    }

    private function lose(\Throwable $cause): void
    {
        $this->noteLoss($cause);
        $this->isHolding = false;
        $this->rollBack();
    }

    private function rollBack(): void
    {
        try {
            $this->driver->rollBack();
        } catch (\Throwable) {
            // The database has ended the transaction already.
        }
    }
}
