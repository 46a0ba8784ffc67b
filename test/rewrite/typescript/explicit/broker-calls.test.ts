// Other calls to a message's broker must find it as they did, and fail the handler only as they did.
import { describe, expect, it } from 'vitest';
import { plannedProject, saveAnswers } from '../publish-kit.js';

const WRITE = "await trx('loans').update({ id });";
const SAVE = "await db('loans').update({ id });";
const ADD = "await queue.add('due', { id }, { jobId: `due-${id}` });";
const REMOVE = 'await queue.remove(`due-${id}`);';
const DROP = 'await redis.del(`loan:${id}`);';
const PUBLISH = "channel.publish('loans', 'due', Buffer.from(id));";
const BUMP = "const [row] = await trx('loans').where({ id }).increment('version', 1).returning('*');";
const inCallback = (...body) => `await db.transaction(async (trx) => {\n${body.join('\n')}\n});`;

async function open(body, more = '') {
  const files = {
    'src/db.js': "exports.db = require('knex')({ client: 'pg' });\n",
    'src/queue.js': `const { Queue } = require('bullmq');
const Redis = require('ioredis');
exports.queue = new Queue('loans');
exports.mails = new Queue('mails');
exports.redis = new Redis();\n`,
    'src/loans.js': `const { db } = require('./db');
const { queue, mails, redis } = require('./queue');
let channel;
exports.start = async () => {
channel = await (await require('amqplib').connect('')).createConfirmChannel();
};
async function cancel(id) {\n${REMOVE}\n}
async function drop(id) {\n${DROP}\n}
async function tryToDrop(id) {\ntry {\n${DROP}\n} catch (error) {\nconsole.log(error);\n}\n}
exports.lend = async function lend(id, isOff) {\n${body}\n};\n${more}`,
  };
  const project = await plannedProject(files, ['bullmq', 'ioredis', 'amqplib'], null);
  saveAnswers(project.cwd, { entry: 'no', gap: 'as-is', 'repeat:ioredis:lpush': 'yes' });
  return project;
}

