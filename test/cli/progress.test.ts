import { afterEach, expect, test, vi } from 'vitest';
import { temporaryProject } from '../project.js';
import { outboxify } from './in-process.js';
import { orderProject } from './project.js';

const inFolder = (folder: string): Record<string, string> =>
  Object.fromEntries(Object.entries(orderProject).map(([file, text]) => [`${folder}/${file}`, text]));
const cwd = temporaryProject({ ...inFolder('apps/orders'), ...inFolder('apps/mail\x1b[31m') });
const ERASE = '\r\x1b[2K';
const streams = [process.stdout, process.stderr];
const wereTerminals = streams.map(({ isTTY }) => isTTY);

/** Scans with a clock that starts at `from` and gains `step` milliseconds whenever it is read. */
function scan({ from = 2_000, step = 100, isTerminal = true }, ...args: string[]): ReturnType<typeof outboxify> {
  for (const stream of streams) stream.isTTY = isTerminal;
  let now = from;
  vi.spyOn(performance, 'now').mockImplementation(() => (now += step));
  return outboxify(['scan', '--no-color', ...args], { cwd });
}

afterEach(() => {
  vi.restoreAllMocks();
  streams.forEach((stream, index) => (stream.isTTY = wereTerminals[index] as boolean));
});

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

test('the line changes at most ten times a second', async () => {
  expect((await scan({ step: 0 })).stderr.split(ERASE)).toHaveLength(2);
});

test.each([
  ['in the first two seconds', { from: 1_999, step: 0 }, []],
  ['with --quiet', {}, ['--quiet']],
  ['without a terminal', { isTerminal: false }, []],
])('there is no progress %s', async (_, options, args) => {
  expect(await scan(options, ...args)).toMatchObject({ code: 1, stderr: '' });
});
