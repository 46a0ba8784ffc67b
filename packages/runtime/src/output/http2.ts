// Hooks HTTP/2, whose sessions write to the network without their socket's methods. What a stream sends waits in order:
// its headers, its bytes, its end and its reset.
import { connect } from 'http2';
import type { ClientHttp2Session, Http2Stream } from 'http2';
import { Duplex } from 'stream';
import { setImmediate } from '../common/real-timers.js';
import { hookMethod } from './methods.js';
import type { Method } from './methods.js';
import { hookArrivals, hookBodies } from './responses.js';
import { findOwnHold } from './state.js';
import { addCall, addWait, delay, flush, hookStreams, noteOutput, resuming } from './streams.js';

/** Node's private symbols: of a stream's native handle, of that handle's stream, and of a session's unsent requests. */
const symbols = { handle: /\(k?handle\)/i, owner: /\(owner(?:_symbol)?\)/, requests: /\(kPendingRequestCalls\)/ };

/** The requests that wait, with their sessions. */
const unsent = new Map<Http2Stream, object>();

export function hookHttp2(): void {
  const { session, stream, handle, owner } = findPrototypes();
  hookMethod(stream, 'close', delay);
  hookStreams(stream);
  hookBodies(stream);
  hookArrivals(Object.getPrototypeOf(session) as object, 'stream');
  hookMethod<object>(session, 'close', (closing, args, original) => {
    const requests = Array.from(unsent.keys()).filter((request) => unsent.get(request) === closing);
    if (requests.length === 0) return original.apply(closing, args);
    // A session that closes finishes only the requests that it has written, which takes it a turn.
    requests.forEach(flush);
    return void setImmediate(() => original.apply(closing, args));
  });
  hookMethod(session, 'request', delayRequest);
  hookMethod<object>(handle, 'respond', (native, args, original) =>
    delayResponse(Reflect.get(native, owner) as Http2Stream, () => original.apply(native, args)),
  );
}

/** Node does not export these classes. A session on a stream that leads nowhere shows them, and sends nothing. */
function findPrototypes(): Record<'session' | 'stream' | 'handle', object> & { readonly owner: symbol } {
  const nowhere = new Duplex({ read: ignore, write: (_, __, done): void => done() });
  const session = connect('http://outbox.invalid', { createConnection: () => nowhere } as object).on('error', ignore);
  try {
    const stream = session.request().on('error', ignore);
    const handle = Reflect.get(stream, findSymbol(stream, symbols.handle)) as object;
    findSymbol(session, symbols.requests);
    const owner = findSymbol(handle, symbols.owner);
    const above = (each: unknown): object => Object.getPrototypeOf(each) as object;
    return { session: above(session), stream: above(above(stream)), handle: above(handle), owner };
  } finally {
    session.destroy();
  }
}

function findSymbol(owner: object, name: RegExp): symbol {
  const found = Object.getOwnPropertySymbols(owner).find((each) => name.test(String(each)));
  if (found === undefined) throw new TypeError(`HTTP/2 has no member ${String(name)}.`);
  return found;
}

/** The native call follows the checks of `respond`, so the application still gets their errors at once. */
function delayResponse(stream: Http2Stream, respond: () => unknown): unknown {
  // A first write sends the headers by itself, and has waited already.
  if (resuming.has(stream)) return respond();
  noteOutput(stream);
  const isDelayed = addCall(stream, () => {
    // The native call would abort the process on a stream that has ended.
    if (!stream.destroyed && !stream.closed && Number(respond()) < 0) stream.destroy();
  });
  return isDelayed ? 0 : respond();
}

/** A session that is still connecting keeps its requests for later. This makes it do so, and starts the request itself. */
function delayRequest(session: ClientHttp2Session, args: unknown[], original: Method): unknown {
  const wait = findOwnHold()?.delayOutput(null) ?? null;
  if (wait === null) return original.apply(session, args);
  const key = findSymbol(session, symbols.requests);
  const earlier: unknown = Reflect.get(session, key);
  const calls: (() => void)[] = [];
  Reflect.set(session, key, calls);
  Object.defineProperty(session, 'connecting', { value: true, configurable: true });
  let stream: Http2Stream;
  try {
    stream = original.apply(session, args) as Http2Stream;
  } finally {
    Reflect.deleteProperty(session, 'connecting');
    Reflect.set(session, key, earlier);
  }
  const start = (): void => calls.forEach((call) => stream.destroyed || call());
  unsent.set(stream, session);
  addWait(stream, wait);
  addCall(stream, () => {
    unsent.delete(stream);
    return session.connecting ? session.once('connect', start) : start();
  });
  return stream;
}

function ignore(): void {
  // Intentionally empty.
}
