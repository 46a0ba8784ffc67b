<?php

declare(strict_types=1);

namespace Oracle;

use Doctrine\DBAL\Connection;
use Doctrine\ORM\Event\PreFlushEventArgs;
use Doctrine\Persistence\ManagerRegistry;
use Symfony\Component\HttpFoundation\Request;
use Symfony\Component\HttpFoundation\Response;
use Symfony\Component\HttpKernel\Kernel;
use Symfony\Component\Messenger\Exception\DelayedMessageHandlingException;
use Symfony\Component\Messenger\Exception\HandlerFailedException;

/** Like Messenger's worker, it resets the entity manager after each message, and not the connection. */
final class Worker
{
    private bool $isMysql;
    private Rival $rival;
    private string $fault = '';

    public function __construct(private Connection $connection, private ManagerRegistry $doctrine, private Broker $broker)
    {
        $params = $connection->getParams();
        $this->isMysql = str_contains($params['driver'], 'mysql');
        $this->rival = new Rival($params, $this->isMysql);
    }

    /** @param array{controller: string, action: string, flags: array<string, bool>, fault: ?string, mayBreak: bool} $case */
    public function run(Kernel $kernel, array $case): array
    {
        $run = bin2hex(random_bytes(8));
        $this->prepare($run, $case['fault'] ?? '');
        $errors = $this->rival->during($this->fault, $run, function () use ($kernel, $case): array {
            try {
                $kernel->getContainer()->get($case['controller'])->{$case['action']}($case['flags']);

                return [];
            } catch (\Throwable $error) {
                return self::listClasses($error);
            }
        });
        $kernel->terminate(new Request(), new Response());
        $isBroken = $this->connection->isTransactionActive();
        $isOpen = $this->doctrine->getManager()->isOpen();
        $this->doctrine->reset();
        if ($isBroken && $case['mayBreak']) {
            $this->connection->close();
            (fn () => $this->isRollbackOnly = false)->bindTo($this->connection, Connection::class)();
        }
        $writes = $this->rival->observer->fetchFirstColumn('SELECT label FROM history WHERE run = ? ORDER BY label', [$run]);

        return ['errors' => $errors, 'isOpen' => $isOpen, 'isBroken' => $isBroken, 'writes' => $writes, 'sent' => $this->broker->sent];
    }

    /** Stands for an entity that rejects itself before the flush has written anything. */
    public function preFlush(PreFlushEventArgs $event): void
    {
        $unit = $event->getObjectManager()->getUnitOfWork();
        foreach ([...$unit->getScheduledEntityInsertions(), ...array_merge(...array_values($unit->getIdentityMap()))] as $item) {
            if ($this->fault === "rejected {$item->getLabel()}") {
                throw new \DomainException('The item is not valid.');
            }
        }
    }

    private function prepare(string $run, string $fault): void
    {
        [$this->fault, $this->broker->sent, $this->broker->uncommitted] = [$fault, [], []];
        // A wait for the operator's lock never ends by itself.
        $this->connection->executeQuery(
            $this->isMysql
                ? 'SET @run = ?, @fault = ?, SESSION innodb_lock_wait_timeout = 100000'
                : "SELECT set_config('oracle.run', ?, false), set_config('oracle.fault', ?, false), set_config('deadlock_timeout', '20ms', false)",
            [$run, $fault],
        )->free();
    }

    /** @return list<class-string> */
    private static function listClasses(\Throwable $error): array
    {
        $isWrapper = $error instanceof HandlerFailedException || $error instanceof DelayedMessageHandlingException;

        if (str_contains($error->getMessage(), '1305 SAVEPOINT') && !$isWrapper) {
            return ['a missing savepoint'];
        }

        return [$error::class, ...($isWrapper ? self::listClasses($error->getPrevious()) : [])];
    }
}
