<?php

declare(strict_types=1);

namespace Outboxify\Bundle;

/**
 * The values of DependencyInjection\Configuration. They are static, so a process has one set of values.
 *
 * @internal
 */
final class Settings
{
    /** @var array<string, mixed>|null */
    private static ?array $active = null;

    /** @param array<string, mixed> $values */
    public function __construct(array $values)
    {
        self::$active = $values;
    }

    /** The container calls this for each service of the bundle, and so has to build the settings first. */
    public function configure(): void {}

    /** False in a test that boots no kernel. */
    public static function isLoaded(): bool
    {
        return null !== self::$active;
    }

    public static function find(string $name): mixed
    {
        return self::$active[$name] ?? null;
    }

    /** Returns the application's EventIdStamp. It implements no interface of the bundle, which consumers may lack. */
    public static function createStamp(?string $eventId = null): object
    {
        $class = self::stampClass();

        return new $class($eventId ?? EventId::generate());
    }

    /** @return class-string */
    public static function stampClass(): string
    {
        return self::get('stamp_class');
    }

    /** @return class-string */
    public static function clientCallClass(): string
    {
        return self::get('client_call_class');
    }

    /** @return class-string */
    public static function beforeCommitClass(): string
    {
        return self::get('before_commit_class');
    }

    public static function eventIdProperty(): ?string
    {
        return self::get('event_id_property');
    }

    /** @return list<string> */
    public static function skippedTransports(): array
    {
        return self::get('skipped_transports');
    }

    public static function outboxTable(): string
    {
        return self::get('outbox_table');
    }

    public static function outboxTypeColumn(): string
    {
        return self::get('outbox_type_column');
    }

    public static function outboxAggregateTypeColumn(): string
    {
        return self::get('outbox_aggregate_type_column');
    }

    public static function outboxAggregateIdColumn(): string
    {
        return self::get('outbox_aggregate_id_column');
    }

    public static function inboxTable(): string
    {
        return self::get('inbox_table');
    }

    public static function leaderLock(): string
    {
        return self::get('leader_lock');
    }

    public static function outboxIsPartitioned(): bool
    {
        return null !== self::get('outbox_partitions');
    }

    private static function get(string $name): mixed
    {
        if (null === self::$active) {
            throw new \LogicException("Cannot read 'outboxify.$name': no kernel with that configuration has booted.");
        }

        return self::$active[$name];
    }
}
