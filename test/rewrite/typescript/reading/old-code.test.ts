import { describe, expect, it } from 'vitest';
import { plannedProject } from '../publish-kit.js';

// These tests are about verdicts. test/long/old-code.test.ts runs such rewrites.

const bull = "const Queue = require('bull');\nconst queue = new Queue('loans');\n";
const add = 'queue.add({ id })';

/** A handler's body, and its protection followed by the kinds of its questions, or else its refusals. */
type Cases = Readonly<Record<string, readonly [string, string]>>;

async function expectVerdicts(head: string, cases: Cases, files: Record<string, string>, packages: readonly string[]) {
  const handlers = Object.entries(cases).map(
    ([name, [body]]) =>
      `exports.${name} = ${body.includes('await ') ? 'async ' : ''}function ${name}(id, list) {\n  ${body}\n};\n`,
  );
  const made = await plannedProject({ ...files, 'src/loans.js': [bull + head, ...handlers].join('\n') }, [
    'bull',
    ...packages,
  ]);
  const verdicts = (await made.run('scan')).findings.map(({ handler, rewrite }) => {
    const refusals = rewrite.reasons.map(({ code }) => code).filter((code) => code !== 'unanswered');
    const questions = (rewrite.questions ?? []).map(({ id }) => id.split(':')[0]);
    return [handler.name, (refusals.length > 0 ? refusals : [rewrite.protection, ...questions]).join(' ')];
  });
  const expected = Object.entries(cases).map(([name, [, verdict]]) => [name, verdict]);
  expect(Object.fromEntries(verdicts)).toEqual(Object.fromEntries(expected));
  return made;
}

