<?php

declare(strict_types=1);

namespace Outboxify\Bundle;

/**
 * What application code calls to handle an event once. The container provides Inbox; tests can use
 * Testing\InMemoryInbox.
 *
 * Inbox describes skipDuplicates(). It is not declared, so that an implementation without it loads.
 *
 * @method mixed skipDuplicates(string $consumer, object $message, callable $work)
 */
interface InboxMethods
{
    /**
     * Records the delivery and runs $work, in one transaction. Never flushes. What $work dispatches is sent after the
     * commit. A message without an id is always handled.
     *
     * @template T
     *
     * @param string        $consumer      names the handler in the table; keep it when you rename or move the class
     * @param callable(): T $work
     * @param bool          $readCommitted on MySQL, a new transaction sees what others commit while it runs
     *
     * @return T|null null for a duplicate
     */
    public function handleOnce(object $message, string $consumer, callable $work, bool $readCommitted = false): mixed;
}
