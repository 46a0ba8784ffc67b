<?php

declare(strict_types=1);

namespace Outboxify\Bundle\Schema;

use Symfony\Component\DependencyInjection\Attribute\Exclude;

/** An index, and whether it serves `WHERE status = 'pending' ORDER BY occurred_at`. */
#[Exclude]
final class Index
{
    /**
     * @param list<array{column: ?string, hasOtherCollation?: bool, hasOtherNullOrder?: bool}> $keys
     * @param 'valid'|'invalid'|'being dropped'|'invisible'|'ignored'                          $state
     */
    public function __construct(
        public string $name = '',
        public array $keys = [],
        public string $method = 'btree',
        public string $state = 'valid',
        public bool $isUnique = false,
        public bool $isConstraint = false,
        public ?string $predicate = null,
    ) {}

    /** Returns the id of the rule that the index breaks, or null if it serves the relay. */
    public function findFault(): ?string
    {
        $keys = $this->findServingKeys();

        return match (true) {
            [] === $keys => 'outbox-index',
            !$this->hasAllPendingRows() => 'outbox-index-predicate',
            \in_array(true, array_column($keys, 'hasOtherCollation'), true) => 'outbox-index-collation',
            end($keys)['hasOtherNullOrder'] ?? false => 'outbox-index-order',
            !$this->isUsable() => 'outbox-index-unusable',
            default => null,
        };
    }

    /** Whether the planner may choose it for its order, and then read past every sent row. */
    public function isSpare(): bool
    {
        return $this->isUsable() &&
            !$this->isUnique &&
            $this->startsWith('occurred_at') &&
            $this->hasAllPendingRows() &&
            !$this->hasOnlyPendingRows();
    }

    private function findServingKeys(): array
    {
        if ($this->startsWith('status', 'occurred_at')) {
            return \array_slice($this->keys, 0, 2);
        }

        return $this->startsWith('occurred_at') && $this->hasOnlyPendingRows() ? [$this->keys[0]] : [];
    }

    private function startsWith(string ...$columns): bool
    {
        return \array_slice(array_column($this->keys, 'column'), 0, \count($columns)) === $columns;
    }

    private function isUsable(): bool
    {
        return 'valid' === $this->state && 'btree' === $this->method;
    }

    private function hasAllPendingRows(): bool
    {
        return null === $this->predicate || Predicate::isImplied($this->predicate);
    }

    private function hasOnlyPendingRows(): bool
    {
        return null !== $this->predicate && Predicate::isPendingOnly($this->predicate);
    }
}
