<?php

declare(strict_types=1);

namespace Outboxify\Bundle;

use Outboxify\Bundle\Doctrine\LockLimit;
use Outboxify\Bundle\Doctrine\Transactions;
use Outboxify\Bundle\Messenger\IdStamps;
use Outboxify\Bundle\Messenger\Redispatches;
use Outboxify\Bundle\Messenger\Servers;
use Outboxify\Bundle\Messenger\Transports;
use Outboxify\Bundle\Routing\Whitelist;
use Outboxify\Bundle\Scope\LegacySends;
use Outboxify\Bundle\Scope\ProtectionCheck;
use Outboxify\Bundle\Scope\OneWritePublish;
use Outboxify\Bundle\Scope\OneWriteScope;
use Outboxify\Bundle\Scope\OneWriteScopes;
use Outboxify\Bundle\Scope\RecoverableSends;
use Outboxify\Bundle\Scope\Scope;
use Outboxify\Bundle\Scope\Scopes;
use Outboxify\Bundle\Scope\ScopeSwitch;
use Outboxify\Bundle\Scope\StoredMessages;
use Outboxify\Bundle\Storage\Destination;
use Outboxify\Bundle\Storage\LegacyNotes;
use Outboxify\Bundle\Storage\OutboxMessageFactory;
use Outboxify\Bundle\Storage\OutboxRepository;
use Outboxify\Bundle\Storage\WrittenEntities;
use Outboxify\Bundle\Trace\RowCheck;
use Outboxify\Bundle\Trace\TracedMessage;
use Symfony\Component\Messenger\Envelope;
use Symfony\Component\Messenger\Stamp\BusNameStamp;
use Symfony\Component\Messenger\Stamp\StampInterface;

/** Stores messages in the transaction that saves the data. Recovery or the relay sends them. */
class Outbox implements OutboxInterface
{
    /** Whether `OUTBOX_SCOPES` has turned the innermost scope off. */
    private bool $isOff = false;

    public function __construct(
        private OutboxRepository $repository,
        private OutboxMessageFactory $factory,
        private Transactions $transactions,
        private Transports $transports,
        private Whitelist $whitelist,
        private Scopes $scopes,
        private ?LegacySends $legacySends = null,
        private ?LegacyNotes $legacyNotes = null,
        private ?WrittenEntities $written = null,
        private ?ScopeSwitch $switch = null,
        private ?RowCheck $rowCheck = null,
        private ?OneWriteScopes $oneWriteScopes = null,
        private ?RecoverableSends $recoverableSends = null,
        private ?Servers $servers = null,
        private ?ProtectionCheck $protectionCheck = null,
        private ?Redispatches $redispatches = null,
        private ?StoredMessages $storedMessages = null,
        private ?LockLimit $lockLimit = null,
    ) {
        // In a caller's transaction, a handler may write before its scope begins.
        $scopes->tracer->watchConnection();
    }

    /** @param StampInterface[] $stamps */
    public function store(object $message, array $stamps = [], ?string $bus = null, bool $alsoSends = false): Envelope
    {
        $envelope = self::toEnvelope($message, $stamps, $bus);
        if ($alsoSends && null !== $this->storedMessages) {
            return $this->storeAhead($envelope, true);
        }
        if (0 === $this->transactions->level() && !$this->isOff) {
            throw new \LogicException(
                sprintf(
                    'Cannot store "%s" in the outbox: no transaction is open. ' .
                        'Call store() in the transaction that saves the data.',
                    $envelope->getMessage()::class,
                ),
            );
        }

        $row = $this->insert($envelope, Destination::transports($this->transports->namesFor($envelope)), $alsoSends);
        $this->storedMessages?->remember($row, Scope::withoutMessages($this->transactions));

        return $row;
    }

    /**
     * Like store() with $alsoSends, but only the relay sends the message. The dispatch that follows sends it only if it
     * could not be stored, or if `OUTBOX_SCOPES` is off.
     *
     * @param StampInterface[] $stamps
     */
    public function storeForRelay(object $message, array $stamps = [], ?string $bus = null): Envelope
    {
        return $this->storeAhead(self::toEnvelope($message, $stamps, $bus), false);
    }

