<?php

declare(strict_types=1);

namespace Outboxify\Bundle\Messenger;

use Outboxify\Bundle\EventId;
use Symfony\Component\Messenger\Envelope;

/** @internal gives each run of a recurring message an id. The Scheduler hands out the same object at every run. */
final class ScheduledRuns
{
    /** This class need not be installed. */
    private const STAMP = 'Symfony\Component\Scheduler\Messenger\ScheduledStamp';

    /** @var \WeakMap<object, string> by stamp */
    private \WeakMap $ids;

    /** @var \WeakMap<object, int> how many messages each run has had, by its context */
    private \WeakMap $counts;

    public function __construct()
    {
        $this->ids = new \WeakMap();
        $this->counts = new \WeakMap();
    }

    public static function isScheduled(Envelope $envelope): bool
    {
        return isset($envelope->all()[self::STAMP]);
    }

    public function findId(Envelope $envelope): ?string
    {
        $stamps = $envelope->all()[self::STAMP] ?? [];
        $stamp = array_pop($stamps);

        return null === $stamp ? null : ($this->ids[$stamp] ??= $this->createId($stamp->messageContext ?? null));
    }

    /** Two schedulers that trigger one message at the same time give it the same id. Symfony 6.3 has no context. */
    private function createId(?object $context): string
    {
        if (null === $context) {
            return EventId::generate();
        }
        $position = $this->counts[$context] = ($this->counts[$context] ?? 0) + 1;
        $time = $context->triggeredAt;
        $first = EventId::fromHex(sprintf('%012x7%019d', (int) $time->format('Uv'), 0));

        return ContentHash::deriveId($first, "$context->name $context->id {$time->format('u')} $position");
    }
}
