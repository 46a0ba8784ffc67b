import { execFileSync } from 'node:child_process';
import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { afterEach, describe, expect, it, vi } from 'vitest';
import { runRelay } from '../../src/cli/relay/index.js';
import { runStatus } from '../../src/cli/status/index.js';
import type { ChangeOutcome } from '../../src/core/outcome.js';
import { analysingOnce } from '../analyse-once.js';
import { temporaryProject } from '../project.js';

const route = "'parcel.sent': { transport: 'nest', client: 'PARCELS_CLIENT', pattern: 'parcel.sent' }";
const routesFile = (entries: string): string =>
  `export type Route = object;\nexport const routes = { ${entries} } satisfies Record<string, Route>;\n`;
const subscriber = (guard: string): string => `import { Controller } from '@nestjs/common';
import { EventPattern } from '@nestjs/microservices';
import type { DataSource } from 'typeorm';
import { isFirstDelivery } from './outbox/inbox';
@Controller()
export class LabelsController {
  constructor(private readonly dataSource: DataSource) {}
  @EventPattern('parcel.sent')
  async onSent(data: object): Promise<void> {
    await this.dataSource.transaction(async (manager) => {
      ${guard}
      await manager.query('INSERT INTO labels DEFAULT VALUES');
    });
  }
}
`;
const inbox =
  "import type { EntityManager } from 'typeorm';\nexport async function isFirstDelivery(manager: EntityManager, message: unknown, consumer: string): Promise<boolean> { return true; }\n";
const guard = "if (!(await isFirstDelivery(manager, data, 'labels'))) return;";

const files = {
  'package.json': JSON.stringify({
    name: '@acme/parcels',
    private: true,
    dependencies: { typeorm: '^0.3.27', pg: '^8', '@nestjs/core': '^11', '@nestjs/microservices': '^11' },
  }),
  'tsconfig.json': JSON.stringify({
    compilerOptions: { outDir: 'dist', module: 'commonjs', experimentalDecorators: true },
  }),
  'src/main.ts':
    "import { NestFactory } from '@nestjs/core';\nimport { ParcelsModule } from './parcels.module';\nvoid NestFactory.create(ParcelsModule);\n",
  'src/parcels.module.ts': 'export class ParcelsModule {}\n',
  'src/outbox/routes.ts': routesFile(route),
  'src/outbox/inbox.ts': inbox,
  'src/labels.controller.ts': subscriber(guard),
};

/** Runs the command; answers its exit code and what it printed to standard output. */
async function relay(cwd: string, options: object = {}): Promise<{ code: number; text: string }> {
  let text = '';
  const write = vi.spyOn(process.stdout, 'write').mockImplementation((chunk) => {
    text += String(chunk);
    return true;
  });
  try {
    return { code: await analysingOnce(() => runRelay({ cwd, color: false, quiet: true, ...options })), text };
  } finally {
    write.mockRestore();
  }
}

async function relayJson(cwd: string, options: object = {}): Promise<ChangeOutcome & { code: number }> {
  const { code, text } = await relay(cwd, { format: 'json', ...options });
  return { ...(JSON.parse(text) as ChangeOutcome), code };
}

