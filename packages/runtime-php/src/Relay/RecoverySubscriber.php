<?php

declare(strict_types=1);

namespace Outboxify\Bundle\Relay;

use Doctrine\DBAL\Connections\PrimaryReadReplicaConnection;
use Doctrine\ORM\EntityManagerInterface;
use Outboxify\Bundle\Doctrine\LockLimit;
use Outboxify\Bundle\Doctrine\Transactions;
use Outboxify\Bundle\Messenger\SendError;
use Outboxify\Bundle\RecoveryMode;
use Psr\Container\ContainerInterface;
use Psr\Log\LoggerInterface;
use Symfony\Component\EventDispatcher\EventDispatcherInterface;
use Symfony\Component\EventDispatcher\EventSubscriberInterface;
use Symfony\Component\HttpKernel\KernelInterface;
use Symfony\Component\Messenger\Event\WorkerRunningEvent;
use Symfony\Component\Messenger\Event\WorkerStartedEvent;
use Symfony\Contracts\Service\ServiceSubscriberInterface;

/** Runs recovery in a Messenger worker, between two messages. It never throws, and builds its services only there. */
final class RecoverySubscriber implements EventSubscriberInterface, ServiceSubscriberInterface
{
    /** After so long, the worker's own messages have their turn. */
    private const TURN_IN_SECONDS = 1;

    /** For so long after it had work, the worker looks again at once: a backlog may be about to end or go on. */
    private const ALERT_IN_SECONDS = 5;

    /** After a turn in which a server was slow, a worker that has messages gets this many times as long for them. */
    private const PAUSE_FACTOR = 10;
    private const MAX_PAUSE_IN_SECONDS = 60;

    private float $pausedUntil = 0;
    private float $alertUntil = 0;
    private ?RelayOptions $options = null;
    private float $dueAt = 0;
    private int $failures = 0;

    /** Null until it first does. */
    private ?bool $standsIn = null;

    public function __construct(
        private ContainerInterface $services,
        private ?KernelInterface $kernel = null,
        private ?LoggerInterface $logger = null,
        private ?EventDispatcherInterface $events = null,
    ) {}

    public static function getSubscribedEvents(): array
    {
        // After AfterCommitSubscriber has recorded this worker's own sends.
        return array_fill_keys([WorkerStartedEvent::class, WorkerRunningEvent::class], ['runIfDue', -2048]);
    }

    public static function getSubscribedServices(): array
    {
        return [
            Recovery::class,
            Relay::class,
            Outages::class,
            SilentBrokers::class,
            SilentDatabase::class,
            Transactions::class,
            EntityManagerInterface::class,
        ];
    }

    public function runIfDue(?object $event = null): void
    {
        $isBusy = $event instanceof WorkerRunningEvent && !$event->isWorkerIdle();
        if (Outages::now() < max($this->dueAt, $isBusy ? $this->pausedUntil : 0) || $this->isOff()) {
            return;
        }
        [$opened, $startedAt] = [null, Outages::now()];
        try {
            $this->options ??= $this->start();
            $this->services->get(SilentDatabase::class)->assertAnswers();
            $this->pausedUntil = Outages::now() + self::toPause(Outages::now() - $startedAt);
            $connection = $this->services->get(EntityManagerInterface::class)->getConnection();
            $isOpen =
                $connection instanceof PrimaryReadReplicaConnection
                    ? $connection->isConnectedToPrimary()
                    : $connection->isConnected();
            $opened = $isOpen ? null : $connection;
            // A lock that has outlasted one wait must not cost another between each two messages.
            $this->options->lockWaitSeconds = 0 === $this->failures ? LockLimit::SECONDS : 0;
            $isDone = $this->takeTurn($this->options);
            $this->failures = 0;
            $isIdle = $isDone && Outages::now() >= $this->alertUntil;
            $this->dueAt =
                Outages::now() + min($this->options->idleMaxMs / 1000, $isIdle ? \INF : self::TURN_IN_SECONDS / 10);
        } catch (\Throwable $error) {
            // A database that does not answer has held the worker's own messages up until its timeout.
            $blocked = Outages::now() - $startedAt - LockLimit::SECONDS - self::TURN_IN_SECONDS;
            $delay = $this->options?->outageDelay($this->failures + 1) ?? \INF;
            $this->dueAt = Outages::now() + max($delay, self::PAUSE_FACTOR * $blocked);
            if (0 === $this->failures++) {
                $this->logger?->error('Outbox recovery cannot run in this worker: {error}', [
                    'error' => SendError::describe($error),
                ]);
            }
        } finally {
            // With `doctrine_close_connection`, an idle worker has no connection that the server could drop.
            // And a worker that only reads goes back to its replica.
            $opened?->close();
        }
    }

    /** Takes one turn after this request or command, which has found a backlog that no worker looks after. */
    public function standIn(): void
    {
        // A relay has settings, such as its order, that this process may lack.
        if (RecoveryMode::relays()) {
            return;
        }
        // Not in getSubscribedEvents(): see AfterCommitSubscriber::listenToConsole().
        foreach (null === $this->standsIn ? ['kernel.terminate', 'console.terminate'] : [] as $name) {
            $this->events?->addListener($name, fn() => $this->runIfStandingIn(), -2048);
        }
        $this->standsIn = true;
    }

    /** Another failed attempt would only make new messages wait for the backlog. */
    public function standDown(): void
    {
        $this->standsIn = null === $this->standsIn ? null : false;
    }

    private function runIfStandingIn(): void
    {
        if ($this->standsIn) {
            $this->standsIn = false;
            $this->runIfDue();
        }
    }

    private static function toPause(float $lostSeconds): float
    {
        return min(self::MAX_PAUSE_IN_SECONDS, self::PAUSE_FACTOR * $lostSeconds);
    }

    private function isOff(): bool
    {
        return !RecoveryMode::isPresent() || RecoveryMode::isOff($this->kernel?->getEnvironment());
    }

    private function start(): RelayOptions
    {
        $options = RelayOptions::fromEnvironment();
        if ('off' !== $options->leader) {
            // A leader limits how long its session may be silent, which would cut off the worker's own handlers.
            throw new \LogicException(
                'With OUTBOX_LEADER, only "app:outbox:dispatch" sends. Give the workers OUTBOX_RECOVERY=off.',
            );
        }
        $options->logsOutageOnce = true;
        $this->services->get(Relay::class)->start($options);

        return $options;
    }

    /** Returns false if rows are left. */
    private function takeTurn(RelayOptions $options): bool
    {
        // A batch handler may keep a transaction open between two messages.
        if (!$this->services->get(Transactions::class)->isIdle()) {
            return true;
        }
        $brokers = $this->services->get(SilentBrokers::class);
        $end = Outages::now() + self::TURN_IN_SECONDS;
        $isOver = static fn(): bool => Outages::now() >= $end;
        $brokers->isInWorker = true;
        try {
            do {
                $count = $this->services->get(Recovery::class)->runBatch($options, $isOver);
                if ($count > 0) {
                    $this->alertUntil = Outages::now() + self::ALERT_IN_SECONDS;
                }
            } while ($count > 0 && !$isOver());
        } finally {
            $brokers->isInWorker = false;
        }
        // A broker may block its publishers until this very worker has emptied its queue.
        $overrun = $this->services->get(Outages::class)->exist() ? Outages::now() - $end : 0;
        $this->pausedUntil = max($this->pausedUntil, Outages::now() + self::toPause($overrun));

        return 0 === $count;
    }
}
