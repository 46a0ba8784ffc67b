import path from 'node:path';
import { expect, test } from 'vitest';
import { contextFor } from '../../../../src/rewrite/engine/context.js';
import { toChanges } from '../../../../src/rewrite/engine/verification.js';
import { planInbox } from '../../../../src/rewrite/planner.js';
import { readSubscriberFile } from '../../../../src/workspace/subscriber-files.js';
import { outboxify } from '../../../cli/in-process.js';
import { temporaryProject } from '../../../project.js';
import { openProject } from '../../../codemods/harness.js';
import { inboxProject } from './inbox-kit.js';

const head = `import path from 'node:path';
import { fileURLToPath } from 'node:url';
import Bull from 'bull';
import { Worker } from 'bullmq';
import { Kafka } from 'kafkajs';
import { Module } from '@nestjs/common';
import { BullModule, Processor } from '@nestjs/bullmq';
import library from 'library';
`;
const work = 'async (job) => { await fetch(job.data); }';

/** Returns for each queue, which has the name of its shape, the file of its function or 'unread'. */
function scanShapes(shapes) {
  const files = Object.entries(shapes).flatMap(([name, text]) => [
    [`src/${name}.ts`, head + text.replaceAll('%', name)],
    [`src/jobs/${name}.ts`, `export default ${work};`],
  ]);
  const cwd = temporaryProject({ 'package.json': '{}', ...Object.fromEntries(files) });
  const { subscribers } = openProject(cwd).analysis.result;
  return subscribers.map(({ file, destination, unread }) => `${destination} ${unread ? 'unread' : file}`).sort();
}

function combine(places, values) {
  return Object.fromEntries(
    places.flatMap((place, i) => values.map((value, k) => [`q${i}x${k}`, place.replace('$', () => value)])),
  );
}

const expected = (shapes, describe) =>
  Object.keys(shapes)
    .map((name) => `${name} ${describe(name)}`)
    .sort();
const subscriptions = [
  "new Worker('%', $);",
  "class A { static worker = new Worker('%', $); }",
  "class A { private worker = new Worker('%', $); }",
  "class A { queue = new Bull('%'); started = this.queue.process($); }",
  "export function start() { const processor = $; new Bull('%').process('name', 2, processor); }",
  "@Module({ imports: [BullModule.registerQueue({ name: '%', processors: [$] })] }) class A {}",
  "BullModule.registerQueueAsync({ name: '%', useFactory: () => ({ processors: [{ path: $ }] }) });",
];
const helper = "const make = (name, run) => new Worker(name, run); class A { static worker = make('%', $); }";

test('a worker is found wherever it is made', () => {
  const inherited = "class Base { process = $; } @Processor('%') class A extends Base {}";
  const shapes = combine([...subscriptions, helper, inherited], [work]);
  expect(scanShapes(shapes)).toEqual(expected(shapes, (name) => `src/${name}.ts`));
});

test('each queue of a shared function or wrapper is listed', () => {
  const shared = `const run = ${work}; new Worker('a', run); new Worker('b', run);`;
  const wrapped = `function follow(name, run) { new Worker(name, (job) => run(job)); }
follow('c', ${work}); follow('d', library.first); follow('e', library.second);`;
  expect(scanShapes({ shared, wrapped })).toEqual([
    'a src/shared.ts',
    'b src/shared.ts',
    'c src/wrapped.ts',
    'd unread',
    'e unread',
  ]);
});

test('a path leads to the source of its processor', () => {
  const shapes = combine(subscriptions, [
    "path.join(__dirname, 'jobs', '%.js')",
    "__dirname + '/jobs/%.js'",
    '`${import.meta.dirname}/jobs/%${path.extname(__filename)}`',
    "require.resolve('./jobs/%')",
    "new URL('./jobs/%.js', import.meta.url)",
    "path.resolve(path.dirname(fileURLToPath(import.meta.url)), 'jobs/%.js')",
    "library.isBuilt ? path.resolve('dist/jobs/%.js') : path.join(process.cwd(), 'src/jobs/%.ts')",
  ]);
  expect(scanShapes(shapes)).toEqual(expected(shapes, (name) => `src/jobs/${name}.ts`));
});