describe('the shapes of old code', () => {
  const save = 'Loan.forge({ id }).save()';
  const bookshelf = `const bookshelf = require('bookshelf')(require('knex')({ client: 'pg' }));
module.exports = { bookshelf, Loan: bookshelf.model('Loan', { tableName: 'loans' }) };\n`;
  const models = "const axios = require('axios');\nconst { bookshelf, Loan } = require('./db');";

  it("follows the chains of a global Bluebird on Bookshelf, and returns Bluebird's promise", async () => {
    const made = await expectVerdicts(
      models,
      {
        tap: [`return ${save}.tap(() => ${add});`, 'all-writes'],
        named: [`const announce = () => ${add};\n  return ${save}.tap(announce);`, 'all-writes'],
        hoisted: [`return ${save}.tap(announce);\n  function announce() { return ${add}; }`, 'all-writes'],
        returned: [`return ${save}.return(id).then(() => ${add}).return(id);`, 'all-writes'],
        spread: [`return Promise.all([${save}, 2]).spread(() => ${add});`, 'all-writes'],
        undone: [`return ${save}.tap(() => ${add}).tapCatch(() => Loan.forge({ id }).destroy());`, 'gap gap'],
        mapped: [`return Promise.map(list, (id) => ${save}).then(() => ${add});`, 'last-write'],
        series: [`return Promise.resolve(list).mapSeries((id) => ${save}.tap(() => ${add}));`, 'all-writes'],
        tried: [`return Promise.try(() => ${save}).then(() => ${add});`, 'all-writes'],
        props: [`return Promise.props({ loan: ${save} }).then(() => ${add});`, 'all-writes'],
        joined: [`return Promise.join(${save}, 2, () => ${add});`, 'all-writes'],
        builder: [`await Loan.query().where({ id }).increment('count');\n  await ${add};`, 'all-writes'],
        committed: [
          `return bookshelf.transaction((transacting) => Loan.forge({ id }).save(null, { transacting })).then(() => ${add});`,
          'all-writes',
        ],
        outsideCall: [`return ${save}.tap(() => axios.post('/hook')).tap(() => ${add});`, 'gap gap'],
        tappedSend: [`return ${save}.then(() => ${add}.tap(console.log));`, 'publish-result-used'],
      },
      { 'src/db.js': `global.Promise = require('bluebird');\n${bookshelf}` },
      ['bookshelf', 'bluebird'],
    );
    const before = made.read('src/loans.js');
    await made.agree('undone');
    expect(made.read('src/loans.js')).toMatch(/return Promise\.resolve\(dualPublish\(\w+, \{[^}]*withdraw: true/);
    await made.run('rewrite', 'undone', '--undo', '--write');
    expect(made.read('src/loans.js')).toBe(before);
  });

  it("refuses a handler whose caller needs Bluebird's promise, if the file cannot make one", async () => {
    await expectVerdicts(
      `${models}\nexports.other = (id) => exports.tapped(id).then(String).tap(console.log);`,
      {
        tapped: [`return ${save}.then(() => ${add});`, 'not-async'],
        plain: [`return ${save}.tap(() => ${add});`, 'all-writes'],
      },
      { 'src/db.js': bookshelf },
      ['bookshelf'],
    );
  });

  it("follows Objection's bound models", async () => {
    const write = 'await Bound.query().patch({ id });';
    const made = await expectVerdicts(
      "const { transaction } = require('objection');\nconst { Book, Loan } = require('./db');",
      {
        second: [`await transaction(Book, Loan, async (_, Bound) => { ${write} });\n  await ${add};`, 'all-writes'],
        inside: [`await transaction(Loan, async (Bound) => { ${write} await ${add}; });`, 'all-writes'],
        handle: [`await transaction(Loan.knex(), (trx) => Loan.query(trx).delete());\n  await ${add};`, 'all-writes'],
      },
      {
        'src/db.js': `const { Model } = require('objection');
Model.knex(require('knex')({ client: 'pg' }));
class Book extends Model {}
class Loan extends Model {}
module.exports = { Book, Loan };\n`,
      },
      ['objection'],
    );
    const kinds = (await made.run('scan')).findings.map(({ handler, kind }) => `${handler.name} ${kind}`);
    expect(kinds.sort()).toEqual(['handle lost-event', 'inside phantom-event', 'second lost-event']);
  });

  it('follows callbacks that settle a promise, and takes kue and kafka-node at their wrappers', async () => {
    const query = (callback: string): string =>
      `new Promise((ok, fail) => { pool.query('INSERT INTO loans VALUES ($1)', [id], (error) => { ${callback} }); })`;
    const write = "await pool.query('INSERT INTO loans VALUES ($1)', [id]);\n  ";
    await expectVerdicts(
      "const { pool } = require('./db');\nconst jobs = require('./jobs');",
      {
        negated: [`await ${query('if (!error) ok(); else fail(error);')};\n  await ${add};`, 'all-writes'],
        inside: [`return ${query(`if (error) return fail(error); ${add}.then(() => ok(), fail);`)};`, 'all-writes'],
        unsettled: [`return ${query(`${add};`)};`, 'not-async'],
        bound: [`${write}await jobs.bound('lent', { id });`, 'all-writes entry'],
        constant: [`${write}await jobs.bound('lent', 'all');`, 'all-writes entry'],
        kafka: [`${write}await jobs.send('lent', { id });`, 'all-writes entry'],
      },
      {
        'package.json': JSON.stringify({
          dependencies: { pg: '*', bull: '*', kue: '*', 'kafka-node': '*', 'node-pg-migrate': '*' },
        }),
        'src/db.js': "const { Pool } = require('pg');\nexports.pool = new Pool();\n",
        'src/jobs.js': `const { promisify } = require('util');
const kafka = require('kafka-node');
const queue = require('kue').createQueue();
const producer = new kafka.Producer(new kafka.KafkaClient());
const sendAsync = promisify(producer.send.bind(producer));
exports.bound = (name, data) => { const job = queue.create(name, data); return promisify(job.save.bind(job))(); };
exports.send = async (topic, body) => { await sendAsync([{ topic, messages: JSON.stringify(body) }]); };\n`,
      },
      [],
    );
  });

  it.each([
    [
      'typeorm',
      `const { createConnection, getConnection, getConnectionManager } = require('typeorm');
exports.open = async () => (getConnectionManager().has('default') ? getConnection() : createConnection(options));`,
    ],
    ['pg', "const { Pool } = require('pg');\nexports.open = require('lodash').once(async () => new Pool());"],
  ])('takes a cached helper of %s for one connection', async (orm, helper) => {
    const write = "await db.query('INSERT INTO loans VALUES ($1)', [id]);";
    const head = "const { open } = require('./db');\n";
    const made = await expectVerdicts(
      head,
      { lend: [`const db = await open();\n  ${write}\n  await ${add};`, 'all-writes'] },
      {
        'package.json': JSON.stringify({
          dependencies: {
            [orm]: orm === 'pg' ? '*' : '0.2.45',
            pg: '*',
            bull: '*',
            ...(orm === 'pg' && { 'node-pg-migrate': '*' }),
          },
        }),
        'src/db.js': helper,
        'src/purge.js': `${head}exports.purge = async (ids) => {\n  for (const id of ids) {\n    const own = await open();\n    await own.query('SELECT 1');\n  }\n};\n`,
      },
      [],
    );
    expect(made.read('src/db.js')).toContain('joinPool');
  });

  it("does not run the function that lodash's isFunction looks at", async () => {
    await expectVerdicts(
      `${models}\nconst { isFunction } = require('lodash');
exports.count = (actions = { lend: exports.lend }) => { for (const name in actions) isFunction(actions[name]); };
exports.countAll = () => exports.count({ lend: exports.lend });`,
      { lend: [`await ${save};\n  await ${add};`, 'all-writes'] },
      { 'src/db.js': bookshelf },
      ['bookshelf', 'lodash'],
    );
  });
});
