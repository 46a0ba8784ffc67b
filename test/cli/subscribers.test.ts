import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { describe, expect, test } from 'vitest';
import { temporaryProject } from '../project.js';
import { outboxify } from './in-process.js';
import { orderProject, subscriberSource } from './project.js';

const mail = { file: 'src/mail.ts', line: 3, name: 'Mail.send', bus: 'nest-clientproxy', destination: 'order.placed' };
/** Has only fields that release 0.1.0 wrote. */
const scanFile = (subscriber: object): string =>
  JSON.stringify({
    schemaVersion: 1,
    tool: { name: 'outboxify', version: '0.1.0' },
    subscribers: [{ ...mail, inbox: false, writes: true, ...subscriber }],
  });

async function json(cwd: string, line: string) {
  return JSON.parse((await outboxify([...line.split(' '), '--format', 'json'], { cwd })).stdout);
}

async function atDualPublish(files: Readonly<Record<string, string>>): Promise<string> {
  const app = "import { Module } from '@nestjs/common';\n\n@Module({})\nexport class AppModule {}\n";
  const root = temporaryProject({ ...orderProject, 'src/app.module.ts': app, ...files });
  await json(root, 'migration outbox --form captured --write');
  await json(root, 'rewrite OrderService.place --to dual-publish --write');
  return root;
}

const codesOf = async (root: string, line: string): Promise<string[]> =>
  (await json(root, line)).reasons.map(({ code }: { code: string }) => code);

test("a subscriber in another repository's scan closes the gates until it has an inbox", async () => {
  const other = temporaryProject({ ...orderProject, 'src/mail.controller.ts': subscriberSource });
  const root = await atDualPublish({});
  const rescan = () =>
    outboxify(['scan', '--format', 'json', '--output', path.join(root, 'mail.json')], { cwd: other });
  const gates = ['relay', 'rewrite OrderService.place --to outbox-only'];
  await rescan();
  for (const gate of gates) {
    expect(await codesOf(root, gate)).not.toContain('subscriber-without-inbox');
    expect((await json(root, `${gate} --subscribers mail.json`)).reasons[0].message).toMatch(
      /'MailController.onPlaced' \(src\/mail.controller.ts:\d+, listed in mail.json\).*add one in its repository/,
    );
  }
  const steps = async (): Promise<string> => JSON.stringify((await json(root, 'status --subscribers mail.json')).next);
  const plan = async (): Promise<string> => {
    await json(root, 'plan --subscribers mail.json');
    return readFileSync(path.join(root, 'OUTBOX-MIGRATION.md'), 'utf8');
  };
  expect(await steps()).not.toContain('cut-over');
  expect(await plan()).toContain('- [ ] inbox of `MailController.onPlaced` in `mail.json`');

  await json(other, 'migration inbox --write');
  await json(other, 'inbox MailController.onPlaced --write');
  await rescan();
  expect(await codesOf(root, 'relay --subscribers mail.json')).toEqual([]);
  expect(await steps()).toMatch(/ops cut-over [^"]*--subscribers mail.json/);
  expect(await plan()).toContain('- [x] inbox of `MailController.onPlaced` in `mail.json`');
  // Its duplicates are in another database: the gate says so, and does not ask for figures that nobody can record here.
  const { stdout, stderr } = await outboxify(`${gates[1]} --subscribers mail.json`.split(' '), { cwd: root });
  expect(stderr).toContain('Dropped duplicates cannot be counted from here');
  expect(stdout + stderr).not.toContain('no-figures');
});

test('the list in outboxify.json needs no flag, and only subscribers that can receive the event count', async () => {
  const root = await atDualPublish({ 'outboxify.json': '{ "subscribers": ["mail.json"] }' });
  const relayWith = (subscriber: object): Promise<string[]> => {
    writeFileSync(path.join(root, 'mail.json'), `\ufeff${scanFile(subscriber)}\r\n`);
    return codesOf(root, 'relay');
  };
  expect(await relayWith({})).toEqual(['subscriber-without-inbox']);
  expect(await relayWith({ destination: null })).toEqual(['subscriber-without-inbox']);
  expect(await relayWith({ destination: 'order.paid' })).toEqual([]);
  expect(await relayWith({ idempotent: 'an upsert' })).toEqual([]);
});

describe('a wrong file is an error that names it', () => {
  test.each(
    [
      [null, 'does not exist'],
      ['', 'is empty'],
      ['{\n"subscribers": [', 'is not valid JSON (line 2)'],
      ['{ "name": "shop" }', "is not the output of 'outboxify scan --format json'"],
      [scanFile({}).replace('"schemaVersion":1', '"schemaVersion":2'), 'has schema version 2'],
      [scanFile({ inbox: 'no' }), "is damaged: 'subscribers[0].inbox' must be true or false"],
    ].map(([content, message]) => ({ content, message })),
  )('$message', async ({ content, message }) => {
    const cwd = temporaryProject({ ...orderProject, ...(content === null ? {} : { 'mail.json': content }) });
    expect(await outboxify(['plan', '--subscribers', 'mail.json'], { cwd })).toMatchObject({
      code: 2,
      stderr: expect.stringContaining(`The subscribers file 'mail.json' ${message}`),
    });
  });

  test("this project's own scan", async () => {
    const cwd = temporaryProject(orderProject);
    await outboxify(['scan', '--format', 'json', '--output', 'own.json'], { cwd });
    expect((await outboxify(['status', '--subscribers', 'own.json'], { cwd })).stderr).toContain('of this project');
  });
});
