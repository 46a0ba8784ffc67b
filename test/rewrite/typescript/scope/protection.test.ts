import { describe, expect, it } from 'vitest';
import { outboxify } from '../../../cli/in-process.js';
import { kafka, nest, nestPackages, plannedProject, save, saveAnswers, script } from '../publish-kit.js';

// These tests are about verdicts, options and stages. The oracle runs such rewrites on real databases.

const head = `const { Queue } = require('bullmq');
const axios = require('axios');
const amqp = require('amqplib');
const queue = new Queue('loans');
const mail = new Queue('mail');
const logger = console;
const fs = require('node:fs');
const mailer = require('nodemailer').createTransport({});
const redis = new (require('ioredis'))();
const letter = {};
const byId = new Map();
let channel;
let tail = Promise.resolve();
exports.start = async () => { channel = await (await amqp.connect('')).createChannel(); };
async function findBook(id) {
  if (!byId.has(id)) byId.set(id, await db('books').where({ id }).first());
  return byId.get(id);
}
async function saveAndTell(id) {
  await db('books').insert({ id });
  await axios.post('/books');
}
async function saveTellAndMark(id) {
  await db('books').insert({ id });
  await axios.post('/books');
  await db('books').update({ id });
}
async function enqueueAndMark(id) {
  await queue.add('lent', { id });
  await db('books').update({ id });
  await axios.post('/queued');
}
async function announceLater(id) {
  await queue.add('lent', await db('books').where({ id }).first());
}
function sendAndTell(id) {
  channel.sendToQueue('lent', Buffer.from(id));
  return axios.post('/sent');
}
async function sendLaterAndTell(id) {
  await db('books').where({ id }).first();
  channel.sendToQueue('lent', Buffer.from(id));
  await axios.post('/sent');
}
function answer(out, body) {
  return out.status(200).json(body);
}
function inTime(work, timer) {
  return Promise.race([work, timer]);
}
function writeReceipt(id) {
  return fs.writeFileSync('receipt', id);
}
exports.other = (id) => Promise.all([sendLaterAndTell(id), findBook(id), saveAndTell(id), saveTellAndMark(id), enqueueAndMark(id), axios.get('/')]);`;
const add = "await queue.add('lent', { id });";
const second = "await db('books').insert({ id });";
const call = "await axios.post('/hook');";

