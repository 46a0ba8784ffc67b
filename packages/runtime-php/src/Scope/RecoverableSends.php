<?php

declare(strict_types=1);

namespace Outboxify\Bundle\Scope;

use Outboxify\Bundle\Doctrine\Transactions;
use Outboxify\Bundle\Messenger\SendError;
use Outboxify\Bundle\RecoveryMode;
use Outboxify\Bundle\Relay\Publisher;
use Outboxify\Bundle\Routing\Whitelist;
use Psr\Log\LoggerInterface;
use Symfony\Component\HttpKernel\KernelInterface;

/** @internal makes a direct send, but leaves it to recovery during an outage and behind the backlog of one */
final class RecoverableSends
{
    public function __construct(
        private BacklogGate $gate,
        private Whitelist $whitelist,
        private Transactions $transactions,
        private Scopes $scopes,
        private ?KernelInterface $kernel = null,
        private ?LoggerInterface $logger = null,
        ?LegacySends $legacySends = null,
    ) {
        if (null !== $legacySends) {
            $legacySends->onOutage = fn(array $ids, string $transport, \Throwable $error) => $this->tryWithBacklog(
                fn() => $this->gate->joinAfterFailure($ids, $transport, $error),
            );
        }
    }

    /**
     * Throws the errors that recovery cannot make up for.
     *
     * @param object[] $messages
     */
    public function send(OneWritePublish $publish, array $messages): void
    {
        $isRecoverable = $this->isRecoverable($publish);
        if ($isRecoverable && $this->joinsBacklog($publish)) {
            return;
        }
        try {
            ($publish->directSend)($messages);
        } catch (\Throwable $error) {
            if (!$isRecoverable || !Publisher::isOutage($error) || SendError::isRejection($error)) {
                throw $error;
            }
            $this->leaveToRecovery($publish, $error);
        }
    }

    private function leaveToRecovery(OneWritePublish $publish, \Throwable $error): void
    {
        [$destination] = $publish->destinations;
        $hasJoined = $this->tryWithBacklog(function () use ($publish, $destination, $error): bool {
            $this->gate->joinAfterFailure($publish->rowIds, $destination, $error);

            return true;
        });
        if (true !== $hasJoined) {
            $this->logger?->error('Cannot send {class} to "{target}", so recovery will send it: {error}', [
                'class' => get_debug_type(reset($publish->messages)),
                'target' => $destination,
                'error' => SendError::describe($error),
            ]);
            $this->scopes->noteHiddenError($publish->rowIds);
        }
    }

    private function isRecoverable(OneWritePublish $publish): bool
    {
        if (RecoveryMode::isOff($this->kernel?->getEnvironment())) {
            return false;
        }
        if ([] === $publish->rowIds || !$publish->isStored()) {
            return false;
        }
        foreach ($publish->messages as $message) {
            if (!$this->whitelist->allows($message::class)) {
                return false;
            }
        }

        // A transaction that is still open may never commit the rows.
        return $this->transactions->isIdle();
    }

    /** The backlog of a later transport must not hold a message back from the first. */
    private function joinsBacklog(OneWritePublish $publish): bool
    {
        [$first] = $publish->destinations + [null];

        return null !== $first &&
            true === $this->tryWithBacklog(fn(): bool => $this->gate->joinIfHeld($publish->rowIds, $first));
    }

    /** A failure only costs the order. A relay that repeats every message has no backlog: it keeps its own order. */
    private function tryWithBacklog(\Closure $work): mixed
    {
        try {
            return RecoveryMode::recovers() ? $this->scopes->runAside($work) : null;
        } catch (\Throwable $error) {
            $this->logger?->warning("Cannot use the outbox's backlog, so messages may overtake it: {error}", [
                'error' => SendError::describe($error),
            ]);

            return null;
        }
    }
}
