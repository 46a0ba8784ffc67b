import { describe, expect, it } from 'vitest';
import { drawExplicit } from '../../oracle/php/explicit.js';
import { runInWorkers } from '../../oracle/php/workers.js';
import { service } from '../service.js';
import { isHere, target, type Dialect } from '../target.js';

const php = await service('php');

export function describeWorkers(dialect: Dialect, isLong: boolean): void {
  const [first, end] = (process.env['OUTBOXIFY_TEST_SEEDS'] ?? (isLong ? '100-140' : '1-11')).split('-').map(Number);
  const programs = Array.from({ length: end - first }, (_, at) => drawExplicit(first + at));

  describe(`the PHP oracle, in workers on ${dialect}`, () => {
    it.skipIf(!php.available || !isHere[dialect])('finds no difference in either form', async () => {
      const setting = { php: php.url, database: await target(dialect) };
      const forms = ['explicit', 'default'];
      const { rewrites, deadlocks, differences } = await runInWorkers(setting, { programs, forms, lockEvery: 10 });

      expect(differences.slice(0, 10)).toEqual([]);
      const count = (form: string, codemod: string): number =>
        rewrites[form].filter(({ codemods }) => codemods.includes(codemod)).length;
      const [explicit, scopes] = [count('explicit', 'symfony-explicit'), count('default', 'symfony-scoped')];
      process.stderr.write(`${dialect}: ${explicit} explicit, ${scopes} scopes, ${JSON.stringify({ deadlocks })}\n`);
      expect(explicit).toBeGreaterThanOrEqual(0.4 * programs.length);
      expect(scopes).toBeGreaterThanOrEqual(0.6 * programs.length);
      const some: unknown = expect.toSatisfy((met: number) => met > 0);
      expect(deadlocks).toEqual({ explicit: { alone: some, crowd: some }, default: { alone: some, crowd: some } });
    });
  });
}
