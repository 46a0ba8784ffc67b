// Three replicas take orders while they are killed or restarted, or their broker is down. Only recovery makes up for it.
import { fork } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { request } from 'node:http';
import { createRequire } from 'node:module';
import { setTimeout as sleep } from 'node:timers/promises';
import { withConnection } from '../../dist/src/check/schema/connection.js';

const { Queue } = createRequire(new URL('../../test/tools/package.json', import.meta.url))('bullmq');
/** The shutdown of each replica. */
const [withHandler, withoutHandler] = [['pool', 'exit', 'pool'], ['none', 'none', 'none']];

/** `mayRepeat`: a kill can fall between a send and its note, also that of another request. `stops`: only if that request got no answer. */
export function recoveryFaults(isQuick) {
  const killed = (where, place, env = {}) => ({ point: `recovery: killed ${where}`, mayRepeat: true, env, act: (fleet) => kill(fleet, place, isQuick ? 1 : 3) });
  const afterCommit = killed('after the commit, before the send', 'handler before send');
  const stops = ['scope', 'explicit'].flatMap((FORM) =>
    [withHandler, withoutHandler].map((shutdowns) => ({
      point: `recovery: stopped ${shutdowns === withHandler ? 'with' : 'without'} a shutdown handler, ${FORM === 'scope' ? 'a scope' : 'the explicit form'}`,
      stops: true,
      mayRepeat: shutdowns === withoutHandler,
      shutdowns,
      env: { FORM },
      act: (fleet) => restart(fleet, isQuick ? 3 : 30),
    })),
  );
  // A busy machine may stall a replica for longer than a short grace period, or than a scope waits.
  if (isQuick) return [{ ...afterCommit, env: { IDLE_MS: '5000' } }, { ...stops[0], env: { IDLE_MS: '5000', OUTBOX_RECOVERY_GRACE_MS: '12000' } }];
  return [
    killed('before the commit', 'before commit'),
    afterCommit,
    killed('after the send, before its row is marked', 'handler after send'),
    killed('in recovery, after taking rows', 'recovery before send', { FAILS: '3' }),
    killed('in recovery, after its send', 'recovery after send', { FAILS: '3' }),
    { point: 'recovery: broker down for 20 s, sends fail', mayRepeat: true, act: (fleet) => outage(fleet, 20_000) },
    ...stops,
    { point: 'recovery: broker down for five minutes, sends are held', env: { HOLDS: 'on', OUTBOX_RECOVERY_GRACE_MS: '' }, act: (fleet) => outage(fleet, 300_000) },
  ];
}

async function kill(fleet, place, times) {
  for (let count = 0; count < times; count += 1) {
    await fleet.stop(count % 3);
    await fleet.start(count % 3, { KILL: place, KILL_AFTER: '10' });
    await fleet.replicas[count % 3].ended;
    await fleet.start(count % 3);
  }
  return times;
}

async function restart(fleet, times) {
  for (let count = 0; count < times; count += 1) {
    await fleet.stop(count % 3);
    await fleet.start(count % 3);
    await sleep(300);
  }
  return times;
}

/** No command is on the wire when the broker goes: ioredis would itself repeat one whose answer is lost. */
async function outage(fleet, downMs) {
  const redis = await fleet.servers.redis();
  await sleep(1_000);
  await fleet.pause(() => redis.kill().then(() => sleep(500)));
  fleet.pauseMs = downMs / 1_000;
  await sleep(downMs);
  await redis.start();
  return 1;
}

