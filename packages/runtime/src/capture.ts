import { types } from 'util';
import { toAggregateId } from './aggregate-id.js';
import { publishQuietly } from './capture-quiet.js';
import { allows } from './delivery.js';
import type { CapturedRoute, Delivery } from './delivery.js';
import { hasMethod } from './driver-types.js';
import { integrationEvent, isUuid } from './integration-event.js';
import { expectCall, reportsResult, watchResult, watchSend } from './legacy-send.js';
import type { OnSent } from './legacy-send.js';
import { log } from './logger.js';
import { findMock, isTestRun, lacksSettings } from './mocks.js';
import type { PublisherCall } from './recovered-send.js';
import { isQuiet } from './scope-quiet.js';
import { reportUnknownClient, reportUnstored } from './scope-reports.js';
import { currentTrace, findPreload } from './scope-trace.js';
import type { Trace } from './scope-trace.js';
import { traceMessages } from './scope-trace-messages.js';
import { commitScope, currentEventIds, frames, nameOf, outside, runtime, switchedOff, track } from './scope.js';
import type { Frame, ScopeOptions, SendMode } from './scope.js';
import type { OutboxRow } from './types.js';
import { recovery } from './under-way.js';

/** A call of a broker's client. */
export interface ClientCall<Args extends readonly unknown[] = readonly unknown[]> {
  /** Needed where the client knows the destination, as a queue of Bull does. */
  readonly client?: unknown;
  readonly method: string;
  readonly args: Args;
  /** For `captureCall`: its callback makes this call through `noteSend(client)`. */
  readonly notesSend?: boolean;
  /** For `captureCall`: its callback throws at once if there is no `client`. */
  readonly isGuarded?: boolean;
}

export interface CapturedMessage {
  readonly id: string;
  /** JSON text. */
  readonly payload: string;
  readonly delivery: Delivery;
}

/** A snapshot of a call: later changes to the caller's objects do not reach it. */
export interface CapturedCall {
  readonly messages: readonly CapturedMessage[];
  /** The arguments of the send after the commit, with the messages' ids in them. */
  readonly args: readonly unknown[];
  /** What the caller gets in place of the broker's answer. */
  readonly result: unknown;
}

/** A call of a client that is made after the commit, while the code already holds something for its result. */
export interface LateCall {
  /** The listeners run in the same tick as the call, so that they miss nothing of an observable that has started. */
  listen(onResult: (result: unknown) => void, onError: (error: unknown) => void): void;
  /** `settle` turns what the client has returned into the broker's answer. */
  toPromise(settle: (result: unknown) => unknown): Promise<unknown>;
  /** To be awaited before the code gets the client's error. True: it must get none, as recovery sends the message. Never rejects. */
  withdraw(error?: unknown): Promise<boolean>;
}

/** Reads the calls of one kind of client. */
export interface Bus {
  readonly transport: string;
  /** For a bus that reads settings from the client: a real client has at least one of these fields. */
  readonly clientFields?: readonly string[];
  read(call: ClientCall, newId: () => string): CapturedCall;
  /** Waits for a send whose result is not a promise. */
  settle?(result: unknown): Promise<unknown>;
  /** In a quiet scope: returns what the code gets for such a send, and passes the client's result on through it. */
  forward?(call: LateCall): unknown;
  /** True if the client neither returns a promise nor needs a callback. */
  readonly isSynchronous?: boolean;
}

/**
 * Inside `withOutbox`, stores the message of one call and sends it after the commit:
 * `await capture(kafkaBus, producer).send(record)`. Outside a scope it returns the client.
 * Directly in `withInbox` it only waits with the send until the commit.
 */
export function capture<Client>(bus: Bus, client: Client): Client {
  const frame = frameFor(bus);
  const isWatched = frame !== null || traceFor(bus) !== null || (switchedOff.getStore() ?? findPreload()) !== undefined;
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
  return new Proxy({}, { get }) as Client;
}

