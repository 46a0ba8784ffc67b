import { describe, expect, it } from 'vitest';
import { outboxify } from '../../../cli/in-process.js';
import { plannedProject, saveAnswers, script } from '../publish-kit.js';

const queues = `import { Queue } from 'bullmq';
const queue = new Queue('loans');
const mail = new Queue('mail');`;
const add = "await queue.add('lent', { id });";

/** Returns the protection that a scan offers each handler's first message, or its first to `destination`. */
async function protectionsOf(files, packages, destination = '') {
  const { run } = await plannedProject(files, ['bullmq', 'typescript', ...packages]);
  const { findings } = await run('scan');
  return Object.fromEntries(
    findings
      .filter(({ publish }) => publish.transport === 'broker' && (publish.destination ?? '').includes(destination))
      .toReversed()
      .map(({ handler, rewrite }) => [handler.name.replace(/.*\./, ''), rewrite.protection]),
  );
}

function toFunctions(handlers, first = '') {
  return Object.entries(handlers)
    .map(
      ([name, [body]]) =>
        `export async function ${name}(id: number, given: any, ids: number[]) {\n${first}\n${body}\n${add}\n}`,
    )
    .join('\n');
}

function expected(handlers) {
  return Object.fromEntries(Object.entries(handlers).map(([name, [, protection]]) => [name, protection]));
}

