<?php

declare(strict_types=1);

namespace Outboxify\Bundle\Trace;

use Outboxify\Bundle\Scope\ScopeSwitch;
use Psr\Log\LoggerInterface;
use Symfony\Component\DependencyInjection\Attribute\Exclude;

/** @internal the folder that `OUTBOX_TRACE` names */
#[Exclude]
final class TraceFolder
{
    private const CRASH_FILE = 'drop-sends.json';
    private const CRASH_FILE_LIFETIME_IN_SECONDS = 30;

    private static ?string $suffix = null;
    private static bool $hasLogged = false;

    private function __construct(private string $path, private ?LoggerInterface $logger) {}

    public static function fromEnvironment(?LoggerInterface $logger): ?self
    {
        $path = ScopeSwitch::readVariable('OUTBOX_TRACE');

        return '' === $path ? null : new self($path, $logger);
    }

    public function write(array $record): void
    {
        $file = sprintf('%s/%d-%s.jsonl', $this->path, getmypid(), self::$suffix ??= bin2hex(random_bytes(4)));
        $line = json_encode($record, \JSON_UNESCAPED_SLASHES | \JSON_INVALID_UTF8_SUBSTITUTE) . "\n";
        if (!@is_dir($this->path)) {
            @mkdir($this->path, 0777, true);
        }
        if (false === @file_put_contents($file, $line, \FILE_APPEND) && !self::$hasLogged) {
            self::$hasLogged = true;
            $this->logger?->error('Cannot write to "{path}". Set OUTBOX_TRACE to a writable folder, or unset it.', [
                'path' => $this->path,
            ]);
        }
    }

    /** `outboxify prove` keeps touching the crash file, so one that is left over drops nothing. */
    public function dropsSendsOf(string $site): bool
    {
        $file = $this->path . '/' . self::CRASH_FILE;
        clearstatcache();
        // The backslash keeps a test's mock of the clock out.
        $isFresh = @is_file($file) && abs(\time() - (int) @filemtime($file)) < self::CRASH_FILE_LIFETIME_IN_SECONDS;
        $spared = $isFresh ? json_decode((string) @file_get_contents($file), true) : null;

        return \is_array($spared) && !\in_array($site, $spared, true);
    }
}
