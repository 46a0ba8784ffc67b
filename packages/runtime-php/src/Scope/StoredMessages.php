<?php

declare(strict_types=1);

namespace Outboxify\Bundle\Scope;

use Outboxify\Bundle\Doctrine\LockLimit;
use Outboxify\Bundle\Doctrine\Sql;
use Outboxify\Bundle\Doctrine\Transactions;
use Outboxify\Bundle\Messenger\BusMiddleware;
use Outboxify\Bundle\Messenger\ClosureMiddleware;
use Outboxify\Bundle\Messenger\OneWriteSenders;
use Outboxify\Bundle\Messenger\SendError;
use Outboxify\Bundle\Messenger\Transports;
use Outboxify\Bundle\Payload\MemoryLimit;
use Outboxify\Bundle\Routing\Whitelist;
use Outboxify\Bundle\Settings;
use Psr\Log\LoggerInterface;
use Symfony\Component\EventDispatcher\EventDispatcherInterface;
use Symfony\Component\Messenger\Envelope;
use Symfony\Component\Messenger\Event\MessageSentToTransportsEvent;
use Symfony\Component\Messenger\Middleware\StackInterface;
use Symfony\Component\Messenger\Middleware\StackMiddleware;
use Symfony\Component\Messenger\Stamp\DispatchAfterCurrentBusStamp;
use Symfony\Component\Messenger\Stamp\ReceivedStamp;
use Symfony\Component\Messenger\Stamp\SentStamp;
use Symfony\Component\Messenger\Transport\Sync\SyncTransport;

/** @internal the explicit form: stores a message ahead of its dispatch, and completes that dispatch when it comes */
final class StoredMessages
{
    /** @var \WeakMap<object, list<StoredMessage>> by message */
    private \WeakMap $awaited;

    /** @var array<int, array{StoredMessage, object}> what Messenger sends when the current message has been handled */
    private array $postponed = [];

    private int $batch = 0;

    public function __construct(
        private Scopes $scopes,
        private OneWriteScopes $oneWriteScopes,
        private OneWriteSenders $oneWriteSenders,
        private LegacySends $legacySends,
        private Transactions $transactions,
        private Transports $transports,
        private Whitelist $whitelist,
        private BusMiddleware $middleware,
        private LockLimit $lockLimit,
        private Sql $sql,
        private MemoryLimit $memoryLimit,
        private ?LoggerInterface $logger = null,
        private ?EventDispatcherInterface $events = null,
    ) {
        $this->awaited = new \WeakMap();
    }

    /** Returns the envelope with the id of its row. With $isOff it only tells the trace of the message. */
    public function store(Envelope $envelope, Scope $scope, bool $isOff): Envelope
    {
        [$message, $stored] = [$envelope->getMessage(), StoredMessage::create($scope, $this->batch)];
        $stored->givenStamps = $envelope->all();
        if (!$this->memoryLimit->hasRoomFor($message)) {
            return $envelope->with($envelope->last(Settings::stampClass()) ?? Settings::createStamp());
        }
        $tracer = $this->scopes->tracer;
        $getsRow = !$isOff && $this->isInTransaction($message);
        $tracer->recordStore($message::class, $isOff, function () use ($envelope, $stored, $getsRow, $tracer): void {
            try {
                $reachesBroker = $this->transports->reachesBroker($envelope);
            } catch (\Throwable) {
                // A transport cannot be built, or connects when it is. The dispatch will throw that, after the commit.
                return;
            }
            if (!$reachesBroker) {
                $tracer->noteDispatch($envelope, false);
            }
            if ($getsRow && $this->transports->isAsynchronous($envelope)) {
                $getsRow = $this->storeUnlessAborted($envelope, $stored);
            }
            if (null === $stored->ranFor) {
                $this->storeAsGiven($envelope->with(...$stored->defaultStamps), $stored, $getsRow);
            }
        });
        $this->await($message, $stored);
        $id = $stored->id ?? ($envelope->last(Settings::stampClass()) ?? Settings::createStamp());

        return $envelope->withoutAll(Settings::stampClass())->with($id);
    }

