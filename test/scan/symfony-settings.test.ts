import { describe, expect, test } from 'vitest';
import { analyse } from '../../src/analysis/analyse.js';
import { loadPhpParser } from '../../src/frontends/php/parse.js';
import { readSymfonySettings } from '../../src/frontends/symfony/read-settings.js';
import type { SymfonySettings } from '../../src/ir/symfony-settings.js';
import { defaultConfig } from '../../src/workspace/config.js';
import { memoryWorkspace } from '../../src/workspace/workspace.js';

await loadPhpParser();

const composer = JSON.stringify({ autoload: { 'psr-4': { 'App\\': 'src/' } } });
const MESSENGER = 'config/packages/messenger.yaml';

function read(files: Readonly<Record<string, string>>): SymfonySettings {
  return readSymfonySettings(memoryWorkspace({ 'composer.json': composer, ...files }), '.');
}

const messenger = (settings: string): string => `framework: { messenger: { ${settings} } }\n`;
const php = (parameters: string, body: string): string =>
  `<?php\nuse Symfony\\Config\\FrameworkConfig;\nuse App\\Message\\Placed;\nreturn static function (${parameters}): void {\n${body}\n};\n`;
const placesOf = ({ problems }: SymfonySettings): string[] => problems.map(({ file, line }) => `${file}:${line}`);

describe('load order', () => {
  test('production overrides the base, and other environments are ignored', () => {
    const { messenger: settings, files } = read({
      [MESSENGER]: [
        messenger("transports: { a: { dsn: 'sync://', serializer: json }, b: 'sync://' }, routing: { M: [a, b] }"),
        `when@prod: { ${messenger("transports: { a: 'amqp://host' }").trim()} }\n`,
        `when@test: { ${messenger("transports: { a: 'in-memory://' }").trim()} }\n`,
      ].join(''),
      'config/packages/prod/messenger.yaml': messenger('routing: { M: a }'),
      'config/packages/dev/messenger.yaml': messenger('routing: { M: b }'),
    });
    expect(files).toEqual([MESSENGER, 'config/packages/prod/messenger.yaml']);
    expect(settings.transports.get('a')).toMatchObject({ kind: 'broker', scheme: 'amqp', serializer: 'json' });
    expect(settings.routing.get('M')).toEqual(['a']);
  });

  test('a list of middleware replaces the earlier one, and a bus without a list keeps it', () => {
    const { messenger: settings, aliases } = read({
      [MESSENGER]: messenger(
        'default_bus: event.bus, buses: { command.bus: { middleware: [validation, { doctrine_transaction: [audit] }] }, event.bus: { middleware: doctrine_transaction } }',
      ),
      'config/services.yaml': messenger('buses: { command.bus: ~, event.bus: { middleware: [] } }'),
    });
    expect(Object.fromEntries(settings.buses)).toEqual({
      'command.bus': ['validation', 'doctrine_transaction'],
      'event.bus': [],
    });
    expect([...settings.transactionManagers]).toEqual([['command.bus', 'audit']]);
    expect(aliases.get('Symfony\\Component\\Messenger\\MessageBusInterface')).toBe('event.bus');
    expect(aliases.get('Symfony\\Component\\Messenger\\MessageBusInterface $commandBus')).toBe('command.bus');
  });

  test('imports come before their file, may be globs, and may form a cycle', () => {
    const { aliases, problems } = read({
      'app/config/config_prod.yml': "imports: [{ resource: config.yml }]\nservices: { A: '@prod' }",
      'app/config/config.yml': "imports: ['parts/*.{yml,yaml}', config_prod.yml, '@Bundle/x.yml', parameters.yml]",
      'app/config/parameters.yml.dist': "services: { C: '@dist' }",
      'app/config/parts/a.yml': "services: { A: '@part', B: '@part' }",
    });
    expect(Object.fromEntries(aliases)).toMatchObject({ A: 'prod', B: 'part', C: 'dist' });
    expect(problems).toEqual([]);
  });

  test('each kernel loads what its class imports, and differences between kernels are kept', () => {
    const kernel = `<?php class Kernel extends BaseKernel {
      private const EXTS = '.{xml,yaml}';
      protected function configureContainer(ContainerBuilder $container, LoaderInterface $loader): void {
        $loader->load($this->getProjectDir() . '/config/wiring/*' . self::EXTS, 'glob');
        if ($this->environment === 'dev') { $loader->load(__DIR__ . '/../config/dev.yaml'); }
      } }`;
    const { ambiguousAliases, messenger: settings } = read({
      'apps/a/config/bundles.php': '<?php',
      'apps/a/config/services.yaml': `services: { Bus: '@memory' }\n${messenger("transports: { t: 'sync://' }")}`,
      'apps/b/config/bundles.php': '<?php',
      'apps/b/src/Kernel.php': kernel,
      'apps/b/config/wiring/bus.yaml': `services: { Bus: '@rabbit' }\n${messenger("transports: { t: 'amqp://host' }")}`,
      'apps/b/config/dev.yaml': "services: { Bus: '@fake' }",
    });
    expect([...ambiguousAliases]).toEqual([['Bus', ['memory', 'rabbit']]]);
    expect(settings.transports.get('t')?.kind).toBe('broker');
  });
});

