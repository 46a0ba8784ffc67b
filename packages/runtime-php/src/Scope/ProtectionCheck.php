<?php

declare(strict_types=1);

namespace Outboxify\Bundle\Scope;

use Outboxify\Bundle\Doctrine\LastWrite;
use Outboxify\Bundle\Storage\HostMemory;
use Outboxify\Bundle\Trace\CallStack;
use Outboxify\Bundle\Trace\FailurePath;
use Psr\Log\LoggerInterface;

/** @internal checks what a scope of one write states: each message is stored before its last write commits */
final class ProtectionCheck
{
    private const KEY = 'early-commits';

    private const REASONS = [
        'earlier-message' => "an earlier message committed it; pass 'together: true'",
        'outside-call' => 'it called commitSoFar(), as it does before an outside call',
        'scope-end' => 'a scope inside it had ended',
        'not-held' => "its option 'hold', or a listener of the flush, let the write commit by itself",
        'transaction' => 'it then began another transaction',
        'before-hook' => "other code ran between a bundle's flush and the hook, so the flush was not held",
        'statement' => 'one of its statements cannot share its transaction',
    ];

    public function __construct(
        private Scopes $scopes,
        private HostMemory $memory,
        private ?LoggerInterface $logger = null,
    ) {}

    /** Calls $store for a message that follows the commit of $write, and reports it if it is stated to be protected. */
    public function storeApart(object $message, LastWrite $write, \Closure $store): mixed
    {
        $scope = $this->findClaimant($message, $write);
        $sites = null === $scope ? [] : CallStack::listSitesInScope();
        if (null === $scope || [] !== array_filter($sites, [FailurePath::class, 'contains'])) {
            return $store();
        }
        $fields = ['afterEarlyCommit' => $write->reason, 'commitSite' => $write->site, 'sites' => $sites];
        [$result, $traced] = $this->scopes->tracer->collectStored($store);
        $report = function () use ($scope, $message, $fields, $traced, $sites): void {
            foreach ($traced as $each) {
                $each->fields += $fields;
            }
            $name = $scope->messageClasses[0] ?? get_debug_type($message);
            $this->report($name, get_debug_type($message), $fields['afterEarlyCommit'], (string) end($sites));
        };
        // In a transaction, the write may still follow.
        if ($scope->transactions->level() > 0) {
            $write->reports[] = $report;
        } else {
            $report();
        }

        return $result;
    }

    /** @return array<string, array<string, int>> this host's reports, by scope and reason */
    public function readCounts(): array
    {
        return $this->memory->read(self::KEY);
    }

    /** Returns the innermost scope around both the write and the message, unless a gap is stated. */
    private function findClaimant(object $message, LastWrite $write): ?Scope
    {
        foreach ($this->scopes->quiet as $scope) {
            $isListed =
                $scope->lists($message) || ($scope->joinsDeferred && null === $this->scopes->findListing($message));
            if ($isListed && !$scope->quiet->isProtected) {
                return null;
            }
            if ($scope->writesBefore < $write->number) {
                return $isListed ? $scope : null;
            }
        }

        return null;
    }

    /** A request keeps nothing, so the host remembers what was logged. */
    private function report(string $scope, string $class, string $reason, string $site): void
    {
        $counts = $this->readCounts();
        $isFirst = !isset($counts[$scope]);
        $counts[$scope][$reason] = ($counts[$scope][$reason] ?? 0) + 1;
        $this->memory->write(self::KEY, $counts);
        if ($isFirst) {
            $this->logger?->warning(
                '{class} ({site}) is stated to be protected, but was stored after its write had committed, so a ' .
                    'crash in between would lose it. The scope committed early ({reason}), because {cause}.',
                ['class' => $class, 'site' => $site, 'reason' => $reason, 'cause' => self::REASONS[$reason]],
            );
        }
    }
}
