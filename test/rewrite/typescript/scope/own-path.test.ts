// A message is judged on its own path: what no run that publishes can meet is no obstacle, and anything else still is.
import { beforeAll, describe, expect, it } from 'vitest';
import { outboxify } from '../../../cli/in-process.js';
import { temporaryProject } from '../../../project.js';
import { nest, nestPackages, plannedProject, save } from '../publish-kit.js';

const add = "await queue.add('lent', { id });";
const post = "await fetch('/mail', { method: 'POST' });";
const head = `import { Queue } from 'bullmq';
import DataLoader from 'dataloader';
import * as E from 'fp-ts/Either';
import { err, ok } from 'neverthrow';
import { db } from './db';
const queue = new Queue('loans');
enum Kind { Quiet, Loud }
const Tone = { quiet: 'quiet', loud: 'loud' };
const Setting = { tone: 'quiet', choose(tone) { this.tone = tone; } };
class Report { isGood = false; constructor(fields) { Object.assign(this, fields); } }
class Outcome {
  constructor(readonly isGood: boolean) {}
  get isBad() { return !this.isGood; }
  static bad() { return new Outcome(false); }
}
class LoanError extends Error {}
class BusyError extends Error { isRetryable = true; }
const failure = (error) => ({ isSuccess: false, error });
function isFailure(result) { return !result.isSuccess; }
const tag = (notice) => { notice.tag = 1; };
async function remember(id) { try { await db('owners').insert({ id }); } catch (error) { console.error(error); } }
const findLoans = (ids) => db('loans').whereIn('id', ids);
`;

const toFile = (name: string, helper: string, body: string) => [
  `src/${name}.ts`,
  `${head}${helper}\nexport async function ${name}(id, flag) {\n${body}\n}\n`,
];

/** A helper that may call outside, how the handler calls it, and the protection. */
const argumentCases = {
  lacksKey: [
    `console.log(JSON.stringify(n), n.kind.trim()); if ('tag' in n) ${post} keep(n);`,
    '{ kind: id }',
    'all-writes',
  ],
  hasKey: [`if ('tag' in n) ${post}`, '{ tag: id }', 'conditional'],
  spreadKeys: [`if ('tag' in n) ${post}`, '{ ...flag }', 'conditional'],
  keyAdded: [`tag(n); if ('tag' in n) ${post}`, '{ id }', 'conditional'],
  keyAssigned: [`if (n.id) n.tag = 1; if (n.tag) ${post}`, '{ id }', 'conditional'],
  keyAddedInLoop: [`for (const each of n.list) { if (n.tag) ${post} tag(n); }`, '{ list: flag }', 'conditional'],
  keyAddedByClosure: [`later(); if (n.tag) ${post} function later() { n.tag = 1; }`, '{ id }', 'conditional'],
  otherMember: [`if (n === Kind.Loud) ${post}`, 'Kind.Quiet', 'all-writes'],
  sameMember: [`if (n === Kind.Loud) ${post}`, 'Kind.Loud', 'conditional'],
  otherCase: [`switch (n.tone) { case Tone.quiet: break; default: ${post} }`, '{ tone: Tone.quiet }', 'all-writes'],
  defaultCase: [`switch (n.tone) { case Tone.quiet: break; default: ${post} }`, '{ tone: Tone.loud }', 'conditional'],
  changedSetting: [`if (n === 'loud') ${post}`, 'Setting.tone', 'conditional'],
};

/** What a helper returns without writing, and how the handler tests that before it publishes. */
const resultCases = {
  nothing: ['', 'if (!result) return;', 'last-write'],
  instance: ['Outcome.bad()', 'if (result.isBad) throw new Error();', 'last-write'],
  record: ["failure('late')", 'if (isFailure(result)) return;', 'last-write'],
  either: ["E.left('late')", 'if (E.isLeft(result)) return;', 'last-write'],
  method: ["err('late')", 'if (result.isErr()) return;', 'last-write'],
  assigned: ['new Report({ isGood: true })', 'if (!result.isGood) return;', 'conditional'],
  promised: ['new Promise((resolve) => resolve(null))', 'if (result) return;', 'conditional'],
  untested: ['null', '', 'conditional'],
  accepted: ["ok('known')", 'if (result.isErr()) return;', 'conditional'],
  partlyTested: ['null', 'if (!result && flag) return;', 'conditional'],
  changedResult: ["failure('late')", 'result.isSuccess = flag; if (!result.isSuccess) return;', 'conditional'],
};

