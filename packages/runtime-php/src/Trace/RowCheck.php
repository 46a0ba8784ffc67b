<?php

declare(strict_types=1);

namespace Outboxify\Bundle\Trace;

use Doctrine\ORM\EntityManagerInterface;
use Outboxify\Bundle\Doctrine\Sql;
use Outboxify\Bundle\Routing\Whitelist;
use Outboxify\Bundle\Settings;
use Outboxify\Bundle\Storage\Destination;
use Outboxify\Bundle\Storage\OutboxMessageFactory;
use Outboxify\Bundle\Storage\OutboxRow;

/** @internal reads a row back, and tells whether the relay would send the message that was stored */
final class RowCheck
{
    private string $typeColumn;

    public function __construct(
        private EntityManagerInterface $entityManager,
        private Sql $sql,
        private OutboxMessageFactory $factory,
        private Whitelist $whitelist,
    ) {
        $this->typeColumn = Settings::outboxTypeColumn();
    }

    /** @return \Closure(): string returns `deliverable`, `missing`, `refused` or `changed` */
    public function prepare(string $id, object $message, Destination $destination): \Closure
    {
        $mapping = $this->whitelist->findMapping($message::class);
        // An integration event differs from its message by design.
        $original = null !== $mapping && $mapping::isPublished() ? null : serialize($message);
        // The mark may have emptied the row by the time of the check.
        $row = $this->read($id);

        return fn(): string => false === $row || false === $this->read($id)
            ? 'missing'
            : $this->check($id, $row, $original, $destination);
    }

    /** @return array{string, string}|false the type and the payload */
    private function read(string $id): array|false
    {
        return $this->entityManager->getConnection()->fetchNumeric(
            "SELECT $this->typeColumn, {$this->sql->json('payload')}
            FROM {$this->sql->table(Settings::outboxTable())} WHERE id = {$this->sql->id($id)}",
        );
    }

    /** @param array{string, string} $row */
    private function check(string $id, array $row, ?string $original, Destination $destination): string
    {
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
