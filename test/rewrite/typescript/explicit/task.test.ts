// Pastes the patch of each task, and completes it. ../../../services/rewrite/by-hand.test.ts runs one on real servers.
import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { applyPatch, parsePatch } from 'diff';
import { describe, expect, it } from 'vitest';
import { editFile } from '../../../files.js';
import { withWayByHand } from '../../../../src/cli/rewrite/by-hand.js';
import { refusalReasons } from '../../../../src/rewrite/engine/reasons.js';
import { openProject } from '../../../codemods/harness.js';
import { nest, nestPackages, plannedProject, project, saveAnswers } from '../publish-kit.js';
import { queue, setUp } from './kit.js';
import { outboxify } from '../../../cli/in-process.js';
import { preparedProject } from '../../../cli/prepared.js';
import { BLOCKED, elsewhere, gaps, refused, refusedByScope, STEPS } from './task-shapes.js';

const FILE = 'src/loans.js';
const KNEX = "exports.db = require('knex')({ client: 'pg' });\n";
const toFile = (body, helpers = '') =>
  `const { db, Loan } = require('./db');\nconst { queue } = require('./queue');\n${helpers}\nexports.handle = async function handle(id, flag) {\n${body}\n};\n`;

async function openOnKnex(body, helpers) {
  const files = {
    'src/db.js': KNEX,
    'src/queue.js': queue,
    [FILE]: toFile("await db('loans').insert({ id });\nawait queue.add('lent', { id });"),
  };
  const { cwd, write } = await plannedProject(files, ['bullmq'], null);
  write(FILE, toFile(body, helpers));
  return cwd;
}

const run = async (cwd, ...args) => JSON.parse((await outboxify([...args, '--format', 'json'], { cwd })).stdout);
const findSubject = async (cwd) => (await run(cwd, 'scan')).findings[0].handler.name;

/** Returns what a handler writes, calls and publishes, in order, and how it ends. */
async function observe(source, flag, callFails) {
  const effects = [];
  const chain = (table) =>
    new Proxy(Promise.resolve([]), {
      get: (promise, key) =>
        key in promise
          ? promise[key].bind(promise)
          : (...given) => (effects.push([table, key, ...given]), chain(table)),
    });
  const db = Object.assign((table) => chain(table), { transaction: async (work) => await work(db) });
  const outboxEvent = () => {
    const stored = [];
    const send = async (publish) => {
      let result;
      for (const each of stored.length > 0 ? stored.splice(0) : [publish]) result = await each?.();
      return result;
    };
    return { store: async (_, publish) => stored.push(publish), send, discard: async () => stored.splice(0) };
  };
  const names = {
    exports: {},
    require: () => ({
      db,
      queue: { add: async (...message) => effects.push(message) },
      Queue: class {
        add = async (...message) => effects.push(message);
      },
      Mutex: class {
        acquire = async () => () => effects.push('release');
      },
      outboxEvent,
      transaction: (_, work) => db.transaction(work),
    }),
    fetch: async (url) => (effects.push(url), callFails ? Promise.reject(new Error('down')) : {}),
  };
  new Function(...Object.keys(names), source)(...Object.values(names));
  const end = await names.exports.handle(1, flag).catch(({ name }) => name);
  return { effects, end };
}

/** Returns the protection that a pasted task gets, or what the task says in place of a patch. */
async function followTask(cwd, subject) {
  const { stdout: task } = await outboxify(['explain', subject, '--format', 'markdown'], { cwd });
  const patch = /^```diff\n([^]*?)^```/m.exec(task)?.[1];
  if (task.includes('No patch of this handler can work')) return task.includes('outboxEvent(') ? task : BLOCKED;
  if (patch === undefined) return /There is no ready patch[^]*\n1\. /.test(task) ? STEPS : task;
  const before = readFileSync(path.join(cwd, FILE), 'utf8');
  for (const each of parsePatch(patch)) {
    const file = path.join(cwd, each.newFileName.slice(2));
    writeFileSync(file, applyPatch(readFileSync(file, 'utf8'), each));
  }
  const after = readFileSync(path.join(cwd, FILE), 'utf8');
  for (const flag of [0, 1, { notify: async () => undefined }])
    for (const callFails of [false, true])
      expect(await observe(after, flag, callFails)).toEqual(await observe(before, flag, callFails));
  const command = /outboxify (rewrite .*--write.*)/.exec(task)[1].replaceAll("'", '').split(' ');
  expect(await run(cwd, ...command)).toMatchObject({ outcome: 'written', reasons: [] });
  expect((await run(cwd, 'check')).problems.filter(({ rule }) => rule !== 'new-dual-write')).toEqual([]);
  const stored = (await run(cwd, 'scan')).findings.filter(({ stage }) => stage === 'dual-publish');
  const stated = /gets the protection `(.+?)`/.exec(task)[1];
  expect(new Set(stored.map(({ rewrite }) => rewrite.protection))).toEqual(new Set([stated]));
  return stated;
}

