// The parts of old services on PostgreSQL and Bull.
import type { Surroundings } from './floor-kit.js';
import { query } from '../../query.js';
import { freshDatabase, service } from '../service.js';

const [server, redis] = await Promise.all([freshDatabase(), service('redis')]);

export const hasServers = server.available && redis.available;

/** Empties the file's database. */
export async function onPostgres(node: string, env: Surroundings['env'] = {}): Promise<Surroundings> {
  const run = async (sql: string): Promise<void> => void (await query(server.url, sql));
  await run('DROP SCHEMA public CASCADE; CREATE SCHEMA public; CREATE TABLE hives (id serial PRIMARY KEY, label text)');
  const column = async (table: string, name: string): Promise<unknown[]> =>
    (await query<object>(server.url, `SELECT ${name} FROM ${table}`)).flatMap((row) => Object.values(row) as unknown[]);
  return { node, database: { url: server.url, run, column }, env: { REDIS_URL: redis.url, ...env } };
}

/** `src/hives.js` for a `src/db.js` that exports what `names` lists. `insert` writes `label`. */
export const withBull = (names: string, insert: string): string => `const Queue = require('bull');
const { ${names} } = require('./db');

const visits = new Queue(process.env.QUEUE, process.env.REDIS_URL);

async function addHive(label) {
  await ${insert};
  await visits.add({ label });
}

async function addPlain(label) {
  await ${insert};
}

const start = () => visits.isReady();
const consume = (print) => visits.process(async (job) => print(job.data.label));

module.exports = { start, addHive, addPlain, consume };
`;
