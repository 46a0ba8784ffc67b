<?php

declare(strict_types=1);

namespace Outboxify\Bundle\Scope;

use Doctrine\DBAL\Exception\DriverException;
use Doctrine\ORM\EntityManagerInterface;
use Outboxify\Bundle\Doctrine\CommitWatch;
use Outboxify\Bundle\Doctrine\HeldTransaction;
use Outboxify\Bundle\Doctrine\InsertId;
use Outboxify\Bundle\Doctrine\LockLimit;
use Outboxify\Bundle\Doctrine\Transactions;
use Outboxify\Bundle\Messenger\CapturingSender;
use Outboxify\Bundle\Messenger\AfterCommitSubscriber;
use Outboxify\Bundle\Messenger\DeduplicationLocks;
use Outboxify\Bundle\Messenger\SendError;
use Outboxify\Bundle\RecoveryMode;
use Outboxify\Bundle\Settings;
use Outboxify\Bundle\Storage\LegacyNotes;
use Outboxify\Bundle\Trace\TracedMessage;
use Outboxify\Bundle\Trace\Tracer;
use Psr\Log\LoggerInterface;
use Symfony\Component\EventDispatcher\EventDispatcherInterface;
use Symfony\Component\Messenger\Envelope;
use Symfony\Component\Messenger\Transport\Sender\SenderInterface;

/** @internal the open scopes: stores the messages that they list, and holds sends back until the commit */
final class Scopes
{
    /** @var list<Scope> innermost first */
    private array $open = [];

    /** @var list<Scope> ended inside a caller's transaction, with sends that wait for its end */
    private array $waiting = [];

    /** @var \WeakMap<object, true> */
    private \WeakMap $stored;

    private \Closure $findExisting;
    private bool $sendsAtShutdown = false;

    public Tracer $tracer;

    /** @var list<Scope> the scopes of one write around the open ones, innermost first */
    public array $quiet = [];

    /** What those have not committed yet. */
    public ?HeldTransaction $held = null;

    public function __construct(
        private LegacySends $legacySends,
        private DeduplicationLocks $locks,
        private ?LoggerInterface $logger = null,
        ?Tracer $tracer = null,
        ?EventDispatcherInterface $events = null,
        private ?EntityManagerInterface $entityManager = null,
        private ?LegacyNotes $legacyNotes = null,
    ) {
        $this->tracer = $tracer ?? new Tracer();
        $this->stored = new \WeakMap();
        (new AfterCommitSubscriber($this, $legacySends))->listenToConsole($events);
    }

    public function isOpen(): bool
    {
        return [] !== $this->open;
    }

    /** Returns the innermost scope that lists the message, or the class. */
    public function findListing(object|string $message): ?Scope
    {
        foreach ([...$this->open, ...$this->quiet] as $scope) {
            if ($scope->lists($message)) {
                return $scope;
            }
        }

        return null;
    }

    public function run(Scope $scope, callable $work, bool $ownsEntities = false, bool $readCommitted = false): mixed
    {
        $this->sendCommitted();
        $run = fn(): mixed => $this->runInTransaction($scope, $work, $ownsEntities, $readCommitted);
        // A scope of one write further out must not delay this one's commit.
        $result = null === $this->held ? $run() : $this->held->run(false, $run);
        if ($this->isOpen()) {
            $this->handOver($scope, $this->open[0]);
        } elseif ($scope->transactions->level() > 0) {
            $this->waitForCaller($scope);
        } else {
            $this->send($scope->sends, $scope->rows, true);
        }

        return $result;
    }

    /** Runs a scope of one write as a part of the open one, without a savepoint. */
    public function runJoined(Scope $scope, callable $work): mixed
    {
        try {
            return $this->runInside($scope, $work);
        } finally {
            $this->handOver($scope, $this->open[0]);
        }
    }

