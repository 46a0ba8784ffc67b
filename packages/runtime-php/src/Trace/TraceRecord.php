<?php

declare(strict_types=1);

namespace Outboxify\Bundle\Trace;

use Symfony\Component\DependencyInjection\Attribute\Exclude;

/** @internal what one call of a scope did */
#[Exclude]
final class TraceRecord
{
    /** @var list<array{text: string, site: string, isWrite: bool}> */
    public array $statements = [];

    /** @var list<TracedMessage> */
    public array $messages = [];

    public ?string $error = null;
    public bool $hasEnded = false;
    public bool $isConnected = false;

    private string $id;
    private int|float|null $beganAt = null;
    private ?float $transactionMs = null;

    /** @param list<class-string> $events */
    private function __construct(public array $events, private bool $isOff, public string $site, private string $caller)
    {
        $this->id = bin2hex(random_bytes(8));
    }

    /** @param class-string[] $events */
    public static function create(array $events, bool $isOff): self
    {
        return new self(array_values($events), $isOff, ...CallStack::findCaller());
    }

    public function noteTransaction(bool $isOpen): void
    {
        if (null !== $this->beganAt) {
            $this->transactionMs = max($this->transactionMs ?? 0, round((\hrtime(true) - $this->beganAt) / 1e6, 1));
        }
        $this->beganAt = $isOpen && !$this->isOff ? \hrtime(true) : null;
    }

    public function hasWritten(): bool
    {
        return \in_array(true, array_column($this->statements, 'isWrite'), true);
    }

    public function toArray(): array
    {
        return [
            'version' => 1,
            'id' => $this->id,
            'site' => $this->site,
            'caller' => $this->caller,
            'events' => $this->events,
            'scope' => $this->isOff ? 'off' : 'on',
            'outcome' => null === $this->error ? 'returned' : 'threw',
            'statements' => $this->statements,
            'messages' => array_column($this->messages, 'fields'),
            'outsideCalls' => null,
            'isConnected' => $this->isConnected,
            'transactionMs' => $this->transactionMs,
            'earlyCommits' => [],
        ] + array_filter(['error' => $this->error]);
    }
}