describe.each(['explicit', 'captured'])('the %s form', (form) => {
  const rewrite = async (body, more?) => {
    const project = await open(body, more);
    const result = await project.rewrite('lend', '--form', form);
    return { ...project, ...result, refusal: (result.reasons ?? []).map(({ message }) => message).join(' ') };
  };

  it.each([
    ['removes the job first', inCallback(WRITE, REMOVE, ADD)],
    ['removes it through a helper', inCallback(WRITE, ADD, 'await cancel(id);')],
    ['removes it on another branch', inCallback(WRITE, `if (isOff) ${REMOVE}\nelse ${ADD}`)],
    ['reads it back', inCallback(WRITE, ADD, 'await (await queue.getJob(`due-${id}`)).promote();')],
  ])('does not move a send out of a transaction that %s', async (_, body) => {
    expect((await rewrite(body)).refusal).toContain('works on its queue in that transaction');
  });

  const LOCK = "const row = await trx('loans').where({ id }).forUpdate().first();";
  it.each([
    [true, 'a counter', inCallback(BUMP, "await queue.add('due', { id, version: row.version });")],
    [true, 'the whole row', inCallback(BUMP, WRITE, "const data = { row };\nawait queue.add('due', data);")],
    [
      true,
      'what it has computed',
      inCallback(LOCK, 'const left = row.left - 1;', WRITE, "await queue.add('due', { left });"),
    ],
    [true, 'a value from a helper', inCallback('const { version } = await bump(trx, id);', 'await tell(version);')],
    [
      true,
      'a value that it has read back',
      inCallback(WRITE, "const row = await trx('loans').where({ id }).first();", "await queue.add('due', row);"),
    ],
    [
      false,
      'a value of another table',
      inCallback(WRITE, "const row = await trx('books').first();", "await queue.add('due', row);"),
    ],
    [
      true,
      'a value that it has written',
      inCallback("await trx('loans').where({ id }).update({ isOff });", "await queue.add('due', { id, isOff });"),
    ],
    [
      false,
      'only what has chosen the row',
      inCallback("await trx('loans').where({ isOff }).update({ due: 1 });", "await queue.add('due', { isOff });"),
    ],
    [
      true,
      'a row that is assigned later',
      inCallback(
        'let last;',
        'await timed(async () => {\nlast = await bump(trx, id);\n});',
        "await queue.add('due', last);",
      ),
    ],
    [
      true,
      'a property that is assigned',
      inCallback('const data = {};', 'data.row = await bump(trx, id);', "await queue.add('due', data);"),
    ],
    [
      false,
      'what a callback with the lock has only inserted',
      inCallback(
        `await timed(async () => {\nawait trx('books').insert({ isOff });\n${BUMP}\n});`,
        "await queue.add('due', { isOff });",
      ),
    ],
    [false, 'only ids', inCallback(BUMP, "await queue.add('due', { id: row.id, userId: row.user_id });")],
    [
      false,
      'a new row',
      inCallback("const [row] = await trx('loans').insert({ id }, '*');", "await queue.add('due', row);"),
    ],
    [false, 'the row after the commit', `const row = ${inCallback(BUMP, 'return row;')}\nawait queue.add('due', row);`],
  ])("leaves a send under its row's lock (%s) if it has %s", async (stays, _, body) => {
    const helpers = `async function bump(trx, id) {\n${BUMP}\nreturn row;\n}
async function tell(version) {\nawait queue.add('due', { version });\n}
async function timed(work) {\nawait work();\n}\n`;
    const { refusal, outcome } = await rewrite(body, helpers);
    expect([refusal.includes('keeps its messages in order'), outcome === 'written']).toEqual([stays, !stays]);
  });

  it.each([
    [true, `await exports.lend(id);\n${DROP}`],
    [false, `await exports.lend(id).catch(console.error);\n${DROP}`],
    [false, `${DROP}\nawait exports.lend(id);`],
  ])("withdraws (%s) an event by what the handler's caller does next", async (withdraws, caller) => {
    const { outcome, read } = await rewrite(`${SAVE}\n${ADD}`, `exports.serve = async (id) => {\n${caller}\n};\n`);
    expect([outcome, read('src/loans.js').includes('withdraw: true')]).toEqual(['written', withdraws]);
  });

  const change = (values, send) =>
    inCallback(`await trx('loans').where({ id }).${values};`, `await queue.add(${send});`);
  it.each([
    [true, "update({ state: 'lost' })", "'changed', { id, state: 'lost' }"],
    [true, "update({ state: 'lost' })", "'lost', { id }"],
    [true, 'del()', "'removed', { id }"],
    [false, "update({ state: 'lost' })", "'changed', { id, state: 'out' }"],
    [false, 'update({ seenAt: new Date() })', "'seen', { id }"],
  ])('keeps (%s) a send under its lock beside a transaction with %s and %s', async (stays, values, send) => {
    const body = change("update({ state: 'out' })", "'changed', { id, state: 'out' }");
    const { refusal, outcome } = await rewrite(body, `exports.lose = async (id) => {\n${change(values, send)}\n};\n`);

    expect([refusal.includes('keeps its messages in order'), outcome === 'written']).toEqual([stays, !stays]);
  });

  it.each([
    [true, 'function announce(id) {'],
    [false, 'async function announce(id) {'],
  ])('withdraws (%s) an event whose publisher is not awaited, and check agrees: %s', async (withdraws, head) => {
    const more = `${head}\n${PUBLISH}\n}\nexports.serve = async (id) => {\nawait exports.lend(id);\nawait channel.close();\n};\n`;
    const { outcome, read, run } = await rewrite(`${SAVE}\nannounce(id);`, more);

    expect([outcome, read('src/loans.js').includes('withdraw: true')]).toEqual(['written', withdraws]);
    expect((await run('check')).problems.filter(({ severity }) => severity === 'error')).toEqual([]);
  });

  it.each([
    ['would fail the handler', `${inCallback(WRITE, PUBLISH)}\nchannel.ack(isOff);`],
    ['closes its client', inCallback(WRITE, PUBLISH, 'await channel.close();')],
  ])('does not move a publish through amqplib if a later call %s', async (reason, body) => {
    expect((await rewrite(body)).refusal).toContain(reason);
  });

  it.each([
    [true, "{ repeat: { pattern: '0 * * * *' } }", 'removeRepeatableByKey'],
    [false, "{ repeat: { pattern: '0 * * * *' } }", 'getJobScheduler'],
    [false, '{ delay: 100 }', 'removeRepeatableByKey'],
  ])('refuses (%s) a job with %s beside %s', async (refuses, options, method) => {
    const add = `${SAVE}\nawait queue.add('due', { id }, ${options});`;
    const { refusal, outcome } = await rewrite(add, `exports.stop = (key) => queue.${method}(key);\n`);
    expect([refusal.includes('repeatable job'), outcome === 'written']).toEqual([refuses, !refuses]);
  });

  it.each([
    [false, ', { delay: 100 }'],
    [false, ', { ...(isOff && { delay: 100 }) }'],
    [false, ''],
    [true, ", { repeat: { pattern: '0 * * * *' } }"],
    [true, ', isOff'],
  ])(
    'refuses (%s) a job for whose wrapper, which passes `repeat` on, the options are "%s"',
    async (refuses, options) => {
      const more = [
        'async function enqueue(data, options = {}) {',
        '  const { repeat } = options;',
        "  await queue.add('due', data, { ...options, repeat: repeat ? { ...repeat, utc: true } : undefined });",
        '}',
        'exports.stop = (key) => queue.removeRepeatableByKey(key);\n',
      ].join('\n');
      const { refusal } = await rewrite(`${SAVE}\nawait enqueue({ id }${options});`, more);
      expect(refusal.includes('repeatable job')).toBe(refuses);
    },
  );

  it.each([
    ['(data, options, attempts = 3)', '{ attempts, repeat: options.repeat }', '{ repeat: { every: 900 } }'],
    ['(data, repeat)', '{ repeat }', '{ every: 900 }'],
  ])('refuses a job that repeats through a wrapper with the parameters %s', async (parameters, options, given) => {
    const more = `async function enqueue${parameters} {\nawait queue.add('due', data, ${options});\n}
exports.stop = (key) => queue.removeRepeatableByKey(key);\n`;
    expect((await rewrite(`${SAVE}\nawait enqueue({ id }, ${given});`, more)).refusal).toContain('repeatable job');
  });

  it.each([
    [true, '{ id, isOff }', 'deduplication: { id, ttl: 900, replace: true }'],
    [true, 'isOff', 'deduplication: { id, keepLastIfActive: true }'],
    [false, '{ id, userId: isOff }', 'deduplication: { id, ttl: 900, replace: true }'],
    [false, '{ id, isOff }', 'deduplication: { id, ttl: 900, replace: false }'],
  ])('refuses (%s) a job of %s with %s', async (refuses, data, option) => {
    const { refusal, outcome } = await rewrite(`${SAVE}\nawait queue.add('due', ${data}, { ${option} });`);
    expect([refusal.includes('replace a newer job'), outcome === 'written']).toEqual([refuses, !refuses]);
  });

  it('refuses beside a pool that lets no request wait', async () => {
    const { refusal } = await rewrite(`${SAVE}\n${ADD}`, 'exports.pool = { waitForConnections: false };\n');
    expect(refusal).toContain('Let the pool wait');
  });

  it('does not commit a transaction in an outage that then fails the handler', async () => {
    expect((await rewrite(`${inCallback(WRITE, ADD)}\n${DROP}`)).refusal).toContain('would fail the handler');
  });

  it.each([
    ["removes another queue's job", inCallback(WRITE, 'await mails.remove(id);', ADD)],
    ['has read the queue before', inCallback('await queue.getJob(id);', WRITE, ADD)],
    ['is followed by a call whose error is only logged', `${inCallback(WRITE, ADD)}\nawait tryToDrop(id);`],
  ])('moves a send out of a transaction that %s', async (_, body) => {
    const { run } = await rewrite(body);
    expect((await run('scan')).findings).toMatchObject([
      { stage: 'dual-publish', rewrite: { protection: 'all-writes' } },
    ]);
  });

  it('gets a fault from check once its transaction removes a job', async () => {
    const { run, read, write } = await rewrite(inCallback('console.info(id);', WRITE, ADD));
    expect((await run('check')).problems).toEqual([]);

    write('src/loans.js', read('src/loans.js').replace('console.info(id);', REMOVE));

    expect((await run('check')).problems).toMatchObject([
      { severity: 'error', message: expect.stringContaining('works on its queue') },
    ]);
  });

  it.each([
    ['although its event follows', `${SAVE}\n${ADD}\nconsole.info(id);`, 'console.info(id);', DROP],
    ['although its event follows', `${SAVE}\n${PUBLISH}\nchannel.ack(isOff);`, 'withdraw: true', 'idInBody: false'],
    ['keeps its messages in order', inCallback(BUMP, ADD), '{ id }, { jobId', '{ row }, { jobId'],
    [
      'finds an entry by its text',
      `${SAVE}\nawait redis.lpush('due', JSON.stringify({ id }));`,
      'async function cancel(',
      "exports.take = (id) => redis.lrem('due', 0, JSON.stringify({ id }));\nasync function cancel(",
    ],
  ])('gets the fault "%s" from check once a rewrite would differ', async (fault, body, before, after) => {
    const { run, read, write } = await rewrite(body, "exports.work = () => redis.brpop('due', 0);\n");
    expect((await run('check')).problems).toEqual([]);

    write('src/loans.js', read('src/loans.js').replace(before, after));

    expect((await run('check')).problems).toMatchObject([
      { severity: 'error', message: expect.stringContaining(fault) },
    ]);
  });

  it.each([
    [true, 'its options', `channel.sendToQueue('wait', Buffer.from(id), { expiration: '5000' });`, ''],
    [
      true,
      'a constant',
      `channel.publish('', 'wait', Buffer.from(id), { ...LATER });`,
      'const LATER = { expiration: 9 };',
    ],
    [
      true,
      "a publisher's argument",
      'tell(id, { expiration: 9 });',
      "function tell(id, options) {\nchannel.sendToQueue('wait', Buffer.from(id), options);\n}",
    ],
    [false, 'only its body', `channel.sendToQueue('due', Buffer.from(JSON.stringify({ expiration: id })), {});`, ''],
  ])('withdraws (%s) a message that has an expiration in %s', async (withdraws, _, publish, more) => {
    const { outcome, read } = await rewrite(`${SAVE}\n${publish}`, more);
    expect([outcome, read('src/loans.js').includes('withdraw: true')]).toEqual(['written', withdraws]);
  });

  it.each([
    [true, 'a command to Redis', `${SAVE}\n${ADD}\n${DROP}`],
    [true, 'a helper with such a command', `${SAVE}\n${ADD}\nawait drop(id);`],
    [true, 'a read of the queue', `${SAVE}\n${ADD}\nreturn { place: await queue.getWaitingCount() };`],
    [true, 'a command in the same try', `try {\n${SAVE}\n${ADD}\n${DROP}\n} catch (error) {\nconsole.log(error);\n}`],
    [false, 'a command whose error is only logged', `${SAVE}\n${ADD}\nawait tryToDrop(id);`],
    [false, 'a command that nothing awaits', `${SAVE}\n${ADD}\nredis.del(id).catch(console.error);`],
    [true, 'a wait for confirms', `${SAVE}\n${PUBLISH}\nawait channel.waitForConfirms();`],
    [true, 'a question to RabbitMQ', `${SAVE}\n${PUBLISH}\nreturn await channel.checkQueue('due');`],
    [true, 'an acknowledgement', `${SAVE}\n${PUBLISH}\nchannel.ack(isOff);`],
    [false, 'nothing else on its channel', `${SAVE}\n${PUBLISH}`],
    [false, 'the end of the connection', `${SAVE}\n${ADD}\nawait queue.close();`],
  ])('withdraws (%s) an event before %s', async (withdraws, _, body) => {
    const { outcome, read, run } = await rewrite(body);
    expect([outcome, read('src/loans.js').includes('withdraw: true')]).toEqual(['written', withdraws]);
    expect((await run('check')).problems.filter(({ severity }) => severity === 'error')).toEqual([]);
  });

  it.each([
    ['in a callback', inCallback(ADD, WRITE)],
    ['by hand', `const trx = await db.transaction();\n${ADD}\n${WRITE}\nawait trx.commit();`],
  ])('does not tie the message of a committed write to a later transaction %s', async (_, transaction) => {
    expect((await rewrite(`${SAVE}\n${transaction}`)).reasons).toMatchObject([{ code: 'mixed-transactions' }]);
  });

  it('does not tie a message to a transaction if its next write commits without that', async () => {
    expect((await rewrite(inCallback(ADD, SAVE, WRITE))).reasons).toMatchObject([{ code: 'mixed-transactions' }]);
  });

  it.each([
    [true, "redis.lrem('due', 0, JSON.stringify({ id }))"],
    [false, "redis.lrem('done', 0, JSON.stringify({ id }))"],
    [false, "redis.lrem('due', 0, id)"],
  ])('refuses (%s) an entry of a list beside %s', async (refuses, lookUp) => {
    const push = `${SAVE}\nawait redis.lpush('due', JSON.stringify({ id }));`;
    const { refusal } = await rewrite(
      push,
      `exports.work = () => redis.brpop('due', 0);\nexports.cancel = (id) => ${lookUp};\n`,
    );
    expect(refusal.includes('finds an entry by its text')).toBe(refuses);
  });
});

