// Handlers that the tool has rewritten in the explicit form, on each library. What does not fit is refused, and so is not run.
import { describe, expect, it } from 'vitest';
import { orms, programsFrom, runBatch } from '../../oracle/campaign.js';
import type { OrmName } from '../../oracle/orms.js';
import { isLong } from '../../repetitions.js';
import { service } from '../service.js';

const [postgresql, mariadb, mongodb, prisma] = await Promise.all(
  (['postgres', 'mariadb', 'mongodb', 'prisma'] as const).map(service),
);
const servers = { postgresql, mariadb, mongodb };
const [first, last] = (process.env['OUTBOXIFY_TEST_SEEDS'] ?? (isLong() ? '4-40' : '0-4')).split('-').map(Number);

const write = (id: string, path = 'direct') => ({ kind: 'write', id, path });
const publish = (id: string, path = 'direct') => ({ kind: 'publish', id, path, isAwaited: true, isMutated: false });
const transaction = (isManaged: boolean, ...body) => ({ kind: 'transaction', isManaged, body });

/** These fit with every library. */
const bodies = [
  [write('s1'), publish('s2')],
  [write('s1'), write('s2', 'helper'), publish('s3', 'forwarding'), publish('s4', 'swallowing')],
];
const withTransactions = [
  [transaction(true, write('s1'), write('s2')), publish('s3', 'enriching')],
  [transaction(false, write('s1'), publish('s2'), write('s3'))],
];

describe.each(Object.keys(orms) as OrmName[])('the explicit form with %s', (orm) => {
  const engine = orms[orm].engines.at(orm === 'sequelize' ? -1 : 0);
  const { available, url: serverUrl } = servers[engine];
  const test = it.skipIf(!available || (orm === 'prisma' && !prisma.available));
  const batch = { orm, engine, serverUrl, prisma: prisma.url, by: 'tool', isJoined: true, form: 'explicit' } as const;

  test('fits the usual shapes, which behave as before under each fault', async () => {
    const programs = [...bodies, ...('own' in orms[orm] ? withTransactions : [])].map((body, seed) => ({
      seed,
      bus: seed % 2 === 0 ? 'kafka' : 'amqp',
      isMethod: seed < 2,
      body,
      breaksConnections: seed === 0,
    }));
    const { failures, refusals } = await runBatch({ ...batch, programs });
    expect({ failures, refusals }).toEqual({ failures: [], refusals: [] });
  });

  test('finds no difference in drawn handlers', async () => {
    const offset = 1000 * Object.keys(orms).indexOf(orm);
    const { failures } = await runBatch({ ...batch, programs: programsFrom(offset + first, last - first) });
    expect(failures).toEqual([]);
  });
});
