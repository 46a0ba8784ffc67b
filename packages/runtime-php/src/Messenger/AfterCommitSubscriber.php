<?php

declare(strict_types=1);

namespace Outboxify\Bundle\Messenger;

use Outboxify\Bundle\Scope\LegacySends;
use Outboxify\Bundle\Scope\Scopes;
use Symfony\Component\EventDispatcher\EventDispatcherInterface;
use Symfony\Component\EventDispatcher\EventSubscriberInterface;
use Symfony\Component\Messenger\Event\WorkerMessageFailedEvent;
use Symfony\Component\Messenger\Event\WorkerMessageHandledEvent;
use Symfony\Component\Messenger\Event\WorkerRunningEvent;

/** Sends the messages of scopes that ran inside a caller's transaction, once that has ended, and records the sends. */
final class AfterCommitSubscriber implements EventSubscriberInterface
{
    public function __construct(private Scopes $scopes, private LegacySends $legacySends) {}

    public static function getSubscribedEvents(): array
    {
        return array_fill_keys(
            ['kernel.response', WorkerMessageHandledEvent::class, WorkerMessageFailedEvent::class],
            ['sendCommitted', -1024],
        ) + array_fill_keys(['kernel.terminate', WorkerRunningEvent::class], ['finish', -1024]);
    }

    /**
     * No class of the runtime may subscribe to a console event in the container. `cache:clear` builds those listeners
     * from the old container, whose classes and constructors an update or a rollback has just replaced. So a service
     * adds its listeners when the application first needs it.
     */
    public function listenToConsole(?EventDispatcherInterface $events): void
    {
        $events?->addListener('console.terminate', [$this, 'finish'], -1024);
    }

    public function sendCommitted(): void
    {
        $this->scopes->sendCommitted();
    }

    /** Runs after the response or the acknowledgement: nobody waits for the updates, or will end a transaction. */
    public function finish(): void
    {
        $this->scopes->sendUncommitted();
        $this->legacySends->flush();
    }
}
