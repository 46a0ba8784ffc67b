// A shared library does not depend on this package. Its generated folder finds these exports through a global.

/** Returns the module that has an export. */
type Load = () => Readonly<Record<string, unknown>> | undefined;

interface Lender {
  find?: (name: string) => unknown;
  /** The calls that libraries have made before a service was loaded. */
  readonly waiting: (() => unknown)[];
}

const key = Symbol.for('outboxify.lender.v1');
const shared = globalThis as unknown as { [key]?: Lender };

/** Adds exports, by their names. A later service in the process may add others. */
export function lend(loaders: Readonly<Record<string, Load | undefined>>): void {
  const lender = (shared[key] ??= { waiting: [] });
  const earlier = lender.find;
  lender.find = (name) => loaders[name]?.()?.[name] ?? earlier?.(name);
  for (const call of lender.waiting.splice(0)) call();
}
