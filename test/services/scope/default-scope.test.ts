import { setTimeout as sleep } from 'node:timers/promises';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { asOtherProcess } from '../../drivers/other-process.js';
import { failure, ignore, times, useJoinedPool } from '../../drivers/joined-kit.js';
import { describeQuiet } from '../../drivers/default-scope-table.js';
import { drizzle } from '../../drivers/stacks/drizzle.js';
import { knex } from '../../drivers/stacks/knex.js';
import { kysely } from '../../drivers/stacks/kysely.js';
import { mikroOrm } from '../../drivers/stacks/mikro-orm.js';
import { mongodb } from '../../drivers/stacks/mongodb.js';
import { mongoose } from '../../drivers/stacks/mongoose.js';
import { mysql2 } from '../../drivers/stacks/mysql2.js';
import { pg } from '../../drivers/stacks/pg.js';
import { prisma } from '../../drivers/stacks/prisma.js';
import { sequelize } from '../../drivers/stacks/sequelize.js';
import { typeorm } from '../../drivers/stacks/typeorm.js';
import { repetitions, withoutRerun } from '../../repetitions.js';
import { service } from '../service.js';

const [postgres, mariadb, mongo, client] = await Promise.all([
  service('postgres'),
  service('mariadb'),
  service('mongodb'),
  service('prisma'),
]);
const prismas = client.available ? [prisma(client.url)] : [];
const builders = [knex, sequelize];
// These run on the pools of pg and Knex. joined.test.ts has how each of them is joined.
const onSamePools = repetitions(drizzle(), kysely(), mikroOrm(6));
const otherVersions = repetitions(typeorm('typeorm-0.2'), typeorm('typeorm-1'), mikroOrm(5), kysely(true));

for (const stack of [
  ...withoutRerun(pg, typeorm(), ...builders, ...prismas, drizzle(true)),
  ...onSamePools,
  ...otherVersions,
])
  describeQuiet(stack, 'postgresql', postgres);
for (const stack of [...withoutRerun(mysql2), ...repetitions(typeorm(), ...prismas, ...builders, drizzle(), kysely())])
  describeQuiet(stack, 'mariadb', mariadb);
for (const stack of [...withoutRerun(mongoose(9)), ...repetitions(mongodb(6), mongodb(7), mongoose(8))])
  describeQuiet(stack, 'mongodb', mongo);

const quiet = { quiet: true, idleMs: Infinity };

