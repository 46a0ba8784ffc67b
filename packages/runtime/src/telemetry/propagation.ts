// Carries a request's trace context and baggage to a later send. It uses what OpenTelemetry's SDK has registered for
// the process, because a service with automatic instrumentation need not depend on any of its packages.

/** The fields that the service's propagators write, such as `traceparent` and `baggage`. */
export type TraceFields = Readonly<Record<string, string>>;

interface Context {
  getValue(key: symbol): unknown;
  setValue(key: symbol, value: unknown): Context;
  deleteValue(key: symbol): Context;
}

interface Registered {
  readonly context?: { active(): Context; with<T>(context: Context, run: () => T): T };
  readonly propagation?: {
    inject(context: Context, fields: TraceFields, setter: object): void;
    extract(context: Context, fields: TraceFields, getter: object): Context;
  };
}

const apiKey = Symbol.for('opentelemetry.js.api.1');
const suppressionKey = Symbol.for('OpenTelemetry SDK Context Key SUPPRESS_TRACING');

const accessor = {
  keys: (fields: TraceFields): string[] => Object.keys(fields),
  get: (fields: TraceFields, name: string): string | undefined => fields[name],
  set: (fields: TraceFields, name: string, value: unknown): boolean => Reflect.set(fields, name, String(value)),
};

function findRegistered(): Registered {
  return (Reflect.get(globalThis, apiKey) as Registered | undefined) ?? {};
}

/** Returns null without OpenTelemetry, or if there is nothing to pass on. */
export function readTraceFields(): TraceFields | null {
  const { context, propagation } = findRegistered();
  if (context === undefined || propagation === undefined) return null;
  const fields = {};
  propagation.inject(context.active(), fields, accessor);
  return Object.keys(fields).length === 0 ? null : fields;
}

/** Sends in a stored context. Nothing of the active one is kept, since another request may have started recovery. */
export function sendInTrace<T>(fields: TraceFields, send: () => T): T {
  const { context, propagation } = findRegistered();
  if (context === undefined || propagation === undefined) return send();
  return context.with(propagation.extract(createContext(new Map()), fields, accessor), send);
}

/** Keeps a client's instrumentation from replacing the trace context in the messages' headers. */
export function sendUntraced<T>(send: () => T): T {
  const { context } = findRegistered();
  return context === undefined ? send() : context.with(createContext(new Map([[suppressionKey, true]])), send);
}

function createContext(values: ReadonlyMap<symbol, unknown>): Context {
  const setValue = (key: symbol, value?: unknown): Context => createContext(new Map(values).set(key, value));
  return { getValue: (key) => values.get(key), setValue, deleteValue: setValue };
}
