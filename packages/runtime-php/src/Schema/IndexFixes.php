<?php

declare(strict_types=1);

namespace Outboxify\Bundle\Schema;

use Symfony\Component\DependencyInjection\Attribute\Exclude;

/** Writes the statements that fix the indexes of a table. */
#[Exclude]
final class IndexFixes
{
    public const COLUMNS = ['status', 'occurred_at', 'available_at'];

    private const MAX_NAME_LENGTH = 63;

    public function __construct(private Table $table, private bool $isMysql = false) {}

    /** @return list<string> statements that create the usual index, and replace one that has its name */
    public function create(): array
    {
        $name = substr("idx_{$this->table->name}_status_time", 0, self::MAX_NAME_LENGTH);
        $old = array_column($this->table->indexes, null, 'name')[$name] ?? null;
        $columns = implode(', ', self::COLUMNS);
        if ($this->isMysql) {
            // One statement, because a running relay names the index in a hint.
            $drop = null === $old ? '' : "DROP INDEX {$this->quote($name)}, ";

            return [$this->alter("{$drop}ADD INDEX {$this->quote($name)} ($columns) USING BTREE")];
        }
        // If another table has the name, PostgreSQL chooses one.
        $named = null === $old && \in_array($name, $this->table->takenNames, true) ? '' : " {$this->quote($name)}";
        $create = "CREATE INDEX{$this->concurrently()}$named ON {$this->qualify($this->table->name)} ($columns)";

        return null === $old ? [$create] : [$this->drop($old), $create];
    }

    /** @return list<string> statements for an index that has the right keys, but that the planner cannot use */
    public function restore(Index $index): array
    {
        if ('btree' !== $index->method || $this->table->isPartitioned) {
            return $this->create();
        }

        return match ($index->state) {
            'invalid' => ["REINDEX INDEX CONCURRENTLY {$this->qualify($index->name)}"],
            'invisible' => [$this->alter("ALTER INDEX {$this->quote($index->name)} VISIBLE")],
            'ignored' => [$this->alter("ALTER INDEX {$this->quote($index->name)} NOT IGNORED")],
            default => $this->create(),
        };
    }

    public function drop(Index $index): string
    {
        return match (true) {
            $this->isMysql => $this->alter("DROP INDEX {$this->quote($index->name)}"),
            $index->isConstraint => $this->alter("DROP CONSTRAINT {$this->quote($index->name)}"),
            default => "DROP INDEX{$this->concurrently()} {$this->qualify($index->name)}",
        };
    }

    private function alter(string $change): string
    {
        return "ALTER TABLE {$this->qualify($this->table->name)} $change";
    }

    /** PostgreSQL does not support it on a partitioned table. */
    private function concurrently(): string
    {
        return $this->table->isPartitioned ? '' : ' CONCURRENTLY';
    }

    private function qualify(string $name): string
    {
        return "{$this->quote($this->table->schema)}.{$this->quote($name)}";
    }

    private function quote(string $name): string
    {
        $quote = $this->isMysql ? '`' : '"';

        return $quote . str_replace($quote, $quote . $quote, $name) . $quote;
    }
}
