import { expect, test } from 'vitest';
import { analyse } from '../../../../src/analysis/analyse.js';
import { findingsOfHandler, planInbox, planRewrite } from '../../../../src/rewrite/planner.js';
import { completeConfig, defaultConfig } from '../../../../src/workspace/config.js';
import { memoryWorkspace } from '../../../../src/workspace/workspace.js';
import { contextFor } from '../../../../src/rewrite/engine/context.js';
import { inboxProject } from '../inbox/inbox-kit.js';

const head = `import { Queue, Worker } from 'bullmq';
import Redis from 'ioredis';
import { Pool } from 'pg';
import { Mutex } from 'async-mutex';
import { gate, http, histogram, Lock } from 'elsewhere';
const pool = new Pool();
const queue = new Queue('seats');
const redis = new Redis();
const mutex = new Mutex();
const busy = new Set<string>();
`;
const write = "await pool.query('INSERT INTO seats VALUES ($1)', [id]);";
const publish = "await queue.add('booked', { id });";

function plan(source: string, { dependencies = {}, question = 'external' } = {}) {
  const workspace = memoryWorkspace({
    'package.json': JSON.stringify({
      name: 'ferry',
      dependencies: { pg: '8', bullmq: '5', ioredis: '5', ...dependencies },
    }),
    'src/index.ts': source,
    'src/outbox/index.ts':
      "export { withOutbox } from '@outboxify/runtime/scope';\nexport { withInbox } from '@outboxify/runtime/with-inbox';\n",
    'src/outbox/routes.ts': 'export const routes = {};',
  });
  const config = completeConfig(defaultConfig, workspace);
  const analysis = analyse(workspace, config);
  const context = contextFor({ workspace, config, analysis }, 'src/index.ts', {});
  const [[finding], [subscriber]] = [analysis.result.findings, analysis.result.subscribers];
  const { result } =
    subscriber === undefined
      ? planRewrite(findingsOfHandler(analysis, finding), 'dual-publish', context)
      : planInbox(subscriber, context);
  const reasons = result.kind === 'skip' ? [result.reason] : (result.reasons ?? []);
  const questions = (result.questions ?? []).filter(({ id }) => id.startsWith(question));
  return {
    codes: reasons.map(({ code }) => code),
    choices: questions.map(({ choices }) => choices.map(({ value }) => value)),
  };
}

const throughHelper = (body: string, more = ''): string =>
  `${head}${more}\nasync function take(id: string) {\n${body}\n}\nexport async function book(id: string) {\nawait take(id);\n${publish}\n}`;

test.each([
  ['a function from acquire', `const done = await mutex.acquire(); try { ${write} } finally { done(); }`],
  ['a method', `await mutex.acquire(); ${write} mutex.release();`],
  ['a handle of any name', `const ticket = await gate.P(id); try { ${write} } finally { await ticket.V(); }`],
  [
    'a key in Redis',
    `if (!(await redis.set(id, '1', 'PX', 500, 'NX'))) throw new Error(); ${write} await redis.del(id);`,
  ],
  ['a set', `if (busy.has(id)) throw new Error(); busy.add(id); try { ${write} } finally { busy.delete(id); }`],
  ['a flag', `while (isBusy) await gate.tick(); isBusy = true; ${write} isBusy = false;`, 'let isBusy = false;'],
  [
    'a chain of promises',
    `const before = tail; let open; tail = new Promise((resolve) => { open = resolve; }); await before; try { ${write} } finally { open(); }`,
    'let tail = Promise.resolve();',
  ],
  [
    'a callback',
    `await alone(id, async () => { ${write} });`,
    'async function alone(id, work) { begin(id); try { return await work(); } finally { finish(id); } }\nfunction begin(id) { if (busy.has(id)) throw new Error(); busy.add(id); }\nfunction finish(id) { busy.delete(id); }',
  ],
  [
    'a callback of a mutex',
    `await alone(async () => { ${write} });`,
    'async function alone(work) { const done = await mutex.acquire(); try { return await work(); } finally { done(); } }',
  ],
  [
    'a state with names',
    `while (desk.state === 'working') await gate.tick(); desk.state = 'working'; ${write} desk.state = 'idle';`,
    "const desk = { state: 'idle' };",
  ],
  [
    'tickets',
    `const mine = issued++; while (serving !== mine) await gate.tick(); ${write} serving++;`,
    'let issued = 0, serving = 0;',
  ],
  [
    'tokens',
    `let token; for (;;) { if ((token = free.pop())) break; await gate.tick(); } ${write} free.push(token);`,
    'const free = [1];',
  ],
  [
    'a list of those who wait',
    `await stile.pass(); ${write} stile.turn();`,
    'class Stile { isOpen = true; waiting = []; async pass() { await new Promise((go) => this.waiting.push(go)); } turn() { this.waiting.shift()?.(); } }\nconst stile = new Stile();',
  ],
  ['using', `await using held = await gate.acquire(id); ${write}`],
  ['a decorator', 'await new Seats().add(id);', `class Seats { @Lock() async add(id: string) { ${write} } }`],
  ['finally of a promise', `const release = await mutex.acquire(); ${write.replace(';', '.finally(release);')}`],
])('a lock that is released through %s before the commit is refused', (_, body, more) => {
  expect(plan(throughHelper(body, more)).codes).toContain('lock-in-span');
});

const chain = `let tail = Promise.resolve();
function inTurn(work) { const result = tail.then(work); tail = result.catch(() => {}); return result; }`;

