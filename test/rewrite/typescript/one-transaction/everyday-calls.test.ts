import { expect, it } from 'vitest';
import { closeGaps, closedProject, plannedProject, script } from '../publish-kit.js';

const head = `const { Queue } = require('bullmq');
const axios = require('axios');
const request = require('request');
const unknown = require('some-package');
const { LoggerUtil, getLogger, log } = require('@company/logging');
const debug = require('debug')('loans');
const queue = new Queue('loans');
const redis = new (require('ioredis'))();
const { RATES } = process.env;
function get(url) {
  return new Promise((resolve) => {
    request.get(url, (error, reply) => resolve(reply.body));
  });
}
function label(loan) {
  return loan.kind.describe();
}
async function cachedRates() {
  const rates = (await redis.get('rates')) ?? (await get(RATES));
  await redis.set('rates', rates);
  return rates;
}
async function findShelf(id) {
  const rate = await get(RATES);
  return db('shelves').where({ id, rate }).first();
}
async function findRemoteShelf(id) {
  const name = await get(RATES + id);
  return db('shelves').where({ name }).first();
}
async function tell(id) {
  const job = await queue.add('lent', { id });
  return { isSent: true, job };
}
function warn(job) {
  console.warn(\`Not sent: \${job?.name ?? 'unknown'}\`);
}
async function trySend(id) {
  try {
    const job = await queue.add('lent', { id });
    console.log(job);
    return job;
  } catch {
    return null;
  }
}
async function passOn(id) {
  return await trySend(id);
}
async function notify(id, options) {
  if (options?.atOnce) await unknown.run(id);
}
async function announce(id) {
  const shelf = await db('shelves').first();
  await queue.add('lent', { id, shelf });
}`;
const add = "await queue.add('lent', { id });";

/** Code between a write and its publish that needs no question. */
const harmless = {
  loggerClass: "LoggerUtil.log('lent', id);\n  LoggerUtil.error('late', id);",
  loggerFactory: "getLogger().info({ id });\n  flag.logger.child({ id }).warn('late');",
  logLevels: 'log.silly(id);\n  flag.logger.http(id);\n  flag.loggerService.warning(id);\n  console.log(id, flag);',
  debugFunction: "debug('lent %s', id);",
  meter: 'flag.lent.labels(id).inc();\n  flag.duration.observe(1);',
  mapped: 'const names = flag.map((each) => each.render(id));\n  console.log(names);',
  mappedPairs: 'flag = Object.fromEntries(flag.map(([key, template]) => [key, template(id)]));',
  predicate: 'flag = flag.filter((each) => each.owner.equals(id)).sort((a, b) => a.name.localeCompare(b.name));',
  packagePredicate: 'flag = flag.find((each) => unknown.matches(each));',
  mappedHelper: 'flag = flag.map((each) => label(each));',
  ownSet: 'const seen = { ids: new Set() };\n  flag.forEach((each) => seen.ids.add(each));',
  header: "const res = flag;\n  res.setHeader('location', id);",
  timeLimit: 'const stop = new AbortController();\n  setTimeout(() => stop.abort(), 500);',
  signedUrl: 'flag = await unknown.getSignedUrl(id);',
  cachedRequest: 'flag = await cachedRates();',
  requestInHelper: 'flag = await findShelf(id);',
  requestByOptions: "flag = await axios({ method: 'GET', url: '/rates' });",
  requestByConfig: "const config = { method: 'get', url: '/rates' };\n  flag = await axios.request(config);",
  omittedOptions: 'await notify(id);',
  reassignedList:
    "flag = flag.map(async (each) => await db('shelves').where(each).first());\n  flag = await Promise.all(flag);",
  body: "let response;\n  response = await fetch('/rates');\n  flag = await response.json();",
};

/** Code that looks much the same, and the question that it needs. */
const hazards = {
  givenOptions: ['await notify(id, flag);', 'external'],
  mappedPromises: ['await Promise.all(flag.map((each) => each.render(id)));', 'external'],
  keptPromises: [
    'const all = flag.map((each) => each.render(id));\n  console.log(all);\n  await Promise.all(all);',
    'external',
  ],
  mappedRequests: ['flag = flag.map((url) => axios.post(url));', 'external'],
  awaitedAudit: ['await flag.auditLogService.log(id);', 'external'],
  requestOfRow: ['flag = await findRemoteShelf(id);', 'external'],
  postByOptions: ["flag = await axios({ method: 'POST', url: '/rates' });", 'external'],
  changedOptions: [
    "const config = { url: '/rates' };\n  config.method = 'post';\n  flag = await axios(config);",
    'external',
  ],
};

