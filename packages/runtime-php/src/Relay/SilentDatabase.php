<?php

declare(strict_types=1);

namespace Outboxify\Bundle\Relay;

use Doctrine\ORM\EntityManagerInterface;

/**
 * Keeps recovery in a worker from querying a database that does not answer, which no client of PHP could give up. The
 * queries stay on the application's connection: a second session lacks its settings, and may wait for a pooler's slot.
 */
final class SilentDatabase
{
    private const WAIT_IN_SECONDS = 2;
    private const MAX_LOGIN_IN_SECONDS = 64;

    /** A GSSENCRequest. PostgreSQL and PgBouncer answer it with one byte, and unlike an SSLRequest it is not logged. */
    private const POSTGRESQL_GREETING = "\0\0\0\x08\x04\xd2\x16\x30";

    /** @var array<string, ServerProbe> by address. MySQL has one only since a login has run out of time */
    private array $probes = [];

    private int $loginSeconds = self::WAIT_IN_SECONDS;

    public function __construct(private EntityManagerInterface $entityManager) {}

    /** Throws unless the server answers. It waits for that once, and not again until it has. */
    public function assertAnswers(): void
    {
        $params = $this->entityManager->getConnection()->getParams();
        $params = ($params['primary'] ?? []) + $params;
        $answers = match (true) {
            str_contains($params['driver'] ?? '', 'pgsql') => $this->askPostgresql($params),
            str_contains($params['driver'] ?? '', 'mysql') => $this->askMysql($params),
            default => true,
        };
        if (!$answers) {
            throw new \RuntimeException('The database does not answer.');
        }
    }

    private function askPostgresql(array $params): bool
    {
        [$host, $port] = [$params['host'] ?? 'localhost', $params['port'] ?? 5432];
        $address = str_starts_with($host, '/') ? "unix://$host/.s.PGSQL.$port" : "tcp://$host:$port";
        $probe = $this->probes[$address] ??= new ServerProbe($address, self::POSTGRESQL_GREETING);

        return $probe->isAnswered(self::WAIT_IN_SECONDS);
    }

    /** MySQL blocks a host that often connects without logging in, so a probe only follows an unanswered login. */
    private function askMysql(array $params): bool
    {
        [$host, $port] = [$params['host'] ?? 'localhost', $params['port'] ?? 3306];
        $address = isset($params['unix_socket']) ? "unix://$params[unix_socket]" : "tcp://$host:$port";
        $probe = $this->probes[$address] ?? null;
        if (false === $probe?->isAnswered(0)) {
            return false;
        }
        unset($this->probes[$address]);
        if ($this->endsLoginInTime($params)) {
            return true;
        }
        // A server that has answered the probe is only slow, and gets more time.
        $this->loginSeconds = min(self::MAX_LOGIN_IN_SECONDS, $this->loginSeconds * (null === $probe ? 1 : 2));
        $this->probes[$address] = new ServerProbe($address, '');

        return false;
    }

    /** A refusal is an answer too. */
    private function endsLoginInTime(array $params): bool
    {
        $params['persistent'] = false;
        if (str_starts_with($params['driver'], 'pdo_')) {
            $options = [\PDO::ATTR_TIMEOUT => $this->loginSeconds, \PDO::ATTR_PERSISTENT => false];
            $params['driverOptions'] = $options + ($params['driverOptions'] ?? []);
        }
        $names = ['default_socket_timeout', 'mysqlnd.net_read_timeout'];
        $before = array_map(fn(string $name) => ini_set($name, (string) $this->loginSeconds), $names);
        $end = Outages::now() + $this->loginSeconds;
        try {
            // DBAL 2 takes the last three apart.
            $arguments = [
                $params,
                $params['user'] ?? null,
                $params['password'] ?? null,
                $params['driverOptions'] ?? [],
            ];
            $this->entityManager->getConnection()->getDriver()->connect(...$arguments);

            return true;
        } catch (\Exception) {
            return Outages::now() < $end - 0.1;
        } finally {
            foreach (array_filter($before, 'is_string') as $index => $value) {
                ini_set($names[$index], $value);
            }
        }
    }
}
