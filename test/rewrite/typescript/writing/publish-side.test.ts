import { expect, test } from 'vitest';
import { closedProject, project, kafka, nest, nestPackages, plannedProject, save, script } from '../publish-kit.js';

// What the generated code does at run time is in test/services/rewrite/repeated-calls.test.ts.

const used = 'publish-result-used';
const bullmq = `const { Queue } = require('bullmq');
const queue = new Queue('reminders');
const remind = (id) => queue.add('remind', { id });`;

test('a result is followed through lists, helpers and callers, and asked about where it escapes', async () => {
  const head = `${bullmq}
const idOf = (job) => job.id;
const finish = (job) => job.waitUntilFinished();
exports.callers = [async () => { await exports.unread(1); }, async () => finish(await exports.waited(1)),
  async () => (await exports.boxed(1)).job.finished()];`;
  const { obstacles, agree } = await closedProject(
    script(head, {
      unread: 'return remind(id);',
      waited: 'return remind(id);',
      boxed: 'return { job: await remind(id) };',
      escapes: 'return remind(id);',
      listed: 'const jobs = await Promise.all(flag.map((each) => remind(each)));\nreturn jobs.map((job) => job.id);',
      paired: "const [row, job] = await Promise.all([db('books').first(), remind(id)]);\nreturn row.due + job.name;",
      bulk: "const jobs = await queue.addBulk([{ name: 'a', data: { id } }]);\nreturn jobs.length;",
      passed: 'const job = await remind(id);\nreturn job !== null && idOf(job) + job.data.id;',
    }),
    ['bullmq'],
  );
  expect(await obstacles()).toEqual({
    ...{ unread: '', listed: '', paired: '', bulk: '', passed: '' },
    ...{ waited: used, boxed: used, escapes: 'result' },
  });
  expect(await agree('escapes')).toContain("'id', 'name', 'data' and 'opts', and no methods");
});

test("a wrapper's work with its job stays outside the send, whichever handler comes first", async () => {
  const head = `${bullmq}
async function logged(id) { const job = await queue.add('a', { id }); console.log(job.id); return job; }
async function finished(id) { const job = await queue.add('a', { id }); await job.waitUntilFinished(); }`;
  const { obstacles, agree } = await closedProject(
    script(head, {
      ignores: 'await logged(id);',
      keeps: 'return (await logged(id)).id;',
      waits: 'await finished(id);',
    }),
    ['bullmq'],
  );
  await agree('ignores');
  expect(await obstacles()).toMatchObject({ keeps: '', waits: expect.stringContaining(used) });
});

test('a confirm callback, a guard and an optional client are captured', async () => {
  const send = (rest = ''): string => `sendToQueue('loans', Buffer.from(JSON.stringify({ id }))${rest})`;
  const head = `${bullmq}
let channel;
const link = {};
require('amqplib').connect('').then(async (made) => { link.channel = channel = await made.createConfirmChannel(); });
async function maybe(id) { if (queue) { await queue.add('remind', { id }); } }`;
  const { obstacles, agree, read, stages } = await closedProject(
    script(head, {
      logs: `channel.${send(', {}, (error) => { if (error) console.error(error); }')};`,
      confirms: `await new Promise((ok, no) => { channel.${send(', {}, (error) => (error ? no(error) : ok())')}; });`,
      acts: `channel.${send(", {}, () => fetch('/sent')")};`,
      optional: `link?.channel.${send()};`,
      drains: `if (!channel.${send()}) await new Promise((ok) => channel.once('drain', ok));`,
      guarded: 'await maybe(id);',
    }),
    ['amqplib', 'bullmq'],
  );
  expect(await obstacles()).toEqual({
    logs: '',
    confirms: 'confirm',
    acts: 'publish-options',
    optional: '',
    guarded: '',
    drains: '',
  });
  for (const name of ['optional', 'confirms']) await agree(name);
  expect(read('src/loans.js')).toContain('capture(amqpBus, link?.channel)?.sendToQueue(');
  expect(await stages()).toContain('confirms dual-publish');
});

test('a later write is asked about only if it can depend on the send', async () => {
  const head = `${bullmq}
async function attempt(id) { try { await remind(id); return true; } catch (error) { console.error(error); return false; } }`;
  const { obstacles } = await closedProject(
    script(head, {
      branch: `if (flag) await remind(id);\nelse { ${save} await remind(id); }`,
      ignored: `await attempt(id);\n${save}`,
      unrelated: `await remind(id);\n${save}`,
      marked: "await remind(id);\nawait db('loans').where({ id }).update({ isSent: true });",
      tested: `if (await attempt(id)) ${save}`,
      flagged: `try { await remind(id); flag = true; } catch (error) { console.error(error); }\nif (flag) ${save}`,
    }),
    ['bullmq'],
  );
  expect(await obstacles()).toEqual({
    branch: '',
    ignored: '',
    unrelated: '',
    marked: 'order',
    tested: 'order',
    flagged: 'order',
  });
});

test('a job may be removed before its replacement is added, but only ahead of the commit', async () => {
  const { run, obstacles } = await closedProject(
    script(bullmq, {
      replaces: 'await queue.remove(id);\nawait remind(id);',
      follows: 'await remind(id);\nawait queue.remove(id);\nawait remind(id);',
    }),
    ['bullmq'],
  );
  expect((await obstacles()).follows).toContain('publisher-does-more');
  const { questions } = await run('rewrite', 'replaces', '--to', 'dual-publish');
  expect(questions.map(({ choices }) => choices.map(({ value }) => value))).toEqual([['yes'], ['inside']]);
});

