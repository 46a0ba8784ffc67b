import { spawnSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { describe, expect, it } from 'vitest';
import { service } from '../services/service.js';

const [postgres, mariadb, rabbitmq] = [await service('postgres'), await service('mariadb'), await service('rabbitmq')];

describe.skipIf(!postgres.available || !mariadb.available || !rabbitmq.available)(
  'producers, relays and consumers that are killed',
  () => {
    it('lose nothing, do nothing twice and leave nothing behind; without the outbox or the inbox they do', () => {
      const servers = {
        OUTBOXIFY_TEST_POSTGRES_URL: postgres.url,
        OUTBOXIFY_TEST_MARIADB_URL: mariadb.url,
        OUTBOXIFY_TEST_RABBITMQ_URL: rabbitmq.url,
      };
      const harness = fileURLToPath(new URL('../../bench/faults.mjs', import.meta.url));
      const { stdout, stderr, status } = spawnSync(process.execPath, [harness, '--quick'], {
        env: { PATH: process.env['PATH'], ...servers },
        encoding: 'utf8',
      });
      expect(stdout, stderr).toContain('2 runs: nothing lost, nothing twice, nothing stuck.');
      expect(stdout).toMatch(/without outbox and inbox.* [1-9]\d* lost, [1-9]\d* twice/);
      expect(status).toBe(0);
      expect(stdout).toMatch(/broker down at dual-publish, then cut-over .* 300 events: 0 lost, 0 twice/);
      expect(stdout).toMatch(/then cut-over, without notes .* 300 events: 100 lost/);
      expect(stdout).toMatch(/recovery: killed after the commit.* [1-9]\d* faults, \d+ events: 0 lost/);
      expect(stdout).toMatch(/recovery: stopped with a shutdown handler.* 3 faults, \d+ events: 0 lost, 0 twice/);
    });
  },
);