describe('what is no outside call', () => {
  it('on TypeORM', async () => {
    const handlers = {
      paging: ["await paginate({}, loans.createQueryBuilder('loan'), { limit: 5 });", 'all-writes'],
      pagingOfRepository: ['await paginate({}, loans);', 'all-writes'],
      pagingWithCallback: ['await paginate({}, loans, () => given.tell());', 'conditional'],
      upload: ['await uploadRows(loans.createQueryBuilder());', 'conditional'],
      getter: ['await given.count;', 'all-writes'],
      getterThatCalls: ['await given.rate;', 'gap'],
      getterOfKeptPromise: ['await given.pending;', 'conditional'],
      lazyRelation: ['await given.reader;', 'all-writes'],
      typedList: ['for await (const each of ids) console.log(each);', 'all-writes'],
      rows: ['for await (const each of await loans.find()) console.log(each);', 'all-writes'],
      stream: ['for await (const each of given.body) console.log(each);', 'conditional'],
      keptConnect: ['await connecting;', 'conditional'],
      loggingListener: ["events.emit('seen', id);", 'all-writes'],
      callingListener: ["events.emit('told', id);", 'all-writes'],
      publishingListener: ["events.emit('lent', id);", 'all-writes'],
    };
    const source = `${queues}
import { EventEmitter } from 'events';
import amqp from 'amqplib';
import { paginate, uploadRows } from 'pages';
import { DataSource, Entity, ManyToOne } from 'typeorm';
@Entity()
export class Loan {
  @ManyToOne(() => Loan) reader!: Promise<Loan>;
  private started = fetch('/slow');
  get count() { return loans.count(); }
  get rate() { return fetch('/rates'); }
  get pending() { return this.started; }
}
export const source = new DataSource({ type: 'postgres', entities: [Loan] });
const loans = source.getRepository(Loan);
const connecting = amqp.connect('');
const events = new EventEmitter();
events.on('seen', (id) => console.log(id));
events.on('told', (id) => fetch('/' + id));
events.on('lent', async (id) => { await mail.add('lent', { id }); });
${toFunctions(handlers, 'await loans.update(id, {});')}`;
    const files = { 'package.json': manifest('typeorm', 'pages', 'amqplib'), 'src/loans.ts': source };
    expect(await protectionsOf(files, [])).toEqual(expected(handlers));
  });

  it('is a read that runs no hook which reaches outside', async () => {
    const handlers = {
      ofHook: ['await source.getRepository(Photo).find();', 'conditional'],
      withRelations: ["await source.getRepository(Loan).find({ relations: ['photos'] });", 'conditional'],
      ofOther: ['await source.getRepository(Loan).find();', 'all-writes'],
    };
    const source = `${queues}
import { AfterLoad, DataSource, Entity } from 'typeorm';
@Entity() export class Loan {}
@Entity() export class Photo { @AfterLoad() async sign() { await fetch('/sign'); } }
export const source = new DataSource({ type: 'postgres' });
${toFunctions(handlers, 'await source.getRepository(Loan).update(id, {});')}`;
    const files = { 'package.json': manifest('typeorm'), 'src/loans.ts': source };
    expect(await protectionsOf(files, [])).toEqual(expected(handlers));
  });

  it('is a send that ends before any write', async () => {
    const write = 'if (given.isDue) await source.getRepository(Loan).update(id, {});';
    const read = "given.job = await mail.add('asked', { id });";
    const handlers = {
      first: [`if (id > 0) {\n${read}\n${write}\n}`, 'all-writes'],
      behind: [`${write}\n${read}`, 'gap'],
    };
    const source = `${queues}
import { DataSource, Entity } from 'typeorm';
@Entity() export class Loan {}
export const source = new DataSource({ type: 'postgres' });
${toFunctions(handlers)}`;
    const files = { 'package.json': manifest('typeorm'), 'src/loans.ts': source };
    expect(await protectionsOf(files, [], 'loans')).toEqual(expected(handlers));
  });

  it("in Prisma's transaction of named queries", async () => {
    const create = 'db.loan.create({ data: { id } })';
    const handlers = {
      named: [`const a = ${create};\nconst b = ${create};\nawait db.$transaction([a, b]);`, 'all-writes'],
      mapped: [`const all = ids.map((id) => ${create});\nawait db.$transaction(all);`, 'all-writes'],
      pushed: [
        `const all = [];\nfor (const id of ids) all.push(${create});\nawait db.$transaction(all);`,
        'all-writes',
      ],
      // The runtime commits the write before a transaction of the code's own.
      ofReads: [`await ${create};\nconst count = db.loan.count();\nawait db.$transaction([count]);`, 'gap'],
    };
    const files = {
      'package.json': manifest('@prisma/client', 'prisma'),
      'prisma/schema.prisma':
        'datasource db {\n  provider = "postgresql"\n  url = env("DATABASE_URL")\n}\nmodel Loan {\n  id Int @id\n}\n',
      'src/loans.ts': `${queues}\nimport { PrismaClient } from '@prisma/client';\nexport const db = new PrismaClient();\n${toFunctions(handlers)}`,
    };
    expect(await protectionsOf(files, [])).toEqual(expected(handlers));
  });

  it.each([
    ["await context.transaction.raw('select 1');", '', 'last-write'],
    ["await context.mailer.send('lent');", '', 'conditional'],
    ['', 'export const isOpen = (trx: { executionPromise?: unknown }) => Boolean(trx.executionPromise);', 'all-writes'],
    ['', "export const later = (trx: any) => trx.executionPromise.then(() => fetch('/'));", 'conditional'],
  ])('on Objection, with the hook %s%s', async (hook, rest, protection) => {
    const write =
      hook === '' ? 'db.transaction((trx) => Loan.query(trx).insert({ id }))' : 'Loan.query().insert({ id })';
    const source = `${queues}
import knex from 'knex';
import { Model } from 'objection';
export const db = knex({ client: 'pg' });
export class Loan extends Model { async $afterInsert(context: any) { ${hook} } }
${rest}
${toFunctions({ lend: [`await ${write};\nawait given.$relatedQuery('books').where({ id });`] })}`;
    expect(await protectionsOf({ 'src/loans.ts': source }, ['objection'])).toEqual({ lend: protection });
  });
});

