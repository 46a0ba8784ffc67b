import { toAggregateId } from './aggregate-id.js';
import { allows, type CapturedRoute, type Delivery } from './delivery.js';
import { integrationEvent, isUuid } from './integration-event.js';
import { expectCall, reportsResult, watchResult, watchSend, type OnSent } from './legacy-send.js';
import { reportUnstored } from './scope-reports.js';
import { frames, nameOf, runtime, type Frame, type SendMode } from './scope.js';
import type { OutboxRow } from './types.js';

/** A call of a broker's client. */
export interface ClientCall<Args extends readonly unknown[] = readonly unknown[]> {
  /** Needed where the client knows the destination, as a queue of Bull does. */
  readonly client?: unknown;
  readonly method: string;
  readonly args: Args;
  /** For `captureCall`: its callback makes this call through `noteSend(client)`. */
  readonly notesSend?: boolean;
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

/** Reads the calls of one kind of client. */
export interface Bus {
  readonly transport: string;
  read(call: ClientCall, newId: () => string): CapturedCall;
  /** Waits for a send whose result is not a promise. */
  settle?(result: unknown): Promise<unknown>;
}

/**
 * Inside `withOutbox`, stores the message of one call and sends it after the commit:
 * `await capture(kafkaBus, producer).send(record)`. Outside a scope it returns the client.
 * Directly in `withInbox` it only waits with the send until the commit.
 */
export function capture<Client>(bus: Bus, client: Client): Client {
  const frame = frameFor(bus);
  if (frame === null || client === null || client === undefined) return client;
  const methods = Object(client) as Record<string, (...args: readonly unknown[]) => unknown>;
  const get =
    (_: object, method: string) =>
    (...args: unknown[]) =>
      defer(frame, bus, { client, method, args, notesSend: true }, (sent, onSent) => {
        const result = onSent === undefined ? methods[method]?.(...sent) : watchSend(methods, method, sent, onSent);
        return bus.settle === undefined ? result : bus.settle(result);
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
  if (frame === null) return send(...call.args);
  // The callback for a function of a package is nothing but its call, so it has that call's result.
  const isPlain = bus.transport === 'call';
  defer(frame, bus, isPlain ? { ...call, notesSend: true } : call, (sent, onSent) => {
    const run = (): Result => send(...(sent as Args));
    if (onSent === undefined) return run();
    return isPlain ? watchResult(call.method, run(), onSent) : expectCall(sent, onSent, run);
  });
  const result: unknown = Promise.resolve();
  return result as Result;
}

/** Sets the mode for the sends of one call, and their routes if given, where the scope cannot tell them from others to their destination. */
export function sendAs<T>(send: SendMode, call: () => T, ownRoutes: readonly CapturedRoute[] = []): T {
  const frame = frames.getStore();
  if (frame === undefined) return call();
  const events = ownRoutes.length > 0 ? ownRoutes : frame.options.events;
  return frames.run({ ...frame, options: { ...frame.options, send, events }, parent: frame }, call);
}

Object.assign(runtime, { capture, captureCall });

function frameFor({ transport }: Bus): Frame | null {
  const frame = frames.getStore();
  if (frame === undefined || frame.scope.isOpen) return frame ?? null;
  const { scope, options } = frame;
  if (!options.events.some((route) => route.transport === transport)) return null;
  reportUnstored(nameOf(scope), scope.hasCommittedEarly ? 'early-commit' : 'late', 1);
  if (!scope.hasCommittedEarly)
    console.error(
      'outbox: a message was published after its scope had ended, so it is sent without being stored. Await the publisher.',
    );
  return null;
}

type Send = (args: readonly unknown[], onSent?: OnSent) => unknown;

function defer(frame: Frame, bus: Bus, call: ClientCall, send: Send): unknown {
  const { scope, options } = frame;
  if (options.inbox !== undefined) return postpone(frame, bus, call, send);
  const routes = options.events.filter(({ transport }) => transport === bus.transport);
  const [fallback] = routes;
  try {
    if (fallback === undefined)
      throw new Error(`A message for '${bus.transport}' has no route among the 'events' of withOutbox. Add one.`);
    const { messages, args, result } = bus.read(call, newId);
    const rows = messages.map((message) => toRow(routeOf(routes, message.delivery) ?? fallback, message));
    for (const row of rows) warnOfSharedId(frame, row);
    for (const row of rows) warnOfMissingId(row);
    const reportsSend = call.notesSend === true && reportsResult(call.method, args);
    scope.deferred.push({
      rows,
      mode: modeOf(frame, rows[0]?.type ?? fallback.type),
      frame,
      reportsSend,
      run: (onSent) => send(args, onSent),
    });
    return result;
  } catch (error) {
    // Even if the publisher catches this, the write must not commit without its event.
    scope.failure ??= { error };
    throw error;
  }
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
    console.warn(
      `outbox: '${type}' has the 'eventId' of another message of its scope, so an inbox takes the two for one. Remove or rename that field.`,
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
  console.warn(
    `outbox: '${type}' is not a JSON object and carries no event id, so no inbox can drop the relay's copy. Send an object.`,
  );
}

/** Defers a send as it is written. The bus is asked only for what the caller gets in place of the broker's answer. */
function postpone(frame: Frame, bus: Bus, call: ClientCall, send: Send): unknown {
  const callback = call.args[call.args.length - 1];
  const hasCallback = typeof callback === 'function';
  const report = (error: unknown): void => {
    if (error !== null && error !== undefined) console.error('outbox: a send failed after the commit.', error);
  };
  frame.scope.deferred.push({
    rows: [],
    mode: 'caught',
    frame,
    run: () => send(hasCallback ? [...call.args.slice(0, -1), report] : call.args),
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

function modeOf({ options: { send = 'awaited' } }: Frame, type: string): SendMode {
  return typeof send === 'string' ? send : (send[type] ?? 'awaited');
}

function toRow(
  { type }: CapturedRoute,
  { id, payload, delivery }: CapturedMessage,
): OutboxRow & { readonly delivery: string } {
  const aggregateId = toAggregateId(delivery.key === undefined || delivery.key === '' ? id : delivery.key);
  return { id, aggregateType: type, aggregateId, type, payload, delivery: JSON.stringify(delivery) };
}
