// Keeps a row from any broker but the one that its handler used. Another environment may share the database or have
// restored a dump of it, and its broker would take the message without complaint.
import { URL } from 'url';
import { propertyOf } from '../../common/reflection.js';
import type { BrokerServer, CapturedRoute } from '../../message/delivery.js';

interface Difference {
  readonly meant: string;
  readonly actual: string;
  /** Tells how to declare two addresses as one. Empty if the hosts are the same. */
  readonly alias: string;
}

/** By the scheme of a URL. */
const defaultPorts: Readonly<Record<string, number | undefined>> = {
  amqp: 5672,
  amqps: 5671,
  http: 80,
  mqtt: 1883,
  mqtts: 8883,
  redis: 6379,
  rediss: 6379,
};

/**
 * Returns the server at a client's configured addresses: URLs, `host:port` or objects, alone or in a list. It leaves out
 * their credentials. Undefined if one of them cannot be read, as for a function.
 */
export function toServer(configured: unknown, defaultPort: number): BrokerServer | undefined {
  const hosts = [configured].flat().map((each) => toHost(each, defaultPort));
  if (hosts.length === 0 || hosts.includes(null)) return undefined;
  return { address: Array.from(new Set(hosts)).sort().join(',') };
}

function toHost(given: unknown, defaultPort: number): string | null {
  const url = toUrl(propertyOf(given, 'url') ?? given);
  const read = (name: string): unknown => propertyOf(url ?? given, name);
  const host = read('hostname') ?? read('host');
  if (typeof host !== 'string' || host === '') return null;
  const port = Number(read('port')) || (defaultPorts[String(read('protocol')).replace(':', '')] ?? defaultPort);
  return `${host.toLowerCase()}:${port}`;
}

/** Returns null for anything but a URL or `host:port`. */
export function toUrl(given: unknown): URL | null {
  if (typeof given !== 'string') return null;
  try {
    return new URL(given.includes('://') ? given.trim() : `tcp://${given.trim()}`);
  } catch {
    return null;
  }
}

/** Returns null if both may be one server. What either does not tell is not compared. */
export function compareServers(
  { transport }: CapturedRoute,
  meant: BrokerServer | undefined,
  actual: BrokerServer | undefined,
): Difference | null {
  if (meant === undefined || actual === undefined) return null;
  const differs = (one: unknown, other: unknown): boolean => one !== undefined && other !== undefined && one !== other;
  const [meantHosts, actualHosts] = [meant.address?.split(','), actual.address?.split(',')];
  const isSameHost = meantHosts === undefined || actualHosts === undefined || overlap(meantHosts, actualHosts);
  // A channel of Redis belongs to the whole server.
  const isOtherDatabase = transport !== 'redis-pubsub' && differs(meant.database, actual.database);
  if (isSameHost && !isOtherDatabase && !differs(meant.virtualHost, actual.virtualHost)) return null;
  const alias = ` If both are one server, set OUTBOX_SAME_SERVERS=${meantHosts?.[0] ?? ''}=${actualHosts?.[0] ?? ''}.`;
  return { meant: describeServer(meant), actual: describeServer(actual), alias: isSameHost ? '' : alias };
}

function describeServer({ address = 'Redis', database, virtualHost }: BrokerServer): string {
  if (database !== undefined) return `${address}, database ${database}`;
  return virtualHost === undefined ? address : `${address}, virtual host '${virtualHost}'`;
}

/** `OUTBOX_SAME_SERVERS` lists the names of one server with `=` between them, and servers with commas. `*` stands for any address. */
function overlap(meant: readonly string[], actual: readonly string[]): boolean {
  const servers = (process.env['OUTBOX_SAME_SERVERS'] ?? '').split(',').map((names) => names.split('=').map(normalize));
  const isSame = (one: string, other: string): boolean =>
    one === other || servers.some((names) => (names.includes(one) || names.includes('*')) && names.includes(other));
  return meant.some((one) => actual.some((other) => isSame(normalize(one), normalize(other))));
}

function normalize(address: string): string {
  return address
    .trim()
    .toLowerCase()
    .replace(/[[\]]/g, '')
    .replace(/^(?:127\.0\.0\.1|0\.0\.0\.0|::1)(?=:\d+$)/, 'localhost');
}