describe('the DSN of a transport', () => {
  const variable = '%env(DSN)%';
  test.each([
    ['.env', variable, { '.env': '# DSN=sync://\r\nDSN="amqp://u:${SECRET}@host" # broker\r\n' }, 'amqp'],
    ['.env.prod over .env', variable, { '.env': 'DSN=sync://', '.env.prod': 'export DSN=redis://host' }, 'redis'],
    ['.env.dist', variable, { '.env.dist': 'A=sqs\nDSN=${A}://host' }, 'sqs'],
    ['never .env.local', variable, { '.env.local': 'DSN=amqp://host' }, null],
    ['an example file', variable, { '.env.example': 'DSN=amqp://host' }, 'amqp'],
    ['.env over Compose', variable, { '.env': 'DSN=redis://h', 'compose.yaml': 'x:\n  DSN: amqp://host' }, 'redis'],
    [
      'Compose over a local default',
      variable,
      { '.env': 'DSN=sync://', 'compose.yaml': 'x:\n  DSN: amqp://h' },
      'amqp',
    ],
    ['.env, if only an example differs', variable, { '.env': 'DSN=sync://', '.env.example': 'DSN=amqp://h' }, 'sync'],
    ['.env.prod over Compose', variable, { '.env.prod': 'DSN=sync://', 'compose.yaml': 'x:\n  DSN: amqp://h' }, 'sync'],
    ['never in-memory:// of .env', variable, { '.env': 'DSN=in-memory://' }, null],
    ['never in-memory:// of .env.dist', variable, { '.env.dist': 'DSN=in-memory://' }, null],
    ['Compose', variable, { 'compose.yaml': 'x:\n  - DSN=${DSN:-amqp://host}' }, 'amqp'],
    ['Compose for production', variable, { '.env': 'DSN=sync://', 'compose.prod.yaml': 'x:\n  DSN: amqp://h' }, 'amqp'],
    ['a declared default', variable, { 'config/services.yaml': "parameters: { env(DSN): 'kafka://host' }" }, 'kafka'],
    [
      'the default processor',
      '%env(default:dsn:resolve:DSN)%',
      { 'config/services.yaml': "parameters: { dsn: 'amqp://h' }" },
      'amqp',
    ],
    ['a processor that hides it', '%env(base64:DSN)%', { '.env': 'DSN=sync://' }, null],
    ['a known scheme', 'amqp://%env(USER)%@host', {}, 'amqp'],
    ['a parameter that refers to itself', '%dsn%', { 'config/services.yaml': "parameters: { dsn: '%dsn%' }" }, null],
  ])('comes from %s', (_, dsn, files, scheme) => {
    const settings = read({ [MESSENGER]: messenger(`transports: { async: '${dsn}' }`), ...files });
    expect(settings.messenger.transports.get('async')?.scheme).toBe(scheme);
  });

  test('names the connection, the outbox and the failure transport', () => {
    const { transports } = read({
      [MESSENGER]: messenger(
        "failure_transport: failed, transports: { a: { dsn: '%env(X)%', outbox: box }, box: 'doctrine://audit?queue_name=x', failed: 'doctrine://default' }",
      ),
    }).messenger;
    expect(transports.get('a')).toMatchObject({ kind: 'unknown', outbox: 'box' });
    expect(transports.get('box')).toMatchObject({ kind: 'doctrine', connection: 'audit', isForFailures: false });
    expect(transports.get('failed')?.isForFailures).toBe(true);
  });
});

