<?php

declare(strict_types=1);

namespace App\Outbox\Runtime\Scope;

use App\Outbox\Runtime\Doctrine\Transactions;
use App\Outbox\Runtime\RecoveryMode;
use App\Outbox\Runtime\Relay\Publisher;
use App\Outbox\Runtime\Routing\Whitelist;
use App\Outbox\Runtime\Storage\Backlog;
use Psr\Log\LoggerInterface;
use Symfony\Component\HttpKernel\KernelInterface;

/** @internal makes a direct send, but leaves it to recovery during an outage and behind the backlog of one */
final class RecoverableSends
{
    public function __construct(
        private Backlog $backlog,
        private Whitelist $whitelist,
        private Transactions $transactions,
        private Scopes $scopes,
        private ?KernelInterface $kernel = null,
        private ?LoggerInterface $logger = null,
    ) {}

    /**
     * Throws the errors that recovery cannot make up for.
     *
     * @param object[] $messages
     */
    public function send(QuietPublish $publish, array $messages): void
    {
        $isRecoverable = $this->isRecoverable($publish);
        if ($isRecoverable && $this->joinsBacklog($publish)) {
            return;
        }
        try {
            ($publish->directSend)($messages);
        } catch (\Throwable $error) {
            if (!$isRecoverable || !Publisher::isOutage($error)) {
                throw $error;
            }
            [$destination] = $publish->destinations;
            $this->logger?->error('Cannot send {class} to "{target}", so recovery will send it: {error}', [
                'class' => get_debug_type($messages[0]),
                'target' => $destination,
                'error' => $error->getMessage(),
                'exception' => $error,
            ]);
            $this->tryWithBacklog(fn() => $this->backlog->add($publish->rowIds, $destination));
        }
    }

    private function isRecoverable(QuietPublish $publish): bool
    {
        // A project of an earlier release has that class only with recovery or a relay.
        if (!class_exists(Publisher::class) || RecoveryMode::isOff($this->kernel?->getEnvironment())) {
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

    private function joinsBacklog(QuietPublish $publish): bool
    {
        return true ===
            $this->tryWithBacklog(function () use ($publish): bool {
                foreach ($publish->destinations as $destination) {
                    if ($this->backlog->holdsBack($destination)) {
                        $this->backlog->add($publish->rowIds, $destination);

                        return true;
                    }
                }

                return false;
            });
    }

    /** A failure only costs the order. The mode 'relay' has no backlog, since it sends every row in its own order. */
    private function tryWithBacklog(\Closure $work): mixed
    {
        try {
            return RecoveryMode::recovers() ? $this->scopes->runAside($work) : null;
        } catch (\Throwable $error) {
            $this->logger?->warning("Cannot use the outbox's backlog, so messages may overtake it: {error}", [
                'error' => $error->getMessage(),
                'exception' => $error,
            ]);

            return null;
        }
    }
}
