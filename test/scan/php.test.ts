import { describe, expect, it } from 'vitest';
import { analyse } from '../../src/analysis/analyse.js';
import { otherPublishes } from '../../src/core/finding.js';
import { loadPhpParser } from '../../src/frontends/php/parse.js';
import { handlersOf } from '../../src/plan/handlers.js';
import { notReadProblems } from '../../src/plan/not-read.js';
import { defaultConfig } from '../../src/workspace/config.js';
import { memoryWorkspace } from '../../src/workspace/workspace.js';

await loadPhpParser();

const routing = `framework:
    messenger:
        transports:
            crossings: 'amqp://localhost'
        routing:
            Ferry\\Booked: crossings
`;

const desk = (body: string): string => `<?php
namespace Ferry;
final class Booked {}
final class Desk {
    public function __construct(
        private \\Doctrine\\ORM\\EntityManagerInterface $em,
        private \\Symfony\\Component\\Messenger\\MessageBusInterface $bus,
        private Tickets $tickets,
        private \\Harbour\\Radio $radio,
    ) {}
    public function book(): void {
        ${body}
    }
}`;

const DISPATCH = '$this->bus->dispatch(new Booked());';

function scan(files: Record<string, string>, config = {}) {
  const project = {
    'composer.json': JSON.stringify({ autoload: { 'psr-4': { 'Ferry\\': 'src/' } } }),
    'config/packages/messenger.yaml': routing,
    ...files,
  };
  return analyse(memoryWorkspace(project), { ...defaultConfig, ...config }).result;
}

describe('a method that a library may call', () => {
  it('is unresolved with the type as its hint, and gives `check` nothing to report', () => {
    const result = scan({
      'src/Desk.php': desk(DISPATCH).replace('class Desk', 'class Desk extends \\Harbour\\Admin'),
    });
    expect(result.safe).toEqual([]);
    expect(result.unresolved).toMatchObject([{ line: 12, hint: expect.stringContaining("'Harbour\\Admin'") }]);
    expect(notReadProblems(result)).toEqual([]);
    expect(otherPublishes(result)).toMatchObject([{ line: 12, destination: 'Booked' }]);
  });
});

describe('the class of a message', () => {
  const family = (modifier: string): string => `<?php
namespace Ferry;
trait Makes {
    static function byTrait(): static { return new static(); }
}
trait MakesSelf {
    static function bySelf(): self { return new self(); }
}
${modifier} class Notice {
    use Makes;
    static function create(): self { return new static(); }
    static function forwarded() { return static::create(); }
    static function viaSelf() { return self::create(); }
    static function named() { $class = static::class; return new $class(); }
    static function called() { $class = get_called_class(); return $class::create(); }
    static function decoded(): static { return unserialize(''); }
    /** @return static */
    static function documented() { return unserialize(''); }
    static function any(): self { return unserialize(''); }
    function cloned(): self { $copy = clone $this; return $copy; }
    function renewed(): self { return new static(); }
}
class Middle extends Notice { static function viaParent() { return parent::create(); } }
final class Booked extends Middle { use MakesSelf; }
final class Noted extends Middle { use MakesSelf; }`;
  const listSent = (message: string, modifier: string) => {
    const code = desk(`$this->em->flush(); $this->bus->dispatch(${message});`).replace('final class Booked {}', '');
    const { findings } = scan({ 'src/Desk.php': code, 'src/Notice.php': family(modifier) });
    return findings.map(({ publish }) => publish.messageClasses);
  };
  const factories = 'create forwarded viaSelf viaParent named called decoded documented byTrait bySelf'.split(' ');

  it.each(factories)('is the one that the inherited %s() is called on', (factory) => {
    for (const rest of ['', '->cloned()->renewed()']) {
      expect(listSent(`Booked::${factory}()${rest}`, 'abstract')).toEqual([['Ferry\\Booked']]);
      expect(listSent(`Noted::${factory}()${rest}`, 'abstract')).toEqual([]);
    }
  });

  it.each(['abstract', '', '#[Marked]'])("may be a routed subclass of a declared '%s' class", (modifier) => {
    for (const rest of ['', '->cloned()', '->renewed()'])
      expect(listSent(`Notice::any()${rest}`, modifier)).toEqual([['Ferry\\Booked']]);
    expect(listSent('new Middle()', modifier)).toEqual([]);
  });
});

