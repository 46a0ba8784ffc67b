// One replica of a service at dual-publish with recovery. `POST /<id>` saves an order and adds its job to a queue of BullMQ.
//   KILL=<place>    dies at that place, once it has passed it KILL_AFTER times
//   SHUTDOWN=pool   closes server, pool and queue on SIGTERM; `exit` exits when the server has closed; `none` has no
//                   handler
//   FORM=explicit   the handler has the explicit form, and not a scope
//   HOLDS=on        the client keeps a send during an outage, and otherwise fails it
//   FAILS=<n>       the handler's send fails for each nth order
//   IDLE_MS=<n>     the scope's `idleMs`. Without it, the scope is the one that a rewrite writes
import { AsyncLocalStorage } from 'node:async_hooks';
import { createServer } from 'node:http';
import { createRequire } from 'node:module';
import { generated, openPool } from './pool.mjs';

const { Queue } = createRequire(new URL('../../test/tools/package.json', import.meta.url))('bullmq');
const { KILL, KILL_AFTER, SHUTDOWN, FORM, HOLDS, FAILS, IDLE_MS, QUEUE, REDIS_URL } = process.env;
const [{ dualPublish }, { capture }, { bullmqBus }] = ['scope', 'capture', 'buses/bullmq'].map(generated);
generated('recovery/start').startRecovery({ relay: 'none' });

const pool = (FORM === 'explicit' ? generated('register-database').registerDatabase : generated('join').joinPool)(openPool(6));
const patience = HOLDS === 'on' ? { maxRetriesPerRequest: null } : { enableOfflineQueue: false };
const queue = new Queue(QUEUE, { connection: { url: REDIS_URL, retryStrategy: () => 200, ...patience } });
queue.on('error', () => undefined);
const route = { type: 'order.placed', transport: 'bullmq', destinations: [QUEUE] };
generated('recovery/routes').recoverRoute(route, { client: 'bullmq', resender: generated('recovery/resend/jobs').jobResender });
generated('recover-with').recoverWith('bullmq', (send) => send(queue));

let passes = 0;
function pass(place) {
  if (place === KILL && (passes += 1) > Number(KILL_AFTER)) process.kill(process.pid, 'SIGKILL');
}

const request = new AsyncLocalStorage();
const add = queue.add.bind(queue);
queue.add = async (name, data, options) => {
  const sender = request.getStore() === undefined ? 'recovery' : 'handler';
  if (sender === 'handler' && data.id % Number(FAILS) === 0) throw new Error('Connection is closed.');
  pass(`${sender} before send`);
  const job = await add(name, data, options);
  pass(`${sender} after send`);
  return job;
};

async function placeExplicitly(id) {
  const { outboxEvent, transaction } = generated('outbox-event');
  const placed = outboxEvent(route);
  await transaction(pool, async (tx) => {
    await tx.query(`INSERT INTO orders (id) VALUES (${id})`);
    await placed.store(tx, () => capture(bullmqBus, queue).add('order.placed', { id }));
  });
  await placed.send();
}

const placeInScope = (id) =>
  dualPublish(route, IDLE_MS === undefined ? {} : { idleMs: Number(IDLE_MS) }, async () => {
    await pool.query(`INSERT INTO orders (id) VALUES (${id})`);
    pass('before commit');
    await capture(bullmqBus, queue).add('order.placed', { id });
  });

const place = FORM === 'explicit' ? placeExplicitly : placeInScope;

await queue.waitUntilReady();
const server = createServer(({ url }, response) => {
  const answer = (status) => response.writeHead(status, { connection: 'close' }).end();
  request.run(url, () => place(Number(url.slice(1)))).then(() => answer(201), () => answer(500));
}).listen(0, '127.0.0.1', () => process.send(server.address().port));

if (SHUTDOWN === 'exit') process.on('SIGTERM', () => server.close(() => process.exit(0)));
if (SHUTDOWN === 'pool') process.on('SIGTERM', () => server.close(() => pool.end().then(() => queue.close())));
// No replica outlives the bench.
process.on('disconnect', () => process.exit());
process.channel.unref();
