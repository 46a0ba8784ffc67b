<?php

declare(strict_types=1);

namespace Acme\Shop\Bus;

use Symfony\Component\Messenger\Envelope;
use Symfony\Component\Messenger\Exception\TransportException;
use Symfony\Component\Messenger\Stamp\NonSendableStampInterface;
use Symfony\Component\Messenger\Transport\Serialization\SerializerInterface;
use Symfony\Component\Messenger\Transport\TransportFactoryInterface;
use Symfony\Component\Messenger\Transport\TransportInterface;

/** Appends what it sends to `sent.jsonl`. The files `<name>.down`, `.leaks`, `.refuses`, `.rejects-<order>`, `.slow` and `.hangs` make it misbehave. */
final class FileTransport implements TransportInterface, TransportFactoryInterface
{
    public function __construct(private string $name = '')
    {
    }

    public function supports(string $dsn, array $options): bool
    {
        return str_starts_with($dsn, 'file://');
    }

    public function createTransport(string $dsn, array $options, SerializerInterface $serializer): TransportInterface
    {
        return new self(substr($dsn, 7));
    }

    public function send(Envelope $envelope): Envelope
    {
        $is = fn (string $state): bool => file_exists(getenv('WORK_DIR')."/$this->name.$state");
        clearstatcache();
        match (true) {
            isset($GLOBALS['transportError']) => throw $GLOBALS['transportError'],
            $is('leaks') => throw new TransportException("No answer from amqp://shop:s3cret@broker/%2f\n".serialize($envelope->getMessage())),
            $is('down') => throw new TransportException('The broker is down.'),
            $is('times-out') => [file_put_contents(getenv('WORK_DIR').'/attempts', 'x', \FILE_APPEND), sleep(3), throw new TransportException('No answer.')],
            $is('rejects-'.($envelope->getMessage()->orderId ?? '')) => throw new TransportException('HTTP 400.'),
            $is('refuses') => throw new \DomainException("Refused \xFF\0 ü."),
            $is('slow') => usleep(10000),
            default => null,
        };
        $stamps = array_merge(...array_values($envelope->withoutStampsOfType(NonSendableStampInterface::class)->all()));
        $find = static fn (string $getter): mixed => array_values(array_map(static fn (object $stamp) => $stamp->$getter(), array_filter($stamps, static fn (object $stamp): bool => method_exists($stamp, $getter))))[0] ?? null;
        $line = [
            'transport' => $this->name,
            'orderId' => $envelope->getMessage()->orderId ?? null,
            'eventId' => $find('getEventId') ?? (preg_match('/outbox_event_id:([\w-]+)/', serialize($stamps), $carried) ? $carried[1] : null),
            'delay' => $find('getDelay'),
            'bus' => $find('getBusName'),
            'bytes' => base64_encode(serialize($envelope->getMessage())),
        ];
        file_put_contents(getenv('WORK_DIR').'/sent.jsonl', json_encode($line)."\n", \FILE_APPEND | \LOCK_EX);
        while ($is('hangs')) {
            usleep(5000);
            clearstatcache();
        }

        return $envelope;
    }

    public function get(): iterable
    {
        return [];
    }

    public function ack(Envelope $envelope): void
    {
    }

    public function reject(Envelope $envelope): void
    {
    }
}
