import { spawnSync } from 'node:child_process';
import { expect, test } from 'vitest';
import { service } from '../services/service.js';

const rabbitmq = await service('rabbitmq');

test.skipIf(!rabbitmq.available)(
  'no event is lost or given up in a broker outage of five minutes',
  { timeout: 900_000 },
  () => {
    const flags = ['--point', 'five minutes', '--database', 'postgresql', '--broker', 'rabbitmq', '--events', '1000'];
    // The harness stops its broker, so it must not be given the shared one.
    const env = { PATH: process.env['PATH'] };
    const { stdout, stderr, status } = spawnSync(process.execPath, ['bench/faults.mjs', ...flags], {
      env,
      encoding: 'utf8',
    });
    expect(stdout, stderr).toContain('1 runs: nothing lost, nothing twice, nothing stuck.');
    expect(status).toBe(0);
  },
);
