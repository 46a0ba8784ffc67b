<?php

declare(strict_types=1);

namespace Outboxify\Bundle\Messenger;

use Outboxify\Bundle\EventId;
use Outboxify\Bundle\Settings;
use Symfony\Component\DependencyInjection\Attribute\Target;
use Symfony\Component\EventDispatcher\EventSubscriberInterface;
use Symfony\Component\Messenger\Envelope;
use Symfony\Component\Messenger\Event\SendMessageToTransportsEvent;
use Symfony\Component\Messenger\Transport\Sender\SendersLocatorInterface;
use Symfony\Component\Messenger\Transport\Sync\SyncTransport;

/** Gives each message that leaves the process an event id. Without one, an inbox cannot recognise a redelivery. */
final class EventIdSubscriber implements EventSubscriberInterface
{
    public function __construct(#[Target('outboxSenders')] private SendersLocatorInterface $outboxSenders) {}

    public static function getSubscribedEvents(): array
    {
        return [SendMessageToTransportsEvent::class => ['onSend', -1024]];
    }

    public function onSend(SendMessageToTransportsEvent $event): void
    {
        $envelope = $event->getEnvelope();
        if (null !== IdStamps::last($envelope)) {
            $event->setEnvelope(IdStamps::forTransport($envelope));
        } elseif ($this->needsId($envelope)) {
            // A recurring message that the Scheduler redispatches has the same id of its own at each run.
            $ownId = ScheduledRuns::isScheduled($envelope) ? null : EventId::of($envelope->getMessage());
            $event->setEnvelope(IdStamps::replace($envelope, $ownId ?? EventId::generate()));
        }
    }

    private function needsId(Envelope $envelope): bool
    {
        $leaves = false;
        foreach ($this->outboxSenders->getSenders($envelope) as $name => $sender) {
            if (\in_array($name, Settings::skippedTransports(), true)) {
                return false;
            }
            $leaves = $leaves || !($sender instanceof SyncTransport);
        }

        return $leaves;
    }
}
