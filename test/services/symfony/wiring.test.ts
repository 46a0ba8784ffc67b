import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import { php, Shop, type ShopOptions } from './runtime/shop.js';
import { isHere, type Dialect } from '../target.js';

function edit(root: string, file: string, change: (text: string) => string): void {
  writeFileSync(path.join(root, file), change(readFileSync(path.join(root, file), 'utf8')));
}

/** Replaces every YAML file with PHP that says the same. */
function toPhpConfig(root: string): void {
  for (const name of ['doctrine', 'framework']) {
    const file = path.join(root, `config/packages/${name}.yaml`);
    const settings = JSON.stringify((parse(readFileSync(file, 'utf8')) as Record<string, unknown>)[name]);
    rmSync(file);
    writeFileSync(
      file.replace(/yaml$/, 'php'),
      `<?php\n$container->loadFromExtension('${name}', json_decode(<<<'JSON'\n${settings}\nJSON, true));\n`,
    );
  }
  const configure = `private function configureContainer(\\Symfony\\Component\\DependencyInjection\\Loader\\Configurator\\ContainerConfigurator $container): void
    {
        $container->import('../config/packages/*.php');
        $container->import('../config/services.php');
    }`;
  edit(root, 'src/Kernel.php', (text) => text.replace('use MicroKernelTrait;', (use) => `${use}\n    ${configure}`));
  rmSync(path.join(root, 'config/services.yaml'));
  writeFileSync(
    path.join(root, 'config/services.php'),
    String.raw`<?php
return static function (Symfony\Component\DependencyInjection\Loader\Configurator\ContainerConfigurator $container): void {
    $container->services()->defaults()->autowire()->autoconfigure()->load('Acme\\Shop\\', '../src/')->exclude('../src/{Entity,Message,Kernel.php}');
};
`,
  );
}

const makeServicesPublic = (root) =>
  edit(root, 'config/services.yaml', (text) => text.replace('autowire: true', 'autowire: true\n        public: true'));

const projects: readonly (readonly [string, Dialect, ShopOptions])[] = [
  ['PHP configuration, on MySQL', 'mysql', { prepare: toPhpConfig }],
  [
    'no resource for the outbox folder',
    'postgresql',
    {
      prepare: (root) =>
        edit(root, 'config/services.yaml', (text) => text.replace('exclude: [', "exclude: ['../src/Outbox/', ")),
    },
  ],
  [
    "public services, its own schema and table names, and Debezium's columns",
    'postgresql',
    {
      prepare: makeServicesPublic,
      flags: {
        outbox: ['--schema', 'events', '--table', 'Outgoing', '--columns', 'debezium'],
        inbox: ['--table', 'received'],
      },
    },
  ],
  ['public services', 'sqlite', { prepare: makeServicesPublic }],
  ['SQLite', 'sqlite', {}],
];

describe.skipIf(!php.available)('the generated PHP is wired into a project', () => {
  it('that only consumes, and has the inbox alone', async () => {
    const shop = await Shop.create('sqlite');
    for (const file of [
      'src/Outbox',
      'config/packages/outbox.yaml',
      'src/ScenarioCommand.php',
      'src/Handlers.php',
      'var/cache',
    ])
      rmSync(path.join(shop.root, file), { recursive: true });
    await shop.outboxify('migration', 'inbox', '--database', 'sqlite', '--write');
    expect(await shop.console(['lint:container'])).toContain('[OK]');
    expect(await shop.console(['app:inbox:purge', '--days=1'])).toContain('Deleted 0');
    expect(await shop.console(['app:outbox:test'])).toBe('ok      duplicate\n');
  });

  for (const [name, dialect, options] of projects) {
    it.skipIf(!isHere[dialect])(`with ${name}`, async () => {
      const shop = await Shop.create(dialect, options);
      expect(await shop.console(['lint:container'])).toContain('[OK]');
      const handled = await shop.run(`
        $this->outbox->dualPublish([Invoice::class], fn () => $this->send(new Invoice(1, ['z' => '🎉', 'a' => 0.1 + 0.2])));
        $handle = fn () => $this->inbox->handleOnce(new OrderPlaced(1, '018f2b6a-0000-4000-8000-000000000001'), 'billing', fn () => 1);
        return [$handle(), $handle()];`);
      expect(handled).toEqual([1, null]);
      const [legacy] = shop.sent();
      expect(await shop.outboxify('ops', 'show', legacy?.eventId ?? '')).toMatch(/Invoice {2}order 1/);
      await shop.console(['app:outbox:test']);
      if (dialect === 'sqlite') return; // it has no relay
      await shop.relay();
      expect(shop.sent()).toEqual([legacy, legacy]);
    });
  }
});
