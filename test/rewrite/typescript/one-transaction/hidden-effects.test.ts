import { describe, expect, it } from 'vitest';
import { outboxify } from '../../../cli/in-process.js';
import { closedProject, plannedProject, project, script } from '../publish-kit.js';

// These tests are about verdicts. test/services/oracle/concurrent.test.ts runs the cache and the unique keys on real databases.

const queue = "const { Queue, Worker } = require('bullmq');\nconst queue = new Queue('loans');";
const add = "await queue.add('lent', { id });";

type Cases = Readonly<Record<string, readonly [body: string, expected: string]>>;
type Project = Awaited<ReturnType<typeof project>>;

const bodiesOf = (cases: Cases, end = add) =>
  Object.fromEntries(Object.entries(cases).map(([name, [body]]) => [name, `${body}\n  ${end}`]));
const expectedOf = (cases: Cases) =>
  Object.fromEntries(Object.entries(cases).map(([name, [, expected]]) => [name, expected]));

/** For each handler, the call and the choices of each question. */
async function choicesOf({ run }: Project): Promise<Record<string, string>> {
  const toText = ({ id, choices }) => `${id.split(':').at(-1)}=${choices.map(({ value }) => value)}`;
  const { findings } = await run('scan');
  return Object.fromEntries(
    findings.map(({ handler, rewrite }) => [handler.name, (rewrite.questions ?? []).map(toText).join(' ')]),
  );
}

/** Like `script`, for a service whose database is not reached through Knex. */
function service(
  head: string,
  bodies: Readonly<Record<string, string>>,
  packages: readonly string[],
): Promise<Project> {
  const dependencies = Object.fromEntries(['bullmq', ...packages].map((name) => [name, '*']));
  const handlers = Object.entries(bodies).map(
    ([name, body]) => `exports.${name} = async function ${name}(id, other) {\n  ${body}\n};`,
  );
  return closedProject(
    {
      'package.json': JSON.stringify({ name: 'library', dependencies }),
      'migrations/001_loans.sql': 'CREATE TABLE loans (id int);',
      'src/loans.js': [queue, head, ...handlers].join('\n'),
    },
    [],
    project,
  );
}

