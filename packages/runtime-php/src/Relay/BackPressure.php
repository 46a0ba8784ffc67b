<?php

declare(strict_types=1);

namespace Outboxify\Bundle\Relay;

use Outboxify\Bundle\Routing\Whitelist;
use Outboxify\Bundle\Storage\DoctrineOutboxRepository;
use Outboxify\Bundle\Storage\OutboxRow;
use Psr\Log\LoggerInterface;

/** Samples the message types of OUTBOX_LOW_PRIORITY_TYPES while the relay is behind. */
final class BackPressure implements Sampling
{
    public function __construct(
        private DoctrineOutboxRepository $repository,
        private Whitelist $whitelist,
        private Metrics $metrics,
        private ?LoggerInterface $logger = null,
    ) {}

    public function assertTypes(RelayOptions $options): void
    {
        foreach ($options->lowPriorityTypes as $type) {
            if (!$this->whitelist->allows($type)) {
                throw new \InvalidArgumentException(
                    sprintf(
                        'OUTBOX_LOW_PRIORITY_TYPES has "%s", which is not on the whitelist. ' .
                            'Give full class names, separated by commas.',
                        $type,
                    ),
                );
            }
        }
    }

    /** The lag is the row's own wait, so one row that is stuck drops no others. The id decides, so all relays agree. */
    public function drops(OutboxRow $row, RelayOptions $options): bool
    {
        // The age may be up to a second too high.
        return 0 === $row->attempts &&
            ($row->ageInSeconds - 1) * 1000 >= $options->lowPriorityLagMs &&
            [] !==
                array_filter(
                    $options->lowPriorityTypes,
                    static fn(string $type): bool => is_a($row->type, $type, true),
                ) &&
            hexdec(substr(hash('sha256', $row->id), 0, 8)) / 2 ** 32 >= $options->lowPriorityRate;
    }

    /** @param list<OutboxRow> $rows */
    public function markDropped(array $rows): void
    {
        $this->repository->markDropped(array_column($rows, 'id'));
        foreach (array_count_values(array_column($rows, 'type')) as $type => $count) {
            $this->metrics->add('outbox_dropped_total', ['type' => $type], $count);
            $this->logger?->warning(
                'The relay is behind, and dropped {count} messages of the low-priority type {type}.',
                ['count' => $count, 'type' => $type],
            );
        }
    }
}