    /** Like run(), but an error of $work is thrown after the commit of what it has done. */
    public function runAndKeep(Scope $scope, callable $work, bool $readCommitted): mixed
    {
        $failure = null;
        try {
            $result = $this->run(
                $scope,
                static function () use ($work, &$failure) {
                    try {
                        return $work();
                    } catch (\Throwable $failure) {
                        return null;
                    }
                },
                false,
                $readCommitted,
            );
        } catch (\Throwable $error) {
            if (null === $failure) {
                throw $error;
            }
            $this->logger?->error('Could not commit or send the work of a failed outbox scope: {error}', [
                'error' => SendError::describe($error),
            ]);
        }

        return null === $failure ? $result : throw $failure;
    }

    /** Runs $work in a transaction that $commit ends, also after an error, and then sends what it has dispatched. */
    public function runBeforeCommit(Scope $scope, \Closure $work, \Closure $commit): void
    {
        $scope->commitFlush = function () use ($scope, $commit): void {
            $scope->commitFlush = null;
            $commit();
            $this->send($scope->sends, [], true);
        };
        try {
            $this->runInside($scope, $work);
        } finally {
            $scope->commitFlush?->__invoke();
        }
    }

    /** Runs the work of a scope that is off. A flush that waits for it commits first, as it does without the outbox. */
    public function runWithoutScope(callable $work): mixed
    {
        $outer = $this->open[0] ?? null;
        if (null !== $outer?->commitFlush && 1 === $outer->transactions->level()) {
            $this->open = [];
            ($outer->commitFlush)();
        }

        return $work();
    }

    /** Hides the outbox's own statements from the trace, and from a scope of one write that is still open. */
    public function runAside(\Closure $work): mixed
    {
        return $this->tracer->untraced(
            fn(): mixed => match (true) {
                null !== $this->held => $this->held->aside($work),
                null !== $this->entityManager => InsertId::keepDuring($this->entityManager->getConnection(), $work),
                default => $work(),
            },
        );
    }

    /** @param string[] $ids rows whose send has failed with only a log line */
    public function noteHiddenError(array $ids): void
    {
        try {
            $this->runAside(fn() => $this->legacyNotes?->noteHiddenError($ids));
        } catch (\Throwable) {
            // Recovery still sends them within its age limit.
        }
    }

    public function afterCommit(callable $call): void
    {
        if ($this->ownsTransaction()) {
            $run = static fn() => $call();
            $this->open[0]->sends[] = DeferredSend::create([$run], [null], $run, false);
        } else {
            $call();
        }
    }

    public function commitSoFar(): void
    {
        if (!$this->ownsTransaction()) {
            return;
        }
        $scope = $this->open[0];
        if (null !== $scope->storeError) {
            throw $scope->storeError;
        }
        // What a port dispatches while it sends is not part of the work.
        $this->open = [];
        $isCommitted = false;
        try {
            $scope->transactions->commitSoFar(function () use ($scope, &$isCommitted): void {
                $isCommitted = true;
                [$sends, $rows, $scope->sends, $scope->rows] = [$scope->sends, $scope->rows, [], []];
                $this->send($sends, $rows, true);
                $this->legacySends->flushIfDue();
            });
        } catch (\Throwable $error) {
            $scope->storeError = $isCommitted ? null : $error;

            throw $error;
        } finally {
            $this->open = [$scope];
        }
    }

    /** @param SenderInterface[] $senders */
    public function joinsDeferred(array $senders): bool
    {
        $scopes = [...$this->open, ...$this->quiet];

        return \in_array(true, array_column($scopes, 'joinsDeferred'), true) &&
            [] !== $senders &&
            $senders ===
                array_filter(
                    $senders,
                    fn(object $sender): bool => $sender instanceof CapturingSender &&
                        $scopes[0]->transactions->cover($sender->transport),
                );
    }

    /** @param \Closure(string[]): string[] $findExisting returns those of the given ids that have a row */
    public function noteStored(object $stamp, \Closure $findExisting): void
    {
        $this->findExisting = $findExisting;
        $this->stored[$stamp] = true;
        if ($this->isOpen() && $this->open[0]->transactions->level() === $this->open[0]->level) {
            $this->open[0]->rows[$stamp->getEventId()] = true;
        }
    }

