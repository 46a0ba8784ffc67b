// Runs a scenario on one version of its service, with a database of its own, and returns what it has left behind.
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, statSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { connect, createDatabase } from '../../drivers/server.js';
import { createProxy } from '../proxy.js';
import { nameCaller } from './service.js';

/** Only a fault takes this long. */
const PATIENCE_MS = 60_000;

/** Resolves to false if the condition does not come true. */
async function comesTrue(condition) {
  for (const deadline = Date.now() + PATIENCE_MS; Date.now() < deadline; await pause(50))
    if (await condition()) return true;
  return false;
}

function startHost(cwd, file, env, log) {
  const stdio = ['ignore', 'pipe', 'pipe', 'ipc'];
  const child = fork(path.join(import.meta.dirname, 'host.cjs'), [file], { cwd, env, execArgv: [], stdio });
  for (const stream of [child.stdout, child.stderr]) stream.on('data', (text) => log.push(String(text)));
  const ended = once(child, 'exit').then(([code, signal]) => `ends with ${code ?? signal}`);
  // A process that still sends messages is only slow.
  const patiently = async (work, size = statSync(env.SENT_FILE).size) => {
    const result = await Promise.race([work, ended, pause(PATIENCE_MS, 'hangs', { ref: false })]);
    return result === 'hangs' && statSync(env.SENT_FILE).size > size ? patiently(work) : result;
  };
  const answer = () => patiently(once(child, 'message').then(([{ result }]) => result));
  const ask = (...message) => (child.send(message, () => undefined), answer());
  return {
    started: answer(),
    /** Makes the requests of each list one after another, and those of different lists at once. */
    requestInLists: (lists) => ask('request', ...lists),
    request: (...requests) => ask('request', ...requests.map((each) => [each])),
    closePort: () => ask('closePort'),
    closeDatabase: () => ask('closeDatabase'),
    leave: () => ask('leave').then(() => patiently(ended)),
    kill: () => (child.kill('SIGKILL'), ended),
  };
}

export async function play(scenario, { cwd, readPatch }, servers) {
  const { seed, stack, poolSize } = scenario;
  const { engine } = stack;
  const patch = readPatch(scenario);
  const database = await createDatabase(engine, servers[engine]);
  const sentFile = path.join(cwd, `sent${seed}.txt`);
  const [hosts, rivals, log, killed] = [[], [], [], []];
  let proxy;
  const readSent = () => readFileSync(sentFile, 'utf8').split('\n').slice(0, -1);
  let hasOutbox = true;
  const readOutbox = async () => (hasOutbox ? database.rows('outbox') : []);
  const countUnsent = async () => (await readOutbox()).filter(({ status }) => status !== 'sent').length;

  const world = {
    isRewritten: patch.kind !== 'none',
    database,
    readSent,
    countUnsent,
    until: comesTrue,
    async start(env = {}) {
      const settings = {
        DATABASE_URL: database.url,
        REDIS_URL: servers.redis,
        POOL_SIZE: poolSize,
        OPTIONS_FILE: path.join(cwd, `options${seed}.js`),
        SENT_FILE: sentFile,
        HAS_PORT: 'yes',
        OUTBOX_RECOVERY_GRACE_MS: 3_600_000,
        ...env,
      };
      const host = startHost(cwd, nameCaller(scenario), settings, log);
      hosts.push(host);
      const failure = await host.started;
      if (failure !== undefined) throw new Error(`The service ${failure} at its start: ${log.join('')}`);
      return host;
    },
    /** Returns the `query` of another client, whose transaction may stay open. */
    async connectRival() {
      rivals.push(await connect(engine, database.url));
      return rivals.at(-1).query;
    },
    openProxy: async () => (proxy = await createProxy(database)),
    async dropOutbox() {
      hasOutbox = false;
      await database.query('DROP TABLE outbox');
    },
    /** Kills a process between its commit and its send. Another replica then starts, and makes these requests. */
    async killAndRestart(...requests) {
      await (await world.start({ DIES_AT: 'killed' })).request(['killed', 0]);
      const replica = await world.start({ OUTBOX_RECOVERY_GRACE_MS: 1_000 });
      const results = await replica.request(...requests);
      if (patch.kind !== 'none') killed.push('killed 0');
      await comesTrue(() => killed.every((message) => readSent().includes(message)));
      return results;
    },
  };

  try {
    writeFileSync(sentFile, '');
    await database.reset();
    if (engine === 'postgresql')
      for (const table of ['items', 'outbox'])
        await database.query(`ALTER TABLE ${table} ADD tx bigint DEFAULT txid_current()`);
    const observed = await scenario.play(world, scenario);
    for (const { end } of rivals.splice(0)) await end();
    const isSettled = async () =>
      (await database.openTransactions()) === 0 && (scenario.mayLeaveUnsent || (await countUnsent()) === 0);
    if (!JSON.stringify(observed).includes('hangs')) await comesTrue(isSettled);
    return {
      patch,
      observed,
      killed,
      sent: readSent(),
      items: await database.rows('items'),
      parts: await database.rows('parts'),
      outbox: await readOutbox(),
      openTransactions: await database.openTransactions(),
      log: log.join('').slice(0, 1_000),
    };
  } finally {
    await Promise.all([...hosts.map((host) => host.kill()), ...rivals.map(({ end }) => end())]);
    proxy?.close();
    await database.drop();
  }
}
