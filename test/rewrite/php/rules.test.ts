import { describe, expect, it } from 'vitest';
import { outboxify } from '../../cli/in-process.js';
import { entity } from '../../symfony/accounts.js';
import { Shop, shopFiles } from '../../symfony/rewrites.js';
import {
  base,
  check,
  checkClosed,
  closing,
  edited,
  FLUSH,
  HTTP,
  open,
  outcomeOf,
  php,
  SEND,
  type Rule,
} from '../../symfony/rules.js';

const INSERT = "$this->db->insert('log', []);";
const GUARDED = 'catch (\\Throwable $e) { if ($this->db->isTransactionActive()) { $this->db->rollBack(); } throw $e; }';

const message = (code: string): Record<string, string> => ({
  'src/Service/Special.php': php(`final class Special implements OrderEvent { ${code} }`),
  'src/Service/SpecialHandler.php': php(
    '#[AsMessageHandler] class SpecialHandler { function __invoke(Special $m) {} }',
  ),
});
const SPECIAL = `${FLUSH} $this->bus->dispatch(new Special($order));`;
const PORT = `${FLUSH} $this->publisher->publish(new StockChanged(1));`;
const TWO_CONNECTIONS = {
  'config/packages/doctrine.yaml':
    'doctrine: { dbal: { connections: { default: { url: "%env(DATABASE_URL)%" }, archive: ~ } } }',
};
const MAIL = {
  members: 'private \\Symfony\\Component\\Mailer\\MailerInterface $mailer;',
  files: edited(
    'config/packages/messenger.yaml',
    'routing:',
    'routing:\n            Symfony\\Component\\Mailer\\Messenger\\SendEmailMessage: async',
  ),
};
const listener = (event: string, body: string): Record<string, string> => ({
  'src/Service/Listener.php':
    php(`#[\\Doctrine\\Bundle\\DoctrineBundle\\Attribute\\AsDoctrineListener(event: '${event}')]
class Listener {
    public function __construct(private MessageBusInterface $bus, private HttpClientInterface $http) {}
    public function ${event}($args): void { ${body} }
}`),
});

