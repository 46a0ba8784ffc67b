<?php

declare(strict_types=1);

namespace Outboxify\Bundle\Messenger;

use Symfony\Component\DependencyInjection\Attribute\Target;
use Symfony\Component\Messenger\Bridge\Amqp\Transport\AmqpFactory;
use Symfony\Component\Messenger\Transport\Sender\SenderInterface;
use Symfony\Contracts\Service\ServiceProviderInterface;

/**
 * @internal asks RabbitMQ to confirm the direct sends of stored messages. Without that, a send returns once its bytes
 *           are in a socket. Messenger's `confirm_timeout` would make every message wait, and throw for a late confirm.
 */
final class DirectConfirms
{
    /** @var \WeakMap<\AMQPChannel, ConfirmChannel> by a transport's own channel */
    private \WeakMap $channels;

    /** During send(), makes one more publish whose confirm is needed. */
    private ?\Closure $expect = null;

    /** After a wait has run out, none follows until all is answered. */
    private bool $isOverdue = false;

    public function __construct(#[Target('outboxRoutes')] private ServiceProviderInterface $outboxRoutes)
    {
        $this->channels = new \WeakMap();
    }

    /** Lets an AMQP transport's publishes pass through publish(), unless the application has set `confirm_timeout`. */
    public function attach(SenderInterface $transport): void
    {
        AmqpTransports::replaceFactory(
            $transport,
            fn(): AmqpFactory => new class ($this) extends AmqpFactory {
                public function __construct(public DirectConfirms $confirms) {}

                public function createExchange(\AMQPChannel $channel): \AMQPExchange
                {
                    return new class ($channel, $this->confirms) extends \AMQPExchange {
                        public function __construct(\AMQPChannel $channel, private DirectConfirms $confirms)
                        {
                            parent::__construct($channel);
                        }

                        /** The signature fits versions 1 and 2 of the extension. */
                        public function publish($message, $routingKey = null, $flags = null, array $headers = []): void
                        {
                            if (!$this->confirms->publish($this, \func_get_args())) {
                                parent::publish(...\func_get_args());
                            }
                        }
                    };
                }
            },
        );
    }

    /**
     * Runs $send, and calls $onTaken once RabbitMQ has confirmed all that it has published there.
     *
     * @param \Closure(\Throwable): void $onOutage is called if the connection breaks before that
     */
    public function send(\Closure $send, \Closure $onTaken, \Closure $onOutage): mixed
    {
        $left = 1;
        $countDown = static function (?\Throwable $error) use (&$left, $onTaken, $onOutage): void {
            if (null !== $error) {
                $onOutage($error);
            } elseif (0 === --$left) {
                $onTaken();
            }
        };
        $outer = $this->expect;
        $this->expect = static function (\Closure $publish) use (&$left, $countDown): void {
            $publish($countDown);
            ++$left;
        };
        try {
            $result = $send();
        } finally {
            $this->expect = $outer;
        }
        $countDown(null);

        return $result;
    }

    /**
     * Returns false if the message is left to the transport's own channel, as in an application without routes.
     * Changing channels later would take a round trip, which a broker in an alarm does not answer after a publish.
     *
     * @param list<mixed> $arguments
     */
    public function publish(\AMQPExchange $exchange, array $arguments): bool
    {
        if ([] === $this->outboxRoutes->getProvidedServices()) {
            return false;
        }
        $own = $exchange->getChannel();
        $channel = $this->channels[$own] ??= new ConfirmChannel($own->getConnection());
        $publish = static fn(?\Closure $onEnd) => $channel->publish((string) $exchange->getName(), $arguments, $onEnd);
        null === $this->expect ? $publish(null) : ($this->expect)($publish);

        return true;
    }

    /** Reads the confirms, and waits so long for the missing ones. With $isLast, also for overdue ones. */
    public function await(float $seconds, bool $isLast = false): void
    {
        $end = hrtime(true) / 1e9 + ($this->isOverdue && !$isLast ? 0 : $seconds);
        $isSettled = true;
        foreach ($this->channels as $channel) {
            $isSettled = $channel->settle($end - hrtime(true) / 1e9) && $isSettled;
        }
        $this->isOverdue = !$isSettled && ($this->isOverdue || $seconds > 0);
    }
}
