// A consumer without a prefetch limit meets a full queue. See "Inboxes" in docs/measurements.md.
//   npm run build && npm run test-tools && node bench/inbox-backlog.mjs [--messages 20000] [--cold]
// The pool has five of its ten connections open, or with --cold only one.
// Exits with 1 if a delivery is not recorded, or if a query of the service waits more than twice as long as without the inbox.
import { randomUUID } from 'node:crypto';
import { rmSync } from 'node:fs';
import { register } from 'node:module';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { createServers } from './faults/servers.mjs';
import { refuse } from './oracle-kit.mjs';

register('./test-hooks.mjs', import.meta.url);
const { joined, placeRuntime } = await import('../test/drivers/runtime.ts');
const { createDatabase } = await import('../test/drivers/server.ts');
const { values } = parseArgs({ options: { messages: { type: 'string', default: '20000' }, cold: { type: 'boolean' } } });
if (!/^[1-9]\d*$/.test(values.messages)) refuse(`--messages is '${values.messages}'. Give a positive whole number.`);
const count = Number(values.messages);

const servers = createServers({}, {});
const runtime = joined(placeRuntime('pg', 'postgresql'));
const database = await createDatabase('postgresql', (await servers.postgresql()).url);
const pool = runtime.join(new (runtime.load('pg').Pool)({ connectionString: database.url }));
const connection = await runtime.load('amqplib').connect((await servers.rabbitmq()).url);

// The work uses no connection, so only the inbox competes with the service's query.
const work = () => sleep(5);
const plain = await measure(work);
const claimed = await measure((message) => runtime.skipDuplicates('mail', message, work));
const recorded = (await database.rows('inbox')).filter((row) => row.duplicates === 0).length;
const ratio = claimed.longestMs / plain.longestMs;
console.table({ plain, claimed });
console.log(`${recorded} of ${count} recorded; the longest wait is ${ratio.toFixed(2)} times that without the inbox`);
await Promise.all([connection.close(), pool.end()]);
await database.drop();
await servers.end();
rmSync(runtime.folder, { recursive: true });
process.exit(recorded === count && ratio <= 2 ? 0 : 1);

/** Works a full queue off, and meanwhile makes one query every 10 ms. */
async function measure(handle) {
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
