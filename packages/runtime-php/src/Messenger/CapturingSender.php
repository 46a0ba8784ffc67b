<?php

declare(strict_types=1);

namespace Outboxify\Bundle\Messenger;

use Symfony\Component\DependencyInjection\Attribute\Exclude;
use Symfony\Component\Messenger\Envelope;
use Symfony\Component\Messenger\Transport\Sender\SenderInterface;

/** @internal stands in for a transport while a scope is open, or for a stored envelope */
#[Exclude]
final class CapturingSender implements SenderInterface
{
    private function __construct(private \Closure $capture, public SenderInterface $transport) {}

    /** @param \Closure(Envelope): Envelope $capture */
    public static function create(SenderInterface $transport, \Closure $capture): self
    {
        return new self($capture, $transport);
    }

    public function send(Envelope $envelope): Envelope
    {
        return ($this->capture)($envelope);
    }
}
