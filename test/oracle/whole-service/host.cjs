// Runs beside a compiled service: `node host.cjs <handler>...`. It prints what each request has done, and kills itself.
const { readdirSync, writeSync } = require('node:fs');
const { setTimeout: pause } = require('node:timers/promises');
const { Client } = require(require.resolve('pg', { paths: [require.resolve('knex')] }));
const { db } = require('./src/db');
const queues = Object.values(require('./src/queues'));

// A request that is stopped at its commit counts as dead, so the next one's reads need not wait for it.
require('./node_modules/@outboxify/runtime/dist/output/hold').holdLimits.tableMs = 0;

const names = process.argv.slice(2);
const handlers = Object.assign({}, ...names.map((name) => require(`./src/${name}`)));
const observer = new Client(process.env.DATABASE_URL);
const { query } = Client.prototype;
const observe = async (...args) => (await query.apply(observer, args)).rows;
const listRows = async (run) =>
  (await observe('SELECT label FROM items WHERE run = $1 ORDER BY id', [run])).map(({ label }) => label);
/** By run: each send and outside call, with the rows that others could see then. */
const outputs = {};
const sending = [];
let rejected = null;
let stepsLeft = Infinity;
let onStopped;

/** A request that is to be killed gets no further answer from the database. The process is killed once, for all of them. */
Client.prototype.query = function (...args) {
  const callback = args.at(-1);
  const text = args[0].text ?? args[0];
  if (!/^insert into "items"|\bcommit\b/i.test(text)) return query.apply(this, args);
  const afterStep = (goOn) => ((stepsLeft -= 1) === 0 ? onStopped(true) : goOn());
  // A scope sends its COMMIT in one batch with its rows.
  if (args[0].submit !== undefined) {
    const settle = args[0].callback;
    args[0].callback = (...answer) => afterStep(() => settle(...answer));
    return query.apply(this, args);
  }
  if (typeof callback === 'function')
    return query.call(this, ...args.slice(0, -1), (...answer) => afterStep(() => callback(...answer)));
  return query.apply(this, args).then((value) => new Promise((resolve) => afterStep(() => resolve(value))));
};

function noteOutput(run, label) {
  const output = { label };
  outputs[run].push(output);
  sending.push(listRows(run).then((rows) => (output.rows = rows)));
  return sending.at(-1);
}

for (const queue of queues) {
  const add = queue.add.bind(queue);
  queue.add = async (name, job, options) => {
    if (job.label === rejected) throw new Error('The job is too large');
    await noteOutput(job.run, job.label);
    return add(name, job, options);
  };
}
globalThis.fetch = (url) => noteOutput(url.split('/').at(-1), 'fetch');

async function request(name, suffix) {
  const run = `${process.env.PREFIX} ${name} ${suffix}`;
  outputs[run] = [];
  const stopped = new Promise((resolve) => (onStopped = resolve));
  const answered = handlers[name].handle(run, '').then(
    (seen) => seen.map((each) => (typeof each === 'string' ? each.replace(/^\d+$/, 'a job id') : each)),
    ({ message }) => message,
  );
  const result = await Promise.race([answered, stopped]);
  await pause(1);
  await Promise.all(sending);
  return { run, result, outputs: outputs[run], rows: await listRows(run) };
}

async function main() {
  await observer.connect();
  await Promise.all(queues.map((queue) => queue.waitUntilReady()));
  if (!(await db.schema.hasTable('items'))) {
    await db.raw('CREATE TABLE items (id serial, run text, label text)');
    for (const file of readdirSync('migrations')) await require(`./migrations/${file}`).up(db);
  }
  const report = {};
  for (const name of names) {
    [rejected, stepsLeft] = [null, Infinity];
    const runs = [await request(name, 'undisturbed')];
    for (const { label } of runs[0].outputs.filter((each) => each.label !== 'fetch')) {
      rejected = label;
      runs.push(await request(name, `rejected ${runs.length}`));
    }
    rejected = null;
    const killed = [];
    do {
      stepsLeft = killed.length + 1;
      killed.push(await request(name, `killed ${stepsLeft}`));
    } while (killed.at(-1).result === true);
    report[name] = { runs, killed };
  }
  writeSync(1, JSON.stringify(report));
  process.kill(process.pid, 'SIGKILL');
}

void main();