describe('YAML and PHP say the same', () => {
  const queues = { 'src/Queues.php': "<?php namespace App; final class Queues { public const ASYNC = 'async'; }" };
  const expected = read({
    ...queues,
    '.env': 'DSN=amqp://host',
    [MESSENGER]: `\uFEFFframework:\r
  messenger:\r
    buses: { command.bus: { middleware: [messenger.middleware.doctrine_transaction] } }\r
    transports: { async: '%env(DSN)%' }\r
    routing:\r
      App\\Message\\Placed: !php/const App\\Queues::ASYNC\r\n`,
  }).messenger;
  const array = `['buses' => ['command.bus' => ['middleware' => ['doctrine_transaction']]],
    'transports' => ['async' => env('DSN')], 'routing' => [Placed::class => \\App\\Queues::ASYNC]]`;

  test('about Messenger, in YAML', () => {
    expect(expected).toMatchObject({
      defaultBus: 'command.bus',
      routing: new Map([['App\\Message\\Placed', ['async']]]),
    });
    expect(expected.buses.get('command.bus')).toEqual(['doctrine_transaction']);
  });

  test.each([
    ['extension()', php('ContainerConfigurator $c', `$c->extension('framework', ['messenger' => ${array}]);`)],
    [
      'App::config()',
      `<?php use App\\Message\\Placed; return App::config(['when@prod' => ['framework' => ['messenger' => ${array}]]]);`,
    ],
    [
      'the builder',
      php(
        'FrameworkConfig $framework, ContainerConfigurator $container',
        `$messenger = $framework->messenger();
        $messenger->bus('command.bus')->middleware()->id('doctrine_transaction');
        $messenger->transport('async')->dsn(env('DSN')->resolve())->retryStrategy()->maxRetries(getenv('N'));
        foreach ([Placed::class] as $class) { $messenger->routing($class)->senders(['async']); }
        if ($container->env() !== 'test') { return; }
        $messenger->transport('async')->dsn('in-memory://');`,
      ),
    ],
  ])('about Messenger, with %s', (_, text) => {
    const settings = read({ ...queues, '.env': 'DSN=amqp://host', 'config/packages/messenger.php': text });
    expect(settings.problems).toEqual([]);
    expect(settings.messenger).toEqual(expected);
  });

  test.each([
    [
      'config/services.yaml',
      `parameters: { exchange: orders }
services:
  _defaults: { autowire: true, bind: { $events: '@event.bus' } }
  _instanceof: { App\\Handler: { tags: [{ name: messenger.message_handler, bus: command.bus }] } }
  App\\Listener\\: { resource: '../src/Listener', tags: [kernel.event_listener] }
  App\\Port: '@App\\Adapter'
  base: { abstract: true, arguments: [!tagged_iterator app.handler] }
  App\\Adapter: { parent: base, decorates: inner, arguments: { $name: '%exchange%', $password: '%env(PASSWORD)%' } }`,
    ],
    [
      'config/services.php',
      php(
        'ContainerConfigurator $container',
        `$container->parameters()->set('exchange', 'orders');
        $services = $container->services()->defaults()->autowire()->bind('$events', service('event.bus'));
        $services->instanceof(App\\Handler::class)->tag('messenger.message_handler', ['bus' => 'command.bus']);
        $services->load('App\\\\Listener\\\\', dirname(__DIR__) . '/src/Listener')->tag('kernel.event_listener');
        $services->alias(App\\Port::class, App\\Adapter::class)
          ->set('base')->abstract()->args([tagged_iterator('app.handler')])
          ->set(App\\Adapter::class)->parent('base')->decorate('inner')
            ->arg('$name', param('exchange'))->arg('$password', env('PASSWORD'));`,
      ),
    ],
  ])('about services, in %s', (file, text) => {
    const settings = read({ [file]: text, '.env': 'PASSWORD=secret' });
    expect(settings.problems).toEqual([]);
    expect(settings.aliases.get('App\\Port')).toBe('App\\Adapter');
    expect([...settings.bindings]).toEqual([['$events', { kind: 'service', id: 'event.bus' }]]);
    expect(settings.instanceTags.get('App\\Handler')).toEqual([
      { name: 'messenger.message_handler', attributes: { bus: 'command.bus' } },
    ]);
    expect(settings.resourceTags).toEqual([
      {
        prefix: 'App\\Listener\\',
        resource: 'src/Listener',
        tags: [{ name: 'kernel.event_listener', attributes: {} }],
      },
    ]);
    expect([...settings.services.values()]).toEqual([
      {
        file,
        className: 'App\\Adapter',
        decorates: 'inner',
        isAutowired: true,
        tags: [],
        arguments: new Map<string | number, unknown>([
          [0, { kind: 'tagged', tag: 'app.handler' }],
          ['$name', { kind: 'string', value: 'orders' }],
          ['$password', { kind: 'other' }],
        ]),
      },
    ]);
  });
});