test('handlers that share the name of an event get a route each, and a secret is named', async () => {
  const head = `${bullmq}\n${kafka}
const mails = new Queue('Reminders');
async function twice(id) { await tell('x', { id }); await tell('x', { id }).catch(console.error); }`;
  const { obstacles, agree, read, stages } = await closedProject(
    script(head, {
      first: 'await remind(id);',
      second: "await mails.add('remind', { id, tokenCount: 1 });",
      third: "const { login } = render({ apiKey: flag });\nawait tell('reminders', { id, login });",
      mixed: 'await twice(id);',
    }),
    ['bullmq', 'kafkajs'],
  );
  expect(await obstacles()).toMatchObject({ mixed: 'send-mode' });
  await agree('first');
  expect(await agree('second')).not.toContain('secret');
  expect(await agree('third')).toContain("a secret ('apiKey')");
  await agree('mixed');
  expect((await stages()).join()).not.toContain('legacy');
  const source = read('src/loans.js')
    .replace(/\/\/ .*/g, '')
    .replace(/\s+/g, ' ');
  expect(source.match(/(?<=events: ).*?(?=, recover: true)/g)).toEqual([
    '[remindersRoute]',
    '[remindersBullmqRoute]',
    '[remindersKafkaRoute]',
    "[xRoute], send: 'caught'",
  ]);
});

test('one event goes to two clients on a route each', async () => {
  const { agree, obstacles, read, run } = await closedProject(
    nest("@Inject('BUS') private bus: ClientProxy, @Inject('BUS_2') private other: ClientProxy", {
      one: "this.other.emit('lent', { id });",
      piped: "await this.bus.emit('due', { id }).pipe(timeout(5)).toPromise();",
      both: "this.bus.emit('lent', { id });\n    this.other.emit('lent', { id });",
    }),
    nestPackages,
    project,
  );
  expect(await obstacles()).toMatchObject({ piped: 'result' });
  await agree('Loans.one');
  const before = read('src/loans.ts');
  await agree('Loans.both');
  expect(read('src/loans.ts').match(/sendAs\(.*/g)).toEqual([
    "sendAs('unawaited', () => capture(nestBus, this.bus).emit('lent', { id }), [lentBusRoute]);",
    "sendAs('unawaited', () => capture(nestBus, this.other).emit('lent', { id }), [lentRoute]);",
  ]);
  await run('rewrite', 'Loans.both', '--undo', '--write');
  expect(read('src/loans.ts')).toBe(before);
});

test('a client without a bus is repeated, and a wrapper around any other is captured at its entry', async () => {
  const { obstacles, agree, read, stages } = await closedProject(
    {
      ...script(
        "const { inngest, boss, stream, connects, asks } = require('./bus');\nconst { tasks } = require('@trigger.dev/sdk/v3');",
        {
          sends: "const sent = await inngest.send({ name: 'lent', data: { id } });\nconsole.log(sent.ids);",
          keeps: "const run = await tasks.trigger('lent', { id });\nreturn run.id;",
          queues: "await boss.send('lent', { id });",
          streams: 'stream({ id });',
          opens: "connects('loans', { id });",
          entity: 'asks(flag);',
        },
      ),
      'src/bus.js': `const { Inngest } = require('inngest');
const PgBoss = require('pg-boss');
const Kafka = require('node-rdkafka');
const amqp = require('amqplib/callback_api');
const out = Kafka.Producer.createWriteStream({}, {}, { topic: 'loans' });
exports.inngest = new Inngest({});
exports.boss = new PgBoss('');
exports.stream = (event) => { out.write(Buffer.from(JSON.stringify(event))); };
exports.asks = (loan) => { out.write(loan.encode()); };
exports.connects = (queue, event) => {
  amqp.connect('', (error, link) => {
    link.createChannel((error, channel) => { channel.sendToQueue(queue, Buffer.from(JSON.stringify(event))); });
  });
};`,
    },
    ['inngest', 'pg-boss', '@trigger.dev/sdk', 'node-rdkafka', 'amqplib'],
  );
  expect(await obstacles()).toEqual({
    ...{ sends: 'repeat', keeps: used, queues: 'repeat', streams: 'entry', opens: 'entry' },
    entity: expect.stringContaining('no-codemod'),
  });
  await agree('sends');
  expect(read('src/loans.js')).toContain("callBus('inngest.send', 0, { idIn: 'data', result: {} })");
  expect(await agree('opens')).toContain('events are lost if');
  expect(await stages()).toEqual(expect.arrayContaining(['sends dual-publish', 'opens dual-publish']));
});

test("names the partitioner that the relay's producer lacks, until it has it", async () => {
  const head = kafka.replace('producer()', 'producer({ createPartitioner: Partitioners.LegacyPartitioner })');
  const { agree, run, read, write } = await plannedProject(script(head, { lend: "await tell('loans', { id });" }), [
    'kafkajs',
  ]);
  await agree('lend');
  const warningOf = async (...flags: string[]) =>
    (await run('relay', ...flags)).warnings?.find(({ code }) => code === 'producer-option')?.message;
  expect(await warningOf('--write')).toContain('src/loans.js has `createPartitioner: Partitioners.LegacyPartitioner`');
  const file = 'src/outbox/relay/publishers.js';
  write(file, read(file).replace('}),', '}, { createPartitioner: Partitioners.LegacyPartitioner }),'));
  expect(await warningOf()).toBeUndefined();
});
