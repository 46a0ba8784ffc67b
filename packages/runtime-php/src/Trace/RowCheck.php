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
        $verdict = 'refused';

        // A row is checked before its send, and that verdict stands once the mark has emptied it.
        return function () use ($id, $original, $destination, &$verdict): string {
            return $verdict = $this->check($id, $original, $destination) ?? $verdict;
        };
    }

    /** Returns null for an emptied row. */
    private function check(string $id, ?string $original, Destination $destination): ?string
    {
        $row = $this->entityManager->getConnection()->fetchNumeric(
            "SELECT $this->typeColumn, {$this->sql->json('payload')}
            FROM {$this->sql->table(Settings::outboxTable())} WHERE id = {$this->sql->id($id)}",
        );
        if (false === $row) {
            return 'missing';
        }
        if (OutboxRow::EMPTIED === $row[1]) {
            return null;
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
