<?php

declare(strict_types=1);

namespace App\Outbox\Runtime\Doctrine;

use Doctrine\DBAL\Driver\Connection as DriverConnection;

/**
 * @internal delays the commit of the latest write, so that outbox rows can join it. It works below DBAL, whose nesting
 *           level stays what it is without a scope
 */
final class HeldTransaction
{
    private const MAX_WRITES = 8;
    private const LOCK_NOT_AVAILABLE = '55P03';

    /** How many of the application's writes have succeeded. A transaction counts as one. */
    public int $totalWrites = 0;

    /** Why writes that the application takes for committed are gone. */
    public ?\Throwable $loss = null;

    /** The id of the application's last insert. On MySQL, the scope's own statements reset the driver's. */
    public int|string|null $insertId = null;

    private bool $isHolding = false;
    private bool $holdsWrites = true;
    private bool $isJoining = false;
    private int $writes = 0;

    /** Whether the application's open transaction is a savepoint of the held one. */
    private bool $isNested = false;

    /** Whether the held transaction has a setting, a lock or a snapshot that later statements must not inherit. */
    private bool $isSealed = false;

    /** @param DriverConnection|null $driver null if nothing is to be held any more */
    private function __construct(
        private ?DriverConnection $driver,
        private bool $isPostgresql,
        private bool $isInTransaction,
    ) {}

    public static function create(?DriverConnection $driver, bool $isPostgresql, bool $isInTransaction): self
    {
        return new self($driver, $isPostgresql, $isInTransaction);
    }

    /** Runs $work. Without $holdsWrites it commits first, and the writes of $work commit at once. */
    public function run(bool $holdsWrites, callable $work): mixed
    {
        if (!$holdsWrites) {
            $this->commit();
        }
        [$before, $this->holdsWrites] = [$this->holdsWrites, $holdsWrites];
        try {
            return $work();
        } finally {
            $this->holdsWrites = $before;
        }
    }

    /** Runs the insert of a message in the held transaction. Its failure undoes nothing else. */
    public function join(\Closure $insert): mixed
    {
        $this->rememberInsertId();
        [$before, $this->isJoining] = [$this->isJoining, true];
        try {
            return $insert();
        } finally {
            $this->isJoining = $before;
        }
    }

    /** Runs statements of the outbox that are no part of the application's work. */
    public function aside(\Closure $work): mixed
    {
        $this->rememberInsertId();
        $before = [$this->insertId, $this->totalWrites];
        try {
            return $this->run(false, $work);
        } finally {
            [$this->insertId, $this->totalWrites] = $before;
        }
    }

