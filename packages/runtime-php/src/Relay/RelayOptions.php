<?php

declare(strict_types=1);

namespace Outboxify\Bundle\Relay;

use Outboxify\Bundle\RecoveryMode;
use Symfony\Component\DependencyInjection\Attribute\Exclude;

#[Exclude]
final class RelayOptions
{
    /** Only the first failure of an outage is logged. */
    public bool $logsOutageOnce;

    /** How long to wait for a locked table; null in a process that has nothing else to do. */
    public ?int $lockWaitSeconds = null;

    private function __construct(
        public \DateTimeImmutable $cutOverAt,
        public int $batchSize,
        public int $maxAttempts,
        public int $retryDelayMs,
        public int $brokerWaitMs,
        public int $brokerWaitMaxMs,
        public int $idleMaxMs,
        public int $timeLimitMs,
        public int $monitoringPort,
        public string $order,
        public string $afterFailed,
        public string $leader,
        public string $leaderUrl,
        public int $leaderLeaseMs,
        /** @var list<string> */
        public array $lowPriorityTypes,
        public int $lowPriorityLagMs,
        public float $lowPriorityRate,
        /** Only rows whose own send was not confirmed are sent. */
        public bool $recovers,
        public int $graceMs,
        public int $maxAgeHours = 24,
        /** The relay leaves the rows of dual-publish to recovery, unless they are to be repeated. */
        public bool $runsBesideRecovery = false,
    ) {
        $this->logsOutageOnce = $recovers;
        if ('redis' === $leader && 1 !== preg_match('/^(redis|valkey)s?:/', $leaderUrl)) {
            throw new \InvalidArgumentException(
                'OUTBOX_LEADER=redis needs the address of the server in OUTBOX_LEADER_URL, such as ' .
                    '"redis://host:6379".',
            );
        }
    }

    /**
     * @param array<string, string|null> $overrides by the name of the variable that they replace
     * @param bool|null                  $recovers  null follows recovery's mode
     */
    public static function fromEnvironment(array $overrides = [], ?bool $recovers = null): self
    {
        $runsBesideRecovery = null === $recovers && RecoveryMode::relays() && RecoveryMode::recovers();
        $recovers ??= !RecoveryMode::relays();
        if ($recovers) {
            // Most messages do not pass through recovery, so it can neither order nor thin them out.
            $overrides += ['OUTBOX_ORDER' => '', 'OUTBOX_LEADER' => '', 'OUTBOX_LOW_PRIORITY_TYPES' => ''];
        }
        $read = static fn(string $name): string => (string) ($overrides[$name] ??
            ($_ENV[$name] ?? ($_SERVER[$name] ?? getenv($name))));
        $number = static fn(string $name, int $default, int $least = 1): int => '' === $read($name)
            ? $default
            : self::number($name, $read($name), $least);
        $word = static fn(string $name, string ...$words): string => '' === $read($name)
            ? $words[0]
            : self::word($name, $read($name), $words);
        // RecoveryMode reads it, and would take a mistyped value for `on`.
        $word('OUTBOX_CLEAR_SENT', 'on', 'off');
        $graceMs = $number('OUTBOX_RECOVERY_GRACE_MS', RecoveryMode::graceMs(), 0);

        return new self(
            self::cutOver($read('OUTBOX_CUT_OVER_AT')),
            $number('OUTBOX_BATCH_SIZE', 100),
            $number('OUTBOX_MAX_ATTEMPTS', 10),
            $number('OUTBOX_RETRY_DELAY_MS', 1000),
            $number('OUTBOX_BROKER_WAIT_MS', 1000),
            $number('OUTBOX_BROKER_WAIT_MAX_MS', 30000),
            $number('OUTBOX_IDLE_MAX_MS', $recovers ? min(5000, max(100, $graceMs)) : 1000),
            $number('OUTBOX_TIME_LIMIT_MS', 0, 0),
            $number('OUTBOX_MONITORING_PORT', 0, 0),
            $word('OUTBOX_ORDER', 'none', 'aggregate'),
            $word('OUTBOX_AFTER_FAILED', 'block', 'skip'),
            $word('OUTBOX_LEADER', 'off', 'on', 'redis'),
            $read('OUTBOX_LEADER_URL'),
            $number('OUTBOX_LEADER_LEASE_MS', 6000, 1000),
            preg_split('/[\s,]+/', $read('OUTBOX_LOW_PRIORITY_TYPES'), -1, \PREG_SPLIT_NO_EMPTY),
            $number('OUTBOX_LOW_PRIORITY_LAG_MS', 60000),
            self::rate($read('OUTBOX_LOW_PRIORITY_RATE')),
            $recovers,
            $graceMs,
            $number('OUTBOX_RECOVERY_MAX_AGE_HOURS', 24),
            $runsBesideRecovery,
        );
    }

