<?php

declare(strict_types=1);

namespace Outboxify\Bundle\Scope;

use Symfony\Component\DependencyInjection\Attribute\Exclude;

/** @internal a call of a transport or port that waits for the commit */
#[Exclude]
final class DeferredSend
{
    /** @var array<array-key, string|null> */
    private array $snapshots;

    /** Undoes what the dispatch did besides the send. */
    private ?\Closure $undo = null;

    /**
     * @param object[]                      $messages
     * @param array<array-key, string|null> $rowIds   for each message, a row that exists only if its work was committed
     */
    private function __construct(
        private array $messages,
        public array $rowIds,
        private \Closure $send,
        public bool $logsErrors,
    ) {
        $this->snapshots = array_map([self::class, 'snapshot'], $messages);
    }

    /**
     * @param object[]                      $messages
     * @param array<array-key, string|null> $rowIds
     * @param \Closure(object[]): mixed     $send
     */
    public static function create(array $messages, array $rowIds, \Closure $send, bool $logsErrors): self
    {
        return new self($messages, $rowIds, $send, $logsErrors);
    }

    /** Sends nothing, and calls $undo if the message's work is rolled back. */
    public static function onRollback(object $message, ?string $rowId, \Closure $undo): self
    {
        $deferred = new self([$message], [$rowId], static fn() => null, true);
        $deferred->undo = $undo;

        return $deferred;
    }

    public function needsUndo(): bool
    {
        return null !== $this->undo;
    }

    /** @param string[]|null $rolledBack ids of rows that are gone; null if all are */
    public function undo(?array $rolledBack = null): void
    {
        if ($this->needsUndo() && (null === $rolledBack || [] !== array_intersect($this->rowIds, $rolledBack))) {
            [$undo, $this->undo] = [$this->undo, null];
            $undo();
        }
    }

    /** @param string[] $rolledBack ids of rows that are gone */
    public function send(array $rolledBack): void
    {
        $this->undo($rolledBack);
        $messages = [];
        foreach ($this->messages as $key => $message) {
            if (!\in_array($this->rowIds[$key], $rolledBack, true)) {
                // A message that was changed after its dispatch goes out as it was then.
                $snapshot = $this->snapshots[$key];
                $messages[] =
                    null === $snapshot || $snapshot === self::snapshot($message) ? $message : unserialize($snapshot);
            }
        }
        if ([] !== $messages) {
            ($this->send)($messages);
        }
    }

    public function describe(): string
    {
        return implode(', ', array_unique(array_map('get_debug_type', $this->messages)));
    }

    private static function snapshot(object $message): ?string
    {
        try {
            return serialize($message);
        } catch (\Throwable) {
            return null;
        }
    }
}
