// What fits the explicit form. The oracles run such handlers.
import { beforeAll, describe, expect, it } from 'vitest';
import { openPlanner, queue, setUp } from './kit.js';

const save = "await db('loans').insert({ id });";
const send = "await queue.add('lent', { id });";
const inTransaction = (body: string) =>
  `await db.transaction(async (trx) => {\nawait trx('loans').insert({ id });\n${body}\n});`;
const [NEW, CALLBACK, BY_HAND] = ['dual-publish-direct', 'join-callback', 'join-query-runner'].map(
  (id) => `${id} all-writes`,
);
const saver = (body: string) => `async function store(id) {\n${body}\n}`;
const teller = (body: string) => `async function tell(id) {\n${body}\n}`;
const FAIL = "{\nflag.report(cause);\nthrow new RangeError('not lent');\n}";
const REPLACE = `(cause) => ${FAIL}`;
const THROWER = "function fail(cause) {\nconsole.error(cause);\nthrow new RangeError('not lent');\n}";
const replacingError = (write: string) => `let loan;\ntry {\n${write}\n} catch (cause) ${FAIL}\n${send}\nreturn loan;`;
const biller =
  "async function bill(id) {\nawait db('fees').insert({ id });\nawait queue.add('charged', { id });\n}\nexports.bill = bill;";

