import { rmSync } from 'node:fs';
import path from 'node:path';
import { describe, expect, it } from 'vitest';
import { projectOf } from '../../src/editing/project.js';
import { readKafkaSends } from '../../src/plan/kafka-sends.js';
import { memoryWorkspace } from '../../src/workspace/workspace.js';
import { temporaryProject } from '../project.js';
import { run, runOk } from '../command-line.js';
import { editFile } from '../files.js';

const send = (message: string): string => `capture(kafkaBus, producer).send({ topic, messages: [${message}] });`;
const emit = (data: string): string => `capture(nestBus, client).emit('placed', ${data});`;
const varying = 'headers whose names are not constant';

it.each([
  [send("{ value, headers: { a: tenant, 'x-b': '1', [NAME]: '2', ...(flag && { d: '3' }) } }"), ['a', 'c', 'd', 'x-b']],
  [`const headers = { a: '1' }; ${send('...lines.map((line) => ({ value: line, headers }))')}`, ['a']],
  ['captureCall(kafkaBus, { args: [{ topicMessages: [{ topic, messages: [{ headers: { a } }] }] }] }, run);', ['a']],
  ['capture(rdkafkaBus, producer).produce(topic, null, value, key, Date.now(), null, [{ a }, { b }]);', ['a', 'b']],
  [`${send('given')} other({ value, headers: { a } });`, ['a']],
  [emit('{ id, timestamp, headers: request.headers }'), []],
  [emit('{ key, value, headers: { a } }'), ['a']],
  [send('{ value, headers: given }'), [varying]],
  [send('{ value, headers: { [given]: a } }'), [varying]],
  [`const headers = {}; inject(headers); ${send('{ value, headers }')}`, [varying]],
  [`const headers = {}; headers.a = 1; ${send('{ value, headers }')}`, [varying]],
  [`const message = { value }; message.headers = given; ${send('message')}`, [varying]],
  [`${emit('given')} other({ value, headers: trace() });`, [varying]],
  [send("{ value, headers: { a: ['1', '2'] } }"), ["several values for the header 'a'"]],
  [send('{ value, partition: 1, timestamp }'), ['a partition', 'a timestamp']],
])('reads %s', (code, expected) => {
  const workspace = memoryWorkspace({
    'names.ts': "export const NAME = 'c';",
    'send.ts': `import { NAME } from './names'; const given = {}; function publish(given) { ${code} }`,
  });
  const { headers, obstacles } = readKafkaSends(projectOf(workspace), workspace.files());
  expect([...headers, ...obstacles.map(({ what }) => what)]).toEqual(expected);
});

describe('a service with a connector', () => {
  const handler = (name: string, publish: string): string => `async function ${name}(id, headers) {
  await db('orders').insert({ id });
  ${publish}
}
`;
  const toKafka = (topic: string, rest = '', options = ''): string =>
    `await producer.send({ topic: '${topic}', ${options}messages: [{ key: id, value: JSON.stringify({ id })${rest} }] });`;
  const rewrite = (root: string, name: string) => run(root, ['rewrite', name, '--to', 'dual-publish', '--write']);
  const mismatches = async (root: string): Promise<readonly string[]> =>
    (JSON.parse((await run(root, ['check'])).stdout) as { problems: Record<string, string>[] }).problems
      .filter(({ rule }) => rule === 'connector-mismatch')
      .map(({ severity, message }) => `${severity}: ${message}`);

  it('gets no handler that the connector would send differently, and check names one that is there', async () => {
    const root = temporaryProject({
      'package.json': JSON.stringify({
        name: 'orders',
        dependencies: { knex: '^3', pg: '^8', kafkajs: '^2', bullmq: '^5' },
      }),
      'src/db.js': "const db = require('knex')({ client: 'pg' });\nmodule.exports = { db };\n",
      'src/orders.js': `const { Queue } = require('bullmq');
const { Kafka } = require('kafkajs');
const { db } = require('./db');
const kafka = new Kafka({ brokers: ['kafka:9092'] });
const producer = kafka.producer();
const queue = new Queue('mails');
${handler('place', toKafka('placed', '', 'acks: 0, '))}
${handler('pay', toKafka('paid', ", headers: { 'x-tenant': 'acme' }"))}
${handler('trace', toKafka('traced', ', headers'))}
${handler('undo', `try { ${toKafka('undone')} } catch (error) { await db('orders').where({ id }).del(); throw error; }`)}
${handler('branch', 'if (headers) await announce(id); else await announceOrUndo(id);')}
async function announce(id) { ${toKafka('announced')} }
async function announceOrUndo(id) {
  try { ${toKafka('undone')} } catch (error) { await db('orders').where({ id }).del(); throw error; }
}
${handler('mail', "await queue.add('mail', { id });")}
${handler('ship', toKafka('shipped'))}
async function listen() {
  const consumer = kafka.consumer({ groupId: 'bills' });
  await consumer.subscribe({ topic: 'shipped' });
  await consumer.run({ eachMessage: async ({ message }) => { await db('bills').insert({ id: message.key }); } });
}
module.exports = { place, pay, trace, undo, branch, mail, ship, listen };
`,
    });
    await runOk(root, ['migration', 'outbox', '--manual', '--write']);
    expect((await rewrite(root, 'place')).stdout).toContain("With 'acks: 0' (src/orders.js)");
    expect((await run(root, ['relay', '--cdc', 'debezium', '--write'])).stdout).toContain('no-known-subscriber');
    const audit = (topic: string): string => `exports.${topic} = async function ${topic}() {
  const consumer = kafka.consumer({ groupId: '${topic}' });
  await consumer.subscribe({ topic: '${topic}' });
  await consumer.run({ eachMessage: async ({ message }) => {
    // outboxify-idempotent: it only logs
    console.log(message.key);
  } });
};\n`;
    editFile(root, 'src/orders.js', (text) => text + audit('placed') + audit('paid'));
    await runOk(root, ['relay', '--cdc', 'debezium', '--write']);
    expect(await mismatches(root)).toEqual([]);

    for (const [name, code, text] of [
      ['trace', 'route-captured', varying],
      ['undo', 'route-captured', 'deletes its stored event'],
      ['branch', 'route-captured', 'deletes its stored event'],
      ['mail', 'route-not-kafka', 'does not go to Kafka'],
      ['ship', 'subscriber-without-inbox', 'has no inbox'],
    ] as const) {
      const { exitCode, stdout } = await rewrite(root, name);
      expect([exitCode, JSON.parse(stdout)]).toMatchObject([
        1,
        { reasons: [{ code, message: expect.stringContaining(text) }] },
      ]);
    }

    expect((await rewrite(root, 'pay')).stdout).toContain(
      "Before this goes live: The connector lacks the header 'x-tenant'",
    );
    expect(await mismatches(root)).toEqual([
      expect.stringContaining("error: The connector lacks the header 'x-tenant'"),
    ]);
    rmSync(path.join(root, 'deploy'), { recursive: true });
    await runOk(root, ['relay', '--cdc', 'debezium', '--write']);
    expect(await mismatches(root)).toEqual([]);

    editFile(root, 'src/orders.js', (text) => text.replace("{ 'x-tenant': 'acme' }", 'headers'));
    expect(await mismatches(root)).toEqual([expect.stringMatching(`^error: .*${varying}`)]);

    editFile(root, 'src/orders.js', (text) => `${text}sendAs(\r\n  "withdrawn",\r\n  () => announceOrUndo(1),\r\n);`);
    expect(await mismatches(root)).toContainEqual(expect.stringContaining('deletes its stored event'));
  });
});
