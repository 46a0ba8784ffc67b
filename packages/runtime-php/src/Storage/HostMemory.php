<?php

declare(strict_types=1);

namespace Outboxify\Bundle\Storage;

use Doctrine\ORM\EntityManagerInterface;
use Symfony\Component\HttpKernel\KernelInterface;

/**
 * @internal small values that outlive a request or a worker, and may be lost at any time. They are files in the cache
 * directory, since a cache pool may cost a round trip, or be on the server that is down
 */
final class HostMemory
{
    /** @var array<string, array> what could not be written, by file */
    private array $unwritten = [];

    public function __construct(
        private EntityManagerInterface $entityManager,
        private ?KernelInterface $kernel = null,
    ) {}

    /** Returns an empty array for an unknown key. */
    public function read(string $key): array
    {
        $file = $this->toFile($key);

        return $this->unwritten[$file] ??
            (array) json_decode((string) self::quietly(static fn() => file_get_contents($file)), true);
    }

    /** Returns false if only this process will remember the value. */
    public function write(string $key, array $value): bool
    {
        $file = $this->toFile($key);
        $isWritten =
            null !== $this->kernel &&
            self::quietly(static function () use ($file, $value): bool {
                // A web server and a worker may be different users, who both may write to the cache directory.
                if (mkdir(\dirname($file))) {
                    chmod(\dirname($file), fileperms(\dirname($file, 2)) & 07777);
                }
                $draft = "$file." . getmypid();
                $json = json_encode($value, \JSON_INVALID_UTF8_SUBSTITUTE);

                return false !== file_put_contents($draft, $json) && rename($draft, $file);
            });
        $this->unwritten[$file] = $value;
        if ($isWritten) {
            unset($this->unwritten[$file]);
        }

        return $isWritten;
    }

    /** A process may switch between databases, each with an outbox of its own. */
    private function toFile(string $key): string
    {
        $parameters = $this->entityManager->getConnection()->getParams();
        $database = array_intersect_key($parameters, array_flip(['host', 'port', 'dbname', 'path']));

        return "{$this->kernel?->getCacheDir()}/outbox/" . md5(serialize([$key, $database]));
    }

    /** An application's error handler may log or throw in spite of `@`. */
    private static function quietly(\Closure $work): mixed
    {
        set_error_handler(static fn(): bool => true);
        try {
            return $work();
        } finally {
            restore_error_handler();
        }
    }
}
