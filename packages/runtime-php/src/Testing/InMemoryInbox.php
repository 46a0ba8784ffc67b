<?php

declare(strict_types=1);

namespace Outboxify\Bundle\Testing;

use Outboxify\Bundle\EventId;
use Outboxify\Bundle\InboxInterface;
use Outboxify\Bundle\Messenger\ContentHash;

/** An inbox for tests. It needs no database. */
final class InMemoryInbox implements InboxInterface
{
    /** @var array<string, array<string, true>> by consumer, then by event id and content */
    private array $handled = [];

    /** @param bool $skipsDuplicates by the message's own `eventId`; off by default, since tests often reuse one id */
    public function __construct(private bool $skipsDuplicates = false) {}

    public function skipDuplicates(string $consumer, object $message, callable $work): mixed
    {
        return $this->handleOnce($message, $consumer, $work);
    }

    public function handleOnce(object $message, string $consumer, callable $work, bool $readCommitted = false): mixed
    {
        $eventId = $this->skipsDuplicates ? EventId::of($message) : null;
        if (null === $eventId) {
            return $work();
        }
        $key = $eventId . ContentHash::of($message);
        if (isset($this->handled[$consumer][$key])) {
            return null;
        }
        $result = $work();
        $this->handled[$consumer][$key] = true;

        return $result;
    }
}
