<?php

declare(strict_types=1);

namespace Outboxify\Bundle\Doctrine;

use Doctrine\DBAL\Connection;
use Doctrine\DBAL\Driver\Connection as DriverConnection;
use Doctrine\DBAL\Driver\Middleware\AbstractConnectionMiddleware;
use Doctrine\ORM\UnitOfWork;
use Symfony\Component\DependencyInjection\Attribute\Exclude;

/**
 * @internal tells of the application's next commit, for which DBAL has no event. A wrapper of the driver's connection
 *           leaves at that commit. PHP destroys it when DBAL's commit() returns, with the nesting level up to date.
 */
#[Exclude]
final class CommitWatch
{
    private bool $isDue = false;

    private function __construct(
        private \WeakReference $owner,
        private DriverConnection $driver,
        private \Closure $onCommit,
    ) {}

    public function __destruct()
    {
        if ($this->isDue) {
            ($this->onCommit)();
        }
    }

    /** Does nothing before DBAL 3.3, or if the connection is watched already. $onCommit must not throw. */
    public static function add(Connection $connection, \Closure $onCommit): void
    {
        if (!class_exists(AbstractConnectionMiddleware::class)) {
            return;
        }
        InsertId::keepDuring($connection, static function () use ($connection, $onCommit): void {
            $driver = InsertId::unwrap($connection);
            if (null !== $driver && !isset($driver->commitWatch)) {
                $wrapper = self::wrap($driver);
                $wrapper->commitWatch = new self(\WeakReference::create($connection), $driver, $onCommit);
                HoldingConnection::replace($connection, $driver, $wrapper);
            }
        });
    }

    public function noteCommit(DriverConnection $wrapper): void
    {
        $owner = $this->owner->get();
        if (null !== $owner && self::isCalledByApplication() && $wrapper === InsertId::unwrap($owner)) {
            HoldingConnection::replace($owner, $wrapper, $this->driver);
            $this->isDue = true;
        }
    }

    /** A flush has more to do before other code may use its entity manager, and the outbox knows of its own commits. */
    private static function isCalledByApplication(): bool
    {
        foreach (debug_backtrace(\DEBUG_BACKTRACE_IGNORE_ARGS, 20) as $frame) {
            $class = $frame['class'] ?? '';
            if (UnitOfWork::class === $class) {
                return false;
            }
            if ('commit' !== $frame['function'] && self::class !== $class) {
                return !str_starts_with($class, __NAMESPACE__);
            }
        }

        return true;
    }

    /** DBAL 3 hands the result of a commit to the application, and DBAL 4 allows none. */
    private static function wrap(DriverConnection $driver): DriverConnection
    {
        if ((new \ReflectionMethod(AbstractConnectionMiddleware::class, 'commit'))->hasReturnType()) {
            return new class ($driver) extends AbstractConnectionMiddleware {
                public CommitWatch $commitWatch;

                public function commit(): void
                {
                    parent::commit();
                    $this->commitWatch->noteCommit($this);
                }
            };
        }

        return new class ($driver) extends AbstractConnectionMiddleware {
            public CommitWatch $commitWatch;

            public function commit(): mixed
            {
                $result = parent::commit();
                $this->commitWatch->noteCommit($this);

                return $result;
            }
        };
    }
}
