<?php

declare(strict_types=1);

namespace Outboxify\Bundle\Messenger;

use Outboxify\Bundle\Scope\StoredMessage;
use Psr\Container\ContainerInterface;
use Symfony\Component\DependencyInjection\Attribute\Autoconfigure;
use Symfony\Component\EventDispatcher\EventDispatcherInterface;
use Symfony\Component\Messenger\Envelope;
use Symfony\Component\Messenger\Event\SendMessageToTransportsEvent;
use Symfony\Component\Messenger\MessageBus;
use Symfony\Component\Messenger\MessageBusInterface;
use Symfony\Component\Messenger\Middleware\MiddlewareInterface;
use Symfony\Component\Messenger\Middleware\SendMessageMiddleware;
use Symfony\Component\Messenger\Middleware\StackInterface;
use Symfony\Component\Messenger\Middleware\ValidationMiddleware;
use Symfony\Component\Messenger\Stamp\BusNameStamp;
use Symfony\Component\Messenger\Stamp\DispatchAfterCurrentBusStamp;
use Symfony\Contracts\Service\ServiceSubscriberInterface;

/**
 * @internal divides the middleware of a bus, so that each runs once. Doctrine's stay with the dispatch, since they
 *           flush. All others run in store(), so the row has their stamps, and a message that they reject has no row.
 */
#[
    Autoconfigure(
        tags: [['container.service_subscriber' => ['key' => 'named', 'id' => 'messenger.routable_message_bus']]],
    ),
]
final class BusMiddleware implements ServiceSubscriberInterface
{
    public function __construct(private ContainerInterface $buses, private ?EventDispatcherInterface $events = null) {}

    /** They are loaded on demand, since a bus may depend on the outbox. */
    public static function getSubscribedServices(): array
    {
        return ['default' => '?' . MessageBusInterface::class, 'named' => '?' . MessageBusInterface::class];
    }

    /**
     * Runs the share of store(), with $capture in place of the transports. `$stored->ranFor` stays null if the dispatch
     * has to run all middleware: the bus is not Symfony's, the message is not only sent, or it takes a lock that would
     * outlive a rollback.
     */
    public function runAhead(Envelope $envelope, StoredMessage $stored, \Closure $capture): void
    {
        $begin = static function (Envelope $envelope, StackInterface $stack) use ($stored): Envelope {
            if (DeduplicationLocks::areTakenBy($envelope)) {
                $stored->defaultStamps = array_merge(
                    ...array_values(array_diff_key($envelope->all(), $stored->givenStamps)),
                );

                return $envelope;
            }
            $stored->ranFor = self::describe($envelope);
            $stored->isPostponed = null !== $envelope->last(DispatchAfterCurrentBusStamp::class);

            return $stack->next()->handle($envelope->withoutAll(DispatchAfterCurrentBusStamp::class), $stack);
        };
        $handleHere = static function (Envelope $envelope) use ($stored): Envelope {
            $stored->ranFor = null;

            return $envelope;
        };
        [$ahead, $hasBegun] = [[], false];
        foreach ($this->listMiddleware($envelope->last(BusNameStamp::class)?->getBusName()) as $middleware) {
            if ($middleware instanceof OutboxMiddleware) {
                [$ahead[], $hasBegun] = [ClosureMiddleware::create($begin), true];
            } elseif ($middleware instanceof SendMessageMiddleware && $hasBegun) {
                $send = static fn(Envelope $envelope, StackInterface $stack): Envelope => self::sendTo(
                    $capture,
                    $middleware,
                    $envelope,
                    $stack,
                );
                $ends = [ClosureMiddleware::create($send), ClosureMiddleware::create($handleHere)];
                (new MessageBus([...$ahead, ...$ends]))->dispatch($envelope);

                return;
            } elseif (!self::isDoctrines($middleware)) {
                $ahead[] = $middleware;
            }
        }
    }

    /** Whether the share of store() has more than Symfony's own code: a middleware, a validator or a listener. */
    public function runsApplicationCode(Envelope $envelope): bool
    {
        foreach ($this->listMiddleware($envelope->last(BusNameStamp::class)?->getBusName()) as $middleware) {
            $isKnown = $middleware instanceof OutboxMiddleware || str_starts_with($middleware::class, 'Symfony\\');
            if (!$isKnown || $middleware instanceof ValidationMiddleware) {
                return true;
            }
        }

        return true === $this->events?->hasListeners(SendMessageToTransportsEvent::class);
    }

    /** Runs the share of the dispatch, from the middleware that $stack has left. */
    public static function runRest(Envelope $envelope, StackInterface $stack): Envelope
    {
        $rest = [];
        while (!(($middleware = $stack->next()) instanceof StackInterface)) {
            $rest[] = $middleware;
        }

        return (new MessageBus(array_values(array_filter($rest, [self::class, 'isDoctrines']))))->dispatch($envelope);
    }

    /** Returns the bus and the kinds of stamps. If a dispatch differs in these, the middleware runs again. */
    public static function describe(Envelope $envelope): array
    {
        $others = [BusNameStamp::class, DispatchAfterCurrentBusStamp::class];
        $counts = array_map('count', array_diff_key(IdStamps::without($envelope)->all(), array_flip($others)));
        ksort($counts);

        return [$envelope->last(BusNameStamp::class)?->getBusName(), $counts];
    }

    /** Leaves Messenger's middleware at its last transport, since it would then tell its listeners of a send. */
    private static function sendTo(
        \Closure $capture,
        SendMessageMiddleware $middleware,
        Envelope $envelope,
        StackInterface $stack,
    ): Envelope {
        $end = new \LogicException('The envelope has been captured.');
        $take = static function (Envelope $sent, array $senders) use ($capture, $end, &$envelope): void {
            $capture($envelope = $sent, $senders);

            throw $end;
        };
        try {
            $handled = $middleware->handle($envelope->with(CaptureStamp::create($take)), $stack);

            return $handled->withoutAll(CaptureStamp::class);
        } catch (\LogicException $error) {
            return $error === $end ? $envelope : throw $error;
        }
    }

    private static function isDoctrines(MiddlewareInterface $middleware): bool
    {
        return [] !==
            preg_grep('/^Symfony\\\\Bridge\\\\Doctrine\\\\/', [
                $middleware::class,
                ...array_values(class_parents($middleware)),
            ]);
    }

    /**
     * Messenger has no accessor for them. A decorator, such as the profiler's, sees only the dispatch.
     *
     * @return iterable<MiddlewareInterface>
     */
    private function listMiddleware(?string $name): iterable
    {
        if (!$this->buses->has('named')) {
            return [];
        }
        $bus = null === $name ? $this->buses->get('default') : $this->buses->get('named')->getMessageBus($name);
        while (!($bus instanceof MessageBus)) {
            $inner = array_filter(
                get_mangled_object_vars($bus),
                static fn($each) => $each instanceof MessageBusInterface,
            );
            if (1 !== \count($inner)) {
                return [];
            }
            $bus = reset($inner);
        }

        return get_mangled_object_vars($bus)["\0" . MessageBus::class . "\0middlewareAggregate"] ?? [];
    }
}
