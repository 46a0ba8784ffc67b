// Up to pg 8.23.0, a statement with parameters marks its connection as ending. From then on, pg reports ECONNRESET and
// EPIPE as "Connection terminated unexpectedly", without a code. A service may never send parameters, as with
// pg-promise, so the runtime's statements must not leave that mark.

import { hasMethod, propertyOf } from '../../common/reflection.js';

interface Protocol {
  _ending: unknown;
  bind(...args: unknown[]): void;
  sync(): void;
}

const runtimeValues = new WeakSet<object>();

/** Returns a copy of a statement's parameters, by which `keepResetErrors` recognises a statement of the runtime. */
export function asRuntimeValues(values: readonly unknown[]): unknown[] {
  const copy = values.slice();
  runtimeValues.add(copy);
  return copy;
}

/** Call it once for each client. The native client has no protocol, and needs nothing. */
export function keepResetErrors(client: object): void {
  const connection = propertyOf(client, 'connection');
  if (!hasMethod(connection, 'bind') || !hasMethod(connection, 'sync')) return;
  const protocol = connection as Protocol;
  const bind = protocol.bind.bind(protocol);
  const sync = protocol.sync.bind(protocol);
  let isOfRuntime = false;
  protocol.bind = (...args): void => {
    isOfRuntime = runtimeValues.has(propertyOf(args[0], 'values') as object);
    bind(...args);
  };
  protocol.sync = (): void => {
    const wasEnding = protocol._ending;
    sync();
    if (isOfRuntime) protocol._ending = wasEnding;
  };
}
