#!/usr/bin/env node
// What the check of the tables costs a database with a large outbox, and whether it reads the tables at all:
//   npm run build && node bench/check.mjs <postgres://… or mysql://… of a server> [rows]
// It makes a database of its own there, and drops it.
import { withConnection } from '../dist/src/check/schema/connection.js';
import { checkDatabase } from '../dist/src/check/schema/check.js';
import { createStatements } from '../dist/src/sql/create.js';
import { defaultTables, tableSpecs } from '../dist/src/sql/tables.js';

const [server, rows = '1000000'] = process.argv.slice(2);
if (server === undefined) {
  console.error('Name a server: node bench/check.mjs postgres://user:password@host/postgres');
  process.exit(2);
}
const name = `bench_check_${process.pid}`;
const open = (url, use) => withConnection(url, use);
const own = new URL(server);
own.pathname = `/${name}`;

const fill = {
  postgresql: `INSERT INTO outbox (id, aggregate_type, aggregate_id, message_type, payload, status)
    SELECT gen_random_uuid(), 'Order', i::text, 'order.placed', '{}', CASE WHEN i % 100 = 0 THEN 'pending' ELSE 'sent' END FROM generate_series(1, ${Number(rows)}) AS i`,
  mariadb: `INSERT INTO outbox (id, aggregate_type, aggregate_id, message_type, payload, status)
    SELECT UNHEX(MD5(seq)), 'Order', seq, 'order.placed', '{}', IF(seq % 100 = 0, 'pending', 'sent') FROM seq_1_to_${Number(rows)}`,
};
/** Times that the outbox was read, as PostgreSQL counts them; MariaDB counts none by itself. */
const reads = "SELECT pg_stat_get_numscans('outbox'::regclass) + coalesce((SELECT sum(pg_stat_get_numscans(indexrelid)) FROM pg_index WHERE indrelid = 'outbox'::regclass), 0) AS count";
const countReads = () => open(own.href, async (connection) => (connection.dialect === 'postgresql' ? Number((await connection.query(reads))[0].count) : null));

/** Milliseconds that the answers to one check took, all together, with the way there and back. */
async function measure(connection) {
  // The way in, with its password, is not the check's.
  await connection.query('SELECT 1');
  let total = 0;
  const timed = (use) => async (...args) => {
    const started = performance.now();
    try {
      return await use(...args);
    } finally {
      total += performance.now() - started;
    }
  };
  const problems = await checkDatabase({ ...connection, query: timed(connection.query), execute: timed(connection.execute) }, defaultTables);
  if (problems.length > 0) throw new Error(`the tables are not clean: ${problems.map(({ rule }) => rule).join(', ')}`);
  return total;
}

await open(server, (connection) => connection.execute(`CREATE DATABASE ${name}`));
try {
  const dialect = await open(own.href, async (connection) => {
    for (const spec of Object.values(tableSpecs)) for (const statement of createStatements(spec, { schema: null, name: spec.role, dialect: connection.dialect })) await connection.execute(statement);
    await connection.execute(fill[connection.dialect]);
    return connection.dialect;
  });
  const before = await countReads();
  const times = [];
  // Each in a session of its own, as the command has it: the first questions also load the server's caches of that session.
  for (let round = 0; round < 9; round += 1) times.push(await open(own.href, measure));
  const after = await countReads();
  const sorted = times.toSorted((a, b) => a - b).map((time) => Math.round(time));
  console.log(`${dialect}, ${Number(rows).toLocaleString('en')} rows: ${sorted[4]} ms of questions (least ${sorted[0]}, most ${sorted[8]}, 9 runs)${after === null ? '' : `; the outbox was read ${after - before} times`}`);
} finally {
  await open(server, (connection) => connection.execute(`DROP DATABASE ${name}`));
}
