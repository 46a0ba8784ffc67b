import { deepStrictEqual } from 'assert';
import type { Database } from '../database.js';

export interface Context {
  readonly url: string;
  readonly database: Database;
  /** Unique to this check: the name of its table, its message type and its consumer. */
  readonly name: string;
  /** Inserts a row into that table, as a handler's query would. */
  write(): Promise<unknown>;
}

export interface Check {
  (context: Context): Promise<void>;
  /** The check is left out for a service without a joined pool. */
  readonly needsJoin?: boolean;
}

export type Checks = Readonly<Record<string, Check>>;

export function withJoin(check: Check): Check {
  return Object.assign((context: Context) => check(context), { needsJoin: true });
}

export type Join = <Pool>(pool: Pool) => Pool;

export interface Opened<Database> {
  readonly database: Database;
  close(): Promise<unknown>;
}

export function expectEqual(found: object, expected: object): void {
  deepStrictEqual(found, expected, `expected ${JSON.stringify(expected)}, found ${JSON.stringify(found)}`);
}

/** Imports a module that the compiler must not look for. Returns null if it is not there. */
export async function find<Module>(name: string): Promise<Module | null> {
  try {
    const loaded = (await import(name)) as { readonly default?: object };
    const merged: unknown = typeof loaded === 'function' ? { default: loaded } : { ...loaded.default, ...loaded };
    return merged as Module;
  } catch (error) {
    if (
      /^Cannot find (?:module|package) '(.*?)'/
        .exec((error as Error).message)?.[1]
        ?.replace(/\\/g, '/')
        .endsWith(name.replace(/^\.+/, ''))
    )
      return null;
    throw error;
  }
}

/** Imports the first of these packages that is installed. */
export async function load<Module>(...names: string[]): Promise<Module> {
  for (const name of names) {
    const found = await find<Module>(name);
    if (found !== null) return found;
  }
  throw new Error(`The check needs '${names.join("' or '")}'.`);
}