const wrap = (error: string) => `await db('loans').insert({ id }).catch((cause) => { throw new ${error}(cause); });`;
const consume = (name: string) => `import { Worker } from 'bullmq';\nnew Worker('jobs', (job) => ${name}(job.data));`;
const loaders = 'export const makeContext = () => ({ loans: new DataLoader(findLoans) });';
const shared = 'const loans = new DataLoader(findLoans);';

/** The rest of the file, the handler's body, and the protection. */
const otherCases = {
  deadEnd: [
    `async function book(id) { if (id < 1) { await remember(id); ${post} return null; } ${save} return {}; }`,
    `if (await book(id)) ${add}`,
    'all-writes',
  ],
  wrapped: ['', `${wrap('LoanError')}\n${add}`, 'all-writes'],
  wrappedAndShown: [
    'export async function show(req, res) { try { await wrappedAndShown(req.id); } catch (error) { res.status(error.status ?? 500).end(); } }',
    `${wrap('BusyError')}\n${add}`,
    'all-writes',
  ],
  wrappedAndTested: [
    'export async function run(id) { try { await wrappedAndTested(id); } catch (error) { if (error instanceof BusyError) throw error; } return 201; }',
    `${wrap('BusyError')}\n${add}`,
    'gap',
  ],
  lastRound: [
    `async function screen(id) { if (id < 1) { await db('fines').insert({ id }); ${post} return; } ${save} }`,
    `for (const each of flag) await screen(each);\n${add}`,
    'conditional',
  ],
  wrappedAndRetried: [
    'export async function run(id) { for (;;) try { return await wrappedAndRetried(id); } catch (error) { if (!error.isRetryable) throw error; } }',
    `${wrap('BusyError')}\n${add}`,
    'gap',
  ],
  wrappedAndUndone: [
    `export async function run(id) { try { await wrappedAndUndone(id); } catch (error) { if (error instanceof BusyError) ${post} } }`,
    `${wrap('BusyError')}\n${add}`,
    'gap',
  ],
  wrappedInJob: [consume('wrappedInJob'), `${wrap('LoanError')}\n${add}`, 'all-writes'],
  markedInJob: [consume('markedInJob'), `${wrap('BusyError')}\n${add}`, 'gap'],
  computedFlag: [
    '',
    `${save}\nlet text;\ntry { text = JSON.stringify(flag); } catch {}\nif (text) await db('notes').insert({ text });\n${add}`,
    'last-write',
  ],
  ownLoader: [
    loaders,
    `const own = new DataLoader(findLoans);\n${save}\nown.clear(id);\nawait own.load(id);\n${add}`,
    'all-writes',
  ],
  givenLoad: [loaders, `${save}\nawait flag.loans.load(id);\n${add}`, 'conditional'],
  givenClear: [loaders, `${save}\nflag.loaders.loans.clear(id);\n${add}`, 'all-writes'],
  sharedLoad: [shared, `${save}\nawait loans.load(id);\n${add}`, 'conditional'],
  sharedClear: [shared, `${save}\nloans.clear(id);\n${add}`, 'all-writes'],
  sharedReload: [
    `${shared}\nconst find = (id) => loans.load(id);`,
    `${save}\nloans.clear(id);\nawait queue.add('lent', await find(id));`,
    'gap',
  ],
};

const cases: Record<string, readonly string[]> = { ...otherCases };
for (const [name, [helper, argument, protection]] of Object.entries(argumentCases))
  cases[name] = [
    `const keep = (n) => n;\nclass Notices { send = async (n) => { ${helper} }; }\nconst notices = new Notices();`,
    `${save}\nawait notices.send(${argument});\n${add}`,
    protection,
  ];
for (const [name, [result, test, protection]] of Object.entries(resultCases))
  cases[name] = [
    `async function book(id) { if (id < 1) return ${result}; ${save} return make(id); }\ndeclare function make(id): any;`,
    `await remember(id);\nconst result = await book(id);\n${test}\n${add}`,
    protection,
  ];

const byHandler = (findings) =>
  Object.fromEntries(
    findings
      .filter(({ publish }) => publish.bus === 'bullmq')
      .map(({ handler, rewrite }) => [handler.name.replace(/.*\./, ''), rewrite]),
  );

const db = "import knex from 'knex';\nexport const db = knex({ client: 'pg' });\n";
const packages = ['bullmq', 'dataloader', 'fp-ts', 'neverthrow', 'typescript'];

