<?php

declare(strict_types=1);

namespace App\Outbox\Relay;

use App\Outbox\Doctrine\Transactions;
use App\Outbox\Messenger\Transports;
use App\Outbox\Routing\Whitelist;
use App\Outbox\Storage\Destination;
use Psr\Log\LoggerInterface;
use Symfony\Component\Messenger\Bridge\Amqp\Transport\AmqpTransport;
use Symfony\Component\Messenger\Envelope;
use Symfony\Component\Messenger\Exception\TransportException;
use Symfony\Component\Messenger\Stamp\SentStamp;

/** Hands envelopes to transports and ports. It bypasses the bus, whose middleware ran when the message was stored. */
final class Publisher
{
    private const CONFIRM_TIMEOUT_IN_SECONDS = 5;

    /** What says that the broker is at fault, and not the message. The classes need not be installed. */
    private const OUTAGES = [
        TransportException::class,
        'AMQPException',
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

    /** @var array<string, true> */
    private array $prepared = [];

    public function __construct(
        private Transports $transports,
        private Whitelist $whitelist,
        private Transactions $transactions,
        private ?LoggerInterface $logger = null,
    ) {
    }

    /** @return list<string> the names of the transports, or the type of the port */
    public function targetsOf(Envelope $envelope, Destination $destination): array
    {
        return (null === $destination->port ? $destination->transports : [$destination->port])
            ?: $this->transports->namesFor($envelope)
            ?: throw new \RuntimeException('The message is routed to no transport. Add it to "framework.messenger.routing".');
    }

    public function publish(Envelope $envelope, Destination $destination, string $target): void
    {
        if (null !== $destination->port) {
            $port = $this->whitelist->port($destination->port, (string) $destination->method);
            $this->transactions->run(static fn () => $port->{$destination->method}($envelope->getMessage()));

            return;
        }
        $sender = $this->transports->get($target, $envelope);
        $send = static fn () => $sender->send($envelope->with(new SentStamp($sender::class, $target)));
        if ($sender instanceof AmqpTransport) {
            $this->turnOnConfirms($sender, $target);
            $send();
        } else {
            // It may use the database. The savepoint keeps its failure from aborting the relay's transaction.
            $this->transactions->run($send);
        }
    }

    public static function isOutage(\Throwable $error): bool
    {
        foreach (self::OUTAGES as $class) {
            if ($error instanceof $class) {
                return true;
            }
        }

        return null !== $error->getPrevious() && self::isOutage($error->getPrevious());
    }

    /**
     * Without `confirm_timeout`, the AMQP transport returns before RabbitMQ has the message, and a row would be marked as
     * sent on a guess. Messenger has no way to set the option for one process, so this reaches into its connection.
     */
    private function turnOnConfirms(AmqpTransport $transport, string $name): void
    {
        if (isset($this->prepared[$name])) {
            return;
        }
        $this->prepared[$name] = true;
        $timeout = self::CONFIRM_TIMEOUT_IN_SECONDS;
        try {
            $connection = (fn (): object => $this->connection)->call($transport);
            (function () use ($timeout): void {
                if (!\is_array($this->connectionOptions ?? null)) {
                    throw new \LogicException('This version of Messenger keeps its options elsewhere.');
                }
                if ('' === ($this->connectionOptions['confirm_timeout'] ?? '')) {
                    $this->clear();
                    $this->connectionOptions['confirm_timeout'] = $timeout;
                }
            })->call($connection);
        } catch (\Throwable $error) {
            $this->logger?->error('Cannot turn on publisher confirms for "{transport}". Make sure that it has the option "confirm_timeout".', ['transport' => $name, 'exception' => $error]);
        }
    }
}
