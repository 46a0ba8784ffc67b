<?php

declare(strict_types=1);

namespace Oracle;

use Doctrine\DBAL\Connection;
use Doctrine\Persistence\ManagerRegistry;
use Outboxify\Bundle\Relay\Relay;
use Outboxify\Bundle\Relay\RelayOptions;
use Symfony\Component\HttpFoundation\Request;
use Symfony\Component\HttpFoundation\Response;
use Symfony\Component\HttpKernel\Kernel;
use Symfony\Component\Messenger\Exception\HandlerFailedException;

/** Runs one request on an empty database, then the relay. All requests share a container, as a worker's messages do. */
final class Runner
{
    public function __construct(private Connection $connection, private ManagerRegistry $doctrine, private Recorder $recorder, private ?Relay $relay = null)
    {
    }

    /** @param array{controller: string, action: string, flags: array<string, bool>, fault: ?string} $case */
    public function run(Kernel $kernel, array $case): array
    {
        $this->prepare($case['fault']);
        [$result, $error] = [null, null];
        try {
            $result = $kernel->getContainer()->get($case['controller'])->{$case['action']}($case['flags']);
        } catch (\Throwable $error) {
            while ($error instanceof HandlerFailedException) {
                $error = $error->getPrevious();
            }
        }
        $kernel->terminate(new Request(), new Response());
        $this->recorder->noteFailure();
        [$sent, $statements, $this->recorder->fault] = [$this->recorder->sent, $this->recorder->statements, null];
        $openTransactions = max($this->connection->getTransactionNestingLevel(), (int) $this->connection->getNativeConnection()->inTransaction());
        if (str_starts_with($case['fault'] ?? '', 'break')) {
            $this->connection->close();
        }
        $this->endTransactions();
        for ($cause = $error; null !== $cause?->getPrevious(); $cause = $cause->getPrevious()) {
        }
        $outcome = [
            'cause' => null === $cause ? null : $cause::class.': '.strtok($cause->getMessage(), "\n"),
            'result' => json_encode($result),
            'error' => null === $error ? null : $error::class.': '.strtok($error->getMessage(), "\n"),
            'openTransactions' => $openTransactions,
            'items' => $this->connection->fetchFirstColumn("SELECT label FROM item WHERE label <> 'seed' ORDER BY label"),
            'sent' => $sent,
            'statements' => $statements,
            'triggerEffects' => $this->recorder->readTriggerEffects(),
            'external' => $this->recorder->external,
            'inTransaction' => $this->recorder->inTransaction,
            'observed' => $this->recorder->observed,
            'snapshots' => array_values($this->recorder->snapshots ?? []),
        ];

        // Every row is then sent again, unless it was closed without a send: recovery would have lost that one.
        $taken = array_filter($this->recorder->sent, static fn (array $message): bool => !$message['isRefused']);
        $this->recorder->start(null);
        $this->connection->executeStatement(
            "UPDATE outbox SET status = CASE WHEN CAST(id AS text) = ANY (string_to_array(?, ',')) THEN 'pending' ELSE 'failed' END WHERE status = 'sent'",
            [implode(',', array_column($taken, 'id'))],
        );
        $this->relay?->relayBatch(RelayOptions::fromEnvironment([], recovers: false), static fn (): bool => false);

        return $outcome + [
            'relayed' => $this->recorder->sent,
            'stuck' => $this->connection->fetchFirstColumn("SELECT last_error FROM outbox WHERE status <> 'sent'"),
        ];
    }

    /** Runs each request of the standard input. Before each statement it prints `null`, and waits for a line. */
    public function serve(Kernel $kernel): void
    {
        $this->connection->executeStatement("SET oracle.fault = ''; SET deadlock_timeout = '20ms'; SET synchronous_commit = off");
        echo $this->connection->fetchOne('SELECT pg_backend_pid()'), "\n";
        $GLOBALS['statementObserver'] = static function (string $moment): void {
            if ('before' === $moment) {
                echo "null\n";
                fgets(STDIN);
            }
        };
        while (false !== ($line = fgets(STDIN))) {
            [$class, $arguments] = json_decode($line);
            $this->doctrine->resetManager();
            $this->recorder->start(null);
            $error = null;
            try {
                $kernel->getContainer()->get($class)->handle(...$arguments);
            } catch (\Throwable $error) {
            }
            $kernel->terminate(new Request(), new Response());
            $isOpen = $this->connection->isTransactionActive() || $this->connection->getNativeConnection()->inTransaction();
            $this->endTransactions();
            echo json_encode(['error' => $error?->getMessage(), 'isOpen' => $isOpen, 'sent' => $this->recorder->sent]), "\n";
        }
    }

    private function prepare(?string $fault): void
    {
        $this->doctrine->resetManager();
        $this->recorder->session = $this->connection->fetchOne('SELECT pg_backend_pid(), start_case(?)', [$fault ?? '']);
        $this->recorder->start($fault);
        $this->recorder->snapshots = null === $fault ? [] : null;
    }

    /** Does what the end of a process would. After a failed COMMIT, DBAL and the database disagree on what is open. */
    private function endTransactions(): void
    {
        $native = $this->connection->getNativeConnection();
        if ($native->inTransaction()) {
            $native->rollBack();
        }
        (function (): void {
            [$this->transactionNestingLevel, $this->isRollbackOnly] = [0, false];
        })->bindTo($this->connection, Connection::class)();
    }
}
