import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { describe, expect, test } from 'vitest';
import { temporaryProject } from '../project.js';
import { databaseModule, orderProject, safeProject, subscriberSource, twoHandlers } from './project.js';
import { outboxify } from './in-process.js';

const project = { ...orderProject, 'src/mail.controller.ts': subscriberSource };
const read = (root: string, file: string): string => readFileSync(path.join(root, file), 'utf8');

async function run(root: string, args: readonly string[], code = 0): Promise<string> {
  const result = await outboxify(args, { cwd: root });
  expect({ args, code: result.code, stderr: code === 2 ? '' : result.stderr }).toEqual({
    args,
    code,
    stderr: code === 2 ? '' : expect.any(String),
  });
  return result.stdout;
}

describe('plan', () => {
  test('writes the checklist, changes nothing when nothing changed, and ticks what the code shows', async () => {
    const root = temporaryProject(project);
    expect(await run(root, ['plan'])).toMatch(/^Wrote OUTBOX-MIGRATION\.md: 0 of \d+ steps are done\.$/m);
    const before = read(root, 'OUTBOX-MIGRATION.md');
    expect(before).toContain(
      '- [ ] outbox table: `npx --no-install outboxify migration outbox --service orders --commit`',
    );
    expect(before).toContain(
      '- [ ] dual-publish: `npx --no-install outboxify rewrite OrderService.place --to dual-publish --commit`\n  Waiting for: outbox table.',
    );
    const optional = /^- \[.\] (?:inbox|relay|cut-over|outbox-only|subscribers)/m;
    expect(before).not.toMatch(optional);
    expect(await run(root, ['plan'])).toMatch(/^OUTBOX-MIGRATION\.md is up to date: 0 of/);
    expect(read(root, 'OUTBOX-MIGRATION.md')).toBe(before);
    writeFileSync(path.join(root, 'OUTBOX-MIGRATION.md'), `${before}\nAsk Kim about the broker.\n`);
    await run(root, ['migration', 'outbox', '--form', 'captured', '--write']);
    await run(root, ['rewrite', 'OrderService.place', '--to', 'dual-publish', '--write']);
    await run(root, ['plan']);
    // Recovery does not cover this handler, so the second half is due.
    const after = read(root, 'OUTBOX-MIGRATION.md');
    expect(after).toContain(
      '- [ ] inbox of `MailController.onPlaced`: `npx --no-install outboxify inbox MailController.onPlaced --commit`',
    );
    expect(after).toContain('- [x] outbox table:');
    expect(after).toContain('- [x] dual-publish: `npx --no-install outboxify rewrite OrderService.place');
    expect(after).toContain(
      '- [ ] outbox-only: `npx --no-install outboxify rewrite OrderService.place --to outbox-only --commit`\n  Waiting for: inbox of every subscriber, cut-over, relay stable.',
    );
    expect(after.endsWith('\nAsk Kim about the broker.\n')).toBe(true);
  });

  test('does not offer a rewrite that failed its verification, until its code changes', async () => {
    const file = 'src/order.service.ts';
    const source = twoHandlers[file].replace('order.placed', 'bestätigt');
    const root = temporaryProject({ ...twoHandlers, [file]: Buffer.from(source, 'latin1') });
    const rewrite = ['rewrite', 'OrderService.place', '--to', 'dual-publish'];
    const listOffers = async (): Promise<readonly string[]> => {
      await run(root, ['plan']);
      return (
        read(root, 'OUTBOX-MIGRATION.md')
          .match(/(?<=\] dual-publish: `.* rewrite )\S+/g)
          ?.sort() ?? []
      );
    };
    await run(root, ['migration', 'outbox', '--form', 'captured', '--write']);
    await run(root, [...rewrite, '--event', 'order.confirmed'], 1);
    expect(await listOffers()).toEqual(['OrderService.pay', 'OrderService.place']);
    await run(root, rewrite, 1);
    writeFileSync(path.join(root, 'src/other.ts'), 'export {};\n');
    expect(await listOffers()).toEqual(['OrderService.pay']);
    expect(read(root, 'OUTBOX-MIGRATION.md')).toMatch(/The last attempt was refused\..* is in Latin-1/);
    // The same text in other bytes.
    writeFileSync(path.join(root, file), source);
    await run(root, rewrite);
    expect(await listOffers()).toHaveLength(2);
    writeFileSync(path.join(root, file), source, 'latin1');
    await run(root, rewrite, 1);
    writeFileSync(path.join(root, file), twoHandlers[file]);
    expect(await listOffers()).toHaveLength(2);
  });

  test('updates the commands in a plan of release 0.1.0, and keeps every tick and note in its place', async () => {
    const released = readFileSync(new URL('plan-of-0.1.0.md', import.meta.url), 'utf8')
      .replace(/^- \[ \](.*\*\(by hand\)\*)$/gm, '- [x]$1')
      .replace(/^.*`npx outboxify .*$/gm, (line, offset: number) => `${line}\n> Note ${offset}: npx outboxify status`);
    const root = temporaryProject({ ...project, 'OUTBOX-MIGRATION.md': released });
    await run(root, ['plan']);
    const updated = read(root, 'OUTBOX-MIGRATION.md');
    const ticksAndNotes = (plan: string): readonly string[] => plan.match(/^- \[x\].*|^.*\n>.*/gm) ?? [];
    const reworded = released
      .replaceAll('`npx outboxify ', '`npx --no-install outboxify ')
      .replaceAll('is content', 'passes')
      .replaceAll('--write`', '--commit`')
      .replace(/(--record|--update-baseline)`/g, '$1 --commit`');
    // The first note follows a sentence that is gone, so it moves to the end of its block.
    const [first = '', ...others] = ticksAndNotes(reworded);
    expect(ticksAndNotes(updated).slice(1)).toEqual(others);
    expect(updated).toContain(`${first.split('\n')[1]}\n<!-- outboxify:end -->`);
    expect(updated).toMatch(/^# Outbox migration\n\n<!-- outboxify:begin overview -->/);
    expect(updated).not.toContain('`npx outboxify');
    expect(await run(root, ['plan'])).toMatch(/^OUTBOX-MIGRATION\.md is up to date/);
  });

  test('calls Bull by its name, and accepts the plan and the baseline that called it bullmq', async () => {
    const root = temporaryProject({
      'package.json': JSON.stringify({ name: 'hives', dependencies: { bull: '4', bullmq: '5', pg: '8' } }),
      'src/hives.ts': `import Queue from 'bull';
import { Pool } from 'pg';
const pool = new Pool();
export async function seal(queue: Queue.Queue, job: object) {
  await pool.query('DELETE FROM hives');
  await queue.add(job);
}
`,
    });
    await run(root, ['plan']);
    await run(root, ['check', '--update-baseline']);
    const plan = read(root, 'OUTBOX-MIGRATION.md');
    const report = await run(root, ['scan', '--format', 'markdown'], 1);
    expect(plan).toContain('`a message through bull`');
    expect(plan + report).not.toContain('bullmq');
    expect(JSON.parse(await run(root, ['scan', '--format', 'json'], 1)).findings[0].publish.bus).toBe('bullmq');
    const step = '- [x] subscribers outside this repository ignore duplicates *(by hand)*';
    const earlier = `<!-- outboxify:begin event a message through bullmq -->\n${step}\n<!-- outboxify:end -->\n`;
    writeFileSync(path.join(root, 'OUTBOX-MIGRATION.md'), plan + earlier);
    await run(root, ['plan']);
    expect(read(root, 'OUTBOX-MIGRATION.md')).toContain(step);
    const baseline = '.outboxify/baseline.json';
    writeFileSync(path.join(root, baseline), read(root, baseline).replace('through bull', 'through bullmq'));
    await run(root, ['check']);
  });

  test('labels the routes of Express as http', async () => {
    const root = temporaryProject({
      'package.json': JSON.stringify({ name: 'bookings', dependencies: { express: '4', pg: '8', kafkajs: '2' } }),
      'src/routes.ts': `import { Router } from 'express';
import { Kafka } from 'kafkajs';
import { Pool } from 'pg';
const pool = new Pool();
const producer = new Kafka({ brokers: [] }).producer();
async function cancel() {
  await pool.query('DELETE FROM bookings');
  await producer.send({ topic: 'cancelled', messages: [] });
}
export async function expire() {
  await pool.query('DELETE FROM bookings');
  await producer.send({ topic: 'expired', messages: [] });
}
export const router = Router();
router.delete('/bookings', cancel);
router.post('/bookings', async () => {
  await pool.query('INSERT INTO bookings DEFAULT VALUES');
  await producer.send({ topic: 'created', messages: [] });
});
`,
    });
    await run(root, ['plan']);
    const lines = [...read(root, 'OUTBOX-MIGRATION.md').matchAll(/^lost-event · (\w+) · .*?`(\w+)`/gm)];
    expect(Object.fromEntries(lines.map(([, entry, event]) => [event, entry]))).toEqual({
      created: 'http',
      cancelled: 'http',
      expired: 'unknown',
    });
  });

  test("ticks the outbox table of a tool other than the ORM's own, also without outboxify.json", async () => {
    const root = temporaryProject({
      'package.json': JSON.stringify({ name: 'bookings', dependencies: { knex: '3', pg: '8', kafkajs: '2' } }),
      'knexfile.js': "module.exports = { client: 'pg' };\n",
      'src/book.ts': `import { Kafka } from 'kafkajs';
import knex from 'knex';
const db = knex({ client: 'pg' });
export async function book() {
  await db('bookings').insert({});
  await new Kafka({ brokers: [] }).producer().send({ topic: 'created', messages: [] });
}
`,
    });
    await run(root, ['migration', 'outbox', '--form', 'captured', '--write']);
    await run(root, ['plan']);
    expect(read(root, 'OUTBOX-MIGRATION.md')).toContain('- [x] outbox table:');
  });

  test('what no command can do is left to people, and says why', async () => {
    const pausing = (orderProject['src/order.service.ts'] ?? '')
      .replace('async place(order: Order): Promise<void>', 'async *place(order: Order): AsyncGenerator<Order>')
      .replace('await this.orders.save(order);', 'await this.orders.save(order);\n    yield order;');
    const own = subscriberSource
      .replace('await this.orders.update(event.orderId, {});', 'await this.mark(event);')
      .replace(
        /\}\n$/,
        `
  private async mark(event: { orderId: string }): Promise<void> {
    await this.orders.manager.transaction('SERIALIZABLE', async (manager) => {
      await manager.update(Order, event.orderId, {});
    });
  }
}
`,
      );
    const planFor = async (files: Record<string, string>): Promise<string> => {
      const root = temporaryProject({ ...project, ...files });
      await run(root, ['migration', 'inbox', '--write']);
      await run(root, ['plan']);
      return read(root, 'OUTBOX-MIGRATION.md');
    };
    // Without a pool, that would be the handler's first obstacle. With one, the subscriber would get a claim.
    const plan =
      (await planFor({ ...databaseModule, 'src/order.service.ts': pausing })) +
      (await planFor({ 'src/mail.controller.ts': own }));
    expect(plan).toMatch(
      /- \[ \] dual-publish: by hand, because outboxify cannot verify a rewrite\n .*\(generator\)\n/,
    );
    expect(plan).toContain('- [ ] outbox-only: the command appears here once dual-publish is done\n');
    expect(plan).toContain(
      "- [ ] inbox of `MailController.onPlaced`: by hand, because outboxify cannot verify a rewrite\n  'this.orders.manager.transaction(",
    );
    expect(plan).toContain("by hand, or 'isFirstDelivery' for an inbox");
  });

  test('--dry-run prints a patch and writes nothing; --output names another file; JSON says what changed', async () => {
    const root = temporaryProject(project);
    expect(await run(root, ['plan', '--dry-run'])).toContain('+# Outbox migration');
    expect(existsSync(path.join(root, 'OUTBOX-MIGRATION.md'))).toBe(false);
    expect(JSON.parse(await run(root, ['plan', '--output', 'docs/outbox.md', '--format', 'json']))).toMatchObject({
      outcome: 'written',
      files: [{ path: 'docs/outbox.md', change: 'created' }],
    });
    expect(JSON.parse(await run(root, ['plan', '--output', 'docs/outbox.md', '--format', 'json']))).toMatchObject({
      outcome: 'nothing-to-do',
      files: [],
      patch: '',
    });
  });

  test("a file of that name that is someone else's is left alone", async () => {
    const root = temporaryProject({ ...project, 'OUTBOX-MIGRATION.md': '# Mine\n' });
    const { code, stderr } = await outboxify(['plan'], { cwd: root });
    expect({ code, stderr }).toEqual({
      code: 2,
      stderr: expect.stringContaining("'OUTBOX-MIGRATION.md' is not an outboxify plan"),
    });
    expect(read(root, 'OUTBOX-MIGRATION.md')).toBe('# Mine\n');
    await run(root, ['plan', '--output', 'src/order.ts'], 2);
  });
});

describe('status', () => {
  test('stage, gates and the next command, as text and as JSON', async () => {
    const root = temporaryProject({ ...project, ...databaseModule });
    expect(await run(root, ['status'])).toMatch(
      /not rewritten +OrderService\.place +order\.placed +waiting for: outbox table/,
    );
    await run(root, ['migration', 'outbox', '--write']);
    const rewrite = await outboxify(['rewrite', 'OrderService.place', '--to', 'dual-publish', '--write'], {
      cwd: root,
    });
    expect(rewrite.stdout).toMatch(/^(?:modified .*\n)+and \d+ generated files in .*\n$/);
    expect(rewrite.stderr).not.toContain('not the same bytes');
    const status = JSON.parse(await run(root, ['status', '--format', 'json']));
    expect(status).toMatchObject({
      schemaVersion: 1,
      services: [{ name: 'orders', relay: false, cutOver: null, figures: null, outbox: { hasCode: true } }],
      handlers: [
        {
          name: 'OrderService.place',
          stage: 'dual-publish',
          gates: [
            { id: 'inboxes', met: true },
            { id: 'relay-stable', met: false },
          ],
        },
      ],
    });
    expect(status.next.map(({ step }) => step)).toEqual(['init', 'plan', 'baseline', 'relay', 'inbox-table']);
  });

  test('an address that does not answer is an error; one of the environment is a note', async () => {
    const root = temporaryProject(project);
    const url = 'postgres://shop:pa55word@127.0.0.1:1/shop';
    const asked = await outboxify(['status', '--db', url], { cwd: root });
    expect(asked.code).toBe(2);
    const hinted = await outboxify(['status'], { cwd: root, env: { DATABASE_URL: url } });
    expect({ code: hinted.code, stderr: hinted.stderr }).toEqual({
      code: 0,
      stderr: expect.stringContaining('No live figures: The database'),
    });
    expect(`${asked.stdout}${asked.stderr}${hinted.stdout}${hinted.stderr}`).not.toContain('pa55word');
  });
});

describe('check', () => {
  test('ratchets: a first run complains, a recorded one does not, a new dual write and a step back do', async () => {
    const root = temporaryProject(project);
    expect(await run(root, ['check'], 1)).toContain(
      "There is no baseline yet: 'outboxify check --update-baseline' accepts",
    );
    await run(root, ['check', '--update-baseline']);
    const baseline = read(root, '.outboxify/baseline.json');
    expect(await run(root, ['check'])).toMatch(/^No problem; \d+ rules checked\.\n$/);
    await run(root, ['check', '--update-baseline']);
    expect(read(root, '.outboxify/baseline.json')).toBe(baseline);
    const legacy = read(root, 'src/order.service.ts');
    writeFileSync(
      path.join(root, 'src/order.service.ts'),
      legacy.replace(
        'async announce(): Promise<void> {',
        'async announce(): Promise<void> {\n    await this.orders.delete({});',
      ),
    );
    expect(await run(root, ['check'], 1)).toMatch(
      /error {2}src\/order\.service\.ts:17 {2}new-dual-write\n {2}'OrderService\.announce'/,
    );
    writeFileSync(path.join(root, 'src/order.service.ts'), legacy);
    await run(root, ['migration', 'outbox', '--form', 'captured', '--write']);
    await run(root, ['rewrite', 'OrderService.place', '--to', 'dual-publish', '--write']);
    expect(await run(root, ['check'])).toMatch(/warning .* stale-baseline/);
    await run(root, ['check', '--update-baseline']);
    writeFileSync(path.join(root, 'src/order.service.ts'), legacy);
    const { problems } = JSON.parse(await run(root, ['check', '--format', 'json'], 1));
    expect(problems).toEqual([
      expect.objectContaining({
        rule: 'stage-regression',
        severity: 'error',
        subject: 'code',
        object: 'src/order.service.ts',
        file: 'src/order.service.ts',
        line: 12,
      }),
    ]);
    expect(Object.keys(problems[0])).toEqual([
      'rule',
      'severity',
      'subject',
      'object',
      'file',
      'line',
      'message',
      'fix',
    ]);
    expect(await run(root, ['check', '--format', 'github'], 1)).toMatch(
      /^::error file=src\/order\.service\.ts,line=12,title=stage-regression/,
    );
    expect(JSON.parse(await run(root, ['check', '--format', 'gitlab'], 1))).toMatchObject([
      { check_name: 'stage-regression', location: { path: 'src/order.service.ts' } },
    ]);
  });

  test('--base takes the baseline of another revision, so that a branch can not accept its own', async () => {
    const { execFileSync } = await import('node:child_process');
    const root = temporaryProject(safeProject);
    const git = (...args: readonly string[]): void =>
      void execFileSync('git', ['-c', 'user.name=Kim', '-c', 'user.email=kim@shop.example', ...args], {
        cwd: root,
        stdio: 'ignore',
      });
    git('init', '--initial-branch=main');
    git('commit', '--allow-empty', '--message=start');
    git('branch', 'without-baseline');
    await run(root, ['check', '--update-baseline']);
    git('add', '.');
    git('commit', '--message=base');
    writeFileSync(path.join(root, 'src/order.service.ts'), orderProject['src/order.service.ts'] ?? '');
    await run(root, ['check', '--update-baseline']);
    expect(await run(root, ['check'])).toMatch(/^No problem; \d+ rules checked\.\n$/);
    expect(await run(root, ['check', '--base', 'main'], 1)).toContain('new-dual-write');
    await run(root, ['check', '--base', 'without-baseline'], 1);
    await run(root, ['ci', '--provider', 'github', '--write']);
    await run(root, ['check', '--base', 'without-baseline']);
    await run(root, ['check', '--base', 'main'], 1);
    await run(root, ['check', '--base', 'no-such-branch'], 2);
    await run(root, ['check', '--base', 'main', '--update-baseline'], 2);
  });

  test('a baseline that can not be read is an error', async () => {
    const root = temporaryProject({ ...project, '.outboxify/baseline.json': '{"handlers": 1}' });
    expect((await outboxify(['check'], { cwd: root })).stderr).toContain(
      "'.outboxify/baseline.json' is not a baseline that this version can read.",
    );
    await run(root, ['check'], 2);
  });
});

test('outbox-only is refused until its gate is met; --force says why, and the commit repeats it', async () => {
  const root = temporaryProject(project);
  const { execFileSync } = await import('node:child_process');
  const git = (...args: readonly string[]): string => execFileSync('git', args, { cwd: root, encoding: 'utf8' });
  await run(root, ['migration', 'outbox', '--form', 'captured', '--write']);
  await run(root, ['rewrite', 'OrderService.place', '--to', 'dual-publish', '--write']);
  git('init', '--quiet');
  git('config', 'user.name', 'Kim');
  git('config', 'user.email', 'kim@shop.example');
  git('add', '.');
  git('commit', '--quiet', '--message=dual-publish');
  const args = ['rewrite', 'OrderService.place', '--to', 'outbox-only', '--commit'];
  const { outcome, reasons } = JSON.parse(await run(root, [...args, '--format', 'json'], 1));
  expect(outcome).toBe('refused');
  expect(reasons.map(({ code }: { code: string }) => code)).toEqual([
    'subscriber-without-inbox',
    'no-cut-over',
    'no-relay',
    'gate-not-met',
  ]);
  expect(git('status', '--porcelain')).toBe('');
  await run(root, [...args, '--force', 'the queue is drained by hand']);
  expect(git('log', '-1', '--format=%B')).toContain('Gate passed by hand: the queue is drained by hand');
  const { handlers } = JSON.parse(await run(root, ['status', '--format', 'json']));
  expect(handlers).toMatchObject([{ name: 'OrderService.place', stage: 'outbox-only', kind: null, gates: [] }]);
});
