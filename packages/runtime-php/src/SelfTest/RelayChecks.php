<?php

declare(strict_types=1);

namespace Outboxify\Bundle\SelfTest;

use Outboxify\Bundle\Doctrine\Transactions;
use Outboxify\Bundle\Messenger\Transports;
use Outboxify\Bundle\OutboxInterface;
use Outboxify\Bundle\Relay\AmqpConfirms;
use Outboxify\Bundle\Relay\Metrics;
use Outboxify\Bundle\Relay\Outages;
use Outboxify\Bundle\Relay\Publisher;
use Outboxify\Bundle\Relay\Relay;
use Outboxify\Bundle\Relay\RelayOptions;
use Outboxify\Bundle\Routing\NestedClasses;
use Outboxify\Bundle\Routing\Whitelist;
use Outboxify\Bundle\Storage\DoctrineOutboxRepository;
use Outboxify\Bundle\Storage\OutboxMessageFactory;
use Outboxify\Bundle\Storage\PayloadCipher;
use Symfony\Component\DependencyInjection\ServiceLocator;

/** Tests a relay that has only the probe on its whitelist and no real transport, so other rows stay as they are. */
final class RelayChecks
{
    public function __construct(
        private OutboxInterface $outbox,
        private OutboxChecks $rows,
        private DoctrineOutboxRepository $table,
        private Transactions $transactions,
        private ?PayloadCipher $cipher = null,
    ) {}

    public function relay(): void
    {
        $this->rows->withProbe(function (\Closure $dispatch, FakeBroker $broker, string $id): void {
            $this->outbox->storeOnly([Probe::class], $dispatch);
            Probe::expect('pending' === $this->rows->statusOf($id), 'No pending row was committed.');
            $broker->isDown = true;
            $this->relayProbe($broker, $id);
            Probe::expect('pending' === $this->rows->statusOf($id), 'The row did not stay pending during an outage.');
            $this->relayProbe(new FakeBroker(), $id);
            Probe::expect('sent' === $this->rows->statusOf($id), 'The row was not marked as sent.');
        });
    }

    private function relayProbe(FakeBroker $broker, string $id): void
    {
        $whitelist = new Whitelist(new ServiceLocator([Probe::class => static fn() => null]));
        $transports = new Transports($broker, new ServiceLocator([]));
        $metrics = new Metrics($this->table, $whitelist);
        $relay = new Relay(
            $this->table,
            new OutboxMessageFactory($whitelist, new NestedClasses($whitelist), null, $this->cipher),
            $whitelist,
            new Publisher($transports, $whitelist, $this->transactions, new AmqpConfirms()),
            new Outages(),
            $metrics,
            $this->table,
        );
        $options = RelayOptions::fromEnvironment(
            ['OUTBOX_CUT_OVER_AT' => '2000-01-01T00:00:00Z', 'OUTBOX_ORDER' => 'none', 'OUTBOX_LEADER' => 'off'],
            recovers: false,
        );
        $isTried = static fn(): bool => $broker->received($id) || $metrics->total('outbox_publish_errors_total') > 0;
        // A running relay may hold the row for one batch.
        for ($end = time() + 30; !$isTried() && time() < $end; usleep(10000)) {
            $relay->relayBatch($options, static fn(): bool => false);
        }
        Probe::expect([new Probe()] == $broker->received($id), 'The relay did not send the stored message once.');
    }
}
