import path from 'node:path';
import { expect, test } from 'vitest';
import { contextFor } from '../../../../src/rewrite/engine/context.js';
import { planInbox } from '../../../../src/rewrite/planner.js';
import { openProject } from '../../../codemods/harness.js';
import { inboxProject } from './inbox-kit.js';

const save = "await pool.query('INSERT INTO mails VALUES (1)');";
const mail = "await fetch('http://mailer');";
const head = `const amqp = require('amqplib');
const Redis = require('ioredis');
const { Kafka } = require('kafkajs');
const { connect } = require('nats');
const { Consumer } = require('sqs-consumer');
const { PubSub } = require('@google-cloud/pubsub');
const { pool } = require('./db');
const SETTINGS = { noAck: true };
exports.start = async () => {
const channel = await (await amqp.connect('amqp://broker')).createChannel();
`;

const consume = (work: string, options = '{}') => `channel.consume('q', async (msg) => { ${work} }, ${options});`;
const wrapped = (call: string) =>
  `const listen = (handle) => ${consume(call)} listen(async (message) => { %; console.log(message); });`;

/** Each subscriber with `%` for its work, and whether its message is forgotten before that is done. */
const shapes: Record<string, readonly [string, boolean]> = {
  ackAfterWork: [consume('% channel.ack(msg);'), false],
  ackForUnreadable: [consume('if (!msg.content) { channel.ack(msg); return; } % channel.ack(msg);'), false],
  ackBeforeWork: [consume('console.log(msg); channel.ack(msg); %'), true],
  ackBeforeTry: [consume('channel.ack(msg); try { % } catch (error) { console.log(error); }'), true],
  noAck: [consume('%', '{ noAck: true }'), true],
  noAckInConstant: [consume('%', 'SETTINGS'), true],
  noAckComputed: [consume('%', '{ noAck: !process.env.ACK }'), true],
  noAckOff: [consume('% channel.ack(msg);', '{ noAck: false }'), false],
  wrapperAwaits: [wrapped('await handle(msg); channel.ack(msg);'), false],
  wrapperContinues: [wrapped('handle(msg).then(() => channel.ack(msg));'), false],
  wrapperAcksFirst: [wrapped('channel.ack(msg); await handle(msg);'), true],
  wrapperDoesNotAwait: [wrapped('handle(msg).catch(console.error); channel.ack(msg);'), true],
  kafkajs: ["new Kafka({}).consumer({ groupId: 'g' }).run({ eachMessage: async ({ message }) => { % } });", false],
  sqs: ["Consumer.create({ queueUrl: 'q', handleMessage: async (message) => { % } });", false],
  pubSub: ["new PubSub().subscription('s').on('message', async (message) => { % message.ack(); });", false],
  pubSubAcksFirst: ["new PubSub().subscription('s').on('message', async (message) => { message.ack(); % });", true],
  redis: ["const sub = new Redis(); sub.subscribe('c'); sub.on('message', async (name, text) => { % });", true],
  coreNats: ["for await (const message of (await connect()).subscribe('s', { queue: 'g' })) { % }", true],
  jetStream: [
    "const consumer = await (await connect()).jetstream().consumers.get('s', 'c'); for await (const message of await consumer.consume()) { % message.ack(); }",
    false,
  ],
};

/** Returns, by the name of each subscriber's file, whether its inbox is asked about. */
async function listQuestions(files: Record<string, string>, packages: string[]): Promise<Record<string, boolean>> {
  const input = openProject((await inboxProject(files, { packages })).cwd);
  const outcomes = input.analysis.result.subscribers.map((subscriber) => {
    const { result } = planInbox(subscriber, contextFor(input, subscriber.file, {}));
    const isAsked = result.kind === 'blocked' && result.questions.some(({ id }) => id.startsWith('early-ack:'));
    return [path.parse(subscriber.file).name, isAsked || (result.kind === 'edits' ? false : JSON.stringify(result))];
  });
  return Object.fromEntries(outcomes);
}

test('neither kind of inbox is written unasked for a message that is forgotten before its work is done', async () => {
  const cases = Object.entries(shapes).flatMap(([name, [text, isEarly]]) =>
    Object.entries({ save, mail }).map(([kind, work]) => [`${name}-${kind}`, text.replace('%', work), isEarly]),
  );
  const files = Object.fromEntries(cases.map(([name, text]) => [`src/${name}.js`, `${head}${text}\n};\n`]));
  expect(await listQuestions(files, ['ioredis', 'nats', 'sqs-consumer', '@google-cloud/pubsub'])).toEqual(
    Object.fromEntries(cases.map(([name, , isEarly]) => [name, isEarly])),
  );
});

