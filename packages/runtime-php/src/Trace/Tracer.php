<?php

declare(strict_types=1);

namespace Outboxify\Bundle\Trace;

use Doctrine\ORM\EntityManagerInterface;
use Outboxify\Bundle\Doctrine\LockLimit;
use Outboxify\Bundle\Doctrine\Sql;
use Outboxify\Bundle\Settings;
use Psr\Log\LoggerInterface;
use Symfony\Component\Messenger\Envelope;
use Symfony\Component\Messenger\Stamp\DispatchAfterCurrentBusStamp;
use Symfony\Component\Messenger\Stamp\ReceivedStamp;
use Symfony\Component\Messenger\Stamp\TransportMessageIdStamp;

/** @internal writes a record of each outbox scope for `outboxify prove`, while `OUTBOX_TRACE` names a folder */
final class Tracer
{
    private const CONTROL = '/^\s*(?:BEGIN|START|COMMIT|ROLLBACK|SAVEPOINT|RELEASE|SET (TRANSACTION|CONSTRAINTS))\b/i';
    private const WRITE = '/^(?:WITH\b.*[()] ?)?(?:INSERT|UPDATE|DELETE|REPLACE(?! ?\()|MERGE|TRUNCATE|CALL)\b/i';

    private ?TraceFolder $folder;

    /** @var list<TraceRecord> */
    private array $open = [];

    /** @var list<TracedMessage> those with a row in the open transaction */
    private array $uncommitted = [];

    /** @var list<array> the statements of the latest flush */
    private array $flushed = [];

    private bool $isFlushing = false;

    /** @var list<TracedMessage>|null */
    private ?array $collected = null;

    /** @var list<TraceRecord> of hooks whose write is the next flush */
    private array $beforeFlush = [];

    /** @var list<TraceRecord> ended without a write, in a caller's transaction, whose writes count as theirs */
    private array $joined = [];

    /** @var array<string, array> the writes of the open transaction, by their text */
    private array $writes = [];

    /** @var \WeakMap<object, true> */
    private \WeakMap $connections;

    /** @var \WeakMap<object, \Closure> */
    private \WeakMap $rowChecks;

    /** @var \WeakMap<object, list<TraceRecord>> for messages that Messenger may send after their scopes have ended */
    private \WeakMap $dispatchedIn;

    public function __construct(private ?EntityManagerInterface $entityManager = null, ?LoggerInterface $logger = null)
    {
        $this->folder = TraceFolder::fromEnvironment($logger);
        [$this->connections, $this->rowChecks, $this->dispatchedIn] = [new \WeakMap(), new \WeakMap(), new \WeakMap()];
    }

    public function isOn(): bool
    {
        return null !== $this->folder;
    }

    public function watchConnection(): void
    {
        $connection = null === $this->folder ? null : $this->entityManager?->getConnection();
        if (null !== $connection && !isset($this->connections[$connection])) {
            $this->connections[$connection] = true;
            StatementLogger::attach(
                $connection,
                fn(string $sql) => str_starts_with($sql, LockLimit::MARK) ? null : $this->beforeStatement($sql),
            );
        }
    }

    /** @param class-string[] $events */
    public function record(array $events, bool $isOff, callable $scope, ?string $flush = null): mixed
    {
        if (null === $this->folder) {
            return $scope();
        }
        $this->watchConnection();
        $this->open[] = $record = TraceRecord::create($events, $isOff);
        // The writes that a listener announces precede its scope.
        $record->statements = 'last' === $flush || CallStack::isInPostFlush() ? $this->flushed : [];
        try {
            return $scope();
        } catch (\Throwable $error) {
            $record->error = Redaction::error($error);

            throw $error;
        } finally {
            array_pop($this->open);
            // A row that had no write to join was inserted without a COMMIT.
            $mayBeStored = fn(TracedMessage $each): bool => $each->fields['isStored'] ||
                (!isset($each->fields['row']) && !$this->isInTransaction());
            $this->readRows(array_filter($record->messages, $mayBeStored));
            if (null === $record->error && $this->isInCallersTransaction()) {
                $this->readUncommitted($record);
            }
            $record->isConnected = true === $this->entityManager?->getConnection()?->isConnected();
            $record->hasEnded = true;
            $this->folder->write($record->toArray());
            if ('next' === $flush && !$this->isInTransaction()) {
                $this->beforeFlush[] = $record;
            } elseif (!$record->hasWritten() && $this->isInCallersTransaction()) {
                $this->joined[] = $record;
            }
        }
    }