    /**
     * Returns a scope that rolls nothing back, and sends each message where it is dispatched. During an outage it
     * leaves the message to recovery. After any other failure of the send, it deletes the row and throws.
     *
     * @param string              $protection    'all-writes', 'last-write' or 'gap'. The first two are checked
     * @param bool                $together      stores all messages with the write, and sends them when the scope ends
     * @param class-string[]|bool $afterFlush    the messages, or all, that precede their flush and wait for it
     * @param bool|null           $inTransaction whether messages wait for a caller's transaction. By default they do,
     *                                           but with APP_ENV=test only for one that began during a dispatch
     * @param bool                $withdraw      throws during an outage too, as a catch may undo the work
     * @param bool                $hold          false commits each write at once, for work that others observe
     * @param string|null         $flush         in a hook: 'next' if the write is a flush after the scope, and 'last'
     *                                           if it is the one that #[BeforeCommit] holds
     * @param class-string[]      $beforeFlush   the messages that may precede their flush and are sent there. Outside a
     *                                           caller's transaction they get no row, and a failed send throws
     */
    public function scope(
        string $protection = 'all-writes',
        bool $together = false,
        array|bool $afterFlush = false,
        ?bool $inTransaction = null,
        bool $withdraw = false,
        bool $hold = true,
        ?string $flush = null,
        array $beforeFlush = [],
    ): OneWriteScope {
        if (!\in_array($flush, [null, 'next', 'last'], true)) {
            throw new \InvalidArgumentException("The scope's option 'flush' is '$flush'. Use 'next' or 'last'.");
        }
        $scope = $this->quiet($together, [], false, $withdraw, $hold, $protection, !$withdraw);
        [$scope->afterFlush, $scope->beforeFlush, $scope->flush] = [$afterFlush, $beforeFlush, $flush];
        // A message that waits cannot give the code its error.
        $scope->inTransaction = $inTransaction ?? ($withdraw ? false : null);

        return $scope;
    }

    /**
     * The earlier form of scope(). Without $recover or $withdraw, a failed send both throws and is recovered.
     *
     * @param class-string[] $afterFlush
     */
    public function quiet(
        bool $together = false,
        array $afterFlush = [],
        bool $inTransaction = false,
        bool $withdraw = false,
        bool $hold = true,
        string $protection = 'all-writes',
        bool $recover = false,
    ): OneWriteScope {
        $run = function (OneWriteScope $quiet, array $messageClasses, bool $alsoSends, callable $work): mixed {
            $scope = $this->createScope($messageClasses, $alsoSends, false);
            $this->makeOneWrite($scope, $quiet);
            $scope->joinsDeferred = [] === $messageClasses;
            $scope->storeApart =
                null === $this->protectionCheck ? null : \Closure::fromCallable([$this->protectionCheck, 'storeApart']);

            return $this->run($scope, $work, false, false);
        };

        $isProtected = 'gap' !== $protection;

        return OneWriteScope::create(
            $run,
            $together,
            $afterFlush,
            $inTransaction,
            $withdraw,
            $hold,
            $recover,
            $isProtected,
        );
    }

    public function dualPublish(
        array $messageClasses,
        callable $work,
        bool $logSendErrors = false,
        bool $readCommitted = false,
        bool $keep = false,
    ): mixed {
        return $this->run($this->createScope($messageClasses, true, $logSendErrors), $work, $readCommitted, $keep);
    }

    public function storeOnly(
        array $messageClasses,
        callable $work,
        bool $logSendErrors = false,
        bool $readCommitted = false,
        bool $keep = false,
    ): mixed {
        return $this->run($this->createScope($messageClasses, false, $logSendErrors), $work, $readCommitted, $keep);
    }

    public function publishThrough(string $port, string $method, array $messages): void
    {
        $service = $this->whitelist->port($port, $method);
        $tracer = $this->scopes->tracer;
        $traced = array_map(static fn(object $message) => $tracer->addMessage($message, "$port::$method"), $messages);
        if ($this->isOff) {
            $this->commitOneWriteScope();
            $tracer->send($traced, static fn() => $service->$method(...array_values($messages)));

            return;
        }
        $this->capturePortCall(
            $port,
            $messages,
            fn(object $message, bool $alsoSends, bool $isQuiet = false): Envelope => $this->insert(
                new Envelope($message),
                Destination::port($port, $method),
                $alsoSends,
                $isQuiet,
            ),
            static fn(array $messages) => $service->$method(...$messages),
            $traced,
        );
    }

    public function publishWith(string $route, object $client, string $method, mixed ...$arguments): void
    {
        $traced = [$this->scopes->tracer->addMessage($arguments, $route, Settings::clientCallClass())];
        if (null === $this->scopes->findListing(Settings::clientCallClass())) {
            $this->commitOneWriteScope();
            $this->scopes->tracer->send(
                $traced,
                static fn() => Settings::clientCallClass()::invoke($client, $method, $arguments),
            );

            return;
        }
        $stamp = Settings::createStamp();
        $this->capturePortCall(
            $route,
            [Settings::clientCallClass()::create($client, $arguments, $stamp->getEventId())],
            fn(object $call, bool $alsoSends, bool $isQuiet = false): Envelope => $this->insert(
                new Envelope($call, [$stamp]),
                Destination::port($route, 'send'),
                $alsoSends,
                $isQuiet,
            ),
            static fn(array $calls) => Settings::clientCallClass()::invoke($client, $method, $calls[0]->arguments()),
            $traced,
        );
    }