describe('what cannot be read', () => {
  it.each([
    ['inside a method', '<?php\nnamespace Ferry;\nclass Tickets {\n  function keep() { $a = = 1; }\n}', 4],
    ['that hides the class', '<?php\nnamespace Ferry;\nclas Tickets {\n  function keep() {}\n}', 3],
  ])('names a syntax error %s, and calls no publish after a call into that file safe', (_, broken, line) => {
    const result = scan({ 'src/Desk.php': desk(`$this->tickets->keep(); ${DISPATCH}`), 'src/Tickets.php': broken });
    expect(result.skipped).toMatchObject([{ file: 'src/Tickets.php', reason: 'unparsable', line }]);
    expect(result.safe).toEqual([]);
    expect(result.unresolved).toContainEqual(expect.objectContaining({ file: 'src/Desk.php', isGap: true }));
  });

  it('calls no publish safe whose caller may be in a broken file', () => {
    const result = scan({ 'src/Desk.php': desk(DISPATCH), 'src/Shop.php': '<?php\nclas Shop { $desk->book(); ' });
    expect(result.safe).toEqual([]);
    expect(result.unresolved).toMatchObject([{ file: 'src/Desk.php', isGap: true }]);
  });

  it('names broken YAML with its line, and leaves the dispatch open', () => {
    const result = scan({
      'src/Desk.php': desk(`$this->em->flush(); ${DISPATCH}`),
      'config/packages/messenger.yaml': routing.replace("'amqp://localhost'", '[amqp'),
    });
    expect(result.skipped).toMatchObject([{ file: 'config/packages/messenger.yaml', line: expect.any(Number) }]);
    expect(result.safe).toEqual([]);
    expect(result.unresolved).toMatchObject([{ file: 'src/Desk.php', line: 12, isGap: true }]);
  });

  it.each([
    "const TRUE = 'yes';",
    "const string NAMESPACE = 'a';",
    'function a() { return (int) match (1) { 1 => 2 }; }',
    'function __construct(public private(set) int $a, protected(set) public readonly int $b) {}',
    'function __construct(readonly public int $a, readonly int $b, #[A] public /* why */ PRIVATE(SET) ?A $c) {}',
    'function __construct(final public int $a, final int $b, final protected(set) readonly int $c) {}',
    'function __construct(int $a { set => 1; }, $b = [1, 2] { get => 1; }) {}',
    "function a() { return [clone($this, ['a' => 1]), clone($this,), clone(object: $this), clone(...$b)]; }",
    'function a() { (void) $this->b(); for ((void) c(); ; ( VOID ) d()) {} }',
    'function a() { exit(status: 1); }',
    '#[Shown(Ticket::class, list: true, new: false)] function a() {}',
    'function a() { b(print: 1, clone : 2, /* why */ yield: 3, List: 4); }',
    'function a() { new B(include: 1, include_once: 2, require: 3, require_once: 4); }',
    'function a() { return new A()->b() |> c(...); }',
  ])('reads valid PHP that the grammar lacks: %s', (member) => {
    expect(scan({ 'src/Tickets.php': `<?php class Tickets { ${member} }` }).skipped).toEqual([]);
  });

  it.each([
    'function __construct(public private int $a) {}',
    'function a(final readonly int $b) {}',
    'function a() { clone($this, , 1); }',
    'function a() { b(list: ); }',
  ])('still names a syntax error that resembles new syntax: %s', (member) => {
    expect(scan({ 'src/Tickets.php': `<?php class Tickets { ${member} }` }).skipped).toHaveLength(1);
  });

  it('follows the values and keeps the ranges of the syntax of PHP 8.4 and 8.5', () => {
    const dispatch = "$this->bus->dispatch(clone(new Booked(), ['note' => '(void) clone(a, b)']))";
    const text = desk(`(void) $this->em->flush(); (void) ${dispatch};`)
      .replace('private \\Doctrine', 'final public private(set) \\Doctrine')
      .replace('private \\Symfony', 'readonly \\Symfony');
    const { findings, skipped } = scan({ 'src/Desk.php': text });
    expect(skipped).toEqual([]);
    expect(findings).toMatchObject([{ severity: 'error', publish: { destination: 'Booked' } }]);
    expect(findings.map(({ publish: { span } }) => text.slice(span.start, span.end))).toEqual([dispatch]);
  });

  it('survives classes, traits and constants that refer to themselves', () => {
    const cycles = `<?php namespace Ferry;
      trait A { use B; } trait B { use A; } interface I extends I {}
      class Tickets extends Tickets implements I { use A; const X = self::X; function keep() { $this->keep(); } }`;
    const result = scan({
      'src/Desk.php': desk(`$this->tickets->keep(Tickets::X); $this->em->flush(); ${DISPATCH}`),
      'src/Tickets.php': cycles,
    });
    expect(result.skipped).toEqual([]);
    expect(result.findings).toHaveLength(1);
  });
});

