// A read that looks at the rows of concurrent workers has to follow the commit of the handler's own write.
import { expect, it } from 'vitest';
import { run } from '../../../release/command-line.js';
import { entity } from '../../../symfony/accounts.js';
import { anyForm } from '../../../symfony/rewrites.js';
import { FLUSH, open, SEND } from '../../../symfony/rules.js';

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
  ['a search by another property', FINISH, `null !== ${TASKS}->findOneBy(['batch' => $batch])`, 'all-writes'],
  ['a collection of another table', FINISH, '$batch->isPaid()', 'all-writes'],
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
