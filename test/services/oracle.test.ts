import { describe, expect, it } from 'vitest';
import { programsFrom, runBatch } from '../oracle/campaign.js';
import { orms, type OrmName } from '../oracle/orms.js';
import { repetitions } from '../repetitions.js';
import { service } from './service.js';
import '../parse-once.js';

const [postgresql, mariadb, mongodb, prisma] = await Promise.all([
  service('postgres'),
  service('mariadb'),
  service('mongodb'),
  service('prisma'),
]);
const servers = { postgresql, mariadb, mongodb };

// test/oracle/oracle.test.ts has TypeORM, Knex and pg on PostgreSQL.
const stacks = (Object.keys(orms) as OrmName[])
  .filter((orm) => orm !== 'pg')
  .map((orm) => ({ orm, engine: orms[orm].engines.at(-1) ?? 'postgresql' }));

describe.each(stacks)('the oracle for $orm on $engine', ({ orm, engine }) => {
  const { available, url: serverUrl } = servers[engine];
  it.skipIf(!available || (orm === 'prisma' && !prisma.available)).each(['tool', ...repetitions('hand')] as const)(
    'finds no difference in rewrites by %s',
    async (by) => {
      const programs = programsFrom(by === 'tool' ? 1 : 100, 4);
      const { failures } = await runBatch({ orm, engine, serverUrl, prisma: prisma.url, by, programs });
      expect(failures).toEqual([]);
    },
  );
});
