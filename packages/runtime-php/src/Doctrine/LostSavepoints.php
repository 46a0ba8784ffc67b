<?php

declare(strict_types=1);

namespace Outboxify\Bundle\Doctrine;

use Doctrine\DBAL\Connection;
use Doctrine\DBAL\Exception as DbalException;
use Doctrine\ORM\Event\OnClearEventArgs;
use Doctrine\ORM\Events;
use Symfony\Component\DependencyInjection\Attribute\Autoconfigure;

/**
 * @internal After a deadlock, MySQL has rolled back the whole transaction. A flush inside another transaction then
 *           fails to roll back to its savepoint: that error replaces the deadlock, and DBAL never returns to level 0.
 *           This gives it an empty transaction with those savepoints, which cannot commit.
 */
#[Autoconfigure(tags: [['doctrine.event_listener' => ['event' => Events::onClear, 'priority' => 2_000_000]]])]
final class LostSavepoints
{
    public function onClear(OnClearEventArgs $event): void
    {
        $manager = Transactions::managerOf($event);
        $connection = $manager->getConnection();
        $level = $connection->getTransactionNestingLevel();
        if ($level < 2 || !Transactions::isClosingManager() || !Transactions::hasSavepoints($connection)) {
            return;
        }
        try {
            if ((new Sql($manager))->isMysql() && !self::isStillOpen($connection)) {
                self::restore($connection, $level);
            }
        } catch (DbalException | \LogicException) {
            // The connection is lost too, or its database is none of the outbox's. The flush reports its own error.
        }
    }

    /** Outside a transaction, MySQL accepts a savepoint and forgets it. */
    private static function isStillOpen(Connection $connection): bool
    {
        $connection->createSavepoint('outbox_probe');
        try {
            $connection->releaseSavepoint('outbox_probe');

            return true;
        } catch (DbalException) {
            return !$connection->isTransactionActive();
        }
    }

    private static function restore(Connection $connection, int $level): void
    {
        $connection->executeStatement('START TRANSACTION');
        $connection->setRollbackOnly();
        for ($each = 2; $each <= $level; ++$each) {
            Transactions::createSavepointOfLevel($connection, $each);
        }
    }
}
