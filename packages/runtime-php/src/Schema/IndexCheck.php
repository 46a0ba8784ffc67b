<?php

declare(strict_types=1);

namespace Outboxify\Bundle\Schema;

use Doctrine\ORM\EntityManagerInterface;
use Outboxify\Bundle\Doctrine\Sql;

/** Applies the rules of `outboxify check --db` for the outbox's composite index. It only reads catalogs. */
final class IndexCheck
{
    /** The smallest fault comes first, so that the nearest index is reported. */
    private const FAULTS = [
        'outbox-index-unusable',
        'outbox-index-order',
        'outbox-index-collation',
        'outbox-index-predicate',
    ];

    public function __construct(private EntityManagerInterface $entityManager, private Sql $sql) {}

    /** @return list<Problem> */
    public function findProblems(string $name): array
    {
        $table = $this->readTable($name);
        if (null === $table) {
            return [new Problem('table-missing', "This connection finds no table '$name'. Run the migrations.")];
        }
        if (!$table->isOrdinary) {
            return [new Problem('table-kind', "'$name' is not an ordinary table. Replace it with the migration's.")];
        }
        $missing = implode("', '", array_diff(IndexFixes::COLUMNS, $table->columns));
        if ('' !== $missing) {
            return [new Problem('columns-missing', "'$name' has no column '$missing'. Compare it with its migration.")];
        }

        return $this->checkIndexes($table, new IndexFixes($table, $this->sql->isMysql()));
    }

    private function readTable(string $name): ?Table
    {
        $connection = $this->entityManager->getConnection();

        return match (true) {
            $this->sql->isPostgresql() => PostgresqlCatalog::readTable($connection, $this->sql->table($name)),
            $this->sql->isMysql() => MysqlCatalog::readTable($connection, $name),
            default => throw new \RuntimeException(
                "This command supports PostgreSQL, MySQL and MariaDB. For SQLite, run 'outboxify check --db'.",
            ),
        };
    }

    /** @return list<Problem> */
    private function checkIndexes(Table $table, IndexFixes $fixes): array
    {
        $faults = array_map(static fn(Index $index): ?string => $index->findFault(), $table->indexes);
        if (\in_array(null, $faults, true)) {
            return $this->findSpareIndexes($table, $fixes);
        }
        foreach (self::FAULTS as $rule) {
            $position = array_search($rule, $faults, true);
            if (false !== $position) {
                return [$this->toProblem($rule, $table->indexes[$position], $fixes)];
            }
        }
        $message = "The relay needs an index on '$table->name' whose first keys are status, then occurred_at.";

        return [new Problem('outbox-index', $message, $fixes->create())];
    }

    /** @param value-of<self::FAULTS> $rule */
    private function toProblem(string $rule, Index $index, IndexFixes $fixes): Problem
    {
        $reason = match ($rule) {
            'outbox-index-unusable' => 'btree' === $index->method ? "it is $index->state" : 'it is not a B-tree',
            'outbox-index-order' => 'it sorts NULLs differently from ORDER BY occurred_at',
            'outbox-index-collation' => "its collation differs from its column's",
            'outbox-index-predicate' => "status = 'pending' does not imply its condition $index->predicate",
        };
        $fix = 'outbox-index-unusable' === $rule ? $fixes->restore($index) : $fixes->create();

        return new Problem($rule, "Index '$index->name' does not serve the relay: $reason.", $fix);
    }

    /** @return list<Problem> */
    private function findSpareIndexes(Table $table, IndexFixes $fixes): array
    {
        $problems = [];
        foreach ($table->indexes as $index) {
            if ($index->isSpare()) {
                $message = "If the planner chooses index '$index->name', every poll reads past all sent rows.";
                $problems[] = new Problem('outbox-index-spare', $message, [$fixes->drop($index)], 'warning');
            }
        }

        return $problems;
    }
}
