import { execFile } from 'node:child_process';
import { test } from 'vitest';
import { service } from '../services/service.js';

const rabbitmq = await service('rabbitmq');

// Real clients have timers of their own, so these minutes are real. Both outages pass at once, beside the other test files.
test
  .skipIf(!rabbitmq.available)
  .concurrent.for([
    'broker: crash and five minutes of outage',
    'recovery: broker down for five minutes, sends are held',
  ])('no event is lost or given up: %s', { timeout: 1_800_000 }, async (point, { expect }) => {
  const flags = ['--point', point, '--database', 'postgresql', '--broker', 'rabbitmq', '--events', '1000'];
  // The harness stops its broker, so it must not be given the shared one.
  const env = { PATH: process.env['PATH'] };
  const { error, stdout } = await new Promise<{ error: Error | null; stdout: string }>((resolve) => {
    execFile(process.execPath, ['bench/faults.mjs', ...flags], { env }, (error, stdout) => resolve({ error, stdout }));
  });
  expect(error, stdout).toBeNull();
  expect(stdout).toContain(point);
  expect(stdout).toContain('runs: nothing lost, nothing twice, nothing stuck.');
});