describe('a call that a read decides', () => {
  const head = `${queue}
const redis = new (require('ioredis'))();
const memory = new (require('node-cache'))();
const stripe = require('stripe')('key');
async function touch(id) {
  await db('books').where({ id }).update({ isOut: true });
  const hit = await redis.get(id);
  if (!hit) return;
  await redis.del(id);
}
async function touchIf(id) {
  await db('books').where({ id }).first();
  await redis.del(id);
}`;
  const [together, apart] = ['redis.del=after,inside', 'redis.del=inside'];
  const cases: Cases = {
    direct: ['if (await redis.get(id)) await redis.del(id);', together],
    variable: [
      'const hit = await redis.get(id);\n  const isStale = hit !== null;\n  if (isStale) await redis.del(id);',
      together,
    ],
    assigned: [
      'let isStale = false;\n  if (await redis.get(id)) isStale = true;\n  if (isStale) await redis.del(id);',
      together,
    ],
    and: ['(await redis.exists(id)) && (await redis.del(id));', together],
    loop: ["for (const key of await redis.keys('*')) await redis.del(key);", together],
    list: ["const keys = await redis.keys('*');\n  await redis.del(keys);", together],
    parallel: [
      "const keys = await redis.keys('*');\n  await Promise.all(keys.map((key) => redis.del(key)));",
      together,
    ],
    skip: [
      'for (const key of flag) {\n    if (!(await redis.get(key))) continue;\n    await redis.del(key);\n  }',
      together,
    ],
    helper: ['await touch(id);', together],
    inMemory: ['if (memory.has(id)) memory.del(id);', 'memory.del=after,inside'],
    aroundQuery: [
      "const hit = await redis.get(id);\n  await db('books').first();\n  if (hit) await redis.del(id);",
      apart,
    ],
    aroundHelper: ['if (await redis.get(id)) await touchIf(id);', apart],
    changesOuter: ['if (await redis.get(id)) {\n    await redis.del(id);\n    flag.push(id);\n  }', apart],
    payment: [
      'const paid = await stripe.charges.create({});\n  if (paid.ok) await redis.del(id);',
      `stripe.charges.create=inside ${together}`,
    ],
  };
  const packages = ['bullmq', 'ioredis', 'node-cache', 'stripe'];

  it('can wait for the commit only together with that read', async () => {
    expect(await choicesOf(await closedProject(script(head, bodiesOf(cases)), packages))).toEqual(expectedOf(cases));
  });

  it('is deferred in a rewrite that passes its verification and can be undone', async () => {
    const { helper, inMemory, parallel } = bodiesOf(cases);
    const files = script(head, { lend: [helper, inMemory, parallel].join('\n  ').replace(add, '').replace(add, '') });
    const { agree, stages, run, read } = await closedProject(files, packages);
    await agree('lend');
    expect(await stages()).toEqual(['lend dual-publish']);
    expect(read('src/loans.js').match(/afterCommit\([^{]*\{\s*.*\.(?:get|has|keys)\(/g)).toHaveLength(3);
    await run('rewrite', 'lend', '--undo', '--write');
    expect(read('src/loans.js')).toBe(files['src/loans.js']);
  });
});

const sequelize = `const { Sequelize } = require('sequelize');
const db = new Sequelize('postgres://127.0.0.1/library');
const loans = db.define('loan', {});`;

it('asks about a request in a callback of a helper, and defers it on request', async () => {
  const helpers = {
    rows: 'const hooks = await loan.getHooks(); hooks.forEach(async (hook) => { await axios.post(hook.url); });',
    mapped: 'const hooks = await loan.getHooks(); await Promise.all(hooks.map((hook) => axios.post(hook.url)));',
    kept: 'urls.forEach(async (url) => { const sent = urls.client.post(url); sent.catch(() => {}); await sent; });',
    raced: 'urls.forEach(async (url) => { await Promise.race([urls.client.post(url)]); });',
    passed: 'urls.forEach(async (url) => { await logged(axios.post(url)); });',
  };
  const head = Object.entries(helpers).map(([name, body]) => `async function ${name}Hooks(loan, urls) { ${body} }`);
  const bodies = Object.fromEntries(
    Object.keys(helpers).map((name) => [
      name,
      `const loan = await loans.findByPk(id); await loan.update({ a: 1 }); await ${name}Hooks(loan, other); ${add}`,
    ]),
  );
  const { obstacles, rewrite } = await service(
    [sequelize, "const axios = require('axios');\nconst logged = (work) => work.catch(console.error);", ...head].join(
      '\n',
    ),
    bodies,
    ['sequelize', 'pg', 'axios'],
  );
  expect(await obstacles()).toEqual(Object.fromEntries(Object.keys(helpers).map((name) => [name, 'external'])));
  const [{ id }] = (await rewrite('rows')).questions;
  expect((await rewrite('rows', '--answer', `${id}=after`)).patch).toMatch(/afterCommit\(\(\) => axios.post/);
});

it('retries the writes of a model, and not those of an instance, whatever their names', async () => {
  const instances = (one: string, two: string): string =>
    `const ${one} = await loans.findByPk(id); const ${two} = await loans.findByPk(other); await ${one}.update({ a: 1 }); await ${two}.update({ a: 2 });`;
  const cases: Cases = {
    suffix: [instances('fromModel', 'toModel'), 'deadlock'],
    capital: [instances('From', 'To'), 'deadlock'],
    model: [
      'await loans.update({ a: 1 }, { where: { id } }); await loans.update({ a: 2 }, { where: { id: other } });',
      '',
    ],
  };
  const { obstacles } = await service(sequelize, bodiesOf(cases), ['sequelize', 'pg']);
  expect(await obstacles()).toEqual(expectedOf(cases));
});

it('counts inserts that can meet on a key as a deadlock', async () => {
  const insert = (table: string): string =>
    `try {\n for (const name of flag) await db('${table}').insert({ name });\n } finally {\n ${add}\n }`;
  const tables = {
    tags: 'deadlock',
    codes: 'deadlock',
    badges: 'deadlock',
    links: 'deadlock',
    unseen: 'deadlock',
    notes: '',
  };
  const { obstacles } = await closedProject(
    {
      ...script(queue, Object.fromEntries(Object.keys(tables).map((table) => [table, insert(table)]))),
      'schema.sql': `CREATE TABLE tags (id serial PRIMARY KEY, name text UNIQUE);
CREATE TABLE codes (id serial PRIMARY KEY, name text);
CREATE TABLE links (name text PRIMARY KEY);
CREATE TABLE notes (id serial PRIMARY KEY, name text);
CREATE UNIQUE INDEX by_name ON public.codes (name);`,
      'migrations/1_badges.js':
        "exports.up = (knex) => knex.schema.createTable('badges', (table) => { table.increments(); table.text('name').unique(); });",
    },
    ['bullmq'],
  );
  expect(await obstacles()).toEqual(tables);
});

it("finds a unique column in a model's definition, whatever the query calls the model", async () => {
  const head = `${sequelize}\nconst store = db.define('tag', { name: { unique: true } });`;
  const fill = (model: string): string =>
    `for (const name of other) { const row = ${model}.build({ name }); await row.save(); }`;
  const cases: Cases = { unique: [fill('store'), 'deadlock'], plain: [fill('loans'), ''] };
  const { obstacles } = await service(head, bodiesOf(cases), ['sequelize', 'pg']);
  expect(await obstacles()).toEqual(expectedOf(cases));
});

describe('code that expects a message in the broker', () => {
  const child = "await queue.add('part', { id }, { parent: { id: flag.id, queue: flag.queueQualifiedName } });";
  const refused = expect.stringContaining('publish-result-used');

  it('is refused where the scope would send the message later', async () => {
    const cases: Cases = {
      child: [child, refused],
      bulk: [
        "const parent = { id, queue: 'q' };\n await queue.addBulk(flag.map((data) => ({ data, opts: { parent } })));",
        refused,
      ],
      waits: ["await queue.add('part', { id }, flag.options);\n await waitFor(flag);", refused],
      looks: [
        `${add}\n const job = await queue.getJob(id);\n await db('jobs').insert({ at: job.timestamp });\n ${add}`,
        refused,
      ],
      noChild: [`${add}\n await waitFor(flag);`, ''],
      parentField: ["await queue.add('lent', { parent: { id } }, { delay: 5 });", ''],
    };
    const head = `${queue}\nconst waitFor = (job) => job.moveToWaitingChildren('token');`;
    const { obstacles } = await closedProject(script(head, bodiesOf(cases, '')), ['bullmq']);
    expect(await obstacles()).toEqual(expectedOf(cases));
  });

  it('is refused under an inbox', async () => {
    const head = `${queue}\nnew Worker('parents', async function split(flag) {\n const { id } = flag.data;\n await db('loans').insert({ id });\n ${child}\n});`;
    const { run } = await closedProject(script(head, {}), ['bullmq']);
    await run('migration', 'inbox', '--write');
    expect(JSON.stringify(await run('inbox', '--transaction', 'split'))).toEqual(refused);
  });

  it('is refused at outbox-only if it follows the scope, also in a caller', async () => {
    const head = `${queue}
const mails = new Queue('mails');
exports.route = async (id) => { await exports.lend(id); return queue.getJob(id); };`;
    const { rewrite, run } = await closedProject(
      script(head, { lend: add, other: `${add}\n  await mails.getJob(id);` }),
      ['bullmq'],
    );
    const toOutboxOnly = async (name: string) => {
      await rewrite(name);
      return (await run('rewrite', name, '--to', 'outbox-only', '--force', 'test')).reasons.map(({ code }) => code);
    };
    expect(await toOutboxOnly('lend')).toEqual(['publish-result-used']);
    expect(await toOutboxOnly('other')).toEqual([]);
  });
});

it('says that fields which it cannot see are stored in plain text', async () => {
  const bodies = {
    whole: 'await tell(flag);',
    spread: "await queue.add('lent', { ...flag, id });",
    row: "const [user] = await db('users').where({ id });\n  await queue.add('lent', { user });",
    optional: 'await tell({ ...(flag ? { id } : undefined), ...(flag && { id }) });',
    passedOn: 'await tell({ id, payload: flag.payload });',
    listed: 'await tell({ id, title: flag.title });',
  };
  const { run } = await closedProject(script(`${queue}\nconst tell = (data) => queue.add('told', data);`, bodies), [
    'bullmq',
  ]);
  const noted = [];
  for (const name of Object.keys(bodies))
    if (JSON.stringify(await run('rewrite', name, '--to', 'dual-publish')).includes('in plain text')) noted.push(name);
  expect(noted).toEqual(['whole', 'spread', 'row', 'passedOn']);
});

it('does not promise that an event in a catch commits with the write that has failed', async () => {
  const writes = "await db('loans').insert({ id }); await db('fees').insert({ id });";
  const bodies = {
    onFailure: `try { ${writes} } catch (error) { await queue.add('failed', { id }); }`,
    onFailedRead: "try { await db('fees').first(); } catch (error) { await queue.add('failed', { id }); }",
    onSuccess: `${writes} await queue.add('lent', { id });`,
  };
  const { run } = await plannedProject(script(queue, bodies), ['bullmq']);
  const said = async (name) =>
    (await run('rewrite', name, '--to', 'dual-publish', '--answer', 'gap=as-is')).notes.join();
  expect(await said('onFailure')).toContain('Protection: gap');
  expect(await said('onFailedRead')).toMatch(/^(?!.*'fees').*stored by itself/);
  expect(await said('onSuccess')).toMatch(/^(?!.*stored by itself).*'fees'/);
});

it.each([
  [
    'client',
    ['mysql2'],
    "const pool = require('mysql2/promise').createPool('');",
    {
      prepared: `const connection = await pool.getConnection();
  const statement = await connection.prepare('INSERT INTO loans VALUES (?)');
  await statement.execute([id]);
  await statement.close();
  connection.release();`,
    },
  ],
  [
    'mongodb-client',
    ['mongodb'],
    "const { MongoClient } = require('mongodb');\nconst client = new MongoClient('mongodb://127.0.0.1/?replicaSet=a');",
    {
      builder:
        "const bulk = client.db().collection('loans').initializeOrderedBulkOp();\n  bulk.insert({ id });\n  await bulk.execute();",
      onClient: "await client.bulkWrite([{ namespace: 'a.loans', name: 'insertOne', document: { id } }]);",
    },
  ],
  [
    'postgres-js',
    ['drizzle-orm', 'postgres'],
    "const { drizzle } = require('drizzle-orm/postgres-js');\nconst postgres = require('postgres');\nconst sql = postgres('');\nconst db = drizzle(sql);",
    { file: "await sql.file('lend.sql', [id]);" },
  ],
])('finds the indirect writes that pool/%s joins', async (_, packages, head, writes) => {
  const each = (value: (body: string) => unknown) =>
    Object.fromEntries(Object.entries(writes).map(([name, body]) => [name, value(body)]));
  const { obstacles, run } = await service(
    head,
    each((body) => `${body}\n  ${add}`),
    packages,
  );
  if (packages.includes('mysql2'))
    await run('migration', 'outbox', '--form', 'captured', '--database', 'mysql', '--write');
  expect(await obstacles()).toEqual(each(() => expect.stringMatching(/^(?:conflict)?$/)));
});

it('warns of the secrets in a whole model, and says nothing about a payload of ids', async () => {
  const head = `const { Sequelize } = require('sequelize');
const sequelize = new Sequelize('postgres://localhost/library');
const columns = () => ({ name: 'text', githubToken: 'text', passwordHash: 'text' });
const User = sequelize.define('User', columns());
const Book = sequelize.define('Book', { title: 'text' });
const tellId = (id) => queue.add('told', { id });
const tellUser = (user) => queue.add('told', { user });`;
  const create = 'const made = await User.create({ passwordHash: other });\n  ';
  const bodies = {
    row: `${create}await queue.add('made', made.toJSON());`,
    named: 'const { user } = other;\n  await Book.create({ id });\n  await tellUser(user);',
    ids: `${create}const { id: userId } = made;\n  await tellId(userId);`,
    harmless: "const book = await Book.create({ id });\n  await queue.add('made', { book });",
    signed:
      "await Book.create({ id });\n  await queue.add('made', { id, mac: crypto.createHmac('sha1', id).digest() });",
  };
  const { cwd, run } = await service(head, bodies, ['sequelize', 'pg']);
  const { results } = await run('rewrite', '--all');
  const said = results.map(({ name, notes }) => [name, notes.join().match(/secret \(.*?\)|plain text|same bytes/g)]);
  const secret = ["secret ('githubToken', 'passwordHash')"];
  expect(Object.fromEntries(said)).toEqual({
    row: secret,
    named: secret,
    ids: null,
    harmless: null,
    signed: null,
  });
  const { stderr } = await outboxify(['rewrite', 'row', '--to', 'dual-publish', '--write'], { cwd });
  expect(stderr).toMatch(/\nTo do:\n {2}- Warning: .*a whole User/);
});

it.each([
  ['typeorm', 'src/user.ts', '@Entity() export class Member extends Base {}\nclass Base { @Column() apiKey: string; }'],
  [
    'mongoose',
    'src/user.js',
    "const schema = new mongoose.Schema({ apiKey: String });\nmongoose.model('Member', schema);",
  ],
  ['objection', 'src/user.js', 'class Member extends Model { static jsonSchema = { properties: { apiKey: {} } }; }'],
  ['sequelize', 'src/user.js', "class Member extends Model {}\nMember.init({ apiKey: 'text' }, {});"],
  ['prisma', 'schema.prisma', 'model Member {\n  id Int @id\n  apiKey String\n  token Token?\n}'],
])('reads the fields of a model of %s', async (_, file, model) => {
  const body = "const member = await load(id);\n  await queue.add('lent', { member });";
  const { run, write } = await closedProject(script(`${queue}\nconst load = async (id) => id;`, { lend: body }), [
    'bullmq',
  ]);
  write(file, model);
  expect((await run('rewrite', 'lend', '--to', 'dual-publish')).notes.join()).toContain("a secret ('apiKey')");
});