/** Each handler's outcome, its body, and the functions beside it. */
const onKnex = {
  plain: [NEW, `${save}\n${send}`],
  earlierWrite: ['dual-publish-direct last-write', `await db('logs').insert({ id });\n${save}\n${send}`],
  twoSites: [NEW, `${save}\n${send}\nawait db('fees').insert({ id });\nawait queue.add('charged', { id });`],
  alternatives: [NEW, `if (flag) {\n${save}\n} else {\nawait db('loans').where({ id }).update({ flag });\n}\n${send}`],
  publishesFirst: [
    'transaction-shape',
    `await db.transaction(async (trx) => {\n${send}\nawait trx('loans').insert({ id });\n});`,
  ],
  mayPublishFirst: [
    'transaction-shape',
    `await db.transaction(async (trx) => {\nif (flag) await trx('logs').insert({ id });\n${send}\nawait trx('loans').insert({ id });\n});`,
  ],
  publishesFirstInEachAttempt: [
    'transaction-shape',
    `for (let attempt = 0; ; attempt++) {\ntry {\nreturn await db.transaction(async (trx) => {\n${send}\nawait trx('loans').insert({ id });\n});\n} catch (error) {\nif (attempt === 1) throw error;\n}\n}`,
  ],
  writesBeforeOtherHandler: [
    'dual-publish-direct last-write',
    `await db('logs').insert({ id });\nawait bill(id);\n${save}\n${send}`,
    biller,
  ],
  followsOtherHandler: [NEW, `await bill(id);\n${save}\n${send}`, biller],
  optionalWrite: ['conditional-publish', `if (flag) ${save}\n${send}`],
  handleGoesDown: [NEW, `await keep(id);\n${send}`, `${saver(save)}\nconst keep = (id) => store(id);`],
  helperHasHandle: [NEW, `await store(id);\n${send}`, "const store = (id, on = db) => on('loans').insert({ id });"],
  helperIsMapped: [
    'helper-referenced',
    `await store(id);\n${send}`,
    `${saver(save)}\nexports.all = (ids) => ids.map(store);`,
  ],
  helperReads: ['external-await', `await store(id);\n${send}`, saver(`await db('loans').first();\n${save}`)],
  helperWritesTwice: ['mixed-transactions', `await store(id);\n${send}`, saver(`${save}\n${save}`)],
  helperCatches: [
    'catch-in-span',
    `await store(id);\n${send}`,
    saver(`try {\n${save}\n} catch (error) {\nconsole.error(error);\n}`),
  ],
  helperThrowsLater: [
    'exit-in-span',
    `await store(id);\n${send}`,
    saver(`${save}\nif (id > 9) throw new Error('full');`),
  ],
  helperParsesLater: ['exit-in-span', `await store(id);\n${send}`, saver(`${save}\nreturn JSON.parse(id);`)],
  catchAroundWhole: [NEW, `try {\n${save}\n} catch (error) {\nreturn null;\n}\n${send}`],
  catchAroundPattern: [NEW, replacingError("[loan] = await db('loans').insert({ id }).returning('*');")],
  catchAroundNames: [
    NEW,
    replacingError(
      "({ rows: [loan], rowCount: flag } = await db.raw('INSERT INTO loans DEFAULT VALUES RETURNING *'));",
    ),
  ],
  catchAroundPart: [NEW, replacingError("loan = (await db('loans').insert({ id }).returning('*'))[0];")],
  catchAroundOwnTransaction: [
    CALLBACK,
    replacingError("[flag] = await db.transaction((trx) => trx('loans').insert({ id }).returning('*'));"),
  ],
  patternReadByClosure: [
    'reassigned-variable',
    "let loan;\nconst tell = () => queue.add('lent', { id: loan.id });\n[loan] = await db('loans').insert({ id }).returning('*');\nawait tell();",
  ],
  catchReadsReplacedInput: [
    'reassigned-variable',
    `let loan = { id };\ntry {\n[loan] = await db('loans').insert(loan).returning('*');\n} catch (cause) {\nthrow new RangeError(loan.id);\n}\n${send}`,
  ],
  patternWithDefault: ['write-not-awaited', replacingError("[loan = fail()] = await db('loans').insert({ id });")],
  patternWithField: ['write-not-awaited', replacingError("[flag.loan] = await db('loans').insert({ id });")],
  partThatMayThrow: [
    'write-not-awaited',
    replacingError("loan = (await db('loans').insert({ id }).returning('*'))[0].book.id;"),
  ],
  catchOfPromise: [
    NEW,
    `const [loan] = await db('loans').insert({ id }).returning('*').catch(${REPLACE});\n${send}\nreturn loan;`,
  ],
  catchOfHelper: [NEW, `await store(id).catch(${REPLACE});\n${send}`, saver(save)],
  catchOfTransaction: [CALLBACK, `${inTransaction('').replace(/;$/, `.catch(${REPLACE});`)}\n${send}`],
  catchOfPromiseGoesOn: [
    'external-await',
    `await db('loans').insert({ id }).catch((error) => {\nif (flag) throw error;\n});\n${send}`,
  ],
  catchAfterThen: [
    'external-await',
    `await db('loans').insert({ id }).then(([row]) => row.book.id).catch(${REPLACE});\n${send}`,
  ],
  catchCallsThrower: [NEW, `try {\n${save}\n} catch (error) {\nfail(error);\n}\n${send}`, THROWER],
  catchDropsRejection: [
    'catch-in-span',
    `try {\n${save}\n} catch (error) {\nfail(error);\n}\n${send}`,
    `async ${THROWER}`,
  ],
  catchGoesOn: ['catch-in-span', `try {\n${save}\n} catch (error) {\nconsole.error(error);\n}\n${send}`],
  readBetween: ['external-await', `${save}\nconst loan = await db('loans').first();\nawait queue.add('lent', loan);`],
  callBetween: ['external-await', `${save}\nawait fetch('https://mail.example');\n${send}`],
  logBetween: [NEW, `${save}\nconsole.log('lent', id);\n${send}`],
  failingLogBetween: ['external-await', `${save}\nconsole.log(flag.name);\n${send}`],
  failingMessage: [NEW, `${save}\nconst job = JSON.parse(flag);\nawait queue.add('lent', job);`],
  failingValueIsUsedLater: [
    'exit-in-span',
    `${save}\nconst job = JSON.parse(flag);\nawait queue.add('lent', job);\nreturn job;`,
  ],
  guard: [
    NEW,
    `const count = await db('loans').where({ id }).del();\nif (count === 0) throw new Error('none');\n${send}`,
  ],
  changingGuard: ['conditional-publish', `${save}\nif (Math.random() > 0.5) return;\n${send}`],
  condition: [NEW, `${save}\nif (Date.now() > id) ${send}`],
  failingCondition: ['conditional-publish', `${save}\nif (flag.notify) ${send}`],
  severalMessages: [NEW, `${save}\n${send}\nawait queue.add('counted', { id });`],
  loopOfMessages: [NEW, `const ids = [id, flag];\n${save}\nfor (const each of ids) await queue.add('lent', { each });`],
  callAmongMessages: ['several-publishes', `${save}\n${send}\nawait fetch('https://mail.example');\n${send}`],
  unawaited: [NEW, `${save}\nqueue.add('lent', { id }).catch(console.error);`],
  unawaitedMayThrow: ['publish-result-used', `${save}\nqueue.add('lent', { id: flag.id }).catch(console.error);`],
  publisherValidates: [NEW, `${save}\nawait tell(id);`, teller(`if (!id) throw new Error('no id');\n${send}`)],
  publisherReads: ['asks entry', `${save}\nawait tell(id);`, teller(`await db('loans').first();\n${send}`)],
  publisherRaces: [
    'asks entry',
    `${save}\nawait tell(id);`,
    teller("await Promise.race([queue.add('lent', { id }), id]);"),
  ],
  ownTransaction: [CALLBACK, `${inTransaction("await trx('fees').insert({ id });")}\n${send}`],
  ownTransactionExits: [
    'exit-in-span',
    `${inTransaction("if (flag) return;\nawait trx('fees').insert({ id });")}\n${send}`,
  ],
  ownTransactionHides: [
    'name-taken',
    `${inTransaction("const flag = 1;\nawait trx('fees').insert({ flag });")}\nawait queue.add('lent', { flag });`,
  ],
  ownTransactionCatches: [
    'catch-in-span',
    `${inTransaction("await trx('fees').insert({ id }).catch(console.error);")}\n${send}`,
  ],
  ownTransactionIsBypassed: ['mixed-transactions', `${inTransaction("await db('fees').insert({ id });")}\n${send}`],
  byHand: [
    BY_HAND,
    `const trx = await db.transaction();\ntry {\nawait trx('loans').insert({ id });\nawait trx.commit();\n} catch (error) {\nawait trx.rollback();\nthrow error;\n}\n${send}`,
  ],
  wrapper: [
    CALLBACK,
    `await inUnit(async (trx) => {\nawait trx('loans').insert({ id });\n});\n${send}`,
    'const inUnit = (work) => db.transaction((trx) => work(trx));',
  ],
  helperOwnsTransaction: [CALLBACK, `await store(id);\n${send}`, saver(inTransaction(''))],
  helperMaySkipTransaction: [
    'helper-own-transaction',
    `await store(id);\n${send}`,
    saver(`if (!id) return;\n${inTransaction('')}`),
  ],
  phantom: [CALLBACK, inTransaction(send)],
  phantomIsRead: [
    'publish-result-used',
    inTransaction("const job = await queue.add('lent', { id });\nawait trx('jobs').insert({ id: job.id });"),
  ],
  phantomChangesLater: [
    'message-changed-behind',
    inTransaction("const job = { id };\nawait queue.add('lent', job);\njob.id = 0;"),
  ],
};

