<?php

declare(strict_types=1);

namespace Outboxify\Bundle\Integration;

use Outboxify\Bundle\Routing\Route;

/** Converts between the message of type() and its integration event. Keep it while a row or a queue may hold either. */
interface Mapping extends Route
{
    /** @return class-string a class of primitives with a public `eventId` */
    public static function eventType(): string;

    /** Whether new rows hold the integration event. Workers accept it either way. */
    public static function isPublished(): bool;

    public static function toEvent(object $message, string $eventId): object;

    public static function toMessage(object $event): object;
}
