<?php

declare(strict_types=1);

namespace Outboxify\Bundle\Relay;

use Doctrine\ORM\EntityManagerInterface;
use Outboxify\Bundle\Doctrine\Sql;
use Outboxify\Bundle\Doctrine\Transactions;
use Outboxify\Bundle\Messenger\SendError;
use Outboxify\Bundle\Settings;
use Psr\Log\LoggerInterface;
use Symfony\Component\Cache\Adapter\RedisAdapter;
use Symfony\Component\Lock\Exception\LockConflictedException;
use Symfony\Component\Lock\LockFactory;
use Symfony\Component\Lock\LockInterface;
use Symfony\Component\Lock\Store\RedisStore;

/** The lead is a lock that expires. The application's LockFactory is not used: by default it only covers one host. */
final class LockLeader implements Leader
{
    /** After so long without a query, the database frees the rows of a leader that froze or lost its host. */
    private const SILENCE_IN_SECONDS = 120;

    private RelayOptions $options;
    private LockInterface $lock;
    private bool $leads = false;
    private float $renewAt = 0;

    public function __construct(
        private EntityManagerInterface $entityManager,
        private Sql $sql,
        private Transactions $transactions,
        private ?LoggerInterface $logger = null,
    ) {}

    public function prepare(RelayOptions $options): void
    {
        if (!class_exists(LockFactory::class)) {
            throw new \LogicException('OUTBOX_LEADER needs the Lock component. Run "composer require symfony/lock".');
        }
        $this->options = $options;
        $this->lock = $this->createLock();
    }

    public function take(): bool
    {
        $this->renewAt = Outages::now() + $this->options->leaderLeaseMs / 3000;
        [$led, $this->leads] = [$this->leads, false];
        $this->leads = $this->tryLock($led);
        if ($this->leads !== $led) {
            $this->logger?->notice($led ? 'This relay no longer leads.' : 'This relay leads.');
        }
        if ($this->leads) {
            $statement = $this->sql->isMysql()
                ? 'SET SESSION wait_timeout = %d'
                : "SET LOCAL idle_in_transaction_session_timeout = '%ds'";
            $this->entityManager->getConnection()->executeStatement(sprintf($statement, self::SILENCE_IN_SECONDS));
        }

        return $this->leads;
    }

    public function leads(): bool
    {
        return $this->leads;
    }

    public function keep(): bool
    {
        return $this->leads && (Outages::now() < $this->renewAt || $this->take());
    }

    public function release(): void
    {
        try {
            if ($this->leads) {
                $this->transactions->run(fn() => $this->lock->release());
            }
        } catch (\Exception $error) {
            $this->logger?->warning('Cannot give up the lead; it ends with its lease: {error}', [
                'error' => SendError::describe($error),
            ]);
        }
    }

    private function tryLock(bool $isHeld): bool
    {
        try {
            if (!$isHeld) {
                return $this->lock->acquire();
            }
            $this->lock->refresh();

            return true;
        } catch (LockConflictedException) {
            return false;
        } catch (\Exception $error) {
            $cause = $error->getPrevious() ?? $error;
            if ('on' === $this->options->leader) {
                throw $cause;
            }
            $this->logger?->error('Cannot tell which relay leads, so this one waits: {error}', [
                'error' => SendError::describe($cause),
            ]);
            // phpredis may never reconnect by itself.
            $this->lock = $this->createLock();

            return false;
        }
    }

    private function createLock(): LockInterface
    {
        $lease = $this->options->leaderLeaseMs / 1000;
        $store =
            'on' === $this->options->leader
                ? OutboxLockStore::create($this->entityManager->getConnection(), $this->sql, $lease)
                : new RedisStore(
                    RedisAdapter::createConnection($this->options->leaderUrl, [
                        'lazy' => true,
                        'timeout' => $lease / 2,
                        'read_timeout' => $lease / 2,
                    ]),
                    $lease,
                );

        return (new LockFactory($store))->createLock(Settings::leaderLock(), $lease, false);
    }
}
