<?php

declare(strict_types=1);

namespace App;

use Symfony\Component\Messenger\Envelope;
use Symfony\Component\Messenger\Transport\Serialization\SerializerInterface;
use Symfony\Component\Messenger\Transport\TransportFactoryInterface;
use Symfony\Component\Messenger\Transport\TransportInterface;

/** Stands in for a Kafka transport, since Debian has no client for PHP. The test copies the topic's records into its file. */
final class TopicTransport implements TransportInterface, TransportFactoryInterface
{
    private const FILE = __DIR__.'/../topic.jsonl';

    private SerializerInterface $serializer;
    private int $offset = 0;

    public function supports(string $dsn, array $options): bool
    {
        return str_starts_with($dsn, 'kafka://');
    }

    public function createTransport(string $dsn, array $options, SerializerInterface $serializer): TransportInterface
    {
        $this->serializer = $serializer;

        return $this;
    }

    public function send(Envelope $envelope): Envelope
    {
        file_put_contents(self::FILE, json_encode($this->serializer->encode($envelope))."\n", \FILE_APPEND);

        return $envelope;
    }

    public function get(): iterable
    {
        $line = file(self::FILE)[$this->offset++] ?? throw new \UnderflowException('The topic has no more records.');

        return [$this->serializer->decode(json_decode($line, true))];
    }

    public function ack(Envelope $envelope): void
    {
    }

    public function reject(Envelope $envelope): void
    {
    }
}