it('warns of a channel that is opened in the gap', async () => {
  const body = `${SAVE}\nconst own = await connection.createChannel();\nawait fetch(isOff);\n${PUBLISH.replace('channel', 'own')}`;
  const connect =
    "let connection;\nexports.connect = async () => {\nconnection = await require('amqplib').connect('');\n};\n";
  const result = await (await open(body, connect)).rewrite('lend');
  expect(JSON.stringify(result)).toContain('the write stays and the event is lost');
});

it.each([
  [true, "await Promise.all([row].map((each) => queue.add('due', { version: each.version })));"],
  [true, "await timed(async () => {\nawait queue.add('due', { row });\n});"],
  [false, "await timed(async () => {\nconsole.log(row);\nawait queue.add('due', { id });\n});"],
])("leaves a callback's send under its row's lock (%s) in %s", async (stays, send) => {
  const body = inCallback(
    "const [row] = await trx('loans').where({ id }).increment('version', 1).returning('*');",
    send,
  );
  const project = await open(body, 'async function timed(work) {\nawait work();\n}\n');

  const { outcome, reasons = [] } = await project.rewrite('lend', '--form', 'captured');

  const isForOrder = reasons.some(({ message }) => message.includes('keeps its messages in order'));
  expect([isForOrder, outcome === 'written']).toEqual([stays, !stays]);
});