// prettier-ignore
const closedRules: readonly Rule[] = [
  { name: 'HTTP after the write', body: `${FLUSH} ${HTTP} ${SEND}`, outcome: 'external?' },
  { name: 'HTTP with a double in the source', body: `${FLUSH} ${HTTP} ${SEND}`, files: { 'src/Service/Spy.php': php('class Spy implements HttpClientInterface { function request($method, $url) {} }') }, outcome: 'external?' },
  { name: 'HTTP before the write', body: `${SEND} ${HTTP} ${FLUSH}`, outcome: '' },
  { name: 'HTTP in the other branch', body: `if ($rows) { ${FLUSH} } else { ${HTTP} } ${SEND}`, outcome: '' },
  { name: 'HTTP in its own transaction', body: `$this->em->wrapInTransaction(function () { ${FLUSH} ${HTTP} }); ${SEND}`, outcome: '' },
  { name: 'a queued mail', ...MAIL, body: `${FLUSH} $this->mailer->send($order); ${SEND}`, outcome: 'duplicates?' },
  { name: 'a mail that is sent at once', members: MAIL.members, body: `${FLUSH} $this->mailer->send($order); ${SEND}`, outcome: 'external?' },
  { name: "a package's client in a variable", body: `${FLUSH} $push = new \\Acme\\WebPush(); $push->flush(); ${SEND}`, outcome: 'external?' },
  { name: 'a file in a helper', body: `${FLUSH} $this->tidy(); ${SEND}`, members: "function tidy() { unlink('a'); }", outcome: 'external?' },
  { name: 'a sleep that a flag turns off', body: `${FLUSH} $this->rest(); ${SEND}`, members: 'function rest($long = false) { if ($long) { sleep(1); } }', outcome: '' },
  { name: 'HTTP in a postFlush listener', body: `${FLUSH} ${SEND}`, files: listener('postFlush', HTTP), outcome: 'external?' },
  { name: 'a throw after the write', body: `${FLUSH} if ($rows) { throw new \\DomainException(); } ${SEND}`, outcome: '' },
  { name: 'a failure that is recorded and thrown', body: `${FLUSH} try { $order->pay(); ${SEND} } catch (\\DomainException $e) { ${INSERT} throw $e; }`, outcome: '' },
  { name: 'exit', body: `${FLUSH} if ($rows) { exit; } ${SEND}`, outcome: 'exit-in-span' },
  { name: 'a batch', body: `foreach ($rows as $row) { ${FLUSH} } ${SEND}`, outcome: 'batch?' },
  { name: "a loop over an order's lines", body: `foreach ($order->lines as $line) { ${FLUSH} } ${SEND}`, outcome: '' },
  { name: 'a swallowed statement', body: `try { ${INSERT} } catch (UniqueConstraintViolationException) {} ${SEND}`, outcome: 'catch-in-span' },
  { name: 'a swallowed statement in a savepoint', body: `try { $this->db->transactional(function () { ${INSERT} }); } catch (\\Exception) {} ${SEND}`, outcome: '' },
  { name: 'TRUNCATE', body: `$this->db->executeStatement('TRUNCATE log'); ${INSERT} ${SEND}`, outcome: 'query-unsupported' },
  { name: 'a commit without its begin', body: `${FLUSH} $this->db->commit(); ${SEND}`, outcome: 'transaction-shape' },
  { name: 'a transaction that one branch leaves open', body: `$this->db->beginTransaction(); if ($rows) { ${FLUSH} $this->db->commit(); } ${SEND}`, outcome: 'transaction-shape' },
  { name: 'a return before the commit', body: `$this->db->beginTransaction(); if ($rows) { return; } ${FLUSH} $this->db->commit(); ${SEND}`, outcome: 'transaction-shape' },
  { name: 'a transaction that each branch ends', body: `$this->db->beginTransaction(); if ($rows) { $this->db->rollBack(); return; } ${FLUSH} $this->db->commit(); ${SEND}`, outcome: '' },
  { name: 'a guarded rollback', body: `$this->db->beginTransaction(); try { ${FLUSH} $this->db->commit(); } ${GUARDED} ${SEND}`, outcome: '' },
  { name: 'a guarded rollback after the commit', body: `$this->db->beginTransaction(); try { ${FLUSH} $this->db->commit(); $order->pay(); } ${GUARDED} ${SEND}`, outcome: 'transaction-shape' },
  { name: 'a closed connection', body: `${FLUSH} $this->db->close(); ${SEND}`, outcome: 'transaction-shape' },
  { name: 'a catch that reacts to a failed send', body: `${FLUSH} try { ${SEND} } catch (\\Exception) { return false; } return true;`, outcome: 'send?' },
  { name: 'one caught send and one thrown', body: `${FLUSH} try { ${SEND} } catch (\\Exception) {} $this->bus->dispatch(new OrderPlaced(1));`, outcome: 'send?' },
  { name: 'a publish before a rethrow', body: `${FLUSH} try { $order->pay(); } catch (\\DomainException $e) { ${SEND} throw $e; }`, outcome: '' },
  { name: 'a publish in finally', body: `try { ${FLUSH} } finally { ${SEND} }`, outcome: '' },
  { name: 'a publish in finally, after a statement that aborts the transaction', body: `try { ${INSERT} } finally { ${SEND} }`, outcome: 'publish-in-finally' },
  { name: 'a publish in finally, after a read that may abort it', body: `try { ${FLUSH} $this->db->fetchOne('SELECT 1'); } finally { ${SEND} }`, outcome: 'publish-in-finally' },
  { name: 'a publish before a rethrow in a transaction', body: `$this->db->transactional(function () use ($order) { ${FLUSH} try { $order->pay(); } catch (\\DomainException $e) { ${SEND} throw $e; } });`, outcome: 'publish-in-catch' },
  { name: "the broker's id", body: `${FLUSH} $sent = ${SEND} return $sent->last(TransportMessageIdStamp::class);`, outcome: 'publish-result-used' },
];

