<?php

declare(strict_types=1);

namespace App\Outbox\Runtime;

use App\Outbox\RecoverySettings;
use App\Outbox\Runtime\Scope\ScopeSwitch;

/** @internal reads `RecoverySettings`, which a project without recovery does not have */
final class RecoveryMode
{
    /** Without this constant, a relay repeats every message. */
    private const REPEAT = RecoverySettings::class . '::REPEAT';

    /** Whether the project has recovery, in either mode. */
    public static function isPresent(): bool
    {
        return class_exists(RecoverySettings::class);
    }

    /** Whether the workers send nothing from the outbox, by the variable or by the kernel's environment. */
    public static function isOff(?string $environment): bool
    {
        return 'off' === ScopeSwitch::readVariable('OUTBOX_RECOVERY') || 'test' === $environment;
    }

    /** Whether a send marks its row as sent, so only unconfirmed rows are sent later. A mistyped mode repeats none. */
    public static function recovers(): bool
    {
        return self::isPresent() && (!self::relays() || \defined(self::REPEAT));
    }

    /** Whether the messages of handlers at outbox-only are sent. */
    public static function relays(): bool
    {
        return !self::isPresent() || 'relay' === RecoverySettings::MODE;
    }

    /** @return list<class-string> the messages that the relay is asked to send again after their direct publish */
    public static function repeatedTypes(): array
    {
        return self::recovers() && self::relays() ? \constant(self::REPEAT) : [];
    }

    /** Like a route, an entry covers its subtypes. */
    public static function repeats(string $class): bool
    {
        return [] !== array_filter(self::repeatedTypes(), static fn(string $type): bool => is_a($class, $type, true));
    }

    /** Whether a relay would find rows from before recovery, which were sent before there were inboxes. */
    public static function needsCutOver(): bool
    {
        $flag = RecoverySettings::class . '::NEEDS_CUT_OVER';

        return !self::isPresent() || (self::relays() && \defined($flag) && true === \constant($flag));
    }

    public static function keepSentDays(): int
    {
        return RecoverySettings::KEEP_SENT_DAYS;
    }

    /** Returns null if recovery leaves the inbox alone, as it does without the constant. */
    public static function keepInboxDays(): ?int
    {
        $name = RecoverySettings::class . '::KEEP_INBOX_DAYS';
        $days = \defined($name) ? \constant($name) : null;

        return \is_int($days) && $days > 0 ? $days : null;
    }

    /** Returns how long a row is left to the process that stored it. */
    public static function graceMs(): int
    {
        $value = $_ENV['OUTBOX_RECOVERY_GRACE_MS'] ?? ($_SERVER['OUTBOX_RECOVERY_GRACE_MS'] ?? null);

        return filter_var($value ?? getenv('OUTBOX_RECOVERY_GRACE_MS'), \FILTER_VALIDATE_INT, [
            'options' => ['min_range' => 0, 'default' => 30000],
        ]);
    }
}
