// A read that decides something by the rows of other processes has to follow the commit of the handler's own write.
import { expect, it } from 'vitest';
import { run } from '../../../command-line.js';
import { entity } from '../../../symfony/accounts.js';
import { anyForm } from '../../../symfony/rewrites.js';
import { FLUSH, open, outcomeOf, SEND } from '../../../symfony/rules.js';

const files = {
  ...entity(
    'Task',
    '#[ORM\\ManyToOne] public Batch $batch; #[ORM\\Column] public bool $done = false; function finish() { $this->done = true; }',
  ),
  ...entity(
    'Batch',
    `#[ORM\\OneToMany(targetEntity: Task::class)] public \\Doctrine\\Common\\Collections\\Collection $tasks;
    #[ORM\\OneToMany(targetEntity: Order::class)] public \\Doctrine\\Common\\Collections\\Collection $orders;
    function getTasks(): \\Doctrine\\Common\\Collections\\Collection { return $this->tasks; }
    function isComplete() { foreach ($this->tasks as $task) { if (!$task->done) { return false; } } return true; }
    function isPaid() { return $this->orders->forAll(fn ($key, $order) => $order->isPaid); }`,
  ),
};
const signature = 'run(\\App\\Entity\\Task $task, \\App\\Entity\\Batch $batch, int $id)';
const TASKS = '$this->em->getRepository(\\App\\Entity\\Task::class)';
const FINISH = '$task->finish();';
const UPDATE = "$this->db->executeStatement('UPDATE task SET done = true WHERE id = ?', [$id]);";

it.each([
  [
    'a search by the changed property',
    FINISH,
    `null === ${TASKS}->findOneBy(['batch' => $batch, 'done' => false])`,
    'gap',
  ],
  ['a search by the changed column', UPDATE, "!$this->db->fetchOne('SELECT 1 FROM task WHERE NOT done')", 'gap'],
  ['a list', UPDATE, "!in_array(false, $this->db->fetchFirstColumn('SELECT * FROM task'))", 'gap'],
  ["an entity's loop over its collection", FINISH, '$batch->isComplete()', 'gap'],
  ['a collection after an earlier change', `${FINISH} $id += 1; $name = strval($id);`, '$batch->isComplete()', 'gap'],
  ['a collection from a getter', FINISH, '$batch->getTasks()->forAll(fn ($key, $each) => $each->done)', 'gap'],
  ['a search by another property', FINISH, `null !== ${TASKS}->findOneBy(['batch' => $batch])`, 'gap'],
  ['a collection of another table', FINISH, '$batch->isPaid()', 'gap'],
  [
    'the collection of a new entity',
    `${FINISH} $new = new \\App\\Entity\\Batch();`,
    '$new->isComplete()',
    'all-writes',
  ],
])('states the protection of a dispatch that depends on %s', async (name, change, test, protection) => {
  const body = [change, change === UPDATE ? '' : FLUSH, `if (${test}) {`, SEND, '}'].join('\n');
  const shop = open({ name, signature, body, files, outcome: '' }, 'dual-publish');

  expect((await shop.rewrite('Subject.run', 'dual-publish', anyForm)).protection).toBe(protection);
});

const BATCH = '$this->em->find(\\App\\Entity\\Batch::class, $id)';
const ORDERS = "$this->em->getRepository(Order::class)->findBy(['batch' => $id])";
const FLAG = "$this->db->fetchOne('SELECT stopped FROM mailing WHERE id = ?', [$id])";
const tell = (value: string): string => `$this->bus->dispatch(new OrderPaid(${value}));`;
const members = `function refuseIfAny(array $rows) { if (count($rows) > 0) { throw new \\LogicException(); } }
    function hasOrders(int $id) { if ([] === ${ORDERS}) { return false; } return true; }
    function reload($entity) { $this->em->refresh($entity); }
    function saveAndCheck(int $id) { ${FLUSH} return ${FLAG}; }`;

