// Checks that the relay or recovery sends a row to the Redis server that the handler used.

import type { CapturedRoute, RedisServer } from '../../message/delivery.js';

/**
 * Redis creates a missing queue or stream without complaint, so a message for another server would be lost, yet confirmed.
 * Returns null if both are one server. Otherwise it describes them, and `alias` tells how to declare two addresses as one.
 */
export function compareServers(
  { transport }: CapturedRoute,
  meant: RedisServer,
  actual: RedisServer,
): { readonly meant: string; readonly actual: string; readonly alias: string } | null {
  const isSameHost =
    meant.address === undefined || actual.address === undefined || isSameAddress(meant.address, actual.address);
  // A channel belongs to the whole server.
  if (isSameHost && (meant.database === actual.database || transport === 'redis-pubsub')) return null;
  const describe = ({ address = 'Redis', database }: RedisServer): string => `${address}, database ${database}`;
  const alias = isSameHost
    ? ''
    : ` If both are one server, set OUTBOX_SAME_SERVERS=${meant.address ?? ''}=${actual.address ?? ''}.`;
  return { meant: describe(meant), actual: describe(actual), alias };
}

/** `OUTBOX_SAME_SERVERS` lists the names of one server with `=` between them, and servers with commas. `*` stands for any address. */
function isSameAddress(one: string, other: string): boolean {
  const normalize = (address: string): string =>
    address
      .trim()
      .toLowerCase()
      .replace(/[[\]]/g, '')
      .replace(/^(?:127\.0\.0\.1|0\.0\.0\.0|::1)(?=:\d+$)/, 'localhost');
  const servers = (process.env['OUTBOX_SAME_SERVERS'] ?? '').split(',').map((names) => names.split('=').map(normalize));
  const [first, second] = [normalize(one), normalize(other)];
  return (
    first === second ||
    servers.some((names) => (names.includes(first) || names.includes('*')) && names.includes(second))
  );
}
