<?php

declare(strict_types=1);

namespace Outboxify\Bundle\Scope;

use Doctrine\DBAL\Exception\DriverException;
use Doctrine\ORM\EntityManagerInterface;
use Outboxify\Bundle\Doctrine\HeldTransaction;
use Outboxify\Bundle\Doctrine\HoldingConnection;
use Outboxify\Bundle\Doctrine\LockLimit;
use Outboxify\Bundle\Doctrine\Sql;
use Outboxify\Bundle\Doctrine\Transactions;
use Outboxify\Bundle\Messenger\SendError;
use Outboxify\Bundle\Payload\MemoryLimit;
use Psr\Log\LoggerInterface;

/** @internal runs scopes of one write: a publish is stored, the held write commits, and then the message is sent */
final class OneWriteScopes
{
    /** Whether a dispatch is running that began outside a transaction, so that its end follows each commit. */
    public bool $isInDispatch = false;

    /** @var list<array{OneWritePublish, \Closure}> stored, and to be sent after the next commit */
    private array $due = [];

    /** @var array<int, OneWritePublish> those that Messenger sends when the current message has been handled */
    private array $postponed = [];

    public function __construct(
        private Scopes $scopes,
        private Transactions $transactions,
        private LegacySends $legacySends,
        private UnflushedMessages $unflushed,
        private EntityManagerInterface $entityManager,
        private Sql $sql,
        private OutsideFlush $outsideFlush,
        private LockLimit $lockLimit,
        private MemoryLimit $memoryLimit,
        private ?LoggerInterface $logger = null,
    ) {}

    /** Returns the innermost scope of one write, unless a scope with its own transaction takes the messages. */
    public function current(): ?Scope
    {
        return $this->scopes->isOpen() ? null : $this->scopes->quiet[0] ?? null;
    }

    public function run(Scope $scope, callable $work): mixed
    {
        if ($this->scopes->isOpen()) {
            return $this->scopes->runJoined($scope, $work);
        }
        if (null !== $this->scopes->held) {
            return $this->runHolding($scope, $work, $this->scopes->held);
        }
        $this->scopes->sendCommitted();
        // A hook also runs in requests that write nothing.
        [$held, $end] = HoldingConnection::open($this->entityManager, $this->sql, 'last' !== $scope->quiet->flush);
        try {
            return $this->runHolding($scope, $work, $this->scopes->held = $held);
        } finally {
            $this->scopes->held = null;
            if (null !== $held->loss) {
                // It takes the lost changes for saved.
                $this->entityManager->close();
            }
            $end();
            $this->scopes->watchCommit();
        }
    }

