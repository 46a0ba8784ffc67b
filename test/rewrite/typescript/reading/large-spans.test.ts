import { expect, test, vi } from 'vitest';
import { analyse } from '../../../../src/analysis/analyse.js';
import { createPreview } from '../../../../src/cli/explain/preview.js';
import { projectOf } from '../../../../src/editing/project.js';
import { countComparisons, getOrCompare } from '../../../../src/rewrite/typescript/reading/code/limits.js';
import { rootFrame } from '../../../../src/rewrite/typescript/reading/region/sync-region.js';
import { codeStyleOf } from '../../../../src/outbox-code/node/code-style.js';
import { completeConfig, defaultConfig } from '../../../../src/workspace/config.js';
import { memoryWorkspace, overlay } from '../../../../src/workspace/workspace.js';
import { plannedProject } from '../publish-kit.js';

const head = `import { Queue } from 'bullmq';
import { Pool } from 'pg';
import { http } from 'elsewhere';
const pool = new Pool();
const queue = new Queue('seats');`;
const insert = "pool.query('INSERT INTO seats VALUES ($1)', [id])";
const write = `await ${insert};`;

function handler(name: string, body: string, event = "'booked'"): string {
  return `export async function ${name}(id) {\n${body}\nawait queue.add(${event}, { id });\n}`;
}

const open = (...parts: readonly string[]) => openWith({}, parts);
const openClosed = (...parts: readonly string[]) => openWith({ gap: 'close' }, parts);

async function openWith(answers, parts: readonly string[]) {
  const workspace = memoryWorkspace({
    'package.json': JSON.stringify({ name: 'ferry', dependencies: { pg: '8', bullmq: '5' } }),
    'src/index.ts': [head, ...parts].join('\n'),
  });
  const config = completeConfig({ ...defaultConfig, answers }, workspace);
  const analysis = analyse(workspace, config);
  const previewOf = await createPreview(analysis, { workspace, config });
  return (name: string) => previewOf(analysis.result.findings.find((each) => each.handler.name === name));
}

test.each([
  [
    'runs too many statements',
    `async function check(id) { ${'if (id) throw id;'.repeat(250)} }`,
    `${write} ${'await check(id);'.repeat(250)}`,
  ],
  [
    'runs too many statements',
    `async function check(id) { ${'if (id) throw id;'.repeat(60)} }`,
    `${write} ${'await check(id);'.repeat(60)}`,
  ],
  [
    'has too many branches',
    `async function save(id) { await Promise.all([${`${insert},`.repeat(30)}]); } async function call(id) { await pool.query('SELECT 1'); ${'await http.post(id);'.repeat(30)} }`,
    `if (id) { ${'await save(id);'.repeat(30)} } else { ${'await call(id);'.repeat(30)} }`,
  ],
])('one transaction that %s is refused, and the next one is planned', async (fault, helpers, body) => {
  const parts = [helpers, handler('book', body), handler('rebook', body), handler('hold', write)];
  expect((await open(...parts))('book')).toMatchObject({ protection: expect.any(String) });
  const plan = await openClosed(...parts);
  const message = expect.stringMatching(new RegExp(String.raw`\(src/index.ts:\d+\) ${fault}.* Split it`));
  for (const name of ['book', 'rebook']) expect(plan(name).reasons).toEqual([{ code: 'span-too-large', message }]);
  expect(plan('hold').possible).toBe(true);
});

test('a handler that has spent its budget gets the plain plan, which still commits before a file, a request or an eviction', async () => {
  const levels = [1, 2, 3, 4, 5, 6].map(
    (at) => `async function level${at}(id) { ${`await level${at - 1}(id);`.repeat(9)} }`,
  );
  const plan = await open(
    "import { rm } from 'fs/promises';\nasync function level0(id) { await pool.query('SELECT 1'); }",
    ...levels,
    'async function tidy(id) { await level6(id); await rm(id); }',
    "async function tell(id) { await level6(id); void fetch('/seen', { method: 'POST' }); }",
    handler('rebook', `${write} await tell(id);`),
    'const cache = new Map();\nasync function forget(id) { await level6(id); cache.delete(id); }',
    handler('free', `${write} await forget(id);`),
    handler('book', `${write} await level6(id);`),
    handler('cancel', `${write} await tidy(id);`),
  );
  expect(plan('book')).toMatchObject({ possible: true, protection: 'conditional' });
  for (const name of ['cancel', 'rebook', 'free'])
    expect(plan(name)).toMatchObject({ possible: false, protection: 'gap' });
});