    public function transactional(
        callable $work,
        bool $logSendErrors = false,
        bool $readCommitted = false,
        bool $keep = false,
    ): mixed {
        $scope = $this->createScope([], false, $logSendErrors);
        $scope->joinsDeferred = true;

        return $this->run($scope, $work, $readCommitted, $keep);
    }

    public function commitSoFar(): void
    {
        $this->commitOneWriteScope();
        if (!$this->isOff) {
            $this->scopes->commitSoFar();
        }
    }

    /**
     * Runs $call after the open scope has committed, in order with its sends, and not at all after a rollback. Inside
     * another transaction, scope or inbox it runs at once.
     */
    public function afterCommit(callable $call): void
    {
        $run = fn() => $this->scopes->tracer->untraced($call);
        $this->commitOneWriteScope();
        if ($this->isOff) {
            $run();
        } else {
            $this->scopes->afterCommit($run);
        }
    }

    /** @param StampInterface[] $stamps */
    private static function toEnvelope(object $message, array $stamps, ?string $bus): Envelope
    {
        $envelope = Envelope::wrap($message, $stamps);

        return null === $bus || null !== $envelope->last(BusNameStamp::class)
            ? $envelope
            : $envelope->with(new BusNameStamp($bus));
    }

    private function storeAhead(Envelope $envelope, bool $alsoSends): Envelope
    {
        $message = $envelope->getMessage();
        $classes = [$message::class, ...array_values(class_parents($message) + class_implements($message))];
        $scope = $this->toScope([], $alsoSends, false);
        $this->makeOneWrite($scope, $this->scope());

        return $this->storedMessages->store($envelope, $scope, true === $this->switch?->isOff($classes));
    }

    /** Gives a scope what the one outcome of a failed send needs. */
    private function makeOneWrite(Scope $scope, OneWriteScope $quiet): void
    {
        $scope->quiet = $quiet;
        $scope->delete = fn(array $ids): bool => $this->withdraw($ids);
        $scope->sendOrLeave =
            null === $this->recoverableSends
                ? null
                : fn(OneWritePublish $publish, array $messages) => $this->recoverableSends->send($publish, $messages);
    }

    private function commitOneWriteScope(): void
    {
        if (null !== $this->oneWriteScopes?->current()) {
            $this->oneWriteScopes->commitAndSend(reason: 'outside-call');
        }
    }

    /**
     * @param object[]                  $messages
     * @param array<TracedMessage|null> $traced   with the keys of $messages
     */
    private function capturePortCall(
        string $port,
        array $messages,
        \Closure $store,
        \Closure $send,
        array $traced,
    ): void {
        $current = $this->oneWriteScopes?->current();
        if (null === $current) {
            $this->scopes->capturePortCall($port, $messages, $store, $send, $traced);

            return;
        }
        [$messages, $traced, $tracer, $stamps] = [
            array_values($messages),
            array_values($traced),
            $this->scopes->tracer,
            [],
        ];
        $scope = ([] === $messages ? null : $this->scopes->findListing($messages[0])) ?? $current;
        $storeOne = static function (object $message, int $key) use (
            $store,
            $scope,
            $tracer,
            $traced,
            &$stamps,
        ): string {
            $tracer->linkRow($traced[$key], $envelope = $store($message, $scope->alsoSends, true));
            $stamps[$key] = $envelope->last(Settings::stampClass());

            return $stamps[$key]->getEventId();
        };
        $sendAll = function (array $messages) use ($send, $tracer, $traced, &$stamps): void {
            $call = static fn() => $tracer->send($traced, static fn() => $send($messages));
            null === $this->legacySends ? $call() : $this->legacySends->callPort($stamps, $call);
        };
        $publish = OneWritePublish::create($scope, $messages, $storeOne, $sendAll);
        $publish->destinations = [$port];
        $this->oneWriteScopes->publish($publish);
    }

    /** @param string[] $ids */
    private function withdraw(array $ids): bool
    {
        $this->legacyNotes?->withdraw($ids);

        return [] === $this->repository->findExisting($ids);
    }

