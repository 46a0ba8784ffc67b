<?php

declare(strict_types=1);

namespace Outboxify\Bundle\Command;

use Outboxify\Bundle\Relay\Metrics;
use Outboxify\Bundle\Relay\RelayOptions;
use Outboxify\Bundle\Relay\RelayWorker;
use Symfony\Component\Console\Attribute\AsCommand;
use Symfony\Component\Console\Command\Command;
use Symfony\Component\Console\Input\InputInterface;
use Symfony\Component\Console\Input\InputOption;
use Symfony\Component\Console\Output\OutputInterface;

#[AsCommand(name: 'app:outbox:dispatch', description: 'Sends the pending messages of the outbox')]
final class DispatchCommand extends Command
{
    public function __construct(private RelayWorker $worker, private Metrics $metrics)
    {
        parent::__construct();
    }

    protected function configure(): void
    {
        $this->addOption(
            'batch-size',
            null,
            InputOption::VALUE_REQUIRED,
            'Rows to lock at a time (default: OUTBOX_BATCH_SIZE, or 100)',
        )
            ->addOption(
                'time-limit',
                't',
                InputOption::VALUE_REQUIRED,
                'Seconds after which to stop, for a supervisor to start a new process',
            )
            ->addOption('once', null, InputOption::VALUE_NONE, 'Stop as soon as no message is due');
    }

    protected function execute(InputInterface $input, OutputInterface $output): int
    {
        $options = RelayOptions::fromEnvironment([
            'OUTBOX_BATCH_SIZE' =>
                null === $input->getOption('batch-size')
                    ? null
                    : (string) NumberOption::read($input, 'batch-size', 1, 10000),
            'OUTBOX_TIME_LIMIT_MS' =>
                null === $input->getOption('time-limit')
                    ? null
                    : (string) (NumberOption::read($input, 'time-limit', 0) * 1000),
        ]);
        $this->stopOnSignals($output);
        $output->writeln(
            match (true) {
                $options->recovers => 'Recovering messages whose send was not confirmed.',
                $options->runsBesideRecovery => 'Relaying stored messages, and recovering unconfirmed ones.',
                0 === $options->cutOverAt->getTimestamp() => 'Relaying all stored messages.',
                default => sprintf('Relaying messages stored since %s.', $options->cutOverAt->format(\DATE_ATOM)),
            },
        );
        $isHealthy = $this->worker->run($options, $input->getOption('once'));
        $output->writeln(
            sprintf(
                'Stopped after %d sent and %d failed.',
                $this->metrics->total('outbox_published_total'),
                $this->metrics->total('outbox_failed_total'),
            ),
        );

        return $isHealthy ? self::SUCCESS : self::FAILURE;
    }

    /** SignalableCommandInterface has incompatible signatures in Symfony 5.4 and 7. */
    private function stopOnSignals(OutputInterface $output): void
    {
        if (!\function_exists('pcntl_signal')) {
            $output->writeln(
                '<comment>The pcntl extension is missing: ' .
                    'SIGTERM ends the relay at once, and its last batch is sent again.</comment>',
            );

            return;
        }
        pcntl_async_signals(true);
        foreach ([\SIGTERM, \SIGINT, \SIGQUIT] as $signal) {
            pcntl_signal($signal, fn() => $this->worker->stop());
        }
    }
}
