<?php

declare(strict_types=1);

namespace Outboxify\Bundle\Relay;

use Symfony\Component\Messenger\Exception\TransportException;

/** The broker is up but has no room for the message in some queue. Other queues may have got it. */
final class RefusedException extends TransportException
{
    public const NACK = 'RabbitMQ refused the message. A queue may be full.';
}
