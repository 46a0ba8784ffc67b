// Parses the Redis URL of a relay's publisher.

import { URL } from 'url';
import type { BrokerServer } from '../../message/delivery.js';
import { toServer } from '../shared/same-server.js';

/** Options of ioredis. */
export interface RedisAddress {
  readonly host?: string;
  readonly port?: number;
  readonly path?: string;
  readonly db?: number;
  readonly username?: string;
  readonly password?: string;
  readonly family?: number;
  readonly tls?: Readonly<Record<string, never>>;
}

/** Reads an address as ioredis does: a URL, `host:port`, or the path of a socket. The query holds further options. */
export function parseRedisUrl(text: string): RedisAddress {
  const url = toUrl(text);
  const { db, family, ...query } = Object.fromEntries(url.searchParams);
  const isSocket = !url.protocol.startsWith('redis');
  const database = (isSocket ? '' : url.pathname.slice(1)) || db;
  return {
    ...query,
    ...(isSocket
      ? { path: decodeURIComponent(url.pathname) }
      : { host: url.hostname.replace(/^\[|\]$/g, '') || 'localhost', port: Number(url.port || 6379) }),
    ...(database ? { db: Number(database) } : {}),
    ...(family ? { family: Number(family) } : {}),
    ...(url.username === '' ? {} : { username: decode(url.username) }),
    ...(url.password === '' ? {} : { password: decode(url.password) }),
    ...(url.protocol === 'rediss:' ? { tls: {} } : {}),
  };
}

/** Returns the server of a publisher. `options` are those of ioredis, which count where the URL says nothing. */
export function serverAt(
  url: string,
  options: { readonly db?: number | undefined; readonly sentinels?: unknown } = {},
): BrokerServer {
  const { host = '', port = 0, path, db = options.db ?? 0 } = parseRedisUrl(url);
  return options.sentinels
    ? { ...toServer(options.sentinels, 26379), database: db }
    : { address: path ?? `${host}:${port}`, database: db };
}

/** Node's own error would carry the password. */
function toUrl(text: string): URL {
  try {
    return new URL(text.includes('://') ? text : `${text.startsWith('/') ? 'unix' : 'redis'}://${text}`);
  } catch {
    throw new Error(
      "The address of Redis is no URL; 'redis://user:password@host:6379/0' is the form that is expected.",
    );
  }
}

/** A password may have a percent sign that escapes nothing. */
function decode(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    return text;
  }
}
