<?php

declare(strict_types=1);

namespace Outboxify\Bundle\Storage;

use Outboxify\Bundle\Messenger\SendError;
use Psr\Log\LoggerInterface;

/**
 * @internal follows each backlog from its beginning to its end, and logs it. The state outlives the process, because
 * `messenger:consume` itself exits again and again while its broker is down
 */
final class BacklogWatch
{
    private const KEY = 'backlogs';
    private const REMINDER_IN_SECONDS = 60;
    private const GROWTH_WINDOW_IN_SECONDS = 5;

    private const DRAINS = 'the broker takes messages again';
    private const GROWS = 'it grows although the broker works, so new messages no longer wait for it';
    private const NOT_TRIED = 'this process has not tried it, or cannot send its messages';

    public function __construct(
        private Backlog $backlog,
        private HostMemory $memory,
        private ?LoggerInterface $logger = null,
    ) {}

    /** Records that a handler's own send has failed, and that its rows are in the backlog. */
    public function noteFailedSend(string $destination, \Throwable $error, bool $isFirst): void
    {
        $reason = SendError::describe($error);
        if (!$isFirst) {
            $this->remind($destination, $reason);

            return;
        }
        $this->save($destination, ['reason' => $reason, 'loggedAt' => time()]);
        $this->logger?->error('An outbox backlog for "{target}" has begun, and recovery will send it: {reason}', [
            'target' => $destination,
            'reason' => $reason,
        ]);
    }

    /** Records the outcome of recovery's last send in a batch. Returns whether the backlog is to hold new messages. */
    public function noteAttempt(string $destination, ?\Throwable $error, int $now): bool
    {
        $before = $this->memory->read(self::KEY)[$destination] ?? [];
        $state =
            null === $error
                ? $this->withGrowth($destination, $before, $now)
                : ['reason' => SendError::describe($error), 'loggedAt' => $before['loggedAt'] ?? $now];
        if (self::withoutNumbers($state['reason']) !== self::withoutNumbers($before['reason'] ?? '')) {
            $state['loggedAt'] = $now;
            $this->log($destination, 'has', $state['reason']);
        }
        if ($state !== $before) {
            $this->save($destination, $state);
        }

        return self::GROWS !== $state['reason'];
    }

    /** @param list<string> $destinations all that have a backlog now */
    public function notePoll(array $destinations): void
    {
        foreach (array_diff(array_keys($this->memory->read(self::KEY)), $destinations) as $ended) {
            $this->save((string) $ended, null);
            $this->logger?->warning('The outbox backlog for "{target}" has ended.', ['target' => $ended]);
        }
        foreach ($destinations as $destination) {
            $this->remind($destination, self::NOT_TRIED);
        }
    }

    private function withGrowth(string $destination, array $state, int $now): array
    {
        $isInWindow = isset($state['countedAt']) && $now < $state['countedAt'] + self::GROWTH_WINDOW_IN_SECONDS;
        // Once it holds nothing it shrinks, which is no reason to hold again.
        if ($isInWindow || self::GROWS === ($state['reason'] ?? null)) {
            return $state;
        }
        ['count' => $count] = $this->backlog->measure($destination);
        $reason = $count > ($state['count'] ?? \INF) ? self::GROWS : self::DRAINS;

        return ['reason' => $reason, 'count' => $count, 'countedAt' => $now] + $state;
    }

    private function remind(string $destination, string $reasonIfUnknown): void
    {
        $state = $this->memory->read(self::KEY)[$destination] ?? null;
        if (null === $state) {
            $this->save($destination, ['reason' => $reasonIfUnknown, 'loggedAt' => time()]);
        } elseif (time() >= $state['loggedAt'] + self::REMINDER_IN_SECONDS) {
            $this->save($destination, ['loggedAt' => time()] + $state);
            $this->log($destination, 'still has', $state['reason']);
        }
    }

    private function log(string $destination, string $verb, string $reason): void
    {
        $this->logger?->log(
            self::DRAINS === $reason ? 'warning' : 'error',
            "The outbox backlog for \"{target}\" $verb {count} messages, the oldest {seconds} s old: {reason}",
            ['target' => $destination, 'reason' => $reason] + $this->backlog->measure($destination),
        );
    }

    private function save(string $destination, ?array $state): void
    {
        $this->memory->write(self::KEY, array_filter([$destination => $state] + $this->memory->read(self::KEY)));
    }

    /** An id or a duration in an error does not make it another reason. */
    private static function withoutNumbers(string $reason): string
    {
        return preg_replace('/\S*\d\S*/', '', $reason);
    }
}
