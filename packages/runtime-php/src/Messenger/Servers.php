<?php

declare(strict_types=1);

namespace Outboxify\Bundle\Messenger;

use Outboxify\Bundle\Scope\ScopeSwitch;
use Symfony\Component\DependencyInjection\Attribute\AsTaggedItem;
use Symfony\Component\Messenger\Transport\Serialization\SerializerInterface;
use Symfony\Component\Messenger\Transport\TransportFactoryInterface;
use Symfony\Component\Messenger\Transport\TransportInterface;

/**
 * Knows the broker's address of each transport that has been built. Messenger shows a DSN only to the transport
 * factories, so this is the first of them, and supports none.
 */
#[AsTaggedItem(priority: 1024)]
final class Servers implements TransportFactoryInterface
{
    private const DEFAULT_PORTS = ['amqp' => 5672, 'amqps' => 5671, 'redis' => 6379, 'rediss' => 6379];

    /** @var array<string, string> by transport */
    private array $addresses = [];

    public function supports(string $dsn, array $options): bool
    {
        $address = self::toAddress($dsn);
        if (null !== $address && isset($options['transport_name'])) {
            $this->addresses[$options['transport_name']] = $address;
        }

        return false;
    }

    public function createTransport(string $dsn, array $options, SerializerInterface $serializer): TransportInterface
    {
        throw new \LogicException('This factory supports no DSN.');
    }

    /**
     * Returns what a row says about its servers, such as `async=rabbit:5672&audit=redis-1:6379,redis-2:6379`.
     *
     * @param string[] $transports
     */
    public function describe(array $transports): ?string
    {
        $known = array_intersect_key($this->addresses, array_flip($transports));
        $pairs = array_map(static fn($name, string $address): string => "$name=$address", array_keys($known), $known);

        return [] === $pairs ? null : implode('&', $pairs);
    }

    /** Throws if a transport that has been built leads to another server than the one in a row's description. */
    public function assertSame(string $transport, string $description): void
    {
        $own = $this->addresses[$transport] ?? null;
        foreach (null === $own ? [] : explode('&', $description) as $pair) {
            [$name, $meant] = explode('=', $pair, 2) + [1 => ''];
            if ($name === $transport && !self::overlap($meant, $own)) {
                throw OtherServerException::create($description, $meant, $own);
            }
        }
    }

    /** Returns the hosts of a DSN, with commas between them, or null if one cannot be read. */
    private static function toAddress(string $dsn): ?string
    {
        $hosts = array_map(static fn(string $url): ?string => self::toHost($url), self::listUrls($dsn));
        sort($hosts);

        return [] === $hosts || \in_array(null, $hosts, true) ? null : implode(',', array_unique($hosts));
    }

    /**
     * A cluster is written `redis://a,redis://b`, `kafka://a,b` or `redis:?host[a]&host[b]`.
     *
     * @return list<string> a URL for each host, without credentials
     */
    private static function listUrls(string $dsn): array
    {
        $urls = [];
        foreach (preg_split('~,(?=[a-z][\w+.-]*://)~i', $dsn) as $url) {
            // A further `@` before the query may end a password, of which no part must be stored.
            if (1 !== preg_match('~^([\w+.-]+):(?://(?:[^/?#]*@)?([^/?#]*))?([^?@]*)(\?.*)?$~Ds', $url, $parts)) {
                return [];
            }
            [, $scheme, $authority, $path, $query] = $parts + [4 => ''];
            preg_match_all('/[?&]host\[([^\]]+)\]/', $query, $listed);
            foreach ('' === $authority ? $listed[1] : explode(',', $authority) as $host) {
                $urls[] = "$scheme://$host$path";
            }
        }

        return $urls;
    }

    /** Returns the host and port, with RabbitMQ's virtual host or the account of SQS. */
    private static function toHost(string $given): ?string
    {
        $url = parse_url($given);
        if (!isset($url['scheme'], $url['host']) || \in_array($url['scheme'], ['doctrine', 'in-memory'], true)) {
            return null;
        }
        $port = $url['port'] ?? (self::DEFAULT_PORTS[$url['scheme']] ?? null);
        [$segment] = explode('/', ltrim($url['path'] ?? '', '/'));
        $hasTenant =
            \in_array($url['scheme'], ['amqp', 'amqps', 'https'], true) && '' !== trim(urldecode($segment), '/');

        return strtolower($url['host']) . (null === $port ? '' : ":$port") . ($hasTenant ? "/$segment" : '');
    }

    private static function overlap(string $meant, string $own): bool
    {
        foreach (explode(',', $meant) as $one) {
            foreach (explode(',', $own) as $other) {
                if (self::areSame($one, $other)) {
                    return true;
                }
            }
        }

        return false;
    }

    /** `OUTBOX_SAME_SERVERS` has `=` between the names of one server, and commas between servers. `*` is any name. */
    private static function areSame(string $meant, string $own): bool
    {
        $normalize = static fn(string $address): string => preg_replace(
            '/^(?:127\.0\.0\.1|\[::1\])(?=:|$)/',
            'localhost',
            strtolower(trim($address)),
        );
        [$meant, $own] = [$normalize($meant), $normalize($own)];
        foreach (explode(',', ScopeSwitch::readVariable('OUTBOX_SAME_SERVERS')) as $server) {
            $names = array_map($normalize, explode('=', $server));
            if (\in_array($own, $names, true) && [] !== array_intersect([$meant, '*'], $names)) {
                return true;
            }
        }

        return $meant === $own;
    }
}