it.each([
  ['typeorm', 'Loan', 'gap'],
  ['typeorm', 'Book', 'all-writes'],
  ['mongoose', 'Loan', 'conditional'],
  ['mongoose', 'Book', 'all-writes'],
])(
  'on %s, a hook of %s that reaches outside gives a write of Loan the protection %s',
  async (orm, owner, protection) => {
    const sources = {
      typeorm: `import { DataSource, Entity, EventSubscriber } from 'typeorm';
@Entity() export class Loan {}
@Entity() export class Book {}
@EventSubscriber()
export class Watcher { listenTo() { return ${owner}; } async afterInsert() { await fetch('/'); } }
export const source = new DataSource({ type: 'postgres' });
${toFunctions({ lend: ['await source.getRepository(Loan).insert({ id });'] })}`,
      mongoose: `import mongoose from 'mongoose';
const LoanSchema = new mongoose.Schema({});
const BookSchema = new mongoose.Schema({});
${owner}Schema.post('save', async () => { await fetch('/'); });
LoanSchema.post('save', (loan, next) => { next(); });
const Loan = mongoose.model('Loan', LoanSchema);
export const Book = mongoose.model('Book', BookSchema);
mongoose.connect('mongodb://localhost/?replicaSet=library');
${toFunctions({ lend: ['await Loan.create({ id });'] })}`,
    };
    const files = { 'package.json': manifest(orm), 'src/loans.ts': `${queues}\n${sources[orm]}` };
    expect(await protectionsOf(files, [])).toEqual({ lend: protection });
  },
);

function manifest(...packages) {
  const dependencies = Object.fromEntries(['pg', 'bullmq', 'typescript', ...packages].map((name) => [name, '*']));
  return JSON.stringify({ name: 'library', dependencies });
}

const head = `const { Queue } = require('bullmq');
const { summarize } = require('loan-stats');
const redis = new (require('ioredis'))();
const queue = new Queue('loans');
const mail = new Queue('mail');
async function tellBoth(id) {
  await queue.add('lent', { id });
  await fetch('/hook');
  await mail.add('lent', { id });
}`;
const packages = ['bullmq', 'loan-stats', 'ioredis'];

it("takes 'only-reads' as another name for 'harmless'", async () => {
  const read = `await summarize(id);\n  ${add}`;
  const handlers = { one: read, two: read, known: `await redis.sadd('lent', id);\n  ${add}`, plain: add };
  const { cwd, run, rewrite, read: readFile } = await plannedProject(script(head, handlers), packages);
  const choicesOf = async (name) => {
    const { questions = [] } = await run('rewrite', name, '--to', 'dual-publish');
    return questions.flatMap(({ choices }) => choices.map(({ value }) => value));
  };
  expect(await choicesOf('known')).toEqual(['as-is', 'harmless', 'publish-first', 'close']);
  expect(await rewrite('one', '--answer', 'gap=only-reads')).toMatchObject({ outcome: 'written' });
  expect(JSON.parse(readFile('outboxify.json')).answers).toEqual({ 'gap:loan-stats:summarize': 'only-reads' });
  expect(await choicesOf('two')).toEqual([]);
  expect(await choicesOf('known')).toContain('harmless');
  const { findings } = await run('scan');
  expect(Object.fromEntries(findings.map(({ handler, rewrite }) => [handler.name, rewrite.protection]))).toEqual({
    one: 'all-writes',
    two: 'all-writes',
    known: 'gap',
    plain: 'all-writes',
  });
  const printed = async (name) => (await outboxify(['rewrite', name, '--to', 'dual-publish'], { cwd })).stderr;
  expect(await printed('two')).toContain('gap:loan-stats:summarize=only-reads');
  expect(await printed('plain')).not.toContain('only-reads');
});