it('reads a file with a byte order mark and text that is not ASCII', () => {
  const text = `\uFEFF${desk(`$greeting = 'Grüße 👋'; $this->em->flush(); ${DISPATCH}`)}`;
  const [finding] = scan({ 'src/Desk.php': text }).findings;
  expect(finding?.witness.at(-1)?.text).toBe(`published: ${DISPATCH.slice(0, -1)}`);
});

it('reads PHP and JavaScript in one repository', () => {
  const script = `const { Pool } = require('pg'); const Redis = require('ioredis');
    exports.place = async () => { await new Pool().query('DELETE FROM seats'); await new Redis().publish('freed', '1'); };`;
  const result = scan({ 'src/Desk.php': desk(`$this->em->flush(); ${DISPATCH}`), 'worker/place.js': script });
  expect(result.findings.map(({ handler }) => handler.file)).toEqual(['src/Desk.php', 'worker/place.js']);
  expect(result.otherLanguages).toEqual([]);
});

it('keeps the configuration of two applications apart', () => {
  const code = desk(`$this->em->flush(); ${DISPATCH}`);
  const result = scan({
    'src/Desk.php': code,
    'kiosk/composer.json': '{}',
    'kiosk/config/packages/messenger.yaml': routing.replace('amqp://localhost', 'sync://'),
    'kiosk/src/Desk.php': code,
  });
  expect(result.findings.map(({ handler }) => handler.file)).toEqual(['src/Desk.php']);
});

it('takes publishers and writers from the configuration, by class', () => {
  const files = {
    'src/Desk.php': desk("$this->tickets->keep(); $this->radio->call('booked');"),
    'src/Tickets.php': '<?php namespace Ferry; class Tickets { function keep() {} }',
  };
  const wrappers = {
    writers: [{ module: 'Ferry\\Tickets', export: 'Tickets', method: 'keep' }],
    publishers: [{ module: 'Harbour\\Radio', export: 'Radio', method: 'call' }],
  };
  expect(scan(files).findings).toEqual([]);
  expect(scan(files, wrappers).findings).toMatchObject([{ kind: 'lost-event', handler: { name: 'Desk.book' } }]);
});

describe('a guard on the type of an argument', () => {
  const guarded = `if ($signal instanceof Spoken) { ${DISPATCH} }`;
  it.each([
    ["show('Lamp is clean.')", guarded, 0],
    ['show(7)', `if (!$signal instanceof Spoken) { return; } ${DISPATCH}`, 0],
    ['show([])', `if (rand() && $signal instanceof Spoken) { ${DISPATCH} }`, 0],
    ['show()', `if (is_object($signal)) { ${DISPATCH} }`, 0],
    ['show(signal: Tickets::CLEAN)', `if (\\is_string($signal)) { return; } ${DISPATCH}`, 0],
    ["pass('clean')", guarded, 0],
    ['show(Horn::Long)', guarded, 1],
    ["show($this->radio->last() ?? 'clean')", guarded, 1],
    ["show('clean'); $this->tickets->show($this->radio->last())", guarded, 1],
    ["show('clean')", `if (rand()) { $signal = lookUp($signal); } ${guarded}`, 1],
    ["show('clean')", `$signal = lookUp($signal); ${guarded}`, 1],
    ["show('clean')", `if (rand() || $signal instanceof Spoken) { ${DISPATCH} }`, 1],
    ['show(Horn::class)', `if (is_a($signal, Spoken::class, true)) { ${DISPATCH} }`, 1],
  ])('%s with %s', (call, body, count) => {
    const { findings } = scan({
      'src/Desk.php': desk(`$this->em->flush(); $this->tickets->${call};`),
      'src/Tickets.php': `<?php namespace Ferry;
        interface Spoken {}
        enum Horn: string implements Spoken { case Long = 'long'; }
        class Tickets {
          const CLEAN = 'clean';
          function __construct(private \\Symfony\\Component\\Messenger\\MessageBusInterface $bus) {}
          function pass($signal) { $this->show($signal); }
          function show($signal = null) { ${body} }
        }`,
    });
    expect(findings).toHaveLength(count);
  });
});