test('the rewrite names a handler that has spent its budget, and no other', async () => {
  const helper = `async function check(id) { ${'if (id) throw id;'.repeat(60)} }`;
  const parts = [head, helper, handler('book', `${write} ${'await check(id);'.repeat(60)}`), handler('hold', write)];
  const manifest = JSON.stringify({ name: 'ferry', dependencies: { pg: '8', bullmq: '5' } });
  const app = await plannedProject({ 'package.json': manifest, 'src/index.ts': parts.join('\n') }, []);
  await app.run('migration', 'outbox', '--form', 'captured', '--tool', 'sql', '--write');
  const { results } = await app.run('rewrite', '--all', '--write', '--answer', 'gap=as-is');
  const named = results.flatMap(({ notes }) => notes).filter((text) => text.includes('too much code'));
  expect(results).toHaveLength(2);
  expect(named).toEqual([expect.stringMatching(/^'book' runs too much code to check all of it/)]);
});

test('comparisons that are reused are made once, and count towards the limit each time', () => {
  const [fn] = projectOf(memoryWorkspace({ 'book.ts': 'function book() {}' })).source('book.ts').statements;
  const [frame, known] = [rootFrame(fn, []), new Map()];
  const compare = vi.fn(() => {
    countComparisons(frame, 200_000);
    return false;
  });
  const ask = () => getOrCompare(known, 'key', frame, compare);
  expect([ask(), ask()]).toEqual([false, false]);
  expect(ask).toThrow(/too many branches/);
  expect(compare).toHaveBeenCalledOnce();
});

test('a query that is built from itself many times is still read', async () => {
  const built = `let query = { text: 'VACUUM seats' }; ${'if (id) query = { ...query, id };'.repeat(30)}`;
  const plan = await openClosed(handler('book', `${built} ${write} await pool.query(query);`));
  expect(plan('book').reasons.map(({ code }) => code)).toContain('query-unsupported');
});

test('handlers that share a helper get the same plans in either order', async () => {
  const parts = [
    'async function run(work) { await work(); }',
    handler('book', `await run(async () => { ${write} });`),
    handler('pay', `${write} await run(async () => { await http.post(id); });`),
  ];
  const forward = ['book', 'pay'].map(await open(...parts));
  expect(forward.map(({ protection }) => protection)).toEqual(['all-writes', 'conditional']);
  expect(['pay', 'book'].map(await open(...parts)).reverse()).toEqual(forward);
});

test('an overlay shares the trees of the files that it leaves alone', () => {
  const workspace = memoryWorkspace({ 'kept.ts': 'kept();', 'edited.ts': 'before();' });
  const [before, after] = [workspace, overlay(workspace, new Map([['edited.ts', 'after();']]))].map(projectOf);
  expect(before.source('kept.ts') === after.source('kept.ts')).toBe(true);
  expect([before, after].map((each) => each.source('edited.ts').text)).toEqual(['before();', 'after();']);
});

test("a service's style is kept until one of its files changes", () => {
  const files = { 'index.ts': "import { a } from './a';" };
  const names = Object.keys(files);
  const workspace = { ...memoryWorkspace(files), files: () => names };
  expect(codeStyleOf(workspace, { root: '.' })).toBe(codeStyleOf(workspace, { root: '.' }));
  files['index.ts'] = 'import { a } from "./a";';
  expect(codeStyleOf(workspace, { root: '.' }).quotes).toBe('double');
});
