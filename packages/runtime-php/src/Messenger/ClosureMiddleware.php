<?php

declare(strict_types=1);

namespace Outboxify\Bundle\Messenger;

use Symfony\Component\DependencyInjection\Attribute\Exclude;
use Symfony\Component\Messenger\Envelope;
use Symfony\Component\Messenger\Middleware\MiddlewareInterface;
use Symfony\Component\Messenger\Middleware\StackInterface;

/** @internal */
#[Exclude]
final class ClosureMiddleware implements MiddlewareInterface
{
    private function __construct(private \Closure $handle) {}

    /** @param \Closure(Envelope, StackInterface): Envelope $handle */
    public static function create(\Closure $handle): self
    {
        return new self($handle);
    }

    public function handle(Envelope $envelope, StackInterface $stack): Envelope
    {
        return ($this->handle)($envelope, $stack);
    }
}
