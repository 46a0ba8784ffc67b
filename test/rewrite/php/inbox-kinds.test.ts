import { expect, it } from 'vitest';
import { FLUSH, HTTP, open, outcomeOf, php, SEND, type Rule } from '../../symfony/rules.js';

const subject = 'Subject.__invoke';
const openInbox = (body: string, more: Partial<Rule> = {}) => open({ name: '', body, outcome: '', ...more }, 'inbox');

it.each([
  ['only writes and publishes', `${FLUSH} ${SEND}`, 'handleOnce'],
  ['calls HTTP', `${HTTP} ${FLUSH}`, 'skipDuplicates'],
  ['writes nothing', SEND, 'skipDuplicates'],
  ['calls a getter of an unknown package', `\\Rates\\Parser::getName(); ${FLUSH}`, 'skipDuplicates'],
  ['reads a file in a callee', `$this->load(); ${FLUSH}`, 'skipDuplicates'],
  ['saves a failure', `${FLUSH} if ($event->orderId) { throw new \\RuntimeException(); }`, 'skipDuplicates'],
  ['leaves the flush to others', '$this->em->persist(new Order());', 'skipDuplicates'],
])('a subscriber that %s gets its inbox unasked, and the undo takes it out', async (_, body, method) => {
  const shop = openInbox(body, { members: "private function load() { return file_get_contents('rates'); }" });
  const before = shop.read('Subject');
  expect(outcomeOf(await shop.rewrite(subject, 'inbox'))).toBe('');
  expect(shop.read('Subject')).toContain(`$this->inbox->${method}(`);
  expect(outcomeOf(await shop.rewrite(subject, 'inbox'))).toBe('already-there');
  await shop.undo(subject, 'inbox');
  expect(shop.read('Subject')).toBe(before);
});

it.each([
  ['inbox', 'dual-publish'],
  ['dual-publish', 'inbox'],
] as const)('a claim holds the default scope of its dual write, with %s before %s', async (...stages) => {
  const shop = openInbox(`${HTTP}\n${FLUSH}\n${SEND}`);
  for (const stage of [...stages, 'outbox-only'] as const)
    expect((await shop.rewrite(subject, stage)).reasons).toEqual([]);
  expect(shop.read('Subject')).toMatch(/skipDuplicates\([^]*request\([^]*scope\([^]*storeOnly\([^]*flush/);
});

it.each([
  ['sends', '$this->bus->dispatch(new OrderPlaced(1));', 'skipDuplicates'],
  ['writes a file', "file_put_contents('done', '1');", 'skipDuplicates'],
  ['only counts', '++$this->count;', 'handleOnce'],
])('chooses the kind for plain work after which a listener %s', async (_, body, method) => {
  const listener = php(`class After {
    public function __construct(private MessageBusInterface $bus, private int $count = 0) {}
    public function __invoke(\\Symfony\\Component\\Messenger\\Event\\WorkerMessageHandledEvent $event) { ${body} }
  }`);
  const shop = openInbox(FLUSH, { files: { 'src/Service/After.php': listener } });
  await shop.rewrite(subject, 'inbox');
  expect(shop.read('Subject')).toContain(`$this->inbox->${method}(`);
});

it.each([
  ['', 'handleOnce'],
  [', [new DispatchAfterCurrentBusStamp()]', 'skipDuplicates'],
])("chooses the kind for plain work that dispatches a synchronous message with '%s'", async (stamps, method) => {
  const files = {
    'src/Service/Book.php': php('class Book {}'),
    'src/Service/Booker.php': php(`#[AsMessageHandler] class Booker {
      public function __construct(private Connection $db) {}
      public function __invoke(Book $book): void { $this->db->insert('log', []); }
    }`),
  };
  const shop = openInbox(`${FLUSH} $this->bus->dispatch(new Book()${stamps});`, { files });
  await shop.rewrite(subject, 'inbox');
  expect(shop.read('Subject')).toContain(`$this->inbox->${method}(`);
});

it('finds a write outside a claim', async () => {
  const shop = openInbox(`$this->inbox->skipDuplicates('a', $event, function () { ${HTTP} }); ${FLUSH}`, {
    members: 'private \\Outboxify\\Bundle\\InboxInterface $inbox;',
  });
  expect(outcomeOf(await shop.rewrite(subject, 'inbox'))).toBe('write-outside-inbox');
});

it("names the project's own inbox that has no claim, and still gives it the transaction", async () => {
  const own = php('class OwnInbox implements \\Outboxify\\Bundle\\InboxInterface { public function handleOnce() {} }');
  const shop = openInbox(FLUSH, { files: { 'tests/OwnInbox.php': own } });
  const { followUps } = await shop.rewrite(subject, 'inbox', { transaction: false });
  expect(followUps).toContainEqual(expect.stringMatching(/^Warning: .*'tests\/OwnInbox.php'/));
  expect(shop.read('Subject')).toContain('->handleOnce(');
});

it('counts the answer about the effect for a transaction that a late flush rules out', async () => {
  const answers = { [`effect:src/Service/Subject.php:${subject}`]: 'record-after' };
  const shop = openInbox('$this->em->persist(new Order());');
  const prepared = await shop.rewrite(subject, 'inbox', { answers, transaction: true });
  expect([outcomeOf(prepared), prepared.answers]).toEqual(['transaction-handed-in', answers]);
});
