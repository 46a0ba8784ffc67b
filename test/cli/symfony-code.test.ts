import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { describe, expect, test } from 'vitest';
import { parse } from 'yaml';
import { planWiring } from '../../src/outbox-code/symfony/plan-wiring.js';
import { readSymfonyRecoveryMode } from '../../src/outbox-code/symfony/recovery.js';
import { readSymfonyRoutes, symfonyRuntimeChanges } from '../../src/outbox-code/symfony/whitelist.js';
import { findDatabaseSettings } from '../../src/workspace/database-settings.js';
import { readGenerated, writeGenerated } from '../../src/workspace/generated.js';
import { openWorkspace } from '../../src/workspace/disk.js';
import { detectServices } from '../../src/workspace/services.js';
import { memoryWorkspace } from '../../src/workspace/workspace.js';
import { readTree } from '../codemods/harness.js';
import { temporaryProject } from '../project.js';
import { outboxify } from './in-process.js';

type Files = Readonly<Record<string, string>>;

const packages = {
  'doctrine/orm': '^3',
  'doctrine/doctrine-migrations-bundle': '^3',
  'symfony/messenger': '7.2.*',
  'symfony/uid': '7.2.*',
};
const composer = (require: object = {}, psr4: object = { 'App\\': 'src/' }): Files => ({
  'composer.json': JSON.stringify({
    name: 'acme/shop',
    require: { ...packages, ...require },
    autoload: { 'psr-4': psr4 },
  }),
});
const messenger = (transports: string): Files => ({
  'config/packages/messenger.yaml': `framework:\n  messenger:\n    failure_transport: failed\n    transports:\n      failed: 'doctrine://default?queue_name=failed'\n      ${transports}\n`,
});
const base: Files = {
  ...composer(),
  ...messenger("async: 'amqp://localhost'"),
  'config/packages/doctrine.yaml': 'doctrine:\n  dbal:\n    driver: pdo_pgsql\n  orm: { auto_mapping: true }\n',
  'config/bundles.php': "<?php return [FrameworkBundle::class => ['all' => true]];",
  'src/Kernel.php': '<?php\n\nnamespace App;\n\nclass Kernel\n{\n}\n',
};
const autowired: Files = {
  'config/services.yaml':
    "services:\n  _defaults:\n    autowire: true\n    autoconfigure: true\n  App\\:\n    resource: '../src/'\n",
};
const configFile = 'config/packages/outbox.yaml';
const placed = { root: '.', outbox: 'src/Outbox' };

function project(files: Files = {}) {
  const root = temporaryProject({ ...base, ...files });
  const at = (file: string): string => path.join(root, file);
  return {
    root,
    run: (...args: string[]) => outboxify(args, { cwd: root }),
    has: (file: string) => existsSync(at(file)),
    read: (file: string) => readFileSync(at(file), 'utf8'),
    remove: (file: string) => rmSync(at(file), { recursive: true }),
    write(file: string, text: string) {
      mkdirSync(path.dirname(at(file)), { recursive: true });
      writeFileSync(at(file), text);
    },
  };
}

