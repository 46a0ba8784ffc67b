// A consumer without a prefetch limit meets a full queue. See "Inboxes" in docs/measurements.md.
//   npm run build && npm run test-tools && node bench/inbox-backlog.mjs [--messages 20000] [--rounds 3] [--cold] [--against <build>]
// The pool has five of its ten connections open, or with --cold only one.
// Exits with 1 if a delivery is not recorded, or if a query of the service waits more than twice as long as without the inbox.
import { fork } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { rmSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { listBuilds, loadDrivers } from './builds.mjs';
import { createServers } from './faults/servers.mjs';
import { refuse } from './oracle-kit.mjs';

const options = { messages: { type: 'string', default: '20000' }, rounds: { type: 'string', default: '3' }, cold: { type: 'boolean' }, against: { type: 'string' } };
const { values } = parseArgs({ options });
for (const name of ['messages', 'rounds']) if (!/^[1-9]\d*$/.test(values[name])) refuse(`--${name} is '${values[name]}'. Give a positive whole number.`);
const count = Number(values.messages);
if (process.send === undefined) await main();
else process.send(await measureBuild((await once(process, 'message'))[0]), () => process.exit());

async function main() {
  const runs = new Map(listBuilds(values.against).map((build) => [build, []]));
  const servers = createServers({}, {});
  const urls = { databaseUrl: (await servers.postgresql()).url, brokerUrl: (await servers.rabbitmq()).url };
  for (let round = 0; round < Number(values.rounds); round++)
    for (const [build, results] of runs) {
      const child = fork(import.meta.filename, process.argv.slice(2));
      child.on('exit', (code) => code !== 0 && servers.end().then(() => process.exit(2)));
      child.send({ build, ...urls });
      results.push((await once(child, 'message'))[0]);
    }
  await servers.end();
  const median = (results, field) => results.map((each) => each[field]).sort((a, b) => a - b)[Math.floor(results.length / 2)];
  const rows = [...runs].map(([{ name }, results]) => [name, Object.fromEntries(Object.keys(results[0]).map((field) => [field, median(results, field)]))]);
  console.table(Object.fromEntries(rows));
  const [[, own], [name, other] = []] = rows;
  if (other !== undefined) console.log(`Claims run at ${(other.totalMs / own.totalMs).toFixed(2)} times the rate of ${name}`);
  const [results] = runs.values();
  process.exit(results.every(({ recorded }) => recorded === count) && own.longestMs <= 2 * own.plainLongestMs ? 0 : 1);
}

async function measureBuild({ build, databaseUrl, brokerUrl }) {
  const { joined, placeRuntime, createDatabase } = await loadDrivers(build);
  const runtime = joined(placeRuntime('pg', 'postgresql'));
  const database = await createDatabase('postgresql', databaseUrl);
  const pool = runtime.join(new (runtime.load('pg').Pool)({ connectionString: database.url }));
  const connection = await runtime.load('amqplib').connect(brokerUrl);
  // The work uses no connection, so only the inbox competes with the service's query.
  const work = () => sleep(5);
  const plain = await measure(pool, connection, work);
  const claimed = await measure(pool, connection, (message) => runtime.skipDuplicates('mail', message, work));
  const peakMB = Math.round(process.resourceUsage().maxRSS / 1024);
  const recorded = (await database.rows('inbox')).filter((row) => row.duplicates === 0).length;
  await Promise.all([connection.close(), pool.end()]);
  await database.drop();
  rmSync(runtime.folder, { recursive: true });
  return { ...claimed, plainLongestMs: plain.longestMs, plainTotalMs: plain.totalMs, peakMB, recorded };
}

/** Works a full queue off, and meanwhile makes one query every 10 ms. */
async function measure(pool, connection, handle) {
  const channel = await connection.createConfirmChannel();
  const { queue } = await channel.assertQueue('', { exclusive: true });
  for (let at = 0; at < count; at++) channel.sendToQueue(queue, Buffer.from(`{"order":${at}}`), { headers: { eventId: randomUUID() } });
  await channel.waitForConfirms();
  await Promise.all(Array.from({ length: values.cold ? 1 : 5 }, () => pool.query('SELECT 1')));
  let [left, longestMs] = [count, 0];
  const start = performance.now();
  void channel.consume(queue, async (message) => {
    await handle(message);
    channel.ack(message);
    left -= 1;
  });
  while (left > 0) {
    const dueAt = performance.now() + 10;
    await sleep(10);
    await pool.query('SELECT 1');
    longestMs = Math.max(longestMs, Math.round(performance.now() - dueAt));
  }
  return { longestMs, totalMs: Math.round(performance.now() - start) };
}