    private function run(Scope $scope, callable $work, bool $readCommitted, bool $keep): mixed
    {
        [$wasOff, $this->isOff] = [$this->isOff, $this->switch?->isOff($scope->messageClasses) ?? false];
        try {
            return $this->scopes->tracer->record(
                $scope->messageClasses,
                $this->isOff,
                fn(): mixed => match (true) {
                    $this->isOff => $this->scopes->runWithoutScope($work),
                    null !== $scope->quiet => $this->oneWriteScopes->run($scope, $work),
                    $keep => $this->scopes->runAndKeep($scope, $work, $readCommitted),
                    default => $this->scopes->run($scope, $work, false, $readCommitted),
                },
                $scope->quiet?->flush,
            );
        } finally {
            $this->isOff = $wasOff;
        }
    }

    /** @param class-string[] $messageClasses */
    private function createScope(array $messageClasses, bool $alsoSends, bool $logSendErrors): Scope
    {
        $this->written?->beginScope();

        return $this->toScope($messageClasses, $alsoSends, $logSendErrors);
    }

    /** @param class-string[] $messageClasses */
    private function toScope(array $messageClasses, bool $alsoSends, bool $logSendErrors): Scope
    {
        return Scope::create(
            $messageClasses,
            $alsoSends,
            $logSendErrors,
            $this->transactions,
            fn(Envelope $envelope, array $transports, bool $isQuiet = false): Envelope => $this->insert(
                $envelope,
                Destination::transports($transports),
                $alsoSends,
                $isQuiet,
            ),
        );
    }

    /** @param bool $isQuiet a failure does not fail the transaction */
    private function insert(
        Envelope $envelope,
        Destination $destination,
        bool $alsoSends,
        bool $isQuiet = false,
    ): Envelope {
        $notes = $this->legacyNotes;
        $destination->server = $this->servers?->describe($destination->transports);
        $note = $alsoSends && null !== $notes ? self::firstNote($envelope, $destination) : null;
        $insert = fn(): object => $this->insertWithFreeId($envelope, $destination, $note, $isQuiet && $alsoSends);
        $stamp = $isQuiet ? $insert() : $this->transactions->storeMessage($insert);
        $this->legacySends?->watch(
            $stamp,
            $destination->transports,
            fn(array $ids, bool $wasSent) => $this->scopes->runAside(static fn() => $notes?->write($ids, $wasSent)),
            fn(array $ids): array => $this->scopes->runAside(static fn() => $notes?->renew($ids) ?? []),
        );
        $this->scopes->noteStored($stamp, fn(array $ids): array => $this->findExisting($ids));
        if (null !== $this->rowCheck && $this->scopes->tracer->isOn()) {
            $check = $this->rowCheck->prepare($stamp->getEventId(), $envelope->getMessage(), $destination);
            $this->scopes->tracer->noteRow($stamp, $check);
        }

        return IdStamps::forTransport(IdStamps::without($envelope)->with($stamp));
    }

    private static function firstNote(Envelope $envelope, Destination $destination): ?string
    {
        return match (true) {
            [] !== $destination->transports => LegacyNotes::NOT_CONFIRMED,
            !RecoveryMode::recovers() => null,
            null !== $destination->port => LegacyNotes::NOT_CONFIRMED,
            RecoveryMode::repeats($envelope->getMessage()::class) => null,
            // Messenger handles a message without a transport in this process, where no send is seen.
            default => LegacyNotes::CANNOT_BE_CONFIRMED,
        };
    }

    /** A migration that has waited for the table gets it at the commit. */
    private function findExisting(array $ids): array
    {
        $find = fn(): array => $this->repository->findExisting($ids);

        return null !== $this->lockLimit && $this->transactions->isIdle()
            ? $this->lockLimit->within(LockLimit::SECONDS, $find)
            : $find();
    }

    private function insertWithFreeId(
        Envelope $envelope,
        Destination $destination,
        ?string $legacyNote,
        bool $mayBeSkipped,
    ): object {
        $id = EventId::parse(IdStamps::find($envelope)) ?? EventId::of($envelope->getMessage());
        $store = function (object $stamp) use ($envelope, $destination, $legacyNote, $mayBeSkipped): bool {
            $row = $this->factory->create($stamp->getEventId(), $envelope, $destination, $mayBeSkipped);
            $row->legacyNote = $legacyNote;
            $row->mustBeMarkable = $mayBeSkipped && RecoveryMode::recovers();

            return $this->repository->store($row);
        };
        // An id that is taken belongs to an earlier dispatch. This one is another message, and must not be dropped.
        if (!$store($stamp = Settings::createStamp($id)) && !$store($stamp = Settings::createStamp())) {
            throw new \RuntimeException(
                sprintf(
                    'The outbox table refuses "%s". Has it a unique key besides its id, or a trigger?',
                    $envelope->getMessage()::class,
                ),
            );
        }
        $this->redispatches?->note($envelope->with($stamp));

        return $stamp;
    }
}