it.each([
  ['0', '0', 'lost-event'],
  ['0', '10', 'phantom-event'],
  ['-1', '0', 'phantom-event'],
  ['5', 'self::EARLY', 'phantom-event'],
])(
  'runs a synchronous handler that writes at priority %s, and one that publishes at %s: %s',
  (write, publish, kind) => {
    const handler = (name: string, priority: string, body: string): string =>
      desk(body)
        .replace(
          'final class Booked {}',
          `#[\\Symfony\\Component\\Messenger\\Attribute\\AsMessageHandler(priority: ${priority})]`,
        )
        .replace('Desk {', `${name} { const EARLY = 20;`)
        .replace('book()', '__invoke(Book $book)');
    const { findings } = scan({
      'src/Desk.php': `${desk('$this->bus->dispatch(new Book());')} class Book {}`,
      'src/Save.php': handler('Save', write, '$this->em->flush();'),
      'src/Tell.php': handler('Tell', publish, DISPATCH),
    });
    expect(findings.map((each) => each.kind)).toEqual([kind]);
  },
);

describe('what Symfony dispatches itself', () => {
  const [MAILER, NOTIFIER] = ['Symfony\\Component\\Mailer', 'Symfony\\Component\\Notifier'];
  const [EMAIL, CHAT] = [`${MAILER}\\Messenger\\SendEmailMessage`, `${NOTIFIER}\\Message\\ChatMessage`];
  const [mailer, notifier] = [`${MAILER}\\MailerInterface`, `${NOTIFIER}\\NotifierInterface`];
  const note = (channels: string): string =>
    `(new \\${NOTIFIER}\\Notification\\Notification('a', [${channels}]))->content('b')`;
  const MAIL = ['mailer SendEmailMessage'];

  // prettier-ignore
  it.each([
    ['a mail routed by class', mailer, EMAIL, '', '$it', MAIL],
    ['a mail routed by a wildcard', mailer, '*', '', '$it', MAIL],
    ['a mail without a route', mailer, CHAT, '', '$it', []],
    ['a mailer without a bus', mailer, EMAIL, '    mailer: { message_bus: false }', '$it', []],
    ['a mailer without a bus in tests', mailer, EMAIL, 'when@test: { framework: { mailer: { message_bus: false } } }', '$it', MAIL],
    ["a mailer's transport", `${MAILER}\\Transport\\TransportInterface`, '*', '', '$it', []],
    ["Sylius's sender", 'Sylius\\Component\\Mailer\\Sender\\SenderInterface', EMAIL, '', '$it', MAIL],
    ['a chat message', `${NOTIFIER}\\ChatterInterface`, CHAT, '', '$it', ['notifier ChatMessage']],
    ['an SMS routed by interface', `${NOTIFIER}\\TexterInterface`, `${NOTIFIER}\\Message\\MessageInterface`, '', '$it', ['notifier SmsMessage']],
    ['a notification for a routed channel', notifier, '*', '', note("'chat/slack'"), ['notifier ChatMessage']],
    ['a notification for the browser', notifier, '*', '', note("'browser'"), []],
    ['a notification by the policy', notifier, '*', '    notifier: { channel_policy: { high: [email] } }', note(''), ['notifier SendEmailMessage']],
  ])('%s', (_, type, route, more, message, expected) => {
    const { findings } = scan({
      'config/packages/messenger.yaml': `${routing}            '${route}': crossings\n${more}\n`,
      'src/Desk.php': desk(`$this->em->flush(); $this->radio->send(${message});`).replace('Harbour\\Radio', type),
    });
    expect(findings.map(({ publish }) => `${publish.bus} ${publish.destination}`)).toEqual(expected);
  });
});

