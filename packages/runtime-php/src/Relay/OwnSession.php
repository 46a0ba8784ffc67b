<?php

declare(strict_types=1);

namespace Outboxify\Bundle\Relay;

use Doctrine\DBAL\Connection;
use Doctrine\DBAL\Connections\PrimaryReadReplicaConnection;
use Doctrine\ORM\EntityManagerInterface;

/**
 * Gives a turn of recovery in a worker a new database session, behind the application's DBAL connection. A client can
 * limit the wait for a login, but not that for an answer on an open connection, which may have died long ago.
 */
final class OwnSession
{
    /** The least that PostgreSQL's client takes. */
    private const LOGIN_IN_SECONDS = 2;
    private const MAX_LOGIN_IN_SECONDS = 64;

    /** PostgreSQL's SSLRequest, which it answers with one byte. MySQL speaks first. */
    private const POSTGRESQL_GREETING = "\0\0\0\x08\x04\xd2\x16\x2f";

    /** How long the latest login has taken. */
    public float $costInSeconds = 0;

    private int $loginSeconds = self::LOGIN_IN_SECONDS;

    /** Watches the server since a login has run out of time. */
    private ?ServerProbe $probe = null;

    public function __construct(private EntityManagerInterface $entityManager) {}

    /** Whether the server has given no sign of life since a login ran out of time. It does not wait. */
    public function isSilent(): bool
    {
        return false === $this->probe?->isAnswered(0);
    }

    /** Call it outside any transaction. */
    public function run(\Closure $work): mixed
    {
        $connection = $this->entityManager->getConnection();
        $params = $connection->getParams();
        // Its database may exist on one connection only.
        if (str_contains(self::ofPrimary($params)['driver'] ?? '', 'sqlite')) {
            return $work();
        }
        $restore = self::setAside($connection, $this->withLimit($params));
        try {
            $this->logIn($connection, self::ofPrimary($params));

            return $work();
        } finally {
            $connection->close();
            $restore();
        }
    }

    private function logIn(Connection $connection, array $params): void
    {
        [$startedAt, $isMysql] = [Outages::now(), str_contains($params['driver'] ?? '', 'mysql')];
        try {
            $this->limitClients(static fn() => self::connect($connection));
            // MySQL's limit on reading would stay, and cut off a slow statement.
            if ($isMysql) {
                $connection->close();
                self::connect($connection);
            }
            [$this->probe, $this->costInSeconds] = [null, Outages::now() - $startedAt];
        } catch (\Throwable $error) {
            // PostgreSQL's client counts whole seconds.
            $hasRunOut = Outages::now() - $startedAt >= $this->loginSeconds - 1;
            // A server that answers the probe is only slow, and gets more time.
            if ($hasRunOut && null !== $this->probe) {
                $this->loginSeconds = min(self::MAX_LOGIN_IN_SECONDS, 2 * $this->loginSeconds);
            }
            $this->probe = $hasRunOut ? self::createProbe($params, $isMysql) : null;

            throw $error;
        }
    }

    private static function connect(Connection $connection): void
    {
        if ($connection instanceof PrimaryReadReplicaConnection) {
            $connection->ensureConnectedToPrimary();
        }
        $connection->fetchOne('SELECT 1');
    }

    /** These clients have no option for it that DBAL would pass on. */
    private function limitClients(\Closure $connect): void
    {
        $names = ['default_socket_timeout', 'mysqlnd.net_read_timeout'];
        $before = array_map(fn(string $name) => ini_set($name, (string) $this->loginSeconds), $names);
        $variable = getenv('PGCONNECT_TIMEOUT');
        putenv("PGCONNECT_TIMEOUT=$this->loginSeconds");
        try {
            $connect();
        } finally {
            putenv('PGCONNECT_TIMEOUT' . (false === $variable ? '' : "=$variable"));
            foreach (array_filter($before, 'is_string') as $index => $value) {
                ini_set($names[$index], $value);
            }
        }
    }

    /** A persistent connection would be the application's own. */
    private function withLimit(array $params): array
    {
        if (isset($params['primary'])) {
            return ['primary' => $this->withLimit($params['primary'])] + $params;
        }
        if (str_starts_with($params['driver'] ?? '', 'pdo_')) {
            $params['driverOptions'][\PDO::ATTR_TIMEOUT] = $this->loginSeconds;
            unset($params['driverOptions'][\PDO::ATTR_PERSISTENT]);
        }

        return ['persistent' => false] + $params;
    }

    private static function createProbe(array $params, bool $isMysql): ServerProbe
    {
        [$host, $port] = [$params['host'] ?? 'localhost', $params['port'] ?? null ?: ($isMysql ? 3306 : 5432)];
        $address = match (true) {
            isset($params['unix_socket']) => "unix://$params[unix_socket]",
            str_starts_with($host, '/') => "unix://$host/.s.PGSQL.$port",
            default => "tcp://$host:$port",
        };

        return new ServerProbe($address, $isMysql ? '' : self::POSTGRESQL_GREETING);
    }

    private static function ofPrimary(array $params): array
    {
        return ($params['primary'] ?? []) + $params;
    }

    /** DBAL has no public way to open a second session. Returns the function that gives the first one back. */
    private static function setAside(Connection $connection, array $params): \Closure
    {
        $swap = static function (array $state) use ($connection): array {
            $before = \Closure::bind(
                function () use ($state): array {
                    [$old, $this->params, $this->_conn] = [[$this->params, $this->_conn], $state[0], $state[1]];

                    return $old;
                },
                $connection,
                Connection::class,
            )();
            if ($connection instanceof PrimaryReadReplicaConnection) {
                $before[] = (function () use ($state): array {
                    [$old, $this->connections] = [$this->connections, $state[2]];

                    return $old;
                })->call($connection);
            }

            return $before;
        };
        $own = $swap([$params, null, ['primary' => null, 'replica' => null]]);

        return static fn() => $swap($own);
    }
}
