<?php

declare(strict_types=1);

namespace Outboxify\Bundle\Scope;

use Doctrine\ORM\EntityManagerInterface;
use Doctrine\ORM\Events;
use Outboxify\Bundle\Doctrine\HeldTransaction;
use Outboxify\Bundle\Doctrine\Transactions;

/** @internal the messages of scopes of one write that were dispatched before the flush of their data */
final class UnflushedMessages
{
    /**
     * @var list<array{
     *     scope: Scope, hasWritten: \Closure, hasFailed: \Closure, release: \Closure,
     *     isEmptyFlush: \Closure, undo: ?\Closure, hadWritten?: bool
     * }>
     */
    private array $waiting = [];

    public function __construct(private EntityManagerInterface $entityManager, private Transactions $transactions) {}

    /** Calls $release after the next flush, or with true if no write follows. Calls $undo for a dropped message. */
    public function add(Scope $scope, HeldTransaction $held, \Closure $release, ?\Closure $undo): void
    {
        $this->entityManager->getEventManager()->addEventListener([Events::postFlush, Events::onClear], $this);
        [$writes, $failures] = [$held->totalWrites, $held->failedWrites];
        $this->waiting[] = [
            'scope' => $scope,
            'hasWritten' => static fn(): bool => $held->totalWrites > $writes,
            'hasFailed' => static fn(): bool => $held->failedWrites > $failures,
            'isEmptyFlush' => static fn(): bool => $held->hasEmptyTransaction(),
            'release' => $release,
            'undo' => $undo,
        ];
    }

    /** Releases the messages that no flush has followed, also after an error, unless their write has failed. */
    public function endScope(Scope $scope, ?\Throwable $error): void
    {
        $isOpen = $this->entityManager->isOpen();
        $own = array_filter($this->waiting, static fn(array $each): bool => $each['scope'] === $scope);
        $this->waiting = array_values(array_diff_key($this->waiting, $own));
        foreach ($own as $each) {
            // A failed flush clears and closes the entity manager. What is written after that is about the failure.
            $isDropped = $isOpen
                ? null !== $error && $each['hasFailed']() && !$each['hasWritten']()
                : !($each['hadWritten'] ?? true);
            if ($isDropped) {
                $each['undo']?->__invoke();

                continue;
            }
            $each['release'](!$each['hasWritten']() && (null !== $error || $this->transactions->hasUnflushedChanges()));
        }
    }

    public function postFlush(): void
    {
        // `doctrine_transaction` flushes after each dispatch, also if the message's data is yet to be persisted.
        if ([] === $this->waiting || $this->waiting[0]['isEmptyFlush']()) {
            return;
        }
        [$flushed, $this->waiting] = [$this->waiting, []];
        foreach ($flushed as $each) {
            $each['release'](false);
        }
    }

    public function onClear(): void
    {
        foreach ($this->waiting as $index => $each) {
            $this->waiting[$index]['hadWritten'] = $each['hasWritten']();
        }
    }
}
