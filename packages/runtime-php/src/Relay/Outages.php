<?php

declare(strict_types=1);

namespace Outboxify\Bundle\Relay;

/** The transports and ports that are down, and the message types that wait for them. The others keep flowing. */
final class Outages
{
    /** Recovery has to try a backlog well before its hold of ten seconds runs out. */
    private const MAX_RECOVERY_DELAY_IN_SECONDS = 4;

    /** @var array<string, array{failures: int, until: float, types: array<string, true>}> */
    private array $outages = [];

    /** Returns the seconds until the destination is tried again. */
    public function noteFailure(string $destination, RelayOptions $options): float
    {
        $failures = $this->failures($destination) + 1;
        $delay = min($options->outageDelay($failures), $options->recovers ? self::MAX_RECOVERY_DELAY_IN_SECONDS : \INF);
        $this->outages[$destination] = ['failures' => $failures, 'until' => self::now() + $delay, 'types' => []];

        return $delay;
    }

    /** Returns how often in a row the destination has failed. */
    public function failures(string $destination): int
    {
        return $this->outages[$destination]['failures'] ?? 0;
    }

    public function noteSuccess(string $destination): void
    {
        unset($this->outages[$destination]);
    }

    /** Whether the destination is not to be tried now. */
    public function isDown(string $destination): bool
    {
        return ($this->outages[$destination]['until'] ?? 0) > self::now();
    }

    /** Returns whether the destination is not to be tried now, and if so lets the type wait. */
    public function holdsBack(string $destination, string $type): bool
    {
        if (!$this->isDown($destination)) {
            return false;
        }

        return $this->outages[$destination]['types'][$type] = true;
    }

    /** @return list<string> */
    public function waitingTypes(): array
    {
        $current = array_filter($this->outages, static fn(array $outage): bool => $outage['until'] > self::now());

        return array_keys(array_merge(...array_column($current, 'types')));
    }

    public function exist(): bool
    {
        return [] !== $this->outages;
    }

    /** Returns the seconds until the next destination may be tried again. */
    public function nextEnd(): float
    {
        $ends = array_map(
            static fn(array $outage): float => $outage['until'] - self::now(),
            array_values($this->outages),
        );

        return min([\INF, ...array_filter($ends, static fn(float $seconds): bool => $seconds > 0)]);
    }

    public static function now(): float
    {
        return hrtime(true) / 1e9;
    }
}
