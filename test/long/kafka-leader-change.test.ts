import { spawnSync } from 'node:child_process';
import { expect, test } from 'vitest';
import { service } from '../services/service.js';

// The harness uses RabbitMQ for its control run.
const [kafka, rabbitmq] = [await service('kafka'), await service('rabbitmq')];

test.skipIf(!kafka.available || !rabbitmq.available)(
  'no event is lost when one of two Kafka brokers stops under traffic',
  { timeout: 900_000 },
  () => {
    // The harness stops a broker, so it must not be given the shared one.
    const { stdout, stderr, status } = spawnSync(process.execPath, ['bench/faults.mjs', '--point', 'leader change'], {
      env: { PATH: process.env['PATH'] },
      encoding: 'utf8',
    });
    expect(stdout, stderr).toContain('1 runs: nothing lost, nothing twice, nothing stuck.');
    expect(status).toBe(0);
  },
);
