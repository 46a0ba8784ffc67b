// Intercepts a handler's call to its broker client, turns it into outbox rows, and delays the send until they are
// committed. For a scope of one write, it passes the call to `one-write-publish`.

import { findRunningCall, storedCalls } from '../../brokers/call/running-call.js';
import { expectCall, watchResult, watchSend } from '../../brokers/direct-publish.js';
import type { Bus, ClientCall } from '../../brokers/shared/bus.js';
import { hasMethod } from '../../common/reflection.js';
import { findMock, isTestRun, lacksSettings } from '../../common/mocks.js';
import { allows } from '../../message/delivery.js';
import type { CapturedRoute } from '../../message/delivery.js';
import { currentTrace, findPreload } from '../../prove/trace.js';
import type { Trace } from '../../prove/trace.js';
import { traceMessages } from '../../prove/traced-messages.js';
import type { OutboxRow } from '../../store/shared/types.js';
import { log } from '../../telemetry/logger.js';
import { reportUnstored } from '../../telemetry/scope-reports.js';
import type { PublisherCall } from '../sends/recovered-send.js';
import { findRecovery } from '../sends/recovery-link.js';
import { findUnscoped, frames } from '../state/frames.js';
import type { SendMode } from '../state/options.js';
import { findOneWrite, isQuiet, nameOf } from '../state/scope.js';
import type { Frame } from '../state/scope.js';
import { shareFunctions, runWithSharedFunctions } from '../state/shared-functions.js';
import { findScopes } from './scope-link.js';
import { previewRows, withOwnIds } from './unstored-call.js';
import { warnOfMissingId, warnOfSharedId } from './id-warnings.js';
import { publishInOneWrite } from './one-write-publish.js';
import { modeOf, readRows } from './read-rows.js';
import type { Call, ReadRows, Send } from './read-rows.js';
import { mustRunInPlace, prepareStoredCall, sendInStoredCall } from './stored-call.js';

export type { Bus, ClientCall };

/**
 * Wraps a broker client for one call: `await capture(kafkaBus, producer).send(record)`. Inside a scope, the message is
 * stored, and at `dual-publish` it is sent after the commit. Outside a scope, the client is called as usual. Directly
 * inside `withInbox`, the send waits for the commit but is not stored. With `storedCall` or `callBus`, it also wraps a plain
 * function: `await capture(storedCall('sendMail'), sendMail)(to, subject)`.
 */
export function capture<Client>(bus: Bus, client: Client): Client {
  const frame = frameFor(bus);
  const isWatched =
    frame !== null ||
    findRunningCall() !== null ||
    traceFor(bus) !== null ||
    (findUnscoped() ?? findPreload()) !== undefined;
  if (!isWatched) return client;
  if (client === null || client === undefined)
    return storesWithoutClient(frame, bus) ? unconnected(frame, bus) : client;
  const methods = Object(client) as Record<string, (...args: readonly unknown[]) => unknown>;
  const get =
    (_: object, method: string) =>
    (...args: unknown[]) =>
      publish(frame, bus, { client, method, args, notesSend: true }, (sent, onSent) =>
        onSent === undefined ? methods[method]?.(...sent) : watchSend(methods, method, sent, onSent),
      );
  if (typeof client !== 'function') return new Proxy({}, { get }) as Client;
  const send = client as unknown as (...args: unknown[]) => unknown;
  const method = bus.storedCall?.name.split('.').pop() ?? send.name;
  return new Proxy((...args: unknown[]): unknown => captureCall(bus, { method, args }, send), {
    get,
  }) as unknown as Client;
}

/** Whether the message of a client that is not connected yet can be stored, and will be sent. */
function storesWithoutClient(frame: Frame | null, { transport, clientFields }: Bus): frame is Frame {
  if (frame?.options.recover !== true || clientFields !== undefined) return false;
  const { stage, events } = frame.options;
  const routes = events.filter((route) => route.transport === transport);
  if (routes.length === 0 || isTestRun) return false;
  return stage === 'outbox-only' || routes.every(({ type }) => findRecovery()?.isRecovered(type) === true);
}