const tag = "await db('books').where({ id: book.id }).update({ tags });";
const publishes = {
  loggedOutcome: ['const outcome = await tell(id);\n  if (!outcome.isSent) warn(outcome.job);', ''],
  writeAfterLoggedSend: [
    "const job = await passOn(id);\n  console.log(job);\n  await db('books').update({ status: 1 });",
    '',
  ],
  writeAfterTestedSend: ["if (await passOn(id)) await db('books').update({ status: 1 });", 'order'],
  unawaitedReads: ['announce(id).catch(console.error);', ''],
  uncaughtReads: ['announce(id);', 'unawaited'],
  newList: [`for (const book of flag) {\n    const tags = [];\n    tags.push(id);\n    ${tag}\n  }\n  ${add}`, ''],
  givenList: [
    `for (const book of flag) {\n    const tags = book.tags;\n    tags.push(id);\n    ${tag}\n  }\n  ${add}`,
    'deadlock',
  ],
  ownHook: ['db.addAfterCommitCallback(() => tell(id));', expect.stringContaining('closure')],
  usedOutcome: ["const outcome = await tell(id);\n  if (!outcome.isSent) throw new Error('lost');", 'result'],
};

it('asks about an everyday call only if it can do harm', async () => {
  const cases = [
    ...Object.entries(harmless).map(([name, body]) => [name, `${body}\n  ${add}`, '']),
    ...Object.entries(hazards).map(([name, [body, kind]]) => [name, `${body}\n  ${add}`, kind]),
    ...Object.entries(publishes).map((each) => each.flat()),
  ];
  const { cwd, obstacles } = await plannedProject(script(head, Object.fromEntries(cases)), ['bullmq']);
  const waiting = ['cachedRequest', 'requestInHelper', 'requestByOptions', 'requestByConfig', 'body'];
  const unknown = ['givenOptions', 'mappedPromises', 'keptPromises', 'awaitedAudit'];
  expect(Object.entries(await obstacles()).filter(([, kind]) => kind !== '')).toEqual([
    ...[...waiting, ...Object.keys(hazards)].filter((name) => !unknown.includes(name)).map((name) => [name, 'gap']),
    ['ownHook', expect.stringContaining('closure')],
  ]);
  closeGaps(cwd);
  expect(await obstacles()).toEqual(Object.fromEntries(cases.map(([name, , kind]) => [name, kind])));
});

it("leaves a call in the code's own transaction, unless the scope changes what follows it", async () => {
  const call = 'await unknown.run(id);';
  const own = (body) => `await db.transaction(async (trx) => { await trx('loans').insert({ id }); ${body} });`;
  const cases = [
    ['publishInside', own(`${call} ${add}`), ''],
    ['upload', own(`await new unknown.Upload(id).done(); ${add}`), ''],
    ['publishAfter', `${own(call)} ${add}`, ''],
    ['publishBefore', own(`${add} ${call} ${add}`), 'external'],
    ['writeBefore', `await db('books').insert({ id }); ${own(call)} ${add}`, 'external'],
    ['writeAfter', `${own(call)} await db('books').insert({ id }); ${add}`, 'external'],
    ['bypass', own(`await db('books').insert({ id }); ${call} ${add}`), expect.stringContaining('external')],
    ['rounds', `for (const round of id) { ${own(call)} } ${add}`, 'external'],
  ];
  const handlers = cases.map(([name, body]) => `exports.${name} = async function ${name}(id) { ${body} };`);
  const { obstacles } = await closedProject(script([head, ...handlers].join('\n'), {}), ['bullmq']);
  expect(await obstacles()).toEqual(Object.fromEntries(cases.map(([name, , kind]) => [name, kind])));
});

it('sends after a helper has made the topic, and asks nothing about that', async () => {
  const source = `const kafka = new (require('kafkajs').Kafka)({});
const producer = kafka.producer();
const admin = kafka.admin();
async function ensure(topic) {
  if (!(await admin.listTopics()).includes(topic)) await admin.createTopics({ topics: [{ topic }] });
}
async function tell(id) {
  await ensure('loans');
  await producer.send({ topic: 'loans', messages: [{ value: JSON.stringify({ id }) }] });
}`;
  const { rewrite, read } = await plannedProject(script(source, { lend: 'tell(id).catch(console.error);' }), [
    'kafkajs',
  ]);
  expect(await rewrite('lend')).toMatchObject({ outcome: 'written' });
  expect(read('src/loans.js')).toMatch(/captureCall\([^]*await ensure\('loans'\);\s*await \S*producer/);
});
