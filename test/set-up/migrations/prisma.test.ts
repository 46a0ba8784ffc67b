import { describe, expect, it } from 'vitest';
import { planMigration, type MigrationPlan } from '../../../src/set-up/add-table/plan.js';
import type { Config } from '../../../src/core/config.js';
import { resolveServices } from '../../../src/workspace/services.js';
import { memoryWorkspace } from '../../../src/workspace/workspace.js';

const config: Config = {
  schemaVersion: 1,
  exclude: [],
  publishers: [],
  writers: [],
  tables: { outbox: 'outbox', inbox: 'inbox', schema: null },
  services: [],
};
const manifest = JSON.stringify({ name: 'app', devDependencies: { prisma: '^6.0.0' } });
const datasource = (more = '', provider = 'postgresql'): string =>
  `datasource db {\n  provider = "${provider}"\n  url      = env("DATABASE_URL")\n${more}}\n`;
const orders = 'model Order {\n  id        Int      @id\n  createdAt DateTime @map("created_at")\n}\n';

function plan(
  files: Record<string, string>,
  tables: Partial<Config['tables']> = {},
  role: 'outbox' | 'inbox' = 'inbox',
): MigrationPlan {
  const workspace = memoryWorkspace({ 'package.json': manifest, ...files });
  const [service] = resolveServices(workspace, config);
  if (service === undefined) throw new Error('no service');
  return planMigration({
    workspace,
    service,
    role,
    name: null,
    now: 1_750_000_000_000,
    tool: null,
    database: null,
    live: null,
    isConcurrent: false,
    config: { ...config, tables: { ...config.tables, ...tables } },
  });
}

const written = ({ changes }: MigrationPlan): Record<string, string> =>
  Object.fromEntries(changes.map(({ file, after }) => [file, after ?? '']));
const refused = ({ refusals }: MigrationPlan): readonly string[] => refusals.map(({ code }) => code);
const notes = ({ followUps }: MigrationPlan): readonly string[] => followUps.map(({ code }) => code);

