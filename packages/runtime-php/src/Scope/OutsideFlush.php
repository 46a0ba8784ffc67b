<?php

declare(strict_types=1);

namespace Outboxify\Bundle\Scope;

use Doctrine\ORM\EntityManagerInterface;
use Outboxify\Bundle\Doctrine\HeldTransaction;
use Outboxify\Bundle\Doctrine\HoldingConnection;
use Outboxify\Bundle\Doctrine\Sql;
use Symfony\Component\EventDispatcher\EventDispatcherInterface;
use Symfony\Component\EventDispatcher\EventSubscriberInterface;
use Symfony\Component\Messenger\Event\WorkerMessageFailedEvent;
use Symfony\Component\Messenger\Event\WorkerMessageHandledEvent;

/**
 * A message has to commit together with its write, so a scope normally stands around both. That is impossible in a
 * hook, such as a `prePersist` listener or an EasyAdmin event: other code flushes, before or after the hook runs.
 * This class keeps whichever comes first until the other one arrives.
 *
 * - The message comes first (`flush: 'next'`). It waits in memory, and is stored in the transaction of the next flush.
 * - The flush comes first (`flush: 'last'`). It stays uncommitted, or "held", until a hook has stored its message.
 *
 * OneWriteScopes reports the messages and the hooks, and FlushTransaction reports the flushes. If the other one never
 * arrives, the wait ends with the request, the command or the worker's message.
 *
 * @internal
 */
final class OutsideFlush implements EventSubscriberInterface
{
    /** Other listeners may rely on the commit, so it comes before them. */
    private const COMMIT_PRIORITY = 4096;

    /** Other listeners may still flush, so the release comes after them, and before AfterCommitSubscriber. */
    private const RELEASE_PRIORITY = -1000;

    public bool $lastFlushHadWrites = false;

    /** @var list<array{store: ?\Closure, drop: ?\Closure}> */
    private array $waitingMessages = [];

    private bool $hasShutdownFunction = false;

    /** How many hooks the held flush still waits for. */
    private int $remainingHooks = 0;

    /** Commits the held flush. Null if none is held. */
    private ?\Closure $endHold = null;

    public function __construct(
        private Scopes $scopes,
        private EntityManagerInterface $entityManager,
        private Sql $sql,
        ?EventDispatcherInterface $events = null,
    ) {
        // Not in getSubscribedEvents(): see AfterCommitSubscriber::listenToConsole().
        $events?->addListener('console.error', [$this, 'commitHeldFlush'], self::COMMIT_PRIORITY);
        $events?->addListener('console.terminate', [$this, 'commitHeldFlush'], self::COMMIT_PRIORITY);
        $events?->addListener('console.terminate', [$this, 'releaseWaitingMessages'], self::RELEASE_PRIORITY);
    }

    public static function getSubscribedEvents(): array
    {
        $commit = ['commitHeldFlush', self::COMMIT_PRIORITY];
        $release = ['releaseWaitingMessages', self::RELEASE_PRIORITY];

        return [
            // Messages go on waiting here, because a flush may still follow, as after the response of a sub-request.
            'kernel.exception' => [$commit],
            'kernel.response' => [$commit],

            'kernel.terminate' => [$commit, $release],
            WorkerMessageHandledEvent::class => [$commit, $release],
            WorkerMessageFailedEvent::class => [$commit, $release],
        ];
    }

    /** Calls $store in the next flush, or at the end of the request if none follows. Calls $drop if the flush fails. */
    public function waitForNextFlush(?\Closure $store, ?\Closure $drop): void
    {
        $this->waitingMessages[] = ['store' => $store, 'drop' => $drop];
        $this->releaseAtShutdown();
    }

    public function hasWaitingMessages(): bool
    {
        return [] !== $this->waitingMessages;
    }

    public function storeWaitingMessages(): void
    {
        while ($this->hasWaitingMessages()) {
            $message = array_shift($this->waitingMessages);
            $message['store']?->__invoke();
        }
    }

    public function dropWaitingMessages(): void
    {
        while ($this->hasWaitingMessages()) {
            $message = array_shift($this->waitingMessages);
            $message['drop']?->__invoke();
        }
    }

    /** Stores the messages now. They are sent at once, or after the commit if a transaction is open. */
    public function releaseWaitingMessages(): void
    {
        if ($this->hasWaitingMessages()) {
            $this->storeWaitingMessages();
            $this->scopes->sendCommitted();
        }
    }

    /** Delays the commit of the flush that is about to write, until this many hooks have run. */
    public function holdFlushFor(int $hookCount): void
    {
        if ($hookCount > 0) {
            [$this->scopes->held, $this->endHold] = HoldingConnection::open($this->entityManager, $this->sql);
            $this->remainingHooks = $hookCount;
        }
    }

    /**
     * Counts the last flush as a write of the hook's scope, although it came before that scope. If it has committed
     * already, ProtectionCheck then reports the hook's message as unprotected.
     */
    public function beginHook(Scope $scope, HeldTransaction $held): void
    {
        $scope->writesBefore = 0;
        $isInCallersTransaction = $scope->level > 0;
        $isAlreadyCounted = $held->lastWrite->number > 0;
        if (!$this->lastFlushHadWrites || $isInCallersTransaction || $isAlreadyCounted) {
            return;
        }
        $held->lastWrite->noteHeld();
        if (!$held->isHolding()) {
            $held->lastWrite->noteCommit('before-hook');
        }
    }

    public function endHook(): void
    {
        --$this->remainingHooks;
    }

    public function isHeldForAnotherHook(): bool
    {
        return null !== $this->endHold && $this->remainingHooks > 0;
    }

    /** Does nothing while a scope is running, because that scope commits when it ends. */
    public function commitHeldFlush(): void
    {
        $held = $this->scopes->held;
        $endHold = $this->endHold;
        $isFlushHeld = null !== $held && null !== $endHold;
        $isScopeRunning = [] !== $this->scopes->quiet;
        if (!$isFlushHeld || $isScopeRunning) {
            return;
        }
        $this->scopes->held = null;
        $this->endHold = null;
        $endHold();
        if (null !== $held->loss) {
            // The commit has failed, but the entity manager believes that its changes are saved.
            $this->entityManager->close();

            throw $held->loss;
        }
    }

    /** After exit(), and in a script that only boots the kernel, no event marks the end. */
    private function releaseAtShutdown(): void
    {
        if ($this->hasShutdownFunction) {
            return;
        }
        $this->hasShutdownFunction = true;
        $self = \WeakReference::create($this);
        register_shutdown_function(static fn() => $self->get()?->releaseWaitingMessages());
    }
}
