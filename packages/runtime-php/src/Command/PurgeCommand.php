<?php

declare(strict_types=1);

namespace Outboxify\Bundle\Command;

use Outboxify\Bundle\Storage\OutboxRepository;
use Symfony\Component\Console\Attribute\AsCommand;
use Symfony\Component\Console\Command\Command;
use Symfony\Component\Console\Input\InputInterface;
use Symfony\Component\Console\Input\InputOption;
use Symfony\Component\Console\Output\OutputInterface;

#[
    AsCommand(
        name: 'app:outbox:purge',
        description: 'Deletes sent messages of the outbox in batches; pending and failed ones stay',
    ),
]
final class PurgeCommand extends Command
{
    public function __construct(private OutboxRepository $repository)
    {
        parent::__construct();
    }

    protected function configure(): void
    {
        $this->addOption(
            'days',
            null,
            InputOption::VALUE_REQUIRED,
            'Days to keep a message after it was sent, from 7 to 30',
            '14',
        )->addOption('batch-size', null, InputOption::VALUE_REQUIRED, 'Rows to delete per statement', '1000');
    }

    protected function execute(InputInterface $input, OutputInterface $output): int
    {
        [$days, $batchSize] = [
            NumberOption::read($input, 'days', 7, 30),
            NumberOption::read($input, 'batch-size', 1, 10000),
        ];
        $total = 0;
        do {
            $total += $count = $this->repository->purgeSent($batchSize, $days);
        } while ($count === $batchSize);
        $output->writeln(sprintf('Deleted %d sent messages older than %d days.', $total, $days));

        return self::SUCCESS;
    }
}
