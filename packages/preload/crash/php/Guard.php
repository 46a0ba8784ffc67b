<?php

declare(strict_types=1);

namespace Outboxify\Crash;

/** Stops a process before it connects to another machine. */
final class Guard
{
    /** @param string ...$hosts names, addresses or the paths of Unix sockets */
    public static function check(string ...$hosts): void
    {
        foreach ($hosts as $given) {
            $host = strtolower(trim($given, ' []'));
            if (!\in_array($host, Events::readPlan()['hosts'] ?? [], true) && !self::isThisMachine($host)) {
                Events::write(['type' => 'remote', 'host' => $host]);
                Events::stop();
            }
        }
    }

    private static function isThisMachine(string $host): bool
    {
        if ('' === $host || 'localhost' === $host || '/' === $host[0]) {
            return true;
        }
        // A name under `.invalid` has no address, whatever a resolver says: RFC 6761.
        if (str_ends_with($host, '.invalid')) {
            return false;
        }
        $addresses = false === inet_pton($host) ? gethostbynamel($host) : [inet_ntop(inet_pton($host))];

        return false !== $addresses && $addresses === array_filter($addresses, [self::class, 'isOwnAddress']);
    }

    private static function isOwnAddress(string $address): bool
    {
        $interfaces = \function_exists('net_get_interfaces') ? net_get_interfaces() : [];
        $own = array_column(array_merge(...array_column($interfaces ?: [], 'unicast')), 'address');

        return str_starts_with($address, '127.') || \in_array($address, ['::1', '::', '0.0.0.0', ...$own], true);
    }
}
