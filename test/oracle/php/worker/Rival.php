<?php

declare(strict_types=1);

namespace Oracle;

use Doctrine\DBAL\Connection;
use Doctrine\DBAL\DriverManager;

/** Other clients of the database. */
final class Rival
{
    public Connection $observer;
    private ?\mysqli $client = null;

    public function __construct(private array $params, private bool $isMysql)
    {
        $this->observer = DriverManager::getConnection($params);
    }

    /** Runs $work while an operator's transaction locks the outbox, or while a deadlock awaits a write of the run. */
    public function during(string $fault, string $run, \Closure $work): mixed
    {
        return match (true) {
            'locked' === $fault => $this->whileLocked($work),
            $this->isMysql && str_starts_with($fault, 'deadlock') => $this->againstDeadlock($run, $work),
            default => $work(),
        };
    }

    private function whileLocked(\Closure $work): mixed
    {
        $this->observer->beginTransaction();
        $this->observer->executeStatement($this->isMysql ? 'DELETE FROM outbox' : 'LOCK outbox');
        try {
            return $work();
        } finally {
            $this->observer->rollBack();
        }
    }

    private function againstDeadlock(string $run, \Closure $work): mixed
    {
        ['host' => $host, 'user' => $user, 'dbname' => $name, 'port' => $port] = $this->params;
        $client = $this->client ??= new \mysqli($host, $user, $this->params['password'] ?? '', $name, $port);
        $ballast = 'INSERT INTO ballast VALUES (' . implode('), (', range(1, 200)) . ')';
        foreach (['BEGIN', $ballast, 'UPDATE gate SET passes = passes + 1 WHERE id = 2'] as $statement) {
            $client->query($statement);
        }
        $client->query("CALL close_cycle('$run')", \MYSQLI_ASYNC);
        try {
            return $work();
        } finally {
            // The run may not have reached that write.
            $this->observer->executeStatement('DO get_lock(?, 0)', [$run]);
            $client->reap_async_query();
        }
    }
}
