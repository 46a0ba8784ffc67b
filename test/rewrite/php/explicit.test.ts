import { describe, expect, it } from 'vitest';
import { loadPhpParser } from '../../../src/frontends/php/parse.js';
import { run } from '../../command-line.js';
import { onMariadb } from '../../symfony/accounts.js';
import { shapes, tillFiles } from '../../symfony/explicit-shapes.js';
import { anyForm, ownOutbox, Shop, shopFiles } from '../../symfony/rewrites.js';
import { edited, FLUSH, HTTP, open, outcomeOf, php, SEND } from '../../symfony/rules.js';

await loadPhpParser();

const explicit = { form: 'explicit' } as const;
const lines = (...all: string[]): string => all.join('\n        ');
const service = (name: string, body: string, head = ''): Record<string, string> => ({
  [`src/Service/${name}.php`]: php(`class ${name} ${head}
{
    public function __construct(private MessageBusInterface $bus, private HttpClientInterface $http, private Connection $db) {}
    ${body}
}`),
});
const onBus = (middleware: string) =>
  edited('config/packages/messenger.yaml', 'event.bus: ~', `event.bus: { middleware: [${middleware}] }`);
const middleware = (code: string) => ({
  ...onBus('App\\Service\\Gate'),
  ...service(
    'Gate',
    `public function handle($envelope, $stack): \\Symfony\\Component\\Messenger\\Envelope { ${code} return $stack->next()->handle($envelope, $stack); }`,
    'implements \\Symfony\\Component\\Messenger\\Middleware\\MiddlewareInterface',
  ),
});
const helper = (code: string): string => `private function tell(OrderEvent $event): void { ${code} }`;
const TELL = lines(FLUSH, '$this->tell(new OrderPaid(1));');
const PLAIN = lines(FLUSH, SEND);
const READS_ID = lines("$this->db->insert('log', []);", SEND, 'return $this->db->lastInsertId();');
const ownStamps = {
  ...edited('config/packages/messenger.yaml', '        routing:', '$&\n            App\\Service\\Own: async'),
  'src/Service/Own.php': php(
    'class Own implements \\Symfony\\Component\\Messenger\\Message\\DefaultStampsProviderInterface {}',
  ),
};

async function planForm(body: string, files: Record<string, string>, wishes: object = anyForm) {
  const shop = open({ name: '', outcome: '', body, files }, 'dual-publish');
  const { record, followUps } = await shop.rewrite('Subject.run', 'dual-publish', {
    answers: { 'gap:src/Service/Subject.php:Subject.run': 'as-is' },
    ...wishes,
  });
  return { form: record?.form, protection: record?.protection, said: followUps.join() };
}

function edit(shop: Shop, file: string, change: (text: string) => string): void {
  const before = shop.files().get(file) ?? '';
  shop.write([{ file, before, after: change(before) }]);
}

