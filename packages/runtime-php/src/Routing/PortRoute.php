<?php

declare(strict_types=1);

namespace Outboxify\Bundle\Routing;

/** Lets the relay publish through a service of the application. Its type() is the port's class or interface. */
interface PortRoute extends Route
{
    public function port(): object;
}
