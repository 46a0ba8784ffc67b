import { describe, expect, it } from 'vitest';
import { run } from '../../../command-line.js';
import { entity, packer } from '../../../symfony/collecting-listeners.js';
import { anyForm } from '../../../symfony/rewrites.js';
import { FLUSH, open, outcomeOf, php, SEND } from '../../../symfony/rules.js';

const CALL = "exec('print-label');";
const LOOP = `foreach ($this->crates as $crate) { ${CALL} } $this->crates = [];`;
const ON_INSERT = 'public function postPersist(Crate $crate): void { $this->crates[] = $crate; }';
const ON_UPDATE = ON_INSERT.replace('postPersist', 'postUpdate');
const onAny = (code: string): string => `public function postPersist($event): void { ${code} }`;
const NEW_SHELF = '$this->em->persist(new \\App\\Entity\\Shelf());';
const NEW_CRATE = NEW_SHELF.replace('Shelf', 'Crate');

interface Shape {
  readonly collects?: string;
  readonly afterFlush?: string;
  readonly change?: string;
  readonly files?: Readonly<Record<string, string>>;
}

function openShop({ collects = ON_INSERT, afterFlush = LOOP, change = NEW_SHELF, files }: Shape) {
  const all = { ...entity('Crate'), ...entity('Shelf'), ...packer(collects, afterFlush), ...files };
  return open({ name: '', outcome: '', body: [change, FLUSH, SEND].join('\n        '), files: all }, 'dual-publish');
}

const caller = (code: string): Record<string, string> => ({
  'src/Service/Store.php': php(`class Store {
    public function __construct(private EntityManagerInterface $em, private Subject $subject) {}
    public function stock(Order $order): void { ${code} $this->subject->run($order, []); }
}`),
});
const cascade = (target: string): string =>
  `#[ORM\\ManyToOne(cascade: ['persist'])]\n    public ?${target} $holds = null;`;