    /** For a row that no dispatch has to follow. One that does only gets its id, and never withdraws it. */
    public function remember(Envelope $row, Scope $scope): void
    {
        $stored = StoredMessage::create($scope, null);
        $stored->id = $row->last(Settings::stampClass());
        $this->awaited[$row->getMessage()] = [$stored];
    }

    /** Returns what takes the place of the remaining middleware, or null if the message has not been stored. */
    public function resume(Envelope $envelope, StackInterface $stack): ?StackInterface
    {
        $message = $envelope->getMessage();
        if (!isset($this->awaited[$message]) || null !== $envelope->last(ReceivedStamp::class)) {
            return null;
        }
        [$stored] = $all = $this->awaited[$message];
        unset($this->awaited[$message]);
        if (\count($all) > 1) {
            $this->awaited[$message] = \array_slice($all, 1);
        }
        ++$this->batch;
        $hasRun = $stored->ranFor === BusMiddleware::describe($envelope);
        $hasStamp = null !== $envelope->last(DispatchAfterCurrentBusStamp::class);
        // With the stamp on the dispatch alone, the code goes on as if the message were sent here.
        $isMoved = $hasRun && $hasStamp && !$stored->isPostponed;
        if ($isMoved && [] === $stored->senders && null !== $stored->error) {
            $this->withdrawRest($stored);

            throw $stored->error;
        }
        // What its listeners persist belongs to the open transaction, which has ended by the time of the send.
        if ($isMoved && $this->transactions->level() > 0) {
            $this->announceSend($stored->toEnvelope($message), $stored);
        }
        if ($hasStamp && $stored->isPostponed) {
            $this->postponed[spl_object_id($stored)] = [$stored, $message];
        }

        return new StackMiddleware(
            ClosureMiddleware::create(function (Envelope $envelope) use ($stored, $stack, $hasRun, $isMoved): Envelope {
                unset($this->postponed[spl_object_id($stored)]);
                try {
                    return $hasRun
                        ? BusMiddleware::runRest($this->send($stored, $envelope, $isMoved), $stack)
                        : $this->dispatchAsGiven($stored, $envelope, $stack);
                } catch (\Throwable $error) {
                    $this->withdrawRest($stored);

                    throw $error;
                }
            }),
        );
    }

    /** Messenger drops the postponed messages of a handler that fails. */
    public function withdrawPostponed(): void
    {
        [$dropped, $this->postponed] = [$this->postponed, []];
        foreach ($dropped as [$stored, $message]) {
            $this->withdraw($stored, $message);
        }
    }

    /** A handler that is called past its bus lacks the transaction of `doctrine_transaction`. */
    private function isInTransaction(object $message): bool
    {
        if (0 === $this->transactions->level()) {
            $this->logger?->error(
                'No transaction is open, so {class} is only sent. Call store() in the transaction that saves the data.',
                ['class' => get_debug_type($message)],
            );
        }

        return $this->transactions->level() > 0;
    }

    /**
     * On PostgreSQL, a failed statement of a middleware aborts the transaction, even if the middleware catches it. Its
     * run is then undone and left to the dispatch. Returns false if the message is to go without a row.
     */
    private function storeUnlessAborted(Envelope $envelope, StoredMessage $stored): bool
    {
        $store = fn() => $this->storeBehindMiddleware($envelope, $stored);
        if (!$this->sql->isPostgresql() || !$this->middleware->runsApplicationCode($envelope)) {
            $store();

            return true;
        }
        if ($this->transactions->undoIfAborted($store)) {
            $hasPassed = [] !== $stored->senders;
            $stored->forgetRun();

            return $hasPassed;
        }

        return true;
    }

    private function storeBehindMiddleware(Envelope $given, StoredMessage $stored): void
    {
        $lostTransaction = null;
        $capture = function (Envelope $envelope, array $senders) use ($given, $stored, &$lostTransaction): void {
            if ([] !== array_filter($senders, static fn(object $each): bool => $each instanceof SyncTransport)) {
                $stored->ranFor = null;

                return;
            }
            $stored->senders = $senders;
            try {
                $isQueue = 1 === \count($senders) && $this->transactions->cover(reset($senders));
                $kept = $isQueue
                    ? $this->queue($envelope, $stored)
                    : $this->insert($envelope, $stored, array_keys($senders));
                $stored->keep($kept, $given->getMessage());
            } catch (\Throwable $lostTransaction) {
            }
        };
        try {
            $this->middleware->runAhead($given, $stored, $capture);
        } catch (\Throwable $error) {
            $stored->error = $error;
        }
        if (null !== $lostTransaction) {
            throw $lostTransaction;
        }
    }