/** The code after the first write, and the protection, the options and the number of commits that it gets. */
const cases = {
  plain: [add, 'all-writes'],
  twoWrites: [`${second}\n  logger.info(id);\n  await findBook(id);\n  ${add}`, 'last-write'],
  laterWork: [`${add}\n  ${second}\n  ${call}`, 'all-writes'],
  result: [
    "const job = await queue.add('lent', { id });\n  await job.waitUntilFinished();",
    'all-writes',
    'withdraw: true',
  ],
  throwing: [`if (flag) throw new Error('late');\n  ${add}`, 'all-writes'],
  callBeforeLastWrite: [`${call}\n  ${second}\n  ${add}`, 'last-write'],
  bothBranches: [`${call}\n  if (flag) ${second}\n  else await db('books').del();\n  ${add}`, 'last-write'],
  callInBranch: [`if (flag) {\n    ${call}\n    ${second}\n  }\n  ${add}`, 'last-write', '', 1],
  loopOfWrites: [`for (const each of flag) await db('books').insert(each);\n  ${add}`, 'last-write'],
  unawaitedWrite: [`db('books').insert({ id }).then(logger.info);\n  ${add}`, 'last-write'],
  ownTransaction: [`await db.transaction((trx) => trx('books').insert({ id }));\n  ${add}`, 'last-write'],
  cacheRead: [`flag = await redis.get(id);\n  ${add}`, 'all-writes'],
  notice: [`await mailer.sendMail({ to: flag.address });\n  ${add}`, 'all-writes'],
  sharedNotice: [`letter.to = flag;\n  await mailer.sendMail({ ...letter });\n  ${add}`, 'gap'],
  changedNotice: [`await mailer.sendMail({ to: flag.address });\n  flag.address = '';\n  ${add}`, 'gap'],
  gap: [`${call}\n  ${add}`, 'gap'],
  twoCalls: [`${call}\n  await axios.get('/rates');\n  ${add}`, 'gap'],
  optionalLastWrite: [`${call}\n  if (flag) ${second}\n  ${add}`, 'conditional', '', 1],
  eviction: [`byId.delete(id);\n  ${add}`, 'all-writes'],
  cacheFill: [`byId.set(id, flag);\n  ${add}`, 'all-writes'],
  responseInHelper: [`const sent = answer(flag, id);\n  ${add}\n  return sent;`, 'gap'],
  plainResponse: [`flag.json({ id });\n  ${add}`, 'all-writes'],
  keptResponse: [`const sent = flag.status(200).json(id);\n  ${add}\n  return sent;`, 'gap'],
  fileInHelper: [`const written = writeReceipt(id);\n  ${add}\n  return written;`, 'gap'],
  readWithTimeout: [`await db('books').first().timeout(200);\n  ${add}`, 'gap'],
  racedRead: [`await Promise.race([db('books').first(), flag]);\n  ${add}`, 'gap'],
  readInTime: [`await inTime(db('books').first(), flag);\n  ${add}`, 'gap'],
  writeWithTimeout: [`await db('books').del().timeout(200, { cancel: true });\n  ${add}`, 'last-write'],
  callInSharedHelper: [`await saveAndTell(id);\n  ${add}`, 'gap'],
  callBeforeLastWriteOfSharedHelper: [`await saveTellAndMark(id);\n  ${add}`, 'last-write', '', 1],
  twoSends: [`${add}\n  await mail.add('lent', { id });`, 'all-writes', "defer: ['loans']"],
  loopOfSends: ["for (const each of flag) await queue.add('lent', each);", 'all-writes', 'defer: true'],
  parallelSends: ["await Promise.all(flag.map((each) => queue.add('lent', each)));", 'all-writes'],
  caughtSends: [
    "try {\n    for (const each of flag) await queue.add('lent', each);\n  } catch (error) {\n    return 'failed';\n  }",
    'all-writes',
    'defer: true',
    1,
  ],
  neededFirstSend: [
    `const job = await mail.add('lent', { id });\n  await job.getState();\n  ${add}`,
    'gap',
    'withdraw: true',
  ],
  writeAfterSendInHelper: ['await enqueueAndMark(id);', 'all-writes', '', 1],
  undone: [
    `try {\n    ${add}\n  } catch (error) {\n    await db('loans').del();\n    throw error;\n  }`,
    'all-writes',
    'withdraw: true',
  ],
  retried: [
    `for (let n = 0; n < 3; n += 1) {\n    try {\n      ${add}\n      break;\n    } catch (error) {\n      logger.warn(error);\n    }\n  }`,
    'all-writes',
  ],
  logged: [`try {\n    ${add}\n  } catch (error) {\n    logger.error(error);\n  }`, 'all-writes'],
  caughtSynchronousSend: [
    "try {\n    channel.sendToQueue('lent', Buffer.from(id));\n  } catch {\n    return 'failed';\n  }",
    'all-writes',
    '',
    1,
  ],
  caughtSynchronousSends: [
    "try {\n    channel.sendToQueue('lent', Buffer.from(id));\n    channel.sendToQueue('due', Buffer.from(id));\n  } catch {\n    return 'failed';\n  }",
    'all-writes',
    "defer: ['lent']",
    1,
  ],
  transactionAfterSynchronousSend: [
    "for (const each of flag) {\n    await db.transaction((trx) => trx('books').insert(each));\n    channel.sendToQueue('lent', Buffer.from(id));\n  }\n  if (id) channel.sendToQueue('lent', Buffer.from(id));",
    'last-write',
    '',
    1,
  ],
  tryAfterSynchronousSend: [
    `channel.sendToQueue('lent', Buffer.from(id));\n  try {\n    ${add}\n  } catch (error) {\n    logger.error(error);\n  }`,
    'gap',
  ],
  callAfterSynchronousSend: ['await sendAndTell(id);', 'gap', 'sendFirst: true'],
  callAfterLateSynchronousSend: ['sendLaterAndTell(id).catch(logger.error);', 'all-writes', '', 1],
  outcomeIsChecked: [
    "const isSent = await queue.add('lent', { id }).then(() => true, () => false);\n  if (!isSent) await axios.post('/lent');",
    'all-writes',
    'withdraw: true',
  ],
  eachSendIsCaught: [
    `for (const each of flag) {\n    try {\n      ${add}\n    } catch {\n      each.hasFailed = true;\n    }\n  }`,
    'gap',
  ],
  responseInCatch: [
    `try {\n    ${second}\n  } catch {\n    return void (await axios.post('/failed'));\n  }\n  ${add}`,
    'gap',
  ],
  unknownCall: [`await flag.run(id);\n  ${add}`, 'conditional'],
  unawaitedCall: [`axios.post('/hook').catch(logger.error);\n  ${add}`, 'all-writes'],
  callInBothBranches: [`if (flag) ${call}\n  else await redis.incr(id);\n  ${add}`, 'gap'],
  unawaitedPublisher: ['announceLater(id).catch(logger.error);', 'all-writes'],
};