describe('a listener that calls out for the crates of a flush', () => {
  // prettier-ignore
  it.each<[string, Shape]>([
    ['it loops over them', {}],
    ['it takes them one by one', { afterFlush: `while ($crate = array_pop($this->crates)) { ${CALL} }` }],
    ['it loops over a copy', { afterFlush: `[$all, $this->crates] = [$this->crates, []]; foreach ($all as $crate) { ${CALL} }` }],
    ['it returns without any', { afterFlush: `if ([] === $this->crates) { return; } ${CALL} $this->crates = [];` }],
    ['it tests for any', { afterFlush: `if (!empty($this->crates)) { ${CALL} }` }],
    ['it keeps a flag', { collects: ON_INSERT.replace('crates[] = $crate', 'isDue = true'), afterFlush: `if ($this->isDue) { $this->isDue = false; ${CALL} }` }],
    ['it tests the class', { collects: onAny('if ($event->getObject() instanceof Crate) { $this->crates[] = 1; }') }],
    ['it returns for other classes', { collects: onAny('$row = $event->getObject(); if (!$row instanceof Crate) { return; } $this->crates[] = $row;') }],
    ['a helper tests the class', { collects: `${onAny('$this->note($event->getObject());')} private function note(object $row) { if ($row instanceof Crate) { $this->crates[] = $row; } }` }],
    ['it reads the unit of work', { collects: 'public function onFlush(): void { foreach ($this->em->getUnitOfWork()->getScheduledEntityInsertions() as $row) { if ($row instanceof Crate) { $this->crates[] = $row; } } }' }],
    ['it marks them', { afterFlush: `foreach ($this->crates as $crate) { ${CALL} $crate->label = 'printed'; }` }],
    ['the handler changes a shelf', { collects: ON_UPDATE, change: "$this->em->find(\\App\\Entity\\Shelf::class, 1)->label = 'a';" }],
    ['the handler calls a method of an order', { collects: ON_UPDATE, change: '$order->pay();' }],
    ['the handler only reads a crate', { change: `$this->em->find(\\App\\Entity\\Crate::class, 1); ${NEW_SHELF}` }],
    ['a caller adds a shelf', { files: caller(NEW_SHELF) }],
    ['a crate cascades to its shelf', { files: entity('Crate', cascade('Shelf')) }],
  ])('is no gap if %s', async (_, shape) => {
    const prepared = await openShop(shape).rewrite('Subject.run', 'dual-publish', anyForm);

    expect([outcomeOf(prepared), prepared.protection]).toEqual(['', 'all-writes']);
  });

  // prettier-ignore
  it.each<[string, Shape]>([
    ['the handler adds a crate', { change: `${NEW_SHELF} ${NEW_CRATE}` }],
    ['the handler adds a kind of crate', { change: NEW_SHELF.replace('Shelf', 'Chest'), files: { 'src/Entity/Chest.php': '<?php namespace App\\Entity; #[\\Doctrine\\ORM\\Mapping\\Entity] class Chest extends Crate {}' } }],
    ['the handler adds an unknown object', { change: `${NEW_SHELF} $this->em->persist($rows[0]);` }],
    ['the handler only flushes', { change: '' }],
    ['a package may change a crate', { collects: ON_UPDATE, change: `\\Acme\\fill($this->em->find(\\App\\Entity\\Crate::class, 1)); ${NEW_SHELF}` }],
    ['a caller adds a crate', { files: caller(NEW_CRATE) }],
    ['a shelf cascades to its crate', { files: entity('Shelf', cascade('Crate')) }],
    ['it does so through a third entity', { files: { ...entity('Shelf', cascade('Tray')), ...entity('Tray', cascade('Crate')) } }],
    ['a listener adds a crate', { collects: `${ON_INSERT} public function onFlush(): void { ${NEW_CRATE} }` }],
    ['it also calls out without any', { afterFlush: `${LOOP} ${CALL}` }],
    ['it calls out only without any', { afterFlush: `if (!$this->crates) { ${CALL} }` }],
    ['it loops over a longer copy', { afterFlush: `$all = $this->crates; $all[] = 1; foreach ($all as $crate) { ${CALL} }` }],
    ['it collects every entity', { collects: onAny('$this->crates[] = $event->getObject();') }],
    ['it collects all but crates', { collects: onAny('if (!$event->getObject() instanceof Crate) { $this->crates[] = 1; }') }],
    ['it collects shelves too', { collects: onAny('$row = $event->getObject(); if ($row instanceof Crate || $row instanceof \\App\\Entity\\Shelf) { $this->crates[] = $row; }') }],
    ['it collects the crate of any entity', { collects: onAny('$crate = $event->getObject()->holds; if ($crate instanceof Crate) { $this->crates[] = $crate; }') }],
    ['other code can add to its list', { collects: `${ON_INSERT} public function add(Crate $crate): void { array_push($this->crates, $crate); }` }],
  ])('is a gap if %s', async (_, shape) => {
    expect(outcomeOf(await openShop(shape).rewrite('Subject.run', 'dual-publish', anyForm))).toContain('gap?');
  });

  it.each(['explicit', 'captured'] as const)(
    'passes the check of the %s form until the handler adds a crate',
    async (form) => {
      const shop = openShop({});
      expect((await shop.rewrite('Subject.run', 'dual-publish', { form })).reasons).toEqual([]);
      const listFaults = async () =>
        (await run(shop.folder, ['check'])).stdout.match(/(?<="rule": ?")(?:protection-untrue|unsafe-scope)/g) ?? [];
      expect(await listFaults()).toEqual([]);

      const before = shop.read('Subject');
      shop.write([{ file: 'src/Service/Subject.php', before, after: before.replace(NEW_SHELF, NEW_CRATE) }]);

      expect(await listFaults()).not.toEqual([]);
    },
  );
});