it.each([
  ['in the handler', `${add}\n  await fetch('/hook');\n  await mail.add('lent', { id });`],
  ['in a helper', 'await tellBoth(id);'],
])('protects a job that follows its write at once, whatever a later message waits for %s', async (_, body) => {
  const { cwd, run, rewrite } = await plannedProject(script(head, { lend: body }), packages);
  saveAnswers(cwd, { 'entry:src/loans.js:tellBoth': 'no' });
  const protections = async () =>
    Object.fromEntries(
      (await run('scan')).findings.map(({ publish, rewrite }) => [publish.destination, rewrite.protection]),
    );
  expect(await protections()).toEqual({ loans: 'all-writes', mail: 'gap' });
  expect(await rewrite('lend', '--answer', 'gap=as-is')).toMatchObject({ outcome: 'written' });
  expect(await protections()).toEqual({ loans: 'all-writes', mail: 'gap' });
});

it('stores the message of a listener that only publishes together with the job before it', async () => {
  const events = `${head}\nconst events = new (require('events'))();\nevents.on('lent', (id) => mail.add('lent', { id }));`;
  const { run } = await plannedProject(script(events, { lend: `${add}\n  events.emit('lent', id);` }), packages);
  expect((await run('scan')).findings.map(({ rewrite }) => rewrite.protection)).not.toContain('gap');
  expect(await run('rewrite', 'lend', '--to', 'dual-publish')).toMatchObject({ outcome: 'dry-run' });
});