test('a subscription without a known function is listed as unread', () => {
  const values = ['library.handler', "path.join(__dirname, 'gone.js')", "process.env.JOB ?? __dirname + '/jobs/%.js'"];
  const shapes = {
    ...combine([...subscriptions, helper], values),
    inherited: "@Processor('%') class A extends library.Base {}",
    neverRun: `export function start() { return; new Worker('%', library.handler); }`,
    unknownClient: `import { connect } from 'amqplib'; library.pick().consume('%', ${work});`,
  };
  expect(scanShapes(shapes)).toEqual(expected(shapes, () => 'unread'));
  expect(scanShapes({ options: 'new Kafka({}).consumer({}).run(library.options);' })).toEqual(['null unread']);
});

test('an unread worker stops a repeat until its owner vouches for it', async () => {
  const worker = "const { Worker } = require('bullmq');\nnew Worker('mails', process.env.PROCESSOR);\n";
  const { cwd, run, read, write } = await inboxProject({
    'src/worker.js': worker,
    'src/join.js': `const { Queue } = require('bullmq');
const { pool } = require('./db');
const queue = new Queue('mails');
exports.join = async function join(id) {
  await pool.query('INSERT INTO members VALUES (1)');
  await queue.add('greet', { id });
};
`,
  });
  await run('migration', 'outbox', '--write', '--tool', 'sql', '--database', 'postgresql');
  await run('rewrite', 'join', '--to', 'dual-publish', '--write');
  const findObstacles = async () => (await run('relay', '--inside', '--repeat')).reasons;
  expect(JSON.stringify(await findObstacles())).toContain('inbox src/worker.js:2 --idempotent');
  expect((await outboxify(['scan'], { cwd })).stdout).toContain('src/worker.js:2: This subscriber cannot be read');
  write('scan.json', JSON.stringify(await run('scan')));
  expect(readSubscriberFile('/', path.join(cwd, 'scan.json'))).toMatchObject([{ unread: expect.any(String) }]);
  expect((await run('inbox', 'mails')).reasons[0].message).toContain('Subscribe with a function of this project');

  await run('inbox', 'src/worker.js:2', '--idempotent', 'it only sets a status', '--write');
  expect(await findObstacles()).toEqual([]);
  await run('inbox', 'mails', '--undo', '--write');
  expect(read('src/worker.js')).toBe(worker);
});

