<?php

declare(strict_types=1);

namespace Outboxify\Bundle\Schema;

use Symfony\Component\DependencyInjection\Attribute\Exclude;

/** A fault in the schema, with the rule id and the severity that `outboxify check` gives it. */
#[Exclude]
final class Problem
{
    /** @param list<string> $fix SQL statements */
    public function __construct(
        public string $rule = '',
        public string $message = '',
        public array $fix = [],
        public string $severity = 'error',
    ) {}
}
