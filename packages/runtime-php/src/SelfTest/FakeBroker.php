<?php

declare(strict_types=1);

namespace Outboxify\Bundle\SelfTest;

use Outboxify\Bundle\Messenger\IdStamps;
use Symfony\Component\Messenger\Envelope;
use Symfony\Component\Messenger\Exception\TransportException;
use Symfony\Component\Messenger\Transport\Sender\SenderInterface;
use Symfony\Component\Messenger\Transport\Sender\SendersLocatorInterface;

/** A transport in memory, and the routing that leads only to it. */
final class FakeBroker implements SenderInterface, SendersLocatorInterface
{
    public bool $isDown = false;

    /** @var array<string, list<object>> by event id */
    private array $messages = [];

    public function getSenders(Envelope $envelope): iterable
    {
        return ['outbox_self_test' => $this];
    }

    public function send(Envelope $envelope): Envelope
    {
        $this->messages[IdStamps::find($envelope) ?? ''][] = $envelope->getMessage();

        return $this->isDown ? throw new TransportException('The test withholds the confirmation.') : $envelope;
    }

    /** @return list<object> */
    public function received(string $id): array
    {
        return $this->messages[$id] ?? [];
    }
}
