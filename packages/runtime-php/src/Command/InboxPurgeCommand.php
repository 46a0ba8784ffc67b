<?php

declare(strict_types=1);

namespace Outboxify\Bundle\Command;

use Outboxify\Bundle\Doctrine\InboxTable;
use Outboxify\Bundle\RecoveryMode;
use Symfony\Component\Console\Attribute\AsCommand;
use Symfony\Component\Console\Command\Command;
use Symfony\Component\Console\Exception\InvalidOptionException;
use Symfony\Component\Console\Input\InputInterface;
use Symfony\Component\Console\Input\InputOption;
use Symfony\Component\Console\Output\OutputInterface;

#[AsCommand(name: 'app:inbox:purge', description: 'Deletes old rows of the inbox in batches')]
final class InboxPurgeCommand extends Command
{
    public function __construct(private InboxTable $table)
    {
        parent::__construct();
    }

    protected function configure(): void
    {
        $this->addOption(
            'days',
            null,
            InputOption::VALUE_REQUIRED,
            'Days to keep a row after its last delivery; by default the setting keep_inbox_days',
        )->addOption('batch-size', null, InputOption::VALUE_REQUIRED, 'Events to delete per statement', '1000');
    }

    protected function execute(InputInterface $input, OutputInterface $output): int
    {
        $isGiven = null !== $input->getOption('days');
        $days = $isGiven ? NumberOption::read($input, 'days', 1, 36500) : RecoveryMode::keepInboxDays();
        if (null === $days) {
            throw new InvalidOptionException(
                '--days is required without the setting keep_inbox_days. ' .
                    'A copy that arrives after its row is gone is handled again, so give the longest time that a ' .
                    'message can wait in a queue, the failure transport included, plus the time of its retries.',
            );
        }
        $total = $this->table->purge($days, NumberOption::read($input, 'batch-size', 1, 10000));
        $output->writeln(sprintf('Deleted %d inbox rows older than %d days.', $total, $days));

        return self::SUCCESS;
    }
}