    private function storeAsGiven(Envelope $envelope, StoredMessage $stored, bool $getsRow): void
    {
        $reachesBroker = $this->transports->reachesBroker($envelope);
        $names = $this->transports->namesFor($envelope);
        // The dispatch cannot be left out, since it does more than send.
        [$isForRelay, $stored->scope->alsoSends] = [!$stored->scope->alsoSends, true];
        if (
            $getsRow &&
            ($reachesBroker || (!$isForRelay && $this->whitelist->allows($envelope->getMessage()::class)))
        ) {
            $this->insert($envelope, $stored, $names, $reachesBroker);
        } elseif ($reachesBroker) {
            $this->trace($envelope, $stored, $names);
        }
    }

    private function insert(Envelope $envelope, StoredMessage $stored, array $names, bool $isTraced = true): Envelope
    {
        $row = $this->tryToStore(
            $envelope,
            static fn() => ($stored->scope->store)($envelope, array_map('strval', $names), true),
        );
        $stored->id = $row?->last(Settings::stampClass());
        $this->trace($row ?? $envelope, $stored, $isTraced ? $names : []);

        return $row ?? $envelope;
    }

    /** A `doctrine://` transport on this connection needs no row: its own insert commits with the data. */
    private function queue(Envelope $envelope, StoredMessage $stored): Envelope
    {
        [$tracer, $sender] = [$this->scopes->tracer, reset($stored->senders)];
        $this->trace($envelope, $stored, array_keys($stored->senders));
        $send = static fn() => $tracer->sendInTransaction(reset($stored->traced), $envelope, $sender);
        $queued = $this->tryToStore($envelope, static fn() => Transactions::withoutSetup($sender, $send));
        $stored->isQueued = null !== $queued;

        return $queued ?? $envelope;
    }

    /** A failure costs only the row. It is thrown if the transaction has not survived it, or had failed before. */
    private function tryToStore(Envelope $envelope, \Closure $store): ?Envelope
    {
        [$level, $failure] = [$this->transactions->level(), null];
        try {
            $noteFailure = static function () use ($store, &$failure): Envelope {
                try {
                    return $store();
                } catch (\Throwable $failure) {
                    throw $failure;
                }
            };

            return $this->scopes->tracer->untraced(fn() => $this->lockLimit->run($noteFailure));
        } catch (\Throwable $error) {
            if ($error !== $failure || $this->transactions->level() < $level) {
                throw $failure ?? $error;
            }
            $this->logger?->error('Could not store {class} in the outbox, so it is only sent: {error}', [
                'class' => get_debug_type($envelope->getMessage()),
                'error' => SendError::describe($error),
            ]);

            return null;
        }
    }

    private function trace(Envelope $envelope, StoredMessage $stored, array $names): void
    {
        foreach ($names as $name) {
            $stored->traced[$name] = $this->scopes->tracer->addMessage($envelope->getMessage(), (string) $name);
            $this->scopes->tracer->linkRow($stored->traced[$name], $envelope);
        }
    }

    /** The row may differ from what this dispatch sends. So recovery makes up for a crash, and not for a failure. */
    private function dispatchAsGiven(StoredMessage $stored, Envelope $envelope, StackInterface $stack): Envelope
    {
        if ($stored->isQueued) {
            $this->withdraw($stored, $envelope->getMessage());
        }
        if (null !== $stored->id && $stored->id !== $envelope->last(Settings::stampClass())) {
            $envelope = $envelope->with($stored->id);
        }
        try {
            $dispatch = static fn(): Envelope => $stack->next()->handle($envelope, $stack);
            $result = $this->scopes->tracer->send($stored->traced, $dispatch) ?? $envelope;
        } catch (\Throwable $error) {
            $this->withdraw($stored, $envelope->getMessage());

            throw $error;
        }
        // A middleware has kept it back, as one does that drops duplicates.
        if (null === $result->last(SentStamp::class) && $this->transports->reachesBroker($envelope)) {
            $this->withdraw($stored, $envelope->getMessage());
        }

        return $result;
    }

