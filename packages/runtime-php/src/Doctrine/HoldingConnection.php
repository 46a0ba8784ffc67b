<?php

declare(strict_types=1);

namespace Outboxify\Bundle\Doctrine;

use Doctrine\DBAL\Connection;
use Doctrine\DBAL\Connections\PrimaryReadReplicaConnection;
use Doctrine\DBAL\Driver;
use Doctrine\DBAL\Driver\Connection as DriverConnection;
use Doctrine\DBAL\Driver\Middleware\AbstractConnectionMiddleware;
use Doctrine\DBAL\Driver\Middleware\AbstractDriverMiddleware;
use Doctrine\DBAL\Driver\Middleware\AbstractStatementMiddleware;
use Doctrine\DBAL\Driver\Result;
use Doctrine\DBAL\Driver\Statement;
use Doctrine\DBAL\TransactionIsolationLevel;
use Doctrine\ORM\EntityManagerInterface;
use Doctrine\ORM\Events;

/** @internal puts a HeldTransaction between DBAL and its driver while a scope of one write is open */
final class HoldingConnection
{
    /** Their `postFlush` listeners update a search index, purge an HTTP cache or publish to Mercure. */
    private const OBSERVING_BUNDLES = '/^(?:FOS\\\\ElasticaBundle|ApiPlatform)\\\\/';

    /** The default of `mysqlnd.net_read_timeout`. */
    private const DAY_IN_SECONDS = 86_400;

    /**
     * Returns a HeldTransaction, which holds nothing before DBAL 3.3, and the function that ends it.
     *
     * @param bool $expectsWrite false leaves a connection alone that is closed, or on a replica
     *
     * @return array{HeldTransaction, \Closure}
     */
    public static function open(EntityManagerInterface $entityManager, Sql $sql, bool $expectsWrite = true): array
    {
        $connection = $entityManager->getConnection();
        $isReady =
            $connection instanceof PrimaryReadReplicaConnection
                ? $connection->isConnectedToPrimary()
                : $connection->isConnected();
        $driver = $expectsWrite || $isReady ? self::findDriver($connection) : null;
        if (null === $driver) {
            return [HeldTransaction::create(null), static fn() => null];
        }
        $held = HeldTransaction::create(
            $driver,
            $sql->isPostgresql(),
            $connection->isTransactionActive(),
            isObserved: static fn(): bool => self::isFlushObserved($entityManager),
            holdsDuringReads: !($sql->isMysql() && self::hasReadTimeout($connection)),
        );
        // PDO prepares a statement when it first executes it.
        $preparesAtOnce = $sql->isPostgresql() && !($connection->getNativeConnection() instanceof \PDO);
        // Only DBAL keeps the wrapper alive, so that close() and exit() commit through its destructor.
        $wrapper = \WeakReference::create(
            self::replace($connection, $driver, self::wrap($driver, $held, $preparesAtOnce)),
        );
        // DBAL replaces a lost connection at the next statement, which would run without the wrapper.
        $connector = $connection->getDriver();
        $held->onLoss = static fn() => self::setDriver($connection, self::guardConnects($connector, $held));
        $end = static function () use ($held, $wrapper, $connection, $driver, $connector): void {
            $held->onLoss = null;
            $insertId = $held->end();
            if (null !== $held->loss) {
                self::setDriver($connection, $connector);
            }
            if (null !== $wrapper->get()) {
                self::replace($connection, $wrapper->get(), $driver);
                InsertId::keep($connection, $insertId);
            }
        };

        return [$held, $end];
    }

    private static function findDriver(Connection $connection): ?DriverConnection
    {
        if (!class_exists(AbstractConnectionMiddleware::class)) {
            return null;
        }
        try {
            if ($connection instanceof PrimaryReadReplicaConnection) {
                $connection->ensureConnectedToPrimary();
            }
            $connection->getNativeConnection();
        } catch (\Throwable) {
            // The work meets this error in its own place.
            return null;
        }

        // A serialization failure has to reach the code that commits, which may retry.
        return TransactionIsolationLevel::SERIALIZABLE === $connection->getTransactionIsolation()
            ? null
            : (fn() => $this->_conn)->call($connection);
    }

    /** Whether a library tells others of a flush, which therefore has to commit at once. */
    private static function isFlushObserved(EntityManagerInterface $entityManager): bool
    {
        $events = $entityManager->getEventManager();
        $listeners = $events->hasListeners(Events::postFlush) ? $events->getListeners(Events::postFlush) : [];

        return [] !== array_filter($listeners, [self::class, 'tellsOthers']);
    }

