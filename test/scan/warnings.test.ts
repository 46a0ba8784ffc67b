import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { Ajv2020 } from 'ajv/dist/2020.js';
import { describe, expect, test } from 'vitest';
import { outboxify } from '../cli/in-process.js';
import { temporaryProject } from '../project.js';

/** A handler whose queue is the fallback of a mail, or else always gets the message. */
function source({ isFallback }: { readonly isFallback: boolean }): string {
  const enqueue = `letters.add('deliver', letter)`;
  return [
    `import { Queue } from 'bullmq';`,
    `import { createTransport } from 'nodemailer';`,
    `import { Pool } from 'pg';`,
    `const pool = new Pool(), letters = new Queue('letters'), smtp = createTransport({});`,
    'export async function lease(letter: object) {',
    `  await pool.query('INSERT INTO leases VALUES (1)');`,
    `  await smtp.sendMail(letter).${isFallback ? 'catch' : 'then'}(() => ${enqueue});`,
    '}',
  ].join('\n');
}

const project = (isFallback: boolean): string =>
  temporaryProject({
    'package.json': '{ "dependencies": { "bullmq": "5", "nodemailer": "6", "pg": "8" } }',
    'src/plots.ts': source({ isFallback }),
  });
const evidence = 'The message is a fallback: it is published only if an attempt to send its data with';
const onOneLine = (text: string): string => text.replace(/\s+/g, ' ');

describe('a finding that is lowered to a warning', () => {
  test.each(['pretty', 'markdown', 'html', 'sarif', 'github', 'gitlab'])(
    'is in the %s report with its evidence, and passes the scan',
    async (format) => {
      const { stdout, code } = await outboxify(['scan', '--format', format], { cwd: project(true) });
      expect(onOneLine(stdout)).toContain(evidence);
      expect(code).toBe(0);
    },
  );

  test('is counted apart from the handlers that can lose an event', async () => {
    const { stdout } = await outboxify(['scan'], { cwd: project(true) });
    expect(onOneLine(stdout)).toContain('1 handler publishes a message that does not seem to announce the write.');
    expect(stdout).not.toContain('can lose an event');
  });

  test('has its evidence in JSON, which fits the schema', async () => {
    const report: unknown = JSON.parse((await outboxify(['scan', '--format', 'json'], { cwd: project(true) })).stdout);
    const validate = new Ajv2020().compile(JSON.parse(readFileSync('schemas/scan.schema.json', 'utf8')));
    expect(validate(report)).toBe(true);
    const warning = {
      reason: 'fallback',
      text: `${evidence} 'smtp.sendMail(…)' fails.`,
      file: 'src/plots.ts',
      line: 7,
    };
    expect(report).toMatchObject({ findings: [{ severity: 'warning', confidence: 'high', warning }] });
  });

  test('is explained', async () => {
    const { stdout } = await outboxify(['explain', 'lease'], { cwd: project(true) });
    expect(onOneLine(stdout)).toContain(`Only a warning (src/plots.ts:7). ${evidence}`);
    expect(stdout).toContain("It does not fail 'scan' or 'check'.");
  });

  test('passes the check without a baseline, where an error fails', async () => {
    const lowered = await outboxify(['check', '--format', 'json'], { cwd: project(true) });
    expect(JSON.parse(lowered.stdout)).toMatchObject({
      problems: [{ rule: 'new-dual-write', severity: 'warning', message: expect.stringContaining(evidence) }],
    });
    expect(lowered.code).toBe(0);
    expect((await outboxify(['check'], { cwd: project(false) })).code).toBe(1);
  });

  test('is still accepted by a baseline that recorded it as an error', async () => {
    const cwd = project(false);
    await outboxify(['check', '--update-baseline'], { cwd });
    writeFileSync(path.join(cwd, 'src/plots.ts'), source({ isFallback: true }));
    const { stdout } = await outboxify(['check', '--format', 'json'], { cwd });
    expect(JSON.parse(stdout)).toMatchObject({ problems: [] });
  });
});

describe('a publish through an unknown package whose client has an address', () => {
  const crates = (options: string, ...handlers: readonly string[]): string =>
    [
      `import { Bus } from '@orchard/message-queue';`,
      `import { Pool } from 'pg';`,
      `const pool = new Pool(), bus = new Bus(${options});`,
      ...handlers.map(
        (name) =>
          `export async function ${name}() { await pool.query('DELETE FROM crates'); await bus.publish('${name}', {}); }`,
      ),
    ].join('\n');
  const address = '{ endpoint: process.env.BUS }';

  test('fails the check only once the baseline lists such a finding', async () => {
    const cwd = temporaryProject({
      'package.json': '{ "dependencies": { "@orchard/message-queue": "1", "pg": "8" } }',
      'src/crates.ts': crates('', 'empty'),
    });
    const check = async (text: string): Promise<unknown> => {
      writeFileSync(path.join(cwd, 'src/crates.ts'), text);
      return JSON.parse((await outboxify(['check', '--format', 'json'], { cwd })).stdout);
    };
    await outboxify(['check', '--update-baseline'], { cwd });
    expect(await check(crates(address, 'empty'))).toMatchObject({ problems: [{ severity: 'warning' }] });
    await outboxify(['check', '--update-baseline'], { cwd });
    expect(await check(crates(address, 'empty', 'burn'))).toMatchObject({ problems: [{ severity: 'error' }] });
  });
});