// prettier-ignore
const handlerRules: readonly Rule[] = [
  { name: 'a message changed after a deferred dispatch', body: `${FLUSH} $m = new OrderPaid(1); $this->bus->dispatch($m, [new DispatchAfterCurrentBusStamp()]); $m->orderId = 2;`, outcome: 'message-changed-behind' },
  { name: 'extract', body: `extract($rows); ${FLUSH} ${SEND}`, outcome: 'closure-unsafe' },
  { name: '__METHOD__', body: `${FLUSH} $name = __METHOD__; ${SEND}`, outcome: 'closure-unsafe' },
  { name: 'yield', body: `${FLUSH} yield 1; ${SEND}`, outcome: 'generator' },
  { name: 'a syntax error', body: `${FLUSH} ${SEND} $a = = 1;`, outcome: 'syntax-error' },
  { name: 'a class built with new', body: `${FLUSH} ${SEND}`, members: 'static function make(...$all) { return new self(...$all); }', outcome: 'constructed-by-hand' },
  { name: 'a class without autowiring', body: `${FLUSH} ${SEND}`, files: { 'config/services.yaml': `${base['config/services.yaml'] ?? ''}    App\\Service\\Subject: { autowire: false }\n` }, outcome: 'not-injectable' },
  { name: 'a message that nothing here consumes', body: SPECIAL, files: { 'src/Service/Special.php': php('class Special implements OrderEvent {}') }, outcome: '' },
  { name: "a concert's eventId", body: SPECIAL, files: message('function __construct(public string $eventId) {}'), outcome: 'event-id?' },
  { name: 'an entity in the message', body: SPECIAL, files: message('function __construct(public Order $order) {}'), outcome: 'entity?' },
  { name: 'a second connection that it does not use', body: `${INSERT} ${SEND}`, files: TWO_CONNECTIONS, outcome: '' },
  { name: 'a second connection', signature: 'run(Connection $archiveConnection)', body: `$archiveConnection->insert('log', []); ${SEND}`, files: TWO_CONNECTIONS, outcome: 'database?' },
  { name: 'doctrine://', body: `${FLUSH} ${SEND}`, files: edited('config/packages/messenger.yaml', '%env(MESSENGER_TRANSPORT_DSN)%', 'doctrine://default'), outcome: '' },
  { name: 'a port that swallows errors', body: PORT, files: edited('src/Bus/AmqpPublisher.php', "$exchange->publish(json_encode($event), 'stock.changed');", "try { $exchange->publish('', 'a'); } catch (\\AMQPException) {}"), outcome: 'publisher-does-more' },
  { name: 'a port whose messages have no id', body: PORT, files: { 'src/Message/StockChanged.php': '<?php namespace App\\Message; class StockChanged {}' }, outcome: 'duplicates?' },
  { name: 'a client in the handler', signature: 'run(\\AMQPExchange $exchange)', body: `${FLUSH} $exchange->publish('', 'a');`, outcome: 'no-codemod' },
];

// prettier-ignore
const inboxRules: readonly Rule[] = [
  { name: 'no write', body: HTTP, outcome: 'effect?' },
  { name: 'HTTP after the write', body: `${FLUSH} ${HTTP}`, outcome: 'external?' },
  { name: 'a result that a duplicate lacks', signature: '__invoke(OrderPlaced $event): int', body: `${FLUSH} return 1;`, outcome: 'subscriber-result-used' },
  { name: 'a failure that is recorded and thrown', body: `try { ${HTTP} } catch (\\Exception $e) { ${INSERT} throw $e; }`, outcome: 'throw?' },
  { name: 'a queued mail', ...MAIL, body: `${FLUSH} $this->mailer->send($event);`, outcome: 'duplicates?' },
  { name: 'a subclass', body: FLUSH, files: { 'src/Service/Child.php': php('class Child extends Subject {}') }, outcome: 'subscriptions?' },
];