    /**
     * Takes an envelope in place of one of its transports.
     *
     * @param string[] $transports all that get the envelope, so that one row serves them
     */
    public function captureSend(
        Envelope $envelope,
        SenderInterface $sender,
        string $transport,
        array $transports,
    ): Envelope {
        $listing = $this->findListing($envelope->getMessage());
        $traced = $this->tracer->addMessage($envelope->getMessage(), $transport);
        try {
            if (null !== $listing && null === $this->rowOf($envelope)) {
                $envelope = $this->store(static fn(): Envelope => ($listing->store)($envelope, $transports));
            }
        } finally {
            if (DeduplicationLocks::areTakenBy($envelope)) {
                $this->open[0]->sends[] = DeferredSend::onRollback(
                    $envelope->getMessage(),
                    $this->rowOf($envelope),
                    fn() => $this->locks->release($envelope),
                );
            }
        }
        if (null === $listing && $this->open[0]->transactions->cover($sender)) {
            return $this->tracer->sendInTransaction($traced, $envelope, $sender);
        }
        $this->tracer->linkRow($traced, $envelope);
        if (null === $listing || $listing->alsoSends) {
            $stamps = array_merge(...array_values($envelope->all()));
            $send = fn(array $messages) => $this->tracer->send(
                [$traced],
                fn() => $this->legacySends->send(new Envelope($messages[0], $stamps), $sender, $transport),
            );
            [$messages, $rowIds] = [[$envelope->getMessage()], [$this->rowOf($envelope)]];
            $this->defer($messages, $rowIds, $this->allowRecovery($transport, $messages, $rowIds, $send));
        }

        return $envelope;
    }

    /**
     * @param object[]                         $messages
     * @param \Closure(object, bool): Envelope $store    is told whether the message is also sent
     * @param \Closure(object[]): mixed        $send
     * @param array<TracedMessage|null>        $traced   with the keys of $messages
     */
    public function capturePortCall(
        string $port,
        array $messages,
        \Closure $store,
        \Closure $send,
        array $traced = [],
    ): void {
        if (!$this->isOpen()) {
            throw new \LogicException('Outbox::publishThrough() must be called inside dualPublish() or storeOnly().');
        }
        [$toSend, $rowIds, $stamps] = [[], [], []];
        foreach ($messages as $key => $message) {
            $alsoSends = ($this->findListing($message) ?? $this->open[0])->alsoSends;
            $envelope = $this->store(static fn(): Envelope => $store($message, $alsoSends));
            $this->tracer->linkRow($traced[$key] ?? null, $envelope);
            if ($alsoSends) {
                $toSend[] = $message;
                $rowIds[] = $this->rowOf($envelope);
                $stamps[] = $envelope->last(Settings::stampClass());
            } else {
                unset($traced[$key]);
            }
        }
        $call = fn(array $messages) => $this->legacySends->callPort(
            $stamps,
            fn() => $this->tracer->send($traced, static fn() => $send($messages)),
        );
        $this->defer($toSend, $rowIds, $this->allowRecovery($port, $toSend, $rowIds, $call));
    }

    public function sendWithOpenScope(OneWritePublish $publish): void
    {
        $this->open[0]->sends[] = $publish->defer($publish->send, $this->open[0]->logsSendErrors);
    }

    public function hasRow(string $id): bool
    {
        return [] !== ($this->findExisting)([$id]);
    }

    /**
     * @param list<DeferredSend> $sends     are left to sendCommitted()
     * @param list<DeferredSend> $fallbacks are left to sendUncommitted()
     */
    public function sendAfterCommit(Transactions $transactions, array $sends, array $fallbacks): void
    {
        $scope = Scope::withoutMessages($transactions);
        [$scope->sends, $scope->fallbacks] = [$sends, $fallbacks];
        $this->wait($scope);
    }

    /** Sends what waits for a transaction that nobody is going to end, unless its work was rolled back. */
    public function sendUncommitted(): void
    {
        while (!$this->isOpen() && null !== ($scope = array_shift($this->waiting))) {
            // A savepoint has kept the rows, but the work that they belong to has failed.
            if ($scope->transactions->hasFailedFlush()) {
                foreach ($scope->sends as $send) {
                    $send->undo();
                }

                continue;
            }
            $this->send([...$scope->sends, ...$scope->transactions->level() > 0 ? $scope->fallbacks : []], [], false);
        }
    }

