import { expect, test } from 'vitest';
import { temporaryProject } from '../project.js';
import { outboxify } from './in-process.js';

const symfony = {
  'composer.json': JSON.stringify({
    name: 'acme/shop',
    require: {
      'doctrine/orm': '^3',
      'doctrine/doctrine-migrations-bundle': '^3',
      'symfony/doctrine-messenger': '7.2.*',
      'symfony/uid': '7.2.*',
    },
  }),
  '.env':
    'DATABASE_URL="postgresql://app:sesame-open@127.0.0.1:5432/app?serverVersion=16"\nMESSENGER_TRANSPORT_DSN=doctrine://default\n',
  'migrations/Version20240101000000.php':
    '<?php\n\nnamespace DoctrineMigrations;\n\nfinal class Version20240101000000 extends AbstractMigration\n{\n    public function up(Schema $schema): void\n    {\n    }\n}\n',
};

test('a project with nothing but a composer.json has its tables written and checked', async () => {
  const root = temporaryProject(symfony);
  const init = await outboxify(['init'], { cwd: root });
  expect(init).toMatchObject({
    code: 0,
    stdout: expect.stringMatching(
      /^shop .*\n +ORM +doctrine\n[^]*database +postgresql\n +migrations +migrations\n[^]*Next: .* 'outboxify migration outbox --write'\.\n$/,
    ),
  });
  expect(`${init.stdout}${init.stderr}`).not.toContain('sesame-open');
  expect(await outboxify(['migration', 'outbox', '--write'], { cwd: root })).toMatchObject({
    code: 0,
    stdout: expect.stringMatching(
      /^created {2}migrations\/Version\d{14}\.php\ncreated {2}src\/Entity\/OutboxMessage\.php\n$/,
    ),
  });
  expect(await outboxify(['migration', 'outbox', '--write'], { cwd: root })).toMatchObject({
    code: 0,
    stdout: expect.stringContaining('nothing to do'),
  });
  expect(await outboxify(['check'], { cwd: root })).toMatchObject({ code: 0 });
});

test('Messenger is no alternative where its messages go to a broker', async () => {
  const root = temporaryProject({
    ...symfony,
    '.env':
      'DATABASE_URL=sqlite:///data.db\n# MESSENGER_TRANSPORT_DSN=doctrine://default\nMESSENGER_TRANSPORT_DSN=amqp://localhost\n',
  });
  expect((await outboxify(['init'], { cwd: root })).stderr).not.toContain('symfony/messenger');
});

test('a folder with nothing but migrations in SQL is checked', async () => {
  const root = temporaryProject({
    'migrations/001_inbox.sql':
      'CREATE TABLE inbox (event_id uuid NOT NULL, consumer varchar(255) NOT NULL, processed_at timestamptz NOT NULL DEFAULT now(), duplicates int NOT NULL DEFAULT 0, last_duplicate_at timestamptz);\n',
  });
  expect(await outboxify(['check'], { cwd: root })).toMatchObject({
    code: 1,
    stdout: expect.stringMatching(/^error {2}migrations\/001_inbox\.sql:1 {2}inbox-unique\n/),
  });
});