test("a kernel anywhere in src, and the project's own bundles, add services and tags", () => {
  const settings = read({
    'src/Shared/Symfony/Kernel.php': `<?php namespace App; class Kernel extends BaseKernel {
      protected function configureContainer(ContainerConfigurator $container): void {
        $container->import(sprintf('%s/config/{services}/*.yaml', $this->getProjectDir()));
      }
      protected function build(ContainerBuilder $container): void {
        $container->registerAttributeForAutoconfiguration(AsCommandHandler::class, function ($definition): void {
          $definition->addTag('messenger.message_handler', ['bus' => 'command.bus']);
        });
      } }`,
    'config/services/ports.yaml': "services: { A: '@application' }",
    'src/Shop/DependencyInjection/ShopExtension.php':
      "<?php class ShopExtension { function load($configs, $c) { $c->registerForAutoconfiguration(Rule::class)->addTag('rule'); } }",
    'src/Shop/Resources/config/services/ports.yaml': "services: { A: '@bundle', B: '@bundle' }",
  });
  expect(Object.fromEntries(settings.aliases)).toMatchObject({ A: 'application', B: 'bundle' });
  expect(Object.fromEntries(settings.instanceTags)).toEqual({
    'App\\AsCommandHandler': [{ name: 'messenger.message_handler', attributes: { bus: 'command.bus' } }],
    Rule: [{ name: 'rule', attributes: {} }],
  });
});

test("the scan takes a class with the project's own attribute for a message handler", () => {
  const workspace = memoryWorkspace({
    'composer.json': JSON.stringify({
      ...JSON.parse(composer),
      require: { 'symfony/messenger': '*', 'doctrine/orm': '*' },
    }),
    [MESSENGER]: messenger("transports: { async: 'amqp://host' }, routing: { App\\Placed: async }"),
    'src/Kernel.php': `<?php namespace App; class Kernel extends BaseKernel { function build($container): void {
      $container->registerAttributeForAutoconfiguration(AsHandler::class, fn ($d) => $d->addTag('messenger.message_handler'));
    } }`,
    'src/Placed.php': '<?php namespace App; class Placed {}',
    'src/OnPlaced.php':
      '<?php namespace App; #[AsHandler] class OnPlaced { public function __invoke(Placed $event): void {} }',
  });
  expect(analyse(workspace, defaultConfig).result.subscribers).toMatchObject([
    { name: 'OnPlaced.__invoke', destination: 'Placed' },
  ]);
});

test('PHP may change or remove a service that it has loaded', () => {
  const body =
    "$s = $c->services(); $s->load('App\\\\', '../src'); $s->set('b'); $s->remove('b')->get(Placed::class)->tag('t');";
  const { problems, services } = read({ 'config/services.php': php('$c', body) });
  expect(problems).toEqual([]);
  expect([...services].map(([id, { tags }]) => [id, tags.length])).toEqual([['App\\Message\\Placed', 1]]);
});