describe('the default form', () => {
  const rewrite = async (body) => (await open(body)).rewrite('lend');

  // Each way from the lock to a variable, with each way from there to the message.
  const SET = "await trx('loans').where({ id }).update";
  const sources = {
    'a list that a callback fills': `const all = [];\nawait Promise.all([1].map(async () => {\n${BUMP}\nall.push(row);\n}));`,
    'a list that a loop fills': `const all = [];\nfor (const step of isOff) {\n${BUMP}\nall.push(row);\n}`,
    'a set': `const all = new Set();\n${BUMP}\nall.add(row.version);`,
    'a map in an object': `const state = { rows: new Map() };\n${BUMP}\nstate.rows.set(id, row);\nconst all = state.rows;`,
    'a merged object': `const all = [];\n${BUMP}\nObject.assign(all, row);`,
    'returned rows': `const all = ${SET}({ due: 1 }, '*');`,
    'items that a callback writes': `const all = isOff.items;\nawait Promise.all(all.map(async (item) => ${SET}({ due: item.due })));`,
    'items that a loop writes': `const all = isOff.items;\nfor (const { due } of all) ${SET}({ due });`,
    'a part of what is written': `const all = isOff.items;\nconst changes = { items: all };\n${SET}(changes);`,
  };
  const sends = {
    whole: "await queue.add('due', { all });",
    'in a loop': "for (const each of all) await queue.add('due', { each });",
  };
  const flows = Object.keys(sources).flatMap((source) => Object.keys(sends).map((send) => [source, send]));
  it.each(flows)("leaves a send under its row's lock if it has %s, sent %s", async (source, send) => {
    const { reasons } = await rewrite(inCallback(sources[source], sends[send]));
    expect(reasons[0].message).toContain('keeps its messages in order');
  });

  it.each([
    ['ids of the locked rows', `const all = [];\n${BUMP}\nall.push(row.id);`],
    [
      'items that only choose the rows',
      "const all = isOff;\nfor (const item of all) await trx('loans').where({ item }).del();",
    ],
  ])('moves a send that has only %s', async (_, before) => {
    expect((await rewrite(inCallback(before, sends.whole))).outcome).toBe('written');
  });
});

it('withdraws a deferred event before a read of Redis, as check expects', async () => {
  const { rewrite, read, run } = await open(`${SAVE}\n${ADD}\nawait redis.get('rate');\n${ADD}`);

  expect(await rewrite('lend')).toMatchObject({ outcome: 'written' });
  expect(read('src/loans.js')).toMatch(/defer: true,\s+withdraw: true/);
  expect((await run('check')).problems.filter(({ severity }) => severity === 'error')).toEqual([]);
});