describe('a scope', () => {
  let project: Awaited<ReturnType<typeof plannedProject>>;
  let previews;

  beforeAll(async () => {
    const files = Object.entries(cases).map(([name, [helper, body]]) => toFile(name, helper, body));
    project = await plannedProject({ 'src/db.ts': db, ...Object.fromEntries(files) }, packages);
    previews = byHandler((await project.run('scan')).findings);
  });

  it.each(Object.entries(cases))(
    'has its protection, and a cause for less, in the case %s',
    (name, [, , protection]) => {
      const { causes = [], ...preview } = previews[name];

      expect(preview).toMatchObject({ form: 'captured', protection });
      expect(causes.length > 0).toBe(!/write/.test(protection));
      for (const { message, file, line } of causes) expect(message).toContain(`(${file}:${line})`);
    },
  );

  it('names the call and its line before and after the rewrite, wherever it says conditional', async () => {
    const { cwd, read, rewrite, run } = project;
    const findPlace = () =>
      `src/hasKey.ts:${
        read('src/hasKey.ts')
          .split('\n')
          .findIndex((line) => /fetch|commitSoFar\(/.test(line)) + 1
      }`;
    const print = async (...args: string[]) => (await outboxify(args, { cwd })).stdout;
    const places = (causes) => causes.map(({ file, line }) => `${file}:${line}`);

    expect(previews.untested.causes[0].message).toMatch(/^If a run skips 'db\('loans'\)[^]*'db\('owners'\)/);
    const [before] = places(previews.hasKey.causes);
    expect(await print('explain', 'hasKey')).toMatch(new RegExp(`conditional: .*\\n.*${before}`));
    expect(await print('rewrite', '--all')).toMatch(new RegExp(`hasKey.* \\(conditional\\): .*${before}`));
    await rewrite('hasKey');
    expect(places((await run('explain', 'hasKey')).findings[0].rewrite.causes)).toContain(findPlace());
    expect(await print('scan', 'src/hasKey.ts')).toContain(`(${findPlace()})`);
  });
});

it('follows a saga only if it turns an event into its commands at once', async () => {
  const operators = {
    mapped: 'filter(({ id }) => id > 0), map(({ id }) => new Pack(id))',
    listed: 'mergeMap(({ id }) => of(new Pack(id)))',
    delayed: 'delay(100), map(({ id }) => new Pack(id))',
    awaited: 'mergeMap(async ({ id }) => new Pack(id))',
    telling: "tap(() => fetch('/seen', { method: 'POST' })), map(({ id }) => new Pack(id))",
  };
  const names = Object.keys(operators);
  const sagas = `import { CommandHandler, EventBus, ofType, Saga } from '@nestjs/cqrs';
import { Queue } from 'bullmq';
import { delay, filter, map, mergeMap, of, tap } from 'rxjs';
const queue = new Queue('loans');
class Pack { constructor(readonly id: number) {} }
@CommandHandler(Pack)
export class Packer { async execute({ id }: Pack) { ${add} } }
${names.map((name) => `class Was${name} { constructor(readonly id: number) {} }`).join('\n')}
export class Sagas {
${names.map((name) => `  @Saga() ${name} = (events) => events.pipe(ofType(Was${name}), ${operators[name]});`).join('\n')}
}`;
  const handlers = Object.fromEntries(names.map((name) => [name, `this.bus.publish(new Was${name}(id));`]));
  const service = nest('private readonly bus: EventBus', handlers, sagas);
  const { run } = await plannedProject(service, [...nestPackages, '@nestjs/cqrs', 'bullmq', 'rxjs']);
  const previews = byHandler((await run('scan')).findings);

  expect(names.filter((name) => previews[name]?.protection === 'all-writes')).toEqual(['mapped', 'listed']);
});

it('runs the hooks of the written model alone, also for a row and for a model of the registry', async () => {
  const model = (name: string, hooks: string, methods = '') => `const { Model } = require('sequelize');
const { queue } = require('../queue');
module.exports = (sequelize) => {
  class ${name} extends Model { ${methods} }
  ${name}.init({}, { sequelize, hooks: { ${hooks} } });
  return ${name};
};`;
  const handler = (name: string, write: string) => `exports.${name} = async (id) => { ${write} ${add} };`;
  const files = {
    'src/queue.js': "exports.queue = new (require('bullmq').Queue)('loans');",
    'src/models/index.js': `const { Sequelize } = require('sequelize');
const sequelize = new Sequelize('postgres://127.0.0.1/loans');
const db = { sequelize };
for (const file of ['loan', 'fine', 'note']) { const made = require('./' + file)(sequelize); db[made.name] = made; }
module.exports = db;`,
    'src/models/loan.js': model('Loan', '', `async close(id) { await this.update({ id }); ${add} }`),
    'src/models/fine.js': model('Fine', `async afterSave() { /* Loan */ if (Math.random()) ${post} }`),
    'src/models/note.js': model('Note', `async afterDestroy() { /* Loan */ ${post} }`),
    'src/loans.js': [
      "const { Loan, Fine, Note } = require('./models');\nconst { queue } = require('./queue');",
      handler('lend', 'await Loan.create({ id });'),
      handler('open', 'await Loan.create({ id }, { include: [Note] });'),
      handler('renew', 'const loan = await Loan.findByPk(id); await loan.update({ id });'),
      handler('charge', 'const fine = await Fine.findByPk(id); await fine.update({ id });'),
    ].join('\n'),
  };
  const manifest = JSON.stringify({ dependencies: { sequelize: '6', pg: '8', bullmq: '5' } });
  const { run } = await plannedProject({ 'package.json': manifest, ...files }, []);
  const previews = byHandler((await run('scan')).findings);

  expect(Object.fromEntries(Object.entries(previews).map(([name, each]) => [name, each.protection]))).toEqual({
    lend: 'all-writes',
    open: 'last-write',
    renew: 'all-writes',
    close: 'all-writes',
    charge: 'conditional',
  });
});

