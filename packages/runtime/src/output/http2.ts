// Hooks HTTP/2, whose sessions write to the network without their socket's methods. What a stream sends waits in order:
// its headers, its bytes, its end and its reset.
import { connect } from 'http2';
import type { ClientHttp2Session, Http2Stream } from 'http2';
import { Duplex } from 'stream';
import { hookMethod, runDelayed } from './methods.js';
import type { Hook, Method } from './methods.js';
import type { Stream, Wait } from './state.js';
import { findWait, isHolding } from './waits.js';

/** Runs the calls of one stream in order, each after the holds that were open before it. */
class CallQueue implements Stream {
  /** Null until the request has made its stream. */
  stream: Http2Stream | null;
  /** True during a delayed call. What that calls in turn has waited already. */
  private isRunning = false;
  private readonly waits = new Set<Wait>();
  private last: Wait | null = null;

  constructor(stream: Http2Stream | null) {
    this.stream = stream;
  }

  get isEmpty(): boolean {
    return this.isRunning || (this.waits.size === 0 && this.last === null);
  }

  /** Records what the caller's output has to wait for. */
  mark(): void {
    const wait = this.isRunning ? null : findWait(this);
    if (wait !== null) this.waits.add(wait);
  }

  add(call: () => unknown): void {
    const last: Wait = Promise.all([this.last, ...Array.from(this.waits)]).then(() => {
      if (this.last === last) this.last = null;
      this.isRunning = true;
      runDelayed(call);
      this.isRunning = false;
    });
    this.waits.clear();
    this.last = last;
  }

  abort(error: Error): void {
    // Without a listener, the error would end the process.
    this.stream?.on('error', ignore).destroy(error);
  }
}

/** Node's private symbols: of a stream's native handle, of that handle's stream, and of a session's unsent requests. */
const symbols = { handle: /\(k?handle\)/i, owner: /\(owner(?:_symbol)?\)/, requests: /\(kPendingRequestCalls\)/ };

const queues = new WeakMap<Http2Stream, CallQueue>();

export function hookHttp2(): void {
  const prototypes = findPrototypes();
  for (const name of ['_write', '_writev', '_final', 'close']) hookMethod(prototypes.stream, name, delay);
  hookMethod(prototypes.session, 'request', delayRequest);
  hookMethod(prototypes.handle, 'respond', delayResponse);
  for (const name of ['write', 'end']) hookMethod(prototypes.stream, name, mark);
}

/** Node does not export these classes. A session on a stream that leads nowhere shows them, and sends nothing. */
function findPrototypes(): Record<'session' | 'stream' | 'handle', object> {
  const nowhere = new Duplex({ read: ignore, write: (_, __, done): void => done() });
  const session = connect('http://outbox.invalid', { createConnection: () => nowhere } as object).on('error', ignore);
  try {
    const stream = session.request().on('error', ignore);
    const handle = Reflect.get(stream, findSymbol(stream, symbols.handle)) as object;
    findSymbol(session, symbols.requests);
    findSymbol(handle, symbols.owner);
    const above = (each: unknown): object => Object.getPrototypeOf(each) as object;
    return { session: above(session), stream: above(above(stream)), handle: above(handle) };
  } finally {
    session.destroy();
  }
}

function findSymbol(owner: object, name: RegExp): symbol {
  const found = Object.getOwnPropertySymbols(owner).find((each) => name.test(String(each)));
  if (found === undefined) throw new TypeError(`HTTP/2 has no member ${String(name)}.`);
  return found;
}

function markStream(stream: Http2Stream): CallQueue | undefined {
  if (!isHolding()) return queues.get(stream);
  const queue = queues.get(stream) ?? new CallQueue(stream);
  queues.set(stream, queue);
  queue.mark();
  return queue;
}

const mark: Hook<Http2Stream> = (stream, args, original) => {
  markStream(stream);
  return original.apply(stream, args);
};

/** If the stream is destroyed meanwhile, the call only gets its callback, as a write does that is under way. */
const delay: Hook<Http2Stream> = (stream, args, original) => {
  const queue = queues.get(stream);
  if (queue === undefined || queue.isEmpty) return original.apply(stream, args);
  const callback = args.find((each): each is Method => typeof each === 'function');
  return queue.add(() => (stream.destroyed ? callback?.() : original.apply(stream, args)));
};

/** The native call follows the checks of `respond`, so the application still gets their errors at once. */
function delayResponse(handle: object, args: unknown[], original: Method): unknown {
  const stream = Reflect.get(handle, findSymbol(handle, symbols.owner)) as Http2Stream;
  const queue = markStream(stream);
  if (queue === undefined || queue.isEmpty) return original.apply(handle, args);
  queue.add(() => {
    // The native call would abort the process on a stream that has ended.
    if (stream.destroyed || stream.closed) return;
    if (Number(original.apply(handle, args)) < 0) stream.destroy(new Error('The response could not be sent.'));
  });
  return 0;
}

/** A session that is still connecting keeps its requests for later. This makes it do so, and starts the request itself. */
function delayRequest(session: ClientHttp2Session, args: unknown[], original: Method): unknown {
  if (!isHolding()) return original.apply(session, args);
  const queue = new CallQueue(null);
  queue.mark();
  if (queue.isEmpty) return original.apply(session, args);
  const key = findSymbol(session, symbols.requests);
  const earlier: unknown = Reflect.get(session, key);
  const calls: (() => void)[] = [];
  Reflect.set(session, key, calls);
  Object.defineProperty(session, 'connecting', { value: true, configurable: true });
  try {
    queue.stream = original.apply(session, args) as Http2Stream;
  } finally {
    Reflect.deleteProperty(session, 'connecting');
    Reflect.set(session, key, earlier);
  }
  const { stream } = queue;
  const start = (): void => calls.forEach((call) => stream.destroyed || call());
  queues.set(stream, queue);
  queue.add(() => (session.connecting ? session.once('connect', start) : start()));
  return stream;
}

function ignore(): void {
  // Intentionally empty.
}
