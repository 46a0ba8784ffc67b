// Rules for publishes that nothing depends on, and for subscribers that only log, measure or cache.
import { byPattern, byWords } from '../../core/heuristic.js';

/** A topic such as `metrics` or `heartbeat` reports how the service runs, not what it has changed. */
export const TELEMETRY_TOPIC = byPattern(
  'telemetry-topic',
  /^(?:trac(?:es?|ing)|telemetry|metrics?|heartbeats?)(?:[-_.]?(?:events?|spans?|data))?$/i,
);

/** An event such as `cache.invalidate` only drops cached data, so a missed one means stale data for a while. */
export const CACHE_EVENT = byPattern(
  'cache-event',
  /^(?:delete|drop|remove|clear|flush|purge|evict|invalidate|reset|refresh|bust)\w*cache[sd]?$|cache[-_.:]?(?:invalidat|clear|flush|purge|evict|reset|refresh|bust)\w*$|(?:^|[-_.:/])caches?(?:[-_.:/]|$)/i,
);

/** A class such as `UserCache` announces only changes of its cache within the process. */
export const CACHE_CLASS = byPattern('cache-class', /Caches?$/);

/** An event such as `connected` without a message reports the state of a connection. */
export const CONNECTION_EVENT = byPattern(
  'connection-event',
  /^(?:(?:re|dis)?connect(?:ed|ing)?|ready|closed?|open(?:ed)?)$/i,
);

/** What a file with "websocket" in its path publishes on Redis only goes on to browsers. */
export const WEBSOCKET_FILE = byPattern('websocket-file', /web-?sockets?/i);

/** What the constructor of an error class publishes reports the failure, not a change of data. */
export const ERROR_CONSTRUCTOR = byPattern('error-constructor', /(?:Error|Exception)\.constructor$/);

/** Methods such as `inc` and `warn` belong to meters and loggers, whatever they are called on. */
export const METER_METHOD = byWords('meter-method', [
  'labels',
  'observe',
  'inc',
  'dec',
  'startTimer',
  'debug',
  'info',
  'warn',
  'error',
  'trace',
  'verbose',
]);

/** A subscriber that only calls objects such as `logger` or `metrics` can miss an event. */
export const OBSERVING_SUBSCRIBER = byPattern(
  'observing-subscriber',
  /log|metric|cach|gauge|histogram|counter|tracer|telemetry|prometheus/i,
);

/** An object with "redis" in its name is a cache, unless it is told to publish or push. */
export const REDIS_CLIENT = byPattern('redis-client', /redis/i);

/** A method such as `publish` or `lpush` uses Redis as a broker or a queue. */
export const REDIS_SENDING_METHOD = byPattern('redis-sending-method', /publish|push|^xadd$/i);

/** `del(key)` drops an entry of a cache, whatever it is called on. */
export const CACHE_DELETE_METHOD = byWords('cache-delete-method', ['del']);

/** `flushdb` and `flushall` empty a cache, whatever they are called on. */
export const CACHE_FLUSH_METHOD = byPattern('cache-flush-method', /^flush(?:db|all)$/i);