describe.skipIf(!postgres.available)('a default scope on PostgreSQL', () => {
  const kit = useJoinedPool({ orm: 'pg', engine: 'postgresql', url: postgres.url }, async ({ runtime, database }) => {
    for (const table of ['items', 'outbox'])
      await database.query(`ALTER TABLE ${table} ADD transaction_id bigint DEFAULT txid_current()`);
    const db = runtime.join(new (runtime.load('pg').Pool)({ connectionString: database.url, max: 1 }));
    return { db, close: () => db.end() };
  });
  const insert = (id) => kit.db.query('INSERT INTO items (id) VALUES ($1)', [id]);
  const committed = async () => (await kit.state()).items;
  const together = 'SELECT items.id FROM items JOIN outbox USING (transaction_id)';

  it("holds no write with 'none', and stores the message without counting an early commit", async () => {
    const work = async () => {
      await insert('a');
      expect(await committed()).toEqual(['a']);
      kit.publish('a');
    };
    await kit.scope(work, { ...quiet, holds: 'none', protection: 'gap' });
    await kit.expectOnly('a');
    expect(kit.earlyCommits()).toBe(0);
  });

  const lockingRead = () => kit.db.query('SELECT id FROM parts FOR UPDATE');
  const foreignMessage = () => {
    const events = [{ type: 'of.hook', transport: 'test', destinations: ['items'] }];
    return kit.scope(async () => kit.publish('hook'), { ...quiet, events });
  };
  const ownMessage = async () => kit.publish('a');
  const commit = () => kit.runtime.commitSoFar();

  it.each([
    ['all-writes', [lockingRead], 'statement'],
    ['conditional', [lockingRead], 'statement'],
    ['last-write', [lockingRead], undefined],
    ['last-write', [foreignMessage], 'earlier-message'],
    ['all-writes', [ownMessage], undefined],
    ['gap', [ownMessage], 'earlier-message'],
    ['conditional', [lockingRead, commit], undefined],
  ])(
    'measures %s against the first of two writes unless the patch plans a commit: %o',
    async (stated, between, reason) => {
      const work = async () => {
        await insert('a');
        for (const step of between) await step();
        await insert('b');
        kit.publish('b');
      };
      await kit.scope(work, { ...quiet, protection: stated === 'all-writes' ? undefined : stated });
      const row = (await kit.database.rows('outbox')).find(({ payload }) => payload.id === 'b');
      expect(row.delivery.commitNote.reason).toBe(reason);
    },
  );

  it.each([
    [undefined, []],
    ['last-write', ['a']],
  ])('with the protection %s, sends %j after a COMMIT that has rolled back', async (protection, sent) => {
    const work = async () => {
      const client = await kit.db.connect();
      await client.query('BEGIN');
      await client.query("INSERT INTO items (id) VALUES ('a')");
      await client.query("INSERT INTO items (id) VALUES ('a')").catch(ignore);
      await client.query('COMMIT').finally(() => client.release());
      kit.publish('a');
    };
    await kit.scope(work, { ...quiet, protection });
    expect(await kit.state()).toEqual({ items: [], stored: sent, sent });
  });

  it.each([
    ['COMMIT', 1],
    ['ROLLBACK', 0],
  ])('drops a message inside a failed transaction at its %s, and logs %i errors', async (end, count) => {
    const logged = vi.spyOn(console, 'error').mockImplementation(ignore);
    const work = async () => {
      const client = await kit.db.connect();
      await client.query('BEGIN');
      kit.publish('a');
      await client.query("INSERT INTO items (id) VALUES ('a'), ('a')").catch(ignore);
      await client.query(end).finally(() => client.release());
    };
    await kit.scope(work, quiet);
    expect(await kit.state()).toEqual({ items: [], stored: [], sent: [] });
    expect(logged.mock.calls).toEqual(Array(count).fill([expect.stringContaining('its write is lost')]));
  });

  describe('after an earlier commit', () => {
    /** PostgreSQL rolls back the transaction of 'lost'. */
    const save = async (id) => {
      const client = await kit.db.connect();
      await client.query('BEGIN');
      await client.query('INSERT INTO items (id) VALUES ($1)', [id]);
      if (id === 'lost') await client.query('SELECT 1 / 0').catch(ignore);
      await client.query('COMMIT').finally(() => client.release());
    };

    it('sends no message for the turns of a loop whose COMMIT has rolled back', async () => {
      const work = async () => {
        for (const id of ['a', 'lost', 'lost', 'b', 'lost']) {
          await save(id);
          kit.publish(id);
        }
      };
      await kit.scope(work, quiet);
      await kit.expectOnly('a', 'b');
    });

    it.each([
      ['a transaction', save],
      ['a plain write', insert],
    ])('sends a message that may announce %s before the COMMIT that has rolled back', async (_, write) => {
      const work = async () => {
        await save('a');
        kit.publish('a');
        await write('b');
        await save('lost');
        kit.publish('b');
      };
      await kit.scope(work, quiet);
      await kit.expectOnly('a', 'b');
    });

    it('sends a message of another name than the one that the committed write has had', async () => {
      const work = async () => {
        await save('a');
        kit.publish('a', 'created');
        await save('lost');
        kit.publish('lost', 'created');
        kit.publish('a', 'imported');
      };
      await kit.scope(work, quiet);
      expect(await kit.state()).toEqual({ items: ['a'], stored: ['a', 'a'], sent: ['a', 'a'] });
    });
  });

  it('stores a message with the write if a listener publishes it in the next turn of the event loop', async () => {
    await kit.scope(async () => {
      await insert('a');
      setImmediate(() => kit.publish('a'));
    }, quiet);
    expect([await kit.database.query(together), kit.earlyCommits()]).toEqual([[{ id: 'a' }], 0]);
  });
});

