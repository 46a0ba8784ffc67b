// What a scope and a joined pool cost with recovery on, as ratios in one run, and whether memory grows. See "Scopes" in docs/measurements.md.
//   npm run build && node bench/scope.mjs [--stacks pg,knex,mysql2] [--rounds 40] [--scopes 100000] [--pending 200000]
// It starts its own PostgreSQL and MariaDB. Exits with 1 if a ratio, the share of early commits, the growth or the purge's rate misses its limit.
import { fork } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { rmSync } from 'node:fs';
import { registerHooks } from 'node:module';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { refuse, startKeeper } from './oracle-kit.mjs';

registerHooks(await import('./test-hooks.mjs'));
const limits = { scope: 1.25, quiet: 1.4, earlyShare: 0.001, pool: 1.03, growthMb: 2, purgedPerSecond: 2000 };
const callsPerTurn = 100;
const insert = { postgresql: 'INSERT INTO items (id) VALUES ($1)', mariadb: 'INSERT INTO items (id) VALUES (?)' };

/** `write` takes a pool or a transaction. `transact` is the hand-written transaction. */
const stacks = {
  pg: {
    engine: 'postgresql',
    open: (load, url) => new (load('pg').Pool)({ connectionString: url }),
    write: (db) => db.query(insert.postgresql, [randomUUID()]),
    read: (db) => db.query("SELECT amount FROM items WHERE id = 'seed'"),
    async transact(db, work) {
      const client = await db.connect();
      await client.query('BEGIN');
      await work(client);
      await client.query('COMMIT');
      client.release();
    },
    close: (db) => db.end(),
  },
  knex: {
    engine: 'postgresql',
    open: (load, url) => load('knex')({ client: 'pg', connection: url }),
    write: (db) => db('items').insert({ id: randomUUID() }),
    read: (db) => db('items').where({ id: 'seed' }),
    transact: (db, work) => db.transaction(work),
    close: (db) => db.destroy(),
  },
  mysql2: {
    engine: 'mariadb',
    open: (load, url) => load('mysql2/promise').createPool(url),
    write: (db) => db.query(insert.mariadb, [randomUUID()]),
    read: (db) => db.query("SELECT amount FROM items WHERE id = 'seed'"),
    async transact(db, work) {
      const connection = await db.getConnection();
      await connection.beginTransaction();
      await work(connection);
      await connection.commit();
      connection.release();
    },
    close: (db) => db.end(),
  },
};

const options = { stacks: Object.keys(stacks).join(), rounds: '40', scopes: '100000', pending: '200000' };
const { values } = parseArgs({
  options: Object.fromEntries(
    Object.entries(options).map(([name, value]) => [name, { type: 'string', default: value }]),
  ),
});
if (process.send === undefined) await main();
else process.send(await measure((await once(process, 'message'))[0]), () => process.exit());

async function main() {
  const names = values.stacks.split(',');
  if (!names.every((name) => name in stacks)) refuse(`--stacks is '${values.stacks}'. Choose from ${options.stacks}.`);
  for (const name of ['rounds', 'scopes', 'pending'])
    if (!/^[1-9]\d*$/.test(values[name])) refuse(`--${name} is '${values[name]}'. Give a positive whole number.`);
  const ask = await startKeeper();
  let isWithinLimits = true;
  for (const [at, name] of names.entries()) {
    const url = await ask(stacks[name].engine === 'postgresql' ? 'postgres' : 'mariadb');
    const child = fork(fileURLToPath(import.meta.url), process.argv.slice(2), {
      execArgv: [...process.execArgv, '--expose-gc'],
    });
    child.on('exit', (code) => code !== 0 && process.exit(2));
    child.send({ name, url, hasMemoryRun: at === 0 });
    const [{ byHandMs, scope, dualPublish, quiet, pool, heapsMb, earlyCommits, ...large }] = await once(child, 'message');
    console.log(
      `${name}: by hand ${byHandMs.toFixed(2)} ms; scope ${scope.toFixed(2)} times that, at dual-publish ${dualPublish.toFixed(2)}; the scope that a rewrite writes ${quiet.toFixed(2)}; joined pool ${pool.toFixed(3)} times a plain one`,
    );
    console.log(
      `  beside ${values.pending} pending rows: ${large.quietBesidePending.toFixed(2)}; recovery purges ${Math.round(large.purgedPerSecond)} rows a second`,
    );
    if (heapsMb.length > 0)
      console.log(
        `  heap after each tenth of ${values.scopes} scopes: ${heapsMb.map((each) => each.toFixed(1)).join(', ')} MB; ${earlyCommits} committed early`,
      );
    isWithinLimits &&=
      scope <= limits.scope &&
      Math.max(quiet, large.quietBesidePending) <= limits.quiet &&
      large.purgedPerSecond >= limits.purgedPerSecond &&
      earlyCommits < (limits.earlyShare * Number(values.scopes)) / 2 &&
      pool <= limits.pool &&
      !(heapsMb.at(-1) - heapsMb[0] > limits.growthMb);
  }
  process.exit(isWithinLimits ? 0 : 1);
}

