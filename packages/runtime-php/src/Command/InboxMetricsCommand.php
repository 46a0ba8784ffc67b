<?php

declare(strict_types=1);

namespace Outboxify\Bundle\Command;

use Outboxify\Bundle\Doctrine\InboxTable;
use Symfony\Component\Console\Attribute\AsCommand;
use Symfony\Component\Console\Command\Command;
use Symfony\Component\Console\Input\InputInterface;
use Symfony\Component\Console\Output\OutputInterface;

/**
 * Workers are many and short-lived, so the count comes from the table. It reads all rows: run it every few minutes at
 * most.
 */
#[AsCommand(name: 'app:inbox:metrics', description: 'Prints inbox_duplicates_total in the text format of Prometheus')]
final class InboxMetricsCommand extends Command
{
    public function __construct(private InboxTable $table)
    {
        parent::__construct();
    }

    protected function execute(InputInterface $input, OutputInterface $output): int
    {
        $lines = [
            '# HELP inbox_duplicates_total Copies that the inbox dropped; a purge lowers it.',
            '# TYPE inbox_duplicates_total counter',
        ];
        foreach ($this->table->countDuplicates() as $consumer => $count) {
            $lines[] = sprintf(
                'inbox_duplicates_total{consumer="%s"} %d',
                addcslashes((string) $consumer, "\\\"\n"),
                $count,
            );
        }
        $output->writeln($lines, OutputInterface::OUTPUT_RAW);

        return self::SUCCESS;
    }
}