describe.skipIf(!postgres.available)('a default scope with Knex', () => {
  const kit = useJoinedPool({ orm: 'knex', engine: 'postgresql', url: postgres.url }, ({ runtime, database }) => {
    const db = runtime.join(runtime.load('knex')({ client: 'pg', connection: database.url }));
    return { db, close: () => db.destroy() };
  });

  it.each([
    [true, []],
    [false, [{ id: 'late', item_id: null }]],
  ])('goes on at once, and leaves of the write what the code left, with cancel: %s', async (cancel, parts) => {
    const other = new (kit.runtime.load('pg').Client)({ connectionString: kit.database.url });
    await other.connect();
    await other.query('BEGIN; LOCK parts');
    const waiting = "SELECT 1 FROM pg_locks WHERE NOT granted AND relation = 'parts'::regclass";
    const work = async () => {
      await kit.db('items').insert({ id: 'a' });
      await kit.runtime.commitSoFar();
      await expect(kit.db('parts').insert({ id: 'late' }).timeout(500, { cancel })).rejects.toThrow('timeout');
      kit.publish('a');
    };
    await kit.scope(work, quiet);
    await kit.expectOnly('a');
    await other.query('ROLLBACK').finally(() => other.end());
    await vi.waitFor(async () => expect(await kit.database.query(waiting)).toEqual([]), 30_000);
    await vi.waitFor(async () => expect(await kit.database.rows('parts')).toEqual(parts), 30_000);
  });

  /** Knex's `commit()` resolves although the connection has broken. */
  const loseTransaction = async () => {
    const transaction = await kit.db.transaction();
    transaction.executionPromise.catch(ignore);
    const { rows } = await transaction.raw("INSERT INTO items (id) VALUES ('lost') RETURNING pg_backend_pid() AS pid");
    await kit.database.query(`SELECT pg_terminate_backend(${rows[0].pid}, 30000)`);
    await transaction.commit();
  };

  it('sends no message for a transaction whose failed commit Knex has hidden', async () => {
    vi.spyOn(console, 'error').mockImplementation(ignore);
    await expect(kit.scope(() => loseTransaction().then(() => kit.publish('lost')), quiet)).rejects.toThrow(
      /connection/i,
    );
    await kit.expectOnly();
  });

  it('lets the work repeat that transaction', async () => {
    await kit.scope(async () => {
      await loseTransaction();
      await kit.db.transaction((transaction) => transaction('items').insert({ id: 'a' }));
      kit.publish('a');
    }, quiet);
    await kit.expectOnly('a');
  });
});

