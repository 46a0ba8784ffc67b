import { execFile } from 'node:child_process';
import path from 'node:path';
import { promisify } from 'node:util';
import { build } from 'rolldown';
import { expect, it } from 'vitest';
import { temporaryProject } from '../project.js';
import { repetitions, withoutRerun } from '../repetitions.js';
import { service } from './service.js';

const nodes = [
  ...withoutRerun({ name: 'this Node', available: true, url: process.execPath }),
  ...(await Promise.all(
    [...withoutRerun('node-12.17', 'newest-node'), ...repetitions('stripping-node')].map(async (name) => ({
      name,
      ...(await service(name)),
    })),
  )),
];

/** Returns a minified bundle of the folder `output`, so that this is a test of bundlers too. */
async function bundleHooks() {
  const output = path.resolve('packages/runtime/src/output');
  const cwd = temporaryProject({
    'entry.js': `export * from '${output}/hold.ts';\nexport * from '${output}/install.ts';`,
  });
  const file = path.join(cwd, 'bundle.cjs');
  await build({
    input: path.join(cwd, 'entry.js'),
    platform: 'node',
    transform: { target: 'node12.17' },
    output: { file, format: 'cjs', minify: true },
  });
  return file;
}

const run = (node, args) => promisify(execFile)(node, args, { timeout: 200_000 });

it.for(nodes)(
  'each transport waits for a hold, and keeps its bytes, on $name',
  async ({ available, url }, { skip }) => {
    if (!available) skip();

    const { stdout } = await run(url, ['test/services/held-output/hooks.cjs', await bundleHooks()]);

    const { committed, lost, upload, ...rest } = JSON.parse(stdout);
    expect(rest).toEqual({ isHooked: true, randomFaults: [], survivesClosingPeer: true });
    expect(Object.keys(committed).length).toBeGreaterThan(12);
    for (const name of Object.keys(committed)) {
      expect.soft(committed[name], name).toEqual({ before: [], after: ['saved'] });
      expect.soft(lost[name], name).toEqual({ before: [], after: [] });
    }
    expect(upload).toEqual({ isIntact: true, mostBuffered: 2 ** 17 });
  },
);

it.each([
  ['on another engine', "Object.defineProperty(process.versions, 'bun', { value: '1.2.0' })", 'This is bun'],
  [
    'if a method cannot be replaced',
    "Object.defineProperty(require('net').Socket.prototype, '_write', { writable: false, configurable: false })",
    '_write',
  ],
])('says at start-up that no output is held %s', async (_, preparation, reason) => {
  const script = `${preparation}; console.log(require(${JSON.stringify(await bundleHooks())}).installHooks())`;

  const { stdout, stderr } = await run(process.execPath, ['-e', script]);

  expect(stdout).toBe('false\n');
  expect(stderr).toMatch(new RegExp(`^outbox: output cannot be held in this process\\..*${reason}`));
});
