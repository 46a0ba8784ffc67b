import { execFile } from 'node:child_process';
import { mkdirSync, readdirSync, symlinkSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { promisify } from 'node:util';
import { describe, expect, it } from 'vitest';
import { openContext } from '../../src/cli/context.js';
import { renderRouteFile } from '../../src/outbox-code/node/route-file.js';
import { resolveServices } from '../../src/workspace/services.js';
import { temporaryProject } from '../project.js';
import { run, runOk } from '../command-line.js';
import { editFile, readText } from '../files.js';
import { query } from '../query.js';
import { freshDatabase } from '../services/service.js';

const database = await freshDatabase();

const imports = {
  knex: 'knex',
  '{ capture }': './outbox/index.js',
  '{ enlist }': './outbox/index.js',
  '{ isFirstDelivery }': './outbox/index.js',
  '{ integrationEvent }': './outbox/index.js',
  '{ orderPlaced }': './outbox/routes/order-placed.js',
  '{ withOutbox }': './outbox/index.js',
  '{ store }': './outbox/index.js',
  '{ kafkaBus }': '@outboxify/runtime/buses/kafkajs',
};

const main = `
async function main() {
  const db = knex({ client: 'pg', connection: process.env.DATABASE_URL });
  await db.migrate.latest();
  await db.raw('CREATE TABLE orders (id int)');
  await withOutbox({ stage: 'outbox-only', events: [orderPlaced] }, async () => {
    await enlist(db)('orders').insert({ id: 1 });
    await capture(kafkaBus, {}).send({ topic: 'orders', messages: [{ key: 'one', value: 'plain text' }] });
  });
  const event = integrationEvent({ id: 1 });
  await db.transaction((trx) => store(trx, event, { type: 'order.paid', aggregateType: 'Order', aggregateId: 1 }));
  for (const _ of [1, 2]) console.log(await db.transaction((trx) => isFirstDelivery(trx, event, 'billing')));
  await db.destroy();
}
main();
`;

/** A publisher of the user's own, in place of Kafka. */
const printing = `{
    brokerOf: () => 'file',
    brokerOfCaptured: () => 'file',
    publish: async (route, { payload }) => void process.stderr.write(\`sent \${route.topic} \${JSON.parse(payload).id}\\n\`),
    publishCaptured: async (_, { delivery, payload }) => void process.stderr.write(\`sent \${delivery.destination} \${delivery.key} \${payload}\\n\`),
    reset: async () => {},
    close: async () => {},
  }`;

describe.each(['module', 'commonjs'])('a service in JavaScript of the type %s', (type) => {
  it.skipIf(!database.available)(
    'gets an outbox, an inbox and a relay that Node runs as they are',
    { timeout: 120_000 },
    async () => {
      const head = Object.entries(imports).map(([names, from]) =>
        type === 'module' ? `import ${names} from '${from}';` : `const ${names} = require('${from}');`,
      );
      const root = temporaryProject({
        'package.json': JSON.stringify({ name: 'orders', type, dependencies: { knex: '^3.1.0', pg: '^8' } }),
        'src/app.js': head.join('\n') + main,
      });
      for (const table of ['outbox', 'inbox']) await runOk(root, ['migration', table, '--manual', '--write']);
      const { workspace, config } = await openContext({ cwd: root, quiet: true });
      const [service] = resolveServices(workspace, config);
      if (service === undefined) throw new Error('The project has no service.');
      const route = {
        name: 'orderPlaced',
        stem: 'order-placed',
        type: 'order.placed',
        transport: 'kafka',
        destinations: ['orders'],
      };
      const { file, content } = renderRouteFile(workspace, service, route);
      mkdirSync(path.dirname(path.join(root, file)), { recursive: true });
      writeFileSync(path.join(root, file), content);
      editFile(root, 'src/outbox/routes.js', (text) =>
        text.replace('= {}', "= { 'order.paid': { transport: 'kafka', topic: 'payments' } }"),
      );
      await runOk(root, ['relay', '--write']);
      await runOk(root, ['relay', '--transport', 'http', '--write']);
      expect(readText(root, 'src/outbox/relay/publishers.js')).toMatch(
        /\{ HttpPublisher \}[^]*new KafkajsPublisher[^]*new HttpPublisher/,
      );
      editFile(root, 'src/outbox/relay/publishers.js', (text) =>
        text.replace(/new KafkajsPublisher[^]*?\}\)/, () => printing).replace(/.*\{ KafkajsPublisher \}.*\n/, ''),
      );
      expect(await runOk(root, ['update'])).toMatchObject({ outcome: 'nothing-to-do' });
      const files = readdirSync(root, { recursive: true, encoding: 'utf8' });
      expect(files.filter((file) => /\.ts$|[\\/]types\.js$/.test(file))).toEqual([]);

      symlinkSync(path.resolve('node_modules'), path.join(root, 'node_modules'), 'junction');
      await query(database.url, 'DROP SCHEMA public CASCADE; CREATE SCHEMA public');
      const env = {
        DATABASE_URL: database.url,
        OUTBOX_CUT_OVER_AT: new Date(Date.now() - 60_000).toISOString(),
        OUTBOX_TIME_LIMIT_MS: '1000',
        OUTBOX_MONITORING_PORT: '0',
      };
      const node = (file: string): Promise<{ stdout: string; stderr: string }> =>
        promisify(execFile)(process.execPath, [file], { cwd: root, env });
      expect((await node('src/app.js')).stdout).toBe('true\nfalse\n');
      const [, entry = ''] = /^ExecStart=.* (\S+)$/m.exec(readText(root, 'deploy/outbox-relay.service')) ?? [];
      const { stdout, stderr } = await node(entry);
      expect(stdout + stderr).toMatch(/sent orders one \\?"plain text\\?"[^]*sent payments 1/);
      expect(await query(database.url, 'SELECT status FROM outbox')).toEqual([{ status: 'sent' }, { status: 'sent' }]);
      const checked = await run(root, ['check', '--db', database.url]);
      expect(JSON.parse(checked.stdout).problems).toEqual([]);
    },
  );
});
