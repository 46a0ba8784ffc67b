<?php

declare(strict_types=1);

namespace Outboxify\Bundle\Relay;

use Outboxify\Bundle\Routing\Whitelist;
use Outboxify\Bundle\Scope\ProtectionCheck;
use Outboxify\Bundle\Scope\ScopeSwitch;
use Outboxify\Bundle\Storage\OutboxRepository;
use Outboxify\Bundle\Storage\OutboxRow;

/** The relay's metrics in Prometheus' text format. */
final class Metrics
{
    private const SAMPLE_LIMIT = 20000;
    private const LATENCY = 'outbox_publish_latency_seconds';
    private const EARLY_COMMITS = 'outbox_early_commits_total';
    private const BUCKETS = [0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 30, 60, 300, 900, 3600, '+Inf'];

    private const HELP = [
        'outbox_pending_seconds' => 'Age of the oldest message that waits for the relay.',
        'outbox_pending_count' => 'Messages that wait for the relay, counted up to 20000.',
        'outbox_failed_count' => 'Messages that are failed now, counted up to 20000.',
        'outbox_unrouted_seconds' => 'Age of the oldest message whose type is not on the whitelist.',
        'outbox_failed_total' => 'Messages that this relay gave up on.',
        'outbox_published_total' => 'Messages that this relay sent.',
        self::LATENCY => 'Time from storing a message until the broker confirmed it.',
        'outbox_dropped_total' => 'Messages of low priority that this relay dropped while it was behind.',
        'outbox_publish_errors_total' => 'Sends that failed, by what was at fault: message or broker.',
        'outbox_database_errors_total' => 'Batches and samples that the database failed.',
        'outbox_samples_total' => 'Times that the gauges were read from the database.',
        'outbox_scopes_off_total' => 'Samples taken while OUTBOX_SCOPES was off in the environment of this relay.',
        self::EARLY_COMMITS => 'Commits on this host that left a message without the protection that its scope states.',
    ];

    /** @var array<string, array<string, int|float>> by name, and by what follows it in a line */
    private array $values = [
        'outbox_published_total' => [],
        'outbox_dropped_total' => [],
        'outbox_scopes_off_total' => [],
        self::LATENCY => [],
        self::EARLY_COMMITS => [],
        'outbox_publish_errors_total' => ['{fault="message"}' => 0, '{fault="broker"}' => 0],
    ];

    public function __construct(
        private OutboxRepository $repository,
        private Whitelist $whitelist,
        private ?ScopeSwitch $switch = null,
        private ?ProtectionCheck $protectionCheck = null,
    ) {}

    /** @param array<string, string> $labels */
    public function add(string $name, array $labels = [], int $amount = 1): void
    {
        $pairs = array_map(
            static fn(string $label): string => sprintf('%s="%s"', $label, addcslashes($labels[$label], "\\\"\n")),
            array_keys($labels),
        );
        $series = [] === $pairs ? '' : '{' . implode(',', $pairs) . '}';
        $this->increase($name, $series, $amount);
    }

    public function addPublished(OutboxRow $row): void
    {
        $this->add('outbox_published_total', ['type' => $row->type]);
        $storedAt = json_decode($row->payload, true)['storedAt'] ?? null;
        $seconds = max(0, is_numeric($storedAt) ? microtime(true) - $storedAt / 1e6 : $row->ageInSeconds);
        foreach (self::BUCKETS as $bound) {
            $this->increase(self::LATENCY, "_bucket{le=\"$bound\"}", (int) ('+Inf' === $bound || $seconds <= $bound));
        }
        $this->increase(self::LATENCY, '_sum', $seconds);
        $this->increase(self::LATENCY, '_count', 1);
    }

    public function total(string $name): int
    {
        return (int) array_sum($this->values[$name] ?? []);
    }

    /** Reads the gauges from the database. */
    public function sample(\DateTimeInterface $cutOverAt): void
    {
        $pending = $this->repository->sample('pending', self::SAMPLE_LIMIT, $cutOverAt);
        $routed = array_filter(
            $pending,
            fn(int|string $type): bool => $this->whitelist->allows((string) $type),
            \ARRAY_FILTER_USE_KEY,
        );
        $failed = $this->repository->sample('failed', self::SAMPLE_LIMIT, new \DateTimeImmutable('@0'));
        $this->values['outbox_pending_seconds'][''] = max([0, ...array_column($routed, 'oldestInSeconds')]);
        $this->values['outbox_pending_count'][''] = array_sum(array_column($routed, 'count'));
        $this->values['outbox_unrouted_seconds'][''] = max([
            0,
            ...array_column(array_diff_key($pending, $routed), 'oldestInSeconds'),
        ]);
        $this->values['outbox_failed_count'][''] = array_sum(array_column($failed, 'count'));
        $this->add('outbox_samples_total');
        // A PHP request keeps no counters, so the relay reports the setting that it shares with the application.
        foreach ($this->switch?->offFor ?? [] as $name) {
            $this->add('outbox_scopes_off_total', ['scope' => $name]);
        }
        $this->values[self::EARLY_COMMITS] = [];
        foreach ($this->protectionCheck?->readCounts() ?? [] as $scope => $counts) {
            foreach ($counts as $reason => $count) {
                $this->add(self::EARLY_COMMITS, ['scope' => $scope, 'reason' => $reason], $count);
            }
        }
    }

    /** @param bool $onlyGauges omits the counters of this process */
    public function text(bool $onlyGauges = false): string
    {
        $text = '';
        foreach (self::HELP as $name => $help) {
            $type = str_ends_with($name, '_total') ? 'counter' : (self::LATENCY === $name ? 'histogram' : 'gauge');
            $isOfHost = self::EARLY_COMMITS === $name && [] !== $this->values[$name];
            if ($onlyGauges && 'gauge' !== $type && !$isOfHost) {
                continue;
            }
            $text .= "# HELP $name $help\n# TYPE $name $type\n";
            foreach ($this->values[$name] ?? ['' => 0] as $labels => $value) {
                $text .= "$name$labels $value\n";
            }
        }

        return $text;
    }

    private function increase(string $name, string $series, int|float $amount): void
    {
        $this->values[$name][$series] = ($this->values[$name][$series] ?? 0) + $amount;
    }
}
