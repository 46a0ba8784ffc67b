// Some clients of Nest keep the error of their first connect for good. If recovery has made that connect, the service's
// requests must not get it.
import { hasMethod, propertyOf } from '../../common/reflection.js';

interface Closable {
  close(): unknown;
}

interface Redis extends NodeJS.EventEmitter {
  readonly status: string;
  disconnect(): void;
}

/** For a client that has never connected, returns what makes it so again after a failed connect. Else null. */
export function prepareReset(client: unknown): (() => unknown) | null {
  const close = (): unknown => (client as Closable).close();
  if (propertyOf(client, 'initialized') === null)
    return () => Promise.resolve(propertyOf(client, 'initialized')).catch(close);
  if (hasMethod(client, 'createRetryStrategy') && !propertyOf(client, 'pubClient')) return () => resetRedis(client);
  if (hasMethod(client, 'setupChannel') && !propertyOf(client, 'client'))
    return () => propertyOf(client, 'channel') ?? close();
  return null;
}

/** Its `close` needs a connection, and turns reconnects off. */
function resetRedis(client: unknown): void {
  const both = ['pubClient', 'subClient'].map((name) => propertyOf(client, name) as Redis | null | undefined);
  if (both.every((each) => each?.status === 'ready')) return;
  for (const each of both) if (hasMethod(each, 'disconnect')) each?.removeAllListeners('end').disconnect();
  Object.assign(client as object, { pubClient: null, subClient: null });
}
