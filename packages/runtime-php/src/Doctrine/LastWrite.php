<?php

declare(strict_types=1);

namespace App\Outbox\Runtime\Doctrine;

use App\Outbox\Runtime\Trace\CallStack;
use Symfony\Component\DependencyInjection\Attribute\Exclude;

/** @internal whether the latest write in a quiet scope is still held, or what has committed it */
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

    private bool $isHeld = false;

    public function noteHeld(): void
    {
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
        $this->reason = null;
    }
}