/** Stands in for a client that is not connected yet. Each of its sends fails. */
function unconnected<Client>(frame: Frame, bus: Bus): Client {
  const get =
    (_: object, method: string) =>
    (...args: unknown[]) =>
      publish(frame, bus, { method, args, notesSend: true }, (_args, onSent) => {
        const error = new TypeError(`Cannot call '${method}', because the client is not connected yet.`);
        onSent?.fail?.(error, false);
        throw error;
      });
  return new Proxy({}, { get }) as Client;
}

/**
 * Like `capture`, for a publish that takes several steps, such as opening a channel first. `call` describes the message
 * to store, and the whole `send` callback runs after the commit.
 */
export function captureCall<Args extends unknown[] | [], Result>(
  bus: Bus,
  call: ClientCall<Args>,
  send: (...args: Args) => Result,
): Result {
  const frame = frameFor(bus);
  if (frame === null && findRunningCall() === null)
    return publish(null, bus, call, (args) => send(...(args as Args))) as Result;
  // If the client is missing, the callback's own check must throw synchronously, as it would without a scope.
  if (call.isGuarded === true && !call.client && !storesWithoutClient(frame, bus)) return send(...call.args);
  // With `callBus`, the callback only makes the library call, so its result is the result of the send.
  const isPlain = bus.transport === 'call';
  const given = isPlain ? { ...call, notesSend: true } : call;
  let hasRun = false;
  const answer = publish(frame, bus, { ...given, isBlock: true }, (sent, onSent) => {
    hasRun = true;
    const run = (): Result => send(...(sent as Args));
    if (onSent === undefined) return run();
    return isPlain ? watchResult(call.method, run(), onSent) : expectCall(sent, onSent, run);
  });
  const isDirect = hasRun || frame === null || isQuiet(frame.scope) || lacksSettings(call.client, bus.clientFields);
  const result: unknown = isDirect ? answer : Promise.resolve();
  return result as Result;
}

/**
 * Runs `call` with its own `SendMode`, and its own routes if you pass any. With `'recovered'`, an outage error reaches
 * the code inside `call`, so that it can reconnect, but not the caller. With `'withdrawn'`, a scope of one write deletes the
 * row of a failed send, as with the option `withdraw`. With `'parallel'`, its deferred sends start together.
 */
export function sendAs<T>(
  send: SendMode | 'recovered' | 'withdrawn' | 'parallel',
  call: () => T,
  ownRoutes: readonly CapturedRoute[] = [],
): T {
  const frame = frames.getStore();
  if (frame === undefined) return call();
  if (send === 'recovered') return stopError(frame, call);
  if (send === 'withdrawn') {
    const options = { ...frame.options, recover: false, withdraw: true };
    return isQuiet(frame.scope) ? frames.run({ ...frame, options, parent: frame }, call) : call();
  }
  const messagesBefore = findOneWrite(frame.scope)?.messageCount ?? 0;
  if (send === 'parallel') return frames.run({ messagesBefore, ...frame, group: {}, parent: frame }, call);
  const events = ownRoutes.length > 0 ? ownRoutes : frame.options.events;
  const start = send === 'unawaited' ? { messagesBefore } : {};
  return frames.run({ ...start, ...frame, options: { ...frame.options, send, events }, parent: frame }, call);
}

function stopError<T>(frame: Frame, call: () => T): T {
  const publisherCall: PublisherCall = { send: null, stopsError: false, isBuffered: false };
  const result = frames.run({ ...frame, publisherCall, parent: frame }, call);
  if (!hasMethod(result, 'then')) return result;
  publisherCall.stopsError = true;
  const stopped: unknown = Promise.resolve(result).catch(async (error: unknown) => {
    if ((await publisherCall.send?.outlasts(error, publisherCall)) !== true) throw error;
  });
  return stopped as T;
}

shareFunctions({ capture, captureCall });
storedCalls.enter = runWithSharedFunctions;

