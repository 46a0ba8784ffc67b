// Some effects of a write or a dispatch outlast a transaction that does not commit.
import { expect, it } from 'vitest';
import { anyForm } from '../../symfony/rewrites.js';
import { base, FLUSH, open, outcomeOf, SEND } from '../../symfony/rules.js';

const UNIQUE =
  "$this->bus->dispatch(new OrderPaid(1), [new \\Symfony\\Component\\Messenger\\Stamp\\DeduplicateStamp('paid')]);";

it.each([
  ['after its flush', `$order->pay();\n${FLUSH}\n${UNIQUE}`, ''],
  ['before its flush', `$order->pay();\n${UNIQUE}\n${FLUSH}`, 'publisher-does-more'],
  ['in a transaction', `$this->em->wrapInTransaction(function () {\n${FLUSH}\n${UNIQUE}\n});`, 'publisher-does-more'],
])('a deduplicated message %s does not wait for a commit that may fail', async (name, body, outcome) => {
  const shop = open({ name, body, outcome }, 'dual-publish');

  expect(outcomeOf(await shop.rewrite('Subject.run', 'dual-publish', anyForm))).toBe(outcome);
});

const CONFIG = { 'config/packages/cache.yaml': 'doctrine: { orm: { second_level_cache: { enabled: true } } }' };
const ENTITY = {
  'src/Entity/Order.php': base['src/Entity/Order.php']?.replace(/^(?:final )?class /m, '#[ORM\\Cache]\n$&'),
};

it.each([
  ['is cached', { ...CONFIG, ...ENTITY }, 'cache?'],
  ['is not cached', CONFIG, ''],
  ['names a cache that is off', ENTITY, ''],
])('asks about the second-level cache only if it has the entity: one that %s', async (name, files, outcome) => {
  const body = `$order->pay();\n${FLUSH}\n${SEND}`;

  for (const form of ['explicit', 'captured'] as const) {
    const shop = open({ name, body, files, outcome }, 'dual-publish');
    expect(outcomeOf(await shop.rewrite('Subject.run', 'dual-publish', { form })), form).toBe(outcome);
  }
});