/** Whether the message of a client that is not connected yet can be stored, and will be sent. */
function storesWithoutClient(frame: Frame | null, { transport, clientFields }: Bus): frame is Frame {
  if (frame?.options.recover !== true || clientFields !== undefined) return false;
  const { stage, events } = frame.options;
  const routes = events.filter((route) => route.transport === transport);
  if (routes.length === 0 || isTestRun) return false;
  return stage === 'outbox-only' || routes.every(({ type }) => recovery.hooks?.isRecovered(type) === true);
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

/** Like `capture`, for a send that needs more than one call, such as opening a channel first. All of `send` is deferred. */
export function captureCall<Args extends unknown[] | [], Result>(
  bus: Bus,
  call: ClientCall<Args>,
  send: (...args: Args) => Result,
): Result {
  const frame = frameFor(bus);
  if (frame === null) return publish(null, bus, call, (args) => send(...(args as Args))) as Result;
  // The guard of a publisher that is not async has to throw in its place.
  if (call.isGuarded === true && !call.client && !storesWithoutClient(frame, bus)) return send(...call.args);
  // The callback for a function of a package is nothing but its call, so it has that call's result.
  const isPlain = bus.transport === 'call';
  const given = isPlain ? { ...call, notesSend: true } : call;
  let hasRun = false;
  const answer = publish(frame, bus, { ...given, isBlock: true }, (sent, onSent) => {
    hasRun = true;
    const run = (): Result => send(...(sent as Args));
    if (onSent === undefined) return run();
    return isPlain ? watchResult(call.method, run(), onSent) : expectCall(sent, onSent, run);
  });
  const isDirect = hasRun || isQuiet(frame.scope) || lacksSettings(call.client, bus.clientFields);
  const result: unknown = isDirect ? answer : Promise.resolve();
  return result as Result;
}

/**
 * Sets the mode for the sends of one call, and their routes if given, where the scope cannot tell them from others to their destination.
 * With 'recovered', the error of a send that recovery takes over passes through the publisher's own code, and stops here.
 * With 'withdrawn', a quiet scope treats the sends as under `withdraw`, whatever it does with its others.
 */
export function sendAs<T>(
  send: SendMode | 'recovered' | 'withdrawn',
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
  const events = ownRoutes.length > 0 ? ownRoutes : frame.options.events;
  const start = send === 'unawaited' ? { messagesBefore: frame.scope.quiet?.transaction?.messageCount ?? 0 } : {};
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

Object.assign(runtime, { capture, captureCall });

function frameFor({ transport }: Bus): Frame | null {
  const frame = frames.getStore();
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

export type Send = (args: readonly unknown[], onSent?: OnSent) => unknown;

/** `isBlock`: the send is the callback of `captureCall`, which waits for the client's result itself. */
export type Call = ClientCall & { readonly isBlock?: boolean };

function traceFor({ transport }: Bus): Trace | null {
  const trace = currentTrace();
  return trace?.routes.some((route) => route.transport === transport) === true ? trace : null;
}

/** Defers a call, or makes it if there is no scope. A trace records it in the same way in both cases. */
function publish(frame: Frame | null, bus: Bus, written: Call, sendWritten: Send): unknown {
  const trace = traceFor(bus);
  const given = { bus, call: written, send: sendWritten, routes: trace?.routes ?? [], marks: {} };
  const { call, send, marks } = findPreload()?.adapt(given) ?? given;
  const sendAtOnce = (): unknown => send(switchedOff.getStore() === undefined ? call.args : withOwnIds(bus, call));
  if (trace === null) return frame === null ? sendAtOnce() : defer(frame, bus, call, send);
  const isMocked = findMock(call.client, call.method) !== null || lacksSettings(call.client, bus.clientFields);
  const traced = traceMessages(trace, previewRows(trace.routes, bus, call), { isMocked, ...marks });
  if (frame === null) return traced.send(sendAtOnce);
  const sendTraced: Send = (args, onSent) => traced.send(() => send(args, onSent));
  if (isQuiet(frame.scope)) return sendQuietly(frame, bus, call, sendTraced, (rows) => traced.link(rows));
  const before = frame.scope.deferred.length;
  const result = defer(frame, bus, call, sendTraced);
  traced.link(frame.scope.deferred.slice(before).flatMap(({ rows }) => rows));
  return result;
}

/** Reads a call without answering its callback or using up the ids of its scope. */
function previewRows(events: readonly CapturedRoute[], bus: Bus, call: Call): readonly OutboxRow[] | null {
  try {
    return outside(() => readRows({ events }, bus, { ...call, args: withOwnCallback(call.args) })).rows;
  } catch {
    return null;
  }
}

function sendQuietly(
  frame: Frame,
  bus: Bus,
  call: Call,
  send: Send,
  onRead?: (rows: ReadRows['rows']) => void,
): unknown {
  const { options } = frame;
  const read = (given: Call): ReadRows => {
    const found = readRows(options, bus, given);
    for (const row of found.rows) warnOfSharedId(frame, row);
    for (const row of found.rows) warnOfMissingId(row);
    onRead?.(found.rows);
    return found;
  };
  const type = options.events.find(({ transport }) => transport === bus.transport)?.type ?? '';
  return publishQuietly({ frame, bus, call, send, read, mode: modeOf(options, type) });
}

function defer(frame: Frame, bus: Bus, call: Call, send: Send): unknown {
  const { scope, options } = frame;
  if (scope.quiet !== undefined) return sendQuietly(frame, bus, call, send);
  const mock = findMock(call.client, call.method);
  if (options.inbox !== undefined || options.isOff === true)
    return mock === null || usesDatabase(frame) ? postpone(frame, bus, call, send) : send(call.args);
  if (mock !== null) return callMock(frame, bus, call, send);
  if (lacksSettings(call.client, bus.clientFields)) return sendUnstored(frame, bus, call, send);
  // A test without a database stores nothing, so its client gets the call without the id.
  const isUnitTest = (): boolean => isTestRun && !usesDatabase(frame);
  try {
    const { rows, mode, args, result } = readRows(options, bus, call);
    for (const row of rows) warnOfSharedId(frame, row);
    for (const row of rows) warnOfMissingId(row);
    scope.deferred.push({
      rows,
      mode,
      frame,
      reportsSend: call.notesSend === true && reportsResult(call.method, args),
      isBlock: call.isBlock === true,
      run: (onSent) => settle(bus, call, send(isUnitTest() ? withOwnCallback(call.args) : args, onSent)),
    });
    return result;
  } catch (error) {
    // A unit test often leaves the destination unset.
    if (isUnitTest() && /its destination is/.test(String(error))) return sendUnstored(frame, bus, call, send);
    // Even if the publisher catches this, the write must not commit without its event.
    scope.failure ??= { error };
    throw error;
  }
}

interface ReadRows extends Omit<CapturedCall, 'messages'> {
  readonly rows: readonly (OutboxRow & { readonly delivery: string })[];
  readonly mode: SendMode;
}

// A library's copy of this file gets every exported interface.
export type { ReadRows };

type SendOptions = Pick<ScopeOptions, 'events' | 'send'>;

function readRows(options: SendOptions, bus: Bus, call: ClientCall): ReadRows {
  const routes = options.events.filter(({ transport }) => transport === bus.transport);
  const [fallback] = routes;
  if (fallback === undefined)
    throw new Error(`A message for '${bus.transport}' has no route among the 'events' of withOutbox. Add one.`);
  const { messages, args, result } = bus.read(call, newId);
  const rows = messages.map((message) => toRow(routeOf(routes, message.delivery) ?? fallback, message));
  return { rows, args, result, mode: modeOf(options, rows[0]?.type ?? fallback.type) };
}

function settle(bus: Bus, { isBlock }: Call, result: unknown): unknown {
  return isBlock === true || bus.settle === undefined ? result : bus.settle(result);
}

function usesDatabase({ scope: { transaction, joined } }: Frame): boolean {
  return transaction.writes > 0 || transaction.hasBegun || joined !== null;
}

/** A mock gets the call as it is written, at both stages. Its row is stored too, if the call names a destination. */
function callMock(frame: Frame, bus: Bus, call: Call, send: Send): unknown {
  const { deferred } = frame.scope;
  // A spy may reach a real subscriber, which has to find the write committed.
  const waits = usesDatabase(frame) && findMock(call.client, call.method) === 'spy';
  const args = withOwnCallback(call.args);
  let read: ReadRows;
  try {
    read = readRows(frame.options, bus, waits ? call : { ...call, args });
  } catch {
    return sendUnstored(frame, bus, call, send);
  }
  deferred.push({ rows: read.rows, mode: read.mode, frame, run: (): undefined => undefined });
  if (!waits) return sendNow(frame, call, send);
  deferred.push({ rows: [], mode: read.mode, frame, run: () => settle(bus, call, send(args)) });
  return read.result;
}

/** Gives the caller the client's own answer. As with a deferred send, a rejection does not undo the writes before it. */
function sendNow(frame: Frame, call: Call, send: Send): unknown {
  const result = send(call.args);
  if (!usesDatabase(frame) || !types.isPromise(result)) return result;
  return Promise.resolve(result).catch(async (error: unknown) => {
    if (frames.getStore()?.scope.isOpen === true) await commitScope(frame.scope);
    throw error;
  });
}

/** Sends a message whose destination cannot be read, as the code did without an outbox. With a database, that is reported. */
function sendUnstored(frame: Frame, bus: Bus, call: Call, send: Send): unknown {
  const name = nameOf(frame.scope);
  const report = (): void =>
    usesDatabase(frame) ? reportUnknownClient(name, bus.transport) : reportUnstored(name, 'no-write', 1);
  frame.scope.deferred.push({ rows: [], mode: 'caught', frame, run: report });
  if (!usesDatabase(frame) || findMock(call.client, call.method) !== null) return sendNow(frame, call, send);
  // It may be a wrapper of a real client, whose subscriber has to find the write committed.
  return track(frame.scope, commitScope(frame.scope)).then(() => send(call.args));
}

/** Replaces a callback that ends the arguments, so that the caller's is not called twice. */
function withOwnCallback(args: readonly unknown[]): readonly unknown[] {
  const report = (error: unknown): void => {
    if (error !== null && error !== undefined) log.error('a send failed after the commit.', error);
  };
  return typeof args[args.length - 1] === 'function' ? [...args.slice(0, -1), report] : args;
}

/** An older `integration-event` file leaves out the digits by which a copied id is recognised. */
function newId(): string {
  const { eventId } = integrationEvent({});
  return `${eventId.slice(0, 19)}b0c5-e1${eventId.slice(26)}`;
}

const warnedTypes = new Set<string>();

/** The application's own `eventId` may be data, such as a concert, so it stays even where no header can carry the event's id. */
function warnOfSharedId(
  { scope }: Frame,
  { id, type, payload, delivery }: OutboxRow & { readonly delivery: string },
): void {
  if (warnedTypes.has(type) || payload.includes(id) || delivery.includes('"eventId"')) return;
  const { eventId } = Object(JSON.parse(payload)) as { readonly eventId?: unknown };
  if (!isUuid(eventId)) return;
  if (scope.eventIds.inBodies.has(eventId.toLowerCase())) {
    warnedTypes.add(type);
    log.warn(
      `'${type}' has the 'eventId' of another message of its scope, so an inbox takes the two for one. Remove or rename that field.`,
    );
  }
  scope.eventIds.inBodies.add(eventId.toLowerCase());
}

/** Only a JSON object can take the id, and not every bus has a header for it. */
function warnOfMissingId({ id, type, payload, delivery }: OutboxRow & { readonly delivery: string }): void {
  if (
    warnedTypes.has(type) ||
    /^\s*"?\s*\{/.test(payload) ||
    payload.includes(id) ||
    delivery.includes(id) ||
    delivery.includes('"eventId"')
  )
    return;
  warnedTypes.add(type);
  log.warn(
    `'${type}' is not a JSON object and carries no event id, so no inbox can drop the relay's copy. Send an object.`,
  );
}

/** Returns the arguments of a send that is not stored: as they are written, unless they pass on the id of another message. */
function withOwnIds(bus: Bus, call: Call): readonly unknown[] {
  const ids = currentEventIds();
  const before = ids?.copies;
  try {
    const { args } = bus.read({ ...call, args: withOwnCallback(call.args) }, newId);
    if (ids?.copies === before) return call.args;
    const callback = call.args[call.args.length - 1];
    return typeof callback === 'function' ? [...args.filter((each) => typeof each !== 'function'), callback] : args;
  } catch {
    return call.args;
  }
}

/** Defers a send as it is written. The bus is asked only for what the caller gets in place of the broker's answer. */
function postpone(frame: Frame, bus: Bus, call: Call, send: Send): unknown {
  const callback = call.args[call.args.length - 1];
  const { options } = frame;
  const args = withOwnIds(bus, call);
  frame.scope.deferred.push({
    rows: [],
    mode: options.isOff === true ? modeOf(options, previewRows(options.events, bus, call)?.[0]?.type ?? '') : 'caught',
    frame,
    run: () => settle(bus, call, send(withOwnCallback(args))),
  });
  try {
    return bus.read(call, newId).result;
  } catch {
    // Nothing is stored, so it is for the client to refuse the call. A callback cannot wait for that: the commit may wait for it.
    if (typeof callback === 'function') process.nextTick(callback, null);
    return Promise.resolve();
  }
}

/** A message that no route allows is stored all the same. The relay then marks it as failed, and it can be retried. */
function routeOf(routes: readonly CapturedRoute[], { destination, name }: Delivery): CapturedRoute | undefined {
  const allowing = routes.filter((route) => allows(route, destination));
  // A type has a suffix if its event's name has another route.
  const named = (wanted: string | undefined): CapturedRoute | undefined =>
    allowing.find(({ type }) => type === wanted) ??
    allowing.find(({ type }) => type.replace(/\.[^.]*$/, '') === wanted);
  return named(name) ?? named(destination) ?? allowing[0];
}

function modeOf({ send = 'awaited' }: SendOptions, type: string): SendMode {
  return typeof send === 'string' ? send : (send[type] ?? 'awaited');
}

function toRow(
  { type }: CapturedRoute,
  { id, payload, delivery }: CapturedMessage,
): OutboxRow & { readonly delivery: string } {
  const { key, destination } = delivery;
  // A broker orders the messages of one key within a topic or queue, whatever their types.
  const aggregateType = key ? toAggregateId(destination.replace(/^.*[/:]/, '') || type) : type;
  return {
    id,
    aggregateType,
    aggregateId: toAggregateId(key || id),
    type,
    payload,
    delivery: JSON.stringify(delivery),
  };
}
