<?php

declare(strict_types=1);

namespace Outboxify\Bundle\SelfTest;

use Doctrine\DBAL\Exception\TableNotFoundException;
use Psr\Container\ContainerInterface;
use Symfony\Component\Console\Attribute\AsCommand;
use Symfony\Component\Console\Command\Command;
use Symfony\Component\Console\Input\InputInterface;
use Symfony\Component\Console\Output\OutputInterface;
use Symfony\Contracts\Service\ServiceSubscriberInterface;

#[AsCommand(name: 'app:outbox:test', description: 'Tests commit, rollback, duplicate and relay on your database')]
final class TestCommand extends Command implements ServiceSubscriberInterface
{
    /** The class of each check. A project has those of the parts that it uses. */
    private const CHECKS = [
        'commit' => 'OutboxChecks',
        'duplicate' => 'InboxChecks',
        'relay' => 'RelayChecks',
        // Last, because a failed scope closes the entity manager.
        'rollback' => 'OutboxChecks',
    ];

    public function __construct(private ContainerInterface $checks)
    {
        parent::__construct();
    }

    public static function getSubscribedServices(): array
    {
        $classes = array_map(static fn(string $name): string => __NAMESPACE__ . "\\$name", self::CHECKS);

        return array_map(static fn(string $class): string => "?$class", array_filter($classes, 'class_exists'));
    }

    protected function execute(InputInterface $input, OutputInterface $output): int
    {
        $status = self::SUCCESS;
        foreach (array_filter(array_keys(self::CHECKS), [$this->checks, 'has']) as $name) {
            try {
                $warning = $this->checks->get($name)->$name();
                $output->writeln(
                    null === $warning ? "ok      $name" : "WARNING $name: $warning",
                    OutputInterface::OUTPUT_RAW,
                );
            } catch (TableNotFoundException $error) {
                $output->writeln("FAILED  $name: {$error->getMessage()}", OutputInterface::OUTPUT_RAW);
                $output->writeln('A table is missing. Run the migrations on this database first.');

                return self::INVALID;
            } catch (\Throwable $error) {
                $output->writeln("FAILED  $name: {$error->getMessage()}", OutputInterface::OUTPUT_RAW);
                $status = self::FAILURE;
            }
        }

        return $status;
    }
}
