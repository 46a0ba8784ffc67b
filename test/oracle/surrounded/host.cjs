// Serves one module of a service to its parent process: `node host.cjs <module>`. It appends each message that is sent to a file.
const { appendFileSync } = require('node:fs');
const http = require('node:http');
const path = require('node:path');
const timers = require('node:timers');

const { HAS_PORT, MAX_EXPIRIES, SENT_FILE } = process.env;
const load = (file) => require(path.resolve(file));

// Only so many waits of 0.1 to 2 s may run out, and no longer one. A call that needs a further one never ends, however fast the machine is.
if (MAX_EXPIRIES !== undefined) {
  const [start, stoppedAt] = [setTimeout, performance.now()];
  let expiriesLeft = Number(MAX_EXPIRIES);
  globalThis.setTimeout = timers.setTimeout = (callback, delay, ...rest) => {
    const mayFire = () => !(delay >= 100) || (delay <= 2_000 && (expiriesLeft -= 1) >= 0);
    return start(() => mayFire() && callback(...rest), delay);
  };
  performance.now = () => stoppedAt;
}

globalThis.jest = {
  fn: () => ({ mockResolvedValue: (result) => async () => result }),
  mock: (file, make) => (require.cache[path.resolve('src', `${file}.js`)] = { loaded: true, exports: make() }),
  spyOn: (owner, name) => ({
    mockResolvedValue: (result) => Object.defineProperty(owner, name, { value: async () => result }),
  }),
};

const { queue } = load('src/queue.js');
const add = queue.add.bind(queue);
queue.add = (name, job, options) => {
  if (job.id === process.env.DIES_AT) process.kill(process.pid, 'SIGKILL');
  if (job.id === 'rejected') return Promise.reject(Object.assign(new Error('Too large.'), { code: 'REJECTED' }));
  appendFileSync(SENT_FILE, `${job.id} ${job.amount}\n`);
  return add(name, job, options);
};

const { request, close, ready } = load(process.argv[2]);
const server = HAS_PORT && http.createServer().listen(0, '127.0.0.1');
const toFailure = (error) => `failed: ${error.original?.code ?? error.code ?? error.cause?.code ?? error.name}`;

const commands = {
  /** Each list of requests is worked off by a client of its own. */
  async request(...lists) {
    const workOff = async (list) => {
      const results = [];
      for (const each of list)
        results.push(await request(...each).catch((error) => (console.error(error), toFailure(error))));
      return results;
    };
    return (await Promise.all(lists.map(workOff))).flat();
  },
  closePort: () => void server.close(),
  closeDatabase: async () => void (await close()),
  /** From here on, the process has to end by itself. */
  async leave() {
    if (server) server.close();
    await queue.close();
    setImmediate(() => process.disconnect());
  },
};

process.on('message', async ([command, ...args]) => process.send({ result: await commands[command](...args) }));
void Promise.all([ready, queue.waitUntilReady()]).then(() => process.send({}));