describe('the explicit form', () => {
  // prettier-ignore
  it.each<[string, string, string, { members?: string; files?: Record<string, string> }?]>([
    ['a log line before the dispatch', '', lines(FLUSH, "$this->logger->info('paid');", SEND)],
    ['a helper that only passes the message on', '', TELL, { members: helper('$this->bus->dispatch($event);') }],
    ['validation', '', PLAIN, { files: onBus('validation') }],
    ['middleware that rejects', '', PLAIN, { files: middleware('if (!$envelope) { throw new \\DomainException(); }') }],
    ['an outside call before the dispatch', 'transaction-shape', lines(FLUSH, HTTP, SEND)],
    ['a query for the message', 'transaction-shape', lines(FLUSH, "$this->bus->dispatch(new OrderPaid($this->db->fetchOne('SELECT 1')));")],
    ['a message that can fail to be built', 'transaction-shape', lines(FLUSH, '$this->bus->dispatch(new OrderPaid($this->pick()));'), { members: 'private function pick() { return match (rand()) { 1 => 1 }; }' }],
    ['a change after the flush', 'transaction-shape', lines(FLUSH, '$order->pay();', SEND)],
    ['a change that the write does not flush', 'transaction-shape', lines('$order->pay();', "$this->db->insert('log', []);", SEND, FLUSH)],
    ['a dispatch before the flush', 'transaction-shape', lines('$order->pay();', SEND, FLUSH)],
    ['a dispatch inside the transaction', 'transaction-shape', `$this->em->wrapInTransaction(function () { ${PLAIN} });`],
    ['a catch that undoes the work', 'transaction-shape', lines(FLUSH, 'try {', SEND, '} catch (\\Throwable $e) {', "$this->db->delete('orders', []);", '}')],
    ['a caught send before another', 'catch-in-span', lines(FLUSH, 'try {', SEND, '} catch (\\Throwable $e) {', '}', SEND)],
    ['a caught message that is built', 'catch-in-span', lines(FLUSH, 'try {', SEND, '} catch (\\Throwable $e) {', '}')],
    ['a caught error of the transport', '', lines(FLUSH, 'try {', SEND, '} catch (TransportException $e) {', '}')],
    ['an isolation level in a nested transaction', 'transaction-shape', lines('$this->add();', SEND), { members: "private function add() { $this->db->transactional(function () { $this->db->executeStatement('SET TRANSACTION ISOLATION LEVEL SERIALIZABLE'); $this->db->insert('log', []); }); }" }],
    ['a caught write', 'transaction-shape', lines('try {', FLUSH, '} catch (\\Throwable $e) {', '}', SEND)],
    ['two writes in one call', 'transaction-shape', lines('$this->both();', SEND), { members: `private function both() { ${FLUSH} $this->db->insert('log', []); }` }],
    ['a retry after a failed commit', 'transaction-shape', PLAIN, { members: 'function retry() { try { f(); } catch (\\Doctrine\\ORM\\OptimisticLockException $e) {} }' }],
    ['a helper with a condition', 'bridge', TELL, { members: helper('if (rand()) { $this->bus->dispatch($event); }') }],
    ['a helper that adds a stamp', 'bridge', TELL, { members: helper('$this->bus->dispatch($event, [new DelayStamp(1)]);') }],
    ['a helper that makes another message', 'bridge', TELL, { members: helper(SEND) }],
    ['a helper that calls outside', 'publisher-does-more', TELL, { members: helper(`${HTTP} $this->bus->dispatch($event);`) }],
    ['a stamp from a getter', '', lines(FLUSH, '$this->bus->dispatch(new OrderPaid(1), [new TransportMessageIdStamp($order->getId())]);')],
    ['a stamp that counts', 'publish-options', lines('$delay = 0;', FLUSH, '$this->bus->dispatch(new OrderPaid(1), [new DelayStamp($delay += 100)]);')],
    ['a stamp by chance', 'publish-options', lines(FLUSH, '$this->bus->dispatch(new OrderPaid(1), [new DelayStamp(random_int(1, 9))]);')],
    ['deduplication', 'publisher-does-more', lines(FLUSH, "$this->bus->dispatch(new OrderPaid(1), [new DeduplicateStamp('a')]);")],
    ['a message that gives itself stamps', 'publisher-does-more', lines(FLUSH, '$this->bus->dispatch(new Own());'), { files: ownStamps }],
    ['a nested transaction on MySQL', 'transaction-shape', lines('$this->add();', SEND), { members: "private function add() { $this->db->transactional(fn () => $this->db->insert('log', [])); }", files: onMariadb }],
    ['a read of the last id on MySQL', 'transaction-shape', READS_ID, { files: onMariadb }],
    ['a read of the last id on PostgreSQL', '', READS_ID],
    ['middleware that writes', 'publisher-does-more', PLAIN, { files: middleware("$this->db->insert('jobs', []);") }],
    ['middleware that calls outside', 'publisher-does-more', PLAIN, { files: middleware(HTTP) }],
    ["a package's middleware", 'publisher-does-more', PLAIN, { files: onBus('acme.lock') }],
    ['an onFlush that calls outside', 'hook', PLAIN, { files: service('Hook', `public function onFlush(): void { ${HTTP} }`) }],
    ['a postFlush that calls outside', 'hook', PLAIN, { files: service('Hook', `public function postFlush(): void { ${HTTP} }`) }],
  ])('with %s: %s', async (name, outcome, body, rest = {}) => {
    const prepared = await open({ name, outcome, body, ...rest }, 'dual-publish').rewrite('Subject.run', 'dual-publish', explicit);

    expect(outcomeOf(prepared), prepared.reasons[0]?.message).toBe(outcome);
  });

  it.each([
    ['publish-in-catch', '$subject->run(); throw $error;'],
    ['', '$subject->run();'],
    ['', '$this->db->rollBack(); $subject->run(); throw $error;'],
  ])("gets '%s' in either form if a caller's catch in a transaction has %s", async (outcome, clause) => {
    const attempt = `private function attempt(Subject $subject) { try { f(); } catch (\\Exception $error) { ${clause} } }`;
    const caller = `public function accept(Subject $subject) { $this->db->transactional(fn () => $this->attempt($subject)); }`;
    const shop = open(
      { name: '', outcome, body: PLAIN, files: service('Desk', `${caller} ${attempt}`) },
      'dual-publish',
    );

    expect(outcomeOf(await shop.rewrite('Subject.run', 'dual-publish', anyForm))).toBe(outcome);
  });

  const STAMP = '$envelope->last(ReceivedStamp::class)';
  const PASS_ON = 'return $stack->next()->handle($envelope, $stack);';
  it.each([
    [true, `if (null === ${STAMP}) { ${HTTP} }`],
    [true, `if (null !== ${STAMP}) { ${PASS_ON} } ${HTTP}`],
    [true, `$seconds = ${STAMP} ? 300 : 10; ${HTTP}`],
    [true, `if (rand() && ${STAMP} === null) { ${HTTP} }`],
    [true, `if (rand() || ${STAMP}) { ${HTTP} }`],
    [true, `if (${STAMP}) { $seconds = 300; } ${HTTP}`],
    [true, `if (rand() && !${STAMP}) { ${PASS_ON} } ${HTTP}`],
    [false, `if (rand() || !${STAMP}) { ${PASS_ON} } ${HTTP}`],
    [false, `if (rand() && ${STAMP} !== null) { ${HTTP} }`],
    [false, `$stamp = ${STAMP}; if (!$stamp instanceof ReceivedStamp) { ${PASS_ON} } ${HTTP}`],
    [false, `if (empty($envelope->all(ConsumedByWorkerStamp::class))) { $seconds = 10; } else { ${HTTP} }`],
  ])('sees that a middleware calls outside at a dispatch (%s) in %s', async (acts, code) => {
    const shop = open({ name: '', outcome: '', body: PLAIN, files: middleware(code) }, 'dual-publish');

    expect(outcomeOf(await shop.rewrite('Subject.run', 'dual-publish', explicit))).toBe(
      acts ? 'publisher-does-more' : '',
    );
  });

  it.each([
    [true, "$this->db->insert('spare', []); return $envelope;"],
    [false, 'throw $error;'],
  ])('withdraws (%s) an event whose error a middleware catches with %s', async (withdraws, reaction) => {
    const files = middleware(`try { ${PASS_ON} } catch (TransportException $error) { ${reaction} }`);

    expect((await planForm(PLAIN, files)).said.includes('a failed send throws as before')).toBe(withdraws);
  });

  it.each([
    ['publisher-does-more', 'public function set(int $id): void { $this->id = $id; }'],
    ['', ''],
  ])("gets '%s' if the transport's serializer has a service with '%s'", async (outcome, setter) => {
    const serializer = '        serializer: { default_serializer: App\\Service\\Encoder }\n$&';
    const files = {
      ...edited('config/packages/messenger.yaml', '        routing:', serializer),
      'src/Service/Encoder.php': php('class Encoder { public function __construct(private Tenant $tenant) {} }'),
      'src/Service/Tenant.php': php(`class Tenant { private int $id = 0; ${setter} }`),
    };
    const shop = open({ name: '', outcome, body: PLAIN, files }, 'dual-publish');

    expect(outcomeOf(await shop.rewrite('Subject.run', 'dual-publish', anyForm))).toBe(outcome);
  });

  const UPDATE = "$this->db->update('orders', ['state' => $state], ['id' => $id]);";
  const LOCK = "$left = $this->db->fetchOne('SELECT left FROM orders FOR UPDATE');";
  const CREATE = '$order = new Order();';
  const PERSIST = '$this->em->persist($order);';
  const RELOAD = '$order = $this->em->find(Order::class, $id);';
  it.each([
    [true, lines('$order->pay();', FLUSH), '$order->getStatus()'],
    [true, UPDATE, '$state'],
    [true, lines(LOCK, UPDATE, '$next = $left - 1;'), '$next'],
    [true, lines(LOCK, UPDATE, '$all = [];', '$all[] = $left;'), '$all'],
    [true, lines(LOCK, UPDATE, '$next = $left - 1;', "$all = ['left' => $next];"), '$all'],
    [false, lines('$order->pay();', FLUSH, '$all = [];', '$all[] = $order->getId();'), '$all'],
    [false, lines('$order->pay();', FLUSH), '$order->getId()'],
    [false, UPDATE, '$id, $note'],
    [false, lines(CREATE, '$order->pay();', '$order = clone $order;', PERSIST, FLUSH), '$order->getStatus()'],
    [true, lines(`if ($note) { ${CREATE} }`, RELOAD, '$order->pay();', FLUSH), '$order->getStatus()'],
    [true, lines(RELOAD, `if ($note) { ${CREATE} }`, '$order->pay();', FLUSH), '$order->getStatus()'],
    [true, lines(CREATE, `foreach ($note as $id) { $order->pay(); ${RELOAD} }`, FLUSH), '$order->getStatus()'],
    [false, "$this->db->insert('orders', ['state' => $state]);", '$state'],
  ])("leaves a dispatch under its row's lock (%s) after %s, if it has %s", async (stays, write, values) => {
    const work = lines(write, `$this->bus->dispatch(new OrderPaid(${values}));`);
    const body = `$this->em->wrapInTransaction(function () use ($order, $id, $state, $note) {\n${work}\n});`;
    const { reasons } = await open({ name: '', outcome: '', body }, 'dual-publish').rewrite(
      'Subject.run',
      'dual-publish',
      anyForm,
    );

    expect(reasons.map(({ message }) => /keeps its messages in order/.test(message))).toEqual(stays ? [true] : []);
  });

  it.each([
    [true, '$order->getStatus()'],
    [false, '$order->getId()'],
  ])("leaves a helper's dispatch under its row's lock (%s) if it has %s", async (stays, values) => {
    const members = `private function tell(Order $order): void { $this->bus->dispatch(new OrderPaid(${values})); }`;
    const body = `$this->em->wrapInTransaction(function () use ($order) {\n$order->pay();\n${FLUSH}\n$this->tell($order);\n});`;
    const shop = open({ name: '', outcome: '', body, members }, 'dual-publish');
    const { reasons } = await shop.rewrite('Subject.run', 'dual-publish', anyForm);

    expect(reasons.map(({ message }) => /keeps its messages in order/.test(message))).toEqual(stays ? [true] : []);
  });

  const COLLECTION = '\\Doctrine\\Common\\Collections\\Collection';
  const POSTPONED = '$this->bus->dispatch(new Own($order), [new DispatchAfterCurrentBusStamp()]);';
  it.each([
    ['message-shape-unknown', COLLECTION, true, lines(FLUSH, POSTPONED)],
    ['message-shape-unknown', 'Order', true, lines(FLUSH, POSTPONED)],
    ['', 'int', true, lines(FLUSH, POSTPONED)],
    ['entity?', 'Order', false, lines(FLUSH, POSTPONED)],
    ['message-changed-behind', 'Order', false, lines('$this->em->persist($order);', POSTPONED, FLUSH)],
  ])("gets '%s' for a message with %s, and a serializer: %s", async (outcome, type, hasSerializer, body) => {
    const serializer = hasSerializer ? '        serializer: { default_serializer: json }\n' : '';
    const files = {
      ...edited(
        'config/packages/messenger.yaml',
        '        routing:',
        `${serializer}$&\n            App\\Service\\Own: async`,
      ),
      'src/Service/Own.php': php(`class Own { public function __construct(public ${type} $held) {} }`),
      ...service('Consumer', '#[AsMessageHandler] public function __invoke(Own $own): void {}'),
    };
    const shop = open({ name: '', outcome, body, files }, 'dual-publish');

    expect(outcomeOf(await shop.rewrite('Subject.run', 'dual-publish', anyForm))).toBe(outcome);
  });

  it('is the default where it protects as much as a scope, and states what it protects', async () => {
    const plan = async (body: string, wishes: object = anyForm) => {
      const { record } = await open({ name: '', outcome: '', body }, 'dual-publish').rewrite(
        'Subject.run',
        'dual-publish',
        wishes,
      );
      return [record?.form, record?.protection];
    };

    expect(await plan(PLAIN)).toEqual(['explicit', 'all-writes']);
    expect(await plan(PLAIN, { form: 'captured' })).toEqual(['default-scope', 'all-writes']);
    expect(await plan(lines("$this->db->insert('log', []);", PLAIN))).toEqual(['explicit', 'last-write']);
    expect(await plan(lines(FLUSH, '$order->pay();', SEND))).toEqual(['default-scope', 'all-writes']);
  });

  it('opens a transaction on MySQL only on request, and then says what that risks', async () => {
    const own = lines('$this->em->beginTransaction();', FLUSH, '$this->em->commit();', SEND);

    expect(await planForm(PLAIN, onMariadb)).toMatchObject({ form: 'default-scope', protection: 'all-writes' });
    expect(await planForm(own, onMariadb)).toMatchObject({ form: 'explicit' });
    expect(await planForm(PLAIN, onMariadb, explicit)).toMatchObject({
      form: 'explicit',
      said: expect.stringContaining('snapshot isolation'),
    });
  });

  const resource = (options: string): Record<string, string> => ({
    'src/Entity/Book.php': `<?php namespace App\\Entity; #[\\ApiPlatform\\Metadata\\ApiResource(${options})] class Book {}`,
  });
  const mapped = (option: string) => ({ 'config/api/book.yaml': `resources:\n  App\\Entity\\Book:\n    ${option}` });
  it.each([
    ['no resource', 'all-writes', {}],
    ['a resource without the option', 'all-writes', resource("shortName: 'mercure'")],
    ['a resource that turns it off', 'all-writes', { ...resource('mercure: false'), ...mapped('mercure: false') }],
    ['an attribute', 'gap', resource('mercure: true')],
    ['a mapping', 'gap', mapped('mercure: { private: true }')],
    ['a mapping of the class alone', 'gap', { 'config/api/book.yaml': 'App\\Entity\\Book:\n  mercure: true' }],
    ['a default', 'gap', { 'config/packages/defaults.yaml': 'api_platform: { defaults: { mercure: true } }' }],
  ])('with API Platform and Mercure, and %s, states %s', async (_, protection, files) => {
    const bundles = {
      'config/packages/api.yaml': 'api_platform: { title: Shop }\nmercure: { hubs: { default: { url: x } } }',
    };

    expect(await planForm(PLAIN, { ...bundles, ...files })).toMatchObject({ protection });
  });

  it('protects a second message where a scope has to send the first for a listener', async () => {
    const twice = lines(PLAIN, '$this->bus->dispatch(new OrderPlaced(1));');
    const listener = service('Wake', 'public function __invoke(MessageSentToTransportsEvent $event): void {}');

    expect(await planForm(twice, {}, { form: 'captured' })).toMatchObject({ protection: 'all-writes' });
    expect(await planForm(twice, listener, { form: 'captured' })).toMatchObject({ protection: 'gap' });
    expect(await planForm(twice, listener)).toMatchObject({ form: 'explicit', protection: 'all-writes' });
  });

  it('takes each shape to outbox-only and back, and passes the check on the way', async () => {
    const shop = new Shop(tillFiles);
    const original = shop.read('Till');
    for (const { name } of shapes) await shop.rewrite(`Till.${name}`, 'dual-publish', anyForm);
    expect(await listFaults(shop)).toEqual([]);
    for (const { name } of shapes)
      expect((await shop.rewrite(`Till.${name}`, 'outbox-only')).reasons, name).toEqual([]);
    expect(await listFaults(shop)).toEqual([]);
    expect(shop.read('Till')).not.toContain('alsoSends');

    for (const stage of ['outbox-only', 'dual-publish'] as const)
      for (const { name } of shapes) await shop.undo(`Till.${name}`, stage);
    expect(shop.read('Till')).toBe(original);
  });

  it.each([
    ['postFlush', "$this->db->fetchOne('SELECT 1');"],
    ['onFlush', HTTP],
  ])('fails the check once a %s listener runs %s', async (event, code) => {
    const shop = open({ name: '', outcome: '', body: PLAIN }, 'dual-publish');
    await shop.rewrite('Subject.run', 'dual-publish', anyForm);
    const added = service('Hook', `public function ${event}(): void { ${code} }`);
    shop.write(Object.entries(added).map(([file, after]) => ({ file, before: null, after })));

    expect(await listFaults(shop)).toEqual(['unsafe-scope']);
  });

  it.each([
    ['[new DelayStamp(1)]', /DelayStamp\(1/g, 'DelayStamp(rand()'],
    ['', /(?<=dispatch\(\$\w+)\)/, ', [new DispatchAfterCurrentBusStamp()])'],
  ])('fails the check for the stamps that an earlier patch could have (%#)', async (stamps, before, after) => {
    const body = lines(FLUSH, `$this->bus->dispatch(new OrderPaid(1), ${stamps});`.replace(', )', ')'));
    const shop = open({ name: '', outcome: '', body }, 'dual-publish');
    await shop.rewrite('Subject.run', 'dual-publish', explicit);
    expect(await listFaults(shop)).toEqual([]);

    edit(shop, 'src/Service/Subject.php', (text) => text.replace(before, after));

    expect(await listFaults(shop)).toEqual(['unsafe-scope']);
  });

  it('fails the check once a listener makes a scope send the first of two messages at once', async () => {
    const body = lines(PLAIN, '$this->bus->dispatch(new OrderPlaced(1));');
    const shop = open({ name: '', outcome: '', body }, 'dual-publish');
    await shop.rewrite('Subject.run', 'dual-publish', { form: 'captured' });
    expect(await listFaults(shop)).toEqual([]);
    const added = service('Wake', 'public function __invoke(MessageSentToTransportsEvent $event): void {}');
    shop.write(Object.entries(added).map(([file, after]) => ({ file, before: null, after })));

    expect(await listFaults(shop)).toEqual(['protection-untrue']);
  });

  it("fails the check on MySQL once a caller reads the id that a 'store' resets", async () => {
    const body = lines("$this->db->insert('log', []);", SEND);
    const shop = open({ name: '', outcome: '', body, files: onMariadb }, 'dual-publish');
    await run(shop.folder, ['rewrite', 'Subject.run', '--to', 'dual-publish', '--form', 'explicit', '--write']);
    expect(shop.read('Subject')).toContain('->store(');
    expect(await listFaults(shop)).toEqual([]);
    const added = service('Desk', 'public function accept($subject) { $subject->run(); $this->db->lastInsertId(); }');
    shop.write(Object.entries(added).map(([file, after]) => ({ file, before: null, after })));

    expect(await listFaults(shop)).toEqual(['unsafe-scope']);
  });

  it('leaves no postponed message to a scope if middleware would read its change too early', async () => {
    const body = lines(
      '$order->pay();',
      '$this->bus->dispatch(new OrderPaid(1), [new DispatchAfterCurrentBusStamp()]);',
      FLUSH,
    );
    const shop = open(
      { name: '', outcome: '', body, files: middleware("$this->db->fetchOne('SELECT 1');") },
      'dual-publish',
    );

    expect(outcomeOf(await shop.rewrite('Subject.run', 'dual-publish', anyForm))).toBe('publisher-does-more');
  });

  it.each([true, false])('can be given an inbox, with a transaction: %s', async (transaction) => {
    const shop = open({ name: '', outcome: '', body: PLAIN }, 'inbox');
    const steps = [
      await shop.rewrite('Subject.__invoke', 'dual-publish', anyForm),
      await shop.rewrite('Subject.__invoke', 'inbox', { transaction }),
      await shop.rewrite('Subject.__invoke', 'outbox-only'),
    ];

    expect(steps.flatMap(({ reasons }) => reasons)).toEqual([]);
    expect(shop.read('Subject')).toMatch(/inbox->[^]*storeForRelay/);
    expect(await listFaults(shop)).toEqual([]);
  });

  it("is refused if the project's own outbox has no 'storeForRelay'", async () => {
    const shop = new Shop({ ...shopFiles(['Direct']), ...ownOutbox });

    expect((await shop.rewrite('Direct.run', 'dual-publish', explicit)).reasons).toEqual([
      { code: 'no-outbox', message: expect.stringContaining("without the method 'storeForRelay'") },
    ]);
  });
});

async function listFaults(shop: Shop): Promise<string[]> {
  const { stdout } = await run(shop.folder, ['check']);
  return stdout.match(/(?<="rule": ?")(?:protection-untrue|event-misused|unsafe-scope)/g) ?? [];
}

describe('a patch by hand', () => {
  const STORE = '$this->outbox->store($event, alsoSends: true);';
  const DISPATCH = '$this->bus->dispatch($event);';
  const wrapped = (...body: string[]): string =>
    lines('$this->em->wrapInTransaction(function () use ($event) {', ...body, '});');

  // prettier-ignore
  it.each([
    ['is right', lines(wrapped(FLUSH, STORE), DISPATCH), []],
    ['leaves the flush to the transaction', lines('$order->pay();', wrapped(STORE), DISPATCH), []],
    ['leaves out alsoSends', lines(wrapped(FLUSH, '$this->outbox->store($event);'), DISPATCH), []],
    ['begins the transaction itself', lines('$this->em->beginTransaction();', FLUSH, STORE, '$this->em->commit();', DISPATCH), []],
    ['has no transaction', lines(FLUSH, STORE, DISPATCH), ['protection-untrue']],
    ['stores after the commit', lines(wrapped(FLUSH), STORE, DISPATCH), ['protection-untrue']],
    ['flushes before the transaction', lines(FLUSH, wrapped(STORE), DISPATCH), ['protection-untrue']],
    ['dispatches a new message', lines(wrapped(FLUSH, STORE), SEND), ['event-misused']],
    ['stores under a condition', lines(wrapped(FLUSH, `if (rand()) { ${STORE} }`), DISPATCH), ['event-misused']],
    ['dispatches under a condition', lines(wrapped(FLUSH, STORE), `if (rand()) { ${DISPATCH} }`), ['event-misused']],
    ['delays only the dispatch', lines(wrapped(FLUSH, STORE), '$this->bus->dispatch($event, [new DelayStamp(1)]);'), ['event-misused']],
    ['dispatches nothing', wrapped(FLUSH, STORE), ['event-misused']],
    ['dispatches a clone', lines(wrapped(FLUSH, STORE), '$this->bus->dispatch(clone $event);'), ['event-misused']],
    ['replaces the message', lines(wrapped(FLUSH, STORE), '$event = new OrderPaid(1);', DISPATCH), ['event-misused']],
    ['stores a new message', lines(wrapped(FLUSH, '$this->outbox->store(new OrderPaid(1), alsoSends: true);'), DISPATCH), ['event-misused']],
  ])('that %s', async (name, body, faults) => {
    const shop = open({ name, outcome: '', body: lines('$event = new OrderPaid(1);', body) }, 'dual-publish');
    edit(shop, 'src/Service/Subject.php', (text) => text.replace('private Connection $db', 'private \\Outboxify\\Bundle\\OutboxInterface $outbox'));

    expect(await listFaults(shop)).toEqual(faults);
    if (faults.length === 0) expect((await shop.rewrite('Subject.run', 'outbox-only')).reasons).toEqual([]);
  });
});
