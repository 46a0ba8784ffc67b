<?php

declare(strict_types=1);

namespace Outboxify\Bundle\Doctrine;

use Doctrine\DBAL\Exception\DriverException;
use Doctrine\ORM\EntityManagerInterface;
use Outboxify\Bundle\Storage\HostMemory;

/** @internal lets the insert of a message, its mark, and recovery in a worker wait only briefly for a locked outbox */
final class LockLimit
{
    /** Begins its statements. They leave no setting behind, so a held write and a trace ignore them. */
    public const MARK = '/* outbox lock limit */ ';

    public const SECONDS = 2;
    private const POSTGRESQL_TIMEOUT = '55P03';
    private const MYSQL_TIMEOUT = 1205;

    /** After one insert has waited in vain, no process of this host waits until one has succeeded. */
    private const KEY = 'outbox is locked';

    public function __construct(
        private EntityManagerInterface $entityManager,
        private Sql $sql,
        private Transactions $transactions,
        private ?HostMemory $memory = null,
    ) {}

    /** Runs $insert so that its failure leaves an open transaction usable. */
    public function run(callable $insert): mixed
    {
        $isLocked = [true] === $this->memory?->read(self::KEY);
        try {
            $result = $this->within($isLocked ? 0 : self::SECONDS, $insert);
        } catch (DriverException $error) {
            if (!$isLocked && self::isTimeout($error)) {
                $this->memory?->write(self::KEY, [true]);
            }

            throw $error;
        }
        if ($isLocked) {
            $this->memory?->write(self::KEY, []);
        }

        return $result;
    }

    /** Like run(), for any statements. With null they wait as long as the session does. */
    public function within(?int $seconds, callable $work): mixed
    {
        return null === $seconds
            ? $work()
            : $this->transactions->undoOnError(
                fn(): mixed => match (true) {
                    $this->sql->isPostgresql() => $this->runOnPostgresql($seconds, $work),
                    $this->sql->isMysql() => $this->runOnMysql($seconds, $work),
                    default => $work(),
                },
            );
    }

    public static function isTimeout(DriverException $error): bool
    {
        return self::POSTGRESQL_TIMEOUT === $error->getSQLState() || self::MYSQL_TIMEOUT === $error->getCode();
    }

    private function runOnPostgresql(int $seconds, callable $work): mixed
    {
        $connection = $this->entityManager->getConnection();
        // A setting of the session could stay behind in a pooler's connection.
        if ($this->transactions->isIdle()) {
            return $this->transactions->run(fn(): mixed => $this->runOnPostgresql($seconds, $work));
        }
        $before = $connection->fetchOne(
            self::MARK .
                "SELECT kept, set_config('lock_timeout', ?, true)
                FROM (SELECT current_setting('lock_timeout') AS kept OFFSET 0) AS settings",
            [0 === $seconds ? '1ms' : "{$seconds}s"],
        );
        $restore = static fn() => $connection->fetchOne(self::MARK . "SELECT set_config('lock_timeout', ?, true)", [
            $before,
        ]);
        try {
            $result = $work();
        } catch (\Throwable $error) {
            try {
                // A scope that holds a write has undone only the insert. Elsewhere, the rollback restores the setting.
                if ($connection->isConnected() && !$connection->isTransactionActive()) {
                    $restore();
                }
            } catch (DriverException) {
            }

            throw $error;
        }
        $restore();

        return $result;
    }

    private function runOnMysql(int $seconds, callable $work): mixed
    {
        $connection = $this->entityManager->getConnection();
        // Only MariaDB runs that comment. MySQL's least is a second.
        $limit = 0 === $seconds ? '1 /*M! - 1 */' : $seconds;
        // With `innodb_rollback_on_timeout`, the end of a wait for a row would undo the application's write.
        // Without the cast, the IF() is a decimal, which MySQL rejects.
        $connection->executeStatement(
            self::MARK .
                "SET @outbox_table_wait = @@lock_wait_timeout, @outbox_row_wait = @@innodb_lock_wait_timeout,
                SESSION lock_wait_timeout = $limit,
                SESSION innodb_lock_wait_timeout =
                    CAST(IF(@@innodb_rollback_on_timeout, @@innodb_lock_wait_timeout, $limit) AS UNSIGNED)",
        );
        try {
            return $work();
        } finally {
            if ($connection->isConnected()) {
                $connection->executeStatement(
                    self::MARK .
                        'SET SESSION lock_wait_timeout = @outbox_table_wait, ' .
                        'SESSION innodb_lock_wait_timeout = @outbox_row_wait',
                );
            }
        }
    }
}
