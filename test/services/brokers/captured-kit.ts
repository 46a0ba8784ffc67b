import { inspect } from 'node:util';
import pg from 'pg';
import { afterAll, expect } from 'vitest';
import { capture, type Bus } from '../../../packages/runtime/src/core/capture/capture.js';
import type { CapturedRoute, Delivery } from '../../../packages/runtime/src/message/delivery.js';
import { integrationEvent } from '../../../packages/runtime/src/message/integration-event.js';
import type { Resender } from '../../../packages/runtime/src/brokers/shared/resender.js';
import {
  BrokerFault,
  type CapturedOutboxMessage,
  type Publisher,
} from '../../../packages/runtime/src/brokers/shared/publisher.js';
import { openFrame } from '../../../packages/runtime/src/core/state/frames.js';
import { withOutbox } from '../../../packages/runtime/src/scope/api.js';
import type { OutboxRow } from '../../../packages/runtime/src/store/shared/types.js';
import { countWrite } from '../../outbox-code/count-write.js';
import { eventually } from '../relay/relay-kit.js';
import { freshDatabase } from '../service.js';

const database = await freshDatabase();
const pool = new pg.Pool({ connectionString: database.url, max: 1 });
afterAll(() => pool.end());

/** What a subscriber sees of one message. */
export interface Arrival {
  readonly body: Buffer | null;
  readonly [field: string]: unknown;
}

export interface Call {
  readonly bus: Bus;
  readonly client: object;
  readonly method: string;
  /** Makes the arguments afresh. */
  args(): unknown[];
  readonly route?: Partial<CapturedRoute>;
}

export interface Trial extends Call {
  readonly publisher: Publisher;
  /** Recovery's way to send the rows through `client`. */
  readonly resender?: Resender;
  /** Waits for this many messages, and leaves the destination empty. */
  receive(count: number): Promise<readonly Arrival[]>;
  /** Where a message has its id, besides the body. */
  idOf?(arrival: Arrival): unknown;
  /** Fields in which the copies may differ; the test checks them itself. */
  readonly except?: readonly string[];
}

export interface Copies {
  readonly rows: readonly CapturedOutboxMessage[];
  readonly plain: readonly Arrival[];
  readonly deferred: readonly Arrival[];
  readonly relayed: readonly Arrival[];
}

