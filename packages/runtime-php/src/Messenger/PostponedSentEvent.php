<?php

declare(strict_types=1);

namespace Outboxify\Bundle\Messenger;

use Symfony\Bridge\Doctrine\Messenger\DoctrineTransactionMiddleware;
use Symfony\Component\DependencyInjection\Attribute\Exclude;
use Symfony\Component\EventDispatcher\EventDispatcherInterface;
use Symfony\Component\Messenger\Envelope;
use Symfony\Component\Messenger\Event\MessageSentToTransportsEvent;
use Symfony\Component\Messenger\MessageBus;
use Symfony\Component\Messenger\Middleware\MiddlewareInterface;
use Symfony\Component\Messenger\Middleware\SendMessageMiddleware;
use Symfony\Component\Messenger\Middleware\StackInterface;

/**
 * @internal a bus's middleware for a postponed message that passes through it early. From Symfony 7.4, Messenger would
 *           then tell its listeners of a send that may never follow. This keeps that event for the message's turn
 */
#[Exclude]
final class PostponedSentEvent implements StackInterface
{
    private ?MessageSentToTransportsEvent $event = null;

    /** @var list<MiddlewareInterface> those that flush what a listener persists */
    private array $transactions = [];

    private function __construct(private StackInterface $stack, private EventDispatcherInterface $events) {}

    /** Returns null if nobody listens. */
    public static function create(StackInterface $stack, ?EventDispatcherInterface $events): ?self
    {
        return true === $events?->hasListeners(MessageSentToTransportsEvent::class) ? new self($stack, $events) : null;
    }

    public function next(): MiddlewareInterface
    {
        $next = $this->stack->next();
        if ($next instanceof DoctrineTransactionMiddleware) {
            $this->transactions[] = $next;
        }

        return $next instanceof SendMessageMiddleware
            ? ClosureMiddleware::create(fn(Envelope $envelope): Envelope => $this->keepEvent($next, $envelope))
            : $next;
    }

    /** Dispatches the event once, unless $send throws. */
    public function dispatchAfter(?\Closure $send = null): void
    {
        [$event, $this->event] = [$this->event, null];
        $send?->__invoke();
        if (null !== $event) {
            $tell = ClosureMiddleware::create(fn(): Envelope => $this->events->dispatch($event)->getEnvelope());
            (new MessageBus([...$this->transactions, $tell]))->dispatch($event->getEnvelope());
        }
    }

    /** The event cannot be stopped, so the first listener leaves the middleware with an exception. */
    private function keepEvent(SendMessageMiddleware $middleware, Envelope $envelope): Envelope
    {
        $end = new \LogicException('The event has been kept.');
        $keep = function (MessageSentToTransportsEvent $event) use ($envelope, $end): void {
            if ($event->getEnvelope()->getMessage() === $envelope->getMessage()) {
                $this->event = $event;

                throw $end;
            }
        };
        $this->events->addListener(MessageSentToTransportsEvent::class, $keep, \PHP_INT_MAX);
        try {
            return $middleware->handle($envelope, $this);
        } catch (\LogicException $error) {
            return $error === $end ? $this->event->getEnvelope() : throw $error;
        } finally {
            $this->events->removeListener(MessageSentToTransportsEvent::class, $keep);
        }
    }
}
