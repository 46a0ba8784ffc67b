import { execFile } from 'node:child_process';
import { existsSync } from 'node:fs';
import path from 'node:path';
import { promisify } from 'node:util';
import { format } from 'prettier';
import { expect, it } from 'vitest';
import { outboxify } from '../../cli/in-process.js';
import { nest, nestPackages, project, save, script } from '../../rewrite/typescript/publish-kit.js';
import { linkPackages } from '../example-app.js';

const head = "const { Kafka } = require('kafkajs');\nconst kafka = new Kafka({ brokers: [] });";
const send = (producer: string): string => `await ${producer}.send({ topic: 'lent', messages: [{ value: 'a' }] });`;

/** Loads the service, runs what it has offered to recovery, and returns what happens to the numbered producers. */
async function runOffers(cwd: string): Promise<string> {
  if (!existsSync(path.join(cwd, 'node_modules'))) linkPackages(cwd, ['test/tools']);
  const main = `let count = 0;
require('kafkajs').Kafka.prototype.producer = () => {
  const id = ++count;
  return { id, connect: () => console.log('connect', id), disconnect: () => console.log('disconnect', id) };
};
require('./src/loans');
for (const open of globalThis[Symbol.for('outboxify.clients.v1')].get('kafka') ?? [])
  open((client) => console.log('send', client?.id));`;
  return (await promisify(execFile)(process.execPath, ['-e', main], { cwd })).stdout.trim().replaceAll('\n', ', ');
}

it('makes a producer of its own, where each request connects and disconnects a shared one', async () => {
  const lend = `await producer.connect();\n  ${send('producer')}\n  await producer.disconnect();`;
  const { cwd, agree } = await project(script(`${head}\nconst producer = kafka.producer();`, { lend }), ['kafkajs']);
  await agree('lend');
  expect(await runOffers(cwd)).toBe('connect 2, send 2, disconnect 2');
});

it('never disconnects a shared producer that it cannot make again', async () => {
  const shared = `${head}\nconst bus = { producer: kafka.producer() };`;
  const lend = `await bus.producer.connect();\n  ${send('bus.producer')}\n  await bus.producer.disconnect();`;
  const { cwd, agree } = await project(script(shared, { lend }), ['kafkajs']);
  expect(await agree('lend')).toContain('so it opens a connection of its own');
  expect(await runOffers(cwd)).toBe('');
});

it('offers a client when the module loads, if a closure inside the publisher sends, and only once', async () => {
  const task = `${head}
const opening = Promise.resolve(kafka.producer());
const defineTask = () => ({
  async submit() {
    const producer = await opening;
    const put = async () => { ${send('producer')} };
    await put();
  },
});
const task = defineTask();`;
  const handlers = { lend: 'await task.submit();', renew: 'await task.submit();' };
  const { cwd, run, read, write } = await project(script(task, handlers), ['kafkajs']);
  const keepGap = (name) => run('rewrite', name, '--to', 'dual-publish', '--write', '--answer', 'gap=as-is');
  await keepGap('lend');
  expect(await runOffers(cwd)).toBe('send 1');
  write('src/loans.js', await format(read('src/loans.js'), { parser: 'babel', arrowParens: 'avoid', printWidth: 40 }));
  expect(await keepGap('renew')).toMatchObject({ outcome: 'written' });
  expect(await runOffers(cwd)).toBe('send 1');
});