    /** API Platform listens for Mercure as soon as that is installed. In `onFlush` it collects what to publish. */
    private static function tellsOthers(object|string $listener): bool
    {
        $class = get_debug_type($listener);
        if (!str_ends_with($class, '\PublishMercureUpdatesListener')) {
            return 1 === preg_match(self::OBSERVING_BUNDLES, $class);
        }
        $properties = get_mangled_object_vars($listener);
        $lists = preg_grep('/\0(?:created|updated|deleted)(?:Objects|Entities)$/', array_keys($properties));
        $isFilled = static fn(string $name): bool => !is_countable($properties[$name]) ||
            \count($properties[$name]) > 0;

        return [] === $lists || [] !== array_filter($lists, $isFilled);
    }

    /** MySQL's client gives up a slow read by closing the connection, which would undo a held write. */
    private static function hasReadTimeout(Connection $connection): bool
    {
        $options = $connection->getParams()['driverOptions'] ?? [];
        if ($connection->getNativeConnection() instanceof \mysqli && isset($options[\MYSQLI_OPT_READ_TIMEOUT])) {
            return true;
        }

        return (int) (\ini_get('mysqlnd.net_read_timeout') ?: self::DAY_IN_SECONDS) < self::DAY_IN_SECONDS;
    }

    /** DBAL has no public way to add a middleware to a connection. */
    public static function replace(Connection $connection, DriverConnection $old, DriverConnection $new): object
    {
        $swap = static fn(?object $each): ?object => $each === $old ? $new : $each;
        (function () use ($swap): void {
            $this->_conn = $swap($this->_conn);
            if ($this instanceof PrimaryReadReplicaConnection) {
                $this->connections = array_map($swap, $this->connections);
            }
        })->call($connection);

        return $new;
    }

    /** DBAL 4 has renamed the property. */
    private static function setDriver(Connection $connection, Driver $driver): void
    {
        $property = property_exists(Connection::class, '_driver') ? '_driver' : 'driver';
        (fn() => ($this->$property = $driver))->call($connection);
    }

    private static function guardConnects(Driver $driver, HeldTransaction $held): Driver
    {
        return new class ($driver, $held) extends AbstractDriverMiddleware {
            public function __construct(Driver $driver, private HeldTransaction $held)
            {
                parent::__construct($driver);
            }

            public function connect(#[\SensitiveParameter] array $params): DriverConnection
            {
                $this->held->assertNoLoss();

                return parent::connect($params);
            }
        };
    }

    /** The signatures fit both DBAL 3 and 4. */
    private static function wrap(
        DriverConnection $driver,
        HeldTransaction $held,
        bool $preparesAtOnce,
    ): DriverConnection {
        return new class ($driver, $held, $preparesAtOnce) extends AbstractConnectionMiddleware {
            public function __construct(
                DriverConnection $driver,
                private HeldTransaction $held,
                private bool $preparesAtOnce,
            ) {
                parent::__construct($driver);
            }

            public function __destruct()
            {
                $this->held->end();
            }

            public function prepare(string $sql): Statement
            {
                $prepare = fn(): Statement => parent::prepare($sql);
                $statement = $this->preparesAtOnce ? $this->held->onPrepare($sql, $prepare) : $prepare();

                return new class ($statement, $sql, $this->held) extends AbstractStatementMiddleware {
                    public function __construct(Statement $inner, private string $sql, private HeldTransaction $held)
                    {
                        parent::__construct($inner);
                    }

                    public function execute($params = null): Result
                    {
                        $arguments = \func_get_args();

                        return $this->held->onStatement($this->sql, fn() => parent::execute(...$arguments));
                    }
                };
            }

            public function query(string $sql): Result
            {
                return $this->held->onStatement($sql, fn() => parent::query($sql));
            }

            public function exec(string $sql): int
            {
                return (int) $this->held->onStatement($sql, fn() => parent::exec($sql));
            }

            public function lastInsertId($name = null): int|string
            {
                $arguments = \func_get_args();

                // On PostgreSQL this is a query, which can fail.
                return $this->held->insertId ??
                    $this->held->onStatement('SELECT lastval()', fn() => parent::lastInsertId(...$arguments));
            }

            public function beginTransaction(): void
            {
                $this->held->onBegin(fn() => parent::beginTransaction());
            }

            public function commit(): void
            {
                $this->held->onCommit(fn() => parent::commit());
            }

            public function rollBack(): void
            {
                $this->held->onRollBack(fn() => parent::rollBack());
            }
        };
    }
}
