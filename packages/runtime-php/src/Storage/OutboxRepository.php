<?php

declare(strict_types=1);

namespace Outboxify\Bundle\Storage;

interface OutboxRepository
{
    /** Inserts the row in the open transaction. Never flushes or commits. Returns false if its id is taken. */
    public function store(OutboxRow $message): bool;

    /**
     * @param string[] $ids
     *
     * @return string[] those that have a row
     */
    public function findExisting(array $ids): array;

    /** Runs $work in a transaction of its own, which holds the locks of fetchPending(). */
    public function withLocks(callable $work): mixed;

    /**
     * Locks and returns the oldest pending rows that are due, skipping those that another relay holds.
     *
     * @param string[] $exceptTypes
     *
     * @return list<OutboxRow>
     */
    public function fetchPending(int $limit, \DateTimeInterface $cutOverAt, array $exceptTypes = []): array;

    /** @param string[] $ids */
    public function markSent(array $ids): void;

    /** Leaves the row pending, due again after a delay. */
    public function reschedule(string $id, int $attempts, string $error, int $delayInSeconds): void;

    public function markFailed(string $id, int $attempts, string $error): void;

    /**
     * Makes up to $limit failed rows pending again, and returns their number. An emptied row stays failed.
     *
     * @param string[] $ids none for all
     */
    public function retryFailed(int $limit, array $ids = [], ?string $type = null): int;

    /** Deletes up to $limit rows that were sent more than $days ago, and returns their number. */
    public function purgeSent(int $limit, int $days): int;

    /**
     * Counts by type, among the oldest $limit rows of a status.
     *
     * @return array<string, array{count: int, oldestInSeconds: int}>
     */
    public function sample(string $status, int $limit, \DateTimeInterface $since): array;
}
