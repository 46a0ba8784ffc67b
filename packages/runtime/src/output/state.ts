// The state of held output. Jest gives each test file its own `globalThis` but the same `net`, whose hooks are set only
// once. So this state is kept on `net.Socket`. Runtimes of different releases share it: its fields keep their meaning.
import { AsyncLocalStorage } from 'async_hooks';
import { Socket } from 'net';

/** A socket or an HTTP/2 stream. */
export interface Stream {
  readonly destroyed: boolean;
  destroy(): unknown;
}

/** The response to an HTTP request. That of HTTP/2 is its own stream. */
export interface Response {
  readonly headersSent: boolean;
  readonly writableEnded: boolean;
  readonly socket?: unknown;
}

/** A hold, as the hooks and the joins see it. None of its promises rejects. */
export interface OpenHold {
  /** True while a statement of its scope waits for another hold. */
  isWaiting: boolean;
  readonly tables: readonly string[];
  /** Whether the caller's output is that of the hold's handler. */
  isOwn(): boolean;
  /** Whether a stream has output that must not leave unless the write commits. */
  guards(stream: Stream): boolean;
  /** Returns what the handler's output to a stream has to wait for. */
  delayOutput(stream: Stream | null): Promise<void> | null;
  /** Returns what a query on one of its tables has to wait for. */
  delayQuery(isBrief: boolean): Promise<void> | null;
  onExit(): void;
}

const initial = {
  holds: new Set<OpenHold>(),
  /** The response to the request that the caller serves. */
  response: new AsyncLocalStorage<Response>(),
  /** Null before the first attempt. */
  isHooked: null as boolean | null,
  /** True during `withoutWaiting`. */
  hasWaited: false,
};

const key = Symbol.for('outboxify.output.v2');
if (!Reflect.has(Socket, key)) Reflect.defineProperty(Socket, key, { value: initial });

export const output = (Reflect.get(Socket, key) ?? initial) as typeof initial;

export function isHolding(): boolean {
  return output.holds.size > 0;
}

export function findOwnHold(): OpenHold | null {
  return isHolding() ? (Array.from(output.holds).find((hold) => hold.isOwn()) ?? null) : null;
}
