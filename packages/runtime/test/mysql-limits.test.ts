import { expect, it, vi } from 'vitest';
import { listLimits } from '../src/self-test/mysql-limits.js';

vi.mock('../src/store/shared/database.js', () => ({
  run: async (errno: number) => errno === 0 || Promise.reject(Object.assign(new Error('refused'), { errno })),
}));

const limitsOf = (host: string, errno: number): Promise<readonly string[]> =>
  listLimits({ url: `mysql://app@${host}/shop`, database: errno as never });

it('the self-test names RDS Proxy, and a server without savepoints', async () => {
  expect(await limitsOf('db.example', 0)).toEqual([]);
  // Prisma cannot prepare the statement, which says nothing about the server.
  expect(await limitsOf('db.example', 1295)).toEqual([]);
  expect(await limitsOf('db.example', 1235)).toEqual([expect.stringContaining('no savepoints')]);
  expect(await limitsOf('shop.proxy-abc123.eu-west-1.rds.amazonaws.com', 0)).toEqual([expect.stringContaining('pins')]);
});