async function expectRefusal(cwd, id, result, form = 'explicit', given = undefined) {
  const subject = given ?? (await findSubject(cwd));
  const { reasons, snippet } = await run(cwd, 'rewrite', subject, '--to', 'dual-publish', '--form', form);
  expect(
    reasons.map(({ code }) => code),
    JSON.stringify(reasons),
  ).toContain(id);
  expect(snippet === undefined).toBe(result === BLOCKED);
  const config = path.join(cwd, 'outboxify.json');
  const { services, ...others } = JSON.parse(readFileSync(config, 'utf8'));
  writeFileSync(config, JSON.stringify({ ...others, services: services.map((each) => ({ ...each, form })) }));
  expect(await followTask(cwd, subject)).toBe(result);
}

describe('the task of a refused handler', () => {
  it.each(Object.entries(refused))('%s', async (id, [result, body, helpers]) => {
    await expectRefusal(await openOnKnex(body, helpers), id, result);
  });

  it.each(Object.entries(refusedByScope))('%s', async (id, [result, body, helpers]) => {
    const cwd = await openOnKnex(body, helpers);
    saveAnswers(cwd, { gap: 'close', entry: 'no' });
    await expectRefusal(cwd, id, result, 'captured');
  });

  it.each(elsewhere)('%s gives %s on %s', async (id, result, packages, files, body, form) => {
    const flags = packages.includes('drizzle-orm') ? ['--tool', 'sql', '--database', 'postgresql'] : [];
    await expectRefusal(
      await setUp({ ...files, 'src/queue.js': queue, [FILE]: toFile(body) }, packages, ...flags),
      id,
      result,
      form,
    );
  });

  it('bridge', async () => {
    const listeners = `import { EventBus, EventsHandler, ofType, Saga } from '@nestjs/cqrs';
import { Queue } from 'bullmq';
const queue = new Queue('loans');
class Lent { constructor(readonly id: number) {} }
@EventsHandler(Lent)
export class Mailer { async handle({ id }: Lent) { await queue.add('lent', { id }); } }
export class Reminders { @Saga() remind = (events) => events.pipe(ofType(Lent)); }`;
    const files = nest('private readonly bus: EventBus', { lend: 'this.bus.publish(new Lent(id));' }, listeners);
    const { cwd } = await plannedProject(files, [...nestPackages, '@nestjs/cqrs', 'bullmq'], null);
    saveAnswers(cwd, { gap: 'close' });
    await expectRefusal(cwd, 'bridge', STEPS, 'captured', 'Loans.lend');
  });

  it('query-builder-outside', async () => {
    const body = `const query = db('fees').where({ id });\nawait db('loans').insert({ id });\nawait query;\nawait queue.add('lent', { id });`;
    const { cwd, write } = await project({ 'src/db.js': KNEX, 'src/queue.js': queue, [FILE]: toFile(body) }, [
      'bullmq',
    ]);
    // Only a service whose pool is not joined has this refusal.
    write('src/db.js', KNEX);
    editFile(cwd, 'src/outbox/index.js', (text) => text.replace(/^.*startRecovery.*\n/gm, ''));
    saveAnswers(cwd, { gap: 'close' });
    await expectRefusal(cwd, 'query-builder-outside', BLOCKED, 'captured');
  });

  it('shared-library', async () => {
    const manifest = (name, ...more) =>
      JSON.stringify({
        name,
        main: FILE,
        dependencies: Object.fromEntries(['pg', 'bullmq', ...more].map((each) => [each, '*'])),
      });
    const publish = (table) =>
      `await pool.query('insert into ${table} values ($1)', [id]);\nawait queue.add('${table}', { id });`;
    const head = `const { Queue } = require('bullmq');\nconst queue = new Queue('loans');`;
    const application = (name) => ({
      [`apps/${name}/package.json`]: manifest(name, 'stock'),
      [`apps/${name}/${FILE}`]: `${head}
const pool = new (require('pg').Pool)();
exports.${name} = async function ${name}(id) {
${publish('loans').replace('\n', "\nawait require('stock').reserve(id, pool);\n")}
};`,
    });
    const files = {
      'package.json': JSON.stringify({ name: 'library', workspaces: ['apps/*', 'libs/*'] }),
      ...application('desk'),
      ...application('admin'),
      'libs/stock/package.json': manifest('stock'),
      [`libs/stock/${FILE}`]: `${head}\nexports.reserve = async function reserve(id, pool) {\n${publish('stock')}\n};`,
    };
    const setUpOf = (name) => [
      'migration',
      'outbox',
      '--form',
      'captured',
      '--service',
      name,
      '--tool',
      'sql',
      '--write',
    ];
    const cwd = await preparedProject(files, [
      ['init'],
      setUpOf('stock'),
      ['rewrite', 'reserve', '--to', 'dual-publish', '--answer', 'database:stock:applications=yes', '--write'],
      setUpOf('desk'),
    ]);
    saveAnswers(cwd, { gap: 'close' });
    await expectRefusal(cwd, 'shared-library', STEPS, 'captured', 'desk');
  });

  it('type-errors', async () => {
    const source = `import { db } from './db';
import { queue } from './queue';
export async function handle(loan: { due?: Date }) {
if (!loan.due) return;
await db('loans').insert({ due: loan.due });
await queue.add('lent', { due: loan.due.getTime() });
}`;
    const strict = { 'tsconfig.json': '{ "compilerOptions": { "strict": true } }' };
    const { cwd } = await plannedProject(
      { ...strict, 'src/db.js': KNEX, 'src/queue.js': queue, 'src/loans.ts': source },
      ['bullmq'],
      null,
    );
    await expectRefusal(cwd, 'type-errors', STEPS);
  });
});