describe('migration', () => {
  test("writes the code in the project's PSR-4 root and namespace", async () => {
    const shop = project(composer({}, { 'Legacy\\': 'old/', 'Acme\\Shop\\': 'src/Shop/' }));
    expect(await shop.run('migration', 'outbox', '--write')).toMatchObject({ code: 0 });
    expect(shop.read('src/Shop/Outbox/EventIdStamp.php')).toContain('namespace Acme\\Shop\\Outbox;');
    expect(shop.read(configFile)).toContain('stamp_class: Acme\\Shop\\Outbox\\EventIdStamp');
    expect(shop.read('config/packages/outbox.yaml')).toContain("resource: '../../src/Shop/Outbox/'");
  });

  test('says for the inbox alone which messages get no id', async () => {
    expect((await project().run('migration', 'inbox', '--write')).stderr).toMatch(
      /does nothing for a message without an id/,
    );
  });

  test('adds only the code to a project that has the table, also one without the column delivery', async () => {
    const shop = project({
      'outboxify.json': JSON.stringify({ services: [{ name: 'shop', root: '.', outbox: 'src/outbox' }] }),
    });
    const [, migration = ''] =
      /migrations\/(\w+\.php)/.exec((await shop.run('migration', 'outbox', '--write')).stdout) ?? [];
    shop.write(`migrations/${migration}`, shop.read(`migrations/${migration}`).replace(/^.*\bdelivery\b.*\n/gm, ''));
    for (const file of ['src/Outbox', 'config/packages/outbox.yaml']) shop.remove(file);
    const again = await shop.run('migration', 'outbox', '--write');
    expect(again.code).toBe(0);
    expect(again.stdout).not.toMatch(/migrations\/|Entity/);
    expect([shop.has('src/Outbox/EventIdStamp.php'), shop.has('config/packages/outbox.yaml')]).toEqual([true, true]);
    expect((await shop.run('migration', 'outbox', '--write')).stdout).toContain('nothing to do');
  });

  test.each([
    ['composer require symfony/messenger', composer({ 'symfony/messenger': undefined })],
    ['symfony/messenger 5.4 or later', composer({ 'symfony/messenger': '4.4.*' })],
    ['PHP 8.0 or later', composer({ php: '^7.4' })],
    ["no 'autoload.psr-4' entry", composer({}, {})],
  ])('writes only the table where the code needs: %s', async (reason, files) => {
    const shop = project(files);
    expect(await shop.run('migration', 'outbox', '--write')).toMatchObject({
      code: 0,
      stderr: expect.stringContaining(reason),
    });
    expect([shop.has('src/Entity/OutboxMessage.php'), shop.has('src/Outbox')]).toEqual([true, false]);
  });

  test.each([
    ['amqp://localhost', false],
    ['doctrine://default', true],
  ])('is not the advice on PHP 7.4, where the upgrade is, for %s', async (dsn, hasExplicitForm) => {
    const shop = project({
      ...composer({ php: '^7.4' }),
      ...messenger(`async: '${dsn}'\n    routing:\n      App\\Placed: async`),
      ...autowired,
      'src/Placed.php': '<?php\nnamespace App;\nclass Placed {}\n',
      'src/Till.php': `<?php
namespace App;
class Till
{
    private \\Doctrine\\ORM\\EntityManagerInterface $em;
    private \\Symfony\\Component\\Messenger\\MessageBusInterface $bus;

    public function __construct(\\Doctrine\\ORM\\EntityManagerInterface $em, \\Symfony\\Component\\Messenger\\MessageBusInterface $bus)
    {
        $this->em = $em;
        $this->bus = $bus;
    }

    public function place(): void
    {
        $this->em->flush();
        $this->bus->dispatch(new Placed());
    }
}
`,
    });
    await shop.run('init');
    await shop.run('migration', 'outbox', '--write');
    const rewrite = ['rewrite', 'Till.place', '--to', 'dual-publish'];
    const print = (...args: string[]) => shop.run(...args).then(({ stdout, stderr }) => stdout + stderr);
    const refusal = await print(...rewrite);
    expect(refusal.match(/PHP 8\.0 or later/g)).toHaveLength(1);
    expect(refusal.match(/--form explicit/g) ?? []).toHaveLength(hasExplicitForm ? 1 : 0);
    expect(refusal).not.toMatch(/outboxify migration|OutboxInterface/);
    expect((await shop.run(...rewrite, '--form', 'explicit')).code).toBe(hasExplicitForm ? 0 : 1);
    for (const command of ['status', 'scan']) expect(await print(command)).not.toContain('outboxify migration');
  });

  test('prepares a rewrite that keeps the syntax of PHP 8.4 and 8.5 whole', async () => {
    const parameters = [
      'final public private(set) \\Doctrine\\ORM\\EntityManagerInterface $em,',
      'readonly protected \\Symfony\\Component\\Messenger\\MessageBusInterface $bus,',
    ];
    const statements = ['(void) $this->em->flush();', "$this->bus->dispatch(clone($placed, ['id' => 1]));"];
    const till = (added: readonly string[], body: readonly string[]): string => `    public function __construct(
        ${[...parameters, ...added].join('\n        ')}
    ) {
    }

    public function place(Placed $placed): void
    {
        ${body.join('\n        ')}
    }
}
`;
    const shop = project({
      ...messenger("async: 'amqp://localhost'\n    routing:\n      App\\Placed: async"),
      ...autowired,
      'src/Placed.php': '<?php\nnamespace App;\nfinal class Placed {}\n',
      'src/Clerk.php': `<?php
namespace App;
#[\\Symfony\\Component\\Messenger\\Attribute\\AsMessageHandler]
class Clerk { public function __invoke(Placed $placed): void {} }
`,
      'src/Till.php': `<?php\n\nnamespace App;\n\nclass Till\n{\n${till([], statements)}`,
    });
    await shop.run('init');
    await shop.run('migration', 'outbox', '--write');
    expect(
      await shop.run('rewrite', 'Till.place', '--to', 'dual-publish', '--form', 'captured', '--write'),
    ).toMatchObject({ code: 0 });
    expect(shop.read('src/Till.php')).toContain(
      till(
        ['private OutboxInterface $outbox,'],
        [
          '$this->outbox->scope()->dualPublish([Placed::class], function () use ($placed): void {',
          ...statements.map((line) => `    ${line}`),
          '});',
        ],
      ),
    );
  });

  test("refuses to build on a class of the project's own, and keeps edits of a generated one", async () => {
    const shop = project({ 'src/Outbox/EventIdStamp.php': '<?php // ours\n' });
    expect(await shop.run('migration', 'outbox', '--write')).toMatchObject({
      code: 1,
      stdout: expect.stringContaining('file-exists'),
    });
    expect(shop.has('migrations')).toBe(false);
    shop.remove('src/Outbox/EventIdStamp.php');
    await shop.run('migration', 'outbox', '--write');
    const edited = `${shop.read('src/Outbox/EventIdStamp.php')}// edited\n`;
    shop.write('src/Outbox/EventIdStamp.php', edited);
    expect((await shop.run('migration', 'inbox', '--write')).code).toBe(0);
    expect([shop.read(configFile).includes('inbox_table'), shop.read('src/Outbox/EventIdStamp.php')]).toEqual([
      true,
      edited,
    ]);
  });

  test("does not take 'eventId' for a message's identity where an entity is called Event", async () => {
    const shop = project({ 'src/Entity/Event.php': '<?php\nnamespace App\\Entity;\n#[ORM\\Entity]\nclass Event {}\n' });
    await shop.run('migration', 'inbox', '--write');
    expect(shop.read(configFile)).toMatch(/event_id_property: (?:null|~)/);
  });
});