test('a resource discards an earlier definition of its classes, unless it excludes them', () => {
  const { services } = read({
    'config/packages/a.yaml': "services: { App\\A: ['@x'], App\\Own\\B: ['@x'] }",
    'config/services.yaml': "services: { App\\: { resource: '../src/*', exclude: '../src/{Own,Kernel.php}' } }",
    'src/A.php': '<?php\nfinal class A {}',
    'src/Own/B.php': '<?php\nclass B {}',
  });
  expect([...services.keys()]).toEqual(['App\\Own\\B']);
});

test('the default connection and entity manager come first', () => {
  const settings = read({
    'config/packages/doctrine.yaml':
      'doctrine: { dbal: { default_connection: b, connections: { a: ~, b: ~ } }, orm: ~ }',
  });
  expect(settings).toMatchObject({ connections: ['b', 'a'], entityManagers: ['default'] });
});

describe('what a bundle of the project prepends', () => {
  const BUNDLE = 'src/MillBundle.php';
  const route = "['messenger' => ['routing' => ['M' => 'a']]]";
  const routes = { 'src/routes.yaml': messenger('routing: { M: a }') };
  const bundle = (body: string): string =>
    `<?php\nclass MillBundle extends AbstractBundle {\nfunction prependExtension(ContainerConfigurator $c, ContainerBuilder $b) {\n${body}\n} }`;
  const readWith = (body: string, files = {}): SymfonySettings =>
    read({ [MESSENGER]: messenger("transports: { a: 'amqp://host' }"), [BUNDLE]: bundle(body), ...files });

  test.each([
    ['an array', `$b->prependExtensionConfig('framework', ${route});`],
    ['the configurator', `$c->extension('framework', ${route}, prepend: true);`],
    ['a guard', `if ($b->hasExtension('framework')) { $b->prependExtensionConfig('framework', ${route}); }`],
    ['an import', "$c->import('routes.yaml');"],
  ])('is read: %s', (_, body) => {
    const settings = readWith(body, routes);
    expect([settings.problems, settings.messenger.routing.get('M')]).toEqual([[], ['a']]);
  });

  test.each([
    ['computed routes', "$b->prependExtensionConfig('framework', ['messenger' => ['routing' => $this->routes()]]);"],
    ['a condition', `if (getenv('A')) { $b->prependExtensionConfig('framework', ${route}); }`],
    ['a parsed file', "$b->prependExtensionConfig('framework', Yaml::parseFile('routes.yaml')['framework']);"],
    ['any section', 'foreach ($this->all() as $name => $config) { $b->prependExtensionConfig($name, $config); }'],
    ['a loader', "(new YamlFileLoader($b, new FileLocator(__DIR__)))->load('routes.yaml');"],
  ])('is named with its line: %s', (_, body) => {
    expect(placesOf(readWith(body, routes))).toEqual([`${BUNDLE}:4`]);
  });

  test.each([
    ['another bundle', "$b->prependExtensionConfig('twig', $this->paths());"],
    ['another section', "if (getenv('A')) { $b->prependExtensionConfig('framework', ['assets' => []]); }"],
    ['no routing anywhere', "$b->prependExtensionConfig('framework', $this->assets());"],
    ['another environment', `if ($c->env() === 'dev') { $b->prependExtensionConfig('framework', ${route}); }`],
  ])('is left out: %s', (_, body) => {
    const settings = readWith(body);
    expect([settings.problems, settings.messenger.routing.size]).toEqual([[], 0]);
  });

  test("is read in a package of the repository, and the application's own route overrides it", () => {
    const { routing } = read({
      'composer.json': '{ "require": { "mill/bundle": "*" } }',
      [MESSENGER]: messenger('routing: { N: b }'),
      'packages/mill/composer.json': '{ "name": "mill/bundle" }',
      [`packages/mill/${BUNDLE}`]: bundle(
        "$b->prependExtensionConfig('framework', ['messenger' => ['routing' => ['M' => 'a', 'N' => 'a']]]);",
      ),
    }).messenger;
    expect(Object.fromEntries(routing)).toEqual({ M: ['a'], N: ['b'] });
  });
});