describe('a message that names its transport', () => {
  const stamp = (name: string): string => `new \\Symfony\\Component\\Messenger\\Stamp\\TransportNamesStamp('${name}')`;
  const provider = `class Left implements \\Symfony\\Component\\Messenger\\Message\\DefaultStampsProviderInterface {
    public function getDefaultStamps(): array { return [${stamp('crossings')}]; } }`;

  it.each([
    ['in its default stamps', provider, '', 1],
    ['and is dispatched to another one', provider, stamp('now'), 0],
    ['in an attribute', "#[\\Symfony\\Component\\Messenger\\Attribute\\AsMessage('crossings')] class Left {}", '', 1],
  ])('%s', (_, message, stamps, count) => {
    const { findings } = scan({
      'config/packages/sync.yaml': "framework: { messenger: { transports: { now: 'sync://' } } }",
      'src/Left.php': `<?php namespace Ferry; ${message}`,
      'src/Desk.php': desk(`$this->em->flush(); $this->bus->dispatch(new Left(), [${stamps}]);`),
    });
    expect(findings).toHaveLength(count);
  });
});

describe('a postFlush listener that releases the events of its entities', () => {
  const crossing = `<?php
namespace Ferry;
final class Booked {}
trait Records {
    /** @var list<object> */
    private array $events = [];
    private function record(object $event): void { $this->events[] = $event; }
    public function releaseEvents(): array { $events = $this->events; $this->events = []; return $events; }
}
#[\\Doctrine\\ORM\\Mapping\\Entity]
class Crossing {
    use Records;
    public function book(): void { $this->record(new Booked()); }
}`;
  const listener = (type: string, loop: string): string => `<?php
namespace Ferry;
use Doctrine\\Bundle\\DoctrineBundle\\Attribute\\AsDoctrineListener;
#[AsDoctrineListener('onFlush'), AsDoctrineListener('postFlush')]
final class Announcer {
    /** @var ${type} */
    private array $crossings = [];
    public function __construct(private \\Symfony\\Component\\Messenger\\MessageBusInterface $bus) {}
    public function onFlush(\\Doctrine\\ORM\\Event\\OnFlushEventArgs $args): void {
        foreach ($args->getObjectManager()->getUnitOfWork()->getScheduledEntityInsertions() as $entity)
            if ($entity instanceof Crossing) $this->crossings[] = $entity;
    }
    public function postFlush(): void {
        ${loop} foreach ($crossing->releaseEvents() as $event) $this->bus->dispatch($event);
    }
}`;
  const direct = 'foreach ($this->crossings as $crossing)';

  it.each([
    ['list<Crossing>', direct],
    ['Crossing[]', direct],
    ['array<int, Crossing>', direct],
    ['array<\\Ferry\\Crossing>', 'while ($crossing = array_shift($this->crossings))'],
    ['list<Crossing>', '$all = $this->crossings; $this->crossings = []; foreach ($all as $crossing)'],
  ])('is an error with @var %s and %s', (type, loop) => {
    const { findings } = scan({ 'src/Crossing.php': crossing, 'src/Announcer.php': listener(type, loop) });
    expect(findings).toMatchObject([
      { severity: 'error', handler: { name: 'Announcer.postFlush' }, publish: { destination: 'Booked' } },
    ]);
  });
});