    /** Makes the direct send, with the outcomes of a scope of one write. Throws what the middleware has thrown. */
    private function send(StoredMessage $stored, Envelope $given, bool $isMoved): Envelope
    {
        $envelope = [] === $stored->senders ? $given : $stored->toEnvelope($given->getMessage());
        $send = function (array $messages) use (&$envelope, &$publish, $stored): void {
            $envelope = new Envelope($messages[0], array_merge(...array_values($envelope->all())));
            foreach ($stored->senders as $name => $sender) {
                $sendOne = fn(): Envelope => $this->legacySends->send($envelope, $sender, (string) $name);
                $envelope = $this->scopes->tracer->send([$stored->traced[$name]], $sendOne) ?? $envelope;
                array_shift($publish->destinations);
            }
        };
        $publish = $this->toPublish($stored, [$envelope->getMessage()], $send);
        $isLeftToRelay = null !== $stored->id && !$stored->scope->alsoSends;
        if ([] !== $stored->senders && !$isLeftToRelay && !$stored->isQueued) {
            $publish->send = $send;
            $this->oneWriteScopes->sendStored($publish, $isMoved);
        }
        $this->announceSend($envelope, $stored);

        return null === $stored->error ? $envelope : throw $stored->error;
    }

    /** From Symfony 7.4, Messenger dispatches this event in each dispatch, also inside a caller's transaction. */
    private function announceSend(Envelope $envelope, StoredMessage $stored): void
    {
        $isHeard = true === $this->events?->hasListeners(MessageSentToTransportsEvent::class);
        if (
            !$isHeard ||
            !class_exists(MessageSentToTransportsEvent::class) ||
            $stored->isAnnounced ||
            [] === $stored->senders
        ) {
            return;
        }
        $stored->isAnnounced = true;
        try {
            $this->oneWriteScopes->commitAndSend(reason: 'outside-call');
            $this->events->dispatch(new MessageSentToTransportsEvent($envelope, $stored->senders));
        } catch (\Throwable $error) {
            $this->withdrawRest($stored);

            throw $error;
        }
    }

    /** The error keeps the code from dispatching the other messages. If it goes on, they are only sent. */
    private function withdrawRest(StoredMessage $failed): void
    {
        foreach ($this->awaited as $message => $all) {
            foreach ($all as $stored) {
                if ($stored->batch === $failed->batch) {
                    $this->withdraw($stored, $message);
                }
            }
        }
    }

    private function withdraw(StoredMessage $stored, object $message): void
    {
        if (null === $stored->batch) {
            return;
        }
        if ($stored->isQueued) {
            $this->oneWriteSenders->takeBack($stored->toEnvelope($message), reset($stored->senders));
            $stored->isQueued = false;
        }
        if ($this->oneWriteScopes->withdraw($this->toPublish($stored, [], static fn() => null))) {
            $stored->id = null;
        }
    }

    /** @param object[] $messages */
    private function toPublish(StoredMessage $stored, array $messages, \Closure $send): OneWritePublish
    {
        $publish = OneWritePublish::create($stored->scope, $messages, null, $send);
        $publish->rowIds = null === $stored->id ? [] : [$stored->id->getEventId()];
        $publish->destinations = array_map('strval', array_keys($stored->senders));

        return $publish;
    }

    /** An instance that is stored again is to be sent twice, or its first transaction was rolled back. */
    private function await(object $message, StoredMessage $stored): void
    {
        $stays = fn(StoredMessage $each): bool => match (true) {
            null !== $each->id => $this->scopes->hasRow($each->id->getEventId()),
            $each->isQueued => null !== OneWriteSenders::findQueued($each->toEnvelope($message), reset($each->senders)),
            // Nothing tells of its transaction. If the stamps are the same, either serves the first dispatch.
            default => $each->givenStamps != $stored->givenStamps,
        };
        $this->awaited[$message] = [...array_values(array_filter($this->awaited[$message] ?? [], $stays)), $stored];
    }
}