async function measure({ name, url, hasMemoryRun }) {
  const { joined, placeRuntime } = await import('../test/drivers/runtime.ts');
  const { createDatabase } = await import('../test/drivers/server.ts');
  const { engine, open, write, read, transact, close } = stacks[name];
  const runtime = joined(placeRuntime(name, engine));
  const recoverOnce = runtime.load('./recovery/start.js').startRecovery({ relay: 'none' });
  const database = await createDatabase(engine, url);
  const [plain, db] = [open(runtime.load, database.url), runtime.join(open(runtime.load, database.url))];
  const { insertRows } = runtime.load('./rows.js');
  const message = (id) => ({
    id,
    payload: JSON.stringify({ eventId: id }),
    delivery: { destination: 'items', encoding: 'json' },
  });
  const bus = {
    transport: 'bench',
    read: ({ args }, newId) => ({ messages: [message(newId())], args, result: undefined }),
  };
  const events = [{ type: 'item.added', transport: 'bench', destinations: ['items'] }];
  const resender = { send: () => Promise.resolve() };
  runtime.load('./recovery/routes.js').recoverRoute(events[0], { client: 'bench', resender });
  runtime.load('./recover-with.js').recoverWith('bench', (send) => send({}));
  const scopeAt = (stage) => () =>
    runtime.withOutbox({ stage, events }, async () => {
      await write(db);
      runtime.capture(bus, { send: () => undefined }).send();
    });
  const quietBus = { ...bus, read: (call, newId) => ({ ...bus.read(call, newId), result: Promise.resolve() }) };
  const oneWriteScope = () =>
    runtime.withOutbox({ stage: 'dual-publish', events, quiet: true, recover: true }, async () => {
      await write(db);
      await runtime.capture(quietBus, { send: () => Promise.resolve() }).send();
    });
  const byHand = () =>
    transact(plain, async (transaction) => {
      await write(transaction);
      const { id, payload, delivery } = message(randomUUID());
      await insertRows(transaction, [
        { id, aggregateType: 'item', aggregateId: id, type: 'item.added', payload, delivery: JSON.stringify(delivery) },
      ]);
    });
  const compare = (calls) => timeInTurns(calls, runtime.flushSendNotes);
  await database.reset();
  // One scope turns AsyncLocalStorage on. The pools are compared while each still has one connection.
  await scopeAt('outbox-only')();
  const [, pool] = await compare([() => read(plain), () => read(db)]);
  const [byHandMs, scope, dualPublish, quiet] = await compare([
    byHand,
    scopeAt('outbox-only'),
    scopeAt('dual-publish'),
    oneWriteScope,
  ]);
  const heapsMb = [];
  // Every other scope is quiet.
  for (let part = 0; hasMemoryRun && part < 10; part += 1) {
    let left = Number(values.scopes) / 10;
    await Promise.all(
      Array.from({ length: 8 }, async () => {
        while ((left -= 1) >= 0) await (left % 2 === 0 ? oneWriteScope : scopeAt('dual-publish'))();
      }),
    );
    await runtime.flushSendNotes();
    globalThis.gc();
    heapsMb.push(process.memoryUsage().heapUsed / 2 ** 20);
  }
  await database.reset();
  await addRows(database, Number(values.pending));
  const [, quietBesidePending] = await compare([byHand, oneWriteScope]);
  await database.query("UPDATE outbox SET status = 'sent', sent_at = '2001-01-01', occurred_at = '2001-01-01' WHERE message_type = 'other'");
  const purgeStart = performance.now();
  // It purges by the same loop, with the same pauses, as recovery does in the background.
  await recoverOnce();
  const purgeSeconds = (performance.now() - purgeStart) / 1000;
  const [{ kept }] = await database.query("SELECT count(*) AS kept FROM outbox WHERE message_type = 'other'");
  const purgedPerSecond = (Number(values.pending) - Number(kept)) / purgeSeconds;
  await Promise.all([close(plain), close(db)]);
  await database.drop();
  rmSync(runtime.folder, { recursive: true });
  const earlyCommits = Array.from(runtime.scopeMetrics().matchAll(/^outbox_early_commits_total.* (\d+)$/gm)).reduce(
    (sum, [, count]) => sum + Number(count),
    0,
  );
  return { byHandMs, scope, dualPublish, quiet, pool, heapsMb, earlyCommits, quietBesidePending, purgedPerSecond };
}

/** Adds the backlog of another queue, which this process has no route for. */
async function addRows({ engine, query }, count) {
  const [id, now, numbers] =
    engine === 'postgresql'
      ? ["lpad(to_hex(seq), 32, '0')::uuid", 'now()', `generate_series(1, ${count}) AS seq`]
      : ["UNHEX(LPAD(HEX(seq), 32, '0'))", 'UTC_TIMESTAMP(6)', `seq_1_to_${count}`];
  await query(`INSERT INTO outbox (id, aggregate_type, aggregate_id, message_type, payload, occurred_at, available_at, status, last_error)
    SELECT ${id}, 'other', 'other', 'other', '{}', ${now}, ${now}, 'pending', 'legacy publish: not confirmed; waits for ''other'' on bench' FROM ${numbers}`);
  await query(engine === 'postgresql' ? 'ANALYZE outbox' : 'ANALYZE TABLE outbox');
}

/** Lets the calls take turns, so that all meet the same noise. Returns the median time of the first, and the median ratio of each other to it. */
async function timeInTurns(calls, settle) {
  const rounds = [];
  for (let round = -10; round < Number(values.rounds); round += 1) {
    const times = [];
    for (const at of round % 2 === 0 ? calls.keys() : [...calls.keys()].reverse()) {
      const start = performance.now();
      for (let call = 0; call < callsPerTurn; call += 1) await calls[at]();
      await settle();
      times[at] = (performance.now() - start) / callsPerTurn;
    }
    if (round >= 0) rounds.push(times.map((time, at) => (at === 0 ? time : time / times[0])));
  }
  return calls.map((_, at) => rounds.map((each) => each[at]).sort((a, b) => a - b)[Math.floor(rounds.length / 2)]);
}
