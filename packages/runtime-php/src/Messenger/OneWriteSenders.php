<?php

declare(strict_types=1);

namespace Outboxify\Bundle\Messenger;

use Doctrine\ORM\EntityManagerInterface;
use Outboxify\Bundle\Scope\LegacySends;
use Outboxify\Bundle\Scope\OutsideFlush;
use Outboxify\Bundle\Scope\OneWritePublish;
use Outboxify\Bundle\Scope\OneWriteScopes;
use Outboxify\Bundle\Scope\Scope;
use Outboxify\Bundle\Scope\Scopes;
use Outboxify\Bundle\Settings;
use Psr\Log\LoggerInterface;
use Symfony\Component\EventDispatcher\EventDispatcherInterface;
use Symfony\Component\Mailer\Messenger\SendEmailMessage;
use Symfony\Component\Messenger\Envelope;
use Symfony\Component\Messenger\Event\MessageSentToTransportsEvent;
use Symfony\Component\Messenger\Stamp\TransportMessageIdStamp;
use Symfony\Component\Messenger\Transport\Sender\SenderInterface;

/** @internal stands in for Messenger's transports in a scope of one write */
final class OneWriteSenders
{
    /** @var \WeakMap<object, \Closure> by message, how Messenger postpones its send */
    public \WeakMap $postponed;

    /** How many envelopes have passed their bus's middleware. */
    public int $taken = 0;

    /** Whether the innermost dispatch only sends, and began in a scope of one write without a transaction. */
    private bool $isPlainSend = false;

    public function __construct(
        private OneWriteScopes $oneWriteScopes,
        private Scopes $scopes,
        private LegacySends $legacySends,
        private DeduplicationLocks $locks,
        private OutsideFlush $outsideFlush,
        private EntityManagerInterface $entityManager,
        private ?LoggerInterface $logger = null,
        private ?EventDispatcherInterface $events = null,
    ) {
        $this->postponed = new \WeakMap();
    }

    /** Runs the middleware of a dispatch. */
    public function during(Envelope $envelope, Transports $transports, \Closure $dispatch): Envelope
    {
        $isIdle = !$this->entityManager->getConnection()->isTransactionActive();
        if ($isIdle) {
            $this->outsideFlush->commitHeldFlush();
        }
        // Another environment, or the header `X-Bus-Transport`, may send a mail at once, which is an outside call.
        $isMail = $envelope->getMessage() instanceof SendEmailMessage;
        if ($isMail && $isIdle && $this->isActive() && !$transports->isAsynchronous($envelope)) {
            $this->oneWriteScopes->commitAndSend(reason: 'outside-call');
        }
        $isPlainSend = $isIdle && $this->isActive() && $transports->isAsynchronous($envelope);
        $joins = $isPlainSend && $this->isStored($envelope, $transports->routed($envelope));
        $before = [$this->isPlainSend, $this->oneWriteScopes->isInDispatch];
        [$this->isPlainSend, $this->oneWriteScopes->isInDispatch] = [$isPlainSend, $before[1] || $isIdle];
        try {
            return null === $this->scopes->held ? $dispatch() : $this->scopes->held->dispatch($joins, $dispatch);
        } finally {
            [$this->isPlainSend, $this->oneWriteScopes->isInDispatch] = $before;
        }
    }

    /**
     * Takes an envelope in place of one of its transports. A listed one goes to all of them at the turn of the last.
     *
     * @param array<array-key, SenderInterface> $brokers by name
     */
    public function send(Envelope $envelope, array $brokers, string $transport): Envelope
    {
        ++$this->taken;
        if (null !== $this->scopes->held) {
            $this->scopes->held->lastWrite->isFinal = false;
        }
        $listing = $this->scopes->findListing($envelope->getMessage());
        if (null !== $listing) {
            return $transport === (string) array_key_last($brokers)
                ? $this->outsideBusTransaction(fn(): Envelope => $this->publish($listing, $envelope, $brokers))
                : $envelope;
        }
        [$scope, $sender, $tracer] = [$this->oneWriteScopes->current(), $brokers[$transport], $this->scopes->tracer];
        $traced = $tracer->addMessage($envelope->getMessage(), $transport);
        if (!$scope->transactions->cover($sender)) {
            $tracer->linkRow($traced, $envelope);
            $send = fn(): Envelope => $this->legacySends->send($envelope, $sender, $transport);
            $commitAndSend = fn() => $this->oneWriteScopes->commitAndSend(
                static fn() => $tracer->send([$traced], $send),
            );

            return $this->outsideBusTransaction($commitAndSend) ?? $envelope;
        }
        $insert = static function (object $message) use (&$envelope, $tracer, $traced, $sender): void {
            $envelope = $tracer->sendInTransaction($traced, self::withMessage($envelope, $message), $sender);
        };
        $publish = OneWritePublish::create($scope, [$envelope->getMessage()], $insert, null);
        // In a caller's transaction, the rollback takes the message back.
        if (0 === $scope->level && isset($this->postponed[$envelope->getMessage()])) {
            $publish->postpone = $this->postponed[$envelope->getMessage()];
            $publish->undo = function () use (&$envelope, $sender): void {
                $this->takeBack($envelope, $sender);
            };
        }
        $this->handOver($publish);

        return $envelope;
    }

