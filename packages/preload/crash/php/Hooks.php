<?php

declare(strict_types=1);

namespace Outboxify\Crash;

/**
 * Wraps methods of libraries while their classes are autoloaded. Objects keep their types, and no file changes.
 * A method that a version lacks, or declares in another way, is left as it is.
 */
final class Hooks
{
    /** @var list<array{string, string, callable}> the patterns of the class and of the method, and the hook */
    private static array $hooks = [];
    private static ?string $loading = null;

    /** @param callable(\Closure, array, object, string): mixed $hook gets the method, arguments, object and name */
    public static function around(string $class, string $method, callable $hook): void
    {
        self::$hooks[] = ['~^' . str_replace('/', '\\\\', $class) . '$~', $method, $hook];
    }

    public static function putFirst(): void
    {
        spl_autoload_unregister([self::class, 'load']);
        spl_autoload_register([self::class, 'load'], true, true);
    }

    public static function load(string $class): void
    {
        // A container in debug mode includes the files of its services without an autoloader.
        if ('Symfony\Component\HttpKernel\Kernel' === $class) {
            class_exists('Symfony\Component\Messenger\Transport\TransportFactory');
        }
        $hooks = array_filter(self::$hooks, static fn(array $hook): bool => 1 === preg_match($hook[0], $class));
        if ([] === $hooks || $class === self::$loading) {
            return;
        }
        [$outer, self::$loading] = [self::$loading, $class];
        try {
            Source::autoload($class, static fn(string $code): string => self::wrapMethods($code, $hooks));
        } finally {
            self::$loading = $outer;
        }
    }

    public static function call(int $index, \Closure $method, array $arguments, object $owner, string $name): mixed
    {
        return self::$hooks[$index][2]($method, $arguments, $owner, $name);
    }

    /** Renames each method, and declares its wrapper on the same line, so that line numbers stay. */
    private static function wrapMethods(string $code, array $hooks): string
    {
        foreach ($hooks as $index => [, $method]) {
            $wrap = static function (array $match) use ($index): string {
                [, $name, $signature] = $match;
                $return = preg_match('/:\s*void\s*$/', $signature) ? '' : 'return';
                $original = "fn(...\$arguments) => \$this->{$name}Unobserved(...\$arguments)";
                $call = '\\' . self::class . "::call($index, $original, \\func_get_args(), \$this, '$name')";
                $wrapper = "function $name" . preg_replace('/\s+/', ' ', $signature) . "{ $return $call; }";

                return "$wrapper private function {$name}Unobserved$signature{";
            };
            $declaration = "~(?<=public |protected |private )function ($method)(\([^{;/&]*)\{~";
            $code = preg_replace_callback($declaration, $wrap, $code) ?? $code;
        }

        return $code;
    }
}
