<?php

declare(strict_types=1);

namespace Outboxify\Bundle\Command;

use Doctrine\ORM\EntityManagerInterface;
use Outboxify\Bundle\Doctrine\Sql;
use Outboxify\Bundle\Settings;
use Symfony\Component\Console\Attribute\AsCommand;
use Symfony\Component\Console\Command\Command;
use Symfony\Component\Console\Input\InputInterface;
use Symfony\Component\Console\Input\InputOption;
use Symfony\Component\Console\Output\OutputInterface;

#[
    AsCommand(
        name: 'app:outbox:rotate',
        description: 'Creates the next partitions of the outbox, and drops old ones that have only sent messages',
    ),
]
final class RotateCommand extends Command
{
    public function __construct(private EntityManagerInterface $entityManager, private Sql $sql)
    {
        parent::__construct();
    }

    protected function configure(): void
    {
        $this->addOption('days', null, InputOption::VALUE_REQUIRED, 'Days to keep a partition, from 7 to 30', '14');
    }

    protected function execute(InputInterface $input, OutputInterface $output): int
    {
        $days = NumberOption::read($input, 'days', 7, 30);
        $procedure = $this->sql->table(preg_replace('/[^.]+$/', 'rotate_$0', Settings::outboxTable()));
        $this->entityManager->getConnection()->executeStatement("CALL $procedure($days)");
        $output->writeln(sprintf('Rotated the partitions, keeping %d days.', $days));

        return self::SUCCESS;
    }
}
