<?php

declare(strict_types=1);

namespace Outboxify\Bundle;

use Symfony\Component\Messenger\Envelope;
use Symfony\Component\Messenger\Stamp\StampInterface;

/**
 * What application code calls to store messages. The container provides Outbox; tests can use Testing\InMemoryOutbox.
 *
 * Outbox describes the methods below. They are not declared, so that an implementation without them loads.
 *
 * @method Scope\OneWriteScope scope(mixed ...$options)
 * @method Scope\OneWriteScope quiet(mixed ...$options)
 * @method void afterCommit(callable $call)
 * @method Envelope storeForRelay(object $message, array $stamps = [], ?string $bus = null)
 */
interface OutboxMethods
{
    /**
     * Stores a message in the open transaction. Never flushes.
     *
     * With $alsoSends, the caller dispatches the same instance after the commit, and it leaves with the id of its row.
     * The bus's middleware runs here, and not again. What it throws is thrown by the dispatch, and nothing is stored.
     * If the insert fails, or no transaction is open, that is logged and the message is only sent.
     *
     * Without it, no middleware runs here, and those two failures are thrown. A dispatch still gets the id of the row.
     *
     * @param StampInterface[] $stamps
     * @param string|null      $bus       the id of the bus that handles the message, unless that is the default bus
     *
     * @return Envelope the message with its stamps and its event id, which may be dispatched in its place
     */
    public function store(object $message, array $stamps = [], ?string $bus = null, bool $alsoSends = false): Envelope;

    /**
     * Runs $work in a transaction. The listed messages that it dispatches are stored, and also sent after the commit.
     *
     * @template T
     *
     * @param class-string[] $messageClasses
     * @param callable(): T  $work
     * @param bool           $logSendErrors  log an error of the send instead of throwing it
     * @param bool           $readCommitted  on MySQL, a new transaction sees what others commit while it runs
     * @param bool           $keep           after an error of $work, commit what it has written and dispatched, and
     *                                       then throw
     *
     * @return T
     */
    public function dualPublish(
        array $messageClasses,
        callable $work,
        bool $logSendErrors = false,
        bool $readCommitted = false,
        bool $keep = false,
    ): mixed;

    /**
     * Runs $work in a transaction. The listed messages that it dispatches are stored, and only the relay sends them.
     *
     * @template T
     *
     * @param class-string[] $messageClasses
     * @param callable(): T  $work
     * @param bool           $logSendErrors  log an error of sending other messages instead of throwing it
     * @param bool           $readCommitted  on MySQL, a new transaction sees what others commit while it runs
     * @param bool           $keep           after an error of $work, commit what it has written and dispatched, and
     *                                       then throw
     *
     * @return T
     */
    public function storeOnly(
        array $messageClasses,
        callable $work,
        bool $logSendErrors = false,
        bool $readCommitted = false,
        bool $keep = false,
    ): mixed;

    /**
     * Stands for `$port->$method(...$messages)` inside dualPublish() or storeOnly().
     *
     * @param class-string $port     a type that has a PortRoute
     * @param object[]     $messages
     */
    public function publishThrough(string $port, string $method, array $messages): void;

    /**
     * A scope that stores nothing: messages for `doctrine://` commit with $work, and others are sent after the commit.
     *
     * @template T
     *
     * @param callable(): T $work
     *
     * @return T
     */
    public function transactional(
        callable $work,
        bool $logSendErrors = false,
        bool $readCommitted = false,
        bool $keep = false,
    ): mixed;

    /**
     * Commits and sends what the open scope has done, and lets it go on. Does nothing inside another transaction, scope
     * or inbox.
     */
    public function commitSoFar(): void;
}
