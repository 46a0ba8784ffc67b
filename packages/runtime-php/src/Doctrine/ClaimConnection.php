<?php

declare(strict_types=1);

namespace Outboxify\Bundle\Doctrine;

use Doctrine\DBAL\Connection;
use Doctrine\DBAL\Schema\DefaultSchemaManagerFactory;
use Doctrine\ORM\EntityManagerInterface;
use Outboxify\Bundle\Messenger\SendError;
use Psr\Log\LoggerInterface;
use Symfony\Component\EventDispatcher\EventSubscriberInterface;
use Symfony\Component\Messenger\Event\WorkerRunningEvent;

/**
 * @internal a second connection to the application's database, whose session locks are the inbox's claims. The first
 *           cannot serve: `doctrine_close_connection` would free a claim before its record is written, and in
 *           `doctrine_transaction` MySQL would look for that record in an old snapshot.
 */
final class ClaimConnection implements EventSubscriberInterface
{
    /** One delivery may dispatch any number of messages in process, and PostgreSQL's lock table is small. */
    private const MAX_LOCKS = 150;

    private ?Connection $connection = null;

    /** The driver's connection that the application had when this one was opened. */
    private ?\WeakReference $followed = null;

    /** @var array<string, true> by name */
    private array $held = [];

    private bool $keepsSession = true;

    private ?string $denial = null;

    public function __construct(
        private EntityManagerInterface $entityManager,
        private Sql $sql,
        private ?LoggerInterface $logger = null,
    ) {}

    public static function getSubscribedEvents(): array
    {
        return [WorkerRunningEvent::class => 'closeIfIdle'];
    }

    public function closeIfIdle(WorkerRunningEvent $event): void
    {
        if ($event->isWorkerIdle()) {
            $this->close();
        }
    }

    /** Connects anew whenever the application does, since that may now reach the database of another tenant. */
    public function followApplication(): void
    {
        $driver = (fn() => $this->_conn)->call($this->entityManager->getConnection());
        $isSame = null !== $driver && $driver === $this->followed?->get();
        if (!$isSame && [] === $this->held) {
            $this->close();
            $this->followed = null === $driver ? null : \WeakReference::create($driver);
        }
    }

    /**
     * Calls $query with the connection. If the server has closed that meanwhile, calls it again with a new one.
     *
     * @param \Closure(Connection): mixed $query
     */
    public function run(\Closure $query): mixed
    {
        $wasConnected = $this->connection?->isConnected();
        try {
            return $query($this->open());
        } catch (\Throwable $error) {
            if (!$wasConnected || $this->isAlive()) {
                throw $error;
            }
            $this->close();

            return $query($this->open());
        }
    }

    /** Returns false if another process holds the lock. */
    public function tryLock(string $name): bool
    {
        $takesLocks = $this->hasServer() && $this->keepsSession && \count($this->held) < self::MAX_LOCKS;
        if (!$takesLocks || isset($this->held[$name])) {
            return true;
        }
        $key = $this->toKey($name);
        $call = $this->sql->isMysql() ? "GET_LOCK($key, 0)" : "pg_try_advisory_lock($key)::int";
        try {
            if (1 !== (int) $this->open()->fetchOne("SELECT $call")) {
                return false;
            }
        } catch (\Throwable $error) {
            if (!$this->isAlive()) {
                throw $error;
            }
            // Percona XtraDB Cluster denies GET_LOCK. The records still tell of finished work.
            if (null === $this->denial) {
                $this->denial =
                    'The database denies the locks of the inbox, so copies that arrive at the same time may both ' .
                    'run. Use handleOnce() where that does harm. ' .
                    SendError::describe($error);
                $this->logger?->warning($this->denial);
            }

            return true;
        }

        return $this->held[$name] = true;
    }

    /** Returns a warning if the database has denied a lock. */
    public function describeDenial(): ?string
    {
        return $this->denial;
    }

    public function unlock(string $name): void
    {
        if (!isset($this->held[$name])) {
            return;
        }
        unset($this->held[$name]);
        $key = $this->toKey($name);
        $call = $this->sql->isMysql() ? "RELEASE_LOCK($key)" : "pg_advisory_unlock($key)::int";
        try {
            $wasHeld = 1 === (int) $this->connection->fetchOne("SELECT $call");
        } catch (\Throwable) {
            // The end of the session frees the lock.
            $this->close();

            return;
        }
        if (!$wasHeld) {
            $this->keepsSession = false;
            $this->logger?->warning(
                'The inbox takes no more locks: its database session has changed, as behind a pooler in transaction ' .
                    'mode. Copies that arrive at the same time may both run. Connect the workers in session mode.',
            );
        }
    }

    private function open(): Connection
    {
        $main = $this->entityManager->getConnection();
        if (!$this->hasServer()) {
            return $main;
        }
        if (null === $this->connection) {
            $params = ['persistent' => false] + ($main->getParams()['primary'] ?? []) + $main->getParams();
            if (\extension_loaded('pdo')) {
                unset($params['driverOptions'][\PDO::ATTR_PERSISTENT]);
            }
            $configuration = clone $main->getConfiguration();
            $configuration->setAutoCommit(true);
            // DBAL 3.6 reports a deprecation without one.
            if (class_exists(DefaultSchemaManagerFactory::class)) {
                $configuration->setSchemaManagerFactory(new DefaultSchemaManagerFactory());
            }
            // The driver has the application's middleware. Before DBAL 4, listeners may set up a session too.
            $this->connection = new Connection(
                $params,
                $main->getDriver(),
                $configuration,
                $this->entityManager->getEventManager(),
            );
        }

        return $this->connection;
    }

    private function isAlive(): bool
    {
        try {
            return $this->connection->isConnected() && false !== $this->connection->fetchOne('SELECT 1');
        } catch (\Throwable) {
            return false;
        }
    }

    private function close(): void
    {
        $this->connection?->close();
        $this->connection = null;
        $this->held = [];
    }

    /** SQLite, which tests use, has no locks, and its database may exist on one connection only. */
    private function hasServer(): bool
    {
        return $this->sql->isMysql() || $this->sql->isPostgresql();
    }

    /** Returns an SQL expression. MySQL's lock names are shared by all databases of a server. */
    private function toKey(string $name): string
    {
        $hash = hash('sha256', $name);

        return $this->sql->isMysql()
            ? "SHA2(CONCAT_WS(' ', DATABASE(), '$hash'), 256)"
            : "x'" . substr($hash, 0, 16) . "'::bigint";
    }
}
