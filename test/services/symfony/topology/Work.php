<?php

declare(strict_types=1);

namespace Acme\Shop\Topology;

use Outboxify\Bundle\InboxInterface;
use Symfony\Component\Messenger\MessageBusInterface;

/** Several services of this class share one name in the inbox. */
final class Work
{
    public function __construct(
        private InboxInterface $inbox,
        private MessageBusInterface $bus,
        private Replica $replica,
        private string $service = '',
    ) {
    }

    public function __invoke(Job $job): void
    {
        if (!\in_array($this->service, $job->services, true)) {
            return;
        }
        $work = function () use ($job): void {
            if ($job->failures > 0 && $this->service === end($job->services) && $job->attempts++ < $job->failures) {
                throw new \RuntimeException('The work fails, and has changed its message.');
            }
            $this->replica->journal[] = "$job->name by $this->service";
            foreach ($job->followUps as $name) {
                $this->bus->dispatch(new Job("$name of $job->name", $job->kind, ['a']), $this->replica->stamps);
            }
        };
        match ($job->kind) {
            'none' => $work(),
            'claim' => $this->inbox->skipDuplicates('work', $job, $work),
            'transaction' => $this->inbox->handleOnce($job, 'work', $work),
        };
    }
}
