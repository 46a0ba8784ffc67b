import { expect, it } from 'vitest';
import { createService } from './pool-kit.js';
import { freshDatabase, service } from './service.js';

const [redis, database] = await Promise.all([service('redis'), freshDatabase()]);

const files = {
  'package.json': JSON.stringify({ name: 'library', dependencies: { knex: '*', pg: '*', bullmq: '*' } }),
  'src/db.js': `const knex = require('knex');
const db = knex({ client: 'pg', connection: process.env.DATABASE_URL });
const reports = knex({ client: 'pg', connection: process.env.DATABASE_URL, pool: { max: 2 } });
module.exports = { db, reports };`,
  'src/loans.js': `const { db, reports } = require('./db');
const { queue } = require('./queue');
async function save(id) {
  await db('loans').del();
  await db.transaction(async (trx) => {
    await trx.raw("INSERT INTO loans VALUES (current_setting('transaction_isolation'))");
  }, { isolationLevel: 'repeatable read' });
  await reports('loans').insert({ id: 'reported' });
  const seen = await reports('loans').select('id');
  await db('loans').insert({ id: id + ' after ' + seen.length });
}
exports.lend = async function lend(id) {
  await save(id);
  await queue.add('lent', { id });
};`,
};

it.skipIf(!redis.available || !database.available)(
  'work before the last write commits by itself, as it did',
  async () => {
    const { rewrite, execute, stages } = await createService('pg', files, {
      DATABASE_URL: database.url,
      REDIS_URL: redis.url,
    });
    expect(JSON.stringify(await rewrite('lend'))).toMatch(/"outcome":"written".*Protection: last-write/);
    expect(await stages()).toEqual(['lend dual-publish']);

    const written = await execute(`await migrate();
    for (const table of ['loans', 'outbox']) await rows('ALTER TABLE ' + table + ' ADD made_in bigint DEFAULT txid_current()');
    await loans.lend('ladder');
    return rows('SELECT loans.id, outbox.id IS NOT NULL AS announced FROM loans LEFT JOIN outbox USING (made_in) ORDER BY made_in');`);

    expect(written).toEqual([
      { id: 'repeatable read', announced: false },
      { id: 'reported', announced: false },
      { id: 'ladder after 2', announced: true },
    ]);
  },
);
