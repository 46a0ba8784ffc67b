<?php

declare(strict_types=1);

namespace Outboxify\Bundle\Storage;

use Doctrine\ORM\EntityManagerInterface;
use Doctrine\ORM\Event\OnFlushEventArgs;
use Doctrine\ORM\Events;
use Outboxify\Bundle\Doctrine\Transactions;
use Outboxify\Bundle\Scope\Scopes;
use Outboxify\Bundle\Scope\ScopeSwitch;
use Symfony\Component\DependencyInjection\Attribute\Autoconfigure;
use Symfony\Contracts\Service\ResetInterface;

/**
 * @internal what the open transaction writes through the entity manager, as ids by root entity class. The container
 *           registers the listeners, because a reset of the entity manager may build a new event manager
 */
#[
    Autoconfigure(
        tags: [
            ['doctrine.event_listener' => ['event' => Events::onFlush, 'priority' => -999_999]],
            ['doctrine.event_listener' => ['event' => Events::postPersist]],
        ],
    ),
]
final class WrittenEntities implements ResetInterface
{
    public const LOADED = 0;
    public const INSERTED = 1;
    public const CHANGED = 2;

    /** Of each class. It bounds the memory of an import. */
    private const LIMIT = 10000;

    /** @var array<class-string, array<string, int>> */
    private array $flushed = [];

    /** @var array<class-string, array<string, string>> ids by the value of a unique column */
    private array $keys = [];

    /** Whether a message was stored since the last reset. */
    private bool $isSpent = false;

    public function __construct(
        private EntityManagerInterface $entityManager,
        private Scopes $scopes,
        private ?ScopeSwitch $switch = null,
    ) {}

    public function reset(): void
    {
        [$this->flushed, $this->keys, $this->isSpent] = [[], [], false];
    }

    public function beginScope(): void
    {
        $this->forgetEarlier(false);
    }

    public function onFlush(OnFlushEventArgs $event): void
    {
        if ($this->switch?->isOff()) {
            return;
        }
        $unit = $this->entityManager->getUnitOfWork();
        if (Transactions::managerOf($event)->getUnitOfWork() !== $unit) {
            return;
        }
        $changed = [
            ...array_values($unit->getScheduledEntityUpdates()),
            ...array_values($unit->getScheduledEntityDeletions()),
        ];
        if ([] !== $changed || [] !== $unit->getScheduledEntityInsertions()) {
            $this->forgetEarlier($this->isSpent);
        }
        foreach ($changed as $entity) {
            $this->tryRecord($entity, self::CHANGED);
        }
    }

    public function postPersist(object $event): void
    {
        if (!$this->switch?->isOff()) {
            $this->tryRecord($event->getObject(), self::INSERTED);
        }
    }

    /**
     * Returns the entities that one of the values identifies, and each that is the only one of its class.
     *
     * @param array<string, string> $values by name
     *
     * @return iterable<array{class-string, string, int, string|null}> the class, the id, the state, and the name of the
     *                                                                 value
     */
    public function find(array $values): iterable
    {
        $this->isSpent = true;
        $loaded = $this->entityManager->getUnitOfWork()->getIdentityMap();
        foreach (array_keys($this->flushed + $loaded) as $class) {
            $only = $this->flushed[$class] ?? $loaded[$class];
            foreach ($values + (1 === \count($only) ? ['' => array_key_first($only)] : []) as $name => $value) {
                $id = isset($this->flushed[$class][$value]) ? $value : $this->keys[$class][$value] ?? $value;
                $state =
                    $this->flushed[$class][$id] ??
                    (isset($loaded[$class][$id]) ? $this->pendingState($loaded[$class][$id]) : null);
                if (null !== $state) {
                    yield [$class, (string) $id, $state, '' === $name ? null : (string) $name];
                }
            }
        }
    }

    /**
     * DBAL does not report a commit, so outside a scope a write that follows a stored message is taken for the next
     * transaction.
     */
    private function forgetEarlier(bool $followsMessage): void
    {
        if (
            !$this->scopes->isOpen() &&
            ($followsMessage || !$this->entityManager->getConnection()->isTransactionActive())
        ) {
            $this->reset();
        }
    }

    private function tryRecord(object $entity, int $state): void
    {
        try {
            $this->record($entity, $state);
        } catch (\Throwable) {
            // The record only describes a row, so it must not fail the flush.
        }
    }

    private function record(object $entity, int $state): void
    {
        $unit = $this->entityManager->getUnitOfWork();
        // Other entity managers call this listener too.
        if (!$unit->isInIdentityMap($entity) && !$unit->isScheduledForDelete($entity)) {
            return;
        }
        $metadata = $this->entityManager->getClassMetadata($entity::class);
        $class = $metadata->rootEntityName;
        if (\count($this->flushed[$class] ?? []) >= self::LIMIT) {
            $this->flushed[$class] = \array_slice($this->flushed[$class], self::LIMIT >> 1, null, true);
            $this->keys[$class] = \array_slice($this->keys[$class] ?? [], -self::LIMIT, null, true);
        }
        $id = implode(' ', array_map([self::class, 'toText'], $unit->getEntityIdentifier($entity)));
        $this->flushed[$class][$id] ??= $state;
        foreach ($unit->getOriginalEntityData($entity) as $field => $value) {
            // hasField() is also true for an embeddable, which is no column.
            if (
                isset($metadata->fieldMappings[$field]) &&
                ($metadata->isUniqueField($field) || 'uuid' === $field) &&
                null !== ($key = self::toText($value))
            ) {
                $this->keys[$class][$key] = $id;
            }
        }
    }

    /**
     * A message may be dispatched before the flush. Computing a change set here would hide the change from that flush.
     */
    private function pendingState(object $entity): int
    {
        $unit = $this->entityManager->getUnitOfWork();
        if ($unit->isScheduledForInsert($entity)) {
            return self::INSERTED;
        }
        $original = $unit->getOriginalEntityData($entity);
        foreach (get_mangled_object_vars($entity) as $name => $value) {
            $field = substr((string) strrchr("\0$name", "\0"), 1);
            $isSameCase = $value instanceof \BackedEnum && $value->value === ($original[$field] ?? null);
            if (\array_key_exists($field, $original) && $original[$field] !== $value && !$isSameCase) {
                return self::CHANGED;
            }
        }

        return self::LOADED;
    }

    public static function toText(mixed $id): ?string
    {
        $id = $id instanceof \BackedEnum ? $id->value : $id;
        try {
            return \is_int($id) || \is_string($id) || $id instanceof \Stringable ? (string) $id : null;
        } catch (\Throwable) {
            // __toString() is the application's code.
            return null;
        }
    }
}