function frameFor({ transport, storedCall }: Bus): Frame | null {
  const frame = frames.getStore();
  // The scope of another handler may run the same code, and store the message inside the function.
  const isListed = (route: CapturedRoute): boolean =>
    route.transport === transport && allows(route, storedCall?.name ?? '');
  if (storedCall !== undefined && frame?.options.events.some(isListed) !== true) return null;
  if (frame === undefined || frame.scope.isOpen) return frame ?? null;
  const { scope, options } = frame;
  if (options.isOff === true || !options.events.some((route) => route.transport === transport)) return null;
  if (scope.quiet !== undefined) return frame;
  reportUnstored(nameOf(scope), scope.hasCommittedEarly ? 'early-commit' : 'late', 1);
  if (!scope.hasCommittedEarly)
    log.error(
      'a message was published after its scope had ended, so it is sent without being stored. Await the publisher.',
    );
  return null;
}

function traceFor({ transport }: Bus): Trace | null {
  const trace = currentTrace();
  return trace?.routes.some((route) => route.transport === transport) === true ? trace : null;
}

function publish(frame: Frame | null, bus: Bus, call: Call, send: Send): unknown {
  const running = findRunningCall();
  if (running !== null && frame === null)
    return bus.storedCall === undefined ? sendInStoredCall(running, bus, call, send) : send(call.args);
  if (running !== null) running.hasInnerScope = true;
  if (frame === null || bus.storedCall === undefined) return publishTraced(frame, bus, call, send);
  if (mustRunInPlace(frame, bus.storedCall, call)) return send(call.args);
  const prepared = prepareStoredCall(bus, bus.storedCall, send);
  return publishTraced(frame, prepared.bus, call, prepared.send, prepared.onTraced);
}

/** Defers a call, or makes it if there is no scope. A trace records it in the same way in both cases. */
function publishTraced(
  frame: Frame | null,
  bus: Bus,
  written: Call,
  sendWritten: Send,
  onTraced?: (row: OutboxRow) => void,
): unknown {
  const trace = traceFor(bus);
  const given = { bus, call: written, send: sendWritten, routes: trace?.routes ?? [], marks: {} };
  const { call, send, marks } = findPreload()?.adapt(given) ?? given;
  const sendAtOnce = (): unknown => send(findUnscoped() === undefined ? call.args : withOwnIds(bus, call));
  if (trace === null) return frame === null ? sendAtOnce() : defer(frame, bus, call, send);
  const isMocked = findMock(call.client, call.method) !== null || lacksSettings(call.client, bus.clientFields);
  const traced = traceMessages(trace, previewRows(trace.routes, bus, call), { isMocked, ...marks });
  if (frame === null) return traced.send(sendAtOnce);
  const sendTraced: Send = (args, onSent) => traced.send(() => send(args, onSent));
  const link = (rows: readonly OutboxRow[]): void => {
    traced.link(rows);
    // A function that a test has stubbed must not run.
    if (!isMocked && send === sendWritten) for (const row of rows) onTraced?.(row);
  };
  if (isQuiet(frame.scope)) return sendInOneWrite(frame, bus, call, sendTraced, link);
  const before = frame.scope.deferred.length;
  const result = defer(frame, bus, call, sendTraced);
  traced.link(frame.scope.deferred.slice(before).flatMap(({ rows }) => rows));
  return result;
}

function defer(frame: Frame, bus: Bus, call: Call, send: Send): unknown {
  if (isQuiet(frame.scope)) return sendInOneWrite(frame, bus, call, send);
  const scopes = findScopes();
  return scopes === null ? send(call.args) : scopes.defer(frame, bus, call, send);
}

function sendInOneWrite(
  frame: Frame,
  bus: Bus,
  call: Call,
  send: Send,
  onRead?: (rows: ReadRows['rows']) => void,
): unknown {
  const { options } = frame;
  const read = (given: Call): ReadRows => {
    const found = readRows(options, bus, given);
    findRecovery()?.onPublish(found.rows, call.client);
    for (const row of found.rows) warnOfSharedId(frame, row);
    for (const row of found.rows) warnOfMissingId(row);
    onRead?.(found.rows);
    return found;
  };
  const type = options.events.find(({ transport }) => transport === bus.transport)?.type ?? '';
  return publishInOneWrite({ frame, bus, call, send, read, mode: modeOf(options, type) });
}