    /** Returns the options for recovery's turn between those of the relay. */
    public function forRecovery(): self
    {
        $options = clone $this;
        $options->recovers = true;
        $options->logsOutageOnce = true;
        $options->order = 'none';
        $options->leader = 'off';
        $options->lowPriorityTypes = [];

        return $options;
    }

    /**
     * Returns the seconds until a message is tried again: four times as long after each failure, at most 15 minutes.
     */
    public function retryDelay(int $attempts): int
    {
        return (int) min(900, ceil(($this->retryDelayMs / 1000) * 4 ** ($attempts - 1)));
    }

    /** Returns the seconds to wait for a broker or database that is down: 1, 2, 4 … 30. */
    public function outageDelay(int $failures): float
    {
        return min($this->brokerWaitMaxMs, $this->brokerWaitMs * 2 ** ($failures - 1)) / 1000;
    }

    private static function number(string $name, string $text, int $least): int
    {
        $value = filter_var($text, \FILTER_VALIDATE_INT, ['options' => ['min_range' => $least]]);

        return false !== $value
            ? $value
            : throw new \InvalidArgumentException(
                sprintf('%s is "%s"; a whole number of at least %d is expected.', $name, $text, $least),
            );
    }

    /** @param string[] $words */
    private static function word(string $name, string $text, array $words): string
    {
        return \in_array($text, $words, true)
            ? $text
            : throw new \InvalidArgumentException(
                sprintf('%s is "%s"; "%s" is expected.', $name, $text, implode('" or "', $words)),
            );
    }

    private static function rate(string $text): float
    {
        $rate =
            '' === $text
                ? 0.1
                : filter_var($text, \FILTER_VALIDATE_FLOAT, ['options' => ['min_range' => 0, 'max_range' => 1]]);

        return false !== $rate
            ? $rate
            : throw new \InvalidArgumentException(
                sprintf('OUTBOX_LOW_PRIORITY_RATE is "%s"; the share to send is expected, from 0 to 1.', $text),
            );
    }

    private static function cutOver(string $text): \DateTimeImmutable
    {
        if ('' === $text && !RecoveryMode::needsCutOver()) {
            // Recovery has marked every published row as sent, so nothing has to be cut off.
            return new \DateTimeImmutable('@0');
        }
        if ('' === $text) {
            throw new \InvalidArgumentException(
                'OUTBOX_CUT_OVER_AT is not set. ' .
                    'Run "outboxify ops cut-over --write", then set the instant that it prints.',
            );
        }
        $parts = date_parse($text);
        if (
            1 !== preg_match('/^\d{4}-\d\d-\d\d[T ][\d:.]+(Z|[+-]\d\d:?\d\d)$/D', $text) ||
            $parts['error_count'] + $parts['warning_count'] > 0
        ) {
            throw new \InvalidArgumentException(
                sprintf(
                    'OUTBOX_CUT_OVER_AT is "%s"; ' .
                        'an ISO time with its zone is expected, such as "2031-05-01T10:00:00Z".',
                    $text,
                ),
            );
        }
        $instant = new \DateTimeImmutable($text);
        if ($instant->getTimestamp() > time() + 60) {
            throw new \InvalidArgumentException(
                sprintf(
                    'OUTBOX_CUT_OVER_AT is "%s", in the future: what is stored until then would never be sent.',
                    $text,
                ),
            );
        }

        return $instant;
    }
}