describe('dual-publish', () => {
  it.each(closedRules)('after the answer close, $name: $outcome', (rule) => checkClosed(rule));

  it.each(handlerRules)('$name: $outcome', (rule) => check(rule, 'Subject.run', 'dual-publish'));

  it.each([
    ['postPersist', ''],
    ['postFlush', ''],
    ['onFlush', ''],
  ])('a %s listener: %s', (event, outcome) =>
    check({ name: event, body: FLUSH, files: listener(event, SEND), outcome }, `Listener.${event}`, 'dual-publish'),
  );

  it('refuses where no kernel loads the generated configuration', async () => {
    const moved = Object.entries(shopFiles(['Direct'])).map(
      ([file, text]) => [file.replace(/^config\//, 'apps/web/config/'), text] as const,
    );

    expect(outcomeOf(await new Shop(Object.fromEntries(moved)).rewrite('Direct.run', 'dual-publish'))).toBe(
      'no-outbox',
    );
  });
});

it('names the fields of a stored message that look like secrets', async () => {
  const shop = open(
    { name: '', body: SPECIAL, files: message('public string $rawToken;'), outcome: '' },
    'dual-publish',
  );

  expect((await shop.rewrite('Subject.run', 'dual-publish')).followUps.join()).toContain("a secret ('rawToken')");
});

it.each([
  ['$digits', true],
  ["hash('sha256', $digits)", false],
])('warns of a value that is hashed for the write, if it is sent as it is: %s', async (sent, warns) => {
  const write = "$order->pin = hash('sha256', $digits);";
  const body = `$digits = (string) random_int(1, 9); ${write} ${FLUSH} $this->bus->dispatch(new Special(${sent}));`;
  const shop = open({ name: '', body, files: message('public string $text;'), outcome: '' }, 'dual-publish');
  const { followUps, reasons } = await shop.rewrite('Subject.run', 'dual-publish');

  expect(reasons).toEqual([]);
  expect(followUps.join().includes("'digits', of which your database keeps only a hash")).toBe(warns);
});

it('names the secret columns of an entity that a message holds', async () => {
  const files = {
    ...message('public \\App\\Entity\\Member $member;'),
    ...entity('Member', '#[ORM\\Column] public string $password;'),
  };
  const shop = open({ name: '', body: SPECIAL, files, outcome: '' }, 'dual-publish');
  const { questions = [] } = await shop.rewrite('Subject.run', 'dual-publish');
  const answers = Object.fromEntries(questions.map(({ id, choices }) => [id, choices[0]?.value ?? '']));
  const { followUps } = await shop.rewrite('Subject.run', 'dual-publish', { answers });
  expect(followUps.join()).toContain("a whole Member, and with it a secret ('password')");
});

it.each([
  ['public array $user;', true],
  ['public $user;', true],
  ['public ?string $user; public array $orderIds;', false],
])('says whether it can see the fields of a message with %s', async (members, isUnseen) => {
  const shop = open({ name: '', body: SPECIAL, files: message(members), outcome: '' }, 'dual-publish');
  const { followUps } = await shop.rewrite('Subject.run', 'dual-publish');
  expect(followUps.some((note) => note.includes('cannot be seen'))).toBe(isUnseen);
});

describe('inbox', () => {
  it.each(inboxRules)('$name: $outcome', (rule) => check(rule, 'Subject.__invoke', 'inbox'));

  it('stores a message that is published instead of a write', async () => {
    const shop = open({ name: '', body: `if ($event->orderId) { ${FLUSH} } else { ${SEND} }`, outcome: '' }, 'inbox');

    expect((await shop.rewrite('Subject.__invoke', 'inbox')).reasons).toEqual([]);
    expect(shop.read('Subject')).toContain('dualPublish([OrderPaid::class]');
  });

  it("lets a service reach outbox-only that only the inbox's scope stores", async () => {
    const members = `function pay() { ${FLUSH} ${SEND} }`;
    const shop = open({ name: '', body: '$this->pay();', members, outcome: '' }, 'inbox');
    await shop.rewrite('Subject.__invoke', 'inbox');

    expect((await shop.rewrite('Subject.pay', 'outbox-only')).reasons).toEqual([]);
    expect(shop.read('Subject')).toMatch(/function pay\(\) \{ .*storeOnly\(\s*\[OrderPaid::class\]/);
  });
});

it('names the stamp and asks about its consumers only in a project whose stamp is sendable', async () => {
  const files = { 'src/Service/Special.php': php('class Special implements OrderEvent {}') };
  const openShop = (): Shop => open({ name: '', body: SPECIAL, files, outcome: '' }, 'dual-publish');
  const [recent, older] = [openShop(), openShop().withSendableStamp()];
  const answers = { 'consumer:App-Service-Special': 'yes' };

  const prepared = await recent.rewrite('Subject.run', 'dual-publish');

  expect(outcomeOf(prepared)).toBe('');
  expect(prepared.followUps.join()).not.toContain('EventIdStamp');
  expect(outcomeOf(await older.rewrite('Subject.run', 'dual-publish'))).toBe('consumer?');
  expect((await older.rewrite('Subject.run', 'dual-publish', { answers })).followUps.join()).toContain('EventIdStamp');
});

describe('a queued mail', () => {
  const SEND_MAIL = '$this->mailer->send($order);';
  const tracker = (guard = ''): Record<string, string> => ({
    'src/Service/Tracker.php': php(String.raw`class Tracker {
    function __construct(private HttpClientInterface $http) {}
    function __invoke(\Symfony\Component\Mailer\Event\MessageEvent $event) { ${guard} $event->getMessage(); ${HTTP} } }`),
  });
  const answers = { 'duplicates:Symfony-Component-Mailer-Messenger-SendEmailMessage': 'yes' };
  const SYLIUS = String.raw`private \Sylius\Component\Mailer\Sender\SenderInterface $mailer;`;

  // prettier-ignore
  it.each<Rule>([
    { name: 'after its flush', body: `${FLUSH} ${SEND_MAIL}`, outcome: '' },
    { name: 'before its flush', body: `$this->em->persist($order); ${SEND_MAIL} ${FLUSH}`, outcome: '' },
    { name: 'with a listener that calls outside', body: `${FLUSH} ${SEND_MAIL}`, files: tracker(), outcome: 'gap?' },
    { name: 'with one that acts only in the worker', body: `${FLUSH} ${SEND_MAIL}`, files: tracker('if ($event->isQueued()) { return; }'), outcome: '' },
    { name: "through a bundle's mailer", body: `${FLUSH} ${SEND_MAIL}`, members: SYLIUS, outcome: 'gap?' },
  ])('is stored $name', (rule) =>
    check({ members: MAIL.members, ...rule, files: { ...MAIL.files, ...rule.files } }, 'Subject.run', 'dual-publish', answers));

  it.each([
    ['amqp://localhost', 'duplicates?'],
    ['doctrine://default', ''],
  ])('is asked about only if a crash can double it, for %s', (dsn, outcome) => {
    const files = { ...MAIL.files, '.env': (base['.env'] ?? '').replace(/^(MESSENGER_TRANSPORT_DSN=).*/m, `$1${dsn}`) };
    return check({ name: '', ...MAIL, files, body: `${FLUSH} ${SEND_MAIL}`, outcome }, 'Subject.run', 'dual-publish');
  });

  it.each([
    ['a broker', 'in-memory://', 'as-is close'],
    ['doctrine://', 'doctrine://default', 'close'],
  ])('has a gap in a later command with a transaction of its own, for %s', async (_, dsn, choices) => {
    const routing = MAIL.files['config/packages/messenger.yaml'] ?? '';
    const files = {
      '.env': (base['.env'] ?? '').replace(/^(MESSENGER_TRANSPORT_DSN=).*/m, `$1${dsn}`),
      'config/packages/messenger.yaml': routing.replace(
        'event.bus: ~',
        'event.bus: { middleware: [doctrine_transaction] }',
      ),
      'src/Service/Welcome.php': php('class Welcome {}'),
      'src/Service/Welcomer.php': php(
        `#[AsMessageHandler] class Welcomer { function __construct(${MAIL.members.replace(';', '')}) {} function __invoke(Welcome $order) { ${SEND_MAIL} } }`,
      ),
    };
    const shop = open(
      { name: '', files, body: `${FLUSH}\n$this->bus->dispatch(new Welcome());`, outcome: '' },
      'dual-publish',
    );
    const { questions: [question] = [] } = await shop.rewrite('Subject.run', 'dual-publish', { answers });
    expect(question?.choices.map(({ value }) => value).join(' ')).toBe(choices);
    expect(await shop.rewrite('Subject.run', 'dual-publish', closing('Subject.run', answers))).toMatchObject({
      protection: 'all-writes',
    });
  });

  it('is no fault of a scope that leaves it out', async () => {
    const scope = `$this->outbox->scope(protection: 'last-write')->dualPublish([OrderPaid::class], function () use ($order) { ${FLUSH} ${SEND} ${SEND_MAIL} ${INSERT} ${SEND} });`;
    const members = `${MAIL.members} private \\Outboxify\\Bundle\\OutboxInterface $outbox;`;
    const { folder } = open({ name: '', ...MAIL, members, body: scope, outcome: '' }, 'dual-publish');
    const { stdout } = await outboxify(['check', '--format', 'json'], { cwd: folder });
    const { problems } = JSON.parse(stdout) as { problems: { file: string; rule: string; message: string }[] };
    expect(problems.filter(({ file, rule }) => file.endsWith('Subject.php') && rule !== 'missing-route')).toMatchObject(
      [{ message: expect.stringContaining("publishes 'SendEmailMessage' without") }],
    );
  });

  it('joins a scope that has left it out', async () => {
    const shop = open({ name: '', ...MAIL, body: `${FLUSH}\n${SEND}\n// mail`, outcome: '' }, 'dual-publish');
    await shop.rewrite('Subject.run', 'dual-publish', { answers });
    const before = shop.read('Subject');
    shop.write([{ file: 'src/Service/Subject.php', before, after: before.replace('// mail', SEND_MAIL) }]);
    expect(await shop.rewrite('Subject.run', 'dual-publish', { answers })).toMatchObject({
      reasons: [],
      protection: 'all-writes',
    });
  });

  it('goes through the stages with the message beside it', async () => {
    const shop = open({ name: '', ...MAIL, body: `${FLUSH} ${SEND_MAIL} ${SEND}`, outcome: '' }, 'dual-publish');
    const before = shop.read('Subject');
    expect(await shop.rewrite('Subject.run', 'dual-publish', { answers })).toMatchObject({
      reasons: [],
      protection: 'all-writes',
    });
    expect((await shop.rewrite('Subject.run', 'outbox-only', { answers })).reasons).toEqual([]);
    await shop.undo('Subject.run', 'outbox-only');
    await shop.undo('Subject.run', 'dual-publish');
    expect(shop.read('Subject')).toBe(before);
  });
});

describe('a queued notification', () => {
  const NOTIFY = '$this->texter->send($order);';
  const TEXTER = {
    members: String.raw`private \Symfony\Component\Notifier\TexterInterface $texter;`,
    files: edited(
      'config/packages/messenger.yaml',
      'routing:',
      'routing:\n            Symfony\\Component\\Notifier\\Message\\SmsMessage: async',
    ),
  };

  it("is refused by itself, and '--all' says so", async () => {
    const shop = open({ name: '', ...TEXTER, body: `${FLUSH} ${NOTIFY}`, outcome: '' }, 'dual-publish');
    const { stdout } = await outboxify(['rewrite', '--all', '--format', 'json'], { cwd: shop.folder });
    expect(JSON.parse(stdout).results).toContainEqual(
      expect.objectContaining({ name: 'Subject.run', reasons: [expect.objectContaining({ code: 'no-codemod' })] }),
    );
  });

  it('leaves a default scope to the message before it', async () => {
    const shop = open({ name: '', ...TEXTER, body: `${FLUSH} ${SEND} ${NOTIFY}`, outcome: '' }, 'dual-publish');
    expect((await shop.rewrite('Subject.run', 'dual-publish')).reasons).toEqual([]);
    expect(shop.read('Subject')).toContain('scope()->dualPublish([OrderPaid::class]');
  });

  it('is listed by status and plan, beside the stage and the gates of its handler', async () => {
    const report = async (sends: string) => {
      // Without an address, `status` connects to no database.
      const files = { ...TEXTER.files, '.env': (base['.env'] ?? '').replace(/^DATABASE_URL=.*$/m, '') };
      const shop = open({ name: '', ...TEXTER, files, body: `${FLUSH} ${sends}`, outcome: '' }, 'dual-publish');
      const run = async (...args: string[]) => (await outboxify(args, { cwd: shop.folder })).stdout;
      const { handlers, mails } = JSON.parse(await run('status', '--format', 'json'));
      return { run, mails, handler: handlers.find(({ name }) => name === 'Subject.run') };
    };
    const alone = await report(NOTIFY);
    expect(alone.handler).toBeUndefined();
    expect(alone.mails).toMatchObject([{ handler: 'Subject.run', kind: 'lost-event', message: 'SmsMessage' }]);
    expect(await alone.run('status')).toMatch(/by hand +Subject\.run[^]*outbox-only\. 1 queued notification/);
    expect(await alone.run('plan', '--dry-run')).toMatch(
      /- 1 queued notification[^]*- \[ \] `Subject\.run` · lost-event/,
    );

    const [both, plain] = [await report(`${SEND} ${NOTIFY}`), await report(SEND)];
    expect([both.mails.length, plain.mails, plain.handler.stage]).toEqual([1, undefined, 'legacy']);
    expect(both.handler).toEqual(plain.handler);
  });

  it.each([`${SEND} ${NOTIFY}`, `${NOTIFY} ${SEND}`])('lets its handler go through the stages: %s', async (sends) => {
    const shop = open({ name: '', ...TEXTER, body: `${FLUSH} ${sends}`, outcome: '' }, 'dual-publish');
    const before = shop.read('Subject');
    const external = 'external:src/Service/Subject.php:Subject.run:texter.send';
    const answers = { 'gap:src/Service/Subject.php:Subject.run': 'close', [external]: 'inside' };
    expect((await shop.rewrite('Subject.run', 'dual-publish', { answers })).reasons).toEqual([]);
    expect((await shop.rewrite('Subject.run', 'outbox-only')).reasons).toEqual([]);
    expect(shop.read('Subject')).toContain('storeOnly([OrderPaid::class]');
    await shop.undo('Subject.run', 'outbox-only');
    await shop.undo('Subject.run', 'dual-publish');
    expect(shop.read('Subject')).toBe(before);
  });
});

describe("ResetPasswordBundle's token", () => {
  const members = 'private \\SymfonyCasts\\Bundle\\ResetPassword\\ResetPasswordHelperInterface $reset;';
  const TOKEN = '$token = $this->reset->generateResetToken($order);';

  it.each([
    ['alone', TOKEN, /dualPublish\([^]*generateResetToken[^]*dispatch/],
    ['after a flush', `${FLUSH} ${TOKEN}`, /'last-write'[^]*generateResetToken[^]*dispatch/],
  ])('is a write that the scope holds: %s', async (_, writes, scope) => {
    const shop = open({ name: '', members, body: `${writes} ${SEND}`, outcome: '' }, 'dual-publish');
    expect((await shop.rewrite('Subject.run', 'dual-publish')).reasons).toEqual([]);
    expect(shop.read('Subject')).toMatch(scope);
  });
});
