import { execFile } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { promisify } from 'node:util';
import type { Document } from 'bson';
import { beforeAll, describe, expect, it } from 'vitest';
import type * as Inbox from '../../../packages/runtime/src/inbox/first-delivery.js';
import { integrationEvent } from '../../../packages/runtime/src/message/integration-event.js';
import type * as Store from '../../../packages/runtime/src/manual/store.js';
import { problemsOf, strict } from '../../outbox-code/problems.js';
import { repetitions } from '../../repetitions.js';
import { connect, place, stacks, type MongodbProject } from './project.js';
import { service } from '../service.js';

const mongodb = await service('mongodb');
const sample = [stacks[0], stacks[3], ...repetitions(stacks[1], stacks[2])];
const entry = { type: 'order.placed', aggregateType: 'Order', aggregateId: 7 };

describe.skipIf(!mongodb.available).each(sample)('store and inbox through $orm of $tool', (stack) => {
  let project: MongodbProject;
  beforeAll(async () => {
    project = await connect(stack, mongodb.url);
  });

  it('store with the transaction of the state, and refuse without one', async () => {
    const { client, load, transaction, documents } = project;
    const { store, storeAll } = load<typeof Store>('store');
    const orders = client.db().collection('orders');
    const event = integrationEvent({ note: "O'Neil $1 {a.b} 🛒", '$odd.name': 1 });

    await transaction(async (session) => {
      await orders.insertOne({ total: 1 }, { session });
      await store(session, event, entry);
      expect(await documents('outbox')).toEqual([]);
    });
    const [stored, ...others] = await documents('outbox');
    expect(others).toEqual([]);
    expect(stored).toEqual({
      _id: event.eventId,
      aggregate_type: 'Order',
      aggregate_id: '7',
      message_type: 'order.placed',
      payload: JSON.stringify(event),
      occurred_at: expect.any(Date) as Date,
      available_at: expect.any(Date) as Date,
      status: 'pending',
      attempts: 0,
      last_error: null,
      sent_at: null,
    });

    await expect(
      transaction(async (session) => {
        await orders.insertOne({ total: 2 }, { session });
        await store(session, integrationEvent({}), entry);
        throw new Error('no stock');
      }),
    ).rejects.toThrow('no stock');
    await expect(store(client.startSession(), integrationEvent({}), entry)).rejects.toThrow(
      "Cannot store 'order.placed': no transaction is active",
    );
    await expect(transaction((session) => store(session, event, entry))).rejects.toThrow('E11000');
    expect(await documents('outbox')).toEqual([stored]);
    expect(await documents('orders')).toHaveLength(1);

    const events = [1, 2, 3].map((number) => ({ event: integrationEvent({ number }), ...entry }));
    await transaction((session) => storeAll(session, events));
    expect((await documents('outbox')).map(({ _id }) => _id as unknown)).toEqual(
      [event, ...events.map((each) => each.event)].map(({ eventId }) => eventId),
    );
  });

  it('let one delivery of an event work', async () => {
    const { client, database, load, transaction, documents } = project;
    const { isFirstDelivery } = load<typeof Inbox>('inbox');
    await project
      .loadOwn<{ createInbox(db: never): Promise<void> }>('create-inbox')
      .createInbox(stack.orm === 'mongodb' ? (client.db() as never) : database);
    const effects = client.db().collection('effects');
    let begun = 0;
    const deliver = (
      message: object,
      consumer = 'billing',
      meanwhile: () => Promise<unknown> = () => Promise.resolve(),
    ): Promise<boolean> =>
      transaction(async (session) => {
        begun += 1;
        await effects.insertOne({ by: 'state that the handler reads' }, { session }); // from here on, the transaction sees nothing new
        if (begun === 1) await meanwhile();
        const isFirst = await isFirstDelivery(session, message, consumer, '$order.placed');
        if (isFirst) await effects.insertOne({ effect: consumer }, { session });
        return isFirst;
      });
    const effectsOf = async (consumer: string): Promise<number> =>
      (await documents('effects')).filter(({ effect }) => effect === consumer).length;

    const message = { eventId: randomUUID() };
    expect(await deliver(message)).toBe(true);
    expect(await deliver({ eventId: message.eventId.toUpperCase() })).toBe(false);
    expect(await deliver(message, 'shipping')).toBe(true);
    expect([await effectsOf('billing'), await effectsOf('shipping')]).toEqual([1, 1]);
    const records = async (): Promise<readonly Document[]> => documents('inbox');
    expect(await records()).toMatchObject([
      { event_id: message.eventId, consumer: 'billing', duplicates: 1, last_duplicate_at: expect.any(Date) as Date },
      { consumer: 'shipping', message_type: '$order.placed', duplicates: 0, last_duplicate_at: null },
    ]);

    const twice = { eventId: randomUUID() };
    const answers = await Promise.all([
      deliver(twice, 'at once'),
      deliver(twice, 'at once'),
      deliver(twice, 'at once'),
    ]);
    expect(answers.filter(Boolean)).toHaveLength(1);
    expect(await effectsOf('at once')).toBe(1);

    // One that is committed between the beginning of the other's transaction and its look into the inbox.
    begun = 0;
    expect(await deliver(twice, 'between', () => deliver(twice, 'between'))).toBe(false);
    expect(await effectsOf('between')).toBe(1);

    const failing = { eventId: randomUUID() };
    await expect(
      transaction(async (session) => {
        await isFirstDelivery(session, failing, 'billing');
        throw new Error('no stock');
      }),
    ).rejects.toThrow('no stock');
    expect((await records()).filter(({ event_id: id }) => id === failing.eventId)).toEqual([]);
    expect(await deliver(failing)).toBe(true);
    await expect(isFirstDelivery(client.startSession(), failing, 'billing')).rejects.toThrow('needs the transaction');
  });
});

it.skipIf(!mongodb.available)('migrate-mongo makes and drops the collections', async () => {
  const { client, url } = await connect(stacks[1], mongodb.url);
  const config = `module.exports = { mongodb: { url: '${url}' }, migrationsDir: 'migrations', changelogCollectionName: 'changelog', lockCollectionName: 'lock', lockTtl: 0, migrationFileExtension: '.js', useFileHash: false, moduleSystem: 'commonjs' };\n`;
  const folder = place(stacks[1], { 'migrate-mongo-config.js': config });
  const migrate = async (direction: string): Promise<string> =>
    (
      await promisify(execFile)(process.execPath, ['node_modules/migrate-mongo/bin/migrate-mongo.js', direction], {
        cwd: folder,
      })
    ).stdout;
  const storeTwice = async (): Promise<void> => {
    for (const work of [1, 2])
      await client.db().collection('inbox').insertOne({ event_id: 'a', consumer: 'billing', work });
  };

  expect(await migrate('up')).toMatch(/MIGRATED UP: \d{14}-create_outbox\.js\n.*MIGRATED UP: \d{14}-create_inbox\.js/s);
  await expect(storeTwice()).rejects.toThrow('E11000');
  expect(await migrate('down')).toContain('create_inbox');
  await storeTwice();
});

it('the generated code compiles with the types of each driver', () => {
  const compilerOptions = {
    ...strict,
    target: 'ES2022',
    module: 'nodenext',
    moduleResolution: 'nodenext',
    noEmit: true,
  };
  for (const root of sample.map((stack) => place(stack))) {
    writeFileSync(path.join(root, 'tsconfig.json'), JSON.stringify({ compilerOptions, include: ['src/**/*.ts'] }));
    expect(problemsOf(root)).toEqual([]);
  }
});
