<?php

declare(strict_types=1);

namespace Outboxify\Bundle\Relay;

/** Elects the one relay that works. `outboxify relay --with leader` writes LockLeader, which needs symfony/lock. */
interface Leader
{
    /** Throws if the options cannot work. */
    public function prepare(RelayOptions $options): void;

    /** Takes or prolongs the lead, in a transaction. False, too, while nobody can tell who leads. */
    public function take(): bool;

    /** The last answer of take(). */
    public function leads(): bool;

    /** Asked between two messages. */
    public function keep(): bool;

    /** Lets another relay lead at once. */
    public function release(): void;
}
