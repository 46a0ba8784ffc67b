// The runtime decides before which query a scope commits, and the rewrite predicts that. One table tests both.
import { execFileSync } from 'node:child_process';
import { expect, it } from 'vitest';
import { FLUSH, open, SEND } from '../../symfony/rules.js';
import { phpString } from '../../symfony/vendor.js';
import { service } from '../service.js';

const php = await service('php');

function classify(sql: string): string {
  const script = String.raw`require 'packages/runtime-php/src/Doctrine/StatementKind.php';
    echo Outboxify\Bundle\Doctrine\StatementKind::of($argv[1], true);`;
  return execFileSync(php.url, ['-r', script, '--', sql], { encoding: 'utf8' });
}

it.skipIf(!php.available).each([
  ['SELECT name FROM products', false],
  ['SELECT count(*), max(price) FROM products', false],
  ['SELECT lower(name), coalesce(price, 0) FROM products WHERE id IN (1, 2)', false],
  ['SELECT jsonb_agg(name), string_agg(name, name) FROM products', false],
  ['WITH cheap AS (SELECT id FROM products) SELECT id FROM cheap', false],
  ['SELECT charge(1)', true],
  ['SELECT id FROM products WHERE price > discount(id)', true],
  ['SELECT pg_advisory_lock(1)', true],
  ['SELECT now()', true],
  ['SELECT id FROM products WHERE sold_at < CURRENT_TIMESTAMP', true],
  ['SELECT id FROM products FOR UPDATE', true],
  ['SELECT id FROM products FOR NO KEY UPDATE', true],
  ['SELECT id FROM products FOR SHARE', true],
  ['SELECT id FROM products FOR KEY SHARE', true],
])('on PostgreSQL, a scope commits before `%s`: %s', async (sql, commitsEarly) => {
  const body = `${FLUSH} $this->em->getConnection()->fetchOne(${phpString(sql)}); ${SEND}`;
  const shop = open({ name: '', outcome: '', body }, 'dual-publish');
  const { protection } = await shop.rewrite('Subject.run', 'dual-publish', { form: 'captured' });

  expect({ runtime: classify(sql) !== 'read', rewrite: protection === 'gap' }).toEqual({
    runtime: commitsEarly,
    rewrite: commitsEarly,
  });
});
