import { execFileSync } from 'node:child_process';
import { readFileSync, symlinkSync } from 'node:fs';
import path from 'node:path';
import { expect, test } from 'vitest';
import { outboxify } from '../../../cli/in-process.js';
import { connectedProject, orderProject } from '../../../cli/project.js';
import { temporaryProject } from '../../../project.js';
import { freshDatabase } from '../../../services/service.js';

const database = await freshDatabase();

async function project(files: Readonly<Record<string, string>>) {
  const cwd = temporaryProject(files);
  const run = async (line: string) => {
    const result = await outboxify(line.split(' '), { cwd });
    expect(result, line).toMatchObject({ code: 0 });
    return result.stdout + result.stderr;
  };
  await run('init');
  await run('migration outbox --write');
  return { cwd, run, read: (file: string) => readFileSync(path.join(cwd, file), 'utf8') };
}

test.skipIf(!database.available)(
  'names the tests of a captured publish, and their helper reads the event',
  async () => {
    const { cwd, run } = await project({
      'package.json': JSON.stringify({ name: 'orders', dependencies: { knex: '3', pg: '8', amqplib: '0.10' } }),
      'src/orders.js': `const amqp = require('amqplib');
const db = require('knex')({ client: 'pg', connection: process.env.DATABASE_URL });
let channel;
async function start() {
  channel = await (await amqp.connect('amqp://broker')).createChannel();
}
async function place(id) {
  await db('items').insert({ id });
  channel.sendToQueue('order.placed', Buffer.from(JSON.stringify({ id })));
}
module.exports = { db, start, place };
`,
      'src/node_modules/amqplib/index.js':
        'exports.connect = async () => ({ createChannel: async () => ({ sendToQueue: () => process.exit(1) }) });',
      'test/orders.test.js': `const { db, place } = require('../src/orders');
describe('place', () => {
  beforeEach(() => place(1));
  it('saves', async () => { expect(await db('items')).toHaveLength(1); });
  it('announces', () => { expect(channel.sendToQueue).toHaveBeenCalled(); });
  it('asks nobody', () => { expect(channel.publish).not.toHaveBeenCalled(); });
});
`,
    });
    await run('rewrite place --to dual-publish --write');
    expect(await run('rewrite place --to outbox-only --force test --write')).toContain(
      'makes: test/orders.test.js:5. ',
    );

    symlinkSync(path.resolve(import.meta.dirname, '../../../../node_modules'), path.join(cwd, 'node_modules'));
    const main = `(async () => {
    const { db, start, place } = require('./src/orders');
    const { storedEvents } = require('@outboxify/runtime/stored-events');
    await db.raw('CREATE TABLE items (id int)');
    await db.migrate.latest({ directory: 'migrations' });
    await start();
    for (const id of [1, 2]) await place(id);
    console.log(JSON.stringify([await storedEvents(db, 'order.placed'), await storedEvents(db, 'order.paid')]));
    await db.destroy();
  })();`;
    const output = execFileSync(process.execPath, ['-e', main], { cwd, env: { DATABASE_URL: database.url } });
    expect(JSON.parse(String(output))).toEqual([
      [1, 2].map((id) => expect.objectContaining({ type: 'order.placed', payload: { id } })),
      [],
    ]);
  },
);

test('a handler whose publisher does more gets the captured form, which can reach outbox-only', async () => {
  const file = 'src/order.service.ts';
  const counting = orderProject[file]
    .replace(/(?:await )?this\.(\w+)\.emit\('order.placed', (.*)\);/, 'this.announce($2);')
    .replace(
      /\}\s*$/,
      `  sent = 0;\n  private announce(message: object): void {\n    this.sent += 1;\n    this.client.emit('order.placed', message);\n  }\n}\n`,
    );
  const { run, read } = await project({ ...connectedProject, [file]: counting });
  await run('rewrite OrderService.place --to dual-publish --write');
  await run('rewrite OrderService.place --to outbox-only --force test --write');
  expect(read(file)).toMatch(/[sS]toreOnly[^]*this\.announce\([^]*this\.sent \+= 1/);
});