    /**
     * Sends what waited for a caller's transaction, if that has ended. Errors are logged: the scope has long returned.
     */
    public function sendCommitted(): void
    {
        // A scope of one write calls this when it has committed.
        if ([] !== $this->quiet) {
            return;
        }
        $this->legacySends->inBatch(function (): void {
            while ([] !== $this->waiting && 0 === $this->waiting[0]->transactions->level()) {
                $this->send(array_shift($this->waiting)->sends, [], false);
            }
        });
        $this->legacySends->flushIfDue();
    }

    /** Lets the commit of a caller's transaction send what waits for it, unless an open scope sees that commit. */
    public function watchCommit(): void
    {
        $connection = $this->entityManager?->getConnection();
        if ([] !== $this->waiting && null === $this->held && true === $connection?->isTransactionActive()) {
            $self = \WeakReference::create($this);
            CommitWatch::add($connection, static fn() => $self->get()?->sendCommitted());
        }
    }

    /** A retry may begin its transaction before the rollback of the first try was noticed. */
    public function releaseRolledBackLocks(): void
    {
        $sends = array_merge(...array_column([...$this->open, ...$this->waiting], 'sends'));
        $holders = array_values(array_filter($sends, static fn(DeferredSend $send): bool => $send->needsUndo()));
        // The rows of an open scope's own level exist as long as it does.
        $rolledBack = $this->findRolledBack($holders, array_merge(...array_column($this->open, 'rows')));
        foreach ($holders as $holder) {
            $holder->undo($rolledBack);
        }
    }

    private function ownsTransaction(): bool
    {
        return 1 === \count($this->open) && $this->open[0]->transactions->canCommitSoFar();
    }

    private function runInTransaction(Scope $scope, callable $work, bool $ownsEntities, bool $readCommitted): mixed
    {
        try {
            return $scope->transactions->run(fn() => $this->runInside($scope, $work), $ownsEntities, $readCommitted);
        } catch (\Throwable $error) {
            foreach ($scope->sends as $send) {
                $send->undo();
            }

            throw $error;
        }
    }

    private function runInside(Scope $scope, callable $work): mixed
    {
        $scope->level = $scope->transactions->level();
        array_unshift($this->open, $scope);
        try {
            $result = $work();
        } finally {
            array_shift($this->open);
        }

        return null === $scope->storeError ? $result : throw $scope->storeError;
    }

    /** @param \Closure(): Envelope $store */
    private function store(\Closure $store): Envelope
    {
        try {
            return $store();
        } catch (\Throwable $error) {
            // Code that swallows errors of the bus must not commit its data without the message.
            foreach ($this->open as $scope) {
                $scope->storeError ??= $error;
            }

            throw $error;
        }
    }

    private function rowOf(Envelope $envelope): ?string
    {
        $stamp = $envelope->last(Settings::stampClass());

        return null !== $stamp && isset($this->stored[$stamp]) ? $stamp->getEventId() : null;
    }

    /** A scope of one write inside an inbox, or inside one transaction, still leaves an outage to recovery. */
    private function allowRecovery(string $destination, array $messages, array $rowIds, \Closure $send): \Closure
    {
        $listing = [] === $messages ? null : $this->findListing($messages[0]);
        if (true !== $listing?->quiet?->hasOneOutcome()) {
            return $send;
        }
        $publish = OneWritePublish::create($listing, $messages, static fn() => null, $send);
        [$publish->rowIds, $publish->destinations] = [array_filter($rowIds), [$destination]];
        $publish->allowRecovery();

        return $publish->send;
    }

    private function defer(array $messages, array $rowIds, \Closure $send): void
    {
        $this->open[0]->sends[] = DeferredSend::create($messages, $rowIds, $send, $this->open[0]->logsSendErrors);
    }

