import { readdirSync, readFileSync, statSync } from 'node:fs';
import path from 'node:path';
import { expect, it, vi } from 'vitest';
import { runMigration } from '../../../src/cli/migration/index.js';
import type { Dialect, TableRole } from '../../../src/sql/tables.js';
import { temporaryProject } from '../../project.js';

const printed: string[] = [];
vi.spyOn(process.stdout, 'write').mockImplementation((text) => printed.push(String(text)) > 0);

const composer = (
  packages: readonly string[],
  autoload: Readonly<Record<string, string>> = { 'App\\': 'src/' },
): string =>
  JSON.stringify({
    name: 'acme/shop',
    require: Object.fromEntries(
      ['doctrine/doctrine-migrations-bundle', ...packages].map((name) => [
        name.split('@')[0],
        name.split('@')[1] ?? '*',
      ]),
    ),
    autoload: { 'psr-4': autoload },
  });

/** The files that are new after the command, and what it said. */
async function migrate(
  files: Readonly<Record<string, string>>,
  { table = 'inbox', database }: { readonly table?: TableRole; readonly database?: Dialect } = {},
): Promise<{
  readonly code: number;
  readonly reasons: readonly string[];
  readonly written: Readonly<Record<string, string>>;
}> {
  const root = temporaryProject(files);
  printed.length = 0;
  const code = await runMigration(
    { cwd: root, table, write: true, quiet: true, format: 'json', ...(database === undefined ? {} : { database }) },
    () => 1_750_000_000_000,
  );
  const answer = JSON.parse(printed.join('')) as { readonly reasons: readonly { readonly code: string }[] };
  const present = readdirSync(root, { recursive: true, encoding: 'utf8' })
    .filter((name) => statSync(path.join(root, name)).isFile())
    .map((name) => name.replaceAll('\\', '/'))
    .filter((name) => !(name in files))
    .sort();
  return {
    code,
    reasons: answer.reasons.map((reason) => reason.code),
    written: Object.fromEntries(present.map((name) => [name, readFileSync(path.join(root, name), 'utf8')])),
  };
}

const onPostgres = {
  '.env':
    '# DATABASE_URL="sqlite:///%kernel.project_dir%/var/data.db"\nDATABASE_URL="postgresql://app:secret@127.0.0.1:5432/app?serverVersion=16"\n',
};

it('takes over namespace, base class, licence and the way SQL is written from the newest migration', async () => {
  const opening = '<?php\n\n/*\n * This file is part of Acme.\n */\n\n';
  const old = (version: string): string => `${opening}namespace Acme\\Migrations;

use Acme\\Database\\GuardedMigration;
use Doctrine\\DBAL\\Schema\\Schema;

class Version${version} extends GuardedMigration
{
  public function up(Schema $schema): void
  {
    $this->addSql('CREATE TABLE orders (id INT NOT NULL)');
  }
}
`;
  const { written } = await migrate({
    ...onPostgres,
    'composer.json': composer(['doctrine/dbal@^4']),
    'database/Version20240101000000.php': old('20240101000000'),
    'database/Version20300101000000.php': old('20300101000000'),
  });
  expect(written['database/Version20300101000001.php']).toMatchInlineSnapshot(`
    "<?php

    /*
     * This file is part of Acme.
     */

    namespace Acme\\Migrations;

    use Acme\\Database\\GuardedMigration;
    use Doctrine\\DBAL\\Platforms\\PostgreSQLPlatform;
    use Doctrine\\DBAL\\Schema\\Schema;

    class Version20300101000001 extends GuardedMigration
    {
      public function getDescription(): string
      {
        return 'Create inbox';
      }

      public function up(Schema $schema): void
      {
        $this->abortIf(!$this->connection->getDatabasePlatform() instanceof PostgreSQLPlatform, 'This migration is written for PostgreSQL.');

        // The primary key decides which of two deliveries does the work.
        $this->addSql('CREATE TABLE inbox (event_id UUID NOT NULL, consumer VARCHAR(190) NOT NULL, message_type VARCHAR(255) DEFAULT NULL, processed_at TIMESTAMP(0) WITHOUT TIME ZONE DEFAULT CURRENT_TIMESTAMP NOT NULL, duplicates INT DEFAULT 0 NOT NULL, last_duplicate_at TIMESTAMP(0) WITHOUT TIME ZONE DEFAULT NULL, PRIMARY KEY (event_id, consumer)) WITH (autovacuum_vacuum_scale_factor = 0.02, autovacuum_vacuum_threshold = 1000)');
      }

      public function down(Schema $schema): void
      {
        $this->abortIf(!$this->connection->getDatabasePlatform() instanceof PostgreSQLPlatform, 'This migration is written for PostgreSQL.');

        // Messages that are delivered again are processed again.
        $this->addSql('DROP TABLE inbox');
      }
    }
    "
  `);
  expect(Object.keys(written)).toEqual(['database/Version20300101000001.php', 'src/Entity/InboxMessage.php']);
});

