import { execFileSync } from 'node:child_process';
import { mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { expect, it } from 'vitest';
import { installRuntime } from '../../../scripts/installed-runtime.mjs';
import { repository } from '../../drivers/runtime.js';
import { createDatabase } from '../../drivers/server.js';
import { temporaryProject } from '../../project.js';
import { runOk } from '../../command-line.js';
import { query } from '../../query.js';
import { Shop, shopFiles } from '../../symfony/rewrites.js';
import { php as inService, SEND } from '../../symfony/rules.js';
import { installStack } from '../../symfony/vendor.js';
import { freshDatabase, service } from '../service.js';

// Each table notes the transaction that inserted a row, which shows whether a write and its event committed together.

const [postgres, redis, php, symfonyDatabase] = await Promise.all([
  service('postgres'),
  service('redis'),
  service('php'),
  freshDatabase(),
]);

const ANSWERS = { kept: 'as-is', moved: 'publish-first', declared: 'harmless' };
const TOGETHER = { kept: false, moved: true, declared: true };
const NOTE_TRANSACTIONS = `CREATE TABLE lots (name text, tx bigint DEFAULT txid_current());
  ALTER TABLE outbox ADD COLUMN tx bigint DEFAULT txid_current()`;

async function findCommittedTogether(url: string): Promise<unknown> {
  const rows = await query(url, 'SELECT name, tx IN (SELECT tx FROM outbox) AS together FROM lots');
  return Object.fromEntries(rows.map(({ name, together }) => [name, together]));
}

it.skipIf(!postgres.available || !redis.available)(
  'Node commits the write with its row after either answer',
  async () => {
    const handlers = Object.keys(ANSWERS).map(
      (name) => `async function ${name}() {
  await pool.query("INSERT INTO lots (name) VALUES ('${name}')");
  await note('${name}');
  await queue.add('sold', { name: '${name}' });
}`,
    );
    const dependencies = { pg: '8', bullmq: '5' };
    const cwd = temporaryProject({
      'package.json': JSON.stringify({ name: 'lots', dependencies }),
      'src/lots.js': `const { execFileSync } = require('node:child_process');
const { Pool } = require('pg');
const { Queue } = require('bullmq');
const pool = new Pool({ connectionString: process.env.DATABASE_URL });
const queue = new Queue(process.env.QUEUE, { connection: { url: process.env.REDIS_URL } });
async function note(line) {
  execFileSync('echo', [line]);
}
${handlers.join('\n')}
module.exports = { pool, queue, kept, moved, declared };
`,
    });
    mkdirSync(path.join(cwd, 'node_modules'));
    installRuntime(cwd);
    for (const name of Object.keys(dependencies))
      symlinkSync(path.join(repository, 'node_modules', name), path.join(cwd, 'node_modules', name));
    const database = await createDatabase('postgresql', postgres.url);
    try {
      await database.reset();
      await query(database.url, NOTE_TRANSACTIONS);
      await runOk(cwd, ['init'], database.url);
      await runOk(cwd, ['migration', 'outbox', '--form', 'captured', '--tool', 'sql', '--write'], database.url);
      for (const [name, answer] of Object.entries(ANSWERS))
        await runOk(
          cwd,
          ['rewrite', name, '--to', 'dual-publish', '--write', '--answer', `gap=${answer}`],
          database.url,
        );
      const main = `const { pool, queue, ...handlers } = require('./src/lots');
      (async () => {
        for (const handler of Object.values(handlers)) await handler();
        console.log(await queue.count());
        await queue.obliterate();
        await Promise.all([queue.close(), pool.end()]);
      })();`;
      const env = {
        PATH: process.env['PATH'],
        DATABASE_URL: database.url,
        REDIS_URL: redis.url,
        QUEUE: path.basename(cwd),
      };

      const sent = execFileSync(process.execPath, ['-e', main], { cwd, env, encoding: 'utf8', timeout: 60_000 });

      expect(sent.trim()).toBe('3');
      expect(await findCommittedTogether(database.url)).toEqual(TOGETHER);
    } finally {
      await database.drop();
    }
  },
);

it.skipIf(!php.available || !symfonyDatabase.available)(
  'Symfony commits the write with its row after either answer',
  async () => {
    const { url } = symfonyDatabase;
    const methods = Object.keys(ANSWERS).map(
      (name) => `
    public function ${name}(): void
    {
        $this->db->insert('lots', ['name' => '${name}']);
        $this->pause();
        ${SEND}
    }`,
    );
    const source = inService(`class Lots
{
    public function __construct(private Connection $db, private MessageBusInterface $bus)
    {
    }
${methods.join('\n')}

    private function pause(): void
    {
        usleep(1);
    }
}`);
    const shop = new Shop({ ...shopFiles([]), 'src/Service/Lots.php': source }, []);
    const env = { ...process.env, APP_ENV: 'prod', DATABASE_URL: url, MESSENGER_TRANSPORT_DSN: 'in-memory://' };
    const run = (...args: string[]): string => execFileSync(php.url, args, { cwd: shop.folder, env, encoding: 'utf8' });
    await runOk(shop.folder, ['init'], url);
    await runOk(shop.folder, ['migration', 'outbox', '--form', 'captured', '--write'], url);
    for (const [name, answer] of Object.entries(ANSWERS))
      await runOk(
        shop.folder,
        ['rewrite', `Lots.${name}`, '--to', 'dual-publish', '--write', '--answer', `gap=${answer}`],
        url,
      );
    installStack(shop.folder, php.url);
    run('bin/console', 'doctrine:migrations:migrate', '--no-interaction');
    await query(url, NOTE_TRANSACTIONS);
    writeFileSync(
      path.join(shop.folder, 'calls.php'),
      `<?php
    require __DIR__.'/config/bootstrap.php';
    $kernel = new App\\Kernel('prod', false);
    $kernel->boot();
    foreach (['kept', 'moved', 'declared'] as $name) $kernel->getContainer()->get(App\\Service\\Lots::class)->$name();`,
    );

    run('calls.php');

    expect(await query(url, 'SELECT id FROM outbox')).toHaveLength(3);
    expect(await findCommittedTogether(url)).toEqual(TOGETHER);
  },
);
