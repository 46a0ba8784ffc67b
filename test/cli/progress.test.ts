import { afterEach, expect, test, vi } from 'vitest';
import { temporaryProject } from '../project.js';
import { outboxify } from './in-process.js';
import { connectedProject, orderProject } from './project.js';
import { pretendSlowTerminal, restoreTerminal } from './slow-terminal.js';

const inFolder = (folder: string): Record<string, string> =>
  Object.fromEntries(Object.entries(orderProject).map(([file, text]) => [`${folder}/${file}`, text]));
const cwd = temporaryProject({ ...inFolder('apps/orders'), ...inFolder('apps/mail\x1b[31m') });
const ERASE = '\r\x1b[2K';

function scan(terminal: Parameters<typeof pretendSlowTerminal>[0], ...args: string[]): ReturnType<typeof outboxify> {
  pretendSlowTerminal(terminal);
  return outboxify(['scan', '--no-color', ...args], { cwd });
}

afterEach(restoreTerminal);

test('a slow scan shows phase, count and service on standard error, and erases the line', async () => {
  const { stdout, stderr } = await scan({});
  expect(stderr.split(ERASE)).toEqual(
    expect.arrayContaining([
      'Reading files 3 of 4 (apps/orders)',
      'Parsing files 4 of 4 (apps/orders)',
      'Analysing modules 4 of 4 (apps/orders)',
      'Analysing functions, file 4 of 4 (apps/orders)',
      'Checking handlers 4 of 4 (apps/orders)',
    ]),
  );
  expect(stderr.endsWith(ERASE)).toBe(true);
  expect(stderr).toContain('apps/mail');
  expect(stderr).not.toContain('\x1b[31m');
  expect(stdout).toContain('OrderService.place');
  expect(stdout).not.toContain('Reading files');
});

test('explain describes a kind of question without an analysis', async () => {
  pretendSlowTerminal({});
  const { stdout, stderr } = await outboxify(['explain', 'entry', '--no-color'], { cwd });
  expect(stdout).toMatch(/^entry /);
  expect(stderr).not.toContain('Analysing');
});

test('the line changes at most ten times a second', async () => {
  expect((await scan({ step: 0 })).stderr.split(ERASE)).toHaveLength(2);
});

test.each([
  ['in the first two seconds', { from: 1_999, step: 0 }, []],
  ['with --quiet', {}, ['--quiet']],
  ['in the log of a short command', { isTerminal: false }, []],
])('there is no progress %s', async (_, options, args) => {
  expect(await scan(options, ...args)).toMatchObject({ code: 1, stderr: '' });
});

test('a log gets a plain line for every ten seconds of work', async () => {
  const lines = (await scan({})).stderr.split(ERASE).length - 1;
  let user = 0;
  vi.spyOn(process, 'cpuUsage').mockImplementation(() => ({ user: (user += 5_000_000), system: 0 }));
  const { stderr } = await scan({ isTerminal: false });
  expect(stderr.match(/^[A-Z].* \d+ of \d+.*\n/gm)).toHaveLength(Math.floor(lines / 2));
  expect(stderr).not.toMatch(/[\r\x1b]/);
  expect((await scan({ isTerminal: false }, '--quiet')).stderr).toBe('');
});

test('every other command that analyses or plans shows progress, and erases it', async () => {
  const project = temporaryProject(connectedProject);
  pretendSlowTerminal();
  process.stdin.isTTY = false;
  for (const [command, line] of [
    ['init', 'Parsing files'],
    ['migration outbox --tool sql --write', 'Parsing files'],
    ['check', 'Parsing files'],
    ['plan', 'Planning rewrites 1 of 1'],
    ['status', 'Planning rewrites 1 of 1'],
    ['--format json', 'Planning rewrites 1 of 1'],
    ['explain OrderService.place', 'Planning and checking'],
    ['inbox --all', 'Parsing files'],
    ['rewrite --all', 'OrderService.place (1 of 1)'],
    ['rewrite OrderService.place --to dual-publish --write', 'OrderService.place: '],
    ['relay', 'Parsing files'],
    ['rewrite Nobody.place --undo', 'checking the undo'],
  ] as const) {
    const { stderr } = await outboxify(command.split(' '), { cwd: project });
    expect.soft(stderr, command).toContain(line);
    expect.soft(stderr.split(ERASE).at(-1), command).not.toContain(line);
  }
});

test('a JSON scan into a file shows the progress of its planning', async () => {
  pretendSlowTerminal();
  process.stdout.isTTY = false;
  const { stdout, stderr } = await outboxify(['scan', '--format', 'json'], { cwd });
  expect(stderr).toContain('Planning rewrites 2 of 2');
  expect(JSON.parse(stdout)).toHaveProperty('findings.length', 2);
});

test('the first set-up analyses the project once, and announces its type check', async () => {
  const manifest = JSON.stringify({ name: 'orders', dependencies: { knex: '3', pg: '8', bullmq: '5' } });
  const source = `import { Queue } from 'bullmq';
import knex from 'knex';
const db = knex({ client: 'pg' });
export async function place(order: object) {
  await db('orders').insert(order);
  await new Queue('mail').add('placed', order);
}`;
  const project = temporaryProject({ 'package.json': manifest, 'tsconfig.json': '{}', 'src/orders.ts': source });
  pretendSlowTerminal();
  const { stderr } = await outboxify(['migration', 'outbox', '--no-color'], { cwd: project });
  expect(stderr.match(/Reading files 1 of|Checking types/g)).toEqual(['Reading files 1 of', 'Checking types']);
});
