import { readFileSync, rmSync } from 'node:fs';
import path from 'node:path';
import pg from 'pg';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { orderProject, subscriberSource } from './project.js';
import { writeStoresByHand } from './stores-by-hand.js';
import { outboxify } from './in-process.js';
import { temporaryProject } from '../project.js';
import { connectWithTables } from '../services/generated-tables.js';
import { freshDatabase } from '../services/service.js';
import { editFile } from '../files.js';

const database = await freshDatabase();
const reader = `reader_${database.name}`;
const secret = 'read-only-pa55word';

describe.skipIf(!database.available)('status, check and the gate on a database', () => {
  let root = '';
  let readOnlyUrl = '';
  const query = async (sql: string): Promise<void> => {
    const client = new pg.Client({ connectionString: database.url });
    await client.connect();
    await client.query(sql).finally(() => client.end());
  };

  beforeAll(async () => {
    root = temporaryProject({ ...orderProject, 'src/mail.controller.ts': subscriberSource });
    expect(await outboxify(['migration', 'outbox', '--manual', '--write'], { cwd: root })).toMatchObject({ code: 0 });
    writeStoresByHand(root);
    expect(await outboxify(['migration', 'inbox', '--manual', '--write'], { cwd: root })).toMatchObject({ code: 0 });
    editFile(root, 'src/mail.controller.ts', (text) =>
      text.replace("from './order';\n", "$&import { isFirstDelivery } from './outbox';\n").replace(
        'await this.orders.update(event.orderId, {});',
        `await this.orders.manager.transaction(async (manager) => {
      if (!(await isFirstDelivery(manager, event, 'orders.MailController.onPlaced'))) return;
      await manager.withRepository(this.orders).update(event.orderId, {});
    });`,
      ),
    );
    await (await connectWithTables(database.url)).destroy();
    await query(
      `CREATE ROLE ${reader} LOGIN PASSWORD '${secret}'; GRANT SELECT ON ALL TABLES IN SCHEMA public TO ${reader}`,
    );
    const url = new URL(database.url);
    [url.username, url.password] = [reader, secret];
    readOnlyUrl = url.href;
  });

  afterAll(async () => {
    if (readOnlyUrl !== '') await query(`DROP OWNED BY ${reader}; DROP ROLE ${reader}`);
  });

  test('check --db needs no project, and no right but reading', async () => {
    // Projects in a folder below are none of its business.
    const below = Object.fromEntries(
      Object.entries(orderProject).map(([file, text]) => [`downloads/orders/${file}`, text]),
    );
    const result = await outboxify(['check', '--db', readOnlyUrl, '--format', 'json'], {
      cwd: temporaryProject(below),
    });
    expect(result).toMatchObject({ code: 0, stderr: '' });
    const { problems, checked } = JSON.parse(result.stdout);
    expect(problems).toEqual([]);
    expect(checked).toContain('outbox-index');
    expect(checked).not.toContain('new-dual-write');
    await query('DROP INDEX idx_outbox_status_time');
    const broken = await outboxify(['check', '--db', readOnlyUrl], { cwd: temporaryProject({}) });
    expect(broken).toMatchObject({
      code: 1,
      stdout: expect.stringMatching(/error {2}public\.outbox {2}outbox-index\n[\s\S]*fix {2}CREATE INDEX/),
    });
    expect(`${broken.stdout}${broken.stderr}`).not.toContain(secret);
    await query('CREATE INDEX idx_outbox_status_time ON outbox (status, occurred_at, available_at)');
  });

  test('in a project, check --db looks at code and tables, and only at the tables that the code uses', async () => {
    await query('ALTER TABLE inbox RENAME TO inbox_elsewhere');
    const both = JSON.parse(
      (await outboxify(['check', '--db', readOnlyUrl, '--format', 'json'], { cwd: root })).stdout,
    );
    expect(both.checked).toEqual(expect.arrayContaining(['new-dual-write', 'table-missing']));
    expect(both.problems).toEqual([expect.objectContaining({ rule: 'table-missing', subject: 'inbox' })]);
    expect(both.problems[0].fix).toMatch(/^Nothing has to be written: run the migration with 'typeorm migration:run'/);
    const publisher = temporaryProject(orderProject);
    await outboxify(['migration', 'outbox', '--write'], { cwd: publisher });
    await outboxify(['check', '--update-baseline'], { cwd: publisher });
    expect(await outboxify(['check', '--db', readOnlyUrl], { cwd: publisher })).toMatchObject({ code: 0 });
    await query('ALTER TABLE inbox_elsewhere RENAME TO inbox');
  });

  test('status shows live figures with a read-only user, prints no secret and writes nothing', async () => {
    await query(
      "INSERT INTO outbox (id, aggregate_type, aggregate_id, message_type, payload) VALUES (gen_random_uuid(), 'Order', '1', 'order.placed', '{}')",
    );
    const text = await outboxify(['status'], { cwd: root, env: { DATABASE_URL: readOnlyUrl } });
    expect(text).toMatchObject({
      code: 0,
      stderr: '',
      stdout: expect.stringMatching(/rows +1 pending, the oldest for \d+ s, 0 failed, 0 sent/),
    });
    const json = await outboxify(['status', '--db', readOnlyUrl, '--format', 'json'], { cwd: root });
    expect(JSON.parse(json.stdout).services[0].figures.outbox.pending.count).toBe(1);
    expect(`${text.stdout}${json.stdout}`).not.toContain(secret);
    expect(() => readFileSync(path.join(root, '.outboxify/evidence.json'))).toThrow();
  });

  test('status, the gate and explain say what becomes of an event that no queue takes', async () => {
    await query("UPDATE outbox SET status = 'failed', last_error = 'no queue takes it'");
    const { stdout } = await outboxify(['status', '--db', readOnlyUrl], { cwd: root });
    expect(stdout).toMatch(
      /0 pending, 1 failed.*\n +'outboxify ops failed' shows the errors; 'outboxify explain failed-rows' says what to do\n/,
    );
    expect((await outboxify(['explain', 'failed-rows'], { cwd: root })).stdout).toContain(
      "'options: { mandatory: false }' in its route",
    );
    await query("UPDATE outbox SET status = 'pending', last_error = NULL");
  });

  test('the cut-over changes no row while a subscriber in another repository has no inbox', async () => {
    const subscriber = { file: 'a.ts', line: 1, name: 'Far.on', bus: 'kafkajs', destination: 'order.placed' };
    const subscribers = [{ ...subscriber, inbox: false, writes: true }];
    const other = temporaryProject({
      'scan.json': JSON.stringify({ schemaVersion: 1, tool: { name: 'outboxify' }, subscribers }),
    });
    const args = ['ops', 'cut-over', '--db', database.url, '--subscribers', path.join(other, 'scan.json')];
    expect(await outboxify([...args, '--write'], { cwd: root })).toMatchObject({
      code: 1,
      stdout: expect.stringContaining("'Far.on' (a.ts:1"),
    });
    expect(await outboxify([...args, '--force', 'it only logs'], { cwd: root })).toMatchObject({
      code: 0,
      stdout: expect.stringContaining('cannot tell whether 1 row was sent'),
      stderr: expect.stringContaining("Warning: 'Far.on'"),
    });
  });

  test('after --record on an empty inbox, the gate asks for a message and not just for a record', async () => {
    const refusal = async (): Promise<string> =>
      (await outboxify(['rewrite', 'OrderService.place', '--to', 'outbox-only', '--format', 'json'], { cwd: root }))
        .stdout;
    expect(await refusal()).toContain('There are no figures from the last week for the inbox');
    await outboxify(['status', '--db', readOnlyUrl, '--record'], { cwd: root });
    expect(await refusal()).toContain('had not processed a message through its inbox');
    rmSync(path.join(root, '.outboxify/evidence.json'));
  });

  test('outbox-only waits for what the database says, and --record keeps it', async () => {
    const args = ['rewrite', 'OrderService.place', '--to', 'outbox-only', '--format', 'json'];
    const reasons = async (env: Readonly<Record<string, string>> = {}): Promise<readonly string[]> =>
      JSON.parse((await outboxify(args, { cwd: root, env })).stdout).reasons.map(({ code }: { code: string }) => code);
    const cutOver = ['ops', 'cut-over', '--db', database.url, '--write'];
    const status = async (): Promise<string> =>
      (await outboxify(['status', '--db', readOnlyUrl], { cwd: root })).stdout;
    await query("UPDATE outbox SET last_error = 'legacy publish: not confirmed'");
    expect(await status()).toMatch(/missed +1 event that the handler did not send/);
    await query('UPDATE outbox SET last_error = NULL');
    expect(await outboxify(cutOver, { cwd: root })).toMatchObject({ code: 0 });
    expect(await status()).toContain('could not tell whether 1 row was sent');
    expect(await outboxify([...cutOver, '--unnoted', 'close'], { cwd: root })).toMatchObject({ code: 0 });
    expect(await status()).not.toContain('could not tell');
    expect(
      await outboxify(['relay', '--write', '--module', 'src/app.module.ts#AppModule'], { cwd: root }),
    ).toMatchObject({ code: 2 });
    expect(await reasons({ DATABASE_URL: readOnlyUrl })).toEqual(['no-relay', 'no-figures', 'gate-not-met']);
    const app = "import { Module } from '@nestjs/common';\n\n@Module({})\nexport class AppModule {}\n";
    const { writeFileSync } = await import('node:fs');
    writeFileSync(path.join(root, 'src/app.module.ts'), app);
    expect(await outboxify(['relay', '--write'], { cwd: root })).toMatchObject({ code: 0 });
    expect(await reasons({ DATABASE_URL: readOnlyUrl })).toEqual(['relay-silent', 'no-figures', 'gate-not-met']);
    const earlier = readFileSync(path.join(root, '.outboxify/evidence.json'));
    const record = ['status', '--db', readOnlyUrl, '--record'];
    const { next } = JSON.parse((await outboxify([...record, '--format', 'json'], { cwd: root })).stdout);
    expect(next).not.toContainEqual(expect.objectContaining({ step: 'relay-stable' }));
    expect((await outboxify(record, { cwd: root })).stdout).toMatch(/Waiting: .* has published nothing yet/);
    writeFileSync(path.join(root, '.outboxify/evidence.json'), earlier);
    await query(
      "INSERT INTO outbox (id, aggregate_type, aggregate_id, message_type, payload, status, sent_at) VALUES (gen_random_uuid(), 'Order', '2', 'order.placed', '{}', 'sent', now())",
    );
    await query(
      "INSERT INTO inbox (event_id, consumer, duplicates) VALUES (gen_random_uuid(), 'orders.MailController.onPlaced', 0)",
    );
    expect(await reasons({ DATABASE_URL: readOnlyUrl })).toEqual(['no-duplicates', 'gate-not-met']);
    await query('UPDATE inbox SET duplicates = 1');
    expect(await reasons()).toEqual(['no-figures', 'no-figures', 'gate-not-met']);
    expect(await outboxify(['status', '--db', readOnlyUrl, '--record'], { cwd: root })).toMatchObject({ code: 0 });
    const evidence = readFileSync(path.join(root, '.outboxify/evidence.json'), 'utf8');
    expect(evidence).toContain('"inbox-figures"');
    expect(evidence).not.toContain(secret);
    // The gate is met, and the last step of a plain `store` is its owner's.
    const byHand = { code: 'no-codemod', message: expect.stringContaining('delete the publish by hand') };
    expect(JSON.parse((await outboxify(args, { cwd: root })).stdout)).toMatchObject({
      reasons: [byHand],
    });
    expect(JSON.parse((await outboxify([...args, '--db', readOnlyUrl], { cwd: root })).stdout)).toMatchObject({
      reasons: [byHand],
    });
  });
});