test('no transaction outlasts a promise that other requests wait for', async () => {
  const work = `async () => { ${write} }`;
  const bodies = {
    helper: `await inTurn(${work});`,
    variable: `const mine = tail.then(${work}); tail = mine.catch(() => {}); await mine;`,
    assignment: `await (tail = tail.then(${work}));`,
  };
  const handlers = Object.entries(bodies).map(
    ([name, body]) => `exports.${name} = async function ${name}(id) { ${body} ${publish} };
new Worker('${name}', async function ${name}Job(job) { const { id } = job.data; ${body} });`,
  );
  const source = `const { Queue, Worker } = require('bullmq');
const { pool } = require('./db');
const queue = new Queue('seats');
${chain}
${handlers.join('\n')}
exports.inside = async function inside(id) { await inTurn(async () => { ${write} ${publish} }); };`;
  const { run } = await inboxProject({ 'src/seats.js': source }, { form: ['--form', 'captured'] });
  await run('migration', 'outbox', '--write');
  const rewrite = (name, ...flags) => run('rewrite', name, '--to', 'dual-publish', ...flags);
  const codesOf = ({ reasons = [] }) => reasons.map(({ code }) => code);

  for (const name of Object.keys(bodies)) {
    // A default scope makes the queries of those requests wait.
    expect.soft((await rewrite(name)).patch, name).toContain('dualPublish(');
    expect.soft(codesOf(await rewrite(name, '--answer', 'gap=close')), name).toContain('lock-in-span');
    expect.soft(codesOf(await run('inbox', `${name}Job`, '--transaction')), name).toContain('lock-in-span');
    expect.soft((await run('inbox', `${name}Job`)).patch, name).toContain('skipDuplicates(');
  }
  expect(codesOf(await rewrite('inside', '--answer', 'gap=close'))).toEqual([]);
});

test.each([
  [
    'a lock around write and publish',
    `${head}export async function book(id: string) { const done = await mutex.acquire(); try { ${write} ${publish} } finally { done(); } }`,
  ],
  ['a lock that is released before the write', throughHelper(`const done = await mutex.acquire(); done(); ${write}`)],
  [
    'a connection',
    throughHelper(
      `const held = await pool.connect(); try { ${write.replace('pool', 'held')} } finally { held.release(); }`,
    ),
  ],
  [
    'a cache',
    throughHelper(`if (!seats.has(id)) seats.set(id, 1); ${write} seats.delete(id);`, 'const seats = new Map();'),
  ],
  ['a timer', throughHelper(`const end = histogram.startTimer(); try { ${write} } finally { end(); }`)],
  [
    'a lock around something else',
    throughHelper(
      `${write} await renew();`,
      'async function renew() { const done = await mutex.acquire(); try { await http.token(); } finally { done(); } }',
    ),
  ],
  [
    'a set that each call has for itself',
    throughHelper(
      `const seen = new Set(); const visit = async (id) => { if (seen.has(id)) return; seen.add(id); ${write} seen.delete(id); }; await visit(id);`,
    ),
  ],
  [
    'an entity that is marked as done',
    throughHelper(`${write} new Seat().markAsDone();`, 'class Seat { markAsDone() { this.isDone = true; } }'),
  ],
  [
    'a client that is made on first use',
    throughHelper(
      `clientOf(id); ${write} clientOf(id);`,
      'const clients = new Map(); function clientOf(key) { if (!clients.has(key)) clients.set(key, {}); return clients.get(key); }',
    ),
  ],
  ['a list of work', throughHelper(`while (due.length > 0) { ${write} due.shift(); }`, 'const due = [];')],
  [
    'a limiter around something else',
    throughHelper(
      `await ping(); ${write} await ping();`,
      'let running = 0; async function ping() { while (running > 3) await gate.tick(); running++; await http.ping(); running--; }',
    ),
  ],
  ['a request to release stock', throughHelper(`${write} await http.releaseStock(id);`)],
])('%s is no obstacle', (_, source) => {
  expect(plan(source).codes).toEqual([]);
});

test("a call in a 'finally' cannot wait for a commit that may not come", () => {
  expect(plan(throughHelper(`try { ${write} } finally { await http.post(id); }`)).choices).toEqual([['inside']]);
});

const job = (steps: string): string =>
  `${head}new Worker('enrol', async (job) => {\nconst { id } = job.data;\n${steps}\n});`;

test.each([
  [
    'its data',
    `if (!job.data.isSaved) { ${write} await job.updateData({ id, isSaved: true }); } ${write.replace('[id]', '[job.data.id]')}`,
  ],
  [
    'its progress',
    `if (job.progress < 50) { ${write} await job.updateProgress(50); } ${write.replace('[id]', '[job.data.id]')}`,
  ],
  ['a loop', `while (!job.data.isSaved) { ${write} await job.updateData({ id, isSaved: true }); }`],
  ['a set', `if (!busy.has(id)) { ${write} busy.add(id); } ${write}`],
])('a job that records a step in %s is refused: a retry would skip what was rolled back', (_, steps) => {
  expect(plan(job(steps))).toEqual({ codes: ['external-await'], choices: [] });
});

test('a record of progress that can wait for the commit has to', () => {
  const steps = `if (!(await redis.get(id))) { ${write} await redis.set(id, 'done'); } ${write}`;
  expect(plan(job(steps))).toEqual({ codes: [], choices: [['after']] });
});

test('progress that a job only reports may stay where it is', () => {
  expect(plan(job(`${write} await job.updateProgress(50); ${write}`)).choices).toEqual([
    ['inside', 'after', 'harmless'],
  ]);
});

test('a job that tells a retry from its first attempt is asked about, unless it only logs that', () => {
  const choices = (steps) => plan(job(steps), { question: 'retry' }).choices;
  expect(choices(`if (job.attemptsMade === 0) { ${write} } ${write}`)).toEqual([['yes']]);
  expect(choices(`console.log(job.attemptsMade); ${write}`)).toEqual([]);
});
