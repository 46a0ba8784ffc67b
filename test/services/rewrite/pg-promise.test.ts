import { expect, it } from 'vitest';
import { createService } from '../scope/pool-kit.js';
import { freshDatabase, service } from '../service.js';

const [redis, database] = await Promise.all([service('redis'), freshDatabase()]);
const urls = { DATABASE_URL: database.url, REDIS_URL: redis.url };

const insert = "none('INSERT INTO loans VALUES ($1)', [id])";
const publish = "await queue.add('lent', { id });";
const handlers = {
  plain: `await db.${insert};\nawait db.any('SELECT 1');\n${publish}`,
  afterTask: `await db.task('lend', async (t) => { await t.one('SELECT 1'); await t.${insert}; });\n${publish}`,
  connected: `const own = await db.connect();\nawait own.${insert};\nown.done();\n${publish}`,
  inTask: `await db.task(async (t) => {\nawait t.${insert};\n${publish}\n});`,
  afterTx: `await db.tx(async (t) => { await t.${insert}; });\n${publish}`,
  nested: `await db.task((task) => task.tx((t) => t.tx((inner) => inner.${insert})));\n${publish}`,
  afterBatch: `await db.tx((t) => t.batch([t.${insert}, t.one('SELECT 1')]));\n${publish}`,
  inTx: `await db.tx(async (t) => {\nawait t.${insert};\n${publish}\nif (id === 'undone') throw new Error(id);\n});`,
};

const createFiles = (schema: string) => ({
  'src/db.js': `const pgp = require('pg-promise')({ schema: '${schema}' });
const db = pgp(process.env.DATABASE_URL);
module.exports = { db };`,
  'src/loans.js': `const { db } = require('./db');
const { queue } = require('./queue');
${Object.entries(handlers)
  .map(([name, body]) => `exports.${name} = async function ${name}(id) {\n${body}\n};`)
  .join('\n')}
async function inGivenTask(t, id) {\nawait t.${insert};\n${publish}\n}
exports.give = (id) => db.task((t) => inGivenTask(t, id));
exports.slow = async function slow(id) {\nawait db.none('INSERT INTO loans SELECT pg_sleep(60)::text');\n${publish}\n};`,
});

const loseConnection = `const sleeping = async () => (await rows("SELECT 1 FROM pg_stat_activity WHERE datname = current_database() AND wait_event = 'PgSleep'")).length;
  const lose = async (start = () => loans.slow('lost')) => {
    const lost = start().catch((error) => error.code ?? error.message);
    await until(async () => (await sleeping()) > 0);
    db.$pool._clients.forEach((client) => client.connection.stream.destroy(Object.assign(new Error(), { code: 'ECONNRESET' })));
    const outcome = await lost;
    await rows("SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE datname = current_database() AND wait_event = 'PgSleep'");
    await until(async () => (await sleeping()) === 0);
    return outcome;
  };`;

it.skipIf(!redis.available || !database.available)("pg-promise's writes commit with their messages", async () => {
  const { rewrite, execute } = await createService('pg-promise', createFiles('public'), urls);
  const names = Object.keys(handlers).sort();
  for (const name of [...names, 'slow'])
    expect
      .soft(JSON.stringify(await rewrite(name)), name)
      .toMatch(/"outcome":"written".*Protection: (?:all-writes|last-write)/);
  expect
    .soft(JSON.stringify(await rewrite('inGivenTask')))
    .toContain('a connection that the handler shares or is given');

  const failures = await execute(`const { db } = require('./src/db');
    await migrate();
    for (const table of ['loans', 'outbox']) await rows('ALTER TABLE ' + table + ' ADD made_in bigint DEFAULT txid_current()');
    ${loseConnection}
    return [await lose(), await loans.inTx('undone').catch((error) => error.message), sent];`);
  expect(failures).toEqual(['ECONNRESET', 'undone', []]);

  const killed = execute(`for (const name of ${JSON.stringify(names)})
      await new Promise((next) => { beforeSend = () => new Promise(() => next()); loans[name](name); });
    process.kill(process.pid, 'SIGKILL');`);
  await expect(killed).rejects.toMatchObject({ signal: 'SIGKILL' });

  const recovered = await execute(`await drained();
    return [sent.sort(), (await rows('SELECT loans.id FROM loans JOIN outbox USING (made_in)')).map(({ id }) => id).sort()];`);
  expect(recovered).toEqual([names, names]);

  // The one connection has run the runtime's statements in a batch, in a scope and through the pool.
  const afterMessage = await execute(`const { db } = require('./src/db');
    ${loseConnection}
    db.$pool.options.max = 1;
    await loans.plain('before');
    await drained();
    await require('./node_modules/@outboxify/runtime/dist/run').run(db.$pool, 'SELECT $1::int', [1]);
    return lose(() => db.one('SELECT pg_sleep(60)'));`);
  expect(afterMessage).toBe('ECONNRESET');
});

it("refuses an outbox that pg-promise's search path could hide", async () => {
  const { rewrite } = await createService('pg-promise', createFiles('library'), urls);

  expect((await rewrite('plain')).reasons[0].message).toContain("Set 'tables.schema'");
});

it('says what to run if the pool is not joined', async () => {
  const { rewrite, write } = await createService('pg-promise', createFiles('public'), urls);
  write('src/db.js', createFiles('public')['src/db.js']);
  expect((await rewrite('plain')).reasons[0].message).toContain('update --join');
});
