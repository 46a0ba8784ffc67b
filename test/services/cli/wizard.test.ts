import { execFileSync } from 'node:child_process';
import { cpSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { describe, expect, test } from 'vitest';
import { createRepository, valueOf } from '../../cli/repository.js';
import { outboxify } from '../../cli/in-process.js';
import { writeStoresByHand } from '../../cli/stores-by-hand.js';
import { databaseModule, orderProject as plainProject, safeProject } from '../../cli/project.js';
import { withoutOrigin } from '../../cli/run.js';
import { unusedTarball } from '../../cli/tarball.js';
import { copyOfProject, temporaryProject } from '../../project.js';
import { hasTerminal, keys, onTerminal } from '../../wizard/terminal.js';
import { createDatabase } from '../../drivers/server.js';
import { query } from '../../query.js';
import { isLong, repetitions, skipRerun, withoutRerun } from '../../repetitions.js';
import { freshDatabase, service } from '../service.js';

const postgres = await service('postgres');
const proofDatabase = await freshDatabase();

if (!hasTerminal && process.env['CI'] === 'true') throw new Error("the wizard's tests need 'script' of util-linux");
if (!hasTerminal) console.warn("\nSKIPPED: the wizard on a terminal; these tests need 'script' of util-linux.\n");

const orderProject = { ...plainProject, ...unusedTarball };
/** The wizard offers a CI job only if the job can install outboxify. */
const withTool = {
  'package.json': JSON.stringify({
    ...JSON.parse(plainProject['package.json']),
    devDependencies: { outboxify: 'file:outboxify.tgz' },
  }),
  'yarn.lock': '"outboxify@file:outboxify.tgz":\n',
};
const SERVICE = 'src/order.service.ts';
const git = (cwd, ...args) => execFileSync('git', args, { cwd, encoding: 'utf8' }).trim();
const read = (root, file) => readFileSync(path.join(root, file), 'utf8');

/** The project makes no pool, so the set-up asks for it. */
async function namesNoPool(terminal) {
  await terminal.until('? Where does it get its pool');
  terminal.type(keys.enter);
  await terminal.until('✔ Where does it get its pool');
}

function committed(root) {
  createRepository(root);
  return root;
}

const setUps = new Map<string, Promise<string>>();

/** A project whose set-up is done and committed. */
async function prepared(files, ...more) {
  const setUp = async () => {
    const root = temporaryProject(files);
    const migration = ['migration', 'outbox', '--form', 'captured', '--write'];
    for (const args of [['init'], migration, ['check', '--update-baseline'], ...more])
      expect(await outboxify(args, { cwd: root })).toMatchObject({ code: 0 });
    return root;
  };
  return committed(copyOfProject(await setUps.getOrInsertComputed(JSON.stringify([files, more]), setUp)));
}

const appModule = "import { Module } from '@nestjs/common';\n\n@Module({})\nexport class AppModule {}\n";
const toDualPublish = ['rewrite', 'OrderService.place', '--to', 'dual-publish', '--write'];
const atDualPublish = () => prepared({ ...orderProject, 'src/app.module.ts': appModule }, toDualPublish);

/** Recovery does not send the events of such a patch, so its relay needs a cut-over. */
async function withStoreByHand() {
  const root = temporaryProject({ ...orderProject, 'src/app.module.ts': appModule });
  const run = async (...args) => expect(await outboxify(args, { cwd: root })).toMatchObject({ code: 0 });
  await run('init');
  await run('migration', 'outbox', '--manual', '--write');
  writeStoresByHand(root);
  await run('check', '--update-baseline');
  return committed(root);
}

const withBody = (lines) => ({
  ...orderProject,
  [SERVICE]: orderProject[SERVICE].replace('    await this.orders.save(order);\n', `${lines.join('\n')}\n`),
});
const asking = withBody([
  '    await this.orders.save(order);',
  "    await fetch('https://example.com/charge', { method: 'POST' });",
]);

const provable = {
  '.gitignore': 'node_modules\n',
  'package.json': JSON.stringify({ name: 'orders', dependencies: { pg: '^8.0.0', ioredis: '^5.0.0' } }),
  'src/orders.js': `const { Pool } = require('pg');
const Redis = require('ioredis');
const pool = new Pool({ connectionString: process.env.DATABASE_URL, allowExitOnIdle: true });
const redis = new Redis({ lazyConnect: true });

exports.place = async function place(id) {
  await pool.query('INSERT INTO orders (id) VALUES ($1)', [id]);
  await redis.xadd('order.placed', '*', 'body', JSON.stringify({ id }));
};
`,
  'test/run.js': `require('ioredis').prototype.sendCommand = async () => 1;
require('../src/orders').place(1);
`,
};

describe.skipIf(!hasTerminal)('the wizard on a terminal', () => {
  test('leads from the first scan to a pull request, and resumes there', async () => {
    skipRerun();
    const root = temporaryProject({ ...orderProject, ...databaseModule, ...withTool, '.github/CODEOWNERS': '' });
    const { bin, env, calls } = createRepository(root);
    writeFileSync(path.join(bin, 'yarn'), '#!/bin/sh\n', { mode: 0o755 });
    const terminal = onTerminal([], root, env);
    await terminal.until('1 handler can lose an event');
    await terminal.until('Step 2 of 4: Set-up');
    await terminal.choose('What next?', 'Set up the project');
    await terminal.choose('Set it up?', 'Commit to main');
    await terminal.until('Step 3 of 4: Rewrite');
    expect(git(root, 'status', '--porcelain')).toBe('');
    expect(git(root, 'ls-files').split('\n')).toEqual(
      expect.arrayContaining([
        'outboxify.json',
        '.outboxify/baseline.json',
        '.github/workflows/outboxify.yml',
        'src/outbox/index.ts',
      ]),
    );
    await terminal.choose('What next?', 'Rewrite to dual-publish: OrderService.place');
    await terminal.until('✗  a crash here loses order.placed');
    await terminal.until(`+++ b/${SERVICE}`);
    expect(git(root, 'status', '--porcelain')).toBe('');
    await terminal.choose('Keep this change?', 'Open a pull request');
    await terminal.until('https://example.org/pull/1');
    await terminal.until('What comes next');
    expect(await terminal.done).toBe(0);

    const branch = git(root, 'branch', '--list', '--format=%(refname:short)', 'outboxify/*');
    expect(terminal.shown()).toContain(`order.placed): committed to ${branch}`);
    expect(git(path.join(bin, 'remote.git'), 'show', `${branch}:${SERVICE}`)).toContain(
      'await orderPlacedEvent.store(',
    );
    expect(valueOf(calls().at(-1), '--head')).toBe(branch);
    expect([git(root, 'branch', '--show-current'), read(root, SERVICE)]).toEqual(['main', orderProject[SERVICE]]);

    const again = onTerminal([], root, env);
    await again.until(`Review and merge ${branch}`);
    expect(again.shown()).not.toContain('Rewrite to dual-publish');

    git(root, 'merge', '--quiet', '--squash', branch);
    git(root, 'commit', '--quiet', '--message=Squashed');
    const merged = onTerminal([], root, env);
    await merged.until('0 not rewritten, 1 dual-publish, 0 outbox-only\n');
    await merged.choose('What next?', 'Finish');
    expect(await merged.done).toBe(0);
  }, 180_000);

  test('proposes the set-up as a pull request, and builds the next one on it', async () => {
    skipRerun();
    const root = temporaryProject({ ...orderProject, ...databaseModule, '.gitlab-ci.yml': '' });
    const { git, env, calls } = createRepository(root);
    const terminal = onTerminal([], root, env);
    await terminal.choose('What next?', 'Set up the project');
    await terminal.choose('Set it up?', 'Open a pull request');
    await terminal.choose('What next?', 'Finish');
    expect(await terminal.done).toBe(0);
    expect(terminal.shown()).not.toContain('not pushed yet');

    git('switch', 'main');
    const again = onTerminal([], root, env);
    await again.choose('What next?', 'Set up the project');
    await again.choose('A set-up is already on', 'Switch to outboxify/set-up');
    await again.choose('What next?', 'Rewrite to dual-publish');
    await again.choose('Keep this change?', 'Open a pull request');
    expect(await again.done).toBe(0);
    const opened = calls().filter((call) => call.includes('create'));
    expect(opened.map((call) => valueOf(call, '--base'))).toEqual([
      'main',
      'outboxify/set-up',
      'outboxify/set-up-check',
    ]);
    expect(git('rev-list', '--count', 'main')).toBe('1');
  }, 180_000);

  test('opens one pull request of one commit for each service, also after a failed gh', async () => {
    skipRerun();
    const files = ['billing', 'orders'].flatMap((name) =>
      Object.entries(orderProject).map(([file, text]) => [`${name}/${file}`, text.replace('"orders"', `"${name}"`)]),
    );
    const root = temporaryProject({
      ...Object.fromEntries(files),
      'package.json': JSON.stringify({ devDependencies: { outboxify: 'file:outboxify.tgz' } }),
      'yarn.lock': withTool['yarn.lock'],
      '.gitlab-ci.yml': '',
    });
    const { git, bin, env, calls } = createRepository(root);
    const working = read(bin, 'gh');
    for (const tool of ['gh', 'glab']) writeFileSync(path.join(bin, tool), '#!/bin/sh\necho HTTP 401 >&2\nexit 1\n');
    const terminal = onTerminal([], root, env);
    await terminal.choose('What next?', 'Set up the project');
    await terminal.choose('Which service?', 'All 2 services');
    await terminal.choose('Set it up?', 'Open a pull request');
    await namesNoPool(terminal);
    await namesNoPool(terminal);
    await terminal.until("run 'gh auth login'");
    await terminal.choose('No pull request was opened.', 'Go on');
    await terminal.until("run 'gh auth login'");
    writeFileSync(path.join(bin, 'gh'), working);
    await terminal.choose('No pull request was opened.', 'Try again');
    await terminal.choose('What next?', 'Finish');
    expect(await terminal.done).toBe(0);
    expect(terminal.shown().match(/\S+(?= has its commit, but no pull)/g)).toEqual(['outboxify/set-up-billing']);
    expect(terminal.shown()).not.toMatch(/Next: |runtime\/\w/);
    expect([git('log', '--format=%s', 'main..'), git('status', '--porcelain')]).toEqual([
      'outbox: set up outboxify\noutbox: set up orders\noutbox: set up billing',
      '',
    ]);
    const [ofOrders, ofCheck] = calls()
      .filter((call) => call.includes('create'))
      .slice(-2);
    expect(valueOf(ofOrders, '--base')).toBe('outboxify/set-up-billing');
    const [, generated = ''] = /Generated, not yours to maintain: (.*)\./.exec(valueOf(ofOrders, '--body')) ?? [];
    const changed = git('diff', '--name-only', 'HEAD~2', 'HEAD~').split('\n');
    expect(changed.filter((file) => generated.includes(`\`${file}\``))).toEqual([
      expect.stringMatching(/^orders\/outboxify-runtime-orders-.*tgz$/),
      'orders/src/outbox/.generated.json',
    ]);
    expect(valueOf(ofOrders, '--body')).toMatch(/orders\/outboxify-runtime-[^]*migration:run/);
    expect(valueOf(ofCheck, '--body')).toContain('.gitlab-ci.yml');
  }, 180_000);

  test('leaves no set-up behind if its commit would hold an uncommitted edit', async () => {
    skipRerun();
    const root = committed(
      temporaryProject({ ...orderProject, '.gitlab-ci.yml': '', '.prettierrc': '{}', '.prettierignore': '' }),
    );
    writeFileSync(path.join(root, '.prettierignore'), 'mine\n');
    const terminal = onTerminal([], root);
    await terminal.choose('Continue with uncommitted changes?', 'Continue');
    await terminal.choose('What next?', 'Set up the project');
    await terminal.choose('Set it up?', 'Commit to main');
    await namesNoPool(terminal);
    await terminal.until('changes files that have uncommitted changes');
    await terminal.choose('What next?', 'Finish');
    expect(await terminal.done).toBe(0);
    expect([git(root, 'status', '--porcelain'), read(root, '.prettierignore')]).toEqual([
      'M .prettierignore',
      'mine\n',
    ]);
  }, 180_000);

  test.skipIf(!postgres.available)(
    'leads through cut-over, relay and health to outbox-only',
    async () => {
      skipRerun();
      const root = await withStoreByHand();
      const database = await createDatabase('postgresql', postgres.url);
      const store = (at) =>
        database.query(`INSERT INTO outbox (id, message_type, aggregate_type, aggregate_id, payload, occurred_at)
        VALUES (gen_random_uuid(), 'order.placed', 'order', '1', '{}', ${at})`);
      try {
        await store("now() - interval '1 hour'");
        const terminal = onTerminal([], root, { DATABASE_URL: database.url });
        await terminal.choose('What next?', 'Cut over');
        await terminal.choose('Is the inbox of every repeated event live in production?', 'Yes');
        await terminal.choose('Cut over?', 'Commit to main');
        await terminal.choose('What should happen to the 1 row', 'Mark them as sent');
        await terminal.choose('What next?', 'Generate the relay');
        expect(await database.query("SELECT id FROM outbox WHERE status = 'pending'")).toEqual([]);
        await terminal.choose('Generate the relay?', 'Commit to main');
        await terminal.choose('What next?', "Record the relay's health");
        await terminal.choose("Record the relay's health?", 'Commit to main');
        await terminal.choose('What next?', "Record the relay's health");
        expect(terminal.shown()).not.toContain('Rewrite to outbox-only');
        // What a deployed relay leaves behind.
        await store('now()');
        await database.query("UPDATE outbox SET status = 'sent', sent_at = now() WHERE status = 'pending'");
        await terminal.choose("Record the relay's health?", 'Commit to main');
        await terminal.choose('What next?', 'Rewrite to outbox-only');
        await expect.poll(() => terminal.shown(), { timeout: 60_000 }).toMatch(/delete\s+the\s+publish\s+by\s+hand/);
        expect(git(root, 'status', '--porcelain')).toBe('');
      } finally {
        await database.drop();
      }
    },
    180_000,
  );

  test('offers a handler without a question first, and shows the reasons and what has to change for a refused one', async () => {
    skipRerun();
    const source = asking[SERVICE].replace(
      'announce(): Promise<void> {',
      `hold(order: Order) {
    setTimeout(() => this.orders.delete(order.id), 5000);
    await this.orders.save(order);
    this.client.emit('order.held', { orderId: order.id });
  }

  async ship(order: Order) {
    await this.orders.save(order);`,
    );
    const terminal = onTerminal([], await prepared({ ...asking, [SERVICE]: source }));
    await terminal.choose('What next?', 'See what has to be changed by hand (1)');
    expect(/❯ (.*)/.exec(terminal.shown())?.[1]).toContain('Rewrite to dual-publish: OrderService.ship');
    await terminal.until('This cannot be rewritten safely:');
    // This service has no database object, so a snippet could not be completed.
    await terminal.until('No patch of this handler can work until this has changed:');
    await terminal.choose('What next?', 'Finish');
    await terminal.until('1 handler or subscriber needs a change by hand');
    expect(await terminal.done).toBe(0);
  });

  test.runIf(isLong())(
    'sets up a Symfony project and commits its first handler',
    async () => {
      const root = temporaryProject({});
      cpSync('fixtures/apps/hotel', root, { recursive: true });
      const terminal = onTerminal([], committed(root));
      await terminal.choose('What next?', 'Set up the project');
      await terminal.choose('Set it up?', 'Commit to main');
      await terminal.choose('What next?', 'Rewrite to dual-publish');
      await terminal.choose('Keep this change?', 'Commit to main');
      await terminal.until(' 1 dual-publish');
      await terminal.choose('What next?', 'Finish');
      expect(await terminal.done).toBe(0);
      expect(git(root, 'status', '--porcelain')).toBe('');
      expect(await outboxify(['check'], { cwd: root })).toMatchObject({ code: 0 });
    },
    180_000,
  );

  test('marks a handler with a gap, and shows the lines in that gap', async () => {
    skipRerun();
    const source = provable['src/orders.js'].replace('[id]);', "[id]);\n  await fetch('/charge', { method: 'POST' });");
    const terminal = onTerminal(
      [],
      await prepared({
        ...provable,
        'src/orders.js': source,
        'migrations/001_orders.sql': 'CREATE TABLE orders (id int);\n',
      }),
    );
    await terminal.choose('What next?', 'Rewrite to dual-publish');
    expect(terminal.shown()).toContain('has a gap');
    await terminal.choose('Your answer?', 'Leave it for now');
    expect(terminal.shown()).toMatch(/\d+ \| await fetch/);
    await terminal.choose('What next?', 'Finish');
    expect(await terminal.done).toBe(0);
  });

  test('asks a question that Enter alone does not answer, and leaves uncommitted changes out of its commit', async () => {
    skipRerun();
    const root = await prepared(asking);
    writeFileSync(path.join(root, 'notes.txt'), 'mine');
    const terminal = onTerminal([], root);
    await terminal.until('1 file has uncommitted changes: notes.txt');
    await terminal.choose('Continue with uncommitted changes?', 'Continue');
    await terminal.choose('What next?', 'Rewrite to dual-publish');
    await terminal.choose('Your answer?', '');
    await terminal.choose('What next?', 'Rewrite to dual-publish');
    expect(git(root, 'status', '--porcelain')).toBe('?? notes.txt');
    await terminal.choose('Your answer?', 'after');
    await terminal.choose('Keep this change?', 'Commit to main');
    await terminal.choose('What next?', 'Finish');
    expect(await terminal.done).toBe(0);
    expect(Object.values(JSON.parse(git(root, 'show', 'HEAD:outboxify.json')).answers)).toEqual(['after']);
    expect(git(root, 'status', '--porcelain')).toBe('?? notes.txt');
    expect(git(root, 'show', `HEAD:${SERVICE}`)).toContain('await withOutbox(');
  }, 180_000);

  test.skipIf(!proofDatabase.available)(
    'proves a rewrite before its pull request, and keeps nothing of a failed try',
    async () => {
      skipRerun();
      const root = temporaryProject(provable);
      symlinkSync(path.resolve('node_modules'), path.join(root, 'node_modules'));
      for (const args of [
        ['init'],
        ['migration', 'outbox', '--tool', 'sql', '--write'],
        ['check', '--update-baseline'],
      ])
        expect(await outboxify(args, { cwd: root })).toMatchObject({ code: 0 });
      const { env, calls } = createRepository(root);
      const migration = git(root, 'grep', '--files-with-matches', 'CREATE TABLE', '--', '*.sql');
      await query(proofDatabase.url, `CREATE TABLE orders (id int); ${read(root, migration)}`);
      const terminal = onTerminal([], root, { ...env, DATABASE_URL: proofDatabase.url, TMPDIR: temporaryProject({}) });
      await terminal.choose('What next?', 'Rewrite to dual-publish');
      for (const command of ['false', 'node test/run.js']) {
        await terminal.choose('Keep this change?', 'Prove it');
        await terminal.until('Which command');
        expect(git(root, 'status', '--porcelain')).toBe('');
        terminal.type(command + keys.enter);
      }
      await terminal.choose('Keep this change?', 'Open a pull request');
      expect(await terminal.done).toBe(0);
      expect(terminal.shown()).toContain('❯ Not now');
      expect(valueOf(calls()[0], '--body'), terminal.shown()).toContain(
        '`place`: proved (1 call by `node test/run.js`',
      );
      expect(git(root, 'status', '--porcelain')).toBe('');
    },
    180_000,
  );

  test('shows no menu where there is nothing to migrate', async () => {
    skipRerun();
    const terminal = onTerminal([], temporaryProject(safeProject));
    expect(await terminal.done).toBe(0);
    expect(terminal.shown()).toContain('Nothing is left to migrate.');
  });

  test('does not call a project migrated while a finding rests on a guess', async () => {
    skipRerun();
    const terminal = onTerminal(
      [],
      temporaryProject({
        ...orderProject,
        'package.json': JSON.stringify({ dependencies: { typeorm: '^0.3.27', 'acme-messaging': '^1.0.0' } }),
        [SERVICE]: orderProject[SERVICE].replace(
          "import { ClientProxy } from '@nestjs/microservices';",
          "import { publish } from 'acme-messaging';",
        ).replaceAll('this.client.emit(', 'await publish('),
      }),
    );
    expect(await terminal.done).toBe(0);
    expect(terminal.shown()).toContain('1 handler may publish through a package that outboxify does not know');
    expect(terminal.shown()).not.toContain('Nothing is left');
  });

  test('offers no pull request for a handler whose outbox is not committed', async () => {
    skipRerun();
    const root = committed(temporaryProject({ ...orderProject, ...databaseModule }));
    const terminal = onTerminal([], root, withoutOrigin);
    await terminal.choose('What next?', 'Set up the project');
    await terminal.until('No CI job is added');
    await terminal.choose('Set it up?', 'Only write');
    await terminal.choose('What next?', 'Rewrite to dual-publish');
    await terminal.until('first commit the files that it needs');
    await terminal.choose('Keep this change?', '');
    await terminal.choose('What next?', 'Finish');
    expect(git(root, 'status', '--porcelain')).not.toContain('.github');
    expect([git(root, 'branch'), git(root, 'rev-list', '--count', 'HEAD')]).toEqual(['* main', '1']);
    expect(read(root, SERVICE)).toContain('await orderPlacedEvent.store(');
  });

  test('outside git it only writes, and goes on after a command that fails', async () => {
    skipRerun();
    const root = temporaryProject({ ...orderProject, 'src/outbox/runtime-settings.ts': '// mine\n' });
    const terminal = onTerminal(['--cwd', '.'], root, withoutOrigin);
    await terminal.until('This is not a git repository');
    await terminal.choose('What next?', 'Set up the project');
    await terminal.choose('Set it up?', '');
    await namesNoPool(terminal);
    await terminal.until('$ npx --no-install outboxify migration outbox --service orders --write --cwd .\n');
    await terminal.until('file-exists');
    await terminal.choose('What next?', 'Finish');
    expect(await terminal.done).toBe(0);
    expect(read(root, 'src/outbox/runtime-settings.ts')).toBe('// mine\n');
    expect(terminal.shown()).toContain('not committed. Failed: Add the outbox table (orders)');
  });

  const fresh = () => committed(temporaryProject(orderProject));
  const toRewrite = ['What next?', 'Rewrite to dual-publish'];
  const toSetUp = ['What next?', 'Set up'];

  test.each([
    ...withoutRerun({ prompt: 'Keep this change?', project: () => prepared(orderProject), before: [toRewrite] }),
    ...repetitions(
      { prompt: 'What next?', project: fresh, before: [] },
      { prompt: 'Set it up?', project: fresh, before: [toSetUp] },
      { prompt: 'Your answer?', project: () => prepared(asking), before: [toRewrite] },
      {
        prompt: 'Which CI',
        project: () => committed(temporaryProject({ ...orderProject, ...withTool })),
        before: [toSetUp],
      },
      { prompt: 'Write OUTBOX-MIGRATION.md?', project: fresh, before: [['What next?', 'Write the plan']] },
    ),
  ])("Ctrl-C at '$prompt' exits with 130 and changes nothing", async ({ prompt, project, before }) => {
    const root = await project();
    const start = git(root, 'show-ref');
    const terminal = onTerminal([], root, withoutOrigin);
    for (const [question, label] of before) await terminal.choose(question, label);
    await terminal.until(`? ${prompt}`);
    await terminal.until('❯ ');
    terminal.type(keys.interrupt);
    expect(await terminal.done).toBe(130);
    expect(terminal.shown()).toContain('What changed\n  Nothing.');
    expect([git(root, 'show-ref'), git(root, 'status', '--porcelain')]).toEqual([start, '']);
  });

  test('Ctrl-C where a connection string is asked for', async () => {
    skipRerun();
    const root = await atDualPublish();
    const terminal = onTerminal([], root);
    await terminal.choose('What next?', 'Cut over');
    await terminal.until("Connection string for 'orders' ($DATABASE_URL is not set");
    terminal.type('postgres://shop:pa55word@');
    await terminal.until('***');
    terminal.type(keys.interrupt);
    expect(await terminal.done).toBe(130);
    expect(terminal.shown()).not.toContain('pa55word');
    expect(git(root, 'status', '--porcelain')).toBe('');
  });
});