describe('outboxify relay', () => {
  afterEach(() => vi.restoreAllMocks());

  it('writes nothing without --write, and prints a patch that git applies', async () => {
    const cwd = temporaryProject(files);
    const outcome = await relayJson(cwd);
    expect(outcome).toMatchObject({ code: 0, outcome: 'dry-run', reasons: [] });
    expect(existsSync(path.join(cwd, 'src/outbox/relay'))).toBe(false);
    writeFileSync(path.join(cwd, 'relay.patch'), outcome.patch);
    execFileSync('git', ['apply', 'relay.patch'], { cwd });
    for (const file of outcome.files) expect(existsSync(path.join(cwd, file.path))).toBe(true);
    expect((await relayJson(cwd, { write: true })).files).toEqual([
      { path: 'src/outbox/.generated.json', change: 'created' },
    ]);
    expect(await relayJson(cwd, { write: true })).toMatchObject({ outcome: 'nothing-to-do' });
  });

  it('warns, as status does, about a route whose transport confirms nothing', async () => {
    const cwd = temporaryProject({
      ...files,
      'src/parcels.module.ts': `import { ClientsModule, Transport } from '@nestjs/microservices';
        ClientsModule.register([{ name: 'PARCELS_CLIENT', transport: Transport.REDIS }]);
        export class ParcelsModule {}`,
    });
    const warning = "'parcel.sent' goes through the Nest client 'PARCELS_CLIENT' over Redis Pub/Sub";
    expect((await relay(cwd, { write: true })).text).toContain(warning);
    const write = vi.spyOn(process.stdout, 'write').mockReturnValue(true);
    await runStatus({ cwd, color: false, quiet: true });
    expect(write.mock.calls.join('')).toContain(warning);
  });

  it('writes the relay for the application that is there, and units that carry its name', async () => {
    const cwd = temporaryProject(files);
    const { code, text } = await relay(cwd, { write: true });
    expect(code).toBe(0);
    expect(text).toContain('created  src/outbox/relay/main.ts');
    const read = (file: string): string => readFileSync(path.join(cwd, file), 'utf8');
    expect(read('src/outbox/relay/main.ts')).toContain("import { ParcelsModule } from '../../parcels.module';");
    expect(read('src/outbox/relay/publishers.ts')).not.toContain('amqp');
    expect(read('deploy/outbox-relay.service')).toContain('node dist/outbox/relay/main.js');
    expect(read('deploy/outbox-relay.service')).toContain('parcels-outbox-relay');
  });

  it('writes one that stands by itself for a service on MongoDB, and no connector', async () => {
    const cwd = temporaryProject({
      'package.json': JSON.stringify({
        name: 'parcels',
        private: true,
        dependencies: { mongoose: '^9', amqplib: '^0.10' },
      }),
      'src/main.ts': "import mongoose from 'mongoose';\nvoid mongoose.connect('');\n",
      'src/outbox/routes.ts': routesFile("'parcel.sent': { transport: 'amqp', queue: 'parcels' }"),
    });
    await expect(relay(cwd, { with: ['module'] })).rejects.toMatchObject({ code: 'option-not-possible' });
    expect((await relay(cwd, { write: true, with: ['wake-up'] })).code).toBe(0);
    const read = (file: string): string => readFileSync(path.join(cwd, 'src/outbox/relay', file), 'utf8');
    expect(read('open-database.ts')).toContain("import type { Database } from '@outboxify/runtime/database';");
    expect(read('parts.ts')).toContain("import { openDatabase } from './open-database';");
    expect(existsSync(path.join(cwd, 'src/outbox/relay/relay.module.ts'))).toBe(false);
    await expect(relay(cwd, { cdc: 'debezium' })).rejects.toMatchObject({ code: 'unsupported-stack' });
  });

  it('opens the database by the variable that the service reads, and names it wherever it says what to set', async () => {
    const cwd = temporaryProject({
      'package.json': JSON.stringify({ name: 'parcels', private: true, dependencies: { pg: '^8', amqplib: '^0.10' } }),
      'src/database.ts':
        "import { Pool } from 'pg';\nexport const pool = new Pool({ connectionString: process.env.PARCELS_DB });\n",
      'src/outbox/routes.ts': routesFile("'parcel.sent': { transport: 'amqp', queue: 'parcels' }"),
    });
    const notes = vi.spyOn(process.stderr, 'write').mockReturnValue(true);
    expect((await relay(cwd, { write: true, quiet: false })).code).toBe(0);
    expect(notes.mock.calls.join('')).toContain('set PARCELS_DB to the URL');
    const read = (file: string): string => readFileSync(path.join(cwd, file), 'utf8');
    expect(read('src/outbox/relay/main.ts')).toContain("databaseVariable: 'PARCELS_DB'");
    expect(read('deploy/outbox-relay.service')).toMatch(/^(?!.*\bDATABASE_URL\b).*\bPARCELS_DB\b/s);
  });

  it('leaves files alone that were edited since, and writes those that are gone', async () => {
    const cwd = temporaryProject(files);
    await relay(cwd, { write: true });
    const [main, finder] = ['src/outbox/relay/main.ts', 'src/outbox/relay/find-database.ts'].map((file) =>
      path.join(cwd, file),
    );
    writeFileSync(main ?? '', '// ours\n');
    rmSync(finder ?? '');
    expect((await relayJson(cwd, { write: true })).files).toEqual([
      { path: 'src/outbox/relay/find-database.ts', change: 'created' },
    ]);
    expect(readFileSync(main ?? '', 'utf8')).toBe('// ours\n');
  });

  it('refuses to replace a file that somebody else wrote, naming it, and leaves all as they are', async () => {
    const cwd = temporaryProject({ ...files, 'src/outbox/relay/main.ts': '// ours\n' });
    const own = path.join(cwd, 'src/outbox/relay/main.ts');
    expect(await relayJson(cwd, { write: true })).toMatchObject({
      code: 1,
      outcome: 'refused',
      files: [],
      reasons: [{ code: 'file-exists', message: expect.stringContaining("'src/outbox/relay/main.ts'") as string }],
    });
    expect(readFileSync(own, 'utf8')).toBe('// ours\n');
  });

  it('refuses while a subscriber of a recorded event has no inbox, unless forced with a reason', async () => {
    const cwd = temporaryProject({ ...files, 'src/labels.controller.ts': subscriber('') });
    const refused = await relayJson(cwd, { write: true });
    expect(refused).toMatchObject({
      code: 1,
      outcome: 'refused',
      reasons: [
        {
          code: 'subscriber-without-inbox',
          message: expect.stringContaining("'LabelsController.onSent' (src/labels.controller.ts:") as string,
        },
      ],
    });
    expect(existsSync(path.join(cwd, 'src/outbox/relay'))).toBe(false);
    const forced = await relayJson(cwd, { write: true, force: 'labels are idempotent by parcel' });
    expect(forced).toMatchObject({ code: 0, outcome: 'written', reasons: [{ code: 'subscriber-without-inbox' }] });
  });

  it("formats with the project's own Prettier", async () => {
    const cwd = temporaryProject({
      ...files,
      '.prettierrc': '{"semi": false, "singleQuote": true, "printWidth": 80}',
      'node_modules/prettier/package.json': '{"name":"prettier","type":"module","exports":"./index.js"}',
      // The second command formats the same texts again.
      'node_modules/prettier/index.js': `import * as prettier from ${JSON.stringify(import.meta.resolve('prettier'))};
        export const { resolveConfig } = prettier;
        const results = {};
        export const format = (...args) => (results[JSON.stringify(args)] ??= prettier.format(...args));`,
    });
    await relay(cwd, { write: true });
    expect(readFileSync(path.join(cwd, 'src/outbox/relay/find-database.ts'), 'utf8')).not.toMatch(/;$/m);
    expect(await relayJson(cwd, { write: true })).toMatchObject({ outcome: 'nothing-to-do' });
  });

  it.each([
    ['an outbox that is not there', { 'src/outbox/routes.ts': '' }, {}, 'routes-unreadable'],
    ['a service that is not there', {}, { service: 'labels' }, 'unknown-service'],
    [
      'an application without a root module',
      { 'src/main.ts': '', 'src/parcels.module.ts': '' },
      {},
      'app-module-missing',
    ],
    ['a module file that is not there', {}, { module: 'src/nowhere.ts#App' }, 'app-module-missing'],
    [
      'an ORM that it does not know',
      { 'package.json': '{"name":"x","dependencies":{"@nestjs/microservices":"^11"}}' },
      {},
      'unsupported-stack',
    ],
  ])('says what to do about %s', async (_, changed, options, code) => {
    const cwd = temporaryProject({ ...files, ...changed });
    await expect(relay(cwd, options)).rejects.toMatchObject({ code, hint: expect.any(String) as string });
  });

  it('says what to do when there is no outbox yet', async () => {
    const { 'src/outbox/routes.ts': _, ...without } = files;
    await expect(relay(temporaryProject(without))).rejects.toMatchObject({ code: 'outbox-missing' });
  });

  it('sends a service in JavaScript without an outbox to the migration', async () => {
    const cwd = temporaryProject({
      'package.json': '{"name":"x","dependencies":{"pg":"^8"}}',
      'src/orders.js': "import pg from 'pg';\nexport const pool = new pg.Pool();\n",
    });
    await expect(relay(cwd)).rejects.toMatchObject({
      code: 'outbox-missing',
      hint: expect.stringContaining('outboxify migration outbox --write') as string,
    });
  });

  it('asks for the inboxes of other members of the workspace, also when it runs in the folder of one', async () => {
    const members = Object.entries(files)
      .filter(([file]) => file !== 'src/labels.controller.ts')
      .map(([file, text]) => [`services/parcels/${file}`, text]);
    const root = temporaryProject({
      ...Object.fromEntries(members),
      'package.json': JSON.stringify({ name: 'depot', workspaces: ['services/*'] }),
      'services/labels/package.json': JSON.stringify({
        name: 'labels',
        dependencies: { typeorm: '*', pg: '*', '@nestjs/microservices': '*' },
      }),
      'services/labels/src/labels.controller.ts': subscriber(''),
    });
    const { code, reasons } = await relayJson(path.join(root, 'services/parcels'));
    expect([code, reasons]).toEqual([
      1,
      [
        {
          code: 'subscriber-without-inbox',
          message: expect.stringMatching(
            /\(\.\.\/\.\.\/services\/labels\/src\/labels\.controller\.ts:\d+\).*'npx --no-install outboxify inbox LabelsController\.onSent --write --cwd \.\.\/\.\.'/,
          ) as string,
        },
      ],
    ]);
  });

  it('writes what relays need to agree on a leader by a server when that is asked for, also to a relay that is there', async () => {
    const cwd = temporaryProject(files);
    const leader = path.join(cwd, 'src/outbox/relay/parts.ts');
    await relay(cwd, { write: true });
    expect(readFileSync(leader, 'utf8')).not.toContain('Redis');
    const later = await relayJson(cwd, { leader: 'redis', write: true });
    expect(later.files.map(({ path: file, change }) => `${change} ${path.basename(file)}`)).toEqual([
      'modified parts.ts',
      'modified .generated.json',
    ]);
    expect(readFileSync(leader, 'utf8')).toContain(
      "['redis', (url, times) => new KeptLead(new IoredisLead(url, 'outbox-relay:parcels'), times)],",
    );
    expect(await relayJson(cwd, { write: true })).toMatchObject({ outcome: 'nothing-to-do' });

    expect(
      (await relayJson(cwd, { leader: 'etcd', write: true })).files.map(({ path: file }) => path.basename(file)),
    ).toEqual(['parts.ts', '.generated.json']);
    writeFileSync(leader, readFileSync(leader, 'utf8').replace('outbox-relay:parcels', 'parcels of Rome'));
    expect(await relayJson(cwd, { leader: 'etcd', write: true })).toMatchObject({ outcome: 'nothing-to-do' });
  });

  it('writes the relay for a transport that is named, and adds another one later', async () => {
    const cwd = temporaryProject({ ...files, 'src/outbox/routes.ts': routesFile('') });
    const read = (file: string): string => readFileSync(path.join(cwd, file), 'utf8');
    expect(await relayJson(cwd, { transport: ['kafkajs'], write: true })).toMatchObject({
      code: 0,
      outcome: 'written',
    });
    expect(read('src/outbox/relay/publishers.ts')).toContain('new KafkajsPublisher(');
    writeFileSync(
      path.join(cwd, 'src/outbox/relay/publishers.ts'),
      read('src/outbox/relay/publishers.ts').replace("clientId: 'outbox-relay'", "clientId: 'parcels', ssl: true"),
    );
    expect(await relayJson(cwd, { transport: ['kafkajs'], write: true })).toMatchObject({ outcome: 'nothing-to-do' });

    const later = await relayJson(cwd, { transport: ['@aws-sdk/client-sqs'], write: true });
    expect(later.files.map(({ path: file, change }) => `${change} ${file}`).sort()).toEqual([
      'modified src/outbox/.generated.json',
      'modified src/outbox/relay/publishers.ts',
    ]);
    expect(read('src/outbox/relay/publishers.ts')).toMatch(
      /clientId: 'parcels', ssl: true,\n.*\n {2}\}\),\n {2}new SqsPublisher\(\),\n\]/,
    );
  });

  it('ends lines as the project does, in new files and in those that it adds to', async () => {
    const withCrlf = Object.fromEntries(
      Object.entries({
        ...files,
        'src/outbox/routes.ts': routesFile(''),
      }).map(([file, text]) => [file, text.replaceAll('\n', '\r\n')]),
    );
    const cwd = temporaryProject(withCrlf);
    const written = [
      ...(await relayJson(cwd, { transport: ['kafkajs'], write: true })).files,
      ...(await relayJson(cwd, { transport: ['http'], write: true })).files,
    ]
      .map(({ path: file }) => file)
      .filter((file) => file.endsWith('.ts'));
    expect(written.filter((file) => file.endsWith('/publishers.ts'))).toHaveLength(2);
    expect(written.filter((file) => /[^\r]\n/.test(readFileSync(path.join(cwd, file), 'utf8')))).toEqual([]);
  });

  it('prints what to add to publishers that the user has arranged otherwise', async () => {
    const cwd = temporaryProject({
      ...files,
      'src/outbox/routes.ts': routesFile(''),
    });
    await relay(cwd, { transport: ['kafkajs'], write: true });
    const file = path.join(cwd, 'src/outbox/relay/publishers.ts');
    const own =
      "import { KafkajsPublisher } from '@outboxify/runtime/relay/kafkajs-publisher';\nimport type { Publisher } from '@outboxify/runtime/relay/publisher';\nconst kafka = new KafkajsPublisher({ brokers: [] });\nconst all: Publisher[] = [kafka];\nexport const createPublishers = (): Publisher[] => all;\n";
    writeFileSync(file, own);
    const byHand = {
      code: 'publisher-by-hand',
      message: expect.stringMatching(
        /import \{ HttpPublisher \} from '@outboxify\/runtime\/relay\/http-publisher';\n\s*new HttpPublisher\(\)$/,
      ) as string,
    };
    const outcome = await relayJson(cwd, { transport: ['http'], write: true });
    expect(outcome).toMatchObject({ code: 0, reasons: [byHand] });
    expect(readFileSync(file, 'utf8')).toBe(own);
    expect(await relayJson(cwd, { transport: ['http'], write: true })).toMatchObject({
      outcome: 'nothing-to-do',
      reasons: [byHand],
    });
    writeFileSync(
      file,
      `import { HttpPublisher } from '@outboxify/runtime/relay/http-publisher';\n${own.replace('[kafka]', '[kafka, new HttpPublisher()]')}`,
    );
    expect(await relayJson(cwd, { transport: ['http'], write: true })).toMatchObject({
      outcome: 'nothing-to-do',
      reasons: [],
    });
  });

  it('names RelayModule only where there is one', async () => {
    const notesOf = async (project: Readonly<Record<string, string>>, options = {}): Promise<string> => {
      const notes = vi.spyOn(process.stderr, 'write').mockReturnValue(true);
      await relay(temporaryProject(project), { quiet: false, write: true, ...options });
      const text = notes.mock.calls.join('');
      notes.mockRestore();
      return text;
    };
    expect(await notesOf(files, { with: ['module'] })).toContain('RelayModule');
    const alone = await notesOf({
      'package.json': JSON.stringify({
        name: 'parcels',
        private: true,
        dependencies: { knex: '^3', pg: '^8', amqplib: '^0.10' },
      }),
      'src/outbox/routes.ts': routesFile("'parcel.sent': { transport: 'amqp', queue: 'parcels' }"),
    });
    expect(alone).toContain('start the relay as a process of its own');
    expect(alone).not.toContain('RelayModule');
  });

  it('refuses an empty whitelist', async () => {
    expect(await relayJson(temporaryProject({ ...files, 'src/outbox/routes.ts': routesFile('') }))).toMatchObject({
      code: 1,
      outcome: 'refused',
      reasons: [{ code: 'no-routes' }],
    });
  });
});
