// What a claim costs beside the same two statements by hand, as a ratio in one run, and how many connections it holds
// during the work. See "Inboxes" in docs/measurements.md.
//   npm run build && npm run test-tools && node bench/inbox.mjs [--stacks pg,mysql2,mongodb] [--rounds 40] [--no-flush] [--against <build>]
// It starts its own databases, which flush each commit to disk as they do by default; with --no-flush, the SQL ones do not.
// Exits with 1 if a ratio is above its limit, or a connection is held.
import { fork } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { rmSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { listBuilds, loadDrivers } from './builds.mjs';
import { createServers } from './faults/servers.mjs';
import { refuse } from './oracle-kit.mjs';

const limit = 1.3;
const callsPerTurn = 100;
const workers = 20;
const holder = randomUUID();

/** `byHand` inserts a claim, and marks it as done. `countHeld` returns a gauge of the connections in use. */
const stacks = {
  pg: {
    engine: 'postgresql',
    open: (load, url) => new (load('pg').Pool)({ connectionString: url }),
    async byHand(db, id) {
      const claim = [id, 'hand', holder];
      await db.query('INSERT INTO inbox (event_id, consumer, message_type, duplicates) VALUES ($1, $2, $3, -1) ON CONFLICT (event_id, consumer) DO NOTHING', claim);
      await db.query("UPDATE inbox SET duplicates = 0, message_type = 'done', processed_at = now() WHERE event_id = $1 AND consumer = $2 AND message_type = $3", claim);
    },
    countHeld: (db) => () => db.totalCount - db.idleCount,
  },
  mysql2: {
    engine: 'mariadb',
    open: (load, url) => load('mysql2/promise').createPool(url),
    async byHand(db, id) {
      const key = [id.replaceAll('-', ''), 'hand', holder];
      await db.query('INSERT IGNORE INTO inbox (event_id, consumer, message_type, duplicates) VALUES (UNHEX(?), ?, ?, -1)', key);
      await db.query("UPDATE inbox SET duplicates = 0, message_type = 'done', processed_at = NOW(6) WHERE event_id = UNHEX(?) AND consumer = ? AND message_type = ?", key);
    },
    countHeld: ({ pool }) => () => pool._allConnections.length - pool._freeConnections.length,
  },
  mongodb: {
    engine: 'mongodb',
    tool: 'mongodb-6',
    open: (load, url) => new (load('mongodb').MongoClient)(url),
    async byHand(db, id) {
      const [inbox, key] = [db.db().collection('inbox'), { event_id: id, consumer: 'hand', message_type: holder }];
      await inbox.updateOne(key, { $setOnInsert: { duplicates: -1 }, $currentDate: { processed_at: true } }, { upsert: true });
      await inbox.updateOne(key, { $set: { duplicates: 0, message_type: 'done' }, $currentDate: { processed_at: true } });
    },
    countHeld(db) {
      let held = 0;
      db.on('connectionCheckedOut', () => (held += 1)).on('connectionCheckedIn', () => (held -= 1));
      return () => held;
    },
  },
};

const known = Object.keys(stacks).join();
const options = { stacks: { type: 'string', default: known }, rounds: { type: 'string', default: '40' }, 'no-flush': { type: 'boolean' }, against: { type: 'string' } };
const { values } = parseArgs({ options });
if (process.send === undefined) await main();
else process.send(await measure((await once(process, 'message'))[0]), () => process.exit());

async function main() {
  const names = values.stacks.split(',');
  if (!names.every((name) => name in stacks)) refuse(`--stacks is '${values.stacks}'. Choose from ${known}.`);
  if (!/^[1-9]\d*$/.test(values.rounds)) refuse(`--rounds is '${values.rounds}'. Give a positive whole number.`);
  const flushing = { postgresql: { fsync: 'on', synchronous_commit: 'on' }, mariadb: ['--innodb-flush-log-at-trx-commit=1'] };
  const servers = createServers({}, values['no-flush'] ? {} : flushing);
  let isWithinLimits = true;
  const builds = listBuilds(values.against);
  for (const [name, build] of names.flatMap((each) => builds.map((build) => [each, build]))) {
    const { url } = await servers[stacks[name].engine]();
    const child = fork(fileURLToPath(import.meta.url), process.argv.slice(2));
    child.on('exit', (code) => code !== 0 && servers.end().then(() => process.exit(2)));
    child.send({ name, url, build });
    const [{ byHandMs, ratio, held }] = await once(child, 'message');
    console.log(`${name}, ${build.name}: by hand ${byHandMs.toFixed(2)} ms; a claim ${ratio.toFixed(2)} times that; ${workers} jobs at work hold ${held} connections`);
    if (build === builds[0]) isWithinLimits &&= ratio <= limit && held === 0;
  }
  await servers.end();
  process.exit(isWithinLimits ? 0 : 1);
}

async function measure({ name, url, build }) {
  const { joined, placeRuntime, createDatabase } = await loadDrivers(build);
  const { engine, tool, open, byHand, countHeld } = stacks[name];
  const runtime = joined(placeRuntime(name, engine, tool));
  const database = await createDatabase(engine, url);
  const db = runtime.join(open(runtime.load, database.url));
  const readHeld = countHeld(db);
  const claim = (eventId, work) => {
    const job = { id: eventId, name: 'greet', queueName: 'mail', timestamp: 1, processedOn: 2, stalledCounter: 0, data: {} };
    return runtime.skipDuplicates('claim', { ...job, opts: { eventId, eventFor: 'mail/greet' } }, work);
  };
  const turns = [];
  for (let round = 0; round < Number(values.rounds); round++)
    turns.push([await time((id) => byHand(db, id)), await time((id) => claim(id, () => undefined))]);

  const atWork = [];
  const hold = (resolve) => atWork.push(resolve) === workers && atWork.forEach((each) => each(readHeld()));
  const [held] = await Promise.all(Array.from({ length: workers }, () => claim(randomUUID(), () => new Promise(hold))));
  const recorded = (await database.rows('inbox')).filter((row) => row.consumer === 'claim' && row.duplicates === 0);
  if (recorded.length !== turns.length * callsPerTurn + workers) refuse(`Only ${recorded.length} claims were recorded.`);
  await (db.end ?? db.close).call(db);
  await database.drop();
  rmSync(runtime.folder, { recursive: true });
  return { byHandMs: median(turns.map(([hand]) => hand)), ratio: median(turns.map(([hand, ours]) => ours / hand)), held };
}

/** Returns the milliseconds of one call. */
async function time(call) {
  const start = performance.now();
  for (let at = 0; at < callsPerTurn; at++) await call(randomUUID());
  return (performance.now() - start) / callsPerTurn;
}

function median(numbers) {
  return numbers.toSorted((a, b) => a - b)[Math.floor(numbers.length / 2)];
}
