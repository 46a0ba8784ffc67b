<?php

declare(strict_types=1);

namespace App\Outbox\Runtime\Trace;

use App\Outbox\Runtime\Doctrine\Sql;
use App\Outbox\Runtime\Routing\Whitelist;
use App\Outbox\Runtime\Storage\Destination;
use App\Outbox\Runtime\Storage\OutboxMessageFactory;
use App\Outbox\Runtime\Storage\OutboxRow;
use App\Outbox\StorageSettings;
use Doctrine\ORM\EntityManagerInterface;

/** @internal reads a row back, and tells whether the relay would send the message that was stored */
final class RowCheck
{
    private const TABLE = StorageSettings::OUTBOX_TABLE;

    private string $typeColumn = StorageSettings::OUTBOX_TYPE_COLUMN;

    public function __construct(
        private EntityManagerInterface $entityManager,
        private Sql $sql,
        private OutboxMessageFactory $factory,
        private Whitelist $whitelist,
    ) {}

    /** @return \Closure(): string returns `deliverable`, `missing`, `refused` or `changed` */
    public function prepare(string $id, object $message, Destination $destination): \Closure
    {
        $mapping = $this->whitelist->findMapping($message::class);
        // An integration event differs from its message by design.
        $original = null !== $mapping && $mapping::isPublished() ? null : serialize($message);

        return fn(): string => $this->check($id, $original, $destination);
    }

    private function check(string $id, ?string $original, Destination $destination): string
    {
        $row = $this->entityManager->getConnection()->fetchNumeric(
            "SELECT $this->typeColumn, {$this->sql->json('payload')}
            FROM {$this->sql->table(self::TABLE)} WHERE id = {$this->sql->id($id)}",
        );
        if (false === $row) {
            return 'missing';
        }
        try {
            [$envelope, $target] = $this->factory->restore(OutboxRow::create($id, $row[0], '', '', $row[1]));
            if (null !== $target->port) {
                $this->whitelist->port($target->port, (string) $target->method);
            }
        } catch (\Throwable) {
            return 'refused';
        }
        $isSame = null === $original || serialize($envelope->getMessage()) === serialize(unserialize($original));

        return $isSame && $target == $destination ? 'deliverable' : 'changed';
    }
}
