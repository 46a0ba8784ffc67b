import { appendFileSync, mkdirSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import { addExclusion, addImport } from '../../src/editing/symfony/config-edits.js';
import { outboxify } from '../cli/in-process.js';
import { readTree } from '../codemods/harness.js';
import { temporaryProject } from '../project.js';

type Files = Readonly<Record<string, string>>;

const composer = (psr4: object, more: object = {}): string =>
  JSON.stringify({
    require: { 'doctrine/orm': '^3', 'doctrine/doctrine-migrations-bundle': '^3', 'symfony/messenger': '7.1.*' },
    autoload: { 'psr-4': psr4 },
    ...more,
  });
const kernel = (body = ''): string => `<?php class Kernel extends \\Symfony\\Component\\HttpKernel\\Kernel { ${body} }`;
const loading = (file: string): string =>
  kernel(`function registerContainerConfiguration(LoaderInterface $loader) { $loader->load(__DIR__.${file}); }`);
const bundleList = "<?php return [FrameworkBundle::class => ['all' => true]];";
const services = (source: string): string =>
  `services:\n  _defaults: { autowire: true, autoconfigure: true }\n  App\\: { resource: '${source}' }\n`;
const bundles = (mapping = "dir: '%kernel.project_dir%/src/Entity'"): string =>
  `framework: { messenger: { transports: { async: 'amqp://localhost' }, routing: { App\\Cast: async } } }
doctrine:
  dbal:
    driver: pdo_pgsql
  orm: { mappings: { App: { prefix: App\\Entity, ${mapping} } } }
`;
const casting = String.raw`<?php
namespace App;

class Casting
{
    public function __construct(private \Doctrine\ORM\EntityManagerInterface $em, private \Symfony\Component\Messenger\MessageBusInterface $bus) {}

    public function cast(): void
    {
        $this->em->flush();
        $this->bus->dispatch(new Cast());
    }
}
`;
const code: Files = {
  'src/Ring.php':
    '<?php namespace App; #[\\Symfony\\Component\\Messenger\\Attribute\\AsMessageHandler] class Ring { function __invoke(Cast $cast) {} }',
  'src/Casting.php': casting,
  'src/Cast.php': '<?php namespace App; final class Cast {}',
};
const bare: Files = { ...code, 'composer.json': composer({ 'App\\': 'src/' }) };
const usual: Files = {
  ...bare,
  'src/Kernel.php': kernel(),
  'config/bundles.php': bundleList,
  'config/packages/doctrine.yaml': bundles(),
  'config/services.yaml': services('../src/'),
};
const application = (folder: string): Files => ({
  [`${folder}/composer.json`]: composer({ 'App\\': '../src/', 'Own\\': 'src/' }),
  [`${folder}/config/packages/doctrine.yaml`]: bundles("dir: '%kernel.project_dir%/../src/Entity'"),
  [`${folder}/config/bundles.php`]: bundleList,
  [`${folder}/config/services.yaml`]: services('../../src/'),
});
const second = (settings: string): Files => ({
  'side/Kernel.php': loading("'/services.yaml'"),
  'side/services.yaml': settings + services('../src/'),
});

interface Verdict {
  readonly possible: boolean;
  readonly reasons: readonly { readonly code: string; readonly message: string }[];
}

function project(files: Files) {
  const root = temporaryProject(files);
  const run = async (...args: string[]): Promise<unknown> =>
    JSON.parse((await outboxify([...args, '--format', 'json'], { cwd: root })).stdout);
  return {
    root,
    run,
    rewrite: (...flags: string[]) => run('rewrite', 'Casting.cast', '--to', 'dual-publish', ...flags),
    verdicts: async () =>
      ((await run('scan')) as { findings: { rewrite: Verdict }[] }).findings.map(({ rewrite }) => rewrite),
  };
}

describe('scan, migration and rewrite agree', () => {
  it.each<[string, Files, string]>([
    [
      'a kernel with a project folder of its own',
      {
        ...bare,
        'apps/web/src/Kernel.php': kernel('function getProjectDir(): string { return \\dirname(__DIR__); }'),
        'apps/web/config/packages/doctrine.yaml': bundles("dir: '%kernel.project_dir%/../../src/Entity'"),
        'apps/web/config/bundles.php': bundleList,
        'apps/web/config/services.yaml': services('../../../src/'),
      },
      'apps/web/config/packages/outbox.yaml',
    ],
    [
      'one file for each environment',
      {
        ...bare,
        'app/AppKernel.php': loading("'/config/config_'.$this->getEnvironment().'.yml'").replace(
          '{',
          '{ function registerBundles() { return [new FrameworkBundle()]; }',
        ),
        'app/config/config_prod.yml': 'imports: [config.yml]\n',
        'app/config/config.yml': bundles() + services('../../src/'),
      },
      'app/config/outbox.yaml',
    ],
    [
      'a kernel that also calls the default configuration',
      {
        ...usual,
        'src/Kernel.php': kernel(
          "function configureContainer(ContainerConfigurator $c) { $this->defaults($c); $c->import('../config/more.yaml'); }",
        ),
        'config/more.yaml': 'parameters: {}\n',
      },
      'config/packages/outbox.yaml',
    ],
    [
      'one kernel class for several applications, of which one has Doctrine',
      {
        ...usual,
        'src/Kernel.php': kernel(
          'function configureContainer(ContainerConfigurator $c) { $this->loadApp($c, $this->id); }',
        ),
        'config/packages/doctrine.yaml': 'parameters: {}\n',
        'apps/api/config/bundles.php': bundleList,
        'apps/api/config/packages/doctrine.yaml': bundles(),
        'apps/site/config/bundles.php': bundleList,
      },
      'apps/api/config/packages/outbox.yaml',
    ],
    ['a PSR-4 root above composer.json', { ...code, ...application('web') }, 'web/config/packages/outbox.yaml'],
    [
      'a compiled container, and tests beside the code',
      {
        ...usual,
        'composer.json': composer({ 'App\\': 'src/' }, { 'autoload-dev': { 'psr-4': { 'Kit\\': 'src/TestKit' } } }),
        'var/web/cache/prod/Factory.php': '<?php new \\App\\Casting($em, $bus);',
        'src/tests/Seed.php': casting.replace('Casting', 'Seed'),
        'src/TestKit/Mould.php': casting.replace('Casting', 'Mould'),
        'src/BellTest.php': casting.replace('Casting', 'BellTest extends \\PHPUnit\\Framework\\TestCase'),
      },
      'config/packages/outbox.yaml',
    ],
  ])('on %s', async (_, files, wiring) => {
    const { root, run, rewrite, verdicts } = project(files);

    expect(await verdicts()).toMatchObject([{ possible: true }]);
    await run('migration', 'outbox', '--write');

    const written = [...readTree(root).keys()].filter(
      (file) => /\/outbox\.\w+$|Entity\//.test(file) && !file.includes('outboxify-bundle/'),
    );
    expect(written.sort()).toEqual([wiring, 'src/Entity/OutboxMessage.php'].sort());
    expect(await rewrite()).toMatchObject({ outcome: 'dry-run' });
  });

  it.each<[string, Files]>([
    ['mapped by YAML', { ...usual, 'config/packages/doctrine.yaml': bundles('type: yml, dir: config/orm') }],
    ['did not write it', { ...usual, 'src/Outbox/EventIdStamp.php': '<?php // ours' }],
    ['did not write it', { ...usual, 'config/packages/outbox.yaml': '# ours' }],
    ['is not what would be written', { ...usual, 'src/Entity/OutboxMessage.php': '<?php // ours' }],
    [
      'has no entity manager',
      {
        ...usual,
        'composer.json': composer({ 'App\\': 'src/' }).replace('/orm', '/doctrine-bundle'),
        'config/packages/doctrine.yaml': bundles().replace(/ {2}orm.*/, ''),
      },
    ],
    ['Doctrine ORM', { ...usual, 'composer.json': composer({ 'App\\': 'src/' }).replace('/orm', '/dbal') }],
    ['exactly one service', { ...code, ...application('web'), ...application('worker') }],
    [
      'a kernel that cannot have the outbox',
      { ...usual, ...second(''), 'src/Casting.php': casting.replace('private \\Doctrine', 'private ?\\Doctrine') },
    ],
  ])('that nothing is rewritten: %s', async (reason, files) => {
    expect(await project(files).verdicts()).toMatchObject([
      { possible: false, reasons: [{ message: expect.stringContaining(reason) }] },
    ]);
  });
});

it('refuses until a kernel that came later is set up, unless an earlier answer says that it is', async () => {
  const { root, run, rewrite } = project(usual);
  await run('migration', 'outbox', '--write');
  mkdirSync(path.join(root, 'side'));
  for (const [file, text] of Object.entries(second(bundles()))) writeFileSync(path.join(root, file), text);

  expect(await rewrite()).toMatchObject({ reasons: [{ code: 'no-outbox' }] });
  writeFileSync(path.join(root, 'outboxify.json'), JSON.stringify({ answers: { 'wiring:app': 'yes' } }));
  expect(await rewrite()).toMatchObject({ outcome: 'dry-run' });
  rmSync(path.join(root, 'outboxify.json'));
  await run('update', '--write');
  expect(await rewrite()).toMatchObject({ outcome: 'dry-run' });
});

describe('a kernel that loads a computed path', () => {
  const computing = (type: string): Files => ({
    ...usual,
    'src/Kernel.php': kernel(
      `function registerContainerConfiguration(${type} $loader) { $loader->load($this->home()); }`,
    ),
  });

  it('imports the configuration itself, once', async () => {
    const { root, run, rewrite } = project(computing('LoaderInterface'));
    await run('migration', 'outbox', '--write');
    await run('update', '--write');

    expect(
      readTree(root)
        .get('src/Kernel.php')
        ?.match(/config\/packages\/outbox\.yaml/g),
    ).toHaveLength(1);
    expect(await rewrite()).toMatchObject({ outcome: 'dry-run' });
  });

  it('is left to its owner if it cannot be edited', async () => {
    const { root, run, rewrite } = project(computing(''));

    expect(JSON.stringify(await run('migration', 'outbox', '--write'))).toContain('wire-by-hand');
    expect(await rewrite()).toMatchObject({ reasons: [{ code: 'no-outbox' }] });
    writeFileSync(path.join(root, 'config/main.yaml'), 'imports: [packages/outbox.yaml]');
    expect(await rewrite()).toMatchObject({ outcome: 'dry-run' });
  });
});

it('says first that a patch with a gap protects only against an outage', async () => {
  const { root, run } = project({ ...usual, 'src/Casting.php': casting.replace('flush();', 'flush(); sleep(1);') });
  await run('migration', 'outbox', '--write');
  const args = ['rewrite', '--to', 'dual-publish', '--answer', 'gap=as-is'];

  const { stderr } = await outboxify([...args, 'Casting.cast'], { cwd: root });
  expect(stderr).toMatch(/^This patch protects only against an outage/);
  expect((await outboxify([...args, '--all'], { cwd: root })).stdout).toContain('Limit 1: This patch protects only');
});

it('refuses a port that another kernel with the outbox does not have', async () => {
  const { verdicts } = project({
    ...usual,
    ...second(''),
    'side/services.yaml': bundles(),
    'src/Casting.php': casting.replace(/\\Symfony\S+/, 'Wire'),
    'src/Wire.php': `<?php namespace App; class Wire { function __construct(private \\AMQPExchange $exchange) {}
      function dispatch(Cast $cast): void { $this->exchange->publish(serialize($cast)); } }`,
  });

  expect(await verdicts()).toMatchObject([{ reasons: [{ message: expect.stringContaining("'side/Kernel.php'") }] }]);
});

it('explain shows a patch only if it passes verification', async () => {
  const { root } = project(
    Object.fromEntries(Object.entries(usual).map(([file, text]) => [file, text.replace(/\bCast\b/g, 'Coulée')])),
  );
  const explain = async (): Promise<string> => (await outboxify(['explain', 'Casting.cast'], { cwd: root })).stdout;
  expect(await explain()).toContain('+++');

  appendFileSync(path.join(root, 'src/Casting.php'), '// é', 'latin1');

  expect(await explain()).toMatch(/^(?![^]*\+\+\+)[^]*writes only UTF-8/);
});

describe('an edit of YAML keeps what the file says', () => {
  it.each([
    ['# about a\na: 1', []],
    ['---\r\na: 1\r\n', []],
    ['imports: []\na: 1', []],
    ['a: 1\nimports:\n- b.yaml # why', ['b.yaml']],
    ['imports:\n    # why\n    - resource: b.yaml\na: 1', [{ resource: 'b.yaml' }]],
  ])('an import in %j', (text, others) => {
    expect(parse(addImport('a.yaml', text, 'new') ?? '')).toEqual({ a: 1, imports: [{ resource: 'new' }, ...others] });
  });

  it.each([
    [' # why', 'new'],
    ['\n    exclude: ../{A,B} # why', ['new', '../{A,B}']],
    ['\n    exclude:\n      - old', ['new', 'old']],
  ])('an exclusion after %j', (rest, exclude) => {
    const edited = addExclusion('a.yaml', `services:\n  App\\:\n    resource: src${rest}`, 'App\\', 'new');
    expect(parse(edited ?? '')).toEqual({ services: { 'App\\': { resource: 'src', exclude } } });
  });
});

it('says how to turn on the ordering that the relay of a FIFO queue needs', async () => {
  const { run, rewrite } = project({ ...usual, '.env': 'MESSENGER_TRANSPORT_DSN=sqs://default/casts.fifo\n' });
  await run('migration', 'outbox', '--write');
  await rewrite('--write');
  expect(await run('relay', '--force', 'no inbox yet', '--write')).toMatchObject({
    warnings: [{ message: expect.stringContaining('Set OUTBOX_ORDER=aggregate') }],
  });
});