it('leaves the write and the call in the way outside a scope with a gap', async () => {
  const { rewrite, read } = await plannedProject(script(head, { lend: `await fetch('/hook');\n  ${add}` }), packages);
  await rewrite('lend', '--answer', 'gap=as-is');
  expect(read('src/loans.js')).toMatch(/insert\(\{ id \}\);\n {2}await fetch\('\/hook'\);\n {2}await dualPublish\(/);
});

it('takes no cache in memory for a gap', async () => {
  const provider = `import { Queue } from 'bullmq';
const db = require('knex')({ client: 'pg' });
class Jobs {
  private queues: Record<string, Queue> = {};
  private cache: Record<number, boolean> = {};
  submit(name: string, id: number): void {
    const queue = this.getQueue(name);
    queue.add('lent', { id });
  }
  getQueue(name: string): Queue {
    if (!this.queues[name]) this.queues[name] = new Queue(name);
    return this.queues[name];
  }
  async lend(id: number) {
    await db('loans').insert({ id });
    this.submit('loans', id);
  }
  async remember(id: number) {
    await db('loans').insert({ id });
    delete this.cache[id];
    this.submit('loans', id);
  }
}
export const jobs = new Jobs();`;
  expect(await protectionsOf({ 'src/jobs.ts': provider }, [])).toEqual({ lend: 'all-writes', remember: 'all-writes' });
});

it('takes a client that is made on first use for no gap', async () => {
  const helpers = `${head}
let late;
async function open() {
  if (late) return;
  late = new Queue('late', await summarize());
}
async function refresh() {
  late = new Queue('late', await summarize());
}`;
  const send = "await late.add('lent', { id });";
  const handlers = { once: `await open();\n  ${send}`, always: `await refresh();\n  ${send}` };
  const { findings } = await (await plannedProject(script(helpers, handlers), packages)).run('scan');
  expect(findings.map(({ rewrite }) => rewrite.protection)).toEqual(['conditional', 'conditional']);
});

it('states a condition for a connect that stays between the write and its publish', async () => {
  const getter = `const amqp = require('amqplib');
let opened;
async function getChannel() { opened ??= await (await amqp.connect('')).createChannel(); return opened; }`;
  const connect = 'const channel = await getChannel();';
  const send = "channel.sendToQueue('lent', Buffer.from(id));";
  const handlers = {
    moves: `${connect}\n${send}`,
    stays: `${connect}\n${send}\n${send}`,
    precedesWrite: `${connect}\nawait db('log').insert({ id });\n${send}\n${send}`,
    inline: `(await getChannel()).sendToQueue('lent', Buffer.from(id));`,
  };
  expect(await protectionsOf(script(getter, handlers), ['amqplib'])).toEqual({
    moves: 'all-writes',
    stays: 'conditional',
    precedesWrite: 'last-write',
    inline: 'conditional',
  });
});

it('holds a write although no commit fits before a `catch` that closes its channel', async () => {
  const publisher = `const amqp = require('amqplib');
let channel;
exports.open = async () => { channel = await (await amqp.connect('')).createChannel(); };
async function send(id) {
  await channel.assertQueue('lent');
  channel.sendToQueue('lent', Buffer.from(id));
}`;
  const handlers = {
    closes: 'await send(id).catch(() => channel.close());',
    tells: "await send(id).catch(() => fetch('/failed'));",
  };
  const { closes, tells } = await protectionsOf(script(publisher, handlers), ['amqplib']);
  expect(closes).toBe('all-writes');
  expect(tells).toBe('conditional');
});

it('names the hook that writes last, or that calls outside', async () => {
  const handlers = {
    writing: ['await Loan.create({});'],
    calling: ['await Loan.update({}, { where: { id } });'],
    reading: ['await Entry.create({});\nawait Loan.findAll();'],
  };
  const source = `${queues}
import { Sequelize } from 'sequelize';
export const db = new Sequelize('postgres://');
const Loan = db.define('Loan', {});
const Entry = db.define('Entry', {});
Loan.afterCreate(async () => { await Entry.create({}); });
Loan.afterBulkUpdate(async ({ tells }) => { if (tells) await fetch('/tell'); });
Loan.addHook('afterFind', async () => { await fetch('/sign'); });
${toFunctions(handlers)}`;
  const { run } = await plannedProject(
    { 'package.json': manifest('sequelize', 'sequelize-cli'), 'src/loans.ts': source },
    [],
  );
  const textOf = async (name) => JSON.stringify(await run('rewrite', name, '--to', 'dual-publish'));
  expect(await textOf('writing')).toMatch(
    /before it: 'Entry.create\S+ \S+ in the hook 'Loan.afterCreate'.* a crash can leave 'Loan.create/,
  );
  expect(await textOf('calling')).toContain("may run the hook 'Loan.afterBulkUpdate' (src/loans.ts:10)");
  expect(await textOf('reading')).toContain("may run the hook 'Loan.afterFind' (src/loans.ts:11)");
});

it('finds a hook however it is registered, and counts it for its own model alone', async () => {
  const registrations = {
    Listed: '{ afterCreate: [tell] }',
    Named: "%.addHook('afterCreate', 'tell', tell);",
    Constant: "const EVENT = 'afterCreate'; %.addHook(EVENT, tell);",
    Looped:
      "for (const event of ['afterCreate']) %.addHook(event, async ({ tells }) => { if (tells) await fetch('/tell'); });",
    Foreign: '%.afterCreate(syncToCrm);',
    Made: '%.afterCreate(makeHook());',
    Plain: '',
  };
  const models = Object.entries(registrations).map(([name, code]) =>
    code.startsWith('{')
      ? `const ${name} = db.define('${name}', {}, { hooks: ${code} });`
      : `const ${name} = db.define('${name}', {});\n${code.replace('%', name)}`,
  );
  const names = Object.keys(registrations);
  const source = `${queues}
import { Sequelize } from 'sequelize';
import { makeHook, syncToCrm } from 'acme';
export const db = new Sequelize('postgres://');
const tell = async ({ tells }) => { if (!tells) return; await fetch('/tell'); };
${models.join('\n')}
${toFunctions(Object.fromEntries(names.map((name) => [`add${name}`, [`await ${name}.create({});`]])))}`;
  const stated = await protectionsOf(
    { 'package.json': manifest('sequelize', 'sequelize-cli'), 'src/loans.ts': source },
    [],
  );
  expect(stated).toEqual({
    ...Object.fromEntries(names.map((name) => [`add${name}`, 'conditional'])),
    addPlain: 'all-writes',
  });
});

it('follows a row to its model through lists, objects, calls and types', async () => {
  const SAVE_ALL = 'for (const { row } of entries) await row.save();';
  const entries = (model) => `const entries = given.map((name) => ({ row: new ${model}({ name }) }));`;
  const shapes = (model) => ({
    Mapped: `${entries(model)} await saveAll(entries);`,
    Parallel: `${entries(model)} await Promise.all(entries.map((entry) => entry.row.save()));`,
    Pushed: `const entries = []; for (const name of given) entries.push({ row: ${model}.build({ name }) }); ${SAVE_ALL}`,
    Found: `for (const row of await ${model}.findAll()) await row.save();`,
    Made: `const { row } = make${model}(); await row.save();`,
    Passed: `await insertAll({ model: ${model}, rows: given });`,
    Typed: `const entries: ${model}Entry[] = given; ${SAVE_ALL}`,
  });
  const mixed = {
    either: 'const row = given ? new Entry() : new Loan(); await row.save();',
    added: `${entries('Entry')} entries.push({ row: new Loan() }); ${SAVE_ALL}`,
    addedByHelper: `${entries('Entry')} addLoan(entries); ${SAVE_ALL}`,
    replaced:
      'const boxes = [{ held: new Entry() }]; for (const box of boxes) box.held = new Loan(); await boxes[0].held.save();',
    unknown: `const entries = [{ row: new Entry() }, ...given]; ${SAVE_ALL}`,
    related: 'const entry = await Entry.create(); await entry.loan.save();',
    configured: 'const { current } = settings; await current.create();',
    inherited: 'await new LoanShelf().add();',
  };
  const withProtection = (prefix, bodies, protection) =>
    Object.entries(bodies).map(([name, body]) => [`${prefix}${name}`, [body, protection]]);
  const handlers = Object.fromEntries([
    ...withProtection('entry', shapes('Entry'), 'last-write'),
    ...withProtection('loan', shapes('Loan'), 'conditional'),
    ...withProtection('', mixed, 'conditional'),
  ]);
  const model = (name) => `class ${name} extends Model {}
${name}.init({}, { sequelize: db });
type Saved${name} = Omit<${name}, 'id'> & { id: number };
interface ${name}Entry { row: Saved${name} | null }
const make${name} = () => ({ row: new ${name}() });`;
  const source = `${queues}
import { Model, Sequelize } from 'sequelize';
export const db = new Sequelize('postgres://');
${model('Loan')}
${model('Entry')}
Loan.afterSave(async ({ tells }) => { if (tells) await fetch('/tell'); });
Loan.afterBulkCreate(async ({ tells }) => { if (tells) await fetch('/tell'); });
async function saveAll(entries) { for (const entry of entries) await entry.row.save(); }
async function insertAll(options) { const { model, rows } = options; for (const row of rows) await model.bulkCreate([row]); }
const settings = { current: Entry };
export function useLoans() { settings.current = Loan; }
class Shelf { model = Entry; async add() { await this.model.create(); } }
class LoanShelf extends Shelf { model = Loan; }
function addLoan(list) { list.push({ row: new Loan() }); }
${toFunctions(handlers)}`;
  const stated = await protectionsOf(
    { 'package.json': manifest('sequelize', 'sequelize-cli'), 'src/loans.ts': source },
    [],
  );
  expect(stated).toEqual({ ...expected(handlers), entryMade: 'all-writes' });
});

it('lets a row that is built with its related rows reach their hooks', async () => {
  const handlers = {
    saving: ["const entry = Entry.build({ loans: given }, { include: ['loans'] }); await entry.save();", 'conditional'],
  };
  const source = `${queues}
import { Model, Sequelize } from 'sequelize';
export const db = new Sequelize('postgres://');
class Loan extends Model {}
class Entry extends Model {}
Entry.hasMany(Loan, { as: 'loans' });
Loan.afterSave(async ({ tells }) => { if (tells) await fetch('/tell'); });
${toFunctions(handlers)}`;
  const files = { 'package.json': manifest('sequelize', 'sequelize-cli'), 'src/loans.ts': source };
  expect(await protectionsOf(files, [])).toEqual(expected(handlers));
});

it('knows a model whose base class an index file exports, and lets only a deletion cascade to hooks', async () => {
  const handlers = {
    saving: ['const entry: Entry = given; await entry.save();', 'all-writes'],
    deleting: ['const entry: Entry = given; await entry.destroy();', 'conditional'],
  };
  const source = `${queues}
import { Sequelize } from 'sequelize';
import { Row } from './rows';
export const db = new Sequelize('postgres://');
class Loan extends Row {}
class Entry extends Row {}
Entry.hasMany(Loan, { onDelete: 'cascade', hooks: true });
const tell = async ({ tells }) => { if (tells) await fetch('/tell'); };
Loan.afterSave(tell);
Loan.afterDestroy(tell);
${toFunctions(handlers)}`;
  const files = {
    'package.json': manifest('sequelize', 'sequelize-cli'),
    'src/rows/index.ts': "export * from './row';",
    'src/rows/row.ts': "import { Model } from 'sequelize';\nexport abstract class Row extends Model {}",
    'src/loans.ts': source,
  };
  expect(await protectionsOf(files, [])).toEqual(expected(handlers));
});

it("follows a helper's event into a listener that only publishes, and a wrapper's transaction into a related query", async () => {
  const related = (trx) => `const loan = await Loan.query().findById(id);
await together(undefined, async (trx) => { await loan.$relatedQuery('book'${trx}).patch({}); });`;
  const handlers = {
    enqueuing: ['await remove(id);', 'all-writes'],
    calling: ['await archive(id);', 'last-write'],
    givenTransaction: [related(', trx'), 'all-writes'],
    bypassing: [related(''), 'conditional'],
  };
  const source = `${queues}
import { EventEmitter } from 'events';
import knex from 'knex';
import { Model } from 'objection';
export const db = knex({ client: 'pg' });
class Loan extends Model {}
const events = new EventEmitter();
events.on('removed', async (id) => { await mail.add('removed', { id }); });
events.on('archived', async (id) => { await fetch('/'); await mail.add('archived', { id }); });
async function remove(id) { await db('loans').del(); events.emit('removed', id); }
async function archive(id) { await db('loans').del(); events.emit('archived', id); }
function together(outer, work) { if (outer && 'commit' in outer) return work(outer); return db.transaction(work); }
${toFunctions(handlers)}`;
  expect(await protectionsOf({ 'src/loans.ts': source }, ['objection'])).toMatchObject(expected(handlers));
});

it('says once what holds for several messages', async () => {
  const sends = ['a', 'b', 'c', 'd', 'e', 'f'].map((name) => `await redis.publish(flag.${name} + '.${name}', id);`);
  const guarded = sends.map((send) => send.replace('redis.', 'redis?.'));
  const { rewrite } = await plannedProject(script(head, { lend: guarded.join('\n  ') }), packages);
  const { notes } = await rewrite('lend');
  expect(notes.filter((text) => text.includes('While the client'))).toEqual([expect.stringContaining('and 3 more')]);
});

it('does not call a dual write with a gap gone', async () => {
  const { run, rewrite } = await plannedProject(script(head, { lend: `await fetch('/hook');\n  ${add}` }), packages);
  await run('check', '--update-baseline');
  await rewrite('lend', '--answer', 'gap=as-is');
  expect((await run('check')).problems).toMatchObject([{ message: expect.stringContaining('still loses that event') }]);
});

it('refuses a scope that saves the event neither in a crash nor in an outage, and names the call to move', async () => {
  const undone = `try {\n    ${add}\n  } catch (error) {\n    await db('loans').del();\n    throw error;\n  }`;
  const { rewrite } = await plannedProject(script(head, { lend: `await fetch('/pay');\n  ${undone}` }), packages);
  expect((await rewrite('lend', '--answer', 'gap=as-is')).reasons).toEqual([
    {
      code: 'nothing-to-protect',
      message: expect.stringMatching(/'fetch\('\/pay'\)' \(src\/loans.js:14\).* Move that call/),
    },
  ]);
});
