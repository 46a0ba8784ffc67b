<?php

declare(strict_types=1);

namespace App\Outbox\Runtime\Relay;

use Symfony\Component\Messenger\Exception\TransportException;

/** The broker is up but has no room for the message. That is never the message's fault. */
final class RefusedException extends TransportException {}
