<?php

declare(strict_types=1);

namespace Outboxify\Test;

use Doctrine\ORM\Mapping\ClassMetadata;
use Symfony\Component\ErrorHandler\ErrorHandler;

/** Appends the deprecations that a project's code causes to the file in OUTBOXIFY_TEST_DEPRECATIONS, which fails the test. */
final class Deprecations
{
    /** Generated classes and services, as a message names them. */
    private const GENERATED_NAME = '~Outboxify\\\\Bundle|\\\\Outbox\\\\|(Out|In)boxMessage|\boutbox(\.\w|[A-Z])~';

    /** Caches, libraries, and the statements that a test runs in the project. */
    private const OTHER_CODE = "~/(var|vendor)/|^/call\.php|eval\(\)'d code~";

    /** On DBAL 3: a call of ORM 2 that is only passed on, and a handler's own nested transaction. */
    private const CAUSED_BY_OTHERS = '~^The usage of Connection::lastInsertId.*/HoldingConnection\.php|^Nesting transactions.*/Handler\.php~';

    private static string $project;
    private static string $log;

    public static function watch(string $project, string $log): void
    {
        [self::$project, self::$log] = [realpath($project), $log];
        require_once __DIR__.'/Deprecations/Deprecation.php';
        set_error_handler(static function (int $type, string $message, string $file, int $line): bool {
            if (E_DEPRECATED === $type || E_USER_DEPRECATED === $type) {
                self::inspect($message, E_DEPRECATED === $type ? [['file' => $file, 'line' => $line]] : debug_backtrace());

                return true;
            }
            // Symfony does not replace an error handler that is already set, so it gets the other errors from here.
            $handler = set_exception_handler(null);
            restore_exception_handler();

            return is_array($handler) && $handler[0] instanceof ErrorHandler && $handler[0]->handleError($type, $message, $file, $line);
        });
    }

    public static function inspect(string $message, array $trace): void
    {
        $cause = self::findCaller($trace) ?? self::findMapping($trace) ?? (preg_match(self::GENERATED_NAME, $message, $name) ? $name[0] : null);
        $line = strtr($message, "\n", ' ')." ($cause)\n";
        if (null !== $cause && !preg_match(self::CAUSED_BY_OTHERS, $line)) {
            file_put_contents(self::$log, $line, FILE_APPEND);
        }
    }

    /** Returns the project's line that called the package which raised the deprecation. What libraries do to each other is ignored. */
    private static function findCaller(array $trace): ?string
    {
        $package = null;
        foreach ($trace as $frame) {
            $file = $frame['file'] ?? null;
            if (null === $file || 'trigger_error' === ($frame['function'] ?? null) && str_ends_with($file, '/function.php')) {
                continue;
            }
            if (self::isProjectCode($file)) {
                return substr($file, strlen(self::$project) + 1).':'.$frame['line'];
            }
            $current = preg_match('~/(Doctrine|Symfony/\w+|doctrine|symfony)/[\w-]+/~', $file, $found) ? $found[0] : $file;
            if (($package ??= $current) !== $current) {
                return null;
            }
        }

        return null;
    }

    /** Returns the generated entity whose mapping the deprecated function was reading. */
    private static function findMapping(array $trace): ?string
    {
        foreach ([$trace[1]['object'] ?? null, ...array_values($trace[1]['args'] ?? [])] as $value) {
            if ($value instanceof ClassMetadata && preg_match(self::GENERATED_NAME, $value->name)) {
                return $value->name;
            }
        }

        return null;
    }

    private static function isProjectCode(string $file): bool
    {
        return str_starts_with($file, self::$project.'/') && !preg_match(self::OTHER_CODE, substr($file, strlen(self::$project)));
    }
}