it.each(Object.entries(gaps))('the task for %s', async (_, [result, body, helpers]) => {
  const cwd = await openOnKnex(body, helpers);
  const { findings } = await run(cwd, 'scan');
  expect(findings.map(({ rewrite }) => rewrite.protection).join()).toMatch(/gap|conditional/);
  expect(await followTask(cwd, 'handle')).toBe(result);
});

it("prints a gap's patch beside its question, with a command that completes it", async () => {
  const cwd = await openOnKnex(...gaps['an outside call'].slice(1));
  const { questions, snippet } = await run(cwd, 'rewrite', 'handle', '--to', 'dual-publish');
  expect(questions.map(({ id }) => id).join()).toMatch(/^gap:/);
  const lines = readFileSync(path.join(cwd, FILE), 'utf8').split('\n');
  for (const [, from, to = from - 1, block] of [
    ...snippet.matchAll(/lines? (\d+)(?: to (\d+))?:\n([^]*?)\n(?=\/\/)/g),
  ].reverse())
    lines.splice(from - 1, to - from + 1, block);
  writeFileSync(path.join(cwd, FILE), lines.join('\n'));
  const command = /Then run: .*outboxify (.*)/.exec(snippet)[1].split(' ');
  expect(await run(cwd, ...command)).toMatchObject({ outcome: 'written' });
  expect((await run(cwd, 'scan')).findings).toMatchObject([{ rewrite: { protection: 'all-writes' } }]);
});

// A task is planned from the findings, so this covers the refusals that have no handler above.
it('adds the way by hand to each refusal, unless the service has to change or nothing is left to do', async () => {
  const input = openProject(await openOnKnex(...gaps['an outside call'].slice(1)));
  const findings = input.analysis.result.findings;
  const findSnippet = (code) =>
    withWayByHand(input, findings, 'handle', { changes: [], reasons: [{ code, message: '' }], followUps: [] }).snippet;
  const codes = Object.keys(refusalReasons).filter((code) => code !== 'unanswered');
  const snippets = codes.map(findSnippet);
  expect(new Set(snippets)).toEqual(new Set([undefined, findSnippet('external-await')]));
  expect(codes.filter((_, at) => snippets[at] === undefined)).toEqual([
    'no-outbox',
    'nothing-to-rewrite',
    'already-there',
    'in-process',
    'gate-not-met',
  ]);
});
