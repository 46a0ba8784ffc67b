<?php

declare(strict_types=1);

namespace Outboxify\Bundle\Routing;

use Symfony\Component\DependencyInjection\Attribute\AutoconfigureTag;

/**
 * An entry of the relay's whitelist. Each has a file of its own in Routes/, so that branches merge without a conflict.
 */
#[AutoconfigureTag('outbox.route')]
interface Route
{
    /** @return class-string a class or interface that the relay may build, with its subtypes */
    public static function type(): string;
}
