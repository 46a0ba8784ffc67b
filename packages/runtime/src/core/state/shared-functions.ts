// A shared library cannot import the runtime of the service that calls it. It finds these functions in the async context.
import { AsyncLocalStorage } from 'async_hooks';
import { processWide } from '../../common/process-wide.js';
import type { Transaction } from '../../store/shared/database.js';

/** Writes an inbox's record in the caller's scope. Resolves to null, with nothing written, if the pool `owner` is not joined. */
export type RecordInScope = (
  delivery: { readonly id: string; readonly consumer: string; readonly owner: object },
  record: (transaction: Transaction) => Promise<boolean>,
) => Promise<boolean | null>;

type AnyFunction = (...args: never[]) => unknown;

/** Shared libraries call these by name, so none may be renamed. Each is missing until its file is loaded. */
export interface SharedFunctions {
  /** From `scope/api`. */
  readonly waitFor?: AnyFunction;
  readonly afterCommit?: AnyFunction;
  /** From `scope/open`. */
  readonly openTransaction?: AnyFunction;
  readonly commitScope?: (scope: never) => Promise<void>;
  /** From `scope/outside-scope`. */
  readonly outsideScope?: AnyFunction;
  /** From `core/state/frames`. */
  readonly eventIds?: AnyFunction;
  readonly sending?: AnyFunction;
  /** From `core/capture`. */
  readonly capture?: AnyFunction;
  readonly captureCall?: AnyFunction;
  /** From `scope/enlist`, or else from `scope/join/activate`. */
  readonly enlist?: (target: unknown) => unknown;
  /** From `scope/join/activate`. */
  readonly recordInScope?: RecordInScope;
}

/** Exported only for `join-shared`, which links the runtimes of two packages. */
export const runtime = processWide<SharedFunctions & Record<string, unknown>>('runtime', {});

/** One for the process, so that with several services in it a library finds the one whose scope is running. */
const runtimesKey = Symbol.for('outboxify.runtime.v1');
const shared = globalThis as unknown as { [runtimesKey]?: AsyncLocalStorage<object> };
const runtimes = (shared[runtimesKey] ??= new AsyncLocalStorage<object>());

export function shareFunctions(functions: SharedFunctions): void {
  Object.assign(runtime, functions);
}

export function findSharedFunction<Name extends keyof SharedFunctions>(name: Name): SharedFunctions[Name] {
  return runtime[name];
}

/** Runs work in which libraries find the functions of this runtime. */
export function runWithSharedFunctions<T>(work: () => T): T {
  return runtimes.run(runtime, work);
}
