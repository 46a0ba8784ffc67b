// A held write is the one that the handler would have made, and the runtime's statements do not depend on the pool's settings.
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { createRandom } from '../../runtime/delivery/scenario.js';
import { ignore, useJoinedPool } from '../../drivers/joined-kit.js';
import { isLong } from '../../repetitions.js';
import { service } from '../service.js';

const [postgres, mariadb, mongo] = await Promise.all(['postgres', 'mariadb', 'mongodb'].map((name) => service(name)));
const [first, end] = (process.env.OUTBOXIFY_TEST_SEEDS ?? (isLong() ? '40-400' : '0-40')).split('-').map(Number);
const quiet = { quiet: true, idleMs: Infinity };

const concerns = [
  { w: 1 },
  { w: 'majority' },
  { w: 1, j: true },
  { w: 'majority', journal: true },
  { w: 'majority', wtimeoutMS: 50_000 },
  { w: 5 },
  { w: 'east' },
];
const optionValues = {
  writeConcern: concerns,
  comment: ['a note'],
  maxTimeMS: [50_000],
  upsert: [true, false],
  ordered: [true, false],
  hint: ['_id_'],
  collation: [{ locale: 'de' }],
  bypassDocumentValidation: [true],
  let: [{ step: 1 }],
  ignoreUndefined: [true],
};
const change = { $set: { amount: 2, unset: undefined } };
const writes = {
  insertOne: (_id) => [{ _id }],
  insertMany: (_id) => [[{ _id }]],
  bulkWrite: (_id) => [[{ insertOne: { document: { _id } } }]],
  updateOne: (_id) => [{ _id }, change],
  updateMany: (_id) => [{ _id }, change],
  replaceOne: (_id) => [{ _id }, { amount: 3 }],
  deleteOne: (_id) => [{ _id }],
  findOneAndUpdate: (_id) => [{ _id }, change],
  findOneAndDelete: (_id) => [{ _id }],
};
const ofSession = [
  'lsid',
  'txnNumber',
  'autocommit',
  'startTransaction',
  '$clusterTime',
  '$readPreference',
  'readConcern',
];

describe.skipIf(!mongo.available).each([
  [6, { w: 1 }],
  [7, {}],
])('mongodb %i, with a client of %j', (major, settings) => {
  const commands = [];
  const kit = useJoinedPool(
    { orm: 'mongodb', engine: 'mongodb', url: mongo.url, tool: `mongodb-${major}` },
    async ({ runtime, database }) => {
      const db = runtime.join(
        new (runtime.load('mongodb').MongoClient)(database.url, { ...settings, monitorCommands: true }),
      );
      db.on('commandStarted', ({ command }) => commands.push(command));
      return { db: await db.connect(), close: () => db.close() };
    },
  );

  /** A held write's concern is that of its commit. A limit of 0 is none. */
  async function observe(work) {
    await kit.db.db().collection('items').deleteMany({});
    commands.length = 0;
    const outcome = await work().catch((error) => error.code);
    const sent = commands.findLast((each) => Object.values(each)[0] === 'items');
    const commit = commands.find((each) => each.commitTransaction === 1 && sent.autocommit === false);
    const writeConcern = { ...(commit ?? sent).writeConcern };
    if (writeConcern.wtimeout === 0) delete writeConcern.wtimeout;
    const asked = Object.fromEntries(Object.entries(sent).filter(([name]) => !ofSession.includes(name)));
    return { isHeld: commit !== undefined, seen: { outcome, ...asked, writeConcern } };
  }

  it(`the server is asked for the same write, for the seeds from ${first} to ${end}`, async () => {
    for (let seed = first; seed < end; seed += 1) {
      const random = createRandom(seed * major);
      const pick = (choices) => choices[Math.floor(random() * choices.length)];
      const drawConcern = () => (random() < 0.25 ? { writeConcern: pick(concerns) } : {});
      const items = kit.db.db(undefined, drawConcern()).collection('items', drawConcern());
      const drawn = Object.entries(optionValues).flatMap(([name, values]) =>
        random() < 0.35 ? [[name, pick(values)]] : [],
      );
      const [method, toArgs] = pick(Object.entries(writes));
      const write = () => items[method](...toArgs('a'), Object.fromEntries(drawn)).then(() => 'written');
      const original = await observe(write);
      const scoped = await observe(() => kit.scope(() => write().then((result) => (kit.publish(seed), result)), quiet));
      const isWritten = original.seen.outcome === 'written';
      expect({ seed, ...scoped, isSent: kit.sent.includes(seed) }).toEqual({
        seed,
        seen: original.seen,
        isHeld: isWritten && !original.seen.writeConcern.wtimeout,
        isSent: isWritten,
      });
    }
  });

  it('a write that is not held counts as an early commit', async () => {
    const insert = () =>
      kit.db
        .db()
        .collection('items')
        .insertOne({ _id: 'a' }, { writeConcern: { w: 1, wtimeoutMS: 50_000 } });
    await kit.scope(async () => [await insert(), kit.publish('a')], quiet);
    expect(kit.earlyCommits('statement')).toBe(1);
  });

  it('a transaction of several writes commits with the majority that one of them asks for', async () => {
    const insert = (_id, w) => kit.db.db().collection('items').insertOne({ _id }, { writeConcern: { w } });
    const { seen } = await observe(() => kit.scope(async () => [await insert('a', 'majority'), await insert('b', 1)]));
    expect(seen.writeConcern).toEqual({ w: 'majority' });
  });
});