describe('Prisma', () => {
  it('gets a model at the end of its schema, and a migration in a folder of its own', () => {
    const history = {
      'prisma/migrations/migration_lock.toml': 'provider = "postgresql"\n',
      'prisma/migrations/20240101000000_first/migration.sql': 'SELECT 1;\n',
    };
    expect(written(plan({ 'prisma/schema.prisma': `${datasource()}\n${orders}`, ...history }))).toMatchInlineSnapshot(`
      {
        "prisma/migrations/20250615150640_create_inbox/migration.sql": "-- The primary key decides which of two deliveries does the work.
      CREATE TABLE "inbox" (
        "event_id" uuid NOT NULL,
        "consumer" character varying(190) NOT NULL,
        "message_type" character varying(255),
        "processed_at" timestamp with time zone NOT NULL DEFAULT clock_timestamp(),
        "duplicates" integer NOT NULL DEFAULT 0,
        "last_duplicate_at" timestamp with time zone,
        CONSTRAINT "uq_inbox_event_consumer" PRIMARY KEY ("event_id", "consumer")
      ) WITH (autovacuum_vacuum_scale_factor = 0.02, autovacuum_vacuum_threshold = 1000);
      -- To undo it: DROP TABLE "inbox";
      ",
        "prisma/schema.prisma": "datasource db {
        provider = "postgresql"
        url      = env("DATABASE_URL")
      }

      model Order {
        id        Int      @id
        createdAt DateTime @map("created_at")
      }

      /// A message that a consumer has processed. Declared so that \`prisma migrate\` leaves table, key and index as they are.
      model Inbox {
        eventId         String    @map("event_id") @db.Uuid
        consumer        String    @db.VarChar(190)
        messageType     String?   @map("message_type") @db.VarChar(255)
        processedAt     DateTime  @default(dbgenerated("clock_timestamp()")) @map("processed_at") @db.Timestamptz(6)
        duplicates      Int       @default(0)
        lastDuplicateAt DateTime? @map("last_duplicate_at") @db.Timestamptz(6)

        @@id([eventId, consumer], map: "uq_inbox_event_consumer")
        @@map("inbox")
      }
      ",
      }
    `);
  });

  it.each([
    [
      'names fields as the database does, where the others are so',
      'model orders {\n  id         Int      @id\n  created_at DateTime\n}\n',
      /^model inbox \{\n {2}event_id +String +@db\.Uuid\n[^]*@@id\(\[event_id, consumer\], map: "uq_inbox_event_consumer"\)\n\}/m,
    ],
    [
      'takes another name where its own is taken',
      'model Inbox {\n  id Int @id\n\n  @@map("mails")\n}\n',
      /^model InboxMessages \{[^]*@@map\("inbox"\)/m,
    ],
  ])('%s', (_, models, expected) => {
    expect(written(plan({ 'prisma/schema.prisma': `${datasource()}\n${models}` }))['prisma/schema.prisma']).toMatch(
      expected,
    );
  });

  it('gets a file of its own where the schema is a folder, and keeps the ends of lines where it is a file', () => {
    const folder = {
      'db/schema/main.prisma': datasource(),
      'db/schema/models/order.prisma': orders,
      'prisma.config.ts':
        "import path from 'node:path';\nexport default { schema: path.join('db', 'schema'), migrations: { path: 'db/migrations' } };\n",
    };
    expect(Object.keys(written(plan(folder)))).toEqual([
      'db/migrations/20250615150640_create_inbox/migration.sql',
      'db/migrations/migration_lock.toml',
      'db/schema/models/inbox.prisma',
    ]);
    const crlf =
      written(plan({ 'prisma/schema.prisma': datasource().replaceAll('\n', '\r\n') }))['prisma/schema.prisma'] ?? '';
    expect(crlf.replaceAll('\r\n', '')).not.toContain('\n');
  });

  it.each(['prisma7.config.ts', '.config/prisma7.mjs'])("reads %s before Prisma 8's configuration", (file) => {
    const configure = (folder: string): string => `export default { migrations: { path: '${folder}' } };\n`;
    const files = {
      'prisma/schema.prisma': datasource(),
      'prisma.config.ts': configure('next'),
      [file]: configure('db'),
    };
    expect(Object.keys(written(plan(files)))[0]).toMatch(/^db\/\d+_create_inbox/);
  });

  it('has a way back in a file where the project keeps such', () => {
    const files = written(
      plan({
        'prisma/schema.prisma': datasource(),
        'prisma/migrations/20240101000000_first/migration.sql': 'SELECT 1;\n',
        'prisma/migrations/20240101000000_first/down.sql': 'SELECT 1;\n',
      }),
    );
    expect(files['prisma/migrations/20250615150640_create_inbox/down.sql']).toContain('DROP TABLE "inbox";');
    expect(files['prisma/migrations/20250615150640_create_inbox/migration.sql']).not.toContain('To undo it');
  });

  it('is told the schema of the database as its datasource has them', () => {
    const listed = datasource('  schemas  = ["public", "messaging"]\n');
    expect(
      written(plan({ 'prisma/schema.prisma': listed }, { schema: 'messaging' }))['prisma/schema.prisma'],
    ).toContain('  @@schema("messaging")\n');
    expect(refused(plan({ 'prisma/schema.prisma': listed }))).toEqual(['schema-needed']);
    expect(refused(plan({ 'prisma/schema.prisma': datasource() }, { schema: 'messaging' }))).toEqual([
      'schema-not-listed',
    ]);
  });

  it('refuses what it would have to guess', () => {
    expect(
      refused(
        plan({ 'prisma/schema.prisma': `${datasource()}\nmodel Received {\n  id Int @id\n\n  @@map("inbox")\n}\n` }),
      ),
    ).toEqual(['model-exists']);
    expect(refused(plan({ 'a/schema.prisma': datasource(), 'b/schema.prisma': datasource() }))).toEqual([
      'several-prisma-schemas',
    ]);
    expect(refused(plan({ 'prisma/schema.prisma': datasource('', 'mysql') }))).toEqual(['unknown-database']);
    for (const tables of [{ partitions: 'pg_partman' }, { partialIndex: true }] as const)
      expect(refused(plan({ 'prisma/schema.prisma': datasource() }, tables, 'outbox'))).toEqual([
        'option-not-possible',
      ]);
    const onMongodb = plan({ 'prisma/schema.prisma': datasource('', 'mongodb') });
    expect(refused(onMongodb)).toEqual(['unsupported-database']);
    expect(JSON.stringify(onMongodb)).not.toContain('--database postgresql');
  });

  it('takes the schema whose models the service writes', () => {
    const result = plan({
      'prisma/audit/schema.prisma': `${datasource('', 'mysql')}\nmodel Entry {\n  id Int @id\n}\n`,
      'prisma/reports/schema.prisma': `${datasource()}\nmodel Total {\n  id Int @id\n}\n`,
      'prisma/shop/schema.prisma': `${datasource()}\n${orders}`,
      'src/report.ts': 'await reports.total.create({});\nawait reports.total.update({});\n',
      'src/place.ts': "await shop.order.create({});\nawait queue.add('placed', {});\n",
    });
    expect(Object.keys(written(result)).filter((file) => file.endsWith('.prisma'))).toEqual([
      'prisma/shop/schema.prisma',
    ]);
    expect(notes(result)).toContain('schema-chosen');
  });

  it('takes the copy of a schema that is for the database of the settings, and asks without them', () => {
    const copies = {
      'prisma/mysql-schema.prisma': `${datasource('', 'mysql')}\n${orders}`,
      'prisma/bouncer-schema.prisma': `${datasource()}\n${orders}`,
      'prisma/postgresql-schema.prisma': `${datasource()}\n${orders}`,
      'prisma/postgresql-migrations/20240101000000_init/migration.sql': 'CREATE TABLE "Order" ();',
    };
    const manifest = { 'package.json': '{ "dependencies": { "@prisma/client": "6" } }' };
    expect(refused(plan({ ...manifest, ...copies }))).toEqual(['unknown-database']);
    const result = plan({ ...manifest, ...copies, 'compose.yaml': 'services:\n  db:\n    image: postgres:16\n' });
    expect(Object.keys(written(result))).toEqual(
      expect.arrayContaining([
        'prisma/postgresql-schema.prisma',
        expect.stringMatching(/^prisma\/postgresql-migrations\/\d+_create_inbox\//),
      ]),
    );
  });

  it('says what to do where the database has no history of migrations', () => {
    expect(notes(plan({ 'prisma/schema.prisma': `${datasource()}\n${orders}` }))).toEqual(['no-history', 'table-only']);
    expect(notes(plan({ 'prisma/schema.prisma': datasource() }))).toEqual(['table-only']);
  });
});
