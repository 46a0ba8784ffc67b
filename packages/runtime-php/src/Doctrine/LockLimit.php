<?php

declare(strict_types=1);

namespace Outboxify\Bundle\Doctrine;

use Doctrine\DBAL\Exception\DriverException;
use Doctrine\ORM\EntityManagerInterface;

/** @internal lets the insert of a message wait only briefly for a locked outbox */
final class LockLimit
{
    /** Begins its statements. They leave no setting behind, so a held write and a trace ignore them. */
    public const MARK = '/* outbox lock limit */ ';

    private const SECONDS = 2;
    private const POSTGRESQL_TIMEOUT = '55P03';
    private const MYSQL_TIMEOUT = 1205;

    /** After one insert has waited in vain, the next ones do not wait until one has succeeded. */
    private bool $isLocked = false;

    public function __construct(
        private EntityManagerInterface $entityManager,
        private Sql $sql,
        private Transactions $transactions,
    ) {}

    /** Runs $insert so that its failure leaves an open transaction usable. */
    public function run(callable $insert): mixed
    {
        try {
            $result = $this->transactions->undoOnError(
                fn(): mixed => match (true) {
                    $this->sql->isPostgresql() => $this->runOnPostgresql($insert),
                    $this->sql->isMysql() => $this->runOnMysql($insert),
                    default => $insert(),
                },
            );
        } catch (DriverException $error) {
            $isTimeout =
                self::POSTGRESQL_TIMEOUT === $error->getSQLState() || self::MYSQL_TIMEOUT === $error->getCode();
            $this->isLocked = $this->isLocked || $isTimeout;

            throw $error;
        }
        $this->isLocked = false;

        return $result;
    }

    private function runOnPostgresql(callable $insert): mixed
    {
        $connection = $this->entityManager->getConnection();
        // A setting of the session could stay behind in a pooler's connection.
        if ($this->transactions->isIdle()) {
            return $this->transactions->run(fn(): mixed => $this->runOnPostgresql($insert));
        }
        $before = $connection->fetchOne(
            self::MARK .
                "SELECT kept, set_config('lock_timeout', ?, true)
                FROM (SELECT current_setting('lock_timeout') AS kept OFFSET 0) AS settings",
            [$this->isLocked ? '1ms' : self::SECONDS . 's'],
        );
        $restore = static fn() => $connection->fetchOne(self::MARK . "SELECT set_config('lock_timeout', ?, true)", [
            $before,
        ]);
        try {
            $result = $insert();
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

    private function runOnMysql(callable $insert): mixed
    {
        $connection = $this->entityManager->getConnection();
        // Only MariaDB runs that comment. MySQL's least is a second.
        $seconds = $this->isLocked ? '1 /*M! - 1 */' : self::SECONDS;
        // With `innodb_rollback_on_timeout`, the end of a wait for a row would undo the application's write.
        $connection->executeStatement(
            self::MARK .
                "SET @outbox_table_wait = @@lock_wait_timeout, @outbox_row_wait = @@innodb_lock_wait_timeout,
                SESSION lock_wait_timeout = $seconds,
                SESSION innodb_lock_wait_timeout =
                    IF(@@innodb_rollback_on_timeout, @@innodb_lock_wait_timeout, $seconds)",
        );
        try {
            return $insert();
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
