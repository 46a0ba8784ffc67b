<?php

declare(strict_types=1);

namespace Outboxify\Bundle\Scope;

use Outboxify\Bundle\Doctrine\LockLimit;
use Outboxify\Bundle\Relay\RecoverySubscriber;
use Outboxify\Bundle\Storage\Backlog;
use Outboxify\Bundle\Storage\BacklogWatch;
use Outboxify\Bundle\Storage\HostMemory;

/** @internal decides whether a handler's message joins a backlog */
final class BacklogGate
{
    /** For so long a host relies on having found no hold, unless one of its own sends fails. */
    private const CLEAR_IN_SECONDS = 5;

    private const SHORT_BACKLOG = 100;
    private const WAIT_STEPS = 10;
    private const WAIT_STEP_IN_MICROSECONDS = 50_000;

    private int $waitedAt = 0;

    public function __construct(
        private Backlog $backlog,
        private BacklogWatch $watch,
        private HostMemory $memory,
        private LockLimit $lockLimit,
        private ?RecoverySubscriber $recovery = null,
    ) {}

    /**
     * Puts the rows behind a backlog that holds, and returns whether there is one.
     *
     * @param string[] $ids
     */
    public function joinIfHeld(array $ids, string $destination): bool
    {
        [$clearAt] = $this->memory->read("clear $destination") + [0];
        if (abs(time() - $clearAt) < self::CLEAR_IN_SECONDS) {
            return false;
        }
        $hold = $this->awaitEnd($destination);
        if (!$hold['isFresh']) {
            $this->memory->write("clear $destination", [time()]);
            if ($hold['count'] > 0) {
                $this->recovery?->standIn();
            }

            return false;
        }
        $this->backlog->add($ids, $destination, $hold['renewedAt']);

        return true;
    }

    /**
     * Begins or extends a backlog with rows whose own send has failed.
     *
     * @param string[] $ids
     */
    public function joinAfterFailure(array $ids, string $destination, \Throwable $error): void
    {
        $this->recovery?->standDown();
        ['renewedAt' => $renewedAt] = $this->readHold($destination);
        $this->backlog->add($ids, $destination, $renewedAt);
        $this->memory->write("clear $destination", []);
        $this->watch->noteFailedSend($destination, $error, null === $renewedAt);
    }

    /**
     * Waits up to half a second for a short backlog that is being sent. It would never end if each new message joined.
     *
     * @return array{isFresh: bool, renewedAt: ?string, count: int}
     */
    private function awaitEnd(string $destination): array
    {
        $hold = $this->readHold($destination);
        // A worker may be waiting for itself, and a command may have thousands of messages.
        $hasWaited = time() < $this->waitedAt + self::CLEAR_IN_SECONDS;
        if (!$hold['isFresh'] || $hold['count'] > self::SHORT_BACKLOG || $hasWaited || !$this->backlog->isMoving()) {
            return $hold;
        }
        $this->waitedAt = time();
        for ($step = 0; $step < self::WAIT_STEPS && $hold['isFresh']; ++$step) {
            usleep(self::WAIT_STEP_IN_MICROSECONDS);
            $hold = $this->readHold($destination);
        }

        return $hold;
    }

    /** @return array{isFresh: bool, renewedAt: ?string, count: int} */
    private function readHold(string $destination): array
    {
        return $this->lockLimit->within(LockLimit::SECONDS, fn(): array => $this->backlog->readHold($destination));
    }
}
