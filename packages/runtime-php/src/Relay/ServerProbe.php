<?php

declare(strict_types=1);

namespace Outboxify\Bundle\Relay;

use Symfony\Component\DependencyInjection\Attribute\Exclude;

/**
 * Finds out whether a server answers at all. PHP's clients block until it does, so this has a socket of its own, which
 * stays open between two calls. Any answer counts, also a refusal: the client will then fail at once.
 */
#[Exclude]
final class ServerProbe
{
    /** The system repeats an unanswered attempt to connect ever more rarely, and a connection may die silently. */
    private const CONNECT_LIFETIME_IN_SECONDS = 4;

    /** In between, it is as long as the silence. MySQL counts each of these connections against its host. */
    private const MIN_LIFETIME_IN_SECONDS = 30;
    private const MAX_LIFETIME_IN_SECONDS = 300;

    /** @var resource|null */
    private $socket = null;

    private bool $hasGreeted = false;
    private float $openedAt = 0;
    private float $silentSince = 0;

    /** @param string $address such as `tcp://host:5672` */
    public function __construct(private string $address, private string $greeting) {}

    /** Waits so long, unless an earlier call has got no answer. */
    public function isAnswered(float $seconds): bool
    {
        $end = Outages::now() + (null === $this->socket ? $seconds : 0);
        $this->silentSince = null === $this->socket ? Outages::now() : $this->silentSince;
        $silence = min(self::MAX_LIFETIME_IN_SECONDS, $this->openedAt - $this->silentSince);
        $lifetime = $this->hasGreeted
            ? max(self::MIN_LIFETIME_IN_SECONDS, $silence)
            : self::CONNECT_LIFETIME_IN_SECONDS;
        // An application's error handler may log or throw in spite of `@`.
        set_error_handler(static fn(): bool => true);
        try {
            $isAnswered = null !== $this->socket && $this->poll($end);
            if (!$isAnswered && (null === $this->socket || Outages::now() > $this->openedAt + $lifetime)) {
                $isAnswered = !$this->open() || $this->poll($end);
            }
        } finally {
            restore_error_handler();
        }
        $this->socket = $isAnswered ? null : $this->socket;

        return $isAnswered;
    }

    private function open(): bool
    {
        $flags = \STREAM_CLIENT_CONNECT | \STREAM_CLIENT_ASYNC_CONNECT;
        $this->socket = stream_socket_client($this->address, flags: $flags) ?: null;
        [$this->hasGreeted, $this->openedAt] = [false, Outages::now()];

        return null !== $this->socket;
    }

    private function poll(float $end): bool
    {
        if (!$this->hasGreeted && $this->isReady($end, toWrite: true)) {
            $this->hasGreeted = true;
            if (false === fwrite($this->socket, $this->greeting)) {
                return true;
            }
        }

        return $this->hasGreeted && $this->isReady($end, toWrite: false);
    }

    /** A socket that cannot be watched, as one with a high number, must not stop recovery for good. */
    private function isReady(float $end, bool $toWrite): bool
    {
        [$read, $write, $except] = $toWrite ? [[], [$this->socket], [$this->socket]] : [[$this->socket], [], []];

        return 0 !== stream_select($read, $write, $except, 0, (int) (1e6 * max(0, $end - Outages::now())));
    }
}
