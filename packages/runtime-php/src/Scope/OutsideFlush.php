<?php

declare(strict_types=1);

namespace Outboxify\Bundle\Scope;

use Doctrine\ORM\EntityManagerInterface;
use Outboxify\Bundle\Doctrine\HeldTransaction;
use Outboxify\Bundle\Doctrine\HoldingConnection;
use Outboxify\Bundle\Doctrine\Sql;
use Symfony\Component\EventDispatcher\EventSubscriberInterface;
use Symfony\Component\Messenger\Event\WorkerMessageFailedEvent;
use Symfony\Component\Messenger\Event\WorkerMessageHandledEvent;

/**
 * @internal ties the scope of a hook to a flush that a bundle makes outside it. With `flush: 'next'`, the messages wait
 *           for that flush. With `flush: 'last'`, its commit waits for the hook
 */
final class OutsideFlush implements EventSubscriberInterface
{
    /** Whether the latest flush had anything to write. */
    public bool $hasWritten = false;

    /** @var list<array{\Closure, ?\Closure}> how each message is stored, and how its dispatch is undone */
    private array $waiting = [];

    /** How many hooks the held flush still waits for. */
    private int $hooks = 0;

    private ?\Closure $endHold = null;
    private bool $finishesAtShutdown = false;

    public function __construct(
        private Scopes $scopes,
        private EntityManagerInterface $entityManager,
        private Sql $sql,
    ) {}

    public static function getSubscribedEvents(): array
    {
        $ends = ['kernel.terminate', 'console.terminate'];
        $answers = [WorkerMessageHandledEvent::class, WorkerMessageFailedEvent::class];

        // A sub-request has a response too, and the bundle's flush may still follow it.
        return array_fill_keys([...$ends, ...$answers], [['commit', 4096], ['finish', -1000]]) +
            array_fill_keys(['kernel.exception', 'kernel.response', 'console.error'], ['commit', 4096]);
    }

    /** Calls $store in the next flush, or at the end of the request if none follows. Calls $undo if the flush fails. */
    public function awaitNext(\Closure $store, ?\Closure $undo): void
    {
        $this->waiting[] = [$store, $undo];
        if (!$this->finishesAtShutdown) {
            $this->finishesAtShutdown = true;
            $self = \WeakReference::create($this);
            register_shutdown_function(static fn() => $self->get()?->finish());
        }
    }

    public function hasWaiting(): bool
    {
        return [] !== $this->waiting;
    }

    public function storeWaiting(): void
    {
        while (null !== ($message = array_shift($this->waiting))) {
            $message[0]();
        }
    }

    public function dropWaiting(): void
    {
        while (null !== ($message = array_shift($this->waiting))) {
            $message[1]?->__invoke();
        }
    }

    /** Delays the commit of the flush that is about to write, until this many hooks have run. */
    public function holdFor(int $hooks): void
    {
        if ($hooks > 0) {
            [$this->scopes->held, $this->endHold] = HoldingConnection::open($this->entityManager, $this->sql);
            $this->hooks = $hooks;
        }
    }

    /** Counts the flush as the first write of a hook's scope, so that a message after its commit is reported. */
    public function beginHook(Scope $scope, HeldTransaction $held): void
    {
        if ($this->hasWritten && 0 === $scope->level && 0 === $held->lastWrite->number) {
            $held->lastWrite->noteHeld();
            if (!$held->isHolding()) {
                $held->lastWrite->noteCommit('before-hook');
            }
        }
        $scope->writesBefore = 0;
    }

    /** Returns whether the flush stays held for another hook. */
    public function endHook(): bool
    {
        return null !== $this->endHold && --$this->hooks > 0;
    }

    /** Commits the held flush, unless a scope is using it. */
    public function commit(): void
    {
        if (null !== $this->endHold && [] === $this->scopes->quiet && null !== $this->scopes->held) {
            [$held, $end, $this->scopes->held, $this->endHold] = [$this->scopes->held, $this->endHold, null, null];
            $end();
            if (null !== $held->loss) {
                $this->entityManager->close();

                throw $held->loss;
            }
        }
    }

    /** No flush has followed. The messages were sent before the rewrite too. */
    public function finish(): void
    {
        if ($this->hasWaiting()) {
            $this->storeWaiting();
            $this->scopes->sendCommitted();
        }
    }
}