/** Returns recovery's store on the pool that was joined last. */
function openStore({ runtime }) {
  const pool = runtime.load('./pool/alone.js').findOpenPools().at(-1);
  return runtime.load('./dispatch/recovery/pool-store.js').openStore(pool);
}
const everything = { isAll: true, cutOverAt: new Date(0), dueAfterMs: 0 };

describe.skipIf(!mariadb.available)('a pool of mysql2', () => {
  const kit = useJoinedPool({ orm: 'mysql2', engine: 'mariadb', url: mariadb.url }, () => ({ close: ignore }));
  function open(settings = {}, driver = 'mysql2') {
    const pool = kit.runtime.join(
      kit.runtime.load(`${driver}/promise`).createPool({ uri: kit.database.url, ...settings }),
    );
    onTestFinished(() => pool.end());
    return { pool, logged: vi.spyOn(console, 'error').mockImplementation(ignore) };
  }
  const handle = (pool) =>
    kit.scope(async () => [await pool.query("INSERT INTO items (id) VALUES ('a')"), kit.publish('a')], quiet);

  it.each([
    ['rowsAsArray', true],
    ['nestTables', '_'],
    ['typeCast', false],
    ['typeCast', (field) => `${field.string()}!`],
    ['queryFormat', (sql) => sql],
  ])('with %s stores and finds its rows', async (name, value) => {
    const { pool, logged } = open({ [name]: value });
    await handle(pool);
    await kit.expectOnly('a');
    expect(await openStore(kit).survey(everything)).toMatchObject([{ type: 'item.added', count: 1 }]);
    expect(logged.mock.calls).toEqual([]);
  });

  it.each([
    ['autocommit = 0', 'autocommit'],
    ["sql_mode = 'NO_BACKSLASH_ESCAPES'", 'NO_BACKSLASH_ESCAPES'],
  ])('with %s is reported once', async (setting, word) => {
    // Newer versions follow that mode when they escape a value.
    const { pool, logged } = open({ connectionLimit: 1 }, 'mysql2-3.15');
    await pool.query(`SET ${setting}`);
    for (const store of [openStore(kit), openStore(kit)]) await store.survey(everything);
    await pool.query('ROLLBACK');
    expect(logged.mock.calls).toEqual([[expect.stringContaining(word)]]);
  });

  it('waits for a locked outbox neither in a handler nor in recovery', async () => {
    const { pool } = open();
    const blocker = await pool.getConnection();
    await blocker.query('LOCK TABLES outbox WRITE');
    kit.runtime.limits.patienceMs = 1_000;
    const { statementMs } = kit.runtime.limits;
    kit.runtime.limits.statementMs = 50;
    await expect(openStore(kit).survey(everything)).rejects.toThrow('The database gave no answer');
    kit.runtime.limits.statementMs = statementMs;
    await handle(pool);
    await expect(openStore(kit).survey(everything)).rejects.toThrow('The outbox is locked.');
    blocker.destroy();
    expect(await kit.state()).toEqual({ items: ['a'], stored: [], sent: ['a'] });
  });
});

describe.skipIf(!postgres.available)('a pool of pg', () => {
  const kit = useJoinedPool({ orm: 'pg', engine: 'postgresql', url: postgres.url }, () => ({ close: ignore }));
  it.each([
    [undefined, 0],
    [{ getTypeParser: () => String }, 0],
    [{ getTypeParser: (oid) => (oid === 701 ? parseInt : String) }, 1],
  ])('is reported only if its own parsers change a value (%#)', async (types, count) => {
    const logged = vi.spyOn(console, 'error').mockImplementation(ignore);
    const pool = kit.runtime.join(new (kit.runtime.load('pg').Pool)({ connectionString: kit.database.url, types }));
    onTestFinished(() => pool.end());
    await openStore(kit).survey(everything);
    expect(logged).toHaveBeenCalledTimes(count);
  });
});