it.each<[string, Readonly<Record<string, string>>, string, string]>([
  [
    "Symfony's bundle",
    {
      'config/packages/doctrine_migrations.yaml':
        "doctrine_migrations:\n    migrations_paths:\n        'App\\Migrations': '%kernel.project_dir%/src/Migrations'\n",
    },
    'src/Migrations/Version20250615150640.php',
    'App\\Migrations',
  ],
  [
    'folders by month',
    {
      'config/packages/doctrine_migrations.yaml':
        'doctrine_migrations: { migrations_paths: { DoctrineMigrations: migrations }, organize_migrations: BY_YEAR_AND_MONTH }\n',
    },
    'migrations/2025/06/Version20250615150640.php',
    'DoctrineMigrations',
  ],
  [
    'the bundle of version 2',
    {
      'app/config/config.yml':
        "doctrine_migrations:\n    dir_name: '%kernel.root_dir%/DoctrineMigrations'\n    namespace: Application\\Migrations\n",
    },
    'app/DoctrineMigrations/Version20250615150640.php',
    'Application\\Migrations',
  ],
  [
    'settings in PHP',
    {
      'migrations.php':
        "<?php\nreturn [\n    'migrations_paths' => [\n        'Shop\\\\Migrations' => __DIR__ . '/lib/migrations',\n    ],\n];\n",
    },
    'lib/migrations/Version20250615150640.php',
    'Shop\\Migrations',
  ],
  [
    'settings in JSON',
    { 'migrations.json': '{ "migrations_paths": { "Shop\\\\Migrations": "./db" } }' },
    'db/Version20250615150640.php',
    'Shop\\Migrations',
  ],
  ['no settings', {}, 'migrations/Version20250615150640.php', 'DoctrineMigrations'],
])('is where %s says', async (_, files, file, namespace) => {
  const { written } = await migrate({ ...onPostgres, 'composer.json': composer([]), ...files });
  expect(written[file]).toContain(`\nnamespace ${namespace};\n`);
});

it.each<[string, Readonly<Record<string, string>>, string, string]>([
  [
    'attributes by subject',
    {
      'src/Entity/Order/Order.php': '<?php\nnamespace App\\Entity\\Order;\n#[ORM\\Entity]\nclass Order\n{\n}\n',
      'config/packages/doctrine.yaml':
        "doctrine:\n    orm:\n        mappings:\n            App: { dir: '%kernel.project_dir%/src/Entity', prefix: 'App\\Entity' }\n",
    },
    'src/Entity/Outbox/InboxMessage.php',
    "    #[ORM\\Id]\n    #[ORM\\Column(name: 'event_id', type: 'guid')]\n    public string $eventId;\n",
  ],
  [
    'annotations without types',
    {
      'src/Model/Order.php':
        '<?php\n\nnamespace App\\Model;\n\n/**\n * @ORM\\Entity\n */\nclass Order\n{\n    /** @ORM\\Id */\n    private $id;\n}\n',
    },
    'src/Model/InboxMessage.php',
    '    /**\n     * @var string\n     *\n     * @ORM\\Id\n     * @ORM\\Column(name="event_id", type="guid")\n     */\n    public $eventId;\n',
  ],
  [
    'XML',
    {
      'config/packages/doctrine.yaml':
        "doctrine:\n    orm:\n        mappings:\n            Shop: { type: xml, dir: '%kernel.project_dir%/config/orm', prefix: 'App\\Domain' }\n",
    },
    'config/orm/InboxMessage.orm.xml',
    '    <entity name="App\\Domain\\InboxMessage" table="inbox">\n        <id name="eventId" column="event_id" type="guid"/>\n',
  ],
  [
    'XML without a type',
    {
      'config/orm/Order.orm.xml': '',
      'config/packages/doctrine.yaml':
        "doctrine: { orm: { mappings: { Shop: { dir: '%kernel.project_dir%/config/orm', prefix: 'App\\Domain' } } } }\n",
    },
    'config/orm/InboxMessage.orm.xml',
    '<entity name="App\\Domain\\InboxMessage"',
  ],
  [
    "attributes, and more of a bundle's XML files",
    {
      'src/Entity/Order.php': '<?php\nnamespace App\\Entity;\n#[ORM\\Entity]\nclass Order\n{\n}\n',
      'src/Shop/doctrine-mapping/Cart.orm.xml': '',
      'src/Shop/doctrine-mapping/Line.orm.xml': '',
    },
    'src/Entity/InboxMessage.php',
    'namespace App\\Entity;',
  ],
])('has its entity beside the others: %s', async (_, files, file, text) => {
  const { written } = await migrate({ ...onPostgres, 'composer.json': composer([]), ...files });
  expect(written[file]).toContain(text);
});

