// A process of the service. It runs the commands of bench/services.mjs, and reaches only 127.0.0.1.
import { execFileSync } from 'node:child_process';
import http from 'node:http';
import https from 'node:https';
import modules from 'node:module';
import net from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { load } from './load.mjs';

const driver = await import(`./${process.argv[2]}.mjs`);
/** Its steps count from the moment at which its query finds the handler's write. */
let kill;
let started;

const commands = {
  migrate: driver.migrate,
  seed: (handler) => driver.seed(driver.cases[handler]),
  recover: () => load(`${driver.outbox}/recovery`).recoverOnce(),
  async run(handler, data, plannedKill) {
    kill = plannedKill;
    await driver.cases[handler].run(data);
    // Some work is not awaited.
    await sleep(150);
  },
};

keepOnLoopback();
watchSteps(() => {
  if (kill === undefined || execFileSync('psql', ['-XAtc', kill.query, kill.url]).length === 0 || --kill.steps > 0) return;
  modules.flushCompileCache?.();
  process.kill(process.pid, 'SIGKILL');
});
process.on('disconnect', () => process.exit());
process.on('message', async ([command, ...args]) => {
  try {
    await (started ??= driver.start());
    process.send({ result: await commands[command](...args) });
  } catch (error) {
    console.error(error.stack);
    process.send({ error: error.message });
  }
});

/** A step changes what survives a kill: a commit, a write outside a transaction, or a send. */
function watchSteps(onStep) {
  const connection = load('pg').Connection.prototype;
  const { emit } = connection;
  const tags = new WeakMap();
  connection.emit = function (event, ...args) {
    if (event === 'commandComplete') tags.set(this, `${tags.get(this) ?? ''} ${args[0].text}`);
    if (event === 'readyForQuery') {
      if ((args[0].status === 'I' ? /INSERT|UPDATE|DELETE|COMMIT/ : /COMMIT/).test(tags.get(this))) onStep();
      tags.delete(this);
    }
    return emit.call(this, event, ...args);
  };
  const { Job } = load('bullmq');
  for (const method of ['create', 'createBulk']) {
    const send = Job[method];
    Job[method] = (...args) => send.apply(Job, args).finally(onStep);
  }
}

/** Sends HTTPS requests, whose hosts are fixed in the code, to the mock. */
function keepOnLoopback() {
  https.request = ({ method, path, headers }, callback) =>
    http
      .request(`http://${process.env.MOCK_HOST}${path}`, { method, headers, agent: false }, callback)
      .on('socket', (socket) => socket.once('connect', () => socket.emit('secureConnect')));
  const { connect } = net.Socket.prototype;
  net.Socket.prototype.connect = function (...args) {
    const [first, second] = args.flat();
    const host = first.host ?? second;
    if (host !== '127.0.0.1') throw new Error(`There is no mock for ${host}.`);
    return connect.apply(this, args);
  };
}
