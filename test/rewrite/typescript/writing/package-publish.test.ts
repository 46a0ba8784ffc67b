import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { rmSync, symlinkSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { promisify } from 'node:util';
import { describe, expect, it, vi } from 'vitest';
import { temporaryProject } from '../../../project.js';
import { run, runOk } from '../../../command-line.js';
import { query } from '../../../query.js';
import { readText } from '../../../files.js';
import { freshDatabase } from '../../../services/service.js';

const database = await freshDatabase();

const handler = (name: string, publish: string): string => `async function ${name}(id, options) {
  await db('items').insert({ id });
  await ${publish};
}`;

function project(): string {
  return temporaryProject({
    'package.json': JSON.stringify({ name: 'orders', dependencies: { '@shop/events': '^1', knex: '^3', pg: '^8' } }),
    'src/link.js': "module.exports = { link: { url: 'amqp://broker' } };\n",
    'src/orders.js': `const knex = require('knex');
const { EventPublisher, publishEvent } = require('@shop/events');
const { link } = require('./link');

const db = knex({ client: 'pg', connection: process.env.DATABASE_URL });

${handler('place', "new EventPublisher(link).publish('order.placed', { id, at: new Date(0) })")}

${handler('cancel', 'publishEvent({ id })')}

${handler('vague', 'new EventPublisher(link).publish(options, { id })')}

${handler('hidden', "new EventPublisher(options.link).publish('order.hidden', { id })")}

module.exports = { db, place, cancel, vague, hidden };
`,
    'src/node_modules/@shop/events/index.js': `const send = async (...parts) => {
  if (require('node:fs').existsSync('down')) throw new Error('connect ECONNREFUSED');
  require('node:fs').appendFileSync('sent', JSON.stringify(parts) + '\\n');
};
exports.publishEvent = (event) => send(event);
exports.EventPublisher = class {
  constructor(link) { this.link = link; }
  publish(topic, event) { return send(this.link.url, topic, event); }
};`,
  });
}

const main = `(async () => {
  const { db, place, cancel } = require('./src/orders');
  await db.raw('CREATE TABLE items (id int)');
  await db.migrate.latest({ directory: 'migrations' });
  await place(1);
  await cancel(2);
  await db.destroy();
})();`;

describe('a publish through a package that no adapter knows', () => {
  it.skipIf(!database.available)('is asked about, and the relay repeats the call', async () => {
    const root = project();
    await runOk(root, ['init']);
    await runOk(root, ['migration', 'outbox', '--write']);
    const { findings } = JSON.parse((await run(root, ['scan'])).stdout);
    const verdicts = Object.fromEntries(findings.map(({ handler, rewrite }) => [handler.name, rewrite]));
    expect(verdicts['vague'].questions).toMatchObject([{ id: expect.stringMatching(/^entry:/) }]);
    expect(verdicts['hidden'].reasons).toMatchObject([{ code: 'client-unknown' }]);
    for (const name of ['place', 'cancel']) {
      const answer = `${verdicts[name].questions[0].id}=yes`;
      await runOk(root, ['rewrite', name, '--to', 'dual-publish', '--answer', answer, '--write']);
    }
    await runOk(root, ['relay', '--repeat', '--force', 'the test has no subscriber', '--write']);

    symlinkSync(path.resolve(import.meta.dirname, '../../../../node_modules'), path.join(root, 'node_modules'));
    const options = { cwd: root, env: { DATABASE_URL: database.url, OUTBOX_CUT_OVER_AT: '2000-01-01T00:00:00Z' } };
    await promisify(execFile)(process.execPath, ['-e', main], options);
    const sent = (): string[] => readText(root, 'sent').trim().split('\n');
    const legacy = sent().map((line) => JSON.parse(line));
    const eventId = expect.stringMatching(/^[\da-f-]{36}$/);
    expect(legacy).toEqual([
      ['amqp://broker', 'order.placed', { id: 1, at: '1970-01-01T00:00:00.000Z', eventId }],
      [{ id: 2, eventId }],
    ]);

    writeFileSync(path.join(root, 'down'), '');
    const relay = spawn(process.execPath, ['src/outbox/relay/main.js'], options);
    try {
      let log = '';
      for (const stream of [relay.stdout, relay.stderr]) stream.on('data', (text) => (log += String(text)));
      await vi.waitFor(() => expect(log).toContain('ECONNREFUSED'), { timeout: 30_000 });
      expect(await query(database.url, 'SELECT DISTINCT attempts FROM outbox')).toEqual([{ attempts: 0 }]);
      rmSync(path.join(root, 'down'));
      await vi.waitFor(() => expect(sent()).toHaveLength(4), { timeout: 30_000 });
    } finally {
      relay.kill();
      if (relay.exitCode === null) await once(relay, 'exit');
    }
    expect(
      sent()
        .slice(2)
        .map((line) => JSON.parse(line)),
    ).toEqual(expect.arrayContaining(legacy));
  });
});
