<?php

declare(strict_types=1);

namespace Outboxify\Bundle\Trace;

use Doctrine\DBAL\Connection;
use Doctrine\DBAL\Connections\PrimaryReadReplicaConnection;
use Doctrine\DBAL\Logging;
use Psr\Log\AbstractLogger;

/** @internal reports the statements of a connection that exists already, so that the container stays as it is */
final class StatementLogger
{
    /** @param \Closure(string): void $listener is called before each statement, `BEGIN`, `COMMIT` and `ROLLBACK` */
    public static function attach(Connection $connection, \Closure $listener): void
    {
        if (method_exists($connection, 'getNativeConnection')) {
            self::addMiddleware($connection, $listener);
        } else {
            self::addSqlLogger($connection, $listener);
        }
    }

    /** For DBAL 3.3 and later, which has no public way to add a middleware to a connection. */
    private static function addMiddleware(Connection $connection, \Closure $listener): void
    {
        $logger = new class ($listener) extends AbstractLogger {
            private const CONTROL = [
                'Beginning transaction' => 'BEGIN',
                'Committing transaction' => 'COMMIT',
                'Rolling back transaction' => 'ROLLBACK',
            ];

            public function __construct(private \Closure $listener) {}

            public function log($level, $message, array $context = []): void
            {
                if (null !== ($sql = $context['sql'] ?? (self::CONTROL[$message] ?? null))) {
                    ($this->listener)($sql);
                }
            }
        };
        // A connection with replicas tells by identity which of its connections is in use.
        $wrapped = new \SplObjectStorage();
        $wrap = static fn(?object $open): ?object => null === $open
            ? null
            : ($wrapped[$open] ??= new Logging\Connection($open, $logger));
        (function () use ($logger, $wrap): void {
            $driver = property_exists($this, '_driver') ? '_driver' : 'driver';
            // A mock has no driver.
            if (isset($this->$driver)) {
                $this->$driver = (new Logging\Middleware($logger))->wrap($this->$driver);
                $this->_conn = $wrap($this->_conn);
            }
            if ($this instanceof PrimaryReadReplicaConnection) {
                $this->connections = array_map($wrap, $this->connections);
            }
        })->call($connection);
    }

    private static function addSqlLogger(Connection $connection, \Closure $listener): void
    {
        $logger = new class ($listener) implements Logging\SQLLogger {
            public function __construct(private \Closure $listener) {}

            public function startQuery($sql, ?array $params = null, ?array $types = null): void
            {
                ($this->listener)(preg_replace(['/^"START TRANSACTION"$/', '/^"([A-Z ]+)"$/'], ['BEGIN', '$1'], $sql));
            }

            public function stopQuery(): void {}
        };
        $configuration = $connection->getConfiguration();
        $configuration?->setSQLLogger(new Logging\LoggerChain(array_filter([$logger, $configuration->getSQLLogger()])));
    }
}