    /** A store() has a record of its own, unless it is part of a scope. */
    public function recordStore(string $event, bool $isOff, callable $store): void
    {
        if ([] === $this->open) {
            $this->record([$event], $isOff, $store);

            return;
        }
        $record = end($this->open);
        $record->events = array_values(array_unique([...$record->events, $event]));
        $store();
    }

    public function untraced(callable $work): mixed
    {
        $before = [$this->open, $this->writes, $this->isFlushing];
        [$this->open, $this->writes, $this->isFlushing] = [[], [], false];
        try {
            return $work();
        } finally {
            [$this->open, $this->writes, $this->isFlushing] = $before;
        }
    }

    public function isTracing(object $message): bool
    {
        return [] !== $this->open || isset($this->dispatchedIn[$message]);
    }

    public function beginFlush(): void
    {
        if (null !== $this->folder) {
            $this->watchConnection();
            [$this->flushed, $this->isFlushing] = [[], true];
        }
    }

    public function endFlush(): void
    {
        $this->isFlushing = false;
        while (null !== ($record = array_shift($this->beforeFlush))) {
            array_push($record->statements, ...$this->flushed);
            $this->folder->write($record->toArray());
        }
    }

    /** A listed message that reaches no broker counts as mocked: a test has routed it to `sync://`, or nowhere. */
    public function noteDispatch(Envelope $envelope, bool $reachesBroker): void
    {
        $message = $envelope->getMessage();
        unset($this->dispatchedIn[$message]);
        if ([] === $this->open || null !== $envelope->last(ReceivedStamp::class)) {
            return;
        }
        if (null !== $envelope->last(DispatchAfterCurrentBusStamp::class)) {
            $this->dispatchedIn[$message] = $this->open;
        }
        if (!$reachesBroker && \in_array($message::class, array_merge(...array_column($this->open, 'events')), true)) {
            $traced = $this->addMessage($message, 'sync://');
            $traced->fields['isMocked'] = $traced->fields['isSent'] = true;
        }
    }

    /** Returns null outside a traced scope. */
    public function addMessage(object|array $body, string $destination, ?string $type = null): ?TracedMessage
    {
        $records = \is_object($body) ? $this->dispatchedIn[$body] ?? $this->open : $this->open;

        return [] === $records
            ? null
            : TracedMessage::addTo($records, $type ?? get_debug_type($body), $destination, $body);
    }

    /** @param \Closure(): string $check */
    public function noteRow(object $stamp, \Closure $check): void
    {
        $this->rowChecks[$stamp] = $check;
    }

    /** @return array{mixed, list<TracedMessage>} the result of $store, and the messages that it has stored */
    public function collectStored(\Closure $store): array
    {
        $this->collected = [];
        try {
            return [$store(), $this->collected];
        } finally {
            $this->collected = null;
        }
    }

    /** Ties a message to the outbox row of its envelope, if that has one. */
    public function linkRow(?TracedMessage $message, Envelope $envelope): void
    {
        $stamp = null === $message ? null : $envelope->last(Settings::stampClass());
        if (null !== $stamp && isset($this->rowChecks[$stamp])) {
            $message->checkRow = $this->rowChecks[$stamp];
            $this->noteStored($message);
        }
    }

    /** Sends to a `doctrine://` transport inside the transaction, which stores the message as the outbox would. */
    public function sendInTransaction(?TracedMessage $message, Envelope $envelope, object $transport): Envelope
    {
        $sent = $this->untraced(static fn(): Envelope => $transport->send($envelope));
        if (null !== $message) {
            $id = $sent->last(TransportMessageIdStamp::class)?->getId();
            $message->checkRow = static fn(): string => null === $transport->find($id) ? 'missing' : 'deliverable';
            $this->noteStored($message);
        }

        return $sent;
    }

    /**
     * Calls $send, unless a crash pass drops it.
     *
     * @param array<TracedMessage|null> $messages
     */
    public function send(array $messages, \Closure $send): mixed
    {
        $messages = array_filter($messages);
        if ([] === $messages) {
            return $send();
        }
        $isDropped = $messages === array_filter($messages, [$this, 'isDropped']);
        foreach ($messages as $message) {
            $message->fields['isSent'] = !$isDropped;
        }
        $this->readRows($messages, true);

        return $isDropped ? null : $this->untraced($send);
    }

