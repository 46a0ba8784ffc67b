import { execFile } from 'node:child_process';
import path from 'node:path';
import { pathToFileURL } from 'node:url';
import { expect, test } from 'vitest';
import { renderCounts } from '../../bench/ecosystem/report.mjs';
import { temporaryProject } from '../project.js';
import { isLong } from '../repetitions.js';

const results = temporaryProject({});

function check(...flags) {
  const args = [
    'bench/ecosystem.mjs',
    'fixtures/apps',
    '--list',
    'bench/ecosystem/examples.json',
    '--results',
    results,
  ];
  return new Promise((resolve) =>
    execFile(process.execPath, [...args, ...flags], (error, stdout, stderr) =>
      resolve({ code: error?.code ?? 0, output: stdout + stderr }),
    ),
  );
}

/** Returns a build that runs some code before each command, and some after it. */
function plant(before, after = '') {
  const main = JSON.stringify(pathToFileURL(path.resolve('dist/src/cli/main.js')));
  return temporaryProject({
    'package.json': '{ "type": "module" }',
    'dist/empty.js': '',
    'bin/outboxify.js': `import fs from 'node:fs';
const line = process.argv.slice(2).join(' ');
const { write } = process.stdout;
const misprint = (from, to) => (process.stdout.write = (text) => write(text.replaceAll(from, to)));
${before}
await (await import(${main})).main(process.argv);
${after}`,
  });
}

test('the example applications pass, and a second run resumes', { timeout: 900_000 }, async () => {
  const names = ['tickets', 'shop', 'hotel', ...(isLong() ? ['parcels', 'library'] : [])];
  const only = names.flatMap((name) => ['--only', name]);
  const { code, output } = await check(...only);
  expect(code, output).toBe(0);
  expect(output.match(/^\| [a-z]+ \| \d+ \| [1-9]/gm)).toHaveLength(names.length);
  expect(output).toMatch(/Independent branches: [1-9].*\n.*message: [1-9].*\n.*commit: [1-9]/);
  expect((await check('--resume', ...only)).output.match(/passed earlier/g)).toHaveLength(names.length);
});

test('it reports an untrue preview, a failing check and an incomplete undo, and what they change', async () => {
  const build = plant(
    `if (line.startsWith('rewrite')) misprint('all-writes', 'gap');
if (line.startsWith('scan')) misprint('lost-event', 'phantom-event');`,
    `if (line.startsWith('inbox --all --write')) fs.writeFileSync('src/stray.ts', "import { Queue } from 'bullmq'; const = ;");`,
  );
  const { code, output } = await check('--only', 'tickets', '--build', build, '--against', '.', '--resume');
  expect(code).toBe(1);
  for (const line of [
    /preview: TicketService.open: the scan said all-writes, and the rewrite gap/,
    /check: src\/stray.ts/,
    /undo: src\/stray.ts differs/,
    /findings:\n +- TicketService.open .*lost-event.*\n +\+ .*phantom-event/,
    /verdicts:\n +- TicketService.open: made all-writes\n +\+ TicketService.open: made gap/,
    /sentences:\n +- TicketService.open: Protection: all-writes/,
    /patches:\n +src\/stray.ts/,
    /CPU time of all commands: [\d.]+ to [\d.]+ s/,
  ])
    expect(output).toMatch(line);
});

test.each([
  ['crash', "throw new Error('planted');", []],
  ['time-limit', 'await new Promise(() => {});', ['--limit', '1']],
  ['advice', `if (line.startsWith('scan')) misprint('"--write"', '"--tool", "none", "--write"');`, []],
])('it reports a fault of the kind %s', async (kind, code, flags) => {
  expect(await check('--only', 'tickets', '--build', plant(code), ...flags)).toEqual({
    code: 1,
    output: expect.stringContaining(`\n  ${kind}: `),
  });
});

test('it names each missing checkout with its commit', async () => {
  const { code, output } = await check('--list', 'bench/ecosystem/services.json');
  expect(code).toBe(2);
  expect(output.match(/^Missing: \S+\/\S+ at [\da-f]{40}:/gm).length).toBeGreaterThanOrEqual(40);
});

test('conditional never counts as protected', () => {
  const handlers = ['all-writes', 'last-write', 'conditional', 'gap'].map((protection) => ({
    status: 'made',
    protection,
  }));
  const table = renderCounts([{ service: { repository: 'a/b', platform: 'Node' }, trial: { handlers, inboxes: [] } }]);
  expect(table).toContain('| a/b | 4 | 4 | 2 | 0 | 1 | 1 |');
});

test('the table counts the services in which none, and at least half, of the handlers are protected', () => {
  const services: [string, string[]][] = [
    ['Node', []],
    ['Node', ['gap', 'conditional']],
    ['Node', ['last-write', 'gap', 'gap']],
    ['Node', ['last-write', 'gap']],
    ['Node', ['all-writes']],
    ['Symfony', ['gap']],
  ];
  const tried = services.map(([platform, protections]) => ({
    service: { repository: 'a/b', platform },
    trial: { handlers: protections.map((protection) => ({ status: 'made', protection })), inboxes: [] },
  }));
  expect(renderCounts(tried).match(/^- .*/gm)).toEqual([
    '- Node services with a handler: 4. None is protected in 1, and at least half in 2',
    '- Symfony services with a handler: 1. None is protected in 1, and at least half in 0',
  ]);
});
