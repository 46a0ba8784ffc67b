<?php

declare(strict_types=1);

namespace Outboxify\Bundle\Doctrine;

use Outboxify\Bundle\Trace\CallStack;
use Symfony\Component\DependencyInjection\Attribute\Exclude;

/** @internal whether the latest write in a scope of one write is still held, or what has committed it */
#[Exclude]
final class LastWrite
{
    /** How many writes have succeeded. A transaction counts as one. */
    public int $number = 0;

    /** Why it has committed. Null if it is held or has failed, or if there is none. */
    public ?string $reason = null;

    /** Where it has committed, if $recordsSites. */
    public string $site = '';

    public bool $recordsSites = false;

    /** While a message is on its way through the bus, a middleware's write does not take this one's place. */
    public bool $isFinal = false;

    /** @var list<\Closure> the reports of messages in the open transaction, which are due if that writes nothing */
    public array $reports = [];

    private bool $isHeld = false;

    public function noteHeld(): void
    {
        if ($this->isFinal) {
            return;
        }
        ++$this->number;
        [$this->isHeld, $this->reason] = [true, null];
    }

    public function noteCommit(string $reason): void
    {
        if ($this->isHeld) {
            [$this->isHeld, $this->reason] = [false, $reason];
            $this->site = $this->recordsSites ? CallStack::findCaller()[0] : '';
        }
    }

    /** A later write takes its place, whether or not that succeeds. */
    public function forgetCommit(): void
    {
        if (!$this->isFinal) {
            [$this->reason, $this->reports] = [null, []];
        }
    }

    public function endTransaction(bool $hasCommitted): void
    {
        [$reports, $this->reports] = [$this->reports, []];
        foreach ($hasCommitted ? $reports : [] as $report) {
            $report();
        }
    }
}
