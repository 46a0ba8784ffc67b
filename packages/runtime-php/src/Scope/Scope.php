<?php

declare(strict_types=1);

namespace Outboxify\Bundle\Scope;

use Outboxify\Bundle\Doctrine\Transactions;
use Symfony\Component\DependencyInjection\Attribute\Exclude;

/** @internal the state of one call of dualPublish(), storeOnly(), transactional() or handleOnce() */
#[Exclude]
final class Scope
{
    /** @var list<DeferredSend> */
    public array $sends = [];

    /** @var list<DeferredSend> of messages that are only stored; made if their transaction never ends */
    public array $fallbacks = [];

    /** @var array<string, true> rows that are rolled back only together with the whole scope, by id */
    public array $rows = [];

    /** The transaction nesting level at which the work runs. */
    public int $level = 0;

    /** Of a scope of one write: whether it began outside a transaction, with a closed entity manager. */
    public bool $followsFailedFlush = false;

    /** Of a scope of one write: whether its messages wait for a transaction that was open when it began. */
    public bool $expectsTransaction = false;

    /** Fails the scope, even if the work catches it. */
    public ?\Throwable $storeError = null;

    /** Whether a message for `doctrine://` joins the transaction despite a DispatchAfterCurrentBusStamp. */
    public bool $joinsDeferred = false;

    /** Commits the flush that waits for this scope, if one does. */
    public ?\Closure $commitFlush = null;

    /** The options of a scope of one write. */
    public ?OneWriteScope $quiet = null;

    /** Of a scope of one write: deletes the outbox rows with these ids, and returns whether all are gone. */
    public ?\Closure $delete = null;

    /** Of a scope of one write: sends the messages of a OneWritePublish, or leaves them to recovery. */
    public ?\Closure $sendOrLeave = null;

    /** Of a scope of one write: the number of the last write before it. */
    public int $writesBefore = 0;

    /** Of a scope of one write: stores a message whose write has committed, and reports that. */
    public ?\Closure $storeApart = null;

    /** @param class-string[] $messageClasses */
    private function __construct(
        public array $messageClasses,
        public bool $alsoSends,
        public bool $logsSendErrors,
        public Transactions $transactions,
        public ?\Closure $store,
    ) {}

    /**
     * @param class-string[] $messageClasses
     * @param \Closure       $store          stores an envelope for the named transports, and returns it with its id
     */
    public static function create(
        array $messageClasses,
        bool $alsoSends,
        bool $logsSendErrors,
        Transactions $transactions,
        \Closure $store,
    ): self {
        return new self($messageClasses, $alsoSends, $logsSendErrors, $transactions, $store);
    }

    /** A scope that stores nothing, and only holds sends back until its commit. */
    public static function withoutMessages(Transactions $transactions): self
    {
        return new self([], false, false, $transactions, null);
    }

    public function lists(object|string $message): bool
    {
        foreach ($this->messageClasses as $class) {
            if (is_a($message, $class, true)) {
                return true;
            }
        }

        return false;
    }
}