/** `rewrite` checks the types of these, and offers no client if that fails. */
it.each([
  [
    'a client behind an interface',
    `interface Teller { tell(): Promise<void> }
class KafkaTeller implements Teller {
  private readonly producer = kafka.producer();
  async tell() { ${send('this.producer')} }
}
function getTeller(): Teller { return new KafkaTeller(); }`,
    'const teller = getTeller();\n  await teller.tell();',
    true,
  ],
  [
    'a client whose owner may be missing',
    `class Bus { producer = kafka.producer(); }
let bus: Bus | undefined;
export function start() { bus = new Bus(); }`,
    `if (bus) ${send('bus.producer')}`,
    true,
  ],
  [
    'a client that only a narrowed type has',
    'const bus = process.env.OFF ? { isOn: false as const } : { isOn: true as const, own: { producer: kafka.producer() } };',
    `if (bus.isOn) ${send('bus.own.producer')}`,
    false,
  ],
])('rewrites a handler with %s', async (_, declarations, publish, isOffered) => {
  const { cwd, agree, read } = await project(
    {
      'tsconfig.json': '{ "compilerOptions": { "strict": true, "skipLibCheck": true, "esModuleInterop": true } }',
      'src/db.ts': "import knex from 'knex';\nexport const db = knex({ client: 'pg' });\n",
      'src/loans.ts': `import { Kafka } from 'kafkajs';
import { db } from './db';
const kafka = new Kafka({ brokers: [] });
${declarations}
export async function lend(id: number) {
  ${save}
  ${publish}
}
`,
    },
    ['kafkajs', 'typescript'],
  );
  linkPackages(cwd, ['test/tools']);
  const output = await agree('lend');
  expect(JSON.parse(output).outcome, output).toBe('written');
  expect(output.includes('so it opens a connection of its own'), output).toBe(!isOffered);
  expect(read('src/loans.ts').includes('recoverWith(')).toBe(isOffered);
});

it.each([
  ['an empty constructor', 'constructor() {}'],
  ['no constructor', ''],
])('offers two clients of a class with %s', async (_, constructor) => {
  const files = nest('', { lend: "this.files.emit('lent', { id });\n    this.logs.emit('logged', { id });" });
  const clients = ['files', 'logs'].map((name) => `@Inject('${name}') private ${name}!: ClientProxy;`).join('\n  ');
  const loans = files['src/loans.ts']?.replace('constructor() {}', `${clients}\n  ${constructor}`) ?? '';
  const { agree, read } = await project({ ...files, 'src/loans.ts': loans }, nestPackages);
  expect(await agree('Loans.lend')).not.toContain('Recovery cannot get at');
  expect(read('src/loans.ts').match(/constructor|send\(this\.\w+\)/g)).toEqual([
    'constructor',
    'send(this.files)',
    'send(this.logs)',
  ]);
});

it.each([
  ['this.queue', '', true],
  ['this.queue', '{ scope: Scope.REQUEST }', false],
  ["new Queue('exports')", '', false],
])(
  'lends the queue that a caller passes as %s %s, or names the variable that it needs',
  async (given, scope, isLent) => {
    const source = `import { InjectQueue } from '@nestjs/bullmq';
import { Injectable, Scope } from '@nestjs/common';
import { Queue } from 'bullmq';
import { db } from './db';
export class Exports {
  static async start(queue: Queue, id: number) {
    ${save}
    await queue.add('started', { id });
  }
}
@Injectable(${scope})
export class Desk {
  constructor(@InjectQueue('exports') private readonly queue: Queue) {}
  request(id: number) {
    return Exports.start(${given}, id);
  }
}
`;
    const packages = [...nestPackages, '@nestjs/bullmq', 'bullmq'];
    const { agree, read, write, run } = await project({ ...nest('', {}), 'src/loans.ts': source }, packages);
    const listWarnings = async () => (await run('check')).problems.filter(({ rule }) => rule === 'missing-client');

    expect((await agree('Exports.start')).includes('REDIS_URL')).toBe(!isLent);
    expect(read('src/loans.ts').includes("recoverWith('bullmq', (send) => send(this.queue))")).toBe(isLent);
    expect(await listWarnings()).toMatchObject(isLent ? [] : [{ message: expect.stringContaining('REDIS_URL') }]);
    write('.env.example', 'REDIS_URL=\n');
    expect(await listWarnings()).toEqual([]);
  },
);

it('does not call a handler protected while no code offers its client', async () => {
  const files = script(`${head}\nconst producer = kafka.producer();`, { lend: send('producer') });
  const { cwd, agree, read, write } = await project(files, ['kafkajs']);
  await agree('lend');
  const status = async () => (await outboxify(['status'], { cwd })).stdout.replace(/\s+/g, ' ');
  expect(await status()).toContain('the rewritten handlers need nothing more');
  write('src/loans.js', read('src/loans.js').replace(/^recoverWith\(.*\n/m, ''));
  const without = await status();
  expect(without).not.toContain('the rewritten handlers need nothing more');
  expect(without).toContain("recoverWith('kafka', (send) => send(client))");
});
