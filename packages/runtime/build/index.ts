// The package's entry.
import type { RuntimeSettings } from './common/settings.js';

/** A data layer, a dialect, or a library for metrics or traces. It loads its own variants of the runtime's modules. */
export interface Adapter<Kind extends string = string> {
  readonly kind: Kind;
  readonly name: string;
  readonly modules: Readonly<Record<string, (() => unknown) | undefined>>;
}

/** The argument of `configure`: the names of the tables, and the adapters of the service's stack. */
export interface Configuration extends Omit<RuntimeSettings, 'name'> {
  /** The oldest version of this package that the project's code runs on. */
  readonly minVersion?: string;
  /** The ORM or driver, imported from `data-layers/<name>`. */
  readonly dataLayer: Adapter<'dataLayer'>;
  /** The database, imported from `dialects/<name>`. */
  readonly dialect: Adapter<'dialect'>;
  /** The metrics library, imported from `metrics/<name>`. Without one, `scopeMetrics` returns the metrics as text. */
  readonly metrics?: Adapter<'metrics'>;
  /** The tracing library, imported from `tracing/<name>`. It supplies the column `traceparent`. */
  readonly tracing?: Adapter<'tracing'>;
}

/** Importing a data layer adds its `Database` and `Transaction` types here. */
// eslint-disable-next-line @typescript-eslint/no-empty-object-type
export interface DataLayers {}

// eslint-disable-next-line @typescript-eslint/no-require-imports
const manifest = require('../package.json') as { readonly name: string; readonly version: string };
const { version } = manifest;
/** A service that has the package under its own name shares no settings and no state with the others. */
export const instanceName = manifest.name.replace('@outboxify/runtime', 'package');
/** All instances of one name in a process share their state, so their settings are compared through a global. */
const firstSettings = Symbol.for(`outboxify.settings.v1${instanceName.slice('package'.length)}`);
let current: Configuration | undefined;
const waiting: (() => void)[] = [];

/** Call this before the package is used. A further call must give the same settings. */
export function configure(given: Configuration): void {
  const { minVersion = version, insertsAtCommit = false, ...settings } = given;
  if (version.localeCompare(minVersion, 'en', { numeric: true }) < 0)
    fail(`version ${version} is installed, but this project needs ${minVersion} or later. Update the dependency.`);
  for (const kind of ['dataLayer', 'dialect'] as const)
    if (given[kind]?.kind !== kind) fail(`configure() needs '${kind}', as this package provides it.`);
  for (const key of ['outbox', 'inbox', 'schema', 'columns'] as const)
    if (given[key] === undefined) fail(`configure() needs '${key}'.`);
  const first = (Reflect.get(globalThis, firstSettings) ?? settings) as object;
  const differing = Object.keys({ ...first, ...settings }).filter(
    (key) => JSON.stringify(Reflect.get(first, key)) !== JSON.stringify(Reflect.get(settings, key)),
  );
  if (differing.length > 0)
    fail(
      `this process has two configurations, which differ in '${differing.join("', '")}'. Run each service in a process of its own.`,
    );
  Reflect.set(globalThis, firstSettings, first);
  // Services in one process may be updated one by one.
  current = { ...given, insertsAtCommit: insertsAtCommit && current?.insertsAtCommit !== false };
  for (const call of waiting.splice(0)) call();
  // eslint-disable-next-line @typescript-eslint/no-require-imports
  require('./lent.js');
}

export function isConfigured(): boolean {
  return current !== undefined;
}

export function afterConfiguration(call: () => void): void {
  waiting.push(call);
}

/** Returns what `configure` was given. */
export function configuration(): Configuration {
  return current ?? fail("it was loaded before configure(). Import the service's 'outbox/runtime-settings' first.");
}

/** Loads the configured variant of a module. The data layer's variant takes precedence over the dialect's. */
export function loadVariant(name: string, fallback?: () => unknown): unknown {
  const { dataLayer, dialect, metrics, tracing } = configuration();
  const load = [dataLayer, dialect, metrics, tracing].map((each) => each?.modules[name]).find(Boolean) ?? fallback;
  return load === undefined ? fail(`'${name}' does not exist for ${dataLayer.name} on ${dialect.name}.`) : load();
}

function fail(problem: string): never {
  throw new Error(`${manifest.name}: ${problem}`);
}
