<?php

declare(strict_types=1);

namespace Outboxify\Bundle\Doctrine;

use Doctrine\DBAL\Connection;
use Doctrine\DBAL\Driver\Connection as DriverConnection;
use Doctrine\DBAL\Driver\Middleware\AbstractConnectionMiddleware;
use Doctrine\DBAL\Driver\Result;
use Doctrine\DBAL\Driver\Statement;

/**
 * @internal On MySQL, each statement of the outbox resets `lastInsertId()`, and none can set it without a table. So a
 *           wrapper of the driver's connection answers with the application's id, and leaves at the next statement.
 */
final class InsertId
{
    public static function keep(Connection $connection, int|string|null $id): void
    {
        $driver = self::findDriver($connection);
        if (null === $id || null === $driver) {
            return;
        }
        $wrapper = property_exists($driver, 'keptId') ? $driver : self::wrap($connection, $driver);
        $wrapper->keptId = $id;
        HoldingConnection::replace($connection, $driver, $wrapper);
    }

    /** Runs statements of the outbox that come after a scope, and leaves its id in place. */
    public static function keepDuring(Connection $connection, \Closure $work): mixed
    {
        $driver = self::findDriver($connection);
        $id = isset($driver->keptId) ? $driver->lastInsertId() : null;
        try {
            return $work();
        } finally {
            self::keep($connection, $id);
        }
    }

    /** Takes the wrapper away, and returns the connection that DBAL has without it. */
    public static function unwrap(Connection $connection): ?object
    {
        $driver = self::findDriver($connection);

        return null !== $driver && property_exists($driver, 'keptId') ? $driver->leave() : $driver;
    }

    private static function findDriver(Connection $connection): ?object
    {
        return (fn() => $this->_conn)->call($connection);
    }

    /** The signatures fit both DBAL 3 and 4. */
    private static function wrap(Connection $connection, DriverConnection $driver): DriverConnection
    {
        return new class ($driver, \WeakReference::create($connection)) extends AbstractConnectionMiddleware {
            public int|string|null $keptId = null;

            public function __construct(private DriverConnection $driver, private \WeakReference $owner)
            {
                parent::__construct($driver);
            }

            public function prepare(string $sql): Statement
            {
                return $this->leave()->prepare($sql);
            }

            public function query(string $sql): Result
            {
                return $this->leave()->query($sql);
            }

            public function exec(string $sql): int
            {
                return (int) $this->leave()->exec($sql);
            }

            /** A statement that was prepared earlier goes past this wrapper, so the driver's id is newer. */
            public function lastInsertId($name = null): int|string
            {
                try {
                    $id = parent::lastInsertId(...\func_get_args());
                } catch (\Throwable $error) {
                    // DBAL 4 throws if there is none.
                    return $this->keptId ?? throw $error;
                }

                return $id ?: $this->keptId ?? $id;
            }

            public function leave(): DriverConnection
            {
                $this->keptId = null;
                if (null !== $this->owner->get()) {
                    HoldingConnection::replace($this->owner->get(), $this, $this->driver);
                }

                return $this->driver;
            }
        };
    }
}
