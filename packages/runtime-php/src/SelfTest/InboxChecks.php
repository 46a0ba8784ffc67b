<?php

declare(strict_types=1);

namespace App\Outbox\Runtime\SelfTest;

use App\Outbox\EventIdStamp;
use App\Outbox\InboxInterface;
use App\Outbox\Runtime\Doctrine\Sql;
use App\Outbox\Runtime\Messenger\ReceivedEventIds;
use App\Outbox\StorageSettings;
use Doctrine\ORM\EntityManagerInterface;
use Symfony\Component\Messenger\Envelope;
use Symfony\Component\Messenger\Event\WorkerMessageReceivedEvent;

final class InboxChecks
{
    private const TABLE = StorageSettings::INBOX_TABLE;

    public function __construct(
        private InboxInterface $inbox,
        private ReceivedEventIds $receivedIds,
        private EntityManagerInterface $entityManager,
        private Sql $sql,
    ) {}

    public function duplicate(): void
    {
        $stamp = new EventIdStamp();
        $deliver = function (\Closure $work) use ($stamp): mixed {
            $envelope = new Envelope(new Probe(), [$stamp]);
            $this->receivedIds->onReceived(new WorkerMessageReceivedEvent($envelope, 'outbox_self_test'));

            return $this->inbox->handleOnce($envelope->getMessage(), 'outbox-self-test', $work);
        };
        try {
            Probe::abort($deliver);
            Probe::expect(true === $deliver(static fn() => true), 'The retry of a failed delivery was dropped.');
            Probe::expect(null === $deliver(static fn() => true), 'A duplicate was handled again.');
        } finally {
            [$table, $id] = [$this->sql->table(self::TABLE), $this->sql->id($stamp->getEventId())];
            $this->entityManager->getConnection()->executeStatement("DELETE FROM $table WHERE event_id = $id");
        }
    }
}
