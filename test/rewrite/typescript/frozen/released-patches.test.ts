// Release 0.10.0 has rewritten `place` and `renew` of this service with `store`. `close` is as it was.
import { execFileSync } from 'node:child_process';
import { readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { expect, test } from 'vitest';
import { createStatements, newTable } from '../../../../src/sql/create.js';
import { defaultTables } from '../../../../src/sql/tables.js';
import { outboxify } from '../../../cli/in-process.js';
import { fixtures, readTree, root } from '../../../codemods/harness.js';
import { toCommonJs } from '../../../drivers/runtime.js';
import { temporaryProject } from '../../../project.js';
import { freshDatabase } from '../../../services/service.js';

const database = await freshDatabase();

function openService() {
  const cwd = temporaryProject({});
  execFileSync('tar', ['-xzf', path.join(fixtures, '_0.10.0.tar.gz'), '--strip-components=1'], { cwd });
  const run = async (line: string) => {
    const { code, stdout } = await outboxify([...line.split(' '), '--format', 'json'], { cwd });
    if (line.includes('--write')) expect(code, stdout).toBe(0);
    return JSON.parse(stdout);
  };
  const stages = async () => (await run('scan')).findings.map(({ handler, stage }) => `${handler.name} ${stage}`);
  return { cwd, run, stages, read: (file: string) => readFileSync(path.join(cwd, 'src', file), 'utf8') };
}

test('its patches go to outbox-only and back, and the last undo takes the note out of the publisher', async () => {
  const { run, stages, read } = openService();
  await run('rewrite OrderService.place --to outbox-only --force test --write');
  expect(await stages()).toEqual(['OrderService.renew dual-publish', 'OrderService.close legacy']);
  for (const _stage of ['outbox-only', 'dual-publish']) await run('rewrite OrderService.place --undo --write');
  expect(read('events.ts')).toContain('noteSend(');
  await run('rewrite OrderService.renew --undo --write');
  expect(read('events.ts') + read('order.service.ts')).not.toMatch(/outbox|transaction/);
});

test('outbox-only removes a publish that was wrapped for a scope, with the imports of the wrap', async () => {
  const { cwd, run, read } = openService();
  for (const line of ['update --write', 'migration outbox --manual --write']) await run(line);
  const publish = "publish('shop', 'order.placed', Buffer.from(JSON.stringify(orderPlaced)))";
  const wrapped = read('order.service.ts')
    .replace("this.events.publish('order.placed', orderPlaced)", `capture(amqpBus, noteSend(this.channel)).${publish}`)
    .replace('events: Events', '$&, private readonly channel: Channel')
    .replace('this.orders.manager.transaction(', 'enlist(this.orders).manager.transaction(');
  const imports = { capture: 'capture', enlist: 'enlist', amqpBus: 'buses/amqplib', noteSend: 'legacy-send' };
  const head = Object.entries(imports).map(([name, stem]) => `import { ${name} } from './outbox/runtime/${stem}';\n`);
  writeFileSync(
    path.join(cwd, 'src/order.service.ts'),
    `import { Channel } from 'amqplib';\n${head.join('')}${wrapped}`,
  );
  await run('rewrite OrderService.place --to outbox-only --force test --write');
  expect(read('order.service.ts')).not.toMatch(/capture|amqpBus|noteSend\b|publish\('shop'/);
  expect(read('order.service.ts').match(/\benlist\b[ (]/g)).toHaveLength(2);
});

const { spec, options } = newTable(defaultTables, 'outbox', 'postgresql');
const main = `(async () => {
  const { database } = require('./src/database');
  await database.setOptions({ synchronize: true }).initialize();
  for (const statement of ${JSON.stringify(createStatements(spec, options))}) await database.query(statement);
  const bodies = [];
  const channel = { connection: {}, publish: (_exchange, _key, body) => bodies.push(JSON.parse(body)) > 0 };
  const events = new (require('./src/events').Events)(channel);
  const service = new (require('./src/order.service').OrderService)(database.getRepository('Order'), events);
  await service.renew({ id: 'old' });
  await service.close({ id: 'new' });
  const rows = await database.query('SELECT id, aggregate_type, aggregate_id FROM outbox ORDER BY occurred_at');
  console.log(JSON.stringify({ bodies, rows }));
  process.exit();
})();`;

test.skipIf(!database.available)('a new event beside them has its aggregate, and its id in the body', async () => {
  const { cwd, run } = openService();
  await run('update --write');
  await run('rewrite OrderService.close --to dual-publish --aggregate-type Sale --aggregate-id order.id --write');
  const sources = [...readTree(path.join(cwd, 'src'))].filter(([file]) => file.endsWith('.ts'));
  const built = temporaryProject({
    'main.js': main,
    ...Object.fromEntries(sources.map(([file, text]) => [`src/${file.replace(/\.ts$/, '.js')}`, toCommonJs(text)])),
  });
  symlinkSync(path.join(root, 'node_modules'), path.join(built, 'node_modules'));
  const output = execFileSync(process.execPath, ['main.js'], { cwd: built, env: { DATABASE_URL: database.url } });
  const { bodies, rows } = JSON.parse(String(output));
  expect(rows).toEqual([
    { id: bodies[0].eventId, aggregate_type: 'Order', aggregate_id: 'old' },
    { id: bodies[1].eventId, aggregate_type: 'Sale', aggregate_id: 'new' },
  ]);
});