    public function publish(OneWritePublish $publish): void
    {
        if ($publish->scope->quiet->recover && !$publish->scope->quiet->withdraw) {
            $publish->allowRecovery();
        }
        $flushing = array_filter($this->scopes->quiet, [$publish, 'waitsForFlushIn']);
        $waitsForFlush = [] !== $flushing && 0 === end($flushing)->level;
        if (!$waitsForFlush && 0 === $publish->scope->level && $publish->hasAny($publish->scope->quiet->beforeFlush)) {
            $publish->sendWithoutRow();
        }
        if (!$waitsForFlush && MemoryLimit::isNear()) {
            $this->commitAndSend();
            if (!$this->memoryLimit->hasRoomFor(reset($publish->messages) ?: $publish)) {
                $publish->sendWithoutRow();
            }
        }
        $isIdle = 0 === $this->transactions->level();
        $followsWrite = $this->scopes->held?->lastWrite->number > end($this->scopes->quiet)->writesBefore;
        $mayPrecedeWrite = $waitsForFlush || ($isIdle && !($followsWrite && $publish->scope->quiet->isProtected));
        if (null !== $publish->postpone && $mayPrecedeWrite) {
            $this->postponeUnstored($publish, $waitsForFlush ? end($flushing) : null);

            return;
        }
        $isHookBeforeFlush = 'next' === $publish->scope->quiet->flush;
        $hasNoWrite = $isIdle && !$followsWrite && !$waitsForFlush;
        $precedesOutsideFlush = $isHookBeforeFlush || ($hasNoWrite && $this->isWriteStillToCome($publish->scope));
        if ($precedesOutsideFlush && 0 === $publish->scope->level && null === $publish->postpone) {
            $later = $publish->defer(fn(array $messages) => $this->publishWithOutsideFlush($publish, $messages));
            $this->outsideFlush->waitForNextFlush(static fn() => $later->send([]), $publish->undo);

            return;
        }
        if ($waitsForFlush && null === $publish->postpone) {
            // In a loop, the batch before this one is complete.
            $this->commitAndSend();
            // The message announces the flush that follows.
            $this->scopes->held?->lastWrite->forgetCommit();
            $this->waitForFlush($publish, end($flushing));

            return;
        }
        $this->store($publish);
        if ($this->hasFailedFlush($publish->scope)) {
            $publish->send = $publish->directSend;
        }
        $isTogether = $publish->scope->quiet->together;
        if (null !== $publish->postpone) {
            $this->postpone($publish);
        } elseif (null === $publish->send || $this->waitsForCommit($publish)) {
            if ($isHookBeforeFlush) {
                $this->withdrawIfNextFlushFails($publish);
            }
            $this->sendAfterCommit($publish);
        } else {
            $later = $isTogether ? $publish->defer($publish->send) : null;
            $send = static fn() => null === $later ? ($publish->send)($publish->messages) : $later->send([]);
            $this->due[] = [$publish, $send];
        }
        // A message for `doctrine://` has no outbox row, and nothing is sent for it.
        $isDue = null !== $publish->send || [] !== $publish->rowIds;
        if ($isDue && (!$isTogether || $this->transactions->level() > 0)) {
            $this->commitAndSend();
        }
    }

    /**
     * Sends a message whose row Outbox::store() has written.
     *
     * @param bool $isMoved the code has gone on as if the message were sent
     */
    public function sendStored(OneWritePublish $publish, bool $isMoved): void
    {
        $listing = null === $this->current() ? null : $this->scopes->findListing($publish->messages[0]);
        if (null !== $listing) {
            $publish->scope = $listing;
            $this->publish($publish);

            return;
        }
        $publish->allowRecovery();
        if ($this->scopes->isOpen()) {
            $this->scopes->sendWithOpenScope($publish);

            return;
        }
        $publish->scope->level = $this->transactions->level();
        $publish->scope->expectsTransaction = !self::isTest() || $this->isInDispatch;
        $isLate = $isMoved && 0 === $publish->scope->level && $publish->isStored();
        if ($isLate || $this->waitsForCommit($publish)) {
            $this->scopes->sendAfterCommit($this->transactions, [$publish->defer($publish->send, true)], []);
        } else {
            $this->commitAndSend(fn() => $this->sendDue($publish, static fn() => ($publish->send)($publish->messages)));
        }
    }

    /** Commits what is held and sends what waits for that. Then it runs $call, which is not part of the work. */
    public function commitAndSend(?\Closure $call = null, string $reason = 'earlier-message'): mixed
    {
        if (false === $this->scopes->held?->canCommit()) {
            return $call?->__invoke();
        }
        [$open, $this->scopes->quiet] = [$this->scopes->quiet, []];
        [$due, $this->due] = [$this->due, []];
        $send = function () use (&$due, $call): mixed {
            $this->scopes->sendCommitted();
            $this->legacySends->inBatch(function () use (&$due): void {
                for (; [] !== $due; array_shift($due)) {
                    $this->sendDue(...$due[0]);
                }
            });

            return $call?->__invoke();
        };
        try {
            return null === $this->scopes->held ? $send() : $this->scopes->held->run(false, $send, $reason);
        } catch (\Throwable $error) {
            foreach ($due as [$publish]) {
                $this->legacySends->noteFailed($publish->rowIds);
                if ($publish->scope->quiet->hasOneOutcome()) {
                    $this->withdraw($publish);
                }
            }

            throw $error;
        } finally {
            $this->scopes->quiet = $open;
        }
    }

    /** Messenger drops the postponed messages of a handler that fails. */
    public function withdrawPostponed(): void
    {
        [$dropped, $this->postponed] = [$this->postponed, []];
        foreach ($dropped as $publish) {
            $this->withdraw($publish);
            $publish->undo?->__invoke();
        }
    }