describe('the generated folder is excluded where a resource would replace its services', () => {
  const yaml = (defaults: string, entry: string): Files => ({
    'config/services.yaml': `services:\n  _defaults: { ${defaults} }\n  App\\: { ${entry} }\n`,
  });
  const both = 'autowire: true, autoconfigure: true';
  test.each([
    ['the usual resource', yaml(both, "resource: '../src/'"), 0],
    ['a resource without autoconfiguration', yaml('autowire: true', "resource: '../src/*'"), 1],
    ['one that excludes the folder', yaml('', "resource: '../src/', exclude: ['../src/{Entity,Outbox}']"), 0],
    ['one for other folders', yaml('', "resource: '../src/{Controller,Service}'"), 0],
    [
      'services.php without autowiring',
      { 'config/services.php': "<?php $container->services()->load('App\\\\', '../src/');" },
      1,
    ],
  ])('%s', (_, files, count) => {
    const workspace = memoryWorkspace({ ...base, ...files });
    expect(detectServices(workspace).flatMap((service) => planWiring(workspace, service).changes)).toHaveLength(count);
  });
});

describe('wiring by hand', () => {
  test('is asked for where the project has no kernel and no configuration', async () => {
    const shop = project();
    shop.remove('config');
    expect((await shop.run('migration', 'outbox', '--database', 'postgresql')).stdout).toMatch(
      /wire-by-hand .*The list of bundles/,
    );
  });
});