    public function isActive(): bool
    {
        return null !== $this->oneWriteScopes->current();
    }

    /** Deletes a message from `doctrine://`. A failure must not hide the error of the handler. */
    public function takeBack(Envelope $envelope, object $transport): void
    {
        try {
            $queued = self::findQueued($envelope, $transport);
            if (null !== $queued) {
                $transport->reject($queued);
            }
        } catch (\Throwable $error) {
            $this->logger?->error('Could not delete the queued message {id} of a failed handler: {error}', [
                'id' => $envelope->last(TransportMessageIdStamp::class)?->getId(),
                'error' => SendError::describe($error),
            ]);
        }
    }

    /** Returns a message as its `doctrine://` transport has it, or null if it is gone. */
    public static function findQueued(Envelope $envelope, object $transport): ?Envelope
    {
        $id = $envelope->last(TransportMessageIdStamp::class)?->getId();
        $queued = null === $id ? null : $transport->find($id);

        return null !== $queued && $queued->getMessage()::class === $envelope->getMessage()::class ? $queued : null;
    }

    /** From Symfony 7.4, Messenger then tells its listeners that the message was sent, and they may act on that. */
    private function handOver(OneWritePublish $publish): void
    {
        $this->oneWriteScopes->publish($publish);
        if (true === $this->events?->hasListeners(MessageSentToTransportsEvent::class)) {
            $this->oneWriteScopes->commitAndSend(reason: 'outside-call');
        }
    }

    /** @param SenderInterface[] $senders */
    private function isStored(Envelope $envelope, array $senders): bool
    {
        $transactions = $this->oneWriteScopes->current()->transactions;
        $isOwnTable = static fn(object $sender): bool => $sender instanceof CapturingSender &&
            $transactions->cover($sender->transport);

        return null !== $this->scopes->findListing($envelope->getMessage()) ||
            $senders === array_filter($senders, $isOwnTable);
    }

    /**
     * A middleware such as `doctrine_transaction` begins a transaction for a send too. While that is empty, it can end
     * before the send and begin again after it. The message is then sent in its place, whatever the middleware's flush
     * does afterwards.
     */
    private function outsideBusTransaction(\Closure $send): ?Envelope
    {
        $connection = $this->entityManager->getConnection();
        $isOfBus = $this->isPlainSend && 1 === $connection->getTransactionNestingLevel();
        if (!$isOfBus || true !== $this->scopes->held?->hasEmptyTransaction()) {
            return $send();
        }
        $connection->rollBack();
        try {
            return $send();
        } finally {
            $connection->beginTransaction();
        }
    }

    /** @param array<array-key, SenderInterface> $brokers */
    private function publish(Scope $scope, Envelope $envelope, array $brokers): Envelope
    {
        [$message, $tracer] = [$envelope->getMessage(), $this->scopes->tracer];
        $names = array_map('strval', array_keys($brokers));
        $traced = array_map(static fn(string $name) => $tracer->addMessage($message, $name), $names);
        $store = static function (object $message) use (&$envelope, $scope, $names, $tracer, $traced): string {
            $envelope = ($scope->store)(self::withMessage($envelope, $message), $names, true);
            foreach ($traced as $each) {
                $tracer->linkRow($each, $envelope);
            }

            return $envelope->last(Settings::stampClass())->getEventId();
        };
        $send = function (array $messages) use (&$envelope, &$publish, $brokers, $names, $tracer, $traced): void {
            $envelope = self::withMessage($envelope, $messages[0]);
            foreach ($names as $index => $name) {
                $sendOne = fn(): Envelope => $this->legacySends->send($envelope, $brokers[$name], $name);
                $envelope = $tracer->send([$traced[$index]], $sendOne) ?? $envelope;
                array_shift($publish->destinations);
            }
        };
        $publish = OneWritePublish::create($scope, [$message], $store, $send);
        $publish->destinations = $names;
        $publish->postpone = $this->postponed[$message] ?? null;
        if (DeduplicationLocks::areTakenBy($envelope)) {
            $publish->undo = fn() => $this->locks->release($envelope);
        }
        $this->handOver($publish);

        return $envelope;
    }

    private static function withMessage(Envelope $envelope, object $message): Envelope
    {
        return new Envelope($message, array_merge(...array_values($envelope->all())));
    }
}
