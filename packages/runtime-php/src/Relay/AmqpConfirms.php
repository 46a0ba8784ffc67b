<?php

declare(strict_types=1);

namespace Outboxify\Bundle\Relay;

use Outboxify\Bundle\Messenger\AmqpTransports;
use Outboxify\Bundle\Messenger\SendError;
use Symfony\Component\Messenger\Bridge\Amqp\Transport\AmqpTransport;
use Symfony\Component\Messenger\Bridge\Amqp\Transport\Connection;
use Symfony\Component\Messenger\Envelope;
use Symfony\Component\Messenger\Exception\TransportException;

/**
 * Makes a send through Messenger's AMQP transport fail unless RabbitMQ has confirmed that very message. By itself the
 * transport waits only with the option `confirm_timeout`, and many versions take a late confirm for that of the next
 * message, or ignore a refusal. It has no API for any of this, so the relay lends it a connection of its own.
 */
final class AmqpConfirms
{
    private const RPC_TIMEOUT_IN_SECONDS = 15;
    private const CONFIRM_TIMEOUT_IN_SECONDS = 5;

    /** A worker's own messages wait meanwhile. */
    private const WORKER_TIMEOUT_IN_SECONDS = 2;

    private const PROTOCOL_HEADER = "AMQP\0\0\x09\x01";

    /** @var \WeakMap<AmqpTransport, Connection> connections that wait for confirms, and on which none is outstanding */
    private \WeakMap $clean;

    /** @var \WeakMap<AmqpTransport, AmqpPipeline> */
    private \WeakMap $pipelines;

    /** @var \WeakMap<AmqpTransport, AmqpProbe> */
    private \WeakMap $probes;

    public function __construct(private ?SilentBrokers $silentBrokers = null)
    {
        $this->probes = new \WeakMap();
        $this->pipelines = new \WeakMap();
        $this->clean = new \WeakMap();
    }

    /**
     * With `confirm_timeout`, Messenger returns only after the broker's answer, and throws if none comes in time.
     *
     * @param bool $isOverdue the message may have been sent before, without an answer
     */
    public function send(AmqpTransport $transport, \Closure $send, bool $isOverdue = false): void
    {
        $probe = $this->probes[$transport] ??= new AmqpProbe();
        $connect = fn(): \AMQPChannel => $this->connect($transport, waits: false)->channel();
        // Unlike a message, the probe is confirmed without a write to the broker's disk.
        $probe->assertUnblocked($connect, $isOverdue, max(1, $this->confirmTimeout($transport) / 5));
        $connection = $this->clean[$transport] ?? null;
        unset($this->clean[$transport]);
        // After missed heartbeats, channel() disconnects.
        if (null === $connection || !$connection->channel()->isConnected()) {
            // What has broken this connection has probably broken that one too.
            unset($this->pipelines[$transport]);
            $connection = $this->connect($transport);
        }
        $channel = $connection->channel();
        $isRefused = false;
        // For versions that ignore a refusal. Those that replace these callbacks before each wait throw for it.
        $channel->setConfirmCallback(static fn(): bool => false, static function () use (&$isRefused): bool {
            $isRefused = true;

            return false;
        });
        try {
            self::sendOn($connection, $transport, $send);
        } catch (TransportException $error) {
            if (SendError::isConfirmTimeout($error)) {
                $probe->noteSilence($channel);
            }
            $isRefused = str_contains($error->getMessage(), 'negative acknowledgment') ?: throw $error;
        }
        // Messenger repeats a send on a new channel if the connection breaks, and there it may ignore a refusal.
        if ($channel !== $connection->channel()) {
            throw new TransportException('RabbitMQ has not confirmed the message.');
        }
        $this->clean[$transport] = $connection;
        $probe->noteConfirm();
        if ($isRefused) {
            throw new RefusedException(RefusedException::NACK);
        }
    }

    /**
     * Sends messages without a round trip for each.
     *
     * @param iterable<string, Envelope> $envelopes
     *
     * @return array<string, bool|null> see AmqpPipeline::sendAll()
     */
    public function sendAll(AmqpTransport $transport, iterable $envelopes): array
    {
        try {
            $pipeline = $this->pipelines[$transport] ??= AmqpPipeline::open($this->connect($transport, waits: false));
        } catch (\Exception) {
            return [];
        }
        $sends = static function () use ($envelopes, $pipeline, $transport): \Generator {
            foreach ($envelopes as $key => $envelope) {
                $send = static fn() => $transport->send($envelope);

                yield $key => static fn() => self::sendOn($pipeline->connection, $transport, $send);
            }
        };
        $answers = $pipeline->sendAll($sends(), $this->confirmTimeout($transport));
        if ($pipeline->isBroken) {
            ($this->probes[$transport] ?? null)?->noteSilence($pipeline->channel);
            unset($this->pipelines[$transport]);
        }

        return $answers;
    }

    private function confirmTimeout(AmqpTransport $transport): float
    {
        return AmqpTransports::readConfirmTimeout($transport) ?: $this->limit(self::CONFIRM_TIMEOUT_IN_SECONDS);
    }

    private function limit(int $seconds): int
    {
        return true === $this->silentBrokers?->isInWorker ? self::WORKER_TIMEOUT_IN_SECONDS : $seconds;
    }

    /** @param bool $waits Messenger waits for the confirm of each message */
    private function connect(AmqpTransport $transport, bool $waits = true): Connection
    {
        try {
            $old = \Closure::bind(fn(): Connection => $this->connection, $transport, AmqpTransport::class)();
            $read = fn(): array => [
                $this->connectionOptions,
                $this->exchangeOptions,
                $this->queuesOptions,
                $this->amqpFactory,
            ];
            [$options, $exchange, $queues, $factory] = \Closure::bind($read, $old, Connection::class)();
            // The extension has no limit of its own for the handshake.
            $this->silentBrokers?->assertAnswers("$options[host]:$options[port]", self::PROTOCOL_HEADER);
            $options['confirm_timeout'] = $this->confirmTimeout($transport);
            if (!$waits) {
                unset($options['confirm_timeout']);
            }
            // Closing a connection waits for the broker, and a persistent one would not be closed at all.
            $options['rpc_timeout'] ??= $this->limit(self::RPC_TIMEOUT_IN_SECONDS);
            unset($options['persistent']);

            // This connection reads its confirms by itself.
            return new Connection($options, $exchange, $queues, isset($factory->confirms) ? null : $factory);
        } catch (\Error $error) {
            throw new TransportException(
                'Nothing is sent, because publisher confirms cannot be turned on with this version of ' .
                    'Messenger. Run "outboxify update" with its latest release.',
                0,
                $error,
            );
        }
    }

    /** The transport gets its connection back, because a worker acknowledges its messages on that one. */
    private static function sendOn(Connection $connection, AmqpTransport $transport, \Closure $send): void
    {
        $swap = function () use ($connection, $send): void {
            [$own, $sender, $this->connection] = [$this->connection, $this->sender ?? null, $connection];
            unset($this->sender);
            try {
                $send();
            } finally {
                $this->connection = $own;
                unset($this->sender);
                if (null !== $sender) {
                    $this->sender = $sender;
                }
            }
        };
        \Closure::bind($swap, $transport, AmqpTransport::class)();
    }
}
