<?php

declare(strict_types=1);

namespace Outboxify\Bundle\Scope;

use Symfony\Component\DependencyInjection\Attribute\Exclude;

/**
 * A scope that rolls nothing back. Each listed message is stored with the latest write, which then commits, and is sent
 * where it is dispatched. Outbox::scope() returns one, and describes its options.
 */
#[Exclude]
final class OneWriteScope
{
    /** @var class-string[] */
    public array $beforeFlush = [];

    /** @param class-string[]|bool $afterFlush */
    private function __construct(
        private \Closure $run,
        public bool $together,
        public array|bool $afterFlush,
        public ?bool $inTransaction,
        public bool $withdraw,
        public bool $hold,
        public bool $recover = false,
        public bool $isProtected = true,
        public ?string $flush = null,
    ) {}

    /** @internal */
    public static function create(\Closure $run, mixed ...$options): self
    {
        return new self($run, ...$options);
    }

    /** @internal whether the code never gets the error of a send whose event follows */
    public function hasOneOutcome(): bool
    {
        return $this->recover || $this->withdraw;
    }

    /**
     * Stores and sends the listed messages that $work dispatches. A failure to store is only logged.
     *
     * @template T
     *
     * @param class-string[] $messageClasses
     * @param callable(): T  $work
     *
     * @return T
     */
    public function dualPublish(array $messageClasses, callable $work): mixed
    {
        return ($this->run)($this, $messageClasses, true, $work);
    }

    /**
     * Stores the listed messages that $work dispatches, and leaves them to the relay. One that cannot be stored is
     * logged and sent.
     *
     * @template T
     *
     * @param class-string[] $messageClasses
     * @param callable(): T  $work
     *
     * @return T
     */
    public function storeOnly(array $messageClasses, callable $work): mixed
    {
        return ($this->run)($this, $messageClasses, false, $work);
    }

    /**
     * Stores nothing: messages for `doctrine://` commit with the latest write.
     *
     * @template T
     *
     * @param callable(): T $work
     *
     * @return T
     */
    public function transactional(callable $work): mixed
    {
        return ($this->run)($this, [], false, $work);
    }
}
