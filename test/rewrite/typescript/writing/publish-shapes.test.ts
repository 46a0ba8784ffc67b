import { EventEmitter } from 'node:events';
import { expect, test } from 'vitest';
import { closedProject, project, kafka, nest, nestHead, nestPackages, plannedProject, script } from '../publish-kit.js';
import { findMissingClients } from '../../../../src/set-up/relay/missing-clients.js';
import { routesIn } from '../../../../src/outbox-code/node/captured-routes.js';
import { memoryWorkspace } from '../../../../src/workspace/workspace.js';

// What the generated code does at run time is in test/services/rewrite/publish-shapes.test.ts.

test('an observer may log and settle a promise, and the scope treats the error as it did', async () => {
  const emit = (name: string, observer: string): string => `this.bus.emit('${name}', { id }).subscribe(${observer})`;
  const promised = (name: string, observer: string): string => `new Promise((ok, no) => { ${emit(name, observer)}; })`;
  const { obstacles, rewrite, read } = await closedProject(
    nest("@Inject('BUS') private readonly bus: ClientProxy", {
      logs: `${emit('a', '{ error: (error) => this.logger.error(error.message) }')};`,
      rejects: `await ${promised('b', '{ next: ok, error: no }')};`,
      swallows: `await ${promised('c', '{ complete() { ok(1); }, error(error) { console.error(error); ok(0); } }')};`,
      counts: `${emit('d', '{ error: () => { this.failures += 1; } }')};`,
      acts: `${emit('e', "{ next: () => fetch('/sent') }")};`,
      reads: `const answer: any = await ${promised('f', '{ next: ok, error: no }')};\nreturn answer[0].offset;`,
    }),
    nestPackages,
  );
  const used = 'publish-result-used';
  expect(await obstacles()).toEqual({ logs: '', rejects: '', swallows: '', counts: 'result', acts: used, reads: used });
  for (const name of ['logs', 'rejects', 'swallows']) await rewrite(`Loans.${name}`);
  expect(read('src/loans.ts').match(/events: \(\) => \[.*?(?=, recover: true)/g)).toEqual([
    "events: () => [aRoute], send: 'unawaited'",
    'events: () => [bRoute]',
    "events: () => [cRoute], send: 'caught'",
  ]);
});

test('a guarded observable is not replaced by the promise of a deferred block', async () => {
  const files = nest("@Inject('BUS') private readonly bus: ClientProxy", { guarded: 'this.tell(id).subscribe();' });
  const tell = "tell(id: number) { if (!this.bus) throw new Error('none'); return this.bus.emit('a', { id }); }";
  files['src/loans.ts'] = files['src/loans.ts'].replace('async guarded', `${tell}\n  async guarded`);
  const { agree, read } = await closedProject(files, nestPackages);
  await agree('Loans.guarded');
  expect(read('src/loans.ts')).toContain('return capture(nestBus, this.bus).emit(');
});

test("a job's id may be kept, and any result may be logged", async () => {
  const add = (options = '{}'): string => `await queue.add('remind', { id }, ${options})`;
  const { obstacles, rewrite } = await closedProject(
    script(
      `const { Queue } = require('bullmq');
const queue = new Queue('reminders');
const remind = (id) => queue.add('remind', { id });
async function remindWithId(id) { const job = await queue.add('remind', { id }); return job.id; }`,
      {
        keeps: `const job = ${add()};\nreturn { job: job.id };`,
        unpacks: 'const { id: job } = await remind(id);\nreturn job;',
        below: 'return await remindWithId(id);',
        logs: `const job = ${add()};\nif (job) console.log(\`added \${job.timestamp}\`, { job });`,
        calls: `const job = ${add()};\nreturn job.getState();`,
        digs: `const job = ${add()};\nconsole.log(job.queue.name);`,
        parses: `const job = ${add()};\nreturn Number(job.id);`,
        repeats: `const job = ${add('{ repeat: { every: 5 } }')};\nreturn job.id;`,
        unknown: `const job = ${add('flag')};\nreturn job.id;`,
      },
    ),
    ['bullmq'],
  );
  const used = 'publish-result-used';
  expect(await obstacles()).toEqual({
    ...{ keeps: '', unpacks: '', below: '', logs: '' },
    ...{ calls: used, digs: used, parses: used, repeats: used, unknown: 'result' },
  });
  expect(JSON.stringify(await rewrite('keeps'))).toContain('now a UUID');
});

test('publishes of one type keep their own ways to treat an error, and can be undone', async () => {
  const lend = 'await tell(process.env.A, { id });\n  tell(process.env.B, { id }).catch(console.error);';
  const { rewrite, read, run, stages } = await closedProject(script(kafka, { lend }), ['kafkajs']);
  const before = read('src/loans.js');
  await rewrite('lend');
  expect(read('src/loans.js')).toContain("sendAs('unawaited', () => tell(process.env.B, { id })).catch(");
  expect(await stages()).toEqual(['lend dual-publish']);
  await run('rewrite', 'lend', '--undo', '--write');
  expect(read('src/loans.js')).toBe(before);
});

test('mixed send modes and version 2 of the AWS SDK are no obstacle', async () => {
  const { rewrite, obstacles } = await closedProject(
    script(`${kafka}\nconst AWS = require('aws-sdk');\nconst sns = new AWS.SNS();`, {
      plain: "await tell('a', { id });",
      mixed: "await tell('b', { id });\n  void tell('b', { id });",
      old: "await sns.publish({ TopicArn: 'c', Message: JSON.stringify({ id }) }).promise();",
    }),
    ['kafkajs', 'aws-sdk'],
    project,
  );
  await rewrite('plain');
  expect(await obstacles()).toMatchObject({ mixed: '', old: '' });
});

test('each destination or routing key that the source shows gets its route', async () => {
  const { rewrite, read, stages } = await closedProject(
    {
      ...script(
        `${kafka}
const names = require('./names');
const { TOPICS, moving } = require('./names');
const { Queue } = require('bullmq');
const queue = new Queue('both');
let channel;
require('amqplib').connect('').then(async (link) => { channel = await link.createChannel(); });`,
        {
          topics: "let topic = 'loan.due';\n  if (flag) topic = 'loan.' + 'late';\n  await tell(topic, { id });",
          keys: "channel.publish(names.EXCHANGE, flag ? 'book.lost' : 'book.found', Buffer.from(JSON.stringify({ id })));",
          frozen: 'await tell(TOPICS.fine, { id });',
          computed: "let topic = 'loan';\n  topic += flag;\n  await tell(topic, { id });",
          changed: 'await tell(moving, { id });',
          transports: "await tell('both', { id });\n  await queue.add('x', { id });",
        },
      ),
      'src/names.js': `exports.EXCHANGE = 'books';
exports.TOPICS = Object.freeze({ fine: 'fine.set' });
exports.moving = 'first';
exports.move = () => { exports.moving = process.env.TOPIC; };`,
    },
    ['kafkajs', 'amqplib', 'bullmq'],
  );
  const names = ['topics', 'keys', 'frozen', 'computed', 'changed', 'transports'];
  for (const name of names) await rewrite(name);
  expect(await stages()).toEqual(names.map((name) => `${name} dual-publish`));
  const destinations = [...read('src/outbox/index.js').matchAll(/routes\/([\w-]+)/g)].map(
    ([, stem]) => /destinations: \[(.*)\]/.exec(read(`src/outbox/routes/${stem}.js`))?.[1],
  );
  expect(destinations.sort().join(' ')).toBe("'*' '*' 'books' 'books' 'both' 'both' 'fine.set' 'loan.due' 'loan.late'");
  expect(read('src/loans.js')).toContain('events: [bookLostRoute, bookFoundRoute]');
});

test('a client is followed through constructors, and left to recovery where that fails', async () => {
  const { obstacles, rewrite, read } = await closedProject(
    {
      ...nest(
        "private north: North, private south: South, private some: Desk, private kept: Kept, private late: Late, @Inject('OWN') private own: ClientProxy",
        {
          north1: "this.north.tell('n', id);",
          south1: "this.south.tell('s', id);",
          made: "new Desk(1, this.own).tell('m', id);",
          field: "this.kept.tell('k', id);",
          either: "this.some.tell('e', id);",
          unknown: "this.late.tell('u', id);",
        },
        "import { Desk, Kept, Late, North, South } from './desks';",
      ),
      'src/desks.ts': `${nestHead}
export class Desk {
  constructor(readonly floor: number, protected readonly proxy: ClientProxy) {}
  tell(name: string, id: number) { this.proxy.emit(name, { id }); }
}
abstract class Ground extends Desk { constructor(given: ClientProxy) { super(0, given); } }
@Injectable() export class North extends Ground { constructor(@Inject('NORTH') bus: ClientProxy) { super(bus); } }
@Injectable() export class South extends Desk { constructor(@Inject('SOUTH') bus: ClientProxy) { super(2, bus); } }
@Injectable() export class Kept {
  private readonly proxy: ClientProxy;
  constructor(@Inject('KEPT') bus: ClientProxy) { this.proxy = bus; }
  tell(name: string, id: number) { this.proxy.emit(name, { id }); }
}
@Injectable() export class Late {
  private proxy!: ClientProxy;
  use(bus: ClientProxy) { this.proxy = bus; }
  tell(name: string, id: number) { this.proxy.emit(name, { id }); }
}`,
    },
    nestPackages,
  );
  expect(await obstacles()).toMatchObject({ either: 'client-unknown' });
  for (const name of ['north1', 'south1', 'made', 'field']) await rewrite(`Loans.${name}`);
  const tokens = ['n', 's', 'm', 'k'].map((stem) => /client: '(\w+)'/.exec(read(`src/outbox/routes/${stem}.ts`))?.[1]);
  expect(tokens).toEqual(['NORTH', 'SOUTH', 'OWN', 'KEPT']);
  await rewrite('Loans.unknown');
  expect(read('src/outbox/routes/u.ts')).not.toMatch(/findClient:|throw /);
  const offered = /recoverWith\(('nest:this-proxy-of[^']*')/.exec(read('src/desks.ts'))?.[1];
  expect(read('src/outbox/routes/u.ts')).toContain(`client: ${offered}`);
  expect(read('src/outbox/index.ts')).not.toContain("routes/u'");
  const [file, text] = ['src/outbox/routes/u.ts', read('src/outbox/routes/u.ts')];
  const warnings = findMissingClients(memoryWorkspace({ [file]: text }), routesIn(file, text));
  expect(JSON.stringify(warnings)).toMatch(/routes\/u\.ts', add 'findClient.*this\.proxy of src\/desks\.ts/);
});

test('a client in a private static field is handed to recovery from inside its class', async () => {
  const { rewrite, read } = await closedProject(
    {
      'src/loans.js': `const { Queue } = require('bullmq');
const knex = require('knex')({ client: 'pg' });
class Reminders {
  static #queue = new Queue('reminders');

  static async put(id) {
    await this.#queue.add('due', { id });
  }
}
exports.lend = async function lend(id) {
  await knex('loans').insert({ id });
  await Reminders.put(id);
};
`,
    },
    ['bullmq'],
  );
  await rewrite('lend');
  const offered: unknown[] = [];
  class Queue {}
  const outbox = {
    joinPool: (pool: unknown) => pool,
    recoverWith: (_: string, open: (send: unknown) => void) => open((client: unknown) => offered.push(client)),
  };
  const modules: Record<string, unknown> = { bullmq: { Queue }, knex: () => ({}) };
  new Function('require', 'exports', read('src/loans.js'))((name: string) => modules[name] ?? outbox, {});
  expect(offered).toEqual([expect.any(Queue)]);
});

test('both versions of the AWS SDK are captured, also with the input or the command in a variable', async () => {
  const input = "{ QueueUrl: 'https://sqs/loans', MessageBody: JSON.stringify({ id }) }";
  const { obstacles } = await closedProject(
    script(
      `const SQS = require('aws-sdk/clients/sqs');
const { SNSClient, PublishCommand } = require('@aws-sdk/client-sns');
const sqs = new SQS();
const sns = new SNSClient();`,
      {
        promised: `const input = ${input};\nconst sent = await sqs.sendMessage(input).promise();\nconsole.log(sent.MessageId);`,
        kept: `const sent = await sqs.sendMessage(${input}).promise();\nreturn sent.MessageId;`,
        unsent: `await sqs.sendMessage(${input});`,
        command:
          "const command = new PublishCommand({ TopicArn: 'a', Message: JSON.stringify({ id }) });\nawait sns.send(command);",
      },
    ),
    ['aws-sdk', '@aws-sdk/client-sns'],
  );
  expect(await obstacles()).toEqual({
    promised: '',
    kept: 'result',
    unsent: 'publish-options',
    command: '',
  });
});

test('the flush of a buffer that requests share is not captured', async () => {
  const { obstacles } = await closedProject(
    script(
      `${kafka}
const waiting = [];
async function flush() { const batch = waiting.splice(0); await producer.send({ topic: 'a', messages: batch }); }
async function collect(id) { waiting.push({ value: JSON.stringify({ id }) }); if (waiting.length > 9) await flush(); }
class Batcher {
  items = [];
  async add(item) { this.items.push(item); await this.drain(); }
  later(item) { this.items.push(item); setTimeout(() => this.drain(), 9); }
  async drain() { const taken = this.items; this.items = []; for (const item of taken) await this.send(item); }
  async send(item) { await producer.send({ topic: 'b', messages: [{ value: JSON.stringify(item) }] }); }
}
const batcher = new Batcher();
class Loan {
  events = [];
  open(id) { this.events.push({ id }); }
  async announce() { for (const event of this.events.splice(0)) await tell('c', event); }
}`,
      {
        variable: 'await collect(id);',
        flushes: 'await flush();',
        timed: 'batcher.later({ id });',
        field: 'await batcher.add({ id });',
        own: "const list = [];\nlist.push({ id });\nawait tell('d', list.pop());",
        aggregate: 'const loan = new Loan();\nloan.open(id);\nawait loan.announce();',
      },
    ),
    ['kafkajs'],
  );
  expect(await obstacles()).toEqual({
    variable: 'client-unknown',
    field: 'entry',
    timed: 'entry',
    flushes: 'publisher-does-more',
    own: '',
    aggregate: '',
  });
});

test.each([
  ['once', '', false],
  ['twice', 'exports.cache = connect(process.env.CACHE);', true],
])('a factory that chooses between Redis and its cluster, called %s', async (_, other, hasOwnConnection) => {
  const head = `const Redis = require('ioredis');
function connect(url) {
  if (process.env.CLUSTERED) return new Redis.Cluster(url.split(','), { host: 'seed' });
  return new Redis(url);
}
const redis = connect(process.env.EVENTS);
${other}`;
  const files = script(head, { lend: "await redis.publish('loans', JSON.stringify({ id }));" });
  const { outcome, patch } = await (await closedProject(files, ['ioredis'])).rewrite('lend');
  expect(outcome).toBe('written');
  expect(/^\+.*\bconnection: '/m.test(patch)).toBe(hasOwnConnection);
});

test('a flow of BullMQ and an AMQPPubSub are repeated calls', async () => {
  const files = script("const { flows, feed } = require('./clients');", {
    lend: "await flows.add({ name: 'lend', queueName: 'loans', data: { id } });",
    renew: "await feed.publish('renewed', { id });",
  });
  const clients = `const { FlowProducer } = require('bullmq');
const { AMQPPubSub } = require('graphql-amqp-subscriptions');
exports.flows = new FlowProducer();
exports.feed = new AMQPPubSub({});
`;
  const { agree, stages } = await plannedProject({ ...files, 'src/clients.js': clients }, [
    'bullmq',
    'graphql-amqp-subscriptions',
  ]);
  expect(await agree('lend')).toContain('"outcome":"written"');
  expect(await agree('renew')).toContain('"outcome":"written"');
  expect(await stages()).toEqual(['lend dual-publish', 'renew dual-publish']);
});

test("recovery's own client gets an error listener if the handler's has one", async () => {
  const lend = `const client = createClient();
  client.on('error', (error) => console.error(id, error));
  await client.connect();
  await client.xAdd('loans', '*', { id });
  await client.quit();`;
  const { agree, read } = await plannedProject(script("const { createClient } = require('redis');", { lend }), [
    'redis',
  ]);
  await agree('lend');
  const createClient = () => Object.assign(new EventEmitter(), { connect() {}, quit() {} });
  const offers = [];
  const exported = { createClient, recoverWith: (_, open) => offers.push(open) };
  new Function('require', 'exports', read('src/loans.js'))(() => exported, {});

  await expect(offers[0]((client) => client.emit('error', new Error('lost')))).resolves.toBeUndefined();
});

test("an undo leaves recovery's client to the other handlers, and the last one removes it", async () => {
  const add = "await queue.add('lent', { id });";
  const files = script("const queue = new (require('bullmq').Queue)('loans');", { lend: add, renew: add, fine: add });
  const { rewrite, run, read } = await plannedProject(files, ['bullmq']);
  const names = ['lend', 'renew', 'fine'];
  for (const name of names) await rewrite(name);

  const offers = [];
  for (const name of names) {
    await run('rewrite', name, '--undo', '--write');
    offers.push(read('src/loans.js').includes('recoverWith('));
  }

  expect(offers).toEqual([true, true, false]);
  expect(read('src/loans.js')).toBe(files['src/loans.js']);
});
