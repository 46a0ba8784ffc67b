<?php

declare(strict_types=1);

namespace Outboxify\Bundle\Command;

use Outboxify\Bundle\Storage\DoctrineOutboxRepository;
use Outboxify\Bundle\Storage\OutboxRepository;
use Symfony\Component\Console\Attribute\AsCommand;
use Symfony\Component\Console\Command\Command;
use Symfony\Component\Console\Input\InputArgument;
use Symfony\Component\Console\Input\InputInterface;
use Symfony\Component\Console\Input\InputOption;
use Symfony\Component\Console\Output\OutputInterface;

#[AsCommand(name: 'app:outbox:retry-failed', description: 'Makes failed messages of the outbox pending again')]
final class RetryFailedCommand extends Command
{
    private const BATCH_SIZE = 1000;

    public function __construct(private OutboxRepository $repository, private DoctrineOutboxRepository $table)
    {
        parent::__construct();
    }

    protected function configure(): void
    {
        $this->addArgument('ids', InputArgument::IS_ARRAY, 'Event ids (default: all failed messages)')->addOption(
            'type',
            null,
            InputOption::VALUE_REQUIRED,
            'Only messages of this class',
        );
    }

    protected function execute(InputInterface $input, OutputInterface $output): int
    {
        $ids = $input->getArgument('ids');
        $type = null === $input->getOption('type') ? null : ltrim($input->getOption('type'), '\\');
        $total = 0;
        do {
            $total += $count = $this->repository->retryFailed(self::BATCH_SIZE, $ids, $type);
        } while (self::BATCH_SIZE === $count);
        $output->writeln(sprintf('%d failed messages are pending again.', $total));
        $emptied = $this->table->countEmptied($ids, $type);
        if ($emptied > 0) {
            $output->writeln(
                "$emptied rows are refused: they lost their message when they were first sent. Delete them. " .
                    'To send events again in future, set OUTBOX_CLEAR_SENT=off.',
            );
        }

        return $emptied > 0 || $total < \count(array_unique($ids)) ? self::FAILURE : self::SUCCESS;
    }
}