    /** Commits what is held. Throws if that, or an earlier commit, has failed. */
    public function commit(): void
    {
        if ($this->isHolding && !$this->isNested) {
            $this->isHolding = false;
            $this->rememberInsertId();
            try {
                // COMMIT succeeds even if PostgreSQL has given up the transaction over a statement that went past DBAL.
                if ($this->isPostgresql) {
                    $this->execute('SAVEPOINT outbox_commit');
                }
                $this->driver->commit();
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

    /** Commits, and lets everything pass from now on. A failure is left in $loss. */
    public function end(): void
    {
        try {
            $this->commit();
        } catch (\Throwable) {
        }
        [$this->driver, $this->insertId] = [null, null];
    }

    public function onStatement(string $sql, \Closure $run): mixed
    {
        if (null === $this->driver) {
            return $run();
        }
        $kind = StatementKind::of($sql);
        if (StatementKind::CONTROL === $kind) {
            $this->commit();
            [$this->driver, $this->insertId] = [null, null];

            return $run();
        }
        $isOwnWrite = StatementKind::WRITE === $kind && !$this->isJoining;
        if ($this->isInTransaction) {
            if ($isOwnWrite) {
                [$this->insertId, $this->writes] = [null, 1];
            }
            // On MySQL, the first read fixes what all later ones see.
            $seals = StatementKind::OTHER === $kind || (StatementKind::READ === $kind && !$this->isPostgresql);
            $this->isSealed = $this->isSealed || $seals;

            return $run();
        }
        if ($this->isHolding && !$this->accepts($kind)) {
            $this->commit();
        }
        $isWrite = StatementKind::WRITE === $kind;
        $result = match (true) {
            $this->isHolding => $this->runLater($run, $isWrite),
            $isWrite && ($this->holdsWrites || $this->isJoining) => $this->runFirst($run),
            default => $run(),
        };
        if ($isOwnWrite) {
            $this->insertId = null;
            ++$this->writes;
            ++$this->totalWrites;
        }

        return $result;
    }

    /** A transaction that has waited for a lock cannot be repeated, so it never shares the locks of earlier writes. */
    public function onBegin(\Closure $begin): void
    {
        if ($this->isHolding && $this->isJoining) {
            $this->execute('SAVEPOINT outbox_nested');
            $this->isNested = true;
        } else {
            if ($this->isHolding) {
                $this->commit();
            }
            $begin();
            [$this->writes, $this->isSealed] = [0, false];
        }
        $this->isInTransaction = true;
    }

    public function onCommit(\Closure $commit): void
    {
        [$wasOpen, $this->isInTransaction] = [$this->isInTransaction, false];
        if ($this->isNested) {
            $this->execute('RELEASE SAVEPOINT outbox_nested');
            $this->isNested = false;

            return;
        }
        if ($wasOpen && null !== $this->driver && $this->holdsWrites && $this->canCommit()) {
            $this->isHolding = true;
        } else {
            $commit();
        }
        $this->totalWrites += $this->writes;
    }

    public function onRollBack(\Closure $rollBack): void
    {
        [$wasNested, $this->isNested, $this->isInTransaction] = [$this->isNested, false, false];
        if ($wasNested) {
            $this->rollBackTo('outbox_nested');
        } else {
            $rollBack();
        }
    }

    private function accepts(string $kind): bool
    {
        return match (true) {
            StatementKind::OTHER === $kind => false,
            $this->isJoining => true,
            $this->isSealed || !$this->holdsWrites => false,
            // Only PostgreSQL can give up a wait for a lock within milliseconds.
            default => StatementKind::READ === $kind || ($this->isPostgresql && $this->writes < self::MAX_WRITES),
        };
    }

    private function runFirst(\Closure $run): mixed
    {
        try {
            $this->driver->beginTransaction();
        } catch (\Throwable) {
            // A transaction was begun past DBAL, or the statement is about to fail for the same reason.
            return $run();
        }
        try {
            $result = $run();
            $this->checkConstraints();
        } catch (\Throwable $error) {
            $this->rollBack();

            throw $error;
        }
        [$this->isHolding, $this->writes, $this->isSealed] = [true, 0, false];

        return $result;
    }

    private function runLater(\Closure $run, bool $isWrite): mixed
    {
        // Elsewhere a failed read leaves the transaction as it is, and a savepoint would reset lastInsertId().
        if (!$this->isPostgresql && !$this->isJoining) {
            return $run();
        }
        // A transaction that holds locks and never waits for another one is in no deadlock.
        $givesWay = !$this->isJoining;
        try {
            $this->execute('SAVEPOINT outbox_statement', ...$givesWay ? ["SET LOCAL lock_timeout = '5ms'"] : []);
            $result = $run();
            if ($isWrite && $givesWay) {
                $this->checkConstraints();
            }
            $this->execute(
                'RELEASE SAVEPOINT outbox_statement',
                ...$givesWay ? ['SET LOCAL lock_timeout TO DEFAULT'] : [],
            );

            return $result;
        } catch (\Throwable $error) {
            $this->rollBackTo('outbox_statement', $error);
            if (!$givesWay) {
                throw $error;
            }
        }
        $this->commit();
        if (!method_exists($error, 'getSQLState') || self::LOCK_NOT_AVAILABLE !== $error->getSQLState()) {
            throw $error;
        }

        return $isWrite ? $this->runFirst($run) : $run();
    }

    /** If not, the real COMMIT fails, or rolls back, where it does without a scope. */
    private function canCommit(): bool
    {
        try {
            $this->checkConstraints();

            return true;
        } catch (\Throwable) {
            try {
                $this->execute('ROLLBACK TO SAVEPOINT outbox_check');
            } catch (\Throwable) {
                // The transaction had failed before the check.
            }

            return false;
        }
    }

    /** Throws what a deferred constraint would throw at the commit. The rollback defers the constraints again. */
    private function checkConstraints(): void
    {
        if ($this->isPostgresql) {
            $this->execute(
                'SAVEPOINT outbox_check',
                'SET CONSTRAINTS ALL IMMEDIATE',
                'ROLLBACK TO SAVEPOINT outbox_check',
                'RELEASE SAVEPOINT outbox_check',
            );
        }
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
            $this->execute("ROLLBACK TO SAVEPOINT $savepoint");
        } catch (\Throwable $error) {
            $this->lose($cause ?? $error);
        }
    }

    private function lose(\Throwable $cause): void
    {
        $this->loss ??= $cause;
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

    /** Only PDO takes several statements in one round trip. */
    private function execute(string ...$statements): void
    {
        $isBatch = $this->isPostgresql && $this->driver->getNativeConnection() instanceof \PDO;
        foreach ($isBatch ? [implode('; ', $statements)] : $statements as $sql) {
            $this->driver->exec($sql);
        }
    }
}
