<?php

declare(strict_types=1);

namespace App\Outbox;

use App\Outbox\Doctrine\Sql;
use App\Outbox\Doctrine\Transactions;
use App\Outbox\Messenger\ReceivedEventIds;
use App\Outbox\Scope\Scope;
use App\Outbox\Scope\Scopes;
use Doctrine\ORM\EntityManagerInterface;

/** Lets each consumer handle an event once, however often it is delivered. */
class Inbox
{
    private const TABLE = 'inbox';

    public function __construct(
        private EntityManagerInterface $entityManager,
        private Transactions $transactions,
        private Scopes $scopes,
        private ReceivedEventIds $receivedIds,
        private Sql $sql,
    ) {
    }

    /**
     * Records the delivery and runs $work, in one transaction. Never flushes. What $work dispatches is sent after the
     * commit. A message without an id is always handled.
     *
     * @template T
     *
     * @param string        $consumer names the handler in the table; keep it when you rename or move the class
     * @param callable(): T $work
     *
     * @return T|null null for a duplicate
     */
    public function handleOnce(object $message, string $consumer, callable $work): mixed
    {
        if (1 !== preg_match('/^[^\0]{1,190}$/Du', $consumer)) {
            throw new \InvalidArgumentException(sprintf('The consumer name "%s" must have 1 to 190 characters.', $consumer));
        }
        $eventId = $this->receivedIds->find($message) ?? EventId::of($message);
        if (null === $eventId) {
            return $work();
        }

        return $this->scopes->run(
            Scope::withoutMessages($this->transactions),
            fn () => $this->record($eventId, $consumer, $message::class) ? $work() : null,
        );
    }

    /**
     * Returns whether this is the first delivery. The primary key decides a race: the second of two deliveries waits here
     * until the first has committed or rolled back.
     */
    private function record(string $eventId, string $consumer, string $type): bool
    {
        $connection = $this->entityManager->getConnection();
        [$table, $id, $now] = [$this->sql->table(self::TABLE), $this->sql->id($eventId), $this->sql->now()];
        $columns = "(event_id, consumer, message_type, processed_at) VALUES ($id, ?, ?, $now)";
        $values = [$consumer, substr(explode("\0", $type)[0], 0, 255)];
        if ($this->sql->isMysql()) {
            // MySQL counts an insert as one row and an update as two.
            return 1 === (int) $connection->executeStatement("INSERT INTO $table $columns ON DUPLICATE KEY UPDATE duplicates = duplicates + 1, last_duplicate_at = $now", $values);
        }
        if (1 === (int) $connection->executeStatement("INSERT INTO $table $columns ON CONFLICT (event_id, consumer) DO NOTHING", $values)) {
            return true;
        }
        $connection->executeStatement("UPDATE $table SET duplicates = duplicates + 1, last_duplicate_at = $now WHERE event_id = $id AND consumer = ?", [$consumer]);

        return false;
    }
}