test('a worker loads a pool that a factory joins, and its wrapper stays as it is if it passes the message', async () => {
  const { run, write } = await inboxProject(
    {
      'src/mail.js': `const amqp = require('amqplib');
async function follow(handle) {
  const channel = await (await amqp.connect('amqp://broker')).createChannel();
  channel.consume('mails', (msg) => handle(JSON.parse(msg.content), msg), { noAck: true });
}
follow(async (body, raw) => { await fetch(body.url); });
`,
    },
    { form: ['--form', 'captured'] },
  );
  write(
    'src/db.js',
    `const { Pool } = require('pg');
const { joinPool } = require('./outbox');
const connect = () => joinPool(new Pool());
exports.pool = globalThis.pool ?? connect();
`,
  );
  const { patch } = await run('inbox', 'mails', '--answer', 'early-ack=accept-loss');
  expect(patch).toMatch(/^\+require\('\.\/db/m);
  expect(patch).toMatch(/skipDuplicates\('[\w.]+', raw,/);
  expect(patch).not.toContain('fromMessage');
});

test.each([
  ['another subscriber', "new Worker('mails', run);", [], [false, true]],
  ['its own helper', '', ['write-outside-inbox'], [false]],
])('a worker that writes, and calls %s with an inbox', async (_, direct, rules, inboxes) => {
  const subscription = "new Worker('mails', run);";
  const { run, read, write } = await inboxProject({
    'src/mail.js': `const { Worker } = require('bullmq');
const { pool } = require('./db');
async function run(job) {
  await pool.query('INSERT INTO mails VALUES (1)');
  await fetch(job.data.url);
}
${subscription}
`,
  });
  await run('inbox', 'mails', '--write');
  const audited = `new Worker('audited', async (job) => {
  await pool.query('INSERT INTO audits VALUES (1)');
  await run(job);
});`;
  write('src/mail.js', read('src/mail.js').replace(subscription, `${direct}\n${audited}`));

  const { problems } = await run('check');

  expect(problems.filter(({ severity }) => severity === 'error').map(({ rule }) => rule)).toEqual(rules);
  expect((await run('scan')).subscribers.map(({ inbox }) => inbox).toSorted()).toEqual(inboxes);
});

test('a pool whose class is taken from a default import is joined, so its worker gets a claim', async () => {
  const { run } = await inboxProject({
    'tsconfig.json': '{}',
    'src/db.ts': "import pg from 'pg';\nconst { Pool } = pg;\nexport const pool = new Pool();\n",
    'src/mail.ts': `import { Worker } from 'bullmq';\nnew Worker('mails', ${work});\n`,
  });
  expect((await run('inbox', 'mails')).patch).toContain('skipDuplicates(');
});

const yard = `import { Worker } from 'bullmq';
import { pool } from './db';

enum Kind {
  Moored = 'moored',
}
const SOLD = 'sold';

async function work(job) {
  switch (job.name) {
    case Kind.Moored:
    case 'towed':
      await fetch('http://painter');
      break;
    case SOLD: {
      await pool.query('DELETE FROM boats');
      return;
    }
    default:
      console.warn(job.name);
  }
}

new Worker('yard', work);
`;

test('branches get their inboxes one by one, and lose them in any order', async () => {
  const { run, read } = await inboxProject({ 'tsconfig.json': '{}', 'src/yard.ts': yard });
  const change = async (...args) => {
    expect((await run('inbox', ...args, '--write')).reasons).toEqual([]);
    const [{ inbox, inboxJobs }] = (await run('scan')).subscribers;
    return inboxJobs ?? inbox;
  };
  expect(JSON.stringify(await run('inbox', 'work#sunk'))).toContain("branches for 'moored', 'towed', 'sold'");
  expect(await change('src/yard.ts:13')).toEqual(['moored', 'towed']);
  expect(await change('work')).toBe(true);
  expect(await change('work', '--undo')).toEqual(['moored', 'towed']);
  expect(await change('work#sold', '--transaction')).toBe(true);
  expect(await change('work#moored', '--undo')).toEqual(['sold']);
  expect(await change('yard#sold', '--undo')).toBe(false);
  expect(read('src/yard.ts')).toBe(yard);
});

test('a claim in one branch changes no first delivery, and leaves a duplicate nothing to do', async () => {
  const bodies = [
    'await step(1);',
    'return step(1);',
    'await step(1); return;',
    'await step(1); throw new Error();',
    'if (job.data) return; await step(1);',
    'if (job.data) return 7; await step(1);',
    'if (job.data) { await step(1); return; } else { return; }',
    'result = await step(1);',
  ];
  const choices = [
    "switch (job.name) { case 'a': $ break; case 'b': await step(2); }",
    "switch (job.name) { case 'b': await step(2); case 'a': { $ break; } default: await step(3); }",
    "const { name } = job; if (name === 'a') { $ } else if (name === 'b') { await step(2); }",
  ];
  const frames = [
    '$',
    '$ console.log(result);',
    'await step(0); $',
    '$ await step(4);',
    'try { $ } catch { return 9; }',
  ];
  const shapes = combine(frames, Object.values(combine(choices, bodies)));
  const files = Object.entries(shapes).map(([name, text]) => [
    `src/${name}.js`,
    `const { Worker } = require('bullmq');\nnew Worker('${name}', async (job) => { let result; ${text} });\n`,
  ]);
  const input = openProject((await inboxProject(Object.fromEntries(files))).cwd);
  let claimed = 0;
  for (const subscriber of input.analysis.result.subscribers) {
    const { file } = subscriber;
    const { result } = planInbox({ ...subscriber, onlyJob: 'a' }, contextFor(input, file, {}));
    if (result.kind !== 'edits') continue;
    claimed += 1;
    const { before, after } = toChanges(input.workspace, result.edits, result.newFiles).find(
      (each) => each.file === file,
    );
    for (const name of ['a', 'b', 'c'])
      for (const job of [{ name }, { name, data: true }, { name, fails: true }])
        expect(await deliver(after, job), after).toEqual(await deliver(before, job));
    expect((await deliver(after, { name: 'a', isCopy: true })).filter(Number.isInteger), after).toEqual([]);
  }
  expect(claimed).toBeGreaterThan(50);
});

/** Runs a worker's file with one job, and returns its steps, logs and outcome. */
async function deliver(text, job) {
  const seen = [];
  let processor;
  const modules = {
    Worker: function (_, given) {
      processor = given;
    },
    skipDuplicates: async (_, { isCopy }, run) => (isCopy ? undefined : run()),
  };
  const step = async (number) => {
    seen.push(number);
    if (job.fails) throw new Error('failed');
    return number;
  };
  new Function('require', 'step', 'console', text)(() => modules, step, { log: (logged) => seen.push({ logged }) });
  seen.push({ outcome: await processor(job).catch(String) });
  return seen;
}
