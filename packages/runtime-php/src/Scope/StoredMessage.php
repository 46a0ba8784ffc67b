<?php

declare(strict_types=1);

namespace Outboxify\Bundle\Scope;

use Outboxify\Bundle\Trace\TracedMessage;
use Symfony\Component\DependencyInjection\Attribute\Exclude;
use Symfony\Component\Messenger\Envelope;
use Symfony\Component\Messenger\Stamp\StampInterface;
use Symfony\Component\Messenger\Transport\Sender\SenderInterface;

/** @internal what one call of store() leaves for the dispatch. It is kept in a WeakMap, so it holds no message */
#[Exclude]
final class StoredMessage
{
    /** The EventIdStamp of its row; null if it has no row. */
    public ?object $id = null;

    /** Whether it is in the table of a `doctrine://` transport, in place of a row. */
    public bool $isQueued = false;

    /** What the middleware was run for, as BusMiddleware::describe() returns it; null if it has not run. */
    public ?array $ranFor = null;

    /** @var array<class-string, StampInterface[]> those that store() was given */
    public array $givenStamps = [];

    /** @var StampInterface[] those that the message gives itself, if its middleware cannot run in store() */
    public array $defaultStamps = [];

    /** Whether store() was given a DispatchAfterCurrentBusStamp. */
    public bool $isPostponed = false;

    /** Whether listeners have been told of its send. */
    public bool $isAnnounced = false;

    /** What the middleware has thrown. */
    public ?\Throwable $error = null;

    /** @var array<array-key, SenderInterface> by name; empty if the middleware has kept the message back */
    public array $senders = [];

    /** @var array<array-key, TracedMessage|null> with the keys of $senders */
    public array $traced = [];

    /** @var StampInterface[] */
    private array $stamps = [];

    private ?object $replacement = null;

    /** @param int|null $batch is shared by the messages with no dispatch between them; null if none has to follow */
    private function __construct(public Scope $scope, public ?int $batch) {}

    public static function create(Scope $scope, ?int $batch): self
    {
        return new self($scope, $batch);
    }

    /** Keeps what the middleware has made of $message. */
    public function keep(Envelope $envelope, object $message): void
    {
        $this->stamps = array_merge(...array_values($envelope->all()));
        $this->replacement = $envelope->getMessage() === $message ? null : $envelope->getMessage();
    }

    /** For a run of the middleware that has been rolled back, with all that it has stored. */
    public function forgetRun(): void
    {
        [$this->id, $this->isQueued, $this->ranFor, $this->error] = [null, false, null, null];
        [$this->senders, $this->traced] = [[], []];
    }

    public function toEnvelope(object $message): Envelope
    {
        return new Envelope($this->replacement ?? $message, $this->stamps);
    }
}