describe.skipIf(!mongo.available)('a default scope on MongoDB', () => {
  const kit = useJoinedPool(
    { orm: 'mongodb', engine: 'mongodb', url: mongo.url, tool: 'mongodb-6' },
    async ({ runtime, database }) => {
      const db = await runtime.join(new (runtime.load('mongodb').MongoClient)(database.url)).connect();
      return { db, close: () => db.close() };
    },
  );
  const items = () => kit.db.db().collection('items');
  const addOne = (options = {}) => items().updateOne({ _id: 'seed' }, { $inc: { amount: 1 } }, options);

  it('lets writers of one document take turns, in transactions of their own too', async () => {
    const inSession = () => kit.db.withSession((session) => session.withTransaction(() => addOne({ session })));
    await times(6, (at) => kit.scope(() => (at < 3 ? addOne() : inSession()).then(() => kit.publish(at)), quiet));
    // A transaction of the code's own commits at its end.
    expect([await kit.amount(), kit.sent.length, kit.earlyCommits()]).toEqual([7, 6, 3]);
  });

  describe('whose row is refused', () => {
    const seed = { _id: 'seed' };
    const after = { returnDocument: 'after' };
    /** Each test has a client of its own, which has seen no refusal yet. */
    const refusing = async () => {
      const client = kit.runtime.join(new (kit.runtime.load('mongodb').MongoClient)(kit.database.url));
      const validate = (validator) => kit.database.collection('outbox').db.command({ collMod: 'outbox', validator });
      vi.spyOn(console, 'error').mockImplementation(ignore);
      await validate({ attempts: { $lt: 0 } });
      onTestFinished(() => validate({}).then(() => client.close()));
      return client.db().collection('items');
    };
    const run = (write) =>
      kit.scope(() => write().then((result) => (kit.publish('a'), result)), { ...quiet, idleMs: Infinity });

    it.each([
      ['the time', seed, { $currentDate: { 'seen.at': true } }, after],
      ['the id of an upsert', { name: 'new' }, { $set: { amount: 1 } }, { ...after, upsert: true }],
    ])('saves the document that the code has got, with %s', async (_, filter, update, options) => {
      const items = await refusing();
      const got = await run(() =>
        items.findOneAndUpdate(filter, update, options).then((document) => sleep(5, document)),
      );
      expect([await items.findOne(filter), kit.sent]).toEqual([got, ['a']]);
    });

    it('saves a document as it was written, whatever the code changes or reads afterwards', async () => {
      const items = await refusing();
      const document = { _id: 'a', tags: ['new'] };
      await run(async () => {
        await items.insertOne(document);
        document.tags.push('later');
        await items.countDocuments();
        await kit.database.collection('items').insertOne({ _id: 'other' });
      });
      expect(await items.findOne({ _id: 'a' })).toEqual({ _id: 'a', tags: ['new'] });
    });

    it('fails at once with the cause if the result is another, and then holds no such write', async () => {
      const items = await refusing();
      const draw = () => run(() => items.findOneAndUpdate(seed, [{ $set: { lot: { $rand: {} } } }], after));
      await expect(draw()).rejects.toThrow(/another result.*failed validation/);
      expect((await items.findOne(seed)).lot).toBeUndefined();
      expect(await draw()).toEqual(await items.findOne(seed));
    });
  });

  it('lets a connection open during a hold, since the commit may need it', async () => {
    const client = kit.runtime.join(
      new (kit.runtime.load('mongodb').MongoClient)(kit.database.url, { maxIdleTimeMS: 1 }),
    );
    let opened = 0;
    const work = async () => {
      await client.db().collection('items').insertOne({ _id: 'a' });
      client.on('connectionReady', () => (opened += 1));
      await new Promise((resolve) => setTimeout(resolve, 10));
      await client.db().collection('parts').find().toArray();
      kit.publish('a');
    };
    await client.connect();
    await kit.scope(work, { ...quiet, idleMs: Infinity }).finally(() => client.close());
    expect(opened).toBeGreaterThan(0);
    expect([kit.sent, kit.earlyCommits()]).toEqual([['a'], 0]);
  });

  it('applies a write once that it has sent again after a conflict, as the server does without a transaction', async () => {
    const rival = await new (kit.runtime.load('mongodb').MongoClient)(kit.database.url).connect();
    const session = rival.startSession();
    session.startTransaction();
    await rival
      .db()
      .collection('items')
      .updateOne({ _id: 'seed' }, { $inc: { amount: 10 } }, { session });
    const aborted = async () => (await rival.db('admin').command({ serverStatus: 1 })).transactions.totalAborted;
    const before = await aborted();
    const result = kit.scope(() => addOne().finally(() => kit.publish('a')), quiet);
    await vi.waitUntil(async () => (await aborted()) > before + 1, 30_000);
    await session.commitTransaction().finally(() => rival.close());
    expect([(await result).modifiedCount, await kit.amount(), kit.sent]).toEqual([1, 12, ['a']]);
  });

  it('keeps a write when a read fails, and the first documents of a failed insertMany', async () => {
    await kit.scope(async () => {
      await items().insertOne({ _id: 'a' });
      await expect(items().findOne({ $unknown: 1 })).rejects.toMatchObject({ code: 2 });
      await expect(items().insertMany([{ _id: 'b' }, { _id: 'seed' }])).rejects.toMatchObject({ code: 11000 });
    }, quiet);
    expect((await kit.state()).items).toEqual(['a', 'b']);
  });

  it('commits before a cursor only if that could miss the write', async () => {
    await kit.scope(async () => {
      await items().insertOne({ _id: 'a' });
      await asOtherProcess(() => kit.database.collection('parts').insertOne({ _id: 'new' }));
      expect(await kit.db.db().collection('parts').find().toArray()).toEqual([{ _id: 'new' }]);
      expect((await kit.state()).items).toEqual([]);
      const ids = [];
      for await (const { _id } of items().find().sort('_id').batchSize(1)) ids.push(_id);
      expect(ids).toEqual(['a', 'seed']);
    }, quiet);
  });

  it('runs two transactions on one session, each with its own reads and its own end', async () => {
    await kit.scope(async () => {
      const session = kit.db.startSession();
      for (const [_id, end] of [
        ['a', 'commitTransaction'],
        ['x', 'abortTransaction'],
      ]) {
        session.startTransaction();
        await items().insertOne({ _id }, { session });
        expect(await items().find({ _id }, { session }).toArray()).toEqual([{ _id }]);
        await session[end]();
      }
      await session.endSession();
      kit.publish('a');
    }, quiet);
    await kit.expectOnly('a');
  });
});