describe("a library's constant", () => {
  const SERVICES = 'config/services.yaml';
  test.each([
    ['a tag', 'S: { tags: [!php/const Acme\\X::TAG] }'],
    ["a tag's name", 'S: { tags: [{ name: !php/enum Acme\\X::Tag->value, priority: 1 }] }'],
    ["a tag's key", 'S: { tags: [{ !php/const Acme\\X::TAG: { priority: 1 } }] }'],
    ["a service's id", '!php/const Acme\\X::ID: { class: S }\n  !php/const Acme\\X::OTHER: { class: T }'],
    ['a decorated service', 'S: { decorates: !php/const Acme\\X::ID }'],
  ])('hides nothing as %s', (_, entry) => {
    const { problems, services } = read({ [SERVICES]: `services:\n  ${entry}\n` });
    expect([problems, [...services.values()][0]?.className]).toEqual([[], 'S']);
  });

  test('hides nothing as a tag in PHP', () => {
    const text = php('ContainerConfigurator $c', "$c->services()->set('S')->tag(\\Acme\\X::TAG);");
    expect(read({ 'config/services.php': text }).problems).toEqual([]);
  });

  test("is not mistaken for one that a class of the project inherits, which may be a handler's tag", () => {
    const settings = read({
      [SERVICES]: 'services:\n  S: { tags: [!php/const App\\Tags::HANDLER] }\n',
      'src/Tags.php': '<?php namespace App; class Tags extends Base {}',
    });
    expect(placesOf(settings)).toEqual([`${SERVICES}:2`]);
  });
});

describe('problems', () => {
  const builder = (body: string): string => php('FrameworkConfig $f', body);
  test.each([
    ['broken YAML', MESSENGER, 'framework:\n  messenger:\n\trouting: secret\n', 3],
    ['an undefined anchor', MESSENGER, 'framework:\n  messenger: *base\n', 2],
    ['an unknown constant', MESSENGER, `\n${messenger('routing: { M: !php/const Vendor\\X::Y }')}`, 2],
    ['an unknown parameter', MESSENGER, `\n\n${messenger("routing: { M: '%env(QUEUE)%' }")}`, 3],
    ['a missing import', 'config/services.yaml', 'imports:\n  - resource: gone.yaml', 2],
    ['XML', 'config/services.xml', '<container>\n<service id="a"/></container>', 2],
    ['braces without quotes', 'config/services.yaml', 'parameters:\n  p: [ ^/a/{x}$, b ]\n', 2],
    ['broken PHP', 'config/services.php', '<?php\n\nreturn [;', 3],
    [
      'a computed route',
      'config/packages/messenger.php',
      builder("$f->messenger()->routing(find())->senders(['a']);"),
      5,
    ],
    ['a run-time condition', 'config/packages/messenger.php', builder("\nif (getenv('A')) { $f->messenger(); }"), 6],
    ['a builder that is passed on', 'config/packages/messenger.php', builder('configure($f);'), 5],
  ])('%s is named with its line', (_, file, text, line) => {
    const settings = read({ [file]: text });
    expect(placesOf(settings)).toEqual([`${file}:${line}`]);
    expect(JSON.stringify(settings.problems)).not.toContain('secret');
  });

  test('an error counts only in a section that is read', () => {
    const broken = (section: string): SymfonySettings =>
      read({ [MESSENGER]: `${messenger('routing: { M: a }')}${section}:\n  a: @b\n` });
    for (const { problems, messenger: settings } of ['twig', 'when@dev'].map(broken))
      expect([problems, settings.routing.get('M')]).toEqual([[], ['a']]);
    expect(placesOf(broken('services'))).toEqual([`${MESSENGER}:3`]);
  });

  test('brackets in an inline map, which only Symfony accepts, are no problem', () => {
    const settings = read({
      'config/services.yaml': "rules: [{ path: ^/a/[^/]+/b, roles: [A] }]\nservices: { A: '@b' }",
    });
    expect([settings.problems, settings.aliases.get('A')]).toEqual([[], 'b']);
  });

  test("what another bundle's file computes is no problem", () => {
    const text = php('\\Symfony\\Config\\TwigConfig $twig', "if (getenv('A')) { $twig->debug(true); }");
    expect(read({ 'config/packages/twig.php': text }).problems).toEqual([]);
  });
});
