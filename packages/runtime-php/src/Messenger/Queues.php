<?php

declare(strict_types=1);

namespace Outboxify\Bundle\Messenger;

use Psr\Container\ContainerInterface;
use Symfony\Component\DependencyInjection\Attribute\AsTaggedItem;
use Symfony\Component\DependencyInjection\Attribute\Target;
use Symfony\Component\Messenger\Envelope;
use Symfony\Component\Messenger\Stamp\SentToFailureTransportStamp;
use Symfony\Component\Messenger\Transport\Serialization\SerializerInterface;
use Symfony\Component\Messenger\Transport\TransportFactoryInterface;
use Symfony\Component\Messenger\Transport\TransportInterface;

/**
 * @internal knows which queue a transport reads on this host. Messenger shows a DSN only to the transport factories, so
 *           this is among the first of them, and supports none.
 */
#[AsTaggedItem(priority: 1024)]
final class Queues implements TransportFactoryInterface
{
    /** This class need not be installed. */
    private const AMQP_STAMP = 'Symfony\Component\Messenger\Bridge\Amqp\Transport\AmqpReceivedStamp';

    /** The options that select a queue. Others, such as Redis's `consumer`, differ between the readers of one queue. */
    private const NAMING_OPTION =
        '/(?:queue|group|stream|topic|subscription|tube|table|channel|dbindex)s?' . '[._]?(?:name|id|url|\d+)?$/i';

    /** The readers of one queue may reach these brokers through different nodes. */
    private const BROKER = '/amqp|redis|valkey|kafka|beanstalkd/';

    /** @var array<string, array> what selects the queue, by transport */
    private array $settings = [];

    public function __construct(#[Target('outboxReceivers')] private ContainerInterface $outboxReceivers) {}

    public function supports(string $dsn, array $options): bool
    {
        if (isset($options['transport_name'])) {
            $this->settings[$options['transport_name']] = self::readSettings($dsn, $options);
        }

        return false;
    }

    public function createTransport(string $dsn, array $options, SerializerInterface $serializer): TransportInterface
    {
        throw new \LogicException('This factory supports no DSN.');
    }

    /**
     * Returns a hash of the queue that an envelope was first received from.
     *
     * @param string|null $failedIn the result for its last failed delivery, perhaps on another host
     */
    public function identify(Envelope $envelope, string $transport, ?string $failedIn = null): string
    {
        $original = $envelope->last(SentToFailureTransportStamp::class)?->getOriginalReceiverName() ?? $transport;
        if ($original !== $transport) {
            return $failedIn ?? $this->hash($original, null);
        }
        // One transport may read several of RabbitMQ's queues.
        $stamps = $envelope->all()[self::AMQP_STAMP] ?? [];

        return $this->hash($transport, array_pop($stamps)?->getQueueName());
    }

    private function hash(string $transport, ?string $queue): string
    {
        try {
            $this->outboxReceivers->get($transport);
        } catch (\Throwable) {
            // A transport that cannot be built here is known by its name alone.
        }
        $settings = array_replace($this->settings[$transport] ?? [], null === $queue ? [] : ['queues' => [$queue]]);

        return hash('sha256', serialize([$transport, $settings]));
    }

    private static function readSettings(string $dsn, array $options): array
    {
        preg_match('~^([^:]*):?/{0,2}(?:[^/?]*@)?([^/?]*)([^?]*)\??(.*)~s', $dsn, $parts);
        [, $scheme, $host, $path, $query] = $parts;
        parse_str($query, $inDsn);
        $all = array_replace_recursive($options, $inDsn);
        $queues = array_map('strval', array_keys((array) ($all['queues'] ?? [])));
        if (str_starts_with($scheme, 'amqp')) {
            $segments = explode('/', trim($path, '/'));

            return [
                'vhost' => $all['vhost'] ?? (urldecode($segments[0]) ?: '/'),
                'queues' => $queues ?: [$all['exchange']['name'] ?? ($segments[1] ?? 'messages')],
            ];
        }

        return [
            'host' => 1 === preg_match(self::BROKER, $scheme) ? '' : $host,
            // Redis has /stream/group/consumer.
            'path' => \array_slice(explode('/', $path), 1, 1 === preg_match('/^(?:redis|valkey)/', $scheme) ? 2 : null),
            'queues' => $queues,
            // Transports disagree on which of the two wins.
            'names' => [self::findNames($options), self::findNames($inDsn)],
        ];
    }

    /** @return array<string, string> by the option's path */
    private static function findNames(array $options, string $prefix = ''): array
    {
        $names = [];
        foreach ($options as $key => $value) {
            if (\is_array($value)) {
                $names += self::findNames($value, "$prefix$key.");
            } elseif (\is_scalar($value) && 1 === preg_match(self::NAMING_OPTION, $prefix . $key)) {
                $names[$prefix . $key] = (string) $value;
            }
        }
        ksort($names);

        return $names;
    }
}