const bodies = Object.fromEntries(Object.entries(cases).map(([name, [body]]) => [name, body]));
const packages = ['bullmq', 'axios', 'amqplib'];

function scopeOf(patch) {
  const added = patch
    .split(/^(?=diff --git)/m)
    .filter((file) => file.startsWith('diff --git a/src/loans.js'))
    .flatMap((file) => file.split('\n').filter((line) => line.startsWith('+')))
    .join('\n');
  return {
    options: (added.match(/(?:defer|holds|sendFirst|withdraw): (?:\[.*?\]|[\w'-]+)/g) ?? []).join(', '),
    commits: added.split('await commitSoFar(').length - 1,
  };
}

describe('the default rewrite', async () => {
  const { cwd, run, write } = await plannedProject(script(head, bodies), packages);
  saveAnswers(cwd, { 'entry:src/loans.js:sendAndTell': 'no', 'entry:src/loans.js:sendLaterAndTell': 'no' });
  const { findings } = await run('scan');

  it.each(Object.entries(cases))('%s', async (name, [, protection, options = '', commits = 0]) => {
    const own = findings.filter(({ handler }) => handler.name === name).map(({ rewrite }) => rewrite);
    const rewrite = own.find((each) => each.protection === 'gap') ?? own[0];
    expect(rewrite.protection).toBe(protection);
    expect((rewrite.questions ?? []).map(({ id }) => id)).toEqual(
      protection === 'gap' ? [`gap:src/loans.js:${name}`] : [],
    );
    // A rewrite analyses its file again, so the other handlers are left out.
    write('src/loans.js', script(head, { [name]: bodies[name] })['src/loans.js']);
    const result = await run('rewrite', name, '--to', 'dual-publish', '--answer', 'gap=as-is');
    expect(result).toMatchObject({ outcome: 'dry-run', reasons: [] });
    expect(scopeOf(result.patch)).toEqual({ options, commits });
  });
});

it('commits where the code has just waited, so that no other request comes between two of its statements', async () => {
  const post = "await fs.promises.writeFile('letter', letter);";
  const last = `if (flag) ${second}\n  ${add}`;
  const { run } = await plannedProject(
    script(head, {
      filled: `letter.to = id;\n  flag && (${post.slice(0, -1)});\n  ${last}`,
      guarded: `if (!letter.isBusy) {\n    letter.isBusy = true;\n    ${post}\n  }\n  ${last}`,
    }),
    packages,
  );
  const patchOf = async (name) => (await run('rewrite', name, '--to', 'dual-publish', '--answer', 'gap=as-is')).patch;
  expect(await patchOf('filled')).toMatch(/commitSoFar\(\);\n\+ +letter\.to = id/);
  expect(await patchOf('guarded')).toMatch(/commitSoFar\(\);\n\+ +if \(!letter\.isBusy\)/);
});

it('refuses a send in a transaction that goes on with its answer, since nothing would save it', async () => {
  const inTransaction = (work) =>
    `return db.transaction(async (trx) => {\n    await trx('books').insert({ id });\n    ${work}\n  });`;
  const handlers = {
    jobId: inTransaction("return (await queue.add('lent', { id })).id;"),
    caught: inTransaction(`try {\n      ${add}\n    } catch {\n      await trx('books').update({ id });\n    }`),
  };
  const { run } = await plannedProject(script(head, handlers), packages);
  for (const name of Object.keys(handlers))
    expect((await run('rewrite', name, '--to', 'dual-publish', '--answer', 'gap=as-is')).reasons).toEqual([
      { code: 'nothing-to-protect', message: expect.stringMatching(/Move 'queue\.add.* to directly after the commit/) },
    ]);
});

it('recovers a failed send whatever a caller does with an error, since that gets none', async () => {
  const caller = `exports.serve = async (ctx) => {\n  try {\n    await exports.lend(ctx.id);\n  } catch (error) {\n    await db('loans').del();\n  }\n};`;
  const { run } = await plannedProject(script(`${head}\n${caller}`, { lend: add }), packages);
  const { patch, notes } = await run('rewrite', 'lend', '--to', 'dual-publish');
  expect(patch).toMatch(/^\+.*dualPublish\(\w+, async/m);
  expect(notes.join()).toContain('Recovery sends stored events that stay unsent');
});

it('keeps an answer about a gap for its handler alone', async () => {
  const { run, rewrite } = await plannedProject(script(head, { one: bodies.gap, second: bodies.gap }), packages);
  expect(await rewrite('one', '--answer', 'gap=as-is')).toMatchObject({ outcome: 'written' });
  const { questions } = await run('rewrite', 'second', '--to', 'dual-publish');
  expect(questions.map(({ id }) => id)).toEqual(['gap:src/loans.js:second']);
});

it('states the protection from the code, and keeps a gap as a finding at outbox-only', async () => {
  const { run, rewrite } = await plannedProject(
    script(head, { gap: bodies.gap, last: bodies.callBeforeLastWrite }),
    packages,
  );
  const states = async () => {
    const { findings, safe } = await run('scan');
    return [
      ...findings
        .filter(({ stage }) => stage !== 'legacy')
        .map(({ stage, rewrite }) => `${stage} ${rewrite.protection}`),
      ...safe.flatMap(({ protection }) => (protection === undefined ? [] : `safe ${protection}`)),
    ];
  };
  await rewrite('gap', '--answer', 'gap:src/loans.js:gap=as-is');
  await rewrite('last');
  expect(await states()).toEqual(['dual-publish gap', 'dual-publish last-write']);
  for (const name of ['gap', 'last']) await run('rewrite', name, '--to', 'outbox-only', '--force', 'test', '--write');
  expect(await states()).toEqual(['outbox-only gap', 'safe last-write']);
  const { handlers } = await run('status');
  expect(handlers.filter(({ protection }) => protection !== undefined)).toMatchObject([
    { name: 'gap', stage: 'outbox-only', protection: 'gap' },
    { name: 'last', stage: 'outbox-only', protection: 'last-write' },
  ]);
});

it('counts a gap in the summary of a scan, and fails check only for a new one', async () => {
  const handlers = script(head, { gap: bodies.gap, plain: add });
  const { cwd, run, rewrite, read, write } = await plannedProject(handlers, packages);
  for (const name of ['gap', 'plain']) await rewrite(name, '--answer', 'gap=as-is');
  expect((await outboxify(['scan'], { cwd })).stdout).toContain(
    ', 1 can still lose an event in a gap, 1 stores the event and still publishes it',
  );
  expect((await outboxify(['status'], { cwd })).stdout).toMatch(/^ +stated +gap: gap /m);
  await run('check', '--update-baseline');
  expect((await run('check')).problems).toEqual([]);
  const [before, plain] = read('src/loans.js').split('function plain');
  write('src/loans.js', `${before}function plain${plain.replace(save, '').replace('{\n', `{\n  ${save}\n`)}`);
  expect((await run('check')).problems).toMatchObject([
    { rule: 'stage-regression', message: expect.stringMatching(/^'plain' .* now has a gap/) },
    { rule: 'protection-untrue', message: expect.stringMatching(/^'plain' .* commits outside the scope/) },
  ]);
});

it('states the last write once another one is added before the scope', async () => {
  const { run, rewrite, read, write } = await plannedProject(script(head, { one: add }), packages);
  const protection = async () =>
    (await run('scan')).findings.find(({ handler }) => handler.name === 'one').rewrite.protection;
  await rewrite('one');
  expect(await protection()).toBe('all-writes');
  const [before, one] = read('src/loans.js').split('function one');
  write('src/loans.js', `${before}function one${one.replace('{\n', `{\n  ${second}\n`)}`);
  expect(await protection()).toBe('last-write');
});

it('refuses outbox-only for code that needs the answer of the broker', async () => {
  const { run, rewrite } = await plannedProject(script(head, { result: bodies.result }), packages);
  await rewrite('result');
  const { reasons } = await run('rewrite', 'result', '--to', 'outbox-only', '--force', 'test');
  expect(reasons.map(({ code }) => code)).toEqual(['publish-result-used']);
});

it("asks where each call belongs after 'close', and takes a stored answer about a call for that", async () => {
  const { run, read } = await plannedProject(script(head, { gap: bodies.gap }), packages);
  const command = ['rewrite', 'gap', '--to', 'dual-publish'];
  const { questions, notes = [] } = await run(...command, '--answer', 'gap:src/loans.js:gap=close');
  expect(notes.join()).not.toContain('was not used');
  expect(questions.map(({ choices }) => choices.map(({ value }) => value))).toEqual([['after', 'inside']]);
  expect(questions[0].choices[0].text).toContain('If it fails, the messages after it are still sent.');
  await run(...command, '--answer', `${questions[0].id}=after`, '--write');
  expect(read('src/loans.js')).toContain("afterCommit(() => axios.post('/hook'))");
  expect((await run('status')).redo).toBeUndefined();
});

it('moves dualPublish to storeOnly one handler at a time, imports only what is used, and takes it back', async () => {
  const { run, rewrite, read } = await plannedProject(script(head, { lend: add, renew: add }), packages);
  const imported = () =>
    /const \{([^}]*)\} = require\('.\/outbox/.exec(read('src/loans.js'))[1].match(/dualPublish|storeOnly/g);
  const stages = async () =>
    (await run('status')).handlers.flatMap(({ name, stage }) => (stage === 'legacy' ? [] : `${name} ${stage}`)).sort();
  const moveOn = (name) => run('rewrite', name, '--to', 'outbox-only', '--force', 'test', '--write');
  const original = read('src/loans.js');
  await rewrite('lend');
  await rewrite('renew');
  await moveOn('lend');
  expect([imported(), await stages()]).toEqual([
    ['dualPublish', 'storeOnly'],
    ['lend outbox-only', 'renew dual-publish'],
  ]);
  await moveOn('renew');
  expect([imported(), await stages()]).toEqual([['storeOnly'], ['lend outbox-only', 'renew outbox-only']]);
  await run('rewrite', 'lend', '--undo', '--write');
  expect(await stages()).toEqual(['lend dual-publish', 'renew outbox-only']);
  for (const name of ['renew', 'lend', 'renew']) await run('rewrite', name, '--undo', '--write');
  expect(read('src/loans.js')).toBe(original);
});

it('takes a listener that starts in the next turn, and leaves its emitter and options as they are', async () => {
  const listener = `import { EventEmitter2, OnEvent } from '@nestjs/event-emitter';
@Injectable()
export class Bridge {
  constructor(@Inject('BUS') private readonly bus: ClientProxy) {}
  @OnEvent('lent', { async: true })
  async pass(id: number) {
    this.bus.emit('lent', { id });
  }
}`;
  const handlers = { emits: "this.events.emit('lent', id);", awaits: "await this.events.emitAsync('lent', id);" };
  const { rewrite, read } = await plannedProject(nest('private readonly events: EventEmitter2', handlers, listener), [
    ...nestPackages,
    '@nestjs/event-emitter',
  ]);
  for (const name of ['Loans.emits', 'Loans.awaits']) expect((await rewrite(name)).reasons).toEqual([]);
  for (const kept of ['{ async: true })', ...Object.values(handlers)]) expect(read('src/loans.ts')).toContain(kept);
});

describe('with Sequelize', () => {
  const patchOf = async (helpers, work) => {
    const source = `const { Sequelize } = require('sequelize');
const { Queue } = require('bullmq');
const fs = require('fs/promises');
const sequelize = new Sequelize('postgres://localhost/library');
const Loan = sequelize.define('Loan', {});
const Entry = sequelize.define('Entry', {});
const queue = new Queue('loans');
const titles = new Map();
exports.titleOf = (id) => titles.get(id);
${helpers}
exports.lend = async function lend(req) {
  ${work}
  await queue.add('lent', {});
};`;
    const dependencies = { sequelize: '*', pg: '*', bullmq: '*', axios: '*' };
    const files = { 'package.json': JSON.stringify({ name: 'library', dependencies }), 'src/loans.js': source };
    const { run } = await plannedProject(files, []);
    return (await run('rewrite', 'lend', '--to', 'dual-publish', '--answer', 'gap=as-is')).patch;
  };
  const register = (body) => `async function register(card) {\n  ${body}\n  await Loan.create({});\n}`;
  const registers = 'await register(await req.user.getCard());';
  const post = "await fs.rm('card');";

  it.each([
    ['a write', `await card.update({ used: true });\n  ${post}`],
    ['an unresolved call', `await card.addOwner({ used: true });\n  ${post}`],
    ['one in the round before', `for (const each of card.ids) {\n    ${post}\n    await card.addOwner(each);\n  }`],
  ])('commits %s on a row of unknown origin before a change to a file', async (_, body) => {
    const patch = await patchOf(register(body), registers);
    expect(patch).toMatch(/\+ +await commitSoFar\(\);\n +await fs\.rm/);
    expect(patch).toContain("protection: 'last-write'");
  });

  it('commits in a shared helper only for default scopes', async () => {
    const shared = `${register(`await card.addOwner(1);\n  ${post}`)}\nexports.other = (card) => register(card);`;
    expect(await patchOf(shared, registers)).toMatch(/\+ +await commitSoFar\(\{ ifQuiet: true \}\);\n +await fs/);
  });

  it('holds no write if no commit fits after an unresolved call in its helper', async () => {
    const body = 'await attach(card);';
    const attach = `async function attach(card) {\n  await card.addOwner(1);\n  ${post}\n}`;
    const other = 'exports.other = (card) => Promise.all([register(card), attach(card)]);';
    const patch = await patchOf(`${attach}\n${register(body)}\n${other}`, registers);
    expect(patch).toMatch(/^ +await register.*\n[^]*protection: 'gap'/m);
  });

  it.each([
    ['removes a file', 'Loan.afterCreate((loan) => fs.rm(loan.id));', 'gap'],
    ['is named', "function forget(loan) { fs.rm(loan.id); }\nLoan.addHook('afterCreate', forget);", 'gap'],
    ['makes a request', "Loan.afterCreate(() => fetch('/'));", 'gap'],
    ['may make a request', "Loan.afterCreate((loan) => loan.tells && fetch('/'));", 'conditional'],
    ['writes', 'Loan.afterCreate(async () => { await Entry.create({}); });', 'last-write'],
  ])('does not state all-writes beside a hook that %s', async (_, hook, protection) => {
    expect(await patchOf(hook, 'await Loan.create({});')).toContain(`protection: '${protection}'`);
  });

  it('counts a call that writes several tables as several writes', async () => {
    expect(await patchOf('', 'await Loan.create(req.body, { include: [Entry] });')).toContain(
      "protection: 'last-write'",
    );
  });
});

it('leaves a guard that the runtime cannot repeat in its place, in a publisher that is not async', async () => {
  const publisher = `function tell(id) {
  if (!channel || !isConnected) throw new Error('not connected');
  channel.sendToQueue('lent', Buffer.from(id));
}`;
  const { run } = await plannedProject(script(`${head}\n${publisher}`, { lend: 'tell(id);' }), packages);
  const { patch } = await run('rewrite', 'lend', '--to', 'dual-publish');
  expect(patch).toMatch(/^ +if \(!channel \|\| !isConnected\) throw/m);
  expect(patch).toContain('capture(amqpBus, channel)');
});

it('states last-write for a loop of transactions, and all-writes for a loop in one', async () => {
  const insert = "await trx('books').insert(each);";
  const handlers = `exports.apart = async function apart(id, flag) {
  for (const each of flag) await db.transaction(async (trx) => { ${insert} });
  ${add}
};
exports.together = async function together(id, flag) {
  await db.transaction(async (trx) => { for (const each of flag) ${insert} });
  ${add}
};`;
  const { findings } = await (await plannedProject(script(`${head}\n${handlers}`, {}), packages)).run('scan');
  const protectionOf = (name) => findings.find(({ handler }) => handler.name === name).rewrite.protection;
  expect([protectionOf('apart'), protectionOf('together')]).toEqual(['last-write', 'all-writes']);
});

it('keeps a handler that is not async so', async () => {
  const lend = "exports.chained = (id) => db('loans').insert(JSON.parse(id)).then(() => queue.add('lent', { id }));";
  const { rewrite, read } = await plannedProject(script(`${head}\n${lend}`, {}), packages);
  expect(await rewrite('chained')).toMatchObject({ outcome: 'written' });
  expect(read('src/loans.js')).toMatch(/: true,?\s*}, \(\) => db\('loans'\)/);
});

it('commits before each read if the pool gives its statements a timeout', async () => {
  const files = script(head, { read: `await db('books').first();\n  ${add}`, plain: add });
  const db = files['src/db.js'].replace("'pg'", "'pg', connection: { query_timeout: 800 }");
  const { findings } = await (await plannedProject({ ...files, 'src/db.js': db }, packages)).run('scan');
  const protectionOf = (name) => findings.find(({ handler }) => handler.name === name).rewrite.protection;
  expect([protectionOf('read'), protectionOf('plain')]).toEqual(['gap', 'all-writes']);
  expect(JSON.stringify(findings)).toContain('the client may time that read out');
});

it("does not take one statement's timeout for the pool's", async () => {
  const other = "exports.report = (client) => client.query({ text: 'SELECT 1', query_timeout: 800 });";
  const { run } = await plannedProject(
    script(`${head}\n${other}`, { read: `await db('books').first();\n  ${add}` }),
    packages,
  );
  const { findings } = await run('scan');
  expect(findings.find(({ handler }) => handler.name === 'read').rewrite.protection).toBe('all-writes');
});

it.each([
  ['a list', "tagSchema.post(['save', 'updateOne'], forget);", ''],
  ['a pattern', 'tagSchema.post(/^update/, () => names.del(1));', ''],
  [
    'a plugin',
    "tagSchema.plugin(require('./plugin'));",
    "module.exports = (schema) => { schema.post('updateOne', () => names.del(1)); };",
  ],
])('sees the cache that a hook of Mongoose clears, if %s registers it', async (_, registration, plugin) => {
  const cache = "const { names } = require('./cache');";
  const source = `const mongoose = require('mongoose');
const { Queue } = require('bullmq');
${cache}
const queue = new Queue('tags');
const tagSchema = new mongoose.Schema({});
function forget() { return names.del('all'); }
${registration}
const Tag = mongoose.model('Tag', tagSchema);
exports.start = () => mongoose.connect(process.env.MONGO_URL);
exports.rename = async function rename(id) {
  await Tag.updateOne({ id }, { name: 'new' });
  await queue.add('renamed', { id });
};`;
  const files = {
    'package.json': JSON.stringify({ name: 'tags', dependencies: { mongoose: '8', bullmq: '5' } }),
    'src/cache.js':
      'const names = new (require("ioredis"))();\nmodule.exports = { names, nameOf: (id) => names.get(id) };',
    'src/plugin.js': `${cache}\n${plugin}`,
    'src/tags.js': source,
  };
  const { findings } = await (await plannedProject(files, [])).run('scan');
  expect(findings.map(({ rewrite }) => rewrite.protection)).toEqual(['conditional']);
});

it('names the call of a gap and the call that passes a secret, and mentions no relay that the service lacks', async () => {
  const helpers = `const far = new Queue('far', { connection: { host: 'far' } });
async function enqueue(data) { await far.add('mail', data); }`;
  const { run } = await plannedProject(
    script(`${head}\n${helpers}`, {
      shared: `await saveAndTell(id);\n  ${add}`,
      invite: 'const { inviteLink: link } = flag;\n  await enqueue({ link });',
    }),
    packages,
  );
  const notesOf = async (name) =>
    (await run('rewrite', name, '--to', 'dual-publish', '--answer', 'gap=as-is')).notes.join('\n');
  const [shared, invite] = [await notesOf('shared'), await notesOf('invite')];
  expect.soft(shared).toMatch(/Protection: gap\..*axios\.post\('\/books'\)/);
  expect.soft(invite).toMatch(/'enqueue\({ link }\)' \S+ appears to contain a secret \('inviteLink'\)/);
  expect.soft(invite).not.toContain('several connections');
});

it('offers a queue to recovery once, also if its publisher connects first', async () => {
  const jobs = `class Jobs {
  constructor() {
    this.builds = new Queue('builds');
  }
  async start(id) {
    await this.builds.waitUntilReady();
    return this.builds.add('build', { id });
  }
  stop(id) {
    return this.builds.add('stop', { id });
  }
}
const jobs = new Jobs();`;
  const handlers = { begin: 'await jobs.start(id);', end: 'await jobs.stop(id);' };
  const { rewrite, read } = await plannedProject(script(`${head}\n${jobs}`, handlers), packages);
  for (const name of ['begin', 'end']) expect(await rewrite(name)).toMatchObject({ outcome: 'written' });
  expect(read('src/loans.js').match(/recoverWith\(/g)).toHaveLength(1);
});

it('gives a queue no connection of its own for options that a function returns to a decorator', async () => {
  const module = `import { Module } from '@nestjs/common';
import { BullModule } from '@nestjs/bull';
import { loanOptions } from './options';
@Module({ imports: [BullModule.forRoot({ redis: { host: 'near' } }), BullModule.registerQueue(loanOptions())] })
export class AppModule {}`;
  const imports = "import { InjectQueue } from '@nestjs/bull';\nimport { Queue } from 'bull';";
  const patchOf = async (options) => {
    const files = {
      ...nest(
        "@InjectQueue('loans') private readonly queue: Queue",
        { lend: "await this.queue.add('lent', { id });" },
        imports,
      ),
      'src/app.module.ts': module,
      'src/options.ts': `export function loanOptions() {\n  return { name: 'loans', ${options} };\n}`,
    };
    const { run } = await plannedProject(files, [...nestPackages, '@nestjs/bull', 'bull']);
    return (await run('rewrite', 'Loans.lend', '--to', 'dual-publish')).patch;
  };
  expect(await patchOf("redis: { host: 'far' }")).toContain("connection: 'loans'");
  expect((await patchOf('prefix: undefined')).includes("connection: 'loans'")).toBe(false);
});

it('says that an event follows a transaction which a caught error has aborted', async () => {
  const toHandler = (name, reaction) => `exports.${name} = async function ${name}(ids) {
  await db.transaction(async (trx) => {
    const failed = [];
    for (const id of ids) {
      try {
        await trx('loans').insert({ id });
      } catch (error) {
        ${reaction}
      }
    }
    await tell('lent', { ids, failed });
  });
  await tell('counted', { ids });
};`;
  const inside = toHandler('inside', 'failed.push(id);').replace("await tell('counted', { ids });", '');
  const head = [kafka, toHandler('goesOn', 'failed.push(id);'), toHandler('throws', 'throw new Error(id);'), inside];
  const app = await plannedProject(script(head.join('\n'), {}), ['kafkajs']);
  const preview = async (name) =>
    JSON.stringify(await app.run('rewrite', name, '--to', 'dual-publish', '--answer', 'gap=as-is'));
  expect(await preview('goesOn')).toMatch(/"dry-run".*rolls back the whole transaction/);
  expect(await preview('inside')).toMatch(/"dry-run".*rolls back the whole transaction.*no longer sent/);
  expect(await preview('throws')).toMatch(/^(?!.*rolls back the whole transaction).*"dry-run"/);
});