    /** The code gets the error of a send only if the event does not follow. */
    private function sendDue(OneWritePublish $publish, \Closure $send): void
    {
        try {
            $send();
        } catch (\Throwable $error) {
            if (!$publish->scope->quiet->recover || $this->withdraw($publish)) {
                throw $error;
            }
            $this->logger?->error('Could not send a message that stays in the outbox: {error}', [
                'error' => SendError::describe($error),
            ]);
            $this->scopes->noteHiddenError($publish->rowIds);
        }
    }

    private function runHolding(Scope $scope, callable $work, HeldTransaction $held): mixed
    {
        [$result, $error] = [null, null];
        $scope->level = $this->transactions->level();
        $scope->followsFailedFlush = 0 === $scope->level && !$this->entityManager->isOpen();
        $scope->writesBefore = $held->lastWrite->number;
        // A test may run in a transaction that never commits. That one began before any dispatch.
        $mayBeOfTest = self::isTest() && !$this->isInDispatch;
        $scope->expectsTransaction = $scope->quiet->inTransaction ?? !$mayBeOfTest;
        $held->lastWrite->recordsSites = $this->scopes->tracer->isOn();
        $isAfterFlush = 'last' === $scope->quiet->flush && [] === $this->scopes->quiet;
        if ($isAfterFlush) {
            $this->outsideFlush->beginHook($scope, $held);
        }
        array_unshift($this->scopes->quiet, $scope);
        try {
            $result = $held->run($scope->quiet->hold, $work, 'not-held', isWork: true);
        } catch (\Throwable $error) {
        }
        try {
            $this->unflushed->endScope($scope, $error);
        } finally {
            array_shift($this->scopes->quiet);
        }
        if ($isAfterFlush) {
            $this->outsideFlush->endHook();
        }
        if ($isAfterFlush && $this->outsideFlush->isHeldForAnotherHook() && null === $error && [] === $this->due) {
            return $result;
        }
        try {
            // A send that fails now would have kept the work from getting as far as its own error.
            $this->commitAndSend(reason: 'scope-end');
        } finally {
            if ($isAfterFlush) {
                $this->outsideFlush->commitHeldFlush();
            }
        }
        $leavesTransactionOpen = 0 === $scope->level && $this->transactions->level() > 0;
        // After an error, a caller may be about to roll back.
        if ($leavesTransactionOpen && null === $error && [] === $this->scopes->quiet) {
            $this->commitAndSend(fn() => $this->scopes->sendUncommitted());
        }

        return null === $error ? $result : throw $error;
    }

    /**
     * Whether a scope that has neither a write nor a transaction leaves its write to a caller's flush. That is so if it
     * was written for a transaction that turns out not to be open.
     */
    private function isWriteStillToCome(Scope $scope): bool
    {
        $options = $scope->quiet;
        $mayWait = $options->isProtected && false !== $options->inTransaction && !$options->withdraw;
        $isHook = null !== $options->flush;
        $mayReportFailure = $this->scopes->held?->failedWrites > 0;
        if (!$mayWait || $isHook || $mayReportFailure) {
            return false;
        }

        return $this->transactions->hasUnflushedChanges();
    }

    /**
     * With savepoints, a caller can catch a failed flush and still commit the row that was stored before it. No
     * statement can run while the flush fails, so the row is deleted just before its send.
     */
    private function withdrawIfNextFlushFails(OneWritePublish $publish): void
    {
        $flush = (object) ['hasFailed' => false];
        $this->outsideFlush->waitForNextFlush(store: null, drop: static fn() => ($flush->hasFailed = true));
        $check = fn(): bool => $flush->hasFailed && $this->withdraw($publish);
        $this->scopes->sendAfterCommit($this->transactions, [DeferredSend::create([$check], [null], $check, true)], []);
    }

