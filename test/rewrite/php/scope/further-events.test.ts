import { expect, it } from 'vitest';
import { anyForm } from '../../../symfony/rewrites.js';
import { edited, FLUSH, HTTP, open, outcomeOf, php, SEND } from '../../../symfony/rules.js';

const file = 'src/Service/Subject.php';
const SECOND = '$this->bus->dispatch(new OrderPlaced(1));';
const members = `private function announce(): void { ${SEND} /* later */ }`;
const lines = (...statements: string[]): string => statements.join('\n        ');

/** Each has another form of closure. */
const bodies = {
  plain: lines(FLUSH, '// Tell the others.', '$this->announce();'),
  returning: lines(FLUSH, 'if ($rows) {', '    return 1;', '}', '$this->announce();', 'return 2;'),
  'with a result': lines(FLUSH, '$id = $order->getId();', '$this->announce();', HTTP, 'return $id;'),
  'with an early commit': lines(FLUSH, 'if ($rows) {', `    ${HTTP}`, '    return;', '}', '$this->announce();'),
};

function edit(shop: ReturnType<typeof open>, from: string, to: string): void {
  const before = shop.read('Subject');
  shop.write([{ file, before, after: before.replace(from, to) }]);
}

it.each(Object.entries(bodies))(
  'a scope that gains an event becomes what a first rewrite gives: %s',
  async (_, body) => {
    const [grown, fresh] = [1, 2].map(() => open({ name: '', outcome: '', body, members }, 'dual-publish'));
    expect(outcomeOf(await grown.rewrite('Subject.run', 'dual-publish'))).toBe('');

    for (const shop of [grown, fresh]) {
      edit(shop, '/* later */', SECOND);
      expect(outcomeOf(await shop.rewrite('Subject.run', 'dual-publish'))).toBe('');
    }

    expect(grown.read('Subject')).toBe(fresh.read('Subject'));
  },
);

it('a scope that gains an event stays a scope where the explicit form would fit', async () => {
  const shop = open({ name: '', outcome: '', body: lines(FLUSH, SEND) }, 'dual-publish');
  await shop.rewrite('Subject.run', 'dual-publish');
  edit(shop, SEND, `${SEND}\n            ${SECOND}`);

  expect((await shop.rewrite('Subject.run', 'dual-publish', anyForm)).record?.form).toBe('default-scope');
});

it('a scope keeps an option that its owner has added, and so is not planned again', async () => {
  const shop = open({ name: '', outcome: '', body: bodies.plain, members }, 'dual-publish');
  await shop.rewrite('Subject.run', 'dual-publish');
  edit(shop, 'scope()', 'scope(withdraw: true)');
  edit(shop, '/* later */', SECOND);

  expect(outcomeOf(await shop.rewrite('Subject.run', 'dual-publish'))).toBe('several-publishes');
});

it.each([
  ['a transport that has its stamps already', 'async', ''],
  ['another transport', 'outside', 'consumer?'],
])('asks about the consumer of a further event on %s', async (_, transport, outcome) => {
  const routing = `            outside: 'amqp://other'\n        routing:\n            App\\Service\\Insured: ${transport}`;
  const files = {
    ...edited('config/packages/messenger.yaml', '        routing:', routing),
    'src/Service/Insured.php': php('class Insured {}'),
  };
  const shop = open({ name: '', outcome, body: bodies.plain, members, files }, 'dual-publish').withSendableStamp();
  await shop.rewrite('Subject.run', 'dual-publish');
  edit(shop, '/* later */', '$this->bus->dispatch(new Insured());');

  expect(outcomeOf(await shop.rewrite('Subject.run', 'dual-publish'))).toBe(outcome);
});

it.each([
  ['directly behind it', (shop) => edit(shop, /(?<=->dispatch\(.*;)/, `\n        ${SECOND}`)],
  [
    'in a branch',
    (shop) => edit(shop, /(?<=->dispatch\(.*;)/, `\n        if ($rows) {\n            ${SECOND}\n        }`),
  ],
])('an explicit form that gains an event %s becomes what a first rewrite gives', async (_, addEvent) => {
  const [grown, fresh] = [1, 2].map(() => open({ name: '', outcome: '', body: lines(FLUSH, SEND) }, 'dual-publish'));
  // Undo records are read from the disk.
  expect(grown.folder).not.toBe('');
  expect((await grown.rewrite('Subject.run', 'dual-publish', anyForm)).record?.form).toBe('explicit');

  for (const shop of [grown, fresh]) {
    addEvent(shop);
    expect(outcomeOf(await shop.rewrite('Subject.run', 'dual-publish', anyForm))).toBe('');
  }

  expect(grown.read('Subject')).toBe(fresh.read('Subject'));
});