// prettier-ignore
it.each([
  ['a flag of another row', 'gap', `if (${FLAG}) { return; }`, SEND],
  ['a search that ends the handler', 'gap', `$left = ${ORDERS};`, "if ($left) { return 'too late'; }", SEND],
  ['a search that fails it', 'gap', `if (count(${ORDERS}) > 0) { throw new \\LogicException(); }`, SEND],
  ['a search whose verdict it returns', 'gap', `$left = ${ORDERS};`, SEND, "return ['isLate' => count($left) > 0];"],
  ['a search that decides later', 'gap', `$left = ${ORDERS};`, SEND, `if ($left) { ${UPDATE} }`],
  ['a search that sets a flag', 'gap', `$isLate = false; if (${ORDERS}) { $isLate = true; }`, `if (!$isLate) { ${SEND} }`],
  ['a search that a helper tests', 'gap', `$this->refuseIfAny(${ORDERS});`, SEND],
  ['a search in a helper', 'gap', 'if ($this->hasOrders($id)) { return; }', SEND],
  ['a search with a message for each row', 'gap', `foreach (${ORDERS} as $each) { ${tell('$each->id')} }`],
  ['a flag that has to be on', 'gap', `if (!${FLAG}) { throw new \\LogicException(); }`, SEND],
  ['a row that must not exist', 'gap', `if (null !== ${BATCH}) { throw new \\LogicException(); }`, SEND],
  ['a match', 'gap', `match (${FLAG}) { true => throw new \\LogicException(), default => null };`, SEND],
  ['a refresh of another entity', 'gap', '$this->reload($batch);', 'if ($batch->isStopped) { return; }', SEND],
  ['a search that feeds the message', 'all-writes', `$left = ${ORDERS};`, tell('count($left)'), 'return $left;'],
  ['a search by another property that feeds it', 'all-writes', `$first = ${TASKS}->findOneBy(['batch' => $batch]);`, tell('$first->id')],
  ['a choice of values', 'all-writes', `$found = ${BATCH};`, '$size = $found ? $found->size : 0;', 'if ($found?->isLate) { $size = 1; }', tell('$size')],
  ['a list that feeds it', 'all-writes', `$ids = []; foreach (${ORDERS} as $each) { if (!$each->isOpen) { continue; } $ids[] = $each->id; }`, tell('$ids')],
  ['a row that must exist', 'all-writes', `$found = ${BATCH} ?? throw new \\LogicException();`, tell('$found->id')],
  ['a row that is tested for null', 'all-writes', `$found = ${BATCH};`, 'if (null === $found) { throw new \\LogicException(); }', tell('$found->id')],
  ['a refresh of the written entity', 'all-writes', '$this->em->refresh($task);', `if ($task->done) { ${SEND} }`],
  ['a collection that feeds the message', 'all-writes', tell('$batch->isPaid()')],
])('states the protection of a flush that is followed by %s', async (name, protection, ...rest) => {
  const body = [FINISH, FLUSH, ...rest].join('\n');
  const shop = open({ name, signature, members, body, files, outcome: '' }, 'dual-publish');

  expect((await shop.rewrite('Subject.run', 'dual-publish', anyForm)).protection).toBe(protection);
});

it.each([
  ['the row that it has updated', UPDATE, "$this->db->fetchOne('SELECT done FROM task WHERE id = ?', [$id])"],
  [
    'the children of a new row',
    `$new = new \\App\\Entity\\Batch(); $this->em->persist($new);\n${FLUSH}`,
    `[] === ${TASKS}->findBy(['parent' => $new->getId()])`,
  ],
])('holds a write while the handler decides by %s', async (name, write, test) => {
  const body = [write, `if (${test}) {`, SEND, '}'].join('\n');
  const shop = open({ name, signature, body, files, outcome: '' }, 'dual-publish');

  expect((await shop.rewrite('Subject.run', 'dual-publish', anyForm)).protection).toBe('all-writes');
});

it.each([
  ['after the write', `${FLUSH}\n$isStopped = ${FLAG};`],
  ['in the helper that writes', '$isStopped = $this->saveAndCheck($id);'],
])('writes no explicit form around a read %s', async (name, work) => {
  const body = [FINISH, work, 'if (!$isStopped) {', SEND, '}'].join('\n');
  const shop = open({ name, signature, members, body, files, outcome: '' }, 'dual-publish');

  expect(outcomeOf(await shop.rewrite('Subject.run', 'dual-publish', { form: 'explicit' }))).toBe('transaction-shape');
});

it('gives a claim to a subscriber that writes, and then decides by a flag', async () => {
  const body = ['$id = 1;', UPDATE, `if (!${FLAG}) {`, SEND, '}'].join('\n');
  const shop = open({ name: '', body, outcome: '' }, 'inbox');

  await shop.rewrite('Subject.__invoke', 'inbox');

  expect(shop.read('Subject')).toContain('skipDuplicates');
});

it('fails the check once the transaction of a patch walks a collection of its written table', async () => {
  const body = [FINISH, FLUSH, SEND].join('\n');
  const shop = open({ name: '', signature, body, files, outcome: '' }, 'dual-publish');
  await shop.rewrite('Subject.run', 'dual-publish', anyForm);
  expect((await run(shop.folder, ['check'])).stdout).not.toContain('has to be redone');

  const before = shop.read('Subject');
  const after = before.replace(FLUSH, `${FLUSH} $batch->isComplete();`);
  shop.write([{ file: 'src/Service/Subject.php', before, after }]);

  expect((await run(shop.folder, ['check'])).stdout).toContain('misses the rows of concurrent transactions');
});
