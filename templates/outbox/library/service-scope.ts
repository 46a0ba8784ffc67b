import { log } from './telemetry/logger.js';

/** The functions of a service's outbox, by name. */
type Runtime = Readonly<Record<string, unknown>>;

const runtimesKey = Symbol.for('outboxify.runtime.v1');
const shared = globalThis as unknown as { [runtimesKey]?: { getStore(): Runtime | undefined } };

/**
 * This library cannot import a service's outbox, so the files of this folder forward to the service whose `withOutbox`
 * is running. Returns that service's function, or null outside a scope.
 */
export function fromService<F>(name: string, file: string): F | null {
  const runtime = shared[runtimesKey]?.getStore();
  if (runtime === undefined) return null;
  if (runtime[name] !== undefined) return runtime[name] as F;
  log.error(
    `a library's '${name}' is not part of the scope. Import the service's 'outbox/${file}' where it calls withOutbox.`,
  );
  return null;
}
