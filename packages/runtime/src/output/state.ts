// The state of held output. Jest gives each test file its own `globalThis` but the same `net`, whose hooks are set only
// once. So this state is kept on `net.Socket`. Runtimes of different releases share it: its fields keep their meaning.
import { AsyncLocalStorage } from 'async_hooks';
import { Socket } from 'net';

/** Resolves when output may leave. It never rejects. */
export type Wait = Promise<unknown>;

/** A socket or an HTTP/2 stream. */
export interface Stream {
  /** Drops what waits, and destroys the stream. */
  abort(error: Error): void;
}

/** Whose output the caller's is, as one hold sees it. */
export type Writer = 'own' | 'harmless' | 'other';

/** A hold, as the hooks see it. Each `waitFor…` returns null if there is nothing to wait for. */
export interface OpenHold {
  /** True while a statement of its scope waits for another hold. */
  isWaiting: boolean;
  findWriter(): Writer;
  waitForOwn(stream: Stream): Wait;
  waitForOther(stream: Stream | null): Wait | null;
  /** Returns null unless the statement names a table that the hold has written. */
  waitForStatement(subject: string): Wait | null;
  onExit(): void;
}

/** A statement on a joined pool. It travels with the async context to the driver's socket. */
export interface RunningStatement {
  /** Its text, or the name of its model or collection. Null if its bytes wait for nothing. */
  readonly subject: string | null;
  hasEnded: boolean;
  /** The socket that carries it. */
  stream?: Stream;
}

const initial = {
  holds: new Set<OpenHold>(),
  statement: new AsyncLocalStorage<RunningStatement | undefined>(),
  /** Set where a handler's output goes on outside its own async context. */
  writer: new AsyncLocalStorage<OpenHold>(),
  /** The sockets of joined pools, with the latest statement that each has carried. */
  databases: new WeakMap<Stream, RunningStatement>(),
  /** Null before the first attempt. */
  isHooked: null as boolean | null,
};

const key = Symbol.for('outboxify.output.v1');
if (!Reflect.has(Socket, key)) Reflect.defineProperty(Socket, key, { value: initial });

export const output = (Reflect.get(Socket, key) ?? initial) as typeof initial;

/** Runs a call as no part of the caller's statement. */
export function leaveStatement<T>(call: () => T): T {
  return output.statement.getStore() === undefined ? call() : output.statement.run(undefined, call);
}