    private function noteStored(TracedMessage $message): void
    {
        $this->uncommitted[] = $message;
        if (null !== $this->collected) {
            $this->collected[] = $message;
        }
    }

    private function isDropped(TracedMessage $message): bool
    {
        return null !== $message->checkRow && $this->folder->dropsSendsOf(end($message->records)->site);
    }

    private function beforeStatement(string $sql): void
    {
        if (\in_array($sql, ['BEGIN', 'COMMIT', 'ROLLBACK'], true)) {
            foreach ($this->open as $record) {
                $record->noteTransaction('BEGIN' === $sql);
            }
            $this->endTransaction('COMMIT' === $sql);
        }
        $isWatched = [] !== $this->open || $this->isFlushing || $this->isInTransaction();
        if (!$isWatched || 1 === preg_match(self::CONTROL, $sql) || CallStack::isInStorage()) {
            return;
        }
        $text = Redaction::statement($sql, $this->untraced([new Sql($this->entityManager), 'isMysql']));
        [$site] = CallStack::findCaller();
        $statement = ['text' => $text, 'site' => $site, 'isWrite' => 1 === preg_match(self::WRITE, $text)];
        foreach ($this->open as $record) {
            $record->statements[] = $statement;
        }
        if ($this->isFlushing) {
            $this->flushed[] = $statement;
        }
        if ($statement['isWrite']) {
            $this->writes[$text] ??= $statement;
        }
    }

    /** The transaction of an outer scope or a held flush does not count, since it is absent while scopes are off. */
    private function isInCallersTransaction(): bool
    {
        return [] === $this->open && $this->isInTransaction() && !CallStack::isInPostFlush();
    }

    private function isInTransaction(): bool
    {
        return true === $this->entityManager?->getConnection()?->isTransactionActive();
    }

    private function endTransaction(bool $commits): void
    {
        if ($commits) {
            // Nothing may follow a caller's commit, so the rows are read now, and again at a send or a scope's end.
            $this->readRows($this->uncommitted);
            foreach ($this->joined as $record) {
                array_push($record->statements, ...array_values($this->writes));
                $this->folder->write($record->toArray());
            }
        }
        [$this->uncommitted, $this->joined, $this->writes] = [[], [], []];
    }

    /** A test may never commit its transaction, so the rows of a scope in it are read at once. */
    private function readUncommitted(TraceRecord $record): void
    {
        $messages = array_filter(
            $record->messages,
            fn(TracedMessage $each): bool => \in_array($each, $this->uncommitted, true),
        );
        $this->readRows($messages);
        foreach ($messages as $message) {
            [$message->fields['isUncommitted'], $message->fields['isStored']] = [$message->fields['isStored'], false];
        }
    }

    /** On PostgreSQL, a read that fails without a savepoint would abort the application's transaction. */
    private function readRow(\Closure $check): string
    {
        if (!$this->isInTransaction()) {
            return $this->untraced($check);
        }
        $connection = $this->entityManager->getConnection();
        $connection->createSavepoint('outbox_trace');
        try {
            return $this->untraced($check);
        } finally {
            $connection->rollbackSavepoint('outbox_trace');
            $connection->releaseSavepoint('outbox_trace');
        }
    }

    /**
     * Updates the messages from their rows, and writes those of their records again that have ended.
     *
     * @param TracedMessage[] $messages
     * @param bool            $mustExist otherwise a missing row was rolled back
     */
    private function readRows(array $messages, bool $mustExist = false): void
    {
        $changed = [];
        foreach ($messages as $message) {
            try {
                $row = null === $message->checkRow ? null : $this->readRow($message->checkRow);
            } catch (\Throwable) {
                $row = 'unreadable';
            }
            $isStored = $message->fields['isStored'] = !\in_array($row, [null, 'missing', 'unreadable'], true);
            unset($message->fields['row'], $message->fields['isUncommitted']);
            if (($isStored || $mustExist) && $this->isDropped($message)) {
                $message->fields['row'] = $row;
            }
            foreach ($message->records as $record) {
                $changed += $record->hasEnded ? [spl_object_id($record) => $record] : [];
            }
        }
        foreach ($changed as $record) {
            $this->folder->write($record->toArray());
        }
    }
}