test('the whitelist gets one new file for each type that it lacks, whatever the short names are', () => {
  const wanted = {
    messages: ['App\\A\\Placed', '\\App\\B\\Placed', 'App\\Route', 'Port', 'App\\Größe'],
    ports: ['App\\EventBus'],
  };
  const { newFiles } = symfonyRuntimeChanges(memoryWorkspace(base), placed, wanted);
  const after = memoryWorkspace({
    ...base,
    ...Object.fromEntries(newFiles.map(({ file, content }) => [file, content])),
  });
  expect(
    readSymfonyRoutes(after, placed)
      .map(({ kind, type }) => `${kind} ${type}`)
      .sort(),
  ).toEqual([
    ...['App\\A\\Placed', 'App\\B\\Placed', 'App\\Größe', 'App\\Route', 'Port'].map((type) => `message ${type}`),
    'port App\\EventBus',
  ]);
  expect(symfonyRuntimeChanges(after, placed, wanted).newFiles).toEqual([]);
});

describe('relay', () => {
  test('needs the outbox and a route, and takes no flag of Node', async () => {
    const shop = project();
    expect(await shop.run('relay')).toMatchObject({ code: 2, stderr: expect.stringContaining('migration outbox') });
    await shop.run('migration', 'outbox', '--write');
    expect(await shop.run('relay', '--write')).toMatchObject({ code: 1, stdout: expect.stringContaining('no-routes') });
    expect(await shop.run('relay', '--leader', 'etcd')).toMatchObject({
      code: 2,
      stderr: expect.stringContaining("'--leader etcd' does not apply"),
    });
    expect(await shop.run('relay', '--with', 'wake-up')).toMatchObject({
      code: 2,
      stderr: expect.stringContaining('ordering'),
    });
    expect(shop.has('deploy')).toBe(false);
    expect(shop.read(configFile)).toContain("mode: 'recover'");
  });

  test('warns of a serializer that may drop the event id, and is written once', async () => {
    const shop = project(messenger("async: { dsn: 'amqp://localhost', serializer: App\\JsonSerializer }"));
    await shop.run('migration', 'outbox', '--write');
    for (const { file, content } of symfonyRuntimeChanges(memoryWorkspace(base), placed, {
      messages: ['App\\Placed'],
      ports: [],
    }).newFiles)
      shop.write(file, content);
    expect(await shop.run('relay', '--write')).toMatchObject({
      code: 0,
      stdout: expect.stringMatching(/outbox\.yaml[^]*deploy\/outbox-relay\.service[^]*Warning: The transport 'async'/),
      stderr: expect.stringMatching(/^(?![^]*cut.over)[^]*restart the Messenger workers/i),
    });
    expect(readSymfonyRecoveryMode(openWorkspace(shop.root, { exclude: [] }), placed)).toBe('relay');
    expect(shop.read(configFile)).toContain("mode: 'relay'");
    expect((await shop.run('relay', '--write')).stdout).toContain('nothing to do');
    expect((await shop.run('update')).stdout).toContain('up to date');
  });
});

describe('a new project with one route, an inbox and a relay', () => {
  async function generate() {
    const shop = project(composer({ 'symfony/lock': '7.2.*' }));
    for (const role of ['outbox', 'inbox']) await shop.run('migration', role, '--write');
    const { newFiles } = symfonyRuntimeChanges(memoryWorkspace(base), placed, { messages: ['App\\Placed'], ports: [] });
    for (const { file, content } of newFiles) shop.write(file, content);
    await shop.run('relay', '--deploy', 'supervisor', '--write');
    return { ...shop, files: (name: RegExp) => [...readTree(shop.root).keys()].filter((file) => name.test(file)) };
  }

  test('has at most 150 lines outside the bundle', async () => {
    const shop = await generate();
    const own = shop.files(/^src\/Outbox\/.*php$|outbox\.yaml$/);
    expect(own.map(shop.read).join('').split('\n').length).toBeLessThanOrEqual(150);
  });

  test('gets only the unit that it asks for, also in an update', async () => {
    const shop = await generate();
    await shop.run('update', '--write');
    expect(shop.files(/outbox-relay\./)).toEqual(['deploy/outbox-relay.supervisord.conf']);
  });
});

