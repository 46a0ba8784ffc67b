<?php

declare(strict_types=1);

namespace Outboxify\Bundle\Command;

use Outboxify\Bundle\Schema\IndexCheck;
use Outboxify\Bundle\Settings;
use Symfony\Component\Console\Attribute\AsCommand;
use Symfony\Component\Console\Command\Command;
use Symfony\Component\Console\Input\InputInterface;
use Symfony\Component\Console\Output\ConsoleOutputInterface;
use Symfony\Component\Console\Output\OutputInterface;

#[AsCommand(name: 'app:outbox:check', description: "Checks the outbox's composite index in the live database")]
final class CheckCommand extends Command
{
    public function __construct(private IndexCheck $check)
    {
        parent::__construct();
    }

    protected function configure(): void
    {
        $this->setHelp('Changes nothing. Exits with 0 if the index is usable, 1 if not, and 2 if it cannot check.');
    }

    protected function execute(InputInterface $input, OutputInterface $output): int
    {
        $table = Settings::outboxTable();
        try {
            $problems = $this->check->findProblems($table);
        } catch (\Exception $error) {
            $errors = $output instanceof ConsoleOutputInterface ? $output->getErrorOutput() : $output;
            $errors->writeln("The index was not checked. {$error->getMessage()}", OutputInterface::OUTPUT_RAW);

            return self::INVALID;
        }

        foreach ($problems as $problem) {
            $output->writeln("$problem->severity $problem->rule: $problem->message", OutputInterface::OUTPUT_RAW);
            foreach ($problem->fix as $statement) {
                $output->writeln("  $statement;", OutputInterface::OUTPUT_RAW);
            }
        }
        if (\in_array('error', array_column($problems, 'severity'), true)) {
            return self::FAILURE;
        }
        $output->writeln("'$table' has the index that the relay needs.");

        return self::SUCCESS;
    }
}
