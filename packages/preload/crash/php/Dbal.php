<?php

declare(strict_types=1);

namespace Outboxify\Crash;

/** Observes DBAL's drivers, below any middleware, so that it sees what the server gets. */
final class Dbal
{
    private const CONTROL = ['beginTransaction' => 'BEGIN', 'commit' => 'COMMIT', 'rollBack' => 'ROLLBACK'];

    /** @var \WeakMap<object, Session> by connection */
    private static \WeakMap $sessions;

    /** @var \WeakMap<object, object{session: Session, sql: string, values: array}> */
    private static \WeakMap $statements;

    /** @var \WeakMap<object, object{columns: list<string>, rows: list<list<mixed>>}> results that were read ahead */
    private static \WeakMap $results;

    public static function observe(): void
    {
        [self::$sessions, self::$statements, self::$results] = [new \WeakMap(), new \WeakMap(), new \WeakMap()];
        $driver = 'Doctrine/DBAL/Driver/(?:PDO|Mysqli|PgSQL)';
        Hooks::around('Doctrine/DBAL/Driver/(?:PDO/)?\w+/Driver', 'connect', [self::class, 'connect']);
        Hooks::around("$driver/Connection", 'exec|query|beginTransaction|commit|rollBack', [self::class, 'run']);
        Hooks::around("$driver/Connection", 'prepare', [self::class, 'prepare']);
        Hooks::around("$driver/Statement", 'bindValue', [self::class, 'bind']);
        Hooks::around("$driver/Statement", 'execute', [self::class, 'execute']);
        Hooks::around('Doctrine/DBAL/Driver/PDO/Result', 'fetch(?!All\b)\w+', [self::class, 'fetch']);
    }

    public static function connect(\Closure $method, array $arguments, object $driver): object
    {
        $isPostgresql = str_contains($driver::class, 'PgSQL');
        $hosts = (string) ($arguments[0]['host'] ?? '');
        // libpq falls back on its variables, and takes a list.
        $hosts = $isPostgresql ? ($hosts ?: getenv('PGHOST')) . ',' . getenv('PGHOSTADDR') : $hosts;
        Guard::check(...explode(',', $hosts));
        $connection = $method(...$arguments);
        self::$sessions[$connection] = new Session(\WeakReference::create($connection), $isPostgresql);
        Events::write(['type' => 'connect']);

        return $connection;
    }

    public static function run(\Closure $method, array $arguments, object $connection, string $name): mixed
    {
        $work = static fn() => $method(...$arguments);
        $session = self::$sessions[$connection] ?? null;

        return null === $session ? $work() : $session->run(self::CONTROL[$name] ?? $arguments[0], [], $work);
    }

    public static function prepare(\Closure $method, array $arguments, object $connection): object
    {
        $statement = $method(...$arguments);
        [$session, $sql] = [self::$sessions[$connection] ?? null, $arguments[0]];
        if (null !== $session) {
            self::$statements[$statement] = (object) ['session' => $session, 'sql' => $sql, 'values' => []];
        }

        return $statement;
    }

    public static function bind(\Closure $method, array $arguments, object $statement): mixed
    {
        [$key, $value] = $arguments;
        if (isset(self::$statements[$statement])) {
            self::$statements[$statement]->values[\is_int($key) ? $key - 1 : ltrim($key, ':')] = $value;
        }

        return $method(...$arguments);
    }

    public static function execute(\Closure $method, array $arguments, object $statement): object
    {
        $work = static fn() => $method(...$arguments);
        $known = self::$statements[$statement] ?? null;

        return null === $known ? $work() : $known->session->run($known->sql, $arguments[0] ?? $known->values, $work);
    }

    /** Returns the rows of `RETURNING`, which a commit needs before the service asks. PDO gives them only once. */
    public static function readAhead(object $result): array
    {
        $statement = current(array_filter((array) $result, static fn($each): bool => $each instanceof \PDOStatement));
        if (false === $statement || !method_exists($result, 'fetchNumericUnobserved')) {
            return [];
        }
        $name = static fn(int $index): string => $statement->getColumnMeta($index)['name'];
        $columns = array_map($name, range(0, $statement->columnCount() - 1));
        $rows = $result->fetchAllNumeric();
        self::$results[$result] = (object) ['columns' => $columns, 'rows' => $rows];

        return array_map(static fn(array $row): array => array_combine($columns, $row), \array_slice($rows, 0, 200));
    }

    public static function fetch(\Closure $method, array $arguments, object $result, string $name): mixed
    {
        $kept = self::$results[$result] ?? null;
        if (null === $kept) {
            return $method(...$arguments);
        }
        $shape = static fn(array $row): mixed => match ($name) {
            'fetchAssociative', 'fetchAllAssociative' => array_combine($kept->columns, $row),
            'fetchOne', 'fetchFirstColumn' => $row[0],
            default => $row,
        };
        if (preg_match('/All|Column/', $name)) {
            return array_map($shape, array_splice($kept->rows, 0));
        }

        return [] === $kept->rows ? false : $shape(array_shift($kept->rows));
    }
}