test.each([
  [[], []],
  [
    ['--table', 'seen'],
    ['--table', 'events', '--columns', 'debezium'],
  ],
])('the bundle is the same, and its options name the tables, with the flags %j and %j', async (inbox, outbox) => {
  const shop = project();
  await shop.run('migration', 'inbox', ...inbox, '--write');
  await shop.run('migration', 'outbox', ...outbox, '--write');
  await shop.run('relay', '--with', 'leader', '--force', 'no handler yet', '--write');
  expect(readTree(path.join(shop.root, 'outboxify-bundle/src'))).toEqual(readTree('packages/runtime-php/src'));
  expect(parse(shop.read(configFile)).outboxify).toMatchObject(
    outbox.length === 0
      ? { outbox_table: 'outbox', inbox_table: 'inbox' }
      : { outbox_table: 'events', inbox_table: 'seen', outbox_type_column: 'type' },
  );
  expect((await shop.run('update')).stdout).toContain('up to date');
});

test('no class of the templates has a line of more than 120 characters', () => {
  const long = [...readTree('templates/symfony'), ...readTree('packages/runtime-php')].filter(
    ([file, text]) => file.endsWith('.php') && /.{121}/.test(text),
  );
  expect(long.map(([file]) => file)).toEqual([]);
});

test('each class with a private constructor is excluded from the container, which Symfony 7.4 no longer does itself', () => {
  const registered = [...readTree('templates/symfony'), ...readTree('packages/runtime-php/src')].filter(
    ([, text]) => text.includes('private function __construct') && !text.includes('#[Exclude]'),
  );
  expect(registered.map(([file]) => file)).toEqual([]);
});

describe('a project that stores OrderPlaced', () => {
  const php = (code: string): string => `<?php\n\nnamespace App;\n\n${code}\n`;
  const handler = (body: string): string =>
    php(`use Doctrine\\ORM\\EntityManagerInterface;
use Symfony\\Component\\Messenger\\Attribute\\AsMessageHandler;

#[AsMessageHandler]
final class Bill
{
    public function __construct(private EntityManagerInterface $em, private \\Outboxify\\Bundle\\InboxInterface $inbox) {}

    public function __invoke(OrderPlaced $message): void
    {
        ${body}
    }
}`);
  const save = '$this->em->persist(new Order()); $this->em->flush();';

  async function storing(allowed: string) {
    const shop = project({
      'config/packages/routing.yaml': 'framework:\n  messenger:\n    routing:\n      App\\OrderPlaced: async\n',
      'src/Order.php': php('class Order {}'),
      'src/DomainEvent.php': php('interface DomainEvent {}'),
      'src/OrderEvent.php': php('abstract class OrderEvent implements \\Stringable, DomainEvent {}'),
      'src/OrderPlaced.php': php('final class OrderPlaced extends OrderEvent {}'),
      'src/Bill.php': handler(save),
      'src/PlaceOrder.php': php(`final class PlaceOrder
{
    public function __construct(private \\Doctrine\\ORM\\EntityManagerInterface $em, private \\Outboxify\\Bundle\\OutboxInterface $outbox) {}

    public function __invoke(): void
    {
        $this->em->wrapInTransaction(function (): void { ${save} $this->outbox->store(new OrderPlaced()); });
    }
}`),
    });
    for (const role of ['outbox', 'inbox']) await shop.run('migration', role, '--write');
    const { newFiles } = symfonyRuntimeChanges(memoryWorkspace(base), placed, { messages: [allowed], ports: [] });
    for (const { file, content } of newFiles) shop.write(file, content);
    return shop;
  }

  test('fails the check unless a route names the message or one of its supertypes', async () => {
    expect(await (await storing('App\\Other')).run('check')).toMatchObject({
      code: 1,
      stdout: expect.stringMatching(
        /missing-route\n +'OrderPlaced' is stored at src\/PlaceOrder\.php.*\n +fix .*Outbox\/Routes,/,
      ),
    });
    expect(await (await storing('App\\DomainEvent')).run('check')).toMatchObject({ code: 0 });
  });

  test('gets a second copy only when the subscriber has an inbox', async () => {
    const shop = await storing('App\\DomainEvent');
    expect(await shop.run('relay', '--repeat', 'OrderPlaced', '--write')).toMatchObject({
      code: 1,
      stdout: expect.stringMatching(/subscriber-without-inbox +'Bill\.__invoke'/),
    });
    shop.write('src/Bill.php', handler(`$this->inbox->handleOnce($message, 'bill', function (): void { ${save} });`));
    expect((await shop.run('relay', '--repeat', 'OrderPlaced', '--write')).code).toBe(0);
    expect((await shop.run('status', '--format', 'json')).stdout).toContain('"relay": true');
  });
});

