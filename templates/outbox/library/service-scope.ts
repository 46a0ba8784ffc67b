// This library cannot import a service's outbox, so the files of this folder pass each call on to the service that runs it.

/** The functions of a service's outbox, by name. */
type Runtime = Readonly<Record<string, unknown>>;

type AnyFunction = (...args: unknown[]) => unknown;

/** The package sets `find` when a service configures it, and then runs the calls that have waited. */
interface Lender {
  readonly find?: (name: string) => unknown;
  readonly waiting: (() => unknown)[];
}

/** A library does not have the package's types. This one fits wherever a bus is expected. */
export type Bus = never;

const runtimesKey = Symbol.for('outboxify.runtime.v1');
const lenderKey = Symbol.for('outboxify.lender.v1');
if (!Reflect.has(globalThis, lenderKey)) Reflect.set(globalThis, lenderKey, { waiting: [] });
const lender = Reflect.get(globalThis, lenderKey) as Lender;

/** A process without an outbox may make such calls again and again, and must not keep them all. */
const maxWaiting = 100;

/** Returns a function of the service whose scope or event is running, or null outside these. */
export function fromService<F>(name: string, file: string): F | null {
  const runtimes = Reflect.get(globalThis, runtimesKey) as { getStore(): Runtime | undefined } | undefined;
  const runtime = runtimes?.getStore();
  if (runtime === undefined) return null;
  if (runtime[name] !== undefined) return runtime[name] as F;
  logError(
    `a library's '${name}' is not part of the scope. Import the service's 'outbox/${file}' where it calls withOutbox.`,
  );
  return null;
}

/** Returns an export of the runtime's package, or undefined in a process that lacks it. */
export function fromPackage<Export>(name: string): Export | undefined {
  return lender.find?.(name) as Export | undefined;
}

/** Calls a function of the package, at once or when a service has loaded that. */
export function callPackage(name: string, ...args: unknown[]): void {
  const call = (): unknown => fromPackage<AnyFunction>(name)?.(...args);
  if (lender.find !== undefined) call();
  else if (lender.waiting.length < maxWaiting) lender.waiting.push(call);
}

/** Returns a stand-in for a bus of the package, which is filled on its first use. With `args`, `name` makes the bus. */
export function lendBus(name: string, args?: readonly unknown[]): Bus {
  const get = (bus: object, member: string | symbol): unknown => {
    if (!('transport' in bus))
      Object.assign(bus, args === undefined ? fromPackage(name) : fromPackage<AnyFunction>(name)?.(...args));
    return Reflect.get(bus, member);
  };
  return new Proxy({}, { get }) as Bus;
}

/** False for a stand-in whose bus is not in this process. */
export function isAvailable(bus: unknown): boolean {
  if ((bus as { readonly transport?: string }).transport !== undefined) return true;
  logError(
    "a library's publish is not stored, since this bundle lacks its bus. Export that from the service's 'outbox/index'.",
  );
  return false;
}

function logError(message: string): void {
  fromPackage<{ error(text: string): void }>('log')?.error(message);
}
