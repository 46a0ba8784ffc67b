<?php

declare(strict_types=1);

namespace Outboxify\Bundle;

use Outboxify\Bundle\Scope\ScopeSwitch;

/** @internal interprets the settings of recovery, which a project without recovery does not have */
final class RecoveryMode
{
    /** Whether the project has recovery, in either mode. */
    public static function isPresent(): bool
    {
        return null !== self::read('mode');
    }

    /** Whether the workers send nothing from the outbox, by the variable or by the kernel's environment. */
    public static function isOff(?string $environment): bool
    {
        return 'off' === ScopeSwitch::readVariable('OUTBOX_RECOVERY') || 'test' === $environment;
    }

    /** Whether a send marks its row as sent, so only unconfirmed rows are sent later. A mistyped mode repeats none. */
    public static function recovers(): bool
    {
        // Without a list, a relay repeats every message.
        return self::isPresent() && (!self::relays() || null !== self::read('repeat'));
    }

    /** Whether the messages of handlers at outbox-only are sent. */
    public static function relays(): bool
    {
        return !self::isPresent() || 'relay' === self::read('mode');
    }

    /** @return list<class-string> the messages that the relay is asked to send again after their direct publish */
    public static function repeatedTypes(): array
    {
        return self::recovers() && self::relays() ? self::read('repeat') : [];
    }

    /** Like a route, an entry covers its subtypes. */
    public static function repeats(string $class): bool
    {
        return [] !== array_filter(self::repeatedTypes(), static fn(string $type): bool => is_a($class, $type, true));
    }

    /** Whether a relay would find rows from before recovery, which were sent before there were inboxes. */
    public static function needsCutOver(): bool
    {
        return !self::isPresent() || (self::relays() && true === self::read('needs_cut_over'));
    }

    /** Whether a row loses its message when it is marked as sent. */
    public static function clearsSent(): bool
    {
        return 'off' !== ScopeSwitch::readVariable('OUTBOX_CLEAR_SENT');
    }

    public static function keepSentDays(): int
    {
        return self::read('keep_sent_days');
    }

    /** Returns null if recovery leaves the inbox alone, as it does without the setting. */
    public static function keepInboxDays(): ?int
    {
        $days = self::read('keep_inbox_days');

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

    private static function read(string $name): mixed
    {
        return Settings::find($name);
    }
}
