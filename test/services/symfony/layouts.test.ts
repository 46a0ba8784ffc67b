import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { describe, expect, inject, it } from 'vitest';
import { php, Shop } from './runtime/shop.js';
import { isHere } from '../target.js';

const FRAMEWORK = 'Symfony\\Bundle\\FrameworkBundle\\FrameworkBundle';
const DOCTRINE = 'Doctrine\\Bundle\\DoctrineBundle\\DoctrineBundle';
/** Symfony 8 has no lazy objects of its own. */
const lazyObjects = inject('symfony') === '8.1' ? '[enableNativeLazyObjects, [true]]' : '';

function kernel(name: string, bundles: readonly string[], body: string): Record<string, string> {
  return {
    [`apps/${name}/${name}Kernel.php`]: String.raw`<?php
use Symfony\Component\DependencyInjection\Loader\Configurator\ContainerConfigurator;

class ${name}Kernel extends Symfony\Component\HttpKernel\Kernel
{
    use Symfony\Bundle\FrameworkBundle\Kernel\MicroKernelTrait;

    public function registerBundles(): iterable { return [${bundles.map((each) => `new ${each}()`).join(', ')}]; }
    public function getCacheDir(): string { return __DIR__.'/var/cache'; }
    ${body}
}
`,
  };
}

function importing(...paths: readonly string[]): string {
  return `protected function configureContainer(ContainerConfigurator $container): void
    {
        ${paths.map((each) => `$container->import(__DIR__.'/${each}');`).join('\n        ')}
    }`;
}

/** Adds kernels beside the shop's own, which share its `src`. `KERNEL` selects one. */
function addKernels(root: string): void {
  const read = (file: string): string => readFileSync(path.join(root, file), 'utf8');
  const [framework, doctrine] = [read('config/packages/framework.yaml'), read('config/packages/doctrine.yaml')];
  const services = read('config/services.yaml').replaceAll('../src', '../../../src');
  const fewServices = services.replace(
    'exclude: [',
    "exclude: ['../../../src/{Bus,Handlers.php,ScenarioCommand.php}', ",
  );
  const files = {
    'bin/console': read('bin/console')
      .replace('exit(', `if ($name = getenv('KERNEL')) require "apps/$name/{$name}Kernel.php";\nexit(`)
      .replace('Acme\\Shop\\Kernel', '($name ? "{$name}Kernel" : Acme\\Shop\\Kernel::class)'),
    ...kernel('Nested', [FRAMEWORK, DOCTRINE], "private function getConfigDir(): string { return __DIR__.'/config'; }"),
    'apps/Nested/config/packages/all.yaml': framework + doctrine,
    'apps/Nested/config/services.yaml': services,
    ...kernel('Picky', [FRAMEWORK, DOCTRINE], importing('etc/app.yaml')),
    'apps/Picky/etc/app.yaml': framework + doctrine + services,
    ...kernel('HandBuilt', [FRAMEWORK], importing('config/services.yaml')),
    'apps/HandBuilt/config/services.yaml': String.raw`${framework.replace('middleware: [doctrine_transaction]', '').replace('doctrine://', 'file://')}${services}
    Doctrine\ORM\EntityManager:
        autowire: false
        arguments:
            - !service { class: Doctrine\DBAL\Connection, factory: [Doctrine\DBAL\DriverManager, getConnection], arguments: ['%env(json:CONNECTION)%'] }
            - !service { class: Doctrine\ORM\Configuration, factory: [Doctrine\ORM\ORMSetup, createAttributeMetadataConfiguration], arguments: [[], true], calls: [${lazyObjects}] }
`,
    ...kernel('NoDoctrine', [FRAMEWORK], importing('config/*.yaml')),
    'apps/NoDoctrine/config/services.yaml': `framework: { secret: none }\n${fewServices}`,
    ...kernel('NoMessenger', [FRAMEWORK, DOCTRINE], importing('config/*.{php,yaml}')),
    'apps/NoMessenger/config/bundles.yaml': `framework: { secret: none, messenger: false }\n${doctrine}`,
    'apps/NoMessenger/config/services.php': String.raw`<?php
return static function (Symfony\Component\DependencyInjection\Loader\Configurator\ContainerConfigurator $container): void {
    $container->services()->defaults()->autowire()->autoconfigure()
        ->load('Acme\\Shop\\', '../../../src/')->exclude('../../../src/{Bus,Entity,Message,*.php}');
};
`,
  };
  for (const [file, text] of Object.entries(files)) {
    mkdirSync(path.dirname(path.join(root, file)), { recursive: true });
    writeFileSync(path.join(root, file), text);
  }
}

describe.skipIf(!php.available || !isHere.postgresql)('a project with six kernels', () => {
  it('stores messages in each that has Doctrine and Messenger, and the others still boot', async () => {
    const shop = await Shop.create('postgresql', { prepare: addKernels });
    const { hostname: host, port, username: user, password, pathname } = new URL(shop.database.url);
    const CONNECTION = JSON.stringify({ driver: 'pdo_pgsql', host, port, user, password, dbname: pathname.slice(1) });

    for (const KERNEL of ['', 'Nested', 'Picky', 'HandBuilt'])
      await shop.run('$this->outbox->dualPublish([Invoice::class], fn () => $this->send(new Invoice(1, [])));', {
        KERNEL,
        CONNECTION,
      });
    await shop.relay({ KERNEL: 'HandBuilt', CONNECTION });

    expect((await shop.rows()).map(({ status }) => status)).toEqual(Array(4).fill('sent'));
    for (const KERNEL of ['NoDoctrine', 'NoMessenger'])
      expect(await shop.console(['list'], { KERNEL })).not.toContain('app:outbox');
    expect(await shop.outboxify('update')).toContain('up to date');
  });
});