    private function waitForFlush(OneWritePublish $publish, Scope $flushing): void
    {
        $later = $publish->defer(fn(array $messages) => $this->publishWithFlush($publish, $messages));
        $release = static function (bool $lacksWrite = false) use ($publish, &$later): void {
            // At outbox-only the row takes the place of the send, which the code has always made without that write.
            if (null !== $later && $lacksWrite && null !== $publish->send) {
                $publish->sendWithoutRow();
            }
            [$due, $later] = [$later, null];
            $due?->send([]);
        };
        $drop = static function () use ($publish, &$later): void {
            [$dropped, $later] = [$later, null];
            if (null !== $dropped) {
                $publish->undo?->__invoke();
            }
        };
        $this->unflushed->add($flushing, $this->scopes->held, $release, $drop);
        // A flush that is not held commits before it ends, and a kill then would lose the message.
        if (!$this->scopes->quiet[0]->quiet->hold) {
            $this->outsideFlush->waitForNextFlush($release, null);
        }
    }

    /** @param object[] $messages as they were at their dispatch */
    private function publishWithFlush(OneWritePublish $publish, array $messages): void
    {
        $publish->messages = $messages;
        try {
            $this->store($publish);
        } catch (\Throwable $error) {
            // Without the scope, the failed dispatch would have prevented the flush.
            $this->scopes->held?->discard($error);

            throw $error;
        }
        if ($publish->isStored() || null === $publish->send) {
            $this->sendAfterCommit($publish);
        } else {
            $this->due[] = [$publish, static fn() => ($publish->send)($messages)];
        }
    }

    /** @param object[] $messages as they were at their dispatch */
    private function publishWithOutsideFlush(OneWritePublish $publish, array $messages): void
    {
        $publish->messages = $messages;
        $lacksWrite = 0 === $this->transactions->level() && $this->transactions->hasUnflushedChanges();
        if ($lacksWrite && null !== $publish->send) {
            $publish->sendWithoutRow();
        }
        $this->store($publish);
        $this->sendAfterCommit($publish);
    }

    private function store(OneWritePublish $publish): void
    {
        if (null === $publish->store) {
            return;
        }
        $held = $this->scopes->held;
        foreach ($publish->messages as $key => $message) {
            $store = static fn(): ?string => ($publish->store)($message, $key);
            // For `doctrine://` the insert is the send, which waits as it did before.
            $insert = fn(): ?string => null === $publish->directSend
                ? $this->transactions->undoOnError($store)
                : $this->lockLimit->run($store);
            if (null !== $held?->lastWrite->reason && null !== $publish->scope->storeApart) {
                $insert = static fn(): ?string => ($publish->scope->storeApart)($message, $held->lastWrite, $insert);
            }
            $level = $this->transactions->level();
            try {
                $id = null === $held ? $insert() : (null === $held->loss ? $held->join($insert) : throw $held->loss);
                $publish->rowIds += null === $id ? [] : [$key => $id];
            } catch (\Throwable $error) {
                // DBAL has closed the connection, so the work would go on without its transaction.
                if (null !== $held && $this->transactions->level() < $level) {
                    $held->noteLoss($error);
                }
                // The work has caught an error of its transaction, and the message may tell of that.
                $isDoomed =
                    $error instanceof DriverException && HeldTransaction::TRANSACTION_ABORTED === $error->getSQLState();
                if ($isDoomed && $publish->scope->lists($message)) {
                    $publish->send = $publish->directSend;

                    continue;
                }
                if (null === $publish->directSend || null !== $held?->loss) {
                    throw $error;
                }
                // Also at outbox-only: the write stays, and no relay will send its message.
                $publish->send ??= $publish->directSend;
                $this->logger?->error('Could not store {class} in the outbox, so it is only sent: {error}', [
                    'class' => get_debug_type($message),
                    'error' => SendError::describe($error),
                ]);
            }
        }
    }

    /** Only a row can tell later whether the transaction has committed. That of a test may never do so. */
    private function waitsForCommit(OneWritePublish $publish): bool
    {
        $isExpected = 0 === $publish->scope->level || $publish->scope->expectsTransaction;

        return $isExpected &&
            $this->transactions->level() > 0 &&
            $publish->isStored() &&
            !$this->hasFailedFlush($publish->scope);
    }

