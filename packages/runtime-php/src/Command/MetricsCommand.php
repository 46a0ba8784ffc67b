<?php

declare(strict_types=1);

namespace Outboxify\Bundle\Command;

use Outboxify\Bundle\Relay\Metrics;
use Outboxify\Bundle\Relay\RelayOptions;
use Symfony\Component\Console\Attribute\AsCommand;
use Symfony\Component\Console\Command\Command;
use Symfony\Component\Console\Input\InputInterface;
use Symfony\Component\Console\Output\OutputInterface;

/** The gauges come from the table, so they are also right while no worker runs. */
#[AsCommand(name: 'app:outbox:metrics', description: 'Prints the gauges of the outbox in the format of Prometheus')]
final class MetricsCommand extends Command
{
    public function __construct(private Metrics $metrics)
    {
        parent::__construct();
    }

    protected function execute(InputInterface $input, OutputInterface $output): int
    {
        $this->metrics->sample(RelayOptions::fromEnvironment()->cutOverAt);
        $output->write($this->metrics->text(onlyGauges: true), false, OutputInterface::OUTPUT_RAW);

        return self::SUCCESS;
    }
}