    private function handOver(Scope $inner, Scope $outer): void
    {
        array_push($outer->sends, ...$inner->sends);
        if ($inner->level === $outer->level) {
            $outer->rows += $inner->rows;
        }
    }

    /** DBAL does not report a commit, so a row of the scope has to tell later whether the caller committed. */
    private function waitForCaller(Scope $scope): void
    {
        $witness = array_key_first($scope->rows);
        [$now, $later] = [[], []];
        foreach ($scope->sends as $send) {
            $send->rowIds = array_map(static fn(?string $id): ?string => $id ?? $witness, $send->rowIds);
            if (\in_array(null, $send->rowIds, true)) {
                $now[] = $send;
            } else {
                $later[] = $send;
            }
        }
        // Without a row nothing can tell. These go out inside the caller's transaction, as they would without a scope.
        $this->send($now, [], true);
        $scope->sends = $later;
        if ([] !== $later) {
            $this->wait($scope);
        }
    }

    private function wait(Scope $scope): void
    {
        $this->waiting[] = $scope;
        $this->watchCommit();
        if ($this->sendsAtShutdown) {
            return;
        }
        // After exit(), and in a script that only boots the kernel, no event marks the end.
        $this->sendsAtShutdown = true;
        $self = \WeakReference::create($this);
        register_shutdown_function(static function () use ($self): void {
            $hasCrashed = \E_ERROR === (error_get_last()['type'] ?? null);
            if (!$hasCrashed) {
                $self->get()?->sendUncommitted();
            }
        });
    }

    /**
     * @param list<DeferredSend>  $sends
     * @param array<string, true> $committed rows that are known to exist
     */
    private function send(array $sends, array $committed, bool $mayThrow): void
    {
        if ([] !== $sends && null !== $this->held) {
            // The commit of a flush with #[BeforeCommit] listeners may be held, and what a port writes must not be.
            [$held, $quiet, $this->held, $this->quiet] = [$this->held, $this->quiet, null, []];
            try {
                $held->run(false, fn() => $this->send($sends, $committed, $mayThrow));
            } finally {
                [$this->held, $this->quiet] = [$held, $quiet];
            }

            return;
        }
        $this->legacySends->inBatch(fn() => $this->sendEach($sends, $committed, $mayThrow));
    }

    /**
     * @param list<DeferredSend>  $sends
     * @param array<string, true> $committed
     */
    private function sendEach(array $sends, array $committed, bool $mayThrow): void
    {
        $thrown = null;
        $rolledBack = null;
        foreach ($sends as $send) {
            // A call without a row may be the application's own, and outlast the grace period of the earlier ones.
            if ([] === array_filter($send->rowIds) && RecoveryMode::recovers()) {
                $this->legacySends->flush();
            }
            try {
                $send->send($rolledBack ??= $this->findRolledBack($sends, $committed));
            } catch (\Throwable $error) {
                if ($mayThrow && !$send->logsErrors && null === $thrown) {
                    $thrown = $error;
                } else {
                    $this->logger?->error('Could not send {class} after the commit: {error}', [
                        'class' => $send->describe(),
                        'error' => SendError::describe($error),
                    ]);
                    $this->noteHiddenError(array_filter($send->rowIds));
                }
            }
        }
        if (null !== $thrown) {
            throw $thrown;
        }
    }

    /**
     * @param list<DeferredSend>  $sends
     * @param array<string, true> $committed
     *
     * @return string[]
     */
    public function findRolledBack(array $sends, array $committed): array
    {
        $ids = array_merge(...array_map(static fn(DeferredSend $send): array => $send->rowIds, $sends));
        $unsure = array_diff(array_unique(array_filter($ids)), array_keys($committed));
        try {
            return [] === $unsure ? [] : array_diff($unsure, ($this->findExisting)($unsure));
        } catch (DriverException $error) {
            if (!LockLimit::isTimeout($error)) {
                throw $error;
            }
            $this->logger?->warning('The outbox is locked, so recovery will send {ids} if they are committed.', [
                'ids' => implode(', ', $unsure),
            ]);

            return $unsure;
        }
    }
}