export async function runRecovery({ servers, code, dialect, fault }) {
  const started = performance.now();
  const name = `recovery_${randomBytes(4).toString('hex')}`;
  const [database, { url: redisUrl }] = [await servers.createDatabase(dialect, name), await servers.redis()];
  const base = { PATH: process.env.PATH, OUTBOX: code.folder(dialect, 'rabbitmq'), DATABASE_URL: database.url, REDIS_URL: redisUrl, QUEUE: name };
  const fleet = createFleet(servers, { ...base, OUTBOX_RECOVERY_GRACE_MS: '3000', ...fault.env }, fault.shutdowns);
  const select = (statement) => withConnection(database.url, (connection) => connection.query(statement));
  const count = async (condition) => Number((await select(`SELECT COUNT(*) AS n FROM outbox WHERE ${condition}`))[0].n);
  let queue;
  try {
    await Promise.all([0, 1, 2].map((at) => fleet.start(at)));
    const endLoad = fleet.load();
    const faults = await fault.act(fleet).finally(endLoad);
    for (let waited = 0; waited < 120_000 && (await count("status <> 'sent'")) > 0; waited += 500) await sleep(500);
    queue = new Queue(name, { connection: { url: redisUrl } });
    const arrived = (await queue.getWaiting()).map(({ data }) => data.id);
    const [distinct, orders] = [new Set(arrived), new Set((await select('SELECT id FROM orders')).map(({ id }) => id))];
    return {
      faults,
      orders: orders.size,
      lost: [...orders].filter((id) => !distinct.has(id)).length,
      twice: arrived.length - distinct.size,
      answeredTwice: arrived.toSorted().filter((id, at, all) => id === all[at - 1] && fleet.answered.has(id)).length,
      phantom: [...distinct].filter((id) => !orders.has(id)).length,
      stuck: await count("status <> 'sent'"),
      recovered: await count("last_error = 'recovered'"),
      copies: 0,
      seconds: (performance.now() - started) / 1_000,
    };
  } finally {
    await Promise.all([queue?.close(), ...fleet.replicas.map((_, at) => fleet.stop(at))]);
    await database.drop();
  }
}

function createFleet(servers, env, shutdowns = withHandler) {
  const open = new Set();
  let isPaused = false;
  const fleet = {
    servers,
    replicas: [],
    /** The ids of the orders whose request has succeeded. */
    answered: new Set(),
    /** Between two orders. */
    pauseMs: 4,
    async start(at, more = {}) {
      const child = fork(new URL('replica.mjs', import.meta.url), { env: { ...env, SHUTDOWN: shutdowns[at], ...more }, execArgv: [], stdio: 'ignore' });
      const replica = { child, ended: once(child, 'exit'), port: null };
      fleet.replicas[at] = replica;
      [replica.port] = await Promise.race([once(child, 'message'), replica.ended.then(() => Promise.reject(new Error('A replica did not start.')))]);
    },
    /** It goes on getting orders while it stops. A replica that does not end by itself is a fault. */
    async stop(at) {
      const { child, ended } = fleet.replicas[at];
      child.kill('SIGTERM');
      const patience = setTimeout(() => child.kill('SIGABRT'), 30_000);
      const [, signal] = await ended.finally(() => clearTimeout(patience));
      if (signal === 'SIGABRT') throw new Error(`A replica with the shutdown '${shutdowns[at]}' did not end.`);
    },
    async pause(work) {
      isPaused = true;
      await Promise.all(open);
      await work();
      isPaused = false;
    },
    /** Returns the function that ends the load. */
    load() {
      let isOver = false;
      const running = (async () => {
        for (let id = 1; !isOver; id += 1) {
          const { port } = fleet.replicas[Math.floor(Math.random() * 3)];
          if (port !== null && !isPaused && (open.size < 30 || fleet.pauseMs > 10)) post(port, id, open, fleet.answered);
          await sleep(fleet.pauseMs);
        }
        await Promise.all(open);
      })();
      return () => ((isOver = true), running);
    },
  };
  return fleet;
}

function post(port, id, open, answered) {
  const ended = new Promise((resolve) => {
    const onResponse = (response) => resolve(response.resume().statusCode === 201 && answered.add(id));
    request({ host: '127.0.0.1', port, path: `/${id}`, method: 'POST', agent: false }, onResponse).on('error', resolve).end();
  }).then(() => open.delete(ended));
  open.add(ended);
}
