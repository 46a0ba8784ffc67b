<?php

declare(strict_types=1);

namespace Outboxify\Bundle\Relay;

use Doctrine\DBAL\Connection;
use Outboxify\Bundle\Doctrine\Sql;
use Outboxify\Bundle\EventId;
use Outboxify\Bundle\Settings;
use Symfony\Component\DependencyInjection\Attribute\Exclude;
use Symfony\Component\Lock\Exception\LockConflictedException;
use Symfony\Component\Lock\Key;
use Symfony\Component\Lock\PersistingStoreInterface;

/**
 * Keeps a lock in a row of the outbox that looks like a message sent long ago. Unlike Symfony's stores for databases,
 * it needs neither a table nor a session, and works in a transaction. Nobody can take the lock until that transaction
 * ends.
 */
#[Exclude]
final class OutboxLockStore implements PersistingStoreInterface
{
    private string $ownerColumn;

    private function __construct(
        private Connection $connection,
        private Sql $sql,
        private float $initialTtl,
        private string $table,
        private string $token,
    ) {
        $this->ownerColumn = Settings::outboxAggregateIdColumn();
    }

    public static function create(Connection $connection, Sql $sql, float $initialTtl): self
    {
        return new self(
            $connection,
            $sql,
            $initialTtl,
            $sql->table(Settings::outboxTable()),
            bin2hex(random_bytes(16)),
        );
    }

    public function save(Key $key): void
    {
        // The row may also have gone with its partition.
        if (!$this->has($key, '1 = 1')) {
            $time = $this->sql->time(new \DateTimeImmutable('@86400'));
            $aggregate = Settings::outboxAggregateTypeColumn();
            $type = Settings::outboxTypeColumn();
            $this->connection->executeStatement(
                "INSERT INTO $this->table
                (id, $aggregate, $this->ownerColumn, $type, payload, occurred_at, available_at, status, last_error)
                VALUES ({$this->id($key)}, 'relay', 'nobody', 'relay.leads', '{}', $time, $time, 'sent',
                'no message: the relay that leads') " .
                    ($this->sql->isMysql() ? 'ON DUPLICATE KEY UPDATE id = id' : 'ON CONFLICT DO NOTHING'),
            );
        }
        $this->putOffExpiration($key, $this->initialTtl);
    }

    public function putOffExpiration(Key $key, float $ttl): void
    {
        $isFree = "($this->ownerColumn = '$this->token' OR available_at < {$this->now()})";
        // First without a lock: MySQL also locks a row that does not match, and the leader would skip it.
        if (!$this->has($key, $isFree) || !$this->has($key, "$isFree {$this->sql->skipLocked()}")) {
            throw new LockConflictedException();
        }
        $lease = "$this->ownerColumn = '$this->token', available_at = {$this->now((int) ceil($ttl))}";
        $this->connection->executeStatement("UPDATE $this->table SET $lease WHERE id = {$this->id($key)}");
    }

    public function delete(Key $key): void
    {
        if ($this->has($key, "$this->ownerColumn = '$this->token' {$this->sql->skipLocked()}")) {
            $free = "$this->ownerColumn = 'nobody', available_at = occurred_at";
            $this->connection->executeStatement("UPDATE $this->table SET $free WHERE id = {$this->id($key)}");
        }
    }

    public function exists(Key $key): bool
    {
        return $this->has($key, "$this->ownerColumn = '$this->token' AND available_at >= {$this->now()}");
    }

    private function has(Key $key, string $condition): bool
    {
        return false !==
            $this->connection->fetchOne("SELECT 1 FROM $this->table WHERE id = {$this->id($key)} AND $condition");
    }

    private function id(Key $key): string
    {
        return $this->sql->id(EventId::fromHex(substr(hash('sha256', (string) $key), 0, 32)));
    }

    private function now(int $plusSeconds = 0): string
    {
        return $this->sql->now(Settings::outboxTable(), 'available_at', $plusSeconds);
    }
}