it('does not write entities for a mapping that Doctrine has given up', async () => {
  const files = {
    ...onPostgres,
    'composer.json': composer([]),
    'config/packages/doctrine.yaml':
      'doctrine: { orm: { mappings: { App: { type: yml, dir: config/orm, prefix: App } } } }\n',
  };
  expect(await migrate(files)).toEqual({ code: 1, reasons: ['unsupported-mapping'], written: {} });
});

it.each(['xml', 'yml', 'php'])('asks for a mapping if only a bundle registers the files *.orm.%s', async (type) => {
  const files = { ...onPostgres, 'composer.json': composer([]), [`src/Shop/doctrine-mapping/Order.orm.${type}`]: '' };
  expect(await migrate(files)).toEqual({ code: 1, reasons: ['unsupported-mapping'], written: {} });
});

it('does not extend a class of the project that asks for other methods than up and down', async () => {
  const other =
    "<?php\n\nnamespace DoctrineMigrations;\n\nuse App\\PerDatabase;\n\nfinal class Version20240101000000 extends PerDatabase\n{\n    public function getDescription(): string\n    {\n        return '';\n    }\n\n    public function postgreSQLUp(Schema $schema): void\n    {\n    }\n}\n";
  const { written } = await migrate({
    ...onPostgres,
    'composer.json': composer([]),
    'migrations/Version20240101000000.php': other,
  });
  expect(written['migrations/Version20250615150640.php']).toContain(
    'final class Version20250615150640 extends AbstractMigration\n',
  );
});

it('keeps ids as bytes on MySQL, with a type that the project has', async () => {
  const mysql = { '.env': 'DATABASE_URL=mysql://root@127.0.0.1/shop?serverVersion=8.4.0&charset=utf8mb4\n' };
  const asText = {
    'config/packages/doctrine.yaml': 'doctrine: { orm: {} }\n',
    'config/packages/ramsey_uuid_doctrine.yaml':
      'doctrine: { dbal: { types: { uuid: Ramsey\\Uuid\\Doctrine\\UuidType } } }\n',
  };
  for (const files of [
    { 'composer.json': composer([]) },
    { ...asText, 'composer.json': composer(['ramsey/uuid-doctrine', 'symfony/uid']) },
  ])
    expect((await migrate({ ...mysql, ...files })).written['src/Entity/InboxMessage.php']).toContain("type: 'binary'");
  const ramsey = await migrate({
    ...mysql,
    'composer.json': composer(['ramsey/uuid-doctrine', 'doctrine/dbal@^3']),
    'config/packages/doctrine.yaml':
      'doctrine: { dbal: { types: { uuid_binary: Ramsey\\Uuid\\Doctrine\\UuidBinaryType } } }\n',
  });
  expect(ramsey.written['migrations/Version20250615150640.php']).toContain(
    "event_id BINARY(16) NOT NULL COMMENT '(DC2Type:uuid_binary)',",
  );
  expect(ramsey.written['migrations/Version20250615150640.php']).toContain('consumer VARBINARY(190) NOT NULL,');
  expect(ramsey.written['src/Entity/InboxMessage.php']).toContain(
    "    #[ORM\\Column(name: 'event_id', type: 'uuid_binary')]\n    public UuidInterface $eventId;\n",
  );
});

it('asks for MySQL or MariaDB where the address has no version', async () => {
  const files = { 'composer.json': composer(['symfony/uid']), '.env': 'DATABASE_URL=mysql://root@127.0.0.1/shop\n' };
  expect((await migrate(files)).reasons).toEqual(['unknown-database']);
  expect(
    (await migrate({ ...files, '.env': 'DATABASE_URL=mysql://root@127.0.0.1/shop?serverVersion=10.11.2-MariaDB\n' }))
      .written['migrations/Version20250615150640.php'],
  ).toContain('utf8mb4_nopad_bin');
});

it('does not take the name of another table that a migration makes, by SQL or by the schema', async () => {
  const migration = (line: string): string =>
    `<?php\nnamespace DoctrineMigrations;\nfinal class Version20240101000000 extends AbstractMigration\n{\n    public function up(Schema $schema): void\n    {\n        ${line}\n    }\n}\n`;
  for (const line of [
    "$this->addSql('CREATE TABLE inbox (event_id UUID NOT NULL)');",
    "$table = $schema->createTable('inbox');",
  ]) {
    const { code, reasons, written } = await migrate({
      ...onPostgres,
      'composer.json': composer([]),
      'migrations/Version20240101000000.php': migration(line),
    });
    expect([code, reasons]).toEqual([0, ['table-only', 'other-table']]);
    expect(written['migrations/Version20250615150640.php']).toContain('CREATE TABLE outboxify_inbox ');
    expect(Object.keys(written)).toContainEqual(expect.stringMatching(/\/OutboxifyInboxMessage\.php$/));
  }
});