    /** The work has caught the error, and a message may tell of that. It must not wait for a commit that will fail. */
    private function hasFailedFlush(Scope $scope): bool
    {
        return $this->transactions->hasFailedFlush() && !$scope->followsFailedFlush;
    }

    /** The work has gone on as if the message were sent, so a failure is logged and left to the relay. */
    private function sendAfterCommit(OneWritePublish $publish): void
    {
        if ($publish->scope->quiet->hasOneOutcome()) {
            $publish->allowRecovery();
        }
        $sends = null === $publish->send ? [] : [$publish->defer($publish->send, true)];
        if (null !== $publish->undo && $publish->isStored()) {
            $sends[] = DeferredSend::onRollback(reset($publish->messages), reset($publish->rowIds), $publish->undo);
        }
        $fallbacks = $this->mayNeedDirectSend($publish) ? [$publish->defer($publish->directSend, true)] : [];
        $this->scopes->sendAfterCommit($this->transactions, $sends, $fallbacks);
    }

    /** No relay sees a row whose transaction never ends. A test's transaction is meant to stay open. */
    private function mayNeedDirectSend(OneWritePublish $publish): bool
    {
        $isLeftToRelay = null === $publish->send && null !== $publish->directSend;

        return $isLeftToRelay && $this->transactions->level() > 0 && !self::isTest();
    }

    private static function isTest(): bool
    {
        return 'test' === ScopeSwitch::readVariable('APP_ENV');
    }

    /**
     * A row that committed now could announce a write that never follows. So it is stored with the flush that the
     * message waits for, or else just before its send.
     */
    private function postponeUnstored(OneWritePublish $publish, ?Scope $flushing): void
    {
        $isDone = false;
        $store = function () use ($publish, &$isDone): void {
            if (!$isDone && isset($this->postponed[spl_object_id($publish)])) {
                $isDone = true;
                $this->store($publish);
            }
        };
        $drop = function () use ($publish): void {
            unset($this->postponed[spl_object_id($publish)]);
            $publish->undo?->__invoke();
        };
        $held = $this->scopes->held;
        if (null !== $flushing) {
            $hasWrite = fn(): bool => $held->isHolding() || $this->transactions->level() > 0;
            $this->unflushed->add($flushing, $held, static fn() => $hasWrite() ? $store() : null, $drop);
        } elseif ('next' === $publish->scope->quiet->flush) {
            $this->outsideFlush->waitForNextFlush($store, $drop);
        }
        $this->postpone($publish, $store);
    }

    private function postpone(OneWritePublish $publish, ?\Closure $store = null): void
    {
        $this->postponed[spl_object_id($publish)] = $publish;
        $mayRollBack = null !== $store || $this->transactions->level() > 0;
        ($publish->postpone)(function () use ($publish, $mayRollBack, $store): void {
            if (!isset($this->postponed[spl_object_id($publish)])) {
                return;
            }
            $store?->__invoke();
            unset($this->postponed[spl_object_id($publish)]);
            $waits = $publish->scope->expectsTransaction && $this->waitsForCommit($publish);
            if (null === $publish->send || $waits) {
                $this->sendAfterCommit($publish);

                return;
            }
            $later = $publish->defer($publish->send);
            $send = fn() => $later->send($mayRollBack ? $this->scopes->findRolledBack([$later], []) : []);
            $this->due[] = [$publish, $send];
            $this->commitAndSend();
        });
    }

    /** Returns false if a row stays, or if a relay has sent it. */
    public function withdraw(OneWritePublish $publish): bool
    {
        if ([] === $publish->rowIds) {
            return true;
        }
        $delete = fn() => $this->transactions->undoOnError(fn() => ($publish->scope->delete)($publish->rowIds));
        try {
            $isGone = null === $this->scopes->held ? $delete() : $this->scopes->held->run(false, $delete);
            $publish->rowIds = $isGone ? [] : $publish->rowIds;

            return $isGone;
        } catch (\Throwable $error) {
            $this->logger?->error('Could not delete the outbox rows {ids}, so the relay will send them: {error}', [
                'ids' => implode(', ', $publish->rowIds),
                'error' => SendError::describe($error),
            ]);

            return false;
        }
    }
}