const rdkafka = (settings: string, end: string) =>
  `const consumer = new (require('node-rdkafka').KafkaConsumer)(${settings}); consumer.on('data', async (message) => { ${mail} ${end} });`;
const serviceBus = (options: string) =>
  `const { ServiceBusClient } = require('@azure/service-bus'); new ServiceBusClient('a').createReceiver('q', ${options}).subscribe({ processMessage: async (message) => { ${mail} } });`;

test.each([
  ['node-rdkafka', true, rdkafka('{}', '')],
  ['node-rdkafka', false, rdkafka("{ 'enable.auto.commit': false }", 'consumer.commitMessage(message);')],
  ['@azure/service-bus', true, serviceBus("{ receiveMode: 'receiveAndDelete' }")],
  ['@azure/service-bus', false, serviceBus('{}')],
])('the settings of %s decide whether it is asked about: %s', async (client, isEarly, text) => {
  expect(await listQuestions({ 'src/worker.js': text }, [client])).toEqual({ worker: isEarly });
});

const server = (transport: string, options = '') => `{ transport: Transport.${transport}, options: { ${options} } }`;

function nestService(servers: readonly string[], context = 'unknown', end = ''): Record<string, string> {
  return {
    'tsconfig.json': '{ "compilerOptions": { "experimentalDecorators": true } }',
    'src/wiring.ts': `export function listenOn(queue: string, noAck = true) { return ${server('RMQ', 'queue, noAck')}; }`,
    'src/main.ts': [
      "import './db';\nimport { listenOn } from './wiring';",
      ...servers.map((options) => `app.connectMicroservice(${options});`),
    ].join('\n'),
    'src/worker.ts': `import { Ctx, EventPattern, Payload } from '@nestjs/microservices';

export class Mailer {
  @EventPattern('joined')
  async greet(@Payload() member: object, @Ctx() context: ${context}) {
    ${mail}${end}
  }
}
`,
  };
}

const ack = '\n    context.getChannelRef().ack(context.getMessage());';

test.each([
  [[server('RMQ')], 'unknown', '', true],
  [[server('RMQ', 'noAck: false')], 'RmqContext', ack, false],
  [[server('RMQ', 'noAck: settings.noAck')], 'RmqContext', ack, false],
  [["listenOn('mail')"], 'unknown', '', true],
  [["listenOn('mail', false)"], 'RmqContext', ack, false],
  [["app.get(Wiring).optionsFor('mail')"], 'RmqContext', '', true],
  [[server('KAFKA')], 'unknown', '', false],
  [[server('KAFKA'), server('RMQ')], 'KafkaContext', '', false],
  [[server('KAFKA'), server('RMQ')], 'unknown', '', true],
  [[server('NATS', "queue: 'mail'")], 'unknown', '', true],
  [[server('REDIS')], 'unknown', '', true],
  [[server('MQTT')], 'unknown', '', true],
  [['{ options: { port: 1 } }'], 'unknown', '', true],
  [['{ strategy: new OwnServer() }'], 'unknown', '', false],
])('a subscriber of Nest behind %j, with the context %s', async (servers, context, end, isEarly) => {
  expect(await listQuestions(nestService(servers, context, end), ['@nestjs/microservices'])).toEqual({
    worker: isEarly,
  });
});

test('check names such an inbox, unless its loss was accepted', async () => {
  const { run, read, write } = await inboxProject(nestService([server('RMQ')]), {
    packages: ['@nestjs/microservices'],
  });
  const listRules = async () => (await run('check')).problems.map(({ rule }) => rule);
  const config = read('outboxify.json');
  expect(await run('inbox', 'Mailer.greet', '--write')).toMatchObject({ outcome: 'refused' });
  await run('inbox', 'Mailer.greet', '--answer', 'early-ack=accept-loss', '--write');
  expect(read('src/worker.ts')).toContain('skipDuplicates(');
  expect(await listRules()).toEqual([]);

  write('outboxify.json', config);
  expect(await listRules()).toEqual(['inbox-early-ack']);
  await run('check', '--update-baseline');
  expect(await listRules()).toEqual([]);
});
