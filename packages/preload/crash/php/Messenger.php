<?php

declare(strict_types=1);

namespace Outboxify\Crash;

use Symfony\Component\Messenger\Bridge\Amqp\Transport\AmqpReceivedStamp;
use Symfony\Component\Messenger\Bridge\Doctrine\Transport\DoctrineTransport;
use Symfony\Component\Messenger\Bridge\Redis\Transport\RedisReceivedStamp;
use Symfony\Component\Messenger\Envelope;
use Symfony\Component\Messenger\Stamp\RedeliveryStamp;
use Symfony\Component\Messenger\Stamp\SentToFailureTransportStamp;

/** Observes Messenger's transports and its worker. */
final class Messenger
{
    /** The host in a DSN of these schemes is no machine. */
    private const WITHOUT_SERVER = '/^(?:doctrine|sync|in-memory|schedule|test):/';

    /** By default, the message of a killed worker comes back after an hour, and PostgreSQL is asked each minute. */
    private const TIMERS = [
        '/^doctrine:/' => ['redeliver_timeout' => 3, 'check_delayed_interval' => 200, 'get_notify_timeout' => 100],
        '/^(?:redis|valkey)s?:/' => ['redeliver_timeout' => 3, 'claim_interval' => 500],
    ];

    /** The publish that `doctrine://` is about to insert. */
    public static ?array $inserting = null;

    /** @var \WeakMap<object, string> the names of transports */
    private static \WeakMap $names;

    /** @var \WeakMap<object, array> the rows of messages from `doctrine://` */
    private static \WeakMap $rows;

    public static function observe(): void
    {
        [self::$names, self::$rows] = [new \WeakMap(), new \WeakMap()];
        $root = 'Symfony/Component/Messenger';
        Hooks::around("$root/Transport/TransportFactory", 'createTransport', [self::class, 'createTransport']);
        Hooks::around("$root/Bridge/\w+/Transport/\w+Transport", 'send', [self::class, 'send']);
        Hooks::around("$root/Bridge/Doctrine/Transport/\w+Receiver", 'createEnvelopeFromData', [self::class, 'decode']);
        Hooks::around("$root/Worker", 'run', [self::class, 'consume']);
        Hooks::around("$root/Worker", 'handleMessage', [self::class, 'handle']);
    }

    /** Some transports connect when they are built, so the guard cannot wait for a send. */
    public static function createTransport(\Closure $method, array $arguments): object
    {
        [$dsn, $options] = $arguments;
        if (!preg_match(self::WITHOUT_SERVER, $dsn)) {
            Guard::check(...self::listHosts($dsn, $options));
        }
        foreach (self::TIMERS as $scheme => $timers) {
            foreach (preg_match($scheme, $dsn) ? $timers : [] as $name => $value) {
                $arguments[0] = preg_replace("/(?<=[?&]$name=)\d+/", "$value", $arguments[0]);
                $arguments[1][$name] = $value;
            }
        }
        $transport = $method(...$arguments);
        self::$names[$transport] = $options['transport_name'] ?? null;

        return $transport;
    }

    public static function send(\Closure $method, array $arguments, object $transport): Envelope
    {
        [$envelope] = $arguments;
        if ($envelope->last(RedeliveryStamp::class) || $envelope->last(SentToFailureTransportStamp::class)) {
            return $method(...$arguments);
        }
        $message = $envelope->getMessage();
        $destination = (string) (self::$names[$transport] ?? Values::shorten($transport::class));
        $name = Values::shorten($message::class);
        $publish = [
            'type' => 'publish',
            'key' => "$destination/$name",
            'stack' => Events::captureStack(),
            'messages' => [['destination' => $destination, 'name' => $name, 'body' => Values::toProperties($message)]],
        ];
        if ($transport instanceof DoctrineTransport) {
            self::$inserting = $publish;
            try {
                return $method(...$arguments);
            } finally {
                self::$inserting = null;
            }
        }
        $publish['startedAt'] = Events::now();
        $sent = $method(...$arguments);
        Events::writeSteps($publish);

        return $sent;
    }

    public static function decode(\Closure $method, array $arguments): Envelope
    {
        $envelope = $method(...$arguments);
        self::$rows[$envelope->getMessage()] = $arguments[0];

        return $envelope;
    }

    public static function consume(\Closure $method, array $arguments): mixed
    {
        Units::leave();
        Events::write(['type' => 'consume']);

        return $method(...$arguments);
    }

    public static function handle(\Closure $method, array $arguments): mixed
    {
        $label = 'job ' . Values::shorten($arguments[0]->getMessage()::class);

        return Units::run('job', $label, static fn() => $method(...$arguments), self::describeDelivery($arguments[0]));
    }

    /** @return array{jobId?: string, isAgain: bool} */
    private static function describeDelivery(Envelope $envelope): array
    {
        $row = self::$rows[$envelope->getMessage()] ?? [];
        $entryId = $envelope->last(RedisReceivedStamp::class)?->getId();
        // Redis does not say whether an entry was claimed, but a stream never uses an id twice.
        $marker = getenv('OUTBOXIFY_CRASH') . '/entry-' . md5($entryId . $envelope->getMessage()::class);
        $isAgain =
            (null !== $entryId && !@mkdir($marker)) ||
            isset($row['delivered_at']) ||
            $envelope->last(RedeliveryStamp::class) ||
            $envelope->last(AmqpReceivedStamp::class)?->getAmqpEnvelope()->isRedelivery();

        return ['isAgain' => $isAgain] + array_filter(['jobId' => (string) ($row['id'] ?? $entryId)]);
    }

    /** @return list<string> */
    private static function listHosts(string $dsn, array $options): array
    {
        parse_str(explode('?', $dsn, 2)[1] ?? '', $query);
        // SQS has the host `default` beside an endpoint, and Redis lists further servers as the keys of `host`.
        $url = str_starts_with($dsn, 'sqs:') ? $query['endpoint'] ?? $options['endpoint'] ?? $dsn : $dsn;
        preg_match_all('~(?:^|,)[\w+-]+:(?://)?(?:[^/]*@)?(\[[^]]*]|[^:/?,]*)~', $url, $matches);
        $hosts = $matches[1];
        foreach ([$query['host'] ?? [], $options['host'] ?? []] as $further) {
            foreach ((array) $further as $key => $host) {
                $hosts[] = preg_replace('/(?<!:):\d+$/', '', \is_string($key) ? $key : (string) $host);
            }
        }

        return $hosts;
    }
}
