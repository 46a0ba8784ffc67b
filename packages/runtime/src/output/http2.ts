// Hooks HTTP/2, whose sessions write to the network without their socket's methods. What a stream sends waits in order:
// its headers, its bytes, its end and its reset.
import { connect } from 'http2';
import type { ClientHttp2Session, Http2Stream } from 'http2';
import { Duplex } from 'stream';
import { hookMethod, runDelayed } from './methods.js';
import type { Hook, Method } from './methods.js';
import type { Stream, Wait } from './state.js';
import { findWait, isHolding } from './waits.js';

/** Runs the calls of one stream or session in order, each after the holds that were open before it. */
class CallQueue implements Stream {
  /** Null for a session, and until the request has made its stream. */
  stream: Http2Stream | null = null;
  /** True during a delayed call. What that calls in turn has waited already. */
  isRunning = false;
  private readonly waits = new Set<Wait>();
  private last: Wait | null = null;

  get isEmpty(): boolean {
    return this.isRunning || (this.waits.size === 0 && this.last === null);
  }

  mark(wait = isHolding() && !this.isRunning ? findWait(this) : null): void {
    if (wait !== null) this.waits.add(wait);
  }

  /** Returns a promise of the call's end. */
  add(call: () => unknown): Wait {
    const last: Wait = Promise.all([this.last, ...Array.from(this.waits)]).then(() => {
      if (this.last === last) this.last = null;
      this.isRunning = true;
      runDelayed(call);
      this.isRunning = false;
    });
    this.waits.clear();
    return (this.last = last);
  }

  abort(error: Error): void {
    // Without a listener, the error would end the process.
    this.stream?.on('error', (): undefined => undefined).destroy(error);
  }
}

/** Node's private symbols: of a stream's native handle, of that handle's stream, and of a session's unsent requests. */
const [handleName, ownerName, pendingName] = [/\(k?handle\)/i, /\(owner(?:_symbol)?\)/, /\(kPendingRequestCalls\)/];

const queues = new WeakMap<object, CallQueue>();

export function hookHttp2(): void {
  const prototypes = findPrototypes();
  for (const name of ['_write', '_writev', '_final', 'close']) hookMethod(prototypes.stream, name, delay);
  hookMethod(prototypes.session, 'close', delay);
  hookMethod(prototypes.session, 'request', delayRequest);
  hookMethod(prototypes.handle, 'respond', delayResponse);
  for (const name of ['write', 'end']) hookMethod(prototypes.stream, name, mark);
}

/** Node does not export these classes. A session on a stream that leads nowhere shows them, and sends nothing. */
function findPrototypes(): Record<'session' | 'stream' | 'handle', object> {
  const ignore = (): undefined => undefined;
  const nowhere = new Duplex({ read: ignore, write: (_, __, done): void => done() });
  const session = connect('http://outbox.invalid', { createConnection: () => nowhere } as object).on('error', ignore);
  try {
    const stream = session.request().on('error', ignore);
    const above = (each: unknown): object => Object.getPrototypeOf(each) as object;
    const handle = Reflect.get(stream, findSymbol(stream, handleName)) as object;
    findSymbol(session, pendingName);
    findSymbol(handle, ownerName);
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

function getQueue(owner: object): CallQueue {
  const queue = queues.get(owner) ?? new CallQueue();
  queues.set(owner, queue);
  return queue;
}

function markStream(stream: Http2Stream): CallQueue | undefined {
  if (isHolding()) Object.assign(getQueue(stream), { stream }).mark();
  return queues.get(stream);
}

const mark: Hook<Http2Stream> = (stream, args, original) => {
  markStream(stream);
  return original.apply(stream, args);
};

const delay: Hook<object> = (owner, args, original) => {
  const queue = queues.get(owner);
  if (queue === undefined || queue.isEmpty) return original.apply(owner, args);
  return void queue.add(() => original.apply(owner, args));
};

/** The native call follows the checks of `respond`, so the application still gets their errors at once. */
function delayResponse(handle: object, args: unknown[], original: Method): unknown {
  const stream = Reflect.get(handle, findSymbol(handle, ownerName)) as Http2Stream;
  const queue = markStream(stream);
  if (queue === undefined || queue.isEmpty) return original.apply(handle, args);
  void queue.add(() => {
    // The native call would abort the process on a stream that has ended.
    if (stream.destroyed || stream.closed) return;
    if (Number(original.apply(handle, args)) < 0) stream.destroy(new Error('The response could not be sent.'));
  });
  return 0;
}

/** A session that is still connecting keeps its requests for later. This makes it do so, and starts the request itself. */
function delayRequest(session: ClientHttp2Session, args: unknown[], original: Method): unknown {
  const queue = new CallQueue();
  queue.mark();
  if (queue.isEmpty) return original.apply(session, args);
  const key = findSymbol(session, pendingName);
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
  const start = (): void => calls.forEach((call) => queue.stream?.destroyed === false && call());
  queues.set(queue.stream, queue);
  const started = queue.add(() => (session.connecting ? session.once('connect', start) : start()));
  // Only `close` waits in this queue: a session that is closed starts no request.
  const ofSession = getQueue(session);
  ofSession.mark(started);
  void ofSession.add((): undefined => undefined);
  return queue.stream;
}