const onMongoose = {
  creates: [NEW, `await Loan.create({ id });\n${send}`],
  mayCreateSeveral: ['query-unsupported', `await Loan.create(flag);\n${send}`],
  saves: [NEW, `const loan = new Loan({ id });\nawait loan.save();\n${send}`],
  counts: ['shared-transaction', `await Loan.updateOne({ id }, { $inc: { count: 1 } });\n${send}`],
  hasHook: ['hook', `await Member.create({ id });\n${send}`],
  hashes: [
    NEW,
    "await Loan.create({ id });\nawait queue.add('lent', createHash('sha256').update(id).digest('hex'));",
    "const { createHash } = require('crypto');",
  ],
  takesEvents: ['publisher-does-more', `await Loan.create({ id });\nawait queue.add('lent', flag.events.splice(0));`],
  hasSession: [
    CALLBACK,
    `const session = await mongoose.startSession();\nawait session.withTransaction(async () => {\nawait Loan.create([{ id }], { session });\n});\n${send}`,
  ],
};

/** The source does not show the model of a row from `findRow`. */
const onSequelize = {
  passesValidation: [NEW, `const loan = await findRow(id);\nawait loan.update({ id });\n${send}`],
  destroys: [NEW, `const loan = await findRow(id);\nawait loan.destroy();\n${send}`],
  mayRunQueryingHook: ['hook', `const loan = await findRow(id);\nawait loan.save();\n${send}`],
};

const services = [
  {
    library: 'sequelize',
    handlers: onSequelize,
    head: "const { Loan } = require('./db');\nconst findRow = (id, Model = Loan.scope('all')) => Model.findByPk(id);",
    database: `const { Sequelize } = require('sequelize');
const sequelize = new Sequelize('postgres://localhost/library');
const afterValidate = (member) => { if (!member.name) throw new Error('No name.'); };
async function beforeCreate(member) { member.loans = await exports.Loan.count(); }
exports.Loan = sequelize.define('Loan', {});
exports.Member = sequelize.define('Member', {}, { hooks: { afterValidate, beforeCreate } });
`,
  },
  {
    library: 'knex',
    handlers: onKnex,
    head: "const { db } = require('./db');",
    database: "exports.db = require('knex')({ client: 'pg' });\n",
  },
  {
    library: 'mongoose',
    handlers: onMongoose,
    head: "const mongoose = require('mongoose');\nconst { Loan, Member } = require('./db');",
    database: `const mongoose = require('mongoose');
mongoose.connect('mongodb://localhost/library?replicaSet=main');
exports.Loan = mongoose.model('Loan', new mongoose.Schema({}));
const memberSchema = new mongoose.Schema({});
memberSchema.pre('save', function () { this.visits += 1; });
exports.Member = mongoose.model('Member', memberSchema);
`,
  },
];

describe.each(services)('with $library', ({ library, handlers, head, database }) => {
  let planner;
  beforeAll(async () => {
    const files = Object.entries(handlers).map(([name, [, body, helpers = '']]) => [
      `src/${name}.js`,
      `${head}\nconst { queue } = require('./queue');\n${helpers}\nexports.${name} = async function ${name}(id, flag) {\n${body}\n};\n`,
    ]);
    const packages = library === 'mongoose' ? [library] : [library, 'pg'];
    planner = openPlanner(
      await setUp({ ...Object.fromEntries(files), 'src/db.js': database, 'src/queue.js': queue }, packages),
    );
  });

  it.each(Object.entries(handlers))('%s', async (name, [outcome]) => {
    expect(planner.outcome(name, { form: 'explicit' })).toBe(outcome);
    if (!outcome.includes('-write') || !outcome.includes(' ')) return;
    const { reasons } = await planner.verify(name, { form: 'explicit' });
    expect(reasons).toEqual([]);
  });
});
