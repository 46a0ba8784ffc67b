<?php

declare(strict_types=1);

namespace Outboxify\Bundle\SelfTest;

use Doctrine\ORM\EntityManagerInterface;
use Outboxify\Bundle\Doctrine\ClaimConnection;
use Outboxify\Bundle\Doctrine\Sql;
use Outboxify\Bundle\InboxInterface;
use Outboxify\Bundle\Messenger\ReceivedEventIds;
use Outboxify\Bundle\Settings;
use Symfony\Component\Messenger\Envelope;
use Symfony\Component\Messenger\Event\WorkerMessageReceivedEvent;

final class InboxChecks
{
    public function __construct(
        private InboxInterface $inbox,
        private ReceivedEventIds $receivedIds,
        private EntityManagerInterface $entityManager,
        private Sql $sql,
        private ?ClaimConnection $claimConnection = null,
    ) {}

    /** Returns a warning, if there is one. */
    public function duplicate(): ?string
    {
        $consumer = 'outbox-self-test';
        $this->check(fn(Probe $probe, \Closure $work) => $this->inbox->handleOnce($probe, $consumer, $work));
        if (method_exists($this->inbox, 'skipDuplicates')) {
            $this->check(fn(Probe $probe, \Closure $work) => $this->inbox->skipDuplicates($consumer, $probe, $work));
        }

        return $this->claimConnection?->describeDenial();
    }

    private function check(\Closure $handle): void
    {
        $stamp = Settings::createStamp();
        $deliver = function (\Closure $work) use ($stamp, $handle): mixed {
            $envelope = new Envelope(new Probe(), [$stamp]);
            $this->receivedIds->onReceived(new WorkerMessageReceivedEvent($envelope, 'outbox_self_test'));

            return $handle($envelope->getMessage(), $work);
        };
        try {
            Probe::abort($deliver);
            Probe::expect(true === $deliver(static fn() => true), 'The retry of a failed delivery was dropped.');
            Probe::expect(null === $deliver(static fn() => true), 'A duplicate was handled again.');
        } finally {
            [$table, $id] = [$this->sql->table(Settings::inboxTable()), $this->sql->id($stamp->getEventId())];
            $this->entityManager->getConnection()->executeStatement("DELETE FROM $table WHERE event_id = $id");
        }
    }
}
