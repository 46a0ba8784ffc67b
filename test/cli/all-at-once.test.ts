import { readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { afterEach, expect, test } from 'vitest';
import { analyse } from '../../src/analysis/analyse.js';
import { openContext } from '../../src/cli/context.js';
import { findMissingRoutes } from '../../src/plan/missing-routes.js';
import { takeBatch } from '../../src/rewrite/batch/batch.js';
import { verifyBatch } from '../../src/rewrite/batch/verify-batch.js';
import { prepareRewrite } from '../../src/rewrite/execute.js';
import { readTree } from '../codemods/harness.js';
import { project, script } from '../rewrite/typescript/publish-kit.js';
import { createRandom } from '../runtime/delivery/scenario.js';
import { copyOfProject } from '../project.js';
import { FLUSH, open, SEND } from '../symfony/rules.js';
import { outboxify } from './in-process.js';
import { pretendSlowTerminal, restoreTerminal } from './slow-terminal.js';
import { repetitions } from '../repetitions.js';

afterEach(restoreTerminal);

const run = async (cwd, line) =>
  JSON.parse((await outboxify([...line.split(' '), '--format', 'json'], { cwd })).stdout);
const ALL = 'rewrite --all --write --answer gap=as-is';
const SAVE = "await db('loans').insert({ id });";
const SENDS = [
  "await this.mails.add('lent', { id });",
  "await this.bills.add('due', { id });",
  'await tell(id);',
  'await index(id);',
  "await tell(id);\n    await this.bills.add('due', { id });",
];

/** `classes` has the body of each method, by class. */
function createService(classes, lineEnd = '\n') {
  const toClass = ([name, methods]) => [
    `src/${name}.ts`,
    `import { Queue } from 'bullmq';
import { db } from './db';
import { index, tell } from './events';

export class ${name} {
  constructor(private mails = new Queue('mails'), private bills = new Queue('bills')) {}
${Object.entries(methods)
  .map(([method, body]) => `\n  async ${method}(id: number) {\n    ${body}\n  }\n`)
  .join('')}}
`.replaceAll('\n', lineEnd),
  ];
  const files = {
    'tsconfig.json':
      '{ "compilerOptions": { "target": "es2022", "module": "node16", "skipLibCheck": true, "types": ["node"] } }',
    'src/db.ts': "import knex from 'knex';\nexport const db = knex({ client: 'pg' });\n",
    'src/events.ts': `import { Queue } from 'bullmq';

const news = new Queue('news');

export async function tell(id: number) {
  await news.add('told', { id });
}

export async function index(id: number) {
  await news.add('indexed', { id });
}
`,
    ...Object.fromEntries(Object.entries(classes).map(toClass)),
  };
  return project(files, ['bullmq', 'typescript']);
}

const readCode = (cwd) => Object.fromEntries([...readTree(cwd)].filter(([file]) => file !== 'outboxify.json'));

/** The order of imports and of `recoverWith` follows that of the rewrites, and means nothing. */
function readInAnyOrder(cwd) {
  const unordered = /^import [^;]*;|^ *recoverWith\(.*/gm;
  const normalize = (text) => [
    (text.match(unordered) ?? []).join().match(/\w+/g)?.sort(),
    text.replace(unordered, '').split(/(?:\r?\n)+/),
  ];
  const sources = Object.entries(readCode(cwd)).filter(([file]) => /\.(?:ts|php)$/.test(file));
  return Object.fromEntries(sources.map(([file, text]) => [file, normalize(text)]));
}

async function expectSameAsOneByOne(cwd, count, random) {
  const original = readCode(cwd);
  const single = copyOfProject(cwd);
  const { results: preview } = await run(cwd, ALL.replace(' --write', ''));
  expect(readCode(cwd)).toEqual(original);
  const { results } = await run(cwd, ALL);
  expect(results.map(({ status }) => status)).toEqual(Array(count).fill('made'));
  expect(preview.map(({ protection }) => protection)).toEqual(results.map(({ protection }) => protection));
  for (const { name } of results) await run(single, `rewrite ${name} --to dual-publish --write --answer gap=as-is`);
  expect(readInAnyOrder(cwd)).toEqual(readInAnyOrder(single));

  for (const { name } of results.toSorted(() => random() - 0.5).slice(0, 2))
    expect(await run(cwd, `rewrite ${name} --undo --write`)).toMatchObject({ outcome: 'written' });
  for (const folder of [cwd, single]) {
    expect(await run(folder, 'rewrite --all --undo --write')).toMatchObject({ outcome: 'written' });
    expect(readCode(folder)).toEqual(original);
  }
}

test.each([1, ...repetitions(2, 3)])(
  '--all --write does what one command for each handler does, and can be undone (seed %i)',
  async (seed) => {
    const random = createRandom(seed);
    const drawMethods = () =>
      Object.fromEntries(
        ['open', 'renew', 'close'].map((name) => [name, `${SAVE}\n    ${SENDS[Math.floor(random() * SENDS.length)]}`]),
      );
    const { cwd } = await createService({ Loans: drawMethods(), Fees: drawMethods() }, seed % 2 === 0 ? '\r\n' : '\n');
    await expectSameAsOneByOne(cwd, 6, random);
  },
);

test('so it does for the handlers of one Symfony class', async () => {
  const toMethod = (name) =>
    `\n    public function on${name}()\n    {\n        ${FLUSH}\n        ${SEND.replace('OrderPaid', name)}\n    }\n`;
  const { folder } = open(
    { body: `${FLUSH}\n        ${SEND}`, members: ['OrderPlaced', 'OrderPaid'].map(toMethod).join('') },
    'dual-publish',
  );
  await expectSameAsOneByOne(folder, 4, createRandom(1));
});

const [MAIL, BILL, NEWS] = SENDS.map((send) => `${SAVE}\n    ${send}`);

test('handlers that share a file, a constructor and a publisher take one scan and one type check', async () => {
  const { cwd } = await createService({ Loans: { open: MAIL, renew: BILL, close: NEWS }, Fees: { open: NEWS } });
  pretendSlowTerminal();
  const { stdout, stderr } = await outboxify(ALL.split(' '), { cwd });
  expect(stdout.match(/ made /g)).toHaveLength(4);
  expect(stderr.match(/: (?:Reading files 1 of|Checking types)/g)).toEqual([
    ': Reading files 1 of',
    ': Checking types',
  ]);
});

test('handlers that may all call each other take one scan too', async () => {
  const next = (name) => `if (id > 0) {\n      await this.${name}(id - 1);\n      return;\n    }\n    `;
  const { cwd } = await createService({
    Loans: { open: next('renew') + MAIL, renew: next('close') + BILL, close: next('open') + MAIL },
  });
  pretendSlowTerminal();
  const { stdout, stderr } = await outboxify(ALL.split(' '), { cwd });
  expect(stdout.match(/ made /g)).toHaveLength(3);
  expect(stderr.match(/: Reading files 1 of/g)).toHaveLength(1);
});

test('a caller is planned after its helper, and says what that has cost it', async () => {
  const { cwd } = await createService({ Loans: { open: `await this.insert(id);\n    ${SENDS[1]}`, insert: MAIL } });
  const { results } = await run(cwd, `${ALL} --answer gap:src/Loans.ts:Loans.insert=close`);
  expect(results.find(({ name }) => name === 'Loans.open')).toMatchObject({
    status: 'made',
    protection: 'gap',
    alone: { protection: 'all-writes' },
  });
});

test("scan states the protection to which a helper's message lowers a patch", async () => {
  const insert = `${SAVE}\n    void this.notify(id);`;
  const notify = `${SENDS[2]}\n    ${SENDS[0]}`;
  const open = `await this.insert(id);\n    if (id > 1) await db('cards').insert({ id });\n    else ${SENDS[1]}`;
  const { cwd, rewrite } = await createService({ Loans: { open, insert, notify } });
  const { findings } = await run(cwd, 'scan');
  const { protection } = findings.find(({ handler }) => handler.name === 'Loans.open').rewrite;
  expect((await rewrite('Loans.open')).notes.join()).toContain(`Protection: ${protection}.`);
});

test('a type error costs only the handler that causes it', async () => {
  const { cwd, rewrite } = await createService({
    Fees: { open: MAIL },
    Loans: { open: MAIL, renew: BILL },
    Cards: { open: NEWS },
  });
  const { files } = await rewrite('Fees.open');
  const route = path.join(cwd, files.find((each) => each.path.includes('/routes/')).path);
  writeFileSync(route, readFileSync(route, 'utf8').replace(/(export const \w+)[^=]*=/, '$1: number ='));
  symlinkSync(path.resolve('node_modules'), path.join(cwd, 'node_modules'));
  const { results } = await run(cwd, `${ALL} --no-cache`);
  expect(Object.fromEntries(results.map(({ name, status, reasons }) => [name, reasons?.[0].code ?? status]))).toEqual({
    'Loans.open': 'type-errors',
    'Loans.renew': 'made',
    'Cards.open': 'made',
  });
});

test('the rewrite of a batch that changes another handler is found, wherever it stands', async () => {
  const { cwd, read } = await createService({ Loans: { open: MAIL, renew: BILL, close: NEWS }, Fees: { open: MAIL } });
  const { workspace, config } = await openContext({ cwd });
  const input = { workspace, config, analysis: analyse(workspace, config), defersVerification: true };
  const rewrites = [];
  for (const finding of input.analysis.result.findings.filter(({ handler }) => handler.name.startsWith('Loans')))
    rewrites.push((await prepareRewrite(input, [finding], 'dual-publish')).unverified);
  const batch = await takeBatch(input, rewrites);
  expect([batch.length, verifyBatch(input, batch).suspects]).toEqual([3, undefined]);
  const damage = {
    file: 'src/Fees.ts',
    before: read('src/Fees.ts'),
    after: read('src/Fees.ts').replace('open', 'shut'),
  };
  for (const [at, member] of batch.entries()) {
    const damaged = batch.with(at, { ...member, changes: [...member.changes, damage] });
    expect(verifyBatch(input, damaged).suspects.map((each) => damaged.indexOf(each))).toEqual([at]);
  }
});

test("a stored call in a shared helper does not turn the helper's other callers into handlers", async () => {
  const { cwd, rewrite, read, stages } = await createService({
    Loans: {
      open: "const [key] = await db('loans').insert({ id });\n    await this.announce(key);",
      close: "await db('loans').where({ id }).delete();\n    await this.announce(0);",
      announce: 'if (id < 0) return;\n    await this.deliver(id);',
      deliver: `await fetch('http://localhost/hooks');\n    await db('calls').insert({ id });\n    ${SENDS[0]}`,
    },
  });
  expect(await stages()).toEqual(['Loans.open legacy', 'Loans.deliver legacy']);
  const { reasons, notes } = await rewrite('Loans.open', '--answer', 'entry:src/Loans.ts:deliver=yes');
  expect(reasons).toEqual([]);
  expect(read('src/Loans.ts'), notes.join()).toContain('storedCall(');
  expect(await run(cwd, 'rewrite Loans.open --undo')).toMatchObject({ outcome: 'dry-run' });
});

test.each(['renew open', 'open renew'])(
  'two clients in one constructor are both undone, in the order %s',
  async (order) => {
    const { cwd, rewrite } = await createService({ Loans: { open: MAIL, renew: BILL } });
    const original = readCode(cwd);
    for (const name of ['open', 'renew']) await rewrite(`Loans.${name}`);
    for (const name of order.split(' ')) await run(cwd, `rewrite Loans.${name} --undo --write`);
    expect(readCode(cwd)).toEqual(original);
  },
);

test('--all --undo changes nothing if one rewrite has been edited, and names it', async () => {
  const { cwd, read, write } = await createService({ Loans: { open: MAIL, renew: BILL } });
  await run(cwd, ALL);
  write('src/Loans.ts', read('src/Loans.ts').replace("'due'", "'overdue'"));
  const edited = readCode(cwd);
  expect(await run(cwd, 'rewrite --all --undo --write')).toMatchObject({
    code: 'changed-since',
    hint: expect.stringContaining("'Loans.renew'"),
  });
  expect(readCode(cwd)).toEqual(edited);
});

test('an undo tells apart the clients that one publisher lends to recovery, in any order', async () => {
  const head = `const { Queue } = require('bullmq');
const queues = { a: new Queue('a'), b: new Queue('b'), c: new Queue('c'), d: new Queue('d') };

const enqueue = async (name, body) => {
  await queues[name].add('job', body);
};
`;
  const handlers = {
    lend: "await enqueue('a', { id });",
    renew: "await enqueue('b', { id }); await enqueue('c', { id });",
    close: "await enqueue('d', { id });",
  };
  const { cwd } = await project(script(head, handlers), ['bullmq']);
  const original = readCode(cwd);
  for (const name of Object.keys(handlers)) await run(cwd, `rewrite ${name} --to dual-publish --write`);
  expect(readCode(cwd)['src/loans.js'].match(/^recoverWith.*\{$/gm)).toHaveLength(4);
  for (const order of ['lend renew close', 'renew close lend', 'close lend renew']) {
    const copy = copyOfProject(cwd);
    for (const name of order.split(' ')) await run(copy, `rewrite ${name} --undo --write`);
    expect(readCode(copy), order).toEqual(original);
  }
});

test("an event that a helper's scope stores needs its route only in the helper's service", async () => {
  const { cwd, write, read } = await createService({ Loans: { open: MAIL } });
  write(
    'src/job.ts',
    "import { db } from './db';\nimport { Loans } from './Loans';\n\nexport async function job() {\n  const [id] = await db('cards').insert({});\n  await new Loans().open(id);\n}\n",
  );
  await run(cwd, ALL);
  write('src/job.ts', read('src/job.ts').replace('dualPublish(mailsRoute', 'dualPublish([]'));
  expect(read('src/job.ts')).toContain('dualPublish([]');
  const { workspace, config } = await openContext({ cwd });
  const [library] = config.services;
  const worker = { ...library, name: 'worker', root: 'src/job.ts', outbox: 'worker/outbox' };
  const { stored } = analyse(workspace, config).result;
  expect(findMissingRoutes(workspace, worker, { stored, services: [library, worker] })).toEqual([]);
});

test('an undo takes the files that it deletes out of the ignore lists', async () => {
  const { cwd, write, read } = await createService({ Loans: { open: MAIL } });
  await run(cwd, ALL);
  const route = 'src/outbox/routes/mails.ts';
  write('.prettierrc', '{}');
  write('.prettierignore', `dist\r\n${route}\r\nbuild\r\n`);
  write('biome.json', JSON.stringify({ overrides: [{ includes: ['outboxify.json', route] }] }));
  await run(cwd, 'rewrite --all --undo --write');
  expect(read('.prettierignore')).toBe('dist\r\nbuild\r\n');
  expect(JSON.parse(read('biome.json'))).toEqual({ overrides: [{ includes: ['outboxify.json'] }] });
});

test('a subscriber that only logs a broadcast still does so behind its inbox, so its publisher stays safe', async () => {
  const head = `const { createClient } = require('redis');
const redis = createClient();
const listener = createClient();
exports.listen = async function listen() {
  await listener.subscribe('loans', (message) => {
    console.log(JSON.parse(message));
  });
};`;
  const { cwd, stages, read } = await project(
    script(head, { lend: "await redis.publish('loans', JSON.stringify({ id }));" }),
    ['redis'],
  );
  await run(cwd, 'migration inbox --write');
  const { questions } = (await run(cwd, 'inbox --all')).results[0];
  const answers = questions.map(({ id, choices }) => `--answer ${id}=${choices[0].value}`);
  const { results } = await run(cwd, `inbox --all --write ${answers.join(' ')}`);
  expect(results[0].reasons).toBeUndefined();
  expect(read('src/loans.js')).toContain('skipDuplicates(');
  expect(await stages()).toEqual([]);
});