class Money {
  readonly #cents: number;
  constructor(cents: number) {
    this.#cents = cents;
  }
  toJSON(): object {
    return { cents: this.#cents };
  }
}

class Order {
  id = 7;
  placedAt = new Date(0);
  total = new Money(1_250);
  lines = [{ sku: 'ü😀' }];
}

/** Bodies for a client that takes text, and whether each gets the id. */
export const texts: readonly (readonly [string, string, boolean])[] = [
  ['a JSON object', '{ "zebra": 1,\n "a": {"b": [1.5, "ü😀"]} }\n', true],
  ['JSON that a database would change', '{"a":"\\u0000\\ud800","a":12345678901234567890.10}', true],
  ['an object with its own eventId', '{"eventId":42}', false],
  ['plain text', 'order 7 "placed"', false],
];

/** Bodies for a client that takes a Buffer. */
export const buffers: readonly (readonly [string, () => Buffer, boolean])[] = [
  ...texts.map(([name, text, hasId]) => [name, () => Buffer.from(text), hasId] as const),
  ['bytes', () => Buffer.from([0, 255, 254, 123]), false],
];

/** Bodies for a client that serializes them. */
export const values: readonly (readonly [string, () => unknown, boolean])[] = [
  ['an entity', () => new Order(), true],
  ['an instance with toJSON', () => new Money(5), true],
  ['an object with NUL', () => ({ note: 'a\0\ud800' }), true],
  ['an array', () => [new Order(), 2], false],
  ['a string', () => 'order 7', false],
  ['JSON text', () => '{"id":7}', true],
  ['a Buffer', () => Buffer.from([0, 255]), false],
];

export function routeOf({ bus, route }: Pick<Call, 'bus' | 'route'>): CapturedRoute {
  return { type: 'order.placed', transport: bus.transport, destinations: ['*'], ...route };
}

/** Makes the call in a scope, and then overwrites its arguments. Returns the rows as they come back from jsonb columns. */
export async function captureRows(call: Call, isSent = true): Promise<CapturedOutboxMessage[]> {
  const rows = await withOutbox({ stage: 'dual-publish', events: [routeOf(call)] }, async () => {
    countWrite();
    const args = call.args();
    await invoke(call, capture(call.bus, call.client), args);
    expect(JSON.stringify(args, bigintsAsText)).toBe(JSON.stringify(call.args(), bigintsAsText));
    overwrite(args);
    const { deferred } = openFrame()?.scope ?? expect.unreachable();
    return (isSent ? deferred : deferred.splice(0)).flatMap((each) => each.rows);
  });
  return Promise.all(rows.map(throughJsonb));
}

/** Sends a row as the relay does, and tells whose fault a failure was. */
export async function relayRow(
  publisher: Publisher,
  route: CapturedRoute,
  row: CapturedOutboxMessage,
): Promise<string> {
  expect(publisher.brokerOfCaptured?.(route)).toEqual(expect.any(String));
  try {
    await publisher.publishCaptured?.(route, row);
    return 'sent';
  } catch (error) {
    return `${error instanceof BrokerFault ? 'broker' : 'message'}: ${(error as Error).message}`;
  }
}

/** Returns the row of a call that was published so long ago, and not sent. */
export async function rowOfBacklog(call: Call, ageMs: number): Promise<CapturedOutboxMessage> {
  const [row = expect.unreachable()] = await captureRows(call, false);
  return { ...row, occurredAt: Date.now() - ageMs };
}

/** Captures a call without sending it, and gives its one row to the publisher. */
export async function relayCall(publisher: Publisher, call: Call): Promise<string> {
  const [row] = await captureRows(call, false);
  return relayRow(publisher, routeOf(call), row ?? expect.unreachable());
}

/** Sends one call plainly, deferred, and from its rows. The three have to arrive the same, but for the id. */
export async function sendThreeWays(trial: Trial, isIdInBody?: boolean): Promise<Copies> {
  const rows = await captureRows(trial);
  expect(rows.length).toBeGreaterThan(0);
  const deferred = await trial.receive(rows.length);
  for (const row of rows) expect(await relayRow(trial.publisher, routeOf(trial), row)).toBe('sent');
  const relayed = await trial.receive(rows.length);
  await invoke(trial, trial.client, trial.args());
  const plain = await trial.receive(rows.length);
  expect([plain.length, deferred.length, relayed.length]).toEqual([rows.length, rows.length, rows.length]);

  rows.forEach(({ id }, at) => {
    const [first, second, third] = [plain[at], deferred[at], relayed[at]] as [Arrival, Arrival, Arrival];
    const spliced = new RegExp(`,?\\\\?"eventId\\\\?":\\\\?"${id}\\\\?"`);
    expect(second.body?.toString('latin1').replace(spliced, '')).toBe(first.body?.toString('latin1'));
    expect(withoutId(comparable(trial, second), id)).toEqual(withoutId(comparable(trial, first), id));
    expect(bytesOf(third)).toEqual(bytesOf(second));
    expect(comparable(trial, third)).toEqual(comparable(trial, second));
    if (isIdInBody !== undefined) expect(second.body?.includes(id) ?? false).toBe(isIdInBody);
    if (trial.idOf !== undefined) expect(String(trial.idOf(second))).toBe(id);
  });
  if (isIdInBody === true) await sendQuietly(trial, plain);
  await resend(trial, rows, relayed);
  return { rows, plain, deferred, relayed };
}

/** For each client, the kinds of delivery that recovery has sent through it. */
const triedResending = new WeakMap<object, Set<string>>();

/** Sends the first rows of each kind once more as recovery does. They have to arrive as the relay's copies did. */
async function resend(trial: Trial, rows: Copies['rows'], relayed: readonly Arrival[]): Promise<void> {
  const { client, resender } = trial;
  const kind = JSON.stringify(
    rows.map(({ delivery: { options = {}, ...rest } }) => [
      [rest.encoding, options['record']],
      Object.keys({ ...rest, ...options }),
    ]),
  );
  const tried = triedResending.get(client) ?? new Set();
  if (resender === undefined || tried.has(kind)) return;
  triedResending.set(client, tried.add(kind));
  for (const row of rows) {
    expect(await resender.fits?.(client, row)).not.toBe(false);
    await resender.send(client, row, routeOf(trial));
  }
  const seen = (all: readonly Arrival[]) => all.map((each) => [bytesOf(each), comparable(trial, each)]);
  expect(seen(await trial.receive(rows.length))).toEqual(seen(relayed));
}

/** The clients that a default scope has sent through, with their methods. */
const triedQuietly = new WeakMap<object, Set<string>>();

/** Sends the first call of each method once more as a default scope does. Only a broker without headers gets another body. */
async function sendQuietly(trial: Trial, plain: readonly Arrival[]): Promise<void> {
  const { bus, client, method, publisher } = trial;
  const tried = triedQuietly.get(client) ?? new Set();
  if (tried.has(method)) return;
  triedQuietly.set(client, tried.add(method));
  const { messages, args } = await withOutbox({ stage: 'dual-publish', events: [], quiet: true }, () =>
    Promise.resolve(bus.read({ client, method, args: trial.args() }, () => integrationEvent({}).eventId)),
  );
  await invoke(trial, client, [...args]);
  const sent = await trial.receive(messages.length);
  for (const { id, payload, delivery } of messages) {
    const row = { id, payload, delivery: JSON.stringify(delivery), aggregateType: '', aggregateId: id };
    const stored = await throughJsonb({ ...row, type: routeOf(trial).type });
    expect(await relayRow(publisher, routeOf(trial), stored)).toBe('sent');
  }
  const relayed = await trial.receive(messages.length);
  messages.forEach(({ id, delivery }, at) => {
    const [first, second, third] = [plain[at], sent[at], relayed[at]] as [Arrival, Arrival, Arrival];
    // The MQTT broker of these tests speaks version 3, which drops a record's properties.
    const isBeside = JSON.stringify(delivery).includes(id) && delivery.options?.['record'] !== 'MqttRecord';
    if (isBeside) expect(bytesOf(second)).toEqual(bytesOf(first));
    else expect(bus.transport).toMatch(/^(?:redis-pubsub|eventbridge|nest|call)$/);
    expect(bytesOf(third)).toEqual(bytesOf(second));
    expect(comparable(trial, third)).toEqual(comparable(trial, second));
    expect(inspect(isBeside ? withText(second) : String(second.body), { depth: null })).toContain(id);
  });
}

/** `toEqual` takes many seconds for a buffer of a megabyte. */
function bytesOf({ body }: Arrival): unknown {
  return Buffer.isBuffer(body) ? { latin1: body.toString('latin1') } : body;
}

function comparable({ except }: Trial, arrival: Arrival): object {
  return Object.fromEntries(Object.entries(arrival).filter(([name]) => name !== 'body' && !except?.includes(name)));
}

function withText(value: unknown): unknown {
  if (Buffer.isBuffer(value) || typeof value !== 'object' || value === null) return String(value);
  return Object.values(value).map(withText);
}

/** A `receive` for a subscriber that appends to `seen`. */
export function takeFrom(seen: Arrival[]): Trial['receive'] {
  return async (count) => {
    await eventually(
      () => seen.length,
      (length) => length >= count,
    );
    return seen.splice(0);
  };
}

async function invoke({ bus, method }: Call, client: object, args: unknown[]): Promise<void> {
  const result = (client as Record<string, (...given: unknown[]) => unknown>)[method]?.(...args);
  await (bus.settle === undefined ? result : bus.settle(result));
}

async function throughJsonb(row: OutboxRow): Promise<CapturedOutboxMessage> {
  await pool.query('CREATE TABLE IF NOT EXISTS stored (payload jsonb NOT NULL, delivery jsonb)');
  const { rows } = await pool.query<{ payload: string; delivery: Delivery }>(
    'INSERT INTO stored VALUES ($1, $2) RETURNING payload::text, delivery',
    [row.payload, row.delivery],
  );
  return { id: row.id, type: row.type, aggregateId: row.aggregateId, ...(rows[0] ?? expect.unreachable()) };
}

function bigintsAsText(_: string, value: unknown): unknown {
  return typeof value === 'bigint' ? String(value) : value;
}

function overwrite(value: unknown): void {
  if (value instanceof Uint8Array) value.fill(120);
  else if (value instanceof Date) value.setTime(1);
  else if (value instanceof Map) value.clear();
  else if (typeof value === 'object' && value !== null) {
    for (const [name, field] of Object.entries(value)) {
      if (name === 'middlewareStack' || name === 'schema') continue; // parts of an AWS command that are not the caller's
      overwrite(field);
      if (typeof field !== 'function') Reflect.set(value, name, 'overwritten');
    }
  }
}

/** Drops the fields that hold the id, and objects that are empty without them. */
function withoutId(value: unknown, id: string): unknown {
  if (typeof value !== 'object' || value === null || Buffer.isBuffer(value) || value instanceof Date) return value;
  const entries = Object.entries(value)
    .filter(
      ([name, field]) =>
        String(Array.isArray(field) ? field.at(-1) : (field?.toString?.() ?? '')) !== id &&
        !(name === 'eventId' && JSON.stringify(field).includes(id)),
    )
    .map(([name, field]) => [name, withoutId(field, id)] as const)
    .filter(([, field]) => field !== undefined);
  return entries.length === 0 ? undefined : Object.fromEntries(entries);
}
