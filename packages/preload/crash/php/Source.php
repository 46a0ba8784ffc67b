<?php

declare(strict_types=1);

namespace Outboxify\Crash;

/** Replaces PHP's `file://` wrapper until an autoloader opens a file. So `include_once` knows the edited file too. */
final class Source
{
    /** @var resource|null set by PHP */
    public $context;

    /** @var (\Closure(string, string): string)|null gets the code and its path */
    private static ?\Closure $edit = null;
    private string $unread = '';

    /** @param \Closure(string): string $edit */
    public static function autoload(string $class, \Closure $edit): void
    {
        $file = '/' . Values::shorten($class) . '.php';
        self::intercept(static fn(string $code, string $path) => str_ends_with($path, $file) ? $edit($code) : $code);
        try {
            spl_autoload_call($class);
        } finally {
            self::release();
        }
    }

    public function stream_open(string $path, string $mode, int $options, ?string &$openedPath): bool
    {
        $edit = self::release();
        if (!is_file($path)) {
            self::intercept($edit);

            return false;
        }
        $openedPath = realpath($path);
        $this->unread = $edit(file_get_contents($path), $path);

        return true;
    }

    public function url_stat(string $path): array|false
    {
        $edit = self::release();
        $status = file_exists($path) ? stat($path) : false;
        self::intercept($edit);

        return $status;
    }

    public function stream_read(int $length): string
    {
        [$chunk, $this->unread] = [substr($this->unread, 0, $length), substr($this->unread, $length)];

        return $chunk;
    }

    public function stream_eof(): bool
    {
        return '' === $this->unread;
    }

    public function stream_stat(): array
    {
        return [];
    }

    public function stream_set_option(): bool
    {
        return false;
    }

    private static function intercept(\Closure $edit): void
    {
        self::$edit = $edit;
        stream_wrapper_unregister('file');
        stream_wrapper_register('file', self::class);
    }

    private static function release(): ?\Closure
    {
        [$edit, self::$edit] = [self::$edit, null];
        if (null !== $edit) {
            stream_wrapper_restore('file');
        }

        return $edit;
    }
}
