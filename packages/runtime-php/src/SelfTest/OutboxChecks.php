<?php

declare(strict_types=1);

namespace Outboxify\Bundle\SelfTest;

use Doctrine\ORM\EntityManagerInterface;
use Outboxify\Bundle\Doctrine\Sql;
use Outboxify\Bundle\Messenger\OutboxSendersLocator;
use Outboxify\Bundle\Messenger\Transports;
use Outboxify\Bundle\OutboxInterface;
use Outboxify\Bundle\Scope\LegacySends;
use Outboxify\Bundle\Scope\Scopes;
use Outboxify\Bundle\Scope\ScopeSwitch;
use Outboxify\Bundle\Settings;
use Symfony\Component\Messenger\Envelope;
use Symfony\Component\Messenger\MessageBus;
use Symfony\Component\Messenger\Middleware\SendMessageMiddleware;

/**
 * Tests the application's outbox with a bus of its own, so that none of the application's transports gets a message.
 */
final class OutboxChecks
{
    public function __construct(
        private OutboxInterface $outbox,
        private EntityManagerInterface $entityManager,
        private Sql $sql,
        private Scopes $scopes,
        private LegacySends $legacySends,
        private Transports $transports,
    ) {}

    /** Returns a warning, or null. */
    public function commit(): ?string
    {
        $this->withProbe(function (\Closure $dispatch, FakeBroker $broker, string $id): void {
            $this->outbox->dualPublish([Probe::class], static function () use ($dispatch, $broker, $id): void {
                $dispatch();
                Probe::expect([] === $broker->received($id), 'The message was sent before the commit.');
            });
            // A new connection sees only what is committed.
            $this->entityManager->getConnection()->close();
            Probe::expect(false !== $this->statusOf($id), 'No row was committed.');
            Probe::expect([new Probe()] == $broker->received($id), 'The message was not sent once after the commit.');
        });
        $unconfirmed = implode('", "', $this->transports->listUnconfirmed());

        return '' === $unconfirmed
            ? null
            : "Publisher confirms are off for \"$unconfirmed\", so a message that RabbitMQ never took is marked " .
                    'as sent. Remove an empty "confirm_timeout", or set that option to a number of seconds.';
    }

    public function rollback(): void
    {
        $this->withProbe(function (\Closure $dispatch, FakeBroker $broker, string $id): void {
            $connection = $this->entityManager->getConnection();
            $connection->beginTransaction();
            try {
                $this->outbox->dualPublish([Probe::class], $dispatch);
            } finally {
                $connection->rollBack();
            }
            $this->scopes->sendCommitted();
            Probe::expect(false === $this->statusOf($id), 'The row outlived the rollback of its transaction.');
            Probe::abort(fn($fail) => $this->outbox->dualPublish([Probe::class], fn() => [$dispatch(), $fail()]));
            Probe::expect(false === $this->statusOf($id), 'The row outlived the failure of its work.');
            Probe::expect([] === $broker->received($id), 'The message was sent despite the rollback.');
        });
    }

    /** Gives $check a closure that dispatches a probe, its broker and its new id. Deletes only the row with that id. */
    public function withProbe(\Closure $check): void
    {
        Probe::expect(!(new ScopeSwitch())->isOff(), 'OUTBOX_SCOPES is off. Run this with OUTBOX_SCOPES=on.');
        [$broker, $stamp] = [new FakeBroker(), Settings::createStamp()];
        $senders = new OutboxSendersLocator($broker, $this->scopes, $this->legacySends);
        $bus = new MessageBus([new SendMessageMiddleware($senders)]);
        try {
            $check(static fn(): Envelope => $bus->dispatch(new Probe(), [$stamp]), $broker, $stamp->getEventId());
        } finally {
            $this->entityManager->getConnection()->executeStatement("DELETE {$this->from($stamp->getEventId())}");
        }
    }

    public function statusOf(string $id): string|false
    {
        return $this->entityManager->getConnection()->fetchOne("SELECT status {$this->from($id)}");
    }

    private function from(string $id): string
    {
        return "FROM {$this->sql->table(Settings::outboxTable())} WHERE id = {$this->sql->id($id)}";
    }
}