it('lists each event that one scope stores at outbox-only', () => {
  const work = `$this->em->flush(); foreach ([new Booked(), new Paid()] as $event) $this->bus->dispatch($event);`;
  const result = scan({
    'config/packages/messenger.yaml': `${routing}            Ferry\\Paid: crossings\n`,
    'src/Paid.php': '<?php namespace Ferry; final class Paid {}',
    'src/Outbox/EventIdStamp.php':
      '<?php namespace Ferry\\Outbox; use Outboxify\\Bundle\\EventId; final class EventIdStamp {}',
    'src/Desk.php': desk(
      `$this->outbox->scope()->storeOnly([Booked::class, Paid::class], function () { ${work} });`,
    ).replace('Tickets $tickets', '\\Outboxify\\Bundle\\OutboxInterface $outbox'),
  });
  expect(handlersOf(result, [])).toMatchObject([{ stage: 'outbox-only', events: ['Booked', 'Paid'] }]);
});

describe('kernels that route a message differently', () => {
  const TICKET = '<?php namespace Ferry; #[\\Doctrine\\ORM\\Mapping\\Entity] class Ticket {}';
  const PRINTER = `<?php namespace Ferry;
    final class Sailed {}
    #[\\Symfony\\Component\\Messenger\\Attribute\\AsMessageHandler]
    final class Printer {
        public function __construct(private \\Doctrine\\ORM\\EntityManagerInterface $em) {}
        public function __invoke(Booked $booked): void { $this->em->persist(new Ticket()); $this->em->flush(); }
    }`;
  const SAILED = '$this->bus->dispatch(new Sailed());';
  const kernel = (name: string, routes: string, crossings = 'amqp://localhost') => ({
    [`apps/${name}/config/bundles.php`]: '<?php return [];',
    [`apps/${name}/config/packages/messenger.yaml`]: `framework:
      messenger:
        transports: { crossings: '${crossings}', now: 'sync://' }
        routing: { ${routes} }`,
  });
  const QUEUES = kernel('harbour', 'Ferry\\Booked: crossings, Ferry\\Sailed: crossings');
  const AT_ONCE = kernel('kiosk', 'Ferry\\Booked: now, Ferry\\Sailed: now');
  const found = (body: string, kernels: Record<string, string>, file = 'src/Desk.php'): readonly string[] =>
    scan({
      'config/packages/messenger.yaml': '',
      'src/Ticket.php': TICKET,
      'src/Printer.php': PRINTER,
      [file]: desk(body),
      ...kernels,
    }).findings.map(({ publish }) => publish.destination ?? '');

  it.each([
    ['one message', DISPATCH],
    ['two messages', DISPATCH + SAILED],
    ['two messages in the other order', SAILED + DISPATCH],
    ['a loop', `foreach ([1, 2] as $each) { ${DISPATCH} }`],
  ])("do not pair one kernel's send with the other's handler: %s", (_, body) => {
    expect(found(body, { ...QUEUES, ...AT_ONCE })).toEqual([]);
  });

  it('have a finding if either of them sends after a write', () => {
    const body = `$this->em->flush(); ${DISPATCH}`;
    expect(found(body, { ...QUEUES, ...AT_ONCE })).toEqual(['Booked']);
    expect(found(body, { ...kernel('harbour', "'*': crossings"), ...AT_ONCE })).toEqual(['Booked']);
  });

  it.each([
    ['a route', kernel('kiosk', 'Ferry\\Booked: now, Ferry\\Sailed: crossings')],
    ['no route', kernel('kiosk', 'Ferry\\Sailed: crossings')],
  ])('have a finding if one of them runs a handler by %s, and then sends', (_, kiosk) => {
    expect(found(DISPATCH + SAILED, { ...QUEUES, ...kiosk })).toEqual(['Sailed']);
  });

  it('keep the finding of one kernel that both sends and handles a message', () => {
    expect(found(DISPATCH, { ...kernel('harbour', 'Ferry\\Booked: [crossings, now]'), ...AT_ONCE })).toEqual([
      'Booked',
    ]);
  });

  it.each([
    ['route', AT_ONCE],
    ['transport', kernel('kiosk', 'Ferry\\Booked: crossings', 'sync://')],
  ])("apply only an application's own %s to the code in its folder", (_, kiosk) => {
    const body = `$this->em->flush(); ${DISPATCH}`;
    expect(found(body, { ...QUEUES, ...kiosk }, 'apps/kiosk/src/Desk.php')).toEqual([]);
    expect(found(body, { ...QUEUES, ...kiosk }, 'apps/harbour/src/Desk.php')).toEqual(['Booked']);
  });
});
