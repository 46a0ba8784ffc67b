<?php

declare(strict_types=1);

namespace Outboxify\Bundle\Doctrine;

use Doctrine\DBAL\Exception as DbalException;
use Doctrine\ORM\EntityManagerInterface;
use Doctrine\ORM\Event\OnClearEventArgs;
use Doctrine\ORM\Event\OnFlushEventArgs;
use Doctrine\ORM\Event\PostFlushEventArgs;
use Doctrine\ORM\Events;
use Doctrine\ORM\OptimisticLockException;
use Outboxify\Bundle\Scope\OutsideFlush;
use Outboxify\Bundle\Scope\Scope;
use Outboxify\Bundle\Scope\Scopes;
use Outboxify\Bundle\Scope\ScopeSwitch;
use Outboxify\Bundle\Settings;
use Symfony\Component\DependencyInjection\Attribute\Autoconfigure;

/**
 * Holds the commit of a flush back until the listeners with #[BeforeCommit] have run. It calls them itself, ahead of
 * all others, so that no error of a listener can leave the transaction open.
 * It also lets the messages of a bundle's hooks join the flush. Without either, it does nothing.
 */
#[
    Autoconfigure(
        tags: [
            ['doctrine.event_listener' => ['event' => Events::onFlush, 'priority' => -1_000_000]],
            ['doctrine.event_listener' => ['event' => Events::postFlush, 'priority' => 1_000_000]],
            ['doctrine.event_listener' => ['event' => Events::onClear, 'priority' => 1_000_000]],
        ],
    ),
]
final class FlushTransaction
{
    /** @var \WeakMap<object, list<object>> by event manager, since a reset of the entity manager may build a new one */
    private \WeakMap $listeners;

    /** Whether a flush is writing inside the transaction of this class. */
    private bool $isFlushing = false;

    private bool $lackedSavepoints = false;

    public function __construct(
        private EntityManagerInterface $entityManager,
        private Transactions $transactions,
        private Scopes $scopes,
        private OutsideFlush $outsideFlush,
        private BundleHooks $bundleHooks,
        private ?ScopeSwitch $switch = null,
    ) {
        $this->listeners = new \WeakMap();
    }

    public function onFlush(OnFlushEventArgs $event): void
    {
        if (!$this->isOnOwnConnection($event)) {
            return;
        }
        $this->scopes->tracer->beginFlush();
        $events = Transactions::managerOf($event)->getEventManager();
        if ($this->switch?->isOff()) {
            return;
        }
        $this->listeners[$events] ??= self::takeListeners($events);
        $this->outsideFlush->lastFlushHadWrites = Transactions::hasScheduledWrites(Transactions::managerOf($event));
        if ($this->transactions->level() > 0 || !$this->outsideFlush->lastFlushHadWrites) {
            return;
        }
        // A hook whose scope is off would not commit the flush.
        if (null === $this->scopes->held && [] === ($this->switch?->offFor ?? [])) {
            $this->outsideFlush->holdFlushFor($this->countMarkedHooks());
        }
        if ([] !== $this->listeners[$events] || $this->outsideFlush->hasWaitingMessages()) {
            $this->lackedSavepoints = $this->transactions->enableSavepoints();
            $this->entityManager->getConnection()->beginTransaction();
            $this->isFlushing = true;
        }
    }

    public function postFlush(PostFlushEventArgs $event): void
    {
        if (!$this->isOnOwnConnection($event)) {
            return;
        }
        $this->scopes->tracer->endFlush();
        $notify = function () use ($event): void {
            foreach ($this->listeners[Transactions::managerOf($event)->getEventManager()] ?? [] as $listener) {
                $listener->postFlush($event);
            }
        };
        // A flush inside a flush runs at a deeper level.
        if (!$this->isFlushing || 1 !== $this->transactions->level()) {
            // An empty flush in a transaction may be that of `doctrine_transaction`, with the bundle's still to come.
            if ($this->outsideFlush->lastFlushHadWrites || 0 === $this->transactions->level()) {
                $this->outsideFlush->releaseWaitingMessages();
            }
            $notify();

            return;
        }
        $this->isFlushing = false;
        $hasMessages = $this->outsideFlush->hasWaitingMessages();
        $this->storeWaiting(Transactions::managerOf($event));
        $this->scopes->runBeforeCommit(
            Scope::withoutMessages($this->transactions),
            $notify,
            fn() => $this->commit(Transactions::managerOf($event)),
        );
        // A flush that is held for a hook commits, and sends them, in that hook's scope.
        if ($hasMessages && null === $this->scopes->held) {
            $this->scopes->sendCommitted();
        }
    }

