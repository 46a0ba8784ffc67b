import { mkdirSync, readFileSync, rmSync, statSync, utimesSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { afterAll, expect, test, vi } from 'vitest';
import type { RewriteVerdict } from '../../src/plan/checklist.js';
import { typescriptFrontend } from '../../src/frontends/typescript/index.js';
import { temporaryProject } from '../project.js';
import { outboxify } from './in-process.js';
import { orderProject, subscriberSource } from './project.js';

/** Every analysis links the modules of its project. */
const analyses = vi.spyOn(typescriptFrontend, 'linkModules');
afterAll(() => analyses.mockRestore());

const service = 'src/order.service.ts';
const outboxTable =
  'CREATE TABLE outbox (id uuid PRIMARY KEY, event_type text, payload jsonb, published_at timestamp);';

/** A project that is large enough to be cached, with `node_modules` to hold the cache. */
function cachedProject(files: Readonly<Record<string, string | Buffer>> = {}): string {
  const parts = Array.from({ length: 50 }, (_, index) => [`src/part-${index}.ts`, `export const part = ${index};\n`]);
  return temporaryProject({ ...orderProject, ...Object.fromEntries(parts), 'node_modules/.keep': '', ...files });
}

/** Returns the report without its duration, and whether the project was analysed for it. */
async function scan(cwd: string, ...args: string[]): Promise<{ report: string; isAnalysed: boolean }> {
  analyses.mockClear();
  const { code, stdout, stderr } = await outboxify(['scan', '--format', 'markdown', ...args], { cwd });
  return {
    report: `${code}\n${stderr}\n${stdout.replace(/[\d.]+ m?s\b/g, '')}`,
    isAnalysed: analyses.mock.calls.length > 0,
  };
}

test('a scan of an unchanged project repeats the report without analysing it', async () => {
  const root = cachedProject();
  const first = await scan(root);
  expect(first).toMatchObject({ report: expect.stringContaining('OrderService.place'), isAnalysed: true });
  expect(await scan(root)).toEqual({ report: first.report, isAnalysed: false });
  expect(await scan(root, '--no-cache')).toEqual(first);
  expect((await scan(root, 'src/order.ts')).report).not.toContain('OrderService.place');
});

test('an edit that keeps the size and the modification time is noticed', async () => {
  const root = cachedProject();
  const file = path.join(root, service);
  const { size } = statSync(file);
  utimesSync(file, 1_000, 1_000);
  await scan(root);
  writeFileSync(file, readFileSync(file, 'utf8').replace('order.placed', 'order.taken!'));
  utimesSync(file, 1_000, 1_000);
  expect(statSync(file).size).toBe(size);
  expect((await scan(root)).report).toContain('order.taken!');
});

test('a skipped file that only the cache check has read is not reported', async () => {
  const root = cachedProject({ 'db/a.sql': Buffer.from([0xff, 0, 1]), 'db/b.sql': '' });
  await scan(root);
  writeFileSync(path.join(root, 'db/b.sql'), outboxTable);
  expect(await scan(root)).toEqual(await scan(root, '--no-cache'));
});

test('after random edits, the cached scan equals one without a cache', async () => {
  const source = orderProject[service] ?? '';
  /** The contents that each file may have. Null: it is deleted. */
  const variants: readonly (readonly [string, readonly (string | Buffer | null)[]])[] = [
    [service, [source, `\n${source}`, source.replace('.save(', '.find('), 'class {{{', Buffer.from([0xff, 0, 1])]],
    ['src/mail.controller.ts', [null, subscriberSource, `describe('mail', () => {});\n${subscriberSource}`]],
    ['db/schema.sql', [null, '', outboxTable]],
    ['.gitignore', [null, 'src/mail.controller.ts\n', 'db\n']],
    ['outboxify.json', [null, JSON.stringify({ exclude: [service] })]],
    ['package.json', [orderProject['package.json'] ?? '', '{ "name": ']],
  ];
  let state = 1;
  const pick = <T>(items: readonly T[]): T => items[(state = (state * 48_271) % 2_147_483_647) % items.length] as T;
  const root = cachedProject();
  mkdirSync(path.join(root, 'db'));
  const reports = new Set<string>();
  for (let edit = 0; edit < 20; edit += 1) {
    const [file, contents] = pick(variants);
    const content = pick(contents);
    if (content === null) rmSync(path.join(root, file), { force: true });
    else writeFileSync(path.join(root, file), content);
    const { report } = await scan(root);
    expect(report, `edit ${edit}, of ${file}`).toBe((await scan(root, '--no-cache')).report);
    reports.add(report);
  }
  expect(reports.size).toBeGreaterThan(3);
});

test('turning off the heuristic that a safe publish names takes effect despite the cache', async () => {
  const root = cachedProject({
    'src/seed.ts': (orderProject[service] ?? '').replace('class OrderService', 'class Seeder'),
  });
  expect((await scan(root, 'src/seed.ts')).report).toContain("heuristic 'seed-file'");
  writeFileSync(path.join(root, 'outboxify.json'), JSON.stringify({ disabledHeuristics: ['seed-file'] }));
  const { report } = await scan(root, 'src/seed.ts');
  expect(report).toContain('Seeder.place');
  expect(report).not.toContain('seed-file');
});

test('the verdicts are cached until a file or an answer changes', async () => {
  const source = (orderProject[service] ?? '').replace(
    'save(order);',
    "save(order);\n    await fetch('https://billing.example/orders', { method: 'POST' });",
  );
  const cwd = cachedProject({ [service]: source });
  const verdict = async (...args: string[]) => {
    analyses.mockClear();
    const { stdout } = await outboxify(['scan', '--format', 'json', ...args], { cwd });
    const { findings } = JSON.parse(stdout) as { findings: [{ rewrite: RewriteVerdict }] };
    return { ...findings[0].rewrite, isAnalysed: analyses.mock.calls.length > 0 };
  };
  const first = await verdict();
  expect(first).toMatchObject({ possible: false, isAnalysed: true });
  expect(await verdict()).toEqual({ ...first, isAnalysed: false });

  mkdirSync(path.join(cwd, '.outboxify/answers'), { recursive: true });
  for (const [at, { id, choices }] of (first.questions ?? []).entries())
    writeFileSync(path.join(cwd, `.outboxify/answers/${at}.json`), JSON.stringify({ id, value: choices[0]?.value }));
  expect(await verdict()).toMatchObject({ possible: true, reasons: [{ code: 'no-outbox' }] });

  // Only planning reads Node's version.
  writeFileSync(path.join(cwd, '.nvmrc'), '22');
  const modern = await verdict();
  writeFileSync(path.join(cwd, '.nvmrc'), '10');
  const old = await verdict();
  expect(old).not.toEqual(modern);
  expect(old).toEqual(await verdict('--no-cache'));
});
