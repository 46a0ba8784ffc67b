<?php

declare(strict_types=1);

namespace Outboxify\Bundle\Relay;

use Outboxify\Bundle\Doctrine\Transactions;
use Outboxify\Bundle\Messenger\AmqpTransports;
use Outboxify\Bundle\Messenger\Servers;
use Outboxify\Bundle\Messenger\Transports;
use Outboxify\Bundle\Routing\Whitelist;
use Outboxify\Bundle\Storage\Destination;
use Symfony\Component\Messenger\Bridge\Amqp\Transport\AmqpTransport;
use Symfony\Component\Messenger\Envelope;
use Symfony\Component\Messenger\Exception\TransportException;
use Symfony\Component\Messenger\Stamp\SentStamp;

/** Hands envelopes to transports and ports. It bypasses the bus, whose middleware ran when the message was stored. */
final class Publisher
{
    /** What says that the broker is at fault, and not the message. The classes need not be installed. */
    private const OUTAGES = [
        TransportException::class,
        'AMQPException',
        'AsyncAws\Core\Exception\Http\NetworkException',
        'RedisException',
        'RdKafka\Exception',
        'Interop\Queue\Exception\Exception',
        'PhpAmqpLib\Exception\AMQPChannelClosedException',
        'PhpAmqpLib\Exception\AMQPConnectionBlockedException',
        'PhpAmqpLib\Exception\AMQPConnectionClosedException',
        'PhpAmqpLib\Exception\AMQPDataReadException',
        'PhpAmqpLib\Exception\AMQPIOException',
        'PhpAmqpLib\Exception\AMQPSocketException',
        'PhpAmqpLib\Exception\AMQPTimeoutException',
    ];

    /** RabbitMQ closes the channel over a message that is too large. The Redis transport cannot encode some. */
    private const MESSAGE_FAULT = '/PRECONDITION_FAILED - message size|^Malformed UTF-8|^Message delay is too big/';

    public function __construct(
        private Transports $transports,
        private Whitelist $whitelist,
        private Transactions $transactions,
        private AmqpConfirms $confirms,
        private ?Servers $servers = null,
        private ?SilentBrokers $silentBrokers = null,
    ) {}

    /** @return list<string> the names of the transports, or the type of the port */
    public function targetsOf(Envelope $envelope, Destination $destination): array
    {
        if (null !== $destination->port) {
            return [$destination->port];
        }
        $names = $destination->transports ?: $this->transports->namesFor($envelope);

        return $names ?:
            throw new \RuntimeException(
                'The message is routed to no transport. Add it to "framework.messenger.routing".',
            );
    }

    /** Throws an OtherServerException if the message was stored for another broker. */
    public function assertServer(Envelope $envelope, Destination $destination, string $target): void
    {
        if (null !== $destination->server) {
            // The address is known once the transport has been built.
            $this->transports->get($target, $envelope);
            $this->servers?->assertSame($target, $destination->server);
        }
    }

    /** @param bool $isOverdue the message may have been sent before, without an answer */
    public function publish(Envelope $envelope, Destination $destination, string $target, bool $isOverdue = false): void
    {
        if (null !== $destination->port) {
            $port = $this->whitelist->port($destination->port, (string) $destination->method);
            $this->transactions->run(static fn() => $port->{$destination->method}($envelope->getMessage()));

            return;
        }
        $sender = $this->transports->get($target, $envelope);
        $send = static fn() => $sender->send($envelope->with(new SentStamp($sender::class, $target)));
        // It may use the database. The savepoint keeps its failure from aborting the relay's transaction.
        $sendInSavepoint = fn() => $this->transactions->run($send);
        $amqp = AmqpTransports::find($sender);
        if (null === $amqp) {
            $this->silentBrokers?->assertTransport($target);
            $sendInSavepoint();
        } else {
            $this->confirms->send($amqp, $amqp === $sender ? $send : $sendInSavepoint, $isOverdue);
        }
    }

    /**
     * Sends messages in order without waiting for each, if the target can do that. Otherwise it sends nothing.
     *
     * @param \Iterator<string, Envelope> $envelopes
     *
     * @return array<string, bool|null> see AmqpPipeline::sendAll()
     */
    public function publishTogether(\Iterator $envelopes, Envelope $example, string $target): array
    {
        $sender = $this->transports->get($target, $example);
        // A decorator may publish more or less than one message, so that the confirms could not be matched.
        if (!($sender instanceof AmqpTransport) || !$envelopes->valid()) {
            return [];
        }
        $stamped = static function () use ($envelopes, $sender, $target): \Generator {
            foreach ($envelopes as $key => $envelope) {
                yield $key => $envelope->with(new SentStamp($sender::class, $target));
            }
        };

        return $this->confirms->sendAll($sender, $stamped());
    }

    /**
     * Whether the target is known to get a new connection after a failure. Others, such as phpredis, may give up for
     * good.
     */
    public function reconnects(Envelope $envelope, Destination $destination, string $target): bool
    {
        try {
            return null === $destination->port &&
                null !== AmqpTransports::find($this->transports->get($target, $envelope));
        } catch (\Exception) {
            // A transport that connects when it is built is built again for each try.
            return true;
        }
    }

    public static function isOutage(\Throwable $error): bool
    {
        if (1 === preg_match(self::MESSAGE_FAULT, $error->getMessage())) {
            return false;
        }
        foreach (self::OUTAGES as $class) {
            if ($error instanceof $class) {
                return true;
            }
        }

        return null !== $error->getPrevious() && self::isOutage($error->getPrevious());
    }
}
