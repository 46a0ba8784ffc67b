import { expect, it, vi } from 'vitest';
import { joinPool } from '../src/orms/mikro-orm/join.js';
import { log } from '../src/telemetry/logger.js';

it('lets a service start on MikroORM 7, which has no Knex, and logs that it is not joined', () => {
  const logged = vi.spyOn(log, 'error').mockReturnValue();
  const orm = { em: { getConnection: () => ({ execute: () => undefined }) } };

  expect(joinPool(orm)).toBe(orm);
  expect(logged).toHaveBeenCalledWith(expect.stringContaining('MikroORM 7 cannot be joined'));
});
