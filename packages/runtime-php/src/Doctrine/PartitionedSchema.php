<?php

declare(strict_types=1);

namespace Outboxify\Bundle\Doctrine;

use Doctrine\ORM\Tools\Event\GenerateSchemaEventArgs;
use Outboxify\Bundle\Settings;
use Symfony\Component\DependencyInjection\Attribute\AutoconfigureTag;

/** Keeps Doctrine's diffs from dropping the outbox's partitions on PostgreSQL, and from creating the table again. */
#[AutoconfigureTag('doctrine.dbal.schema_filter')]
#[AutoconfigureTag('doctrine.event_listener', ['event' => 'postGenerateSchema'])]
final class PartitionedSchema
{
    /** Returns whether Doctrine may see a table. */
    public function __invoke(string|object $asset): bool
    {
        $name = str_replace('"', '', \is_string($asset) ? $asset : $asset->getName());
        $table = preg_quote(preg_replace('/^.*\./', '', Settings::outboxTable()), '/');

        return 1 !== preg_match('/^partman\.|(^|\.)' . $table . '_(p\d{8}|default|template)$/D', $name);
    }

    /**
     * Many versions of DBAL 3 and 4 do not see a partitioned table. A database without the table still gets a plain
     * one.
     */
    public function postGenerateSchema(GenerateSchemaEventArgs $event): void
    {
        $sql = new Sql($event->getEntityManager());
        $connection = $event->getEntityManager()->getConnection();
        // The mapping leaves the schema `public` out.
        $table = preg_replace('/^public\./', '', Settings::outboxTable());
        if (
            !$sql->isPostgresql() ||
            !$event->getSchema()->hasTable($table) ||
            !method_exists($connection, 'createSchemaManager')
        ) {
            return;
        }
        $isPartitioned =
            'p' ===
            $connection->fetchOne('SELECT relkind FROM pg_class WHERE oid = to_regclass(?)', [
                $sql->table(Settings::outboxTable()),
            ]);
        if ($isPartitioned && [] === $connection->createSchemaManager()->listTableColumns($table)) {
            $event->getSchema()->dropTable($table);
        }
    }
}
