<?php

declare(strict_types=1);

namespace Outboxify\Bundle\Scope;

use Symfony\Component\DependencyInjection\Attribute\Exclude;

/** @internal one dispatch, or one call of a port, in a scope of one write */
#[Exclude]
final class OneWritePublish
{
    /** @var array<array-key, string> the rows that were stored, with the keys of $messages */
    public array $rowIds = [];

    /** @var list<string> the transports, or the port, that do not have the messages yet */
    public array $destinations = [];

    /** Undoes what the dispatch did besides the send, if its work is rolled back. */
    public ?\Closure $undo = null;

    /** Hands a closure to Messenger, which calls it when the current message has been handled. */
    public ?\Closure $postpone = null;

    /** The direct send, unless the scope leaves that to the relay. */
    public ?\Closure $send;

    /** @param object[] $messages */
    private function __construct(
        public Scope $scope,
        public array $messages,
        public ?\Closure $store,
        public ?\Closure $directSend,
    ) {
        $this->send = $scope->alsoSends ? $directSend : null;
    }

    /**
     * @param object[]                             $messages
     * @param \Closure(object, array-key): ?string $store    returns the id of the outbox row, if it has made one; null
     *                                                       if the messages have been stored
     * @param (\Closure(object[]): mixed)|null     $send     null for `doctrine://`, where storing is sending
     */
    public static function create(Scope $scope, array $messages, ?\Closure $store, ?\Closure $send): self
    {
        return new self($scope, $messages, $store, $send);
    }

    public function waitsForFlushIn(Scope $scope): bool
    {
        $isAll = true === $scope->quiet->afterFlush;
        // No scope lists a message for `doctrine://`.
        if ($isAll && null === $this->directSend) {
            return true;
        }

        return $this->hasAny($isAll ? $scope->messageClasses : ($scope->quiet->afterFlush ?: []));
    }

    /** Sends the messages as the code did without a scope. With a row, recovery could announce a missing write. */
    public function sendWithoutRow(): void
    {
        if (null !== $this->directSend) {
            [$this->store, $this->send] = [null, $this->directSend];
        }
    }

    /** @param class-string[] $classes */
    public function hasAny(array $classes): bool
    {
        foreach ($classes as $class) {
            if ([] !== array_filter($this->messages, static fn(object $message): bool => $message instanceof $class)) {
                return true;
            }
        }

        return false;
    }

    public function isStored(): bool
    {
        return \count($this->rowIds) === \count($this->messages);
    }

    /** From now on, an outage or a backlog leaves the direct send to recovery. */
    public function allowRecovery(): void
    {
        if (null !== $this->send && null !== $this->scope->sendOrLeave) {
            $this->send = fn(array $messages) => ($this->scope->sendOrLeave)($this, $messages);
        }
    }

    /** Returns a later call of $send, with the messages as they are now. */
    public function defer(\Closure $send, bool $logsErrors = false): DeferredSend
    {
        $rowIds = $this->rowIds + array_fill_keys(array_keys($this->messages), null);

        return DeferredSend::create($this->messages, $rowIds, $send, $logsErrors);
    }
}
