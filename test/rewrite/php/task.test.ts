import { execFileSync } from 'node:child_process';
import { describe, expect, it } from 'vitest';
import { outboxify } from '../../cli/in-process.js';
import { onMariadb } from '../../symfony/accounts.js';
import type { Shop } from '../../symfony/rewrites.js';
import { edited, FLUSH, HTTP, open, php, SEND, type Rule } from '../../symfony/rules.js';
import { complete, listProblems, listStages, pastePatch, readTask } from '../../symfony/tasks.js';

type Rest = Partial<Pick<Rule, 'members' | 'files' | 'signature'>>;

const FILE = 'src/Service/Subject.php';
const INSERT = "$this->db->insert('payments', []);";
const STORE = '$this->outbox->store($orderPaid, alsoSends: true);';
const DISPATCH = '$this->bus->dispatch($orderPaid);';
const NO_READY_PATCH = 'There is no ready patch for this code as it stands.';
const NO_PATCH = 'No patch of this handler can work until this has changed:';

const lines = (...all: string[]): string => all.join('\n        ');
const EARLY = lines(INSERT, '$order->pay();', SEND, HTTP, FLUSH);
const DECLINES = `private function charge(): void { if (!${HTTP.replace(';', '')}) { throw new \\DomainException(); } }`;
const GAP = lines(FLUSH, HTTP, SEND);
const shopWith = (body: string, rest: Rest = {}): Shop =>
  open({ name: '', outcome: '', body, ...rest }, 'dual-publish');
const service = (name: string, body: string, head = ''): Record<string, string> => ({
  [`src/Service/${name}.php`]: php(`class ${name} ${head}
{
    public function __construct(private HttpClientInterface $http, private EntityManagerInterface $em) {}
    ${body}
}`),
});
const onDoctrine = edited('config/packages/messenger.yaml', '%env(MESSENGER_TRANSPORT_DSN)%', 'doctrine://default');
const callingMiddleware = {
  ...edited('config/packages/messenger.yaml', 'event.bus: ~', 'event.bus: { middleware: [App\\Service\\Gate] }'),
  ...service(
    'Gate',
    `public function handle($envelope, $stack): \\Symfony\\Component\\Messenger\\Envelope { ${HTTP} return $stack->next()->handle($envelope, $stack); }`,
    'implements \\Symfony\\Component\\Messenger\\Middleware\\MiddlewareInterface',
  ),
};
const observedFlush = {
  'config/packages/api.yaml':
    'api_platform: { defaults: { mercure: true } }\nmercure: { hubs: { default: { url: x } } }',
};
const typed = (type: string, name: string): Rest => ({ signature: `run(Order $order, \\${type} $${name})` });

function replace(shop: Shop, ...pairs: (readonly [string, string])[]): void {
  const before = shop.read('Subject');
  for (const [from] of pairs) expect(before).toContain(from);
  shop.write([{ file: FILE, before, after: pairs.reduce((text, [from, to]) => text.replace(from, () => to), before) }]);
}