test("update merges a newer template with the user's edits", async () => {
  const shop = project();
  await shop.run('migration', 'outbox', '--write');
  const today = shop.read('src/Outbox/EventIdStamp.php');
  const older = today.replace('Identifies an event for the inbox.', 'An older comment.');
  const workspace = openWorkspace(shop.root, { exclude: [] });
  const record = readGenerated(workspace, placed) ?? expect.unreachable();
  const { file, after } = writeGenerated(workspace, placed, {
    ...record,
    files: new Map([...record.files, ['EventIdStamp.php', older]]),
  });
  shop.write(file, after ?? '');
  shop.write('src/Outbox/EventIdStamp.php', `${older}// edited\n`);
  expect((await shop.run('update', '--write')).code).toBe(0);
  expect(shop.read('src/Outbox/EventIdStamp.php')).toBe(`${today}// edited\n`);
});

describe('init', () => {
  const notes = async (files: Files): Promise<string> => (await project(files).run('init')).stderr;

  test('offers the alternatives with their costs, and does not count a failure transport as an outbox', async () => {
    const text = await notes({});
    expect(text).toMatch(
      /for 'async' may leave[^]*doctrine:\/\/default[^]*After an upgrade to Symfony 8\.2[^]*no history of sent/,
    );
    expect(text).not.toContain('needs no other outbox');
  });

  test('names the bus', async () => {
    expect((await project().run('init')).stdout).toMatch(/bus +symfony-messenger\n/);
  });

  test("offers 'outbox:' where Symfony has it", async () => {
    const lock = JSON.stringify({ packages: [{ name: 'symfony/messenger', version: 'v8.2.0' }] });
    expect(await notes({ 'composer.lock': lock })).toContain("Set the transport's option 'outbox:'");
  });

  test('says when a transport in the database is enough, but not of another connection', async () => {
    const text = await notes(messenger("async: 'doctrine://default'\n      archive: 'doctrine://other'"));
    expect(text).toMatch(/for 'async' in its database[^]*after flush\(\) can still be lost[^]*for 'archive' may leave/);
  });
});

test("the database is found in Symfony's .env files", () => {
  const workspace = memoryWorkspace({
    '.env': 'APP_ENV=prod\nDB_HOST=db\nDATABASE_URL=postgresql://db/wrong\n',
    '.env.prod.local': 'DATABASE_URL="pdo-pgsql://app@${DB_HOST}/${DB_NAME:-right}"\n',
  });
  expect(findDatabaseSettings(workspace, { root: '.', orm: 'doctrine', databaseUrlEnv: 'DATABASE_URL' }, {})).toEqual({
    url: 'pdo-pgsql://app@db/right',
    file: '.env.prod.local',
  });
});
