// Runs in a generated project: `node host.cjs <phase> <handler>...`. It prints what each request has done, as JSON.
const { readdirSync, writeSync } = require('node:fs');
const { setTimeout: pause } = require('node:timers/promises');
const { Client } = require(require.resolve('pg', { paths: [require.resolve('knex')] }));
const { db } = require('./src/db');
const { queue } = require('./src/queue');

const [phase, ...names] = process.argv.slice(2);
const handlers = Object.assign({}, ...names.map((name) => require(`./src/${name}`)));
const refused = () => Object.assign(new Error('connect ECONNREFUSED'), { code: 'ECONNREFUSED' });
const calls = [];
let fault = null;
let stepsLeft = Infinity;
let onStopped;
/** Set while the client queues its sends. It resolves when the broker is back. */
let queueSend = null;

/** A request that is to be killed never gets the answer of its last step. The process is killed once, for all of them. */
function afterStep(goOn) {
  stepsLeft -= 1;
  if (stepsLeft === 0) onStopped(true);
  else goOn();
}

const asStep = (promise) => promise.then((value) => new Promise((resolve) => afterStep(() => resolve(value))));

const { query } = Client.prototype;
Client.prototype.query = function (...args) {
  const last = args.at(-1);
  if (!/^(?:begin|insert|commit)|loans/i.test(args[0].text ?? args[0])) return query.apply(this, args);
  if (typeof last !== 'function') return asStep(query.apply(this, args));
  return query.call(this, ...args.slice(0, -1), (...answer) => afterStep(() => last(...answer)));
};

for (const method of ['add', 'getJob']) {
  const real = queue[method].bind(queue);
  queue[method] = async (...args) => {
    if (fault === (method === 'add' ? 'outage' : 'before')) throw refused();
    if (fault === 'rejection' && method === 'add') throw new Error('The job is too large');
    if (queueSend !== null && method === 'add') await queueSend();
    return asStep(real(...args));
  };
}

globalThis.fetch = async (url) => {
  const [kind, id] = url.split('/').slice(-2);
  if (fault === 'before') throw refused();
  const isCommitted = (await db.raw('TABLE loans')).rows.some((row) => row.id === id);
  calls.push({ id, kind, isCommitted });
  return asStep(Promise.resolve(new globalThis.Response('9')));
};

const onTold = new Map();
console.info = (id) => onTold.get(id)?.();

/** Runs a handler, and waits for a publisher that it has only started. That one reports to the console. */
async function request(name, id) {
  let error = null;
  console.debug = ({ message }) => (error = message);
  const told = new Promise((resolve) => onTold.set(id, resolve));
  const result = await handlers[name](id);
  return result === 'started' ? told.then(() => ({ result, error })) : result;
}

async function drain() {
  while ((await db('outbox').where({ status: 'pending' })).length > 0) await pause(20);
}

async function describe(id, result) {
  const jobs = (await queue.getWaiting()).filter(({ data }) => data.id === id).sort((one, other) => one.id - other.id);
  return {
    result,
    isSaved: (await db('loans').where({ id })).length > 0,
    notes: (await db('history').where({ id })).length,
    jobs: jobs.map(({ name, data }) => JSON.stringify([name, { ...data, id: null }])),
    eventIds: jobs.map(({ opts }) => opts.eventId),
    calls: calls.filter((call) => call.id === id).map(({ kind, isCommitted }) => `${kind} ${isCommitted}`),
  };
}

/** All requests meet one long outage, in which the client queues. Each then calls the same server through one that does not. */
async function runWithQueueingClient() {
  const reconnects = [];
  const requests = [];
  const tally = () => (queueSend === null ? queue.count() : Promise.reject(refused()));
  for (const name of names)
    await new Promise((onQueued) => {
      queueSend = () => new Promise((resolve) => onQueued(reconnects.push(resolve)));
      const requested = request(name, `${phase} queued ${name}`).then((result) => tally().then(() => result));
      requests.push(requested.catch(({ message }) => ({ error: message })));
    });
  // Only the runtime has a timer that the outage must outlast.
  if (phase === 'rewritten') await pause(6_000);
  queueSend = null;
  for (const reconnect of reconnects) reconnect();
  const results = await Promise.all(requests);
  await drain();
  const runs = {};
  for (const [at, name] of names.entries()) runs[name] = { queued: await describe(`${phase} queued ${name}`, results[at]) };
  return runs;
}

async function runWithFaults() {
  const runs = await runWithQueueingClient();
  for (const each of ['none', 'rejection', 'before', 'outage']) {
    const results = {};
    fault = each;
    for (const name of names)
      results[name] = await request(name, `${phase} ${each} ${name}`).catch(({ message }) => ({ error: message }));
    fault = null;
    await drain();
    for (const name of names) runs[name][each] = await describe(`${phase} ${each} ${name}`, results[name]);
  }
  return runs;
}

const phases = {
  async original() {
    await db.raw('CREATE TABLE loans (id text); CREATE TABLE history (id text)');
    for (const file of readdirSync('migrations')) await require(`./migrations/${file}`).up(db);
    return runWithFaults();
  },
  rewritten: runWithFaults,
  async kill() {
    const ids = [];
    for (const name of names)
      for (let step = 1, isStopped = true; isStopped; step += 1) {
        stepsLeft = step;
        ids.push(`${name} ${step}`);
        isStopped = await new Promise((resolve) => {
          onStopped = resolve;
          request(name, ids.at(-1)).then(() => resolve(false));
        });
      }
    writeSync(1, JSON.stringify(ids));
    process.kill(process.pid, 'SIGKILL');
  },
  async restart() {
    await drain();
    const runs = {};
    for (const id of JSON.parse(process.env.KILLED)) runs[id] = await describe(id);
    return { runs, rowIds: await db('outbox').pluck('id') };
  },
};

phases[phase]().then((result) => process.stdout.write(JSON.stringify(result), () => process.exit()));
