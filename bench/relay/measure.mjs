// Runs one relay in a process of its own, on a backlog; relay.mjs passes the settings as JSON.
// Prints how many messages were confirmed and what that took, from the end of the warm-up to the last, or to the end of the time.
import { connect } from 'amqplib';
import pg from 'pg';
import { candidates, loaderOf } from './candidates.mjs';
import { readDatabaseCpu } from './database.mjs';

const { name, url, brokerUrl, queue, folder, seconds, ahead, warmUp, count } = JSON.parse(process.argv[2]);
const candidate = candidates[name];
const generated = loaderOf(folder);
if (ahead > 0) await holdSnapshot();

const channel = brokerUrl === null ? null : await (await connect(brokerUrl)).createChannel();
await channel?.assertQueue(queue, { durable: true });
const route = { transport: 'amqp', queue };
const publisher = new (generated('relay/amqp-publisher').AmqpPublisher)(brokerUrl);
if (channel !== null) await publisher.publish(route, { id: 'connects', payload: '{}' });

let waiting = ahead + warmUp;
let confirmed = 0;
let start = null;
let done = () => undefined;
const finished = new Promise((resolve) => { done = resolve; });
for (const method of ['publish', 'publishCaptured']) publisher[method] = counted(publisher[method].bind(publisher));
setTimeout(() => done(), 300_000).unref();
await candidate.start(url, (message) => publisher.publish(route, { id: message.eventId, payload: JSON.stringify(message) }), { generated, queue, publisher });
await finished;
if (confirmed === 0) throw new Error(`'${name}' published nothing.`);
const { user, system } = process.cpuUsage(start.cpu);
const peakMB = process.resourceUsage().maxRSS / 1024;
const result = { count: confirmed, seconds: (performance.now() - start.at) / 1_000, relayCpu: (user + system) / 1e6, databaseCpu: readDatabaseCpu(url) - start.databaseCpu, peakMB };
await channel?.deleteQueue(queue);
process.stdout.write(JSON.stringify(result));
process.exit(0);

function counted(send) {
  return async (to, message) => {
    if (waiting > 0) {
      waiting -= 1;
      return;
    }
    if (start === null) {
      start = { databaseCpu: readDatabaseCpu(url), cpu: process.cpuUsage(), at: performance.now() };
      setTimeout(() => done(), seconds * 1_000);
    }
    if (channel !== null) await send(to, message);
    confirmed += 1;
    if (confirmed === count) done();
  };
}

/** What a report or a dump does: until this process ends, no version of a row that is there now can be cleaned up. */
async function holdSnapshot() {
  const client = new pg.Client({ connectionString: url });
  client.on('error', () => undefined);
  await client.connect();
  await client.query('BEGIN ISOLATION LEVEL REPEATABLE READ');
  await client.query('SELECT count(*) FROM outbox');
}
