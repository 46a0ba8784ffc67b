<?php

declare(strict_types=1);

namespace Outboxify\Bundle\Payload;

use Psr\Log\LoggerInterface;

/** @internal running out of memory cannot be caught, so it would cost the write and the direct send too */
final class MemoryLimit
{
    private bool $wasNear = false;

    public function __construct(private ?LoggerInterface $logger = null) {}

    /** Returns PHP's memory_limit in bytes, or INF. */
    public static function read(): int|float
    {
        $setting = (string) \ini_get('memory_limit');
        $unit = ['k' => 1 << 10, 'm' => 1 << 20, 'g' => 1 << 30][strtolower(substr($setting, -1))] ?? 1;

        return (int) $setting > 0 ? (int) $setting * $unit : \INF;
    }

    /** A stored message takes several kilobytes until its send, so a long loop can use up the memory. */
    public static function isNear(): bool
    {
        return memory_get_usage() > 0.75 * self::read();
    }

    /** Returns false, and logs the first of such messages, if no memory is left for a message with a row. */
    public function hasRoomFor(object $message): bool
    {
        [$wasNear, $this->wasNear] = [$this->wasNear, self::isNear()];
        if ($this->wasNear && !$wasNear) {
            $this->logger?->error(
                "Three quarters of PHP's memory_limit are in use, so {class} is only sent, as are further messages.",
                ['class' => get_debug_type($message)],
            );
        }

        return !$this->wasNear;
    }
}
