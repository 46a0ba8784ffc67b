<?php

declare(strict_types=1);

namespace App\Outbox\Messenger;

use App\Outbox\Scope\Scopes;
use Symfony\Component\EventDispatcher\EventSubscriberInterface;
use Symfony\Component\Messenger\Event\WorkerMessageFailedEvent;
use Symfony\Component\Messenger\Event\WorkerMessageHandledEvent;

/** Sends the messages of scopes that ran inside a caller's transaction, once that has ended. */
final class AfterCommitSubscriber implements EventSubscriberInterface
{
    public function __construct(private Scopes $scopes)
    {
    }

    public static function getSubscribedEvents(): array
    {
        $events = ['kernel.response', 'kernel.terminate', 'console.terminate', WorkerMessageHandledEvent::class, WorkerMessageFailedEvent::class];

        return array_fill_keys($events, ['sendCommitted', -1024]);
    }

    public function sendCommitted(): void
    {
        $this->scopes->sendCommitted();
    }
}