describe('the task of a Symfony handler', () => {
  // prettier-ignore
  it.each<[string, string, string, Rest?]>([
    ['an HTTP call', 'all-writes', GAP],
    ['an earlier write', 'last-write', lines(INSERT, GAP)],
    ['a mail', 'all-writes', lines(FLUSH, '$mailer->send($this->mail);', SEND), typed('Swift_Mailer', 'mailer')],
    ['a cache', 'all-writes', lines(FLUSH, "$cache->deleteItem('a');", '$this->bus->dispatch(new OrderPaid($order->getId()));'), typed('Psr\\Cache\\CacheItemPoolInterface', 'cache')],
    ['a locking read', 'all-writes', lines(FLUSH, "$this->db->fetchOne('SELECT 1 FROM orders FOR UPDATE');", SEND)],
    ['a conditional dispatch', 'all-writes', lines(FLUSH, HTTP, 'if ($rows) {', `    ${SEND}`, '}')],
    ['a loop', 'all-writes', lines(FLUSH, HTTP, 'foreach ($rows as $row) {', '    $this->bus->dispatch(new OrderPaid($row));', '}')],
    ['its own transaction', 'all-writes', lines('$this->em->beginTransaction();', FLUSH, '$this->em->commit();', HTTP, SEND)],
    ['a helper that only reads what the message has', 'all-writes', lines(FLUSH, '$this->book($note, $rows);', '$this->bus->dispatch(new OrderPaid($note->code, $rows));'), { signature: 'run(\\stdClass $note, array $rows)', members: `private function book(\\stdClass $note, array $rows): void { $code = $note->code; ${HTTP} }` }],
    ['MariaDB', 'all-writes', GAP, { files: onMariadb }],
  ])('with %s has a patch that gets %s', async (_, protection, body, rest) => {
    const shop = shopWith(body, rest);
    const task = await readTask(shop);
    expect(task).toContain(`gets the protection \`${protection}\``);
    expect(task).toContain('recovery sends the message without it');

    pastePatch(shop, task);

    expect(await complete(shop, task)).toBe(protection);
    expect(await listStages(shop)).toEqual(['dual-publish']);
    expect(await listProblems(shop)).toEqual([]);
  });

  it('for a doctrine:// transport has a patch that needs no completion', async () => {
    const shop = shopWith(GAP, { files: onDoctrine });
    const task = await readTask(shop);
    expect(task).toContain('A worker can take the message from the commit on');
    expect(task).not.toContain('--to dual-publish');

    pastePatch(shop, task);

    expect([await listStages(shop), await listProblems(shop)]).toEqual([[], []]);
  });

  // prettier-ignore
  it.each<[string, string, string | RegExp, Rest?]>([
    ['a result that the message needs', lines(FLUSH, `$charge = ${HTTP}`, '$this->bus->dispatch(new OrderPaid($charge->getStatusCode()));'), 'may depend on'],
    ['a change after the call', lines(FLUSH, HTTP, '$order->pay();', SEND), 'may depend on'],
    ['a return after the call', lines(FLUSH, HTTP, 'if ($rows) { return; }', SEND), /depends on `return;`/],
    ['a catch that undoes the write', `try { ${lines('', GAP)} } catch (\\Exception $e) { ${INSERT} }`, 'cannot stay between'],
    ['a helper that fills an object', lines(FLUSH, '$this->book($note);', '$this->bus->dispatch(new OrderPaid($note->code));'), 'cannot stay between', { ...typed('stdClass', 'note'), members: `private function book(\\stdClass $note): void { $this->fill($note); } private function fill($note): void { $note->code = ${HTTP} }` }],
    ['a helper that fills the condition', lines(FLUSH, '$this->book($rows);', `if ($rows) { ${SEND} }`), 'cannot stay between', { members: `private function book(array &$rows): void { $rows = ${HTTP} }` }],
    ['a helper that declines', lines(FLUSH, '$this->charge();', SEND), /prevents the message today[^]*cannot stay between/, { members: DECLINES }],
    ['a dispatch before its flush', EARLY, 'comes before its write'],
    ['a write on a branch', lines(`if ($rows) { ${FLUSH} }`, HTTP, SEND), /Put `if \(\$rows\)/],
    ['a used result', lines(FLUSH, HTTP, `$sent = ${SEND}`, 'return $sent->last(TransportMessageIdStamp::class);'), 'no longer throws'],
    ['a dispatch in a callback', lines(FLUSH, `$tasks->add(function () { ${SEND} });`), 'Publish it directly', typed('Acme\\Tasks', 'tasks')],
    ['a notice in a catch', `$this->em->wrapInTransaction(function () use ($rows) { ${FLUSH} try { $rows[0](); } catch (\\Exception $e) { ${SEND} throw $e; } });`, 'runs after an error'],
    ['a notice in a finally', `$this->em->wrapInTransaction(function () { try { ${FLUSH} } finally { ${SEND} } });`, 'outside the transaction'],
    ['a caller that flushes', lines(INSERT, '$this->em->persist($order);', SEND), 'can end without a flush', { files: service('Desk', `public function take(Subject $subject, Order $order) { $subject->run($order, []); ${FLUSH} }`) }],
    ['a class that is built by hand', lines(FLUSH, SEND), 'wherever the class is built', { files: service('Desk', 'public function make() { return new Subject(); }') }],
    ['a static method', lines('$em->flush();', '$bus->dispatch(new OrderPaid(1));'), 'instance method of a service', { signature: 'idle() {} public static function run(EntityManagerInterface $em, MessageBusInterface $bus)' }],
    ['a generator', lines(FLUSH, 'yield 1;', HTTP, SEND), 'transactional'],
    ['a publisher of its own', lines(FLUSH, HTTP, '$this->publisher->publish(new StockChanged());'), 'only a scope can store it'],
    ['a lock', lines("$lock = $locks->createLock('a');", '$lock->acquire();', FLUSH, '$lock->release();', SEND), 'transactional', typed('Symfony\\Component\\Lock\\LockFactory', 'locks')],
  ])('with %s has steps, and says that there is no ready patch', async (_, body, said, rest) => {
    const task = await readTask(shopWith(body, rest));

    expect(task).toContain(NO_READY_PATCH);
    expect(task).toMatch(said);
    expect(task).not.toContain('```diff');
  });

  // prettier-ignore
  it.each<[string, string, string, Rest?]>([
    ['a middleware that calls outside', lines(FLUSH, SEND), 'Move it out of the middleware', { files: callingMiddleware }],
    ['a bundle that reports each flush', lines(FLUSH, SEND), 'tells other systems of each flush', { files: observedFlush }],
    ['a dispatch at shutdown', lines(FLUSH, `register_shutdown_function(function () { ${SEND} });`), 'after any scope has ended'],
    ['a message of unknown class', lines(FLUSH, "$this->bus->dispatch($rows['message']);"), 'Only names say'],
    ['SQLite', GAP, 'needs PostgreSQL, MySQL or MariaDB', { files: { 'outboxify.json': JSON.stringify({ services: [{ name: 'shop', root: '.', orm: 'doctrine', database: 'sqlite' }] }) } }],
  ])('with %s says that no patch can work', async (_, body, said, rest) => {
    const task = await readTask(shopWith(body, rest));

    expect(task).toContain(NO_PATCH);
    expect(task).toContain(said);
    expect(task).not.toContain('```');
  });

  it('is in the snippet of a refusal', async () => {
    const shop = shopWith(GAP);
    const args = ['rewrite', 'Subject.run', '--to', 'dual-publish', '--form', 'explicit', '--format', 'json'];
    const { snippet } = JSON.parse((await outboxify(args, { cwd: shop.folder })).stdout);

    expect(snippet).toContain(STORE);
    expect(snippet).toContain('explain Subject.run --format markdown');
  });
});

describe('the steps of a task', () => {
  /** Returns the first piece of code in the steps that begins so. */
  const read = (task: string, start: string): string =>
    task
      .split('## What has to change')[1]
      ?.split('`')
      .find((each) => each.startsWith(start)) ?? `no '${start}'`;
  const inject = (task: string) =>
    ['private Connection $db,', `private Connection $db, ${read(task, 'private \\')},`] as const;
  const wrap = (task: string, uses: string, write: string): string =>
    read(task, '$orderPaid = $this->outbox->transactional')
      .replace('use (…)', uses)
      .replace('…', () =>
        [write, read(task, '$orderPaid = new'), read(task, '$this->outbox->store'), read(task, 'return $')].join(' '),
      );

  async function expectProtected(shop: Shop, task: string, protection = 'all-writes'): Promise<void> {
    expect(task).toContain(NO_READY_PATCH);
    expect(await complete(shop, task)).toBe(protection);
    expect(await listProblems(shop)).toEqual([]);
  }

  it('protect a message that a helper builds after a call', async () => {
    const members = `private function tell(): void { ${HTTP} $this->bus->dispatch(new OrderPaid(7), [new DelayStamp(5)]); }`;
    const shop = shopWith(lines(FLUSH, '$this->tell();'), { members });
    const task = await readTask(shop);
    expect(task).toContain('$this->outbox->store($orderPaid, [new DelayStamp(5)], alsoSends: true);');

    replace(
      shop,
      inject(task),
      [FLUSH, wrap(task, '', FLUSH)],
      ['$this->tell();', '$this->tell($orderPaid);'],
      ['tell(): void', 'tell(OrderPaid $orderPaid): void'],
      ['dispatch(new OrderPaid(7),', 'dispatch($orderPaid,'],
    );

    await expectProtected(shop, task);
  });

  it('protect a dispatch that comes before its flush', async () => {
    const shop = shopWith(EARLY);
    const task = await readTask(shop);

    replace(shop, inject(task), [SEND, ''], [FLUSH, lines(wrap(task, '', FLUSH), DISPATCH)]);

    await expectProtected(shop, task, 'last-write');
    expect(await complete(shop, task)).toBe('last-write');
    expect(await readTask(shop)).toContain('needs no change by hand');
  });

  it('protect a write on a branch, beside a message that stays unstored', async () => {
    const write = `if ($rows) { ${FLUSH} }`;
    const shop = shopWith(lines(INSERT, write, HTTP, SEND, '$this->bus->dispatch(new OrderPlaced(1));'));
    const task = (await readTask(shop)).replace(/\[\$orderPaid, \$orderPlaced\]/g, '$orderPaid');

    replace(shop, inject(task), [write, wrap(task, 'use ($rows)', write)], [SEND, DISPATCH]);

    await expectProtected(shop, task, 'last-write');
    expect((await listStages(shop)).sort()).toEqual(['dual-publish', 'legacy']);
  });

  it('lead to a scope for a publisher of its own', async () => {
    const publish = '$this->publisher->publish(new StockChanged());';
    const shop = shopWith(lines(FLUSH, HTTP, publish));
    const task = await readTask(shop);
    expect(task).toMatch(/1\. Move `\$this->http->request.* before the write, or behind/);

    replace(shop, [HTTP, ''], [publish, lines(publish, HTTP)]);

    expect(await complete(shop, task)).toBe('all-writes');
  });
});

describe('a patch by hand', () => {
  const COMMAND = 'outboxify rewrite Subject.run --to dual-publish --write';
  const transaction = (...body: string[]): string =>
    lines('$orderPaid = $this->outbox->transactional(function () use ($rows) {', ...body, '});');
  const BUILD = lines('$orderPaid = new OrderPaid(1);', STORE);
  const RETURN = 'return $orderPaid;';
  const STORED = transaction(FLUSH, BUILD, RETURN);
  const MAIL = '$this->mailer->send($rows[0]);';
  const OTHER = '$this->bus->dispatch(new OrderPlaced(1));';

  function patched(body: string, files = {}): Shop {
    const shop = shopWith(body, {
      files,
      members: `private function charge(): void { ${HTTP} } ${DECLINES.replace('charge', 'decide')}`,
    });
    const added =
      'private \\Outboxify\\Bundle\\OutboxInterface $outbox, private \\Symfony\\Component\\Mailer\\MailerInterface $mailer,';
    replace(shop, ['private Connection $db,', `private Connection $db, ${added}`]);
    return shop;
  }

  // prettier-ignore
  it.each([
    ['calls an API in the transaction', lines(transaction(FLUSH, HTTP, BUILD, RETURN), DISPATCH), `call-in-hold: ${HTTP}`],
    ['calls it through a helper', lines(transaction('$this->charge();', FLUSH, BUILD, RETURN), DISPATCH), 'call-in-hold: $this->charge();'],
    ['mails in the transaction', lines(transaction(FLUSH, BUILD, MAIL, RETURN), DISPATCH), `call-in-hold: ${MAIL}`],
    ['dispatches in the transaction', transaction(FLUSH, BUILD, DISPATCH), `call-in-hold: ${DISPATCH}`],
    ['returns before the dispatch', lines(STORED, 'if ($rows) {', 'return;', '}', DISPATCH), 'event-misused: return;'],
    ['throws before the dispatch', lines(STORED, 'if ($rows) {', 'throw new \\DomainException();', '}', DISPATCH), 'event-misused: throw new \\DomainException();'],
    ['returns after a failed call', lines(STORED, `try { ${HTTP} } catch (\\Exception) {`, 'return;', '}', DISPATCH), 'event-misused: return;'],
    ['skips a round', lines('foreach ($rows as $row) {', STORED, 'if ($row) {', 'continue;', '}', DISPATCH, '}'), 'event-misused: continue;'],
    ['dispatches under a condition', lines(STORED, 'if ($rows) {', DISPATCH, '}'), 'event-misused: if ($rows) {'],
    ['forgets the dispatch', lines(STORED, HTTP, OTHER), `event-misused: ${STORE}`],
    ['lets a helper decline', lines(STORED, '$this->decide();', DISPATCH), 'event-misused: $this->decide();'],
    ['undoes the write if the work fails', lines('try {', STORED, HTTP, DISPATCH, `} catch (\\Exception) { ${INSERT} }`), `event-misused: ${HTTP}`],
    ['builds the message from a later result', lines(transaction(FLUSH, '$orderPaid = new OrderPaid($code);', STORE, RETURN), `$code = ${HTTP}`, DISPATCH), `event-misused: $code = ${HTTP}`],
    ['changes the message', lines(STORED, '$orderPaid->note = 1;', DISPATCH), 'event-misused: $orderPaid->note = 1;'],
    ['catches the error of its flush', lines(transaction('try {', FLUSH, '} catch (\\Exception) {}', BUILD, RETURN), DISPATCH), `event-misused: ${FLUSH}`],
    ['stores after the transaction', lines(transaction(FLUSH), BUILD, DISPATCH), `protection-untrue: ${STORE}`],
  ])('that %s is named by check, and not completed', async (_, body, problem) => {
    const shop = patched(body);

    expect((await listProblems(shop)).filter((each) => !each.startsWith('missing-route'))).toEqual([problem]);
    expect(await complete(shop, COMMAND)).toContain('Refused (transaction-shape)');
    expect(await readTask(shop)).not.toContain('needs no change by hand');
  });

  // prettier-ignore
  it.each([
    ['returns if nothing was stored', lines(transaction(FLUSH, 'if ($rows) { return null; }', BUILD, RETURN), 'if (null === $orderPaid) { return; }', DISPATCH)],
    ['tests one condition twice', lines(transaction(FLUSH, '$orderPaid = new OrderPaid(1);', `if (!$rows) { ${STORE} }`, RETURN), 'if ($rows) { return; }', DISPATCH)],
    ['logs what its message has', lines(transaction(FLUSH, '$orderPaid = new OrderPaid($rows);', STORE, RETURN), "$this->logger->info(implode(',', $rows));", DISPATCH)],
    ['returns after a failed transaction', lines('try {', STORED, '} catch (\\Exception) { return; }', DISPATCH)],
  ])('that %s is completed', async (_, body) => {
    const shop = patched(body);

    expect(await complete(shop, COMMAND)).toBe('all-writes');
    expect(await listProblems(shop)).toEqual([]);
  });

  it('for a doctrine:// transport may dispatch in the transaction, but not skip a dispatch', async () => {
    const body = lines(transaction(FLUSH, BUILD, OTHER, RETURN), 'if ($rows) {', 'return;', '}', DISPATCH);

    expect(await listProblems(patched(body, onDoctrine))).toEqual(['event-misused: return;']);
  });

  it('is not completed with a write between its commit and its dispatch', async () => {
    expect(await complete(patched(lines(STORED, INSERT, DISPATCH)), COMMAND)).toContain('writes between the commit');
  });

  it("is not completed without 'alsoSends'", async () => {
    const body = lines(STORED.replace(', alsoSends: true', ''), DISPATCH);
    expect(await complete(patched(body), COMMAND)).toContain("Add 'alsoSends: true'");
  });

  const OWN = (...body) =>
    lines(transaction(...body).replace('outbox->transactional', 'em->wrapInTransaction'), DISPATCH);
  const IF_ROWS = lines(
    transaction(FLUSH, 'if (!$rows) { return null; }', BUILD, RETURN),
    `if ($orderPaid) { ${DISPATCH} }`,
  );

  // prettier-ignore
  it.each([
    ['loses a branch', lines(FLUSH, `if ($rows) { ${SEND} }`), lines(STORED, DISPATCH), 'lacks that condition'],
    ['loses a guard', lines(FLUSH, 'if ([] === $rows) { return; }', SEND), lines(STORED, DISPATCH), 'lacks that condition'],
    ['leaves the condition of another dispatch', lines(FLUSH, '$this->tell();', `if ($rows) { ${OTHER} }`), lines(STORED, DISPATCH), 'all-writes'],
    ['turns a branch into a guard', lines(FLUSH, `if ($rows) { ${SEND} }`), IF_ROWS, 'all-writes'],
    ['calls an API in a new transaction of Doctrine', GAP, OWN(FLUSH, HTTP, BUILD, RETURN), "runs inside 'wrapInTransaction'"],
    ['keeps a call in a transaction that was there', `$this->em->wrapInTransaction(function () { ${FLUSH} ${HTTP} }); ${SEND}`, OWN(FLUSH, HTTP, BUILD, RETURN), 'all-writes'],
  ])('that %s is compared with the last commit', async (_, before, after, said) => {
    const shop = patched(before);
    const git = (...args) => execFileSync('git', ['-c', 'user.name=a', '-c', 'user.email=a@example.com', ...args], { cwd: shop.folder });
    [['init', '-q'], ['add', '.'], ['commit', '-qm', 'before']].forEach((args) => git(...args));
    replace(shop, [before, after]);

    expect(await complete(shop, COMMAND)).toContain(said);
  });

  it('is not completed without the outbox', async () => {
    expect(await complete(shopWith(lines(STORED, DISPATCH)), COMMAND)).toContain('Take it in the constructor');
  });
});
