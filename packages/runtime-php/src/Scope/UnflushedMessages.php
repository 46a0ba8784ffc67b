<?php

declare(strict_types=1);

namespace App\Outbox\Runtime\Scope;

use App\Outbox\Runtime\Doctrine\HeldTransaction;
use Doctrine\DBAL\Exception as DatabaseException;
use Doctrine\ORM\EntityManagerInterface;
use Doctrine\ORM\Events;

/** @internal the messages of quiet scopes that were dispatched before the flush of their data */
final class UnflushedMessages
{
    /** @var list<array{scope: ?Scope, hasWritten: \Closure, release: \Closure, undo: ?\Closure, hadWritten?: bool}> */
    private array $waiting = [];

    /** The unit of work that has the changes of the messages whose scopes have failed. */
    private ?\WeakReference $unit = null;

    public function __construct(private EntityManagerInterface $entityManager) {}

    /** Calls $release after the next flush, or else $undo if the message is dropped. */
    public function add(Scope $scope, HeldTransaction $held, \Closure $release, ?\Closure $undo): void
    {
        $this->entityManager->getEventManager()->addEventListener([Events::postFlush, Events::onClear], $this);
        $writes = $held->totalWrites;
        $hasWritten = static fn(): bool => $held->totalWrites > $writes;
        $this->waiting[] = ['scope' => $scope, 'hasWritten' => $hasWritten, 'release' => $release, 'undo' => $undo];
    }

    /**
     * Releases the messages of a scope that no flush has followed, unless the write has failed. After another error
     * they go on waiting, since a caller may still flush.
     */
    public function endScope(Scope $scope, ?\Throwable $error): void
    {
        $isOpen = $this->entityManager->isOpen();
        foreach ($this->takeOf($scope) as $each) {
            // A failed flush clears and closes the entity manager. What is written after that is about the failure.
            if ($isOpen ? null === $error || $each['hasWritten']() : $each['hadWritten'] ?? true) {
                $each['release']();
            } elseif ($isOpen && !($error instanceof DatabaseException)) {
                $this->dropIfReset();
                $this->unit = \WeakReference::create($this->entityManager->getUnitOfWork());
                $this->waiting[] = ['scope' => null] + $each;
            } else {
                $each['undo']?->__invoke();
            }
        }
    }

    public function postFlush(): void
    {
        $this->dropIfReset();
        [$flushed, $this->waiting] = [$this->waiting, []];
        foreach ($flushed as $each) {
            $each['release']();
        }
    }

    public function onClear(): void
    {
        $this->dropThoseOfFailedScopes();
        foreach ($this->waiting as $index => $each) {
            $this->waiting[$index]['hadWritten'] = $each['hasWritten']();
        }
    }

    /** resetManager() drops the changes without an event. */
    private function dropIfReset(): void
    {
        if ($this->unit?->get() !== $this->entityManager->getUnitOfWork()) {
            $this->dropThoseOfFailedScopes();
        }
    }

    private function dropThoseOfFailedScopes(): void
    {
        foreach ($this->takeOf(null) as $each) {
            $each['undo']?->__invoke();
        }
    }

    private function takeOf(?Scope $scope): array
    {
        $taken = array_filter($this->waiting, static fn(array $each): bool => $each['scope'] === $scope);
        $this->waiting = array_values(array_diff_key($this->waiting, $taken));

        return $taken;
    }
}
