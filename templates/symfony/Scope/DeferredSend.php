<?php

declare(strict_types=1);

namespace App\Outbox\Scope;

/** @internal a call of a transport or port that waits for the commit */
final class DeferredSend
{
    /** @var array<array-key, string|null> */
    private array $snapshots;

    /**
     * @param object[]                      $messages
     * @param array<array-key, string|null> $rowIds   for each message, a row that exists only if its work was committed
     */
    private function __construct(private array $messages, public array $rowIds, private \Closure $send, public bool $logsErrors)
    {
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

    /** @param string[] $rolledBack ids of rows that are gone */
    public function send(array $rolledBack): void
    {
        $messages = [];
        foreach ($this->messages as $key => $message) {
            if (!\in_array($this->rowIds[$key], $rolledBack, true)) {
                // A message that was changed after its dispatch goes out as it was then.
                $snapshot = $this->snapshots[$key];
                $messages[] = null === $snapshot || $snapshot === self::snapshot($message) ? $message : unserialize($snapshot);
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
