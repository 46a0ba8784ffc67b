// Restarts a Nest subscriber of RabbitMQ under load, and counts the messages that it loses. See "Inboxes" in docs/measurements.md.
//   npm run build && npm run test-tools && node bench/inbox-restarts.mjs [--restarts 10] [--rate 300] [--bin <outboxify.js>]
// Exits with 1 if an inbox that is written without a question loses more than its subscriber does without it.
import { fork, spawnSync } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import amqp from 'amqplib';
import pg from 'pg';
import { createServers } from './faults/servers.mjs';
import { refuse } from './oracle-kit.mjs';

const repository = path.dirname(import.meta.dirname);
const { values } = parseArgs({
  options: { restarts: { type: 'string', default: '10' }, rate: { type: 'string', default: '300' }, bin: { type: 'string', default: path.join(repository, 'bin/outboxify.js') } },
});
for (const name of ['restarts', 'rate']) if (!/^[1-9]\d*$/.test(values[name])) refuse(`--${name} is '${values[name]}'. Give a positive whole number.`);

const servers = createServers({}, {});
const rows = [];
try {
  for (const acknowledges of [false, true]) for (const hasInbox of [false, true]) rows.push(await measure({ acknowledges, hasInbox }));
} finally {
  await servers.end();
}
console.table(rows);
process.exit(rows.some((row, at) => row.inbox === 'written' && row.lost > rows[at - 1].lost) ? 1 : 0);

function writeService(folder, acknowledges) {
  const files = {
    'package.json': JSON.stringify({ name: 'mail', dependencies: { '@nestjs/core': '^11.0.0', '@nestjs/microservices': '^11.0.0', pg: '^8.0.0' } }),
    'tsconfig.json': JSON.stringify({ compilerOptions: { experimentalDecorators: true, module: 'commonjs', target: 'es2022', esModuleInterop: true, skipLibCheck: true } }),
    'src/db.ts': "import { Pool } from 'pg';\n\nexport const pool = new Pool({ connectionString: process.env.DATABASE_URL });\n",
    'src/mailer.ts': `import { setTimeout as sleep } from 'node:timers/promises';
import { Controller } from '@nestjs/common';
import { Ctx, EventPattern, Payload, RmqContext } from '@nestjs/microservices';
import { pool } from './db';

@Controller()
export class Mailer {
  @EventPattern('placed')
  async confirm(@Payload() order: { id: number }, @Ctx() context: RmqContext): Promise<void> {
    await sleep(2);
    await pool.query("INSERT INTO effects VALUES ('mail', $1)", [order.id]);
${acknowledges ? '    context.getChannelRef().ack(context.getMessage());\n' : ''}  }
}
`,
    'src/main.ts': `import { Module } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { Transport } from '@nestjs/microservices';
import { Mailer } from './mailer';
import { installInRepository } from '../scripts/installed-runtime.mjs';

await installInRepository();

@Module({ controllers: [Mailer] })
class Mail {}

const options = { urls: [process.env.AMQP_URL], queue: process.env.QUEUE${acknowledges ? ', noAck: false, prefetchCount: 50' : ''} };
void NestFactory.createMicroservice(Mail, { transport: Transport.RMQ, options, logger: ['error'] })
  .then((app) => app.listen())
  .then(() => process.send('ready'));
`,
  };
  mkdirSync(path.join(folder, 'src'));
  for (const [file, text] of Object.entries(files)) writeFileSync(path.join(folder, file), text);
  symlinkSync(path.join(repository, 'node_modules'), path.join(folder, 'node_modules'));
}

/** Returns whether the inbox was written at once, or only with an answer. */
function addInbox(cwd) {
  const passes = (...args) => spawnSync(process.execPath, [path.resolve(values.bin), ...args], { cwd }).status === 0;
  const inbox = ['inbox', 'Mailer.confirm', '--write'];
  if (passes('init') && passes('migration', 'inbox', '--write', '--tool', 'sql', '--database', 'postgresql')) {
    if (passes(...inbox)) return 'written';
    if (passes(...inbox, '--answer', 'early-ack=accept-loss')) return 'only with accept-loss';
  }
  throw new Error(`The subscriber in ${cwd} got no inbox.`);
}

async function measure({ acknowledges, hasInbox }) {
  const folder = mkdtempSync(path.join(tmpdir(), 'outboxify-restarts-'));
  writeService(folder, acknowledges);
  const inbox = hasInbox ? addInbox(folder) : 'none';
  const queue = `restarts_${rows.length}`;
  const [database, broker] = [await servers.createDatabase('postgresql', queue), await servers.rabbitmq()];
  const [connection, pool] = [await amqp.connect(broker.url), new pg.Pool({ connectionString: database.url })];
  const channel = await connection.createConfirmChannel();
  await channel.assertQueue(queue);
  const start = async () => {
    const execArgv = ['--require', path.join(repository, 'test/tools/node_modules/tsx/dist/cjs/index.cjs')];
    const worker = fork('src/main.ts', { cwd: folder, execArgv, stdio: ['ignore', 'ignore', 'inherit', 'ipc'], env: { ...process.env, DATABASE_URL: database.url, AMQP_URL: broker.url, QUEUE: queue } });
    await Promise.race([once(worker, 'message'), once(worker, 'exit').then(() => Promise.reject(new Error('The subscriber did not start.')))]);
    return () => (worker.kill('SIGTERM'), once(worker, 'exit'));
  };
  let sent = 0;
  for (let round = 0; round < Number(values.restarts); round++) {
    const stop = await start();
    const [since, before] = [performance.now(), sent];
    while (performance.now() - since < 3000) {
      await sleep(10);
      for (; sent - before < ((performance.now() - since) * Number(values.rate)) / 1000; sent++)
        channel.sendToQueue(queue, Buffer.from(JSON.stringify({ pattern: 'placed', data: { id: sent } })), { headers: { eventId: randomUUID() } });
    }
    await stop();
  }
  await channel.waitForConfirms();
  const stop = await start();
  const count = async () => (await pool.query('SELECT count(*)::int AS runs, count(DISTINCT order_id)::int AS handled FROM effects')).rows[0];
  // The claims of a stopped process expire after 20 seconds.
  const patienceMs = acknowledges && hasInbox ? 30_000 : 3000;
  let effects = await count();
  for (let changedAt = performance.now(); effects.handled < sent && performance.now() - changedAt < patienceMs; await sleep(500)) {
    const { runs } = effects;
    effects = await count();
    if (effects.runs > runs) changedAt = performance.now();
  }
  await Promise.all([stop(), connection.close(), pool.end()]);
  rmSync(folder, { recursive: true });
  const lost = sent - effects.handled;
  return { acknowledged: acknowledges ? 'after the work' : 'on delivery', inbox, sent, lost, percent: Number(((100 * lost) / sent).toFixed(2)), twice: effects.runs - effects.handled };
}
