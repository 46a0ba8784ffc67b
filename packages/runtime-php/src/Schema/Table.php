<?php

declare(strict_types=1);

namespace Outboxify\Bundle\Schema;

use Symfony\Component\DependencyInjection\Attribute\Exclude;

/** A table, or whatever has its name, as the catalog describes it. */
#[Exclude]
final class Table
{
    /**
     * @param list<string> $columns
     * @param list<Index>  $indexes
     * @param bool         $isPartitioned only read on PostgreSQL
     * @param list<string> $takenNames    only read on PostgreSQL, where an index name is unique in its schema
     */
    public function __construct(
        public string $schema = '',
        public string $name = '',
        public bool $isOrdinary = true,
        public array $columns = [],
        public array $indexes = [],
        public bool $isPartitioned = false,
        public array $takenNames = [],
    ) {}
}