    public function onClear(OnClearEventArgs $event): void
    {
        if (!$this->isOnOwnConnection($event) || !Transactions::isClosingManager()) {
            return;
        }
        if ($this->isFlushing) {
            $this->isFlushing = false;
            $this->end();
        }
        $this->outsideFlush->dropWaitingMessages();
        $this->outsideFlush->commitHeldFlush();
    }

    /** Before the rewrite, a dispatch that failed would have prevented the flush. */
    private function storeWaiting(EntityManagerInterface $manager): void
    {
        try {
            $this->outsideFlush->storeWaitingMessages();
        } catch (\Throwable $error) {
            $this->end();
            $manager->close();

            throw $error;
        }
    }

    /** Counts the hooks with #[BeforeCommit] that a bundle calls after this flush, and before any other code. */
    private function countMarkedHooks(): int
    {
        $hooks = $this->bundleHooks->listNext();
        foreach ($hooks as $index => [$listener, $method]) {
            if (!method_exists($listener, $method) || !self::hasAttribute($listener, $method)) {
                return $index;
            }
        }

        return \count($hooks);
    }

    private function commit(EntityManagerInterface $manager): void
    {
        try {
            $this->entityManager->getConnection()->commit();
        } catch (\Throwable $error) {
            self::failCommit($manager, $error);
        } finally {
            $this->end();
        }
    }

    /** Throws what the flush would have thrown if its own commit had failed. */
    private static function failCommit(EntityManagerInterface $manager, \Throwable $error): void
    {
        $manager->close();
        $isOrm3 = !method_exists($manager->getUnitOfWork(), 'merge');
        $isWrapped = $isOrm3 && $error instanceof DbalException;
        try {
            throw $isWrapped ? new OptimisticLockException('Commit failed', null, $error) : $error;
        } finally {
            // An older DBAL still counts the transaction. This then throws, with the first error as its cause.
            if ($manager->getConnection()->isTransactionActive()) {
                $manager->getConnection()->rollBack();
            }
        }
    }

    private function end(): void
    {
        $this->transactions->rollBack();
        if ($this->lackedSavepoints) {
            $this->transactions->disableSavepoints();
        }
    }

    /** @return list<object> the marked listeners, which Doctrine then no longer calls */
    private static function takeListeners(object $events): array
    {
        $taken = [];
        foreach ($events->getListeners(Events::postFlush) as $key => $listener) {
            if (self::isMarked($listener)) {
                // Early versions of Symfony 5.4 and 6 list a lazy listener under its service id.
                $events->removeEventListener(
                    Events::postFlush,
                    str_starts_with((string) $key, '_service_') ? substr($key, \strlen('_service_')) : $listener,
                );
                $taken[] = $listener;
            }
        }

        return $taken;
    }

    /** A lazy proxy or a subclass overrides the method without its attribute. */
    private static function isMarked(object $listener): bool
    {
        foreach ([$listener::class, ...array_values(class_parents($listener))] as $class) {
            if (method_exists($class, Events::postFlush) && self::hasAttribute($class, Events::postFlush)) {
                return true;
            }
        }

        return false;
    }

    private static function hasAttribute(object|string $listener, string $method): bool
    {
        return [] !== (new \ReflectionMethod($listener, $method))->getAttributes(Settings::beforeCommitClass());
    }

    private function isOnOwnConnection(object $event): bool
    {
        return Transactions::managerOf($event)->getConnection() === $this->entityManager->getConnection();
    }
}
