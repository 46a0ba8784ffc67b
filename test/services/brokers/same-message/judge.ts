// Sends drawn calls without an outbox, directly from a scope, through recovery and through the relay, and compares what
// a consumer gets.
import { AsyncLocalStorage } from 'node:async_hooks';
import { randomBytes } from 'node:crypto';
import path from 'node:path';
import { context, propagation, ROOT_CONTEXT, trace } from '@opentelemetry/api';
import { NodeTracerProvider } from '@opentelemetry/sdk-trace-node';
import pg from 'pg';
import { afterAll, expect, onTestFinished } from 'vitest';
import { systemClock } from '../../../../packages/runtime/src/common/clock.js';
import { findDestinations } from '../../../../packages/runtime/src/dispatch/engine/destinations.js';
import { ClientPublisher } from '../../../../packages/runtime/src/dispatch/recovery/clients.js';
import { recoverWith } from '../../../../packages/runtime/src/dispatch/recovery/recover-with.js';
import { withOutbox } from '../../../../packages/runtime/src/scope/api.js';
import '../../../../packages/runtime/src/core/capture/capture.js';
import { readRows } from '../../../../packages/runtime/src/core/capture/read-rows.js';
import { insertCompleted } from '../../../../packages/runtime/src/core/state/incomplete-rows.js';
import { freshDatabase } from '../../service.js';
import { allow, toComparable, withoutIds, type Difference } from './differences.js';
import { createDraw, type Draw } from './draw.js';

/** A module below `brokers/`, its export, and the arguments with which to create the part. */
type Part = readonly [module: string, name: string, ...args: unknown[]];

export interface Subject {
  readonly client: object;
  readonly bus: Part;
  /** Missing if only the relay sends the rows of this bus. */
  readonly resender?: Part;
  readonly publisher: Part;
  readonly differences?: readonly Difference[];
  /** Whether a consumer of a copy can read the request's trace. */
  readonly carriesTrace?: boolean;
  /** Returns a method and its arguments. */
  call(draw: Draw): [string, ...unknown[]];
  /** Waits for this many messages, and leaves the destination empty. */
  receive(count: number): Promise<readonly object[]>;
}

/** State of the request, which a serializer may read. */
export const tenant = new AsyncLocalStorage<string>();

new NodeTracerProvider().register();
const database = await freshDatabase();
const pool = new pg.Pool({ connectionString: database.url, max: 1 });
await pool.query(`CREATE UNLOGGED TABLE outbox (place serial, id uuid, aggregate_type text, aggregate_id text, last_error text,
  message_type text, delivery jsonb, payload jsonb, occurred_at timestamptz, available_at timestamptz, status text)`);

afterAll(() => pool.end());

const load = (module: string) => import(path.resolve('packages/runtime/src', `${module}.ts`));

async function loadParts({ bus, resender, publisher }: Subject) {
  const create = async ([module, name, ...args]: Part) => {
    const part = (await load(`brokers/${module}`))[name];
    if (typeof part !== 'function') return part;
    return /^[A-Z]/.test(name) ? new part(...args) : part(...args);
  };
  const parts = {
    bus: await create(bus),
    resender: resender && (await create(resender)),
    publisher: await create(publisher),
  };
  onTestFinished(() => parts.publisher.close());
  return parts;
}

export function inRequest<T>(traceId: string | null, run: () => T): T {
  if (traceId === null) return tenant.run('north', run);
  const traced = trace.setSpanContext(ROOT_CONTEXT, { traceId, spanId: traceId.slice(16), traceFlags: 1 });
  const baggage = propagation.createBaggage({ plan: { value: 'gold' } });
  return context.with(propagation.setBaggage(traced, baggage), () => tenant.run('north', run));
}

/** Returns the rows as a claim reads them. */
export async function store(rows) {
  await insertCompleted({ runStatement: (text, values) => pool.query(text, values) }, rows);
  const stored = await pool.query(`WITH taken AS (DELETE FROM outbox RETURNING *)
    SELECT id, message_type AS type, aggregate_id AS "aggregateId", payload::text, delivery::text AS "storedDelivery"
    FROM taken ORDER BY place`);
  return stored.rows;
}

export async function compareCopies(subject: Subject, seeds: readonly number[]): Promise<void> {
  const { client, receive, differences = [] } = subject;
  const current = await loadParts(subject);
  const type = randomBytes(6).toString('hex');
  const { transport } = current.bus;
  const route = {
    type,
    transport,
    destinations: [transport === 'call' ? subject.bus[2] : '*'],
    findClient: () => client,
  };
  recoverWith(type, (send) => send(client));
  const recoveryOf = ({ resender }) =>
    new ClientPublisher(new Map([[type, { route, way: { client: type, resender } }]]), systemClock, type);
  const senderOf = (publisher) => {
    const { deliver } = findDestinations({}, [publisher], [route]).get(type);
    return async (rows) => {
      for (const row of rows) await deliver(row);
      return (await receive(rows.length)).map(toComparable);
    };
  };
  const ways = [
    ['recovery', senderOf(recoveryOf(current))],
    ['relay', senderOf(current.publisher)],
  ] as const;

  for (const seed of seeds) {
    const traceId = seed % 2 === 0 ? randomBytes(16).toString('hex') : null;
    const drawCall = () => {
      const [method, ...args] = subject.call(createDraw(seed));
      return { client, method, args };
    };
    const read = (bus) =>
      withOutbox({ stage: 'dual-publish', events: [], quiet: true }, async () =>
        readRows({ events: [route] }, bus, drawCall()),
      );
    const captured = await inRequest(traceId, () => read(current.bus));
    const rows = await store(captured.rows);
    const send = async (args) => {
      const result = inRequest(traceId, () => client[drawCall().method](...args));
      await (current.bus.settle?.(result) ?? result);
      return (await receive(rows.length)).map(toComparable);
    };
    const direct = await send(captured.args);
    const plain = await send(drawCall().args);
    expect(direct.length, `seed ${seed}`).toBe(Math.max(1, rows.length));
    const expectSame = (way: string, copies, originals) => {
      const allowed = copies.map((copy, at) => allow(differences, { way, copy, original: originals[at] }));
      expect(allowed, `seed ${seed}, ${way}`).toEqual(originals);
    };
    expectSame('direct', direct.map(withoutIds), plain.map(withoutIds));

    for (const [way, sendRows] of ways) {
      if (way === 'recovery' && subject.resender === undefined) continue;
      // Another request may have started the send.
      const copies = await inRequest('f'.repeat(32), () => tenant.run('south', () => sendRows(rows)));
      expectSame(way, copies, direct);
      for (const copy of copies.map((each) => JSON.stringify(each))) {
        expect(copy, `seed ${seed}, ${way}`).not.toContain('f'.repeat(32));
        if (traceId === null || subject.carriesTrace !== true) continue;
        for (const part of [traceId, 'plan=gold']) expect(copy, `seed ${seed}, ${way}`).toContain(part);
      }
    }
  }
}
