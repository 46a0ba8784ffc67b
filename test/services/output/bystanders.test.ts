// Runs one service twice, original and rewritten, under the same faults. See "Bystanders" in test/README.md.
import { afterAll, beforeAll, describe, expect, it, onTestFailed } from 'vitest';
import { judge, type Twins } from '../../bystanders/judge.js';
import { createProjects, type Engine } from '../../bystanders/projects.js';
import { drawScenes } from '../../bystanders/scenes.js';
import { Twin } from '../../bystanders/twin.js';
import { isLong } from '../../repetitions.js';
import { service } from '../service.js';

const chosen = process.env['OUTBOXIFY_TEST_SEEDS']?.split('-').map(Number);
const [first = 0, last = first] = chosen ?? (isLong() ? [5, 59] : [0, 4]);
const seeds = Array.from({ length: last - first + 1 }, (_, at) => first + at);

/** Each stack gets five seeds in turn, so a seed always has the same one. */
const engines: readonly Engine[] = ['postgresql', 'mariadb', 'mongodb'];
const stacks = ['this', 'an older'].flatMap((version) => engines.map((engine) => ({ engine, version })));
const [redis, rabbitmq] = await Promise.all([service('redis'), service('rabbitmq')]);

for (const [at, { engine, version }] of stacks.entries()) {
  const own = seeds.filter((seed) => Math.floor(seed / 5) % stacks.length === at);
  if (own.length === 0) continue;
  const database = await service(engine === 'postgresql' ? 'postgres' : engine);
  const node = version === 'this' ? { available: true, url: process.execPath } : await service('node-20');
  const stack = { engine, node: node.url, databaseUrl: database.url, redisUrl: redis.url, amqpUrl: rabbitmq.url };
  const isAvailable = [database, node, redis, rabbitmq].every(({ available }) => available);

  describe.skipIf(!isAvailable)(`a service on ${engine} and ${version} Node`, () => {
    let folders: readonly [string, string];
    let twins: Twins | null = null;
    const stop = async (): Promise<void> => {
      const running = twins ?? [];
      twins = null;
      await Promise.all(running.map((twin) => twin.stop()));
    };
    beforeAll(async () => void (folders = await createProjects(engine)));
    afterAll(stop);

    it.each(own)('is no worse off for its rewrite with the seed %i', async (seed) => {
      onTestFailed(stop);
      if (twins === null) {
        twins = [new Twin(), new Twin()];
        await Promise.all([twins[0].start(folders[0], stack), twins[1].start(folders[1], stack)]);
      }
      const scenes = drawScenes(seed);
      twins[1].proxy.holds = 0;
      for (const scene of scenes) {
        twins[1].log = '';
        expect(await judge(twins, scene), `${JSON.stringify(scene)}\n${twins[1].log}`).toEqual([]);
      }
      // The handler with the limiter commits first.
      expect(twins[1].proxy.holds).toBeGreaterThanOrEqual(scenes.length - 1);
    });
  });
}
