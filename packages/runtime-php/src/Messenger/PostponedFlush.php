<?php

declare(strict_types=1);

namespace Outboxify\Bundle\Messenger;

use Symfony\Bridge\Doctrine\Messenger\DoctrineTransactionMiddleware;
use Symfony\Component\DependencyInjection\Attribute\Exclude;
use Symfony\Component\Messenger\Envelope;
use Symfony\Component\Messenger\Middleware\MiddlewareInterface;
use Symfony\Component\Messenger\Middleware\StackInterface;
use Symfony\Component\Messenger\Middleware\StackMiddleware;

/**
 * @internal a bus's middleware without `doctrine_transaction`. A postponed message passes through it early, so that it
 *           can be stored. The flush of that middleware still has to wait until the current message has been handled
 */
#[Exclude]
final class PostponedFlush implements StackInterface
{
    /** @var list<MiddlewareInterface> */
    private array $skipped = [];

    private function __construct(private StackInterface $stack) {}

    public static function create(StackInterface $stack): self
    {
        return new self($stack);
    }

    public function next(): MiddlewareInterface
    {
        while (($next = $this->stack->next()) instanceof DoctrineTransactionMiddleware) {
            $this->skipped[] = $next;
        }

        return $next;
    }

    public function run(Envelope $envelope): void
    {
        foreach ($this->skipped as $middleware) {
            $middleware->handle($envelope, new StackMiddleware());
        }
    }
}