it.each([
  ['{ model: Note }', 'all-writes'],
  ['{ model: Note, separate: true }', 'conditional'],
  ['{ model: Note, limit: 3 }', 'conditional'],
])('with the include %s, the hook of that model leaves %s', async (include, protection) => {
  const source = `const { Sequelize, Model } = require('sequelize');
const queue = new (require('bullmq').Queue)('loans');
const sequelize = new Sequelize('postgres://127.0.0.1/loans');
class Loan extends Model {}
class Note extends Model {}
Loan.init({}, { sequelize });
Note.init({}, { sequelize, hooks: { async afterFind() { if (Math.random()) ${post} } } });
Loan.hasMany(Note);
exports.lend = async (id) => { await Loan.create({ id }); await Loan.findByPk(id, { include: [${include}] }); ${add} };`;
  const manifest = JSON.stringify({ dependencies: { sequelize: '6', pg: '8', bullmq: '5' } });
  const { run } = await plannedProject({ 'package.json': manifest, 'src/loans.js': source }, []);

  expect(byHandler((await run('scan')).findings).lend.protection).toBe(protection);
});

it('asks before it stores a publish that precedes its write, and shares its call with a later one', async () => {
  const helper = `const mail = (id) => { fetch('/mail').catch(() => { void queue.add('lent', { id }); }); };`;
  const body = `if (flag) {
  if (id === 0) { await db('loans').delete(); return; }
  mail(id);
  await db('loans').insert({ id });
} else { await db('loans').update({ id }); mail(id); }
await queue.add('gone', { id });`;
  const { run } = await plannedProject(
    { 'src/db.ts': db, ...Object.fromEntries([toFile('remind', helper, body)]) },
    packages,
  );
  const [preview] = (await run('scan')).findings.map(({ rewrite }) => rewrite);

  expect(preview.questions.map(({ id }) => id)).toContain('order:src/remind.ts:remind');
});

it('leaves out the listeners of another application, unless this one loads them', async () => {
  const application = (name: string, rest: string) => ({
    [`apps/${name}/package.json`]: JSON.stringify({
      name,
      dependencies: Object.fromEntries(
        [...nestPackages, '@nestjs/cqrs', 'knex', 'pg', 'bullmq'].map((each) => [each, '*']),
      ),
    }),
    [`apps/${name}/src/main.ts`]: `import { NestFactory } from '@nestjs/core';
import { EventBus, EventsHandler } from '@nestjs/cqrs';
import { Queue } from 'bullmq';
import knex from 'knex';
const db = knex({ client: 'pg' });
const queue = new Queue('loans');
${rest}
NestFactory.create(class {});`,
  });
  const lending = `class Lent { constructor(readonly id: number) {} }
@EventsHandler(Lent) export class Forwarder { async handle({ id }: Lent) { ${add} } }
export class Loans { constructor(private bus: EventBus) {} async lend(id) { ${save} this.bus.publish(new Lent(id)); } }`;
  const watching = `export class Watcher { constructor(bus: EventBus) { bus.subscribe(async () => { ${post} }); } }`;
  const protectionWith = async (imports: string) => {
    const cwd = temporaryProject({ ...application('desk', imports + lending), ...application('watch', watching) });
    const { stdout } = await outboxify(['scan', '--format', 'json'], { cwd });
    return byHandler(JSON.parse(stdout).findings).lend.protection;
  };

  expect(await protectionWith('')).toBe('all-writes');
  expect(await protectionWith("import { Watcher } from '../../watch/src/main';\n")).toBe('conditional');
});