describe.skipIf(!mariadb.available)('a default scope on MariaDB', () => {
  const kit = useJoinedPool({ orm: 'mysql2', engine: 'mariadb', url: mariadb.url }, ({ runtime, database }) => {
    const db = runtime.join(runtime.load('mysql2/promise').createPool({ uri: database.url, connectionLimit: 1 }));
    return { db, close: () => db.end() };
  });
  const amount = async (db = kit.db) => (await db.query("SELECT amount FROM items WHERE id = 'seed'"))[0][0].amount;
  const addOne = () => kit.database.query("UPDATE items SET amount = amount + 1 WHERE id = 'seed'");

  it("reads what others have committed, except in the code's own transaction", async () => {
    await kit.scope(async () => {
      await kit.db.query("INSERT INTO items (id) VALUES ('a')");
      expect([await amount(), await addOne().then(() => amount())]).toEqual([1, 2]);
      const own = await kit.db.getConnection();
      await own.beginTransaction();
      await own.query("INSERT INTO items (id) VALUES ('b')");
      expect([await amount(own), await addOne().then(() => amount(own))]).toEqual([2, 2]);
      await own.commit().finally(() => own.release());
      expect(await amount()).toBe(3);
    }, quiet);
  });

  it('leaves the locks of a write that reads rows as they are', async () => {
    const db = kit.runtime.load('mysql2/promise').createPool({ uri: kit.database.url });
    const events = [{ type: 'item.copied', transport: 'test', destinations: ['items'] }];
    const work = async () => {
      await kit.db.query('INSERT INTO parts (id) SELECT id FROM items');
      await expect(asOtherProcess(() => db.query('SELECT id FROM items FOR UPDATE NOWAIT'))).rejects.toMatchObject({
        errno: 1205,
      });
    };
    await kit.scope(work, { ...quiet, events }).finally(() => db.end());
  });

  it('does not commit a transaction that a test has begun on the pool', async () => {
    await kit.db.query('BEGIN');
    await kit.scope(() => kit.db.query("INSERT INTO items (id) VALUES ('a')").then(() => kit.publish('a')), quiet);
    await kit.scope(async () => kit.publish('b'), quiet);
    await kit.runtime.flushSendNotes();
    await kit.db.query('ROLLBACK');
    expect(await kit.state()).toEqual({ items: [], stored: [], sent: ['a', 'b'] });
  });
});

describe.skipIf(!postgres.available)('a default scope with a subscriber of TypeORM', () => {
  const kit = useJoinedPool(
    { orm: 'typeorm', engine: 'postgresql', url: postgres.url },
    async ({ runtime, database }) => {
      const { DataSource, EntitySchema } = runtime.load('typeorm');
      const item = new EntitySchema({
        name: 'Item',
        tableName: 'items',
        columns: { id: { type: String, primary: true } },
      });
      const db = await runtime
        .join(new DataSource({ type: 'postgres', url: database.url, entities: [item] }))
        .initialize();
      db.subscribers.push({ afterInsert: ({ entity }) => (entity.id === 'x' ? Promise.reject(failure) : undefined) });
      return { db, close: () => db.destroy() };
    },
  );

  it('lets it roll back its save, and no other', async () => {
    await kit.scope(async () => {
      for (const id of ['a', 'x']) await kit.db.getRepository('Item').save({ id }).catch(ignore);
      kit.publish('a');
    }, quiet);
    await kit.expectOnly('a');
  });
});
