import { existsSync } from 'node:fs';
import path from 'node:path';
import { describe, expect, it } from 'vitest';
import { openContext } from '../../src/cli/context.js';
import { readGenerated, writeGenerated } from '../../src/workspace/generated.js';
import { temporaryProject } from '../project.js';
import { run, runOk } from '../command-line.js';
import { editFile, readText } from '../files.js';
import { outboxify } from './in-process.js';
import { orderProject } from './project.js';
import { pretendSlowTerminal, restoreTerminal } from './slow-terminal.js';

interface Outcome {
  readonly reasons: readonly { readonly code: string; readonly message: string }[];
  readonly files: readonly { readonly path: string; readonly change: string }[];
  readonly notes: readonly string[];
}

const manifest = (name: string, ...packages: string[]): string =>
  JSON.stringify({ name, type: 'module', dependencies: Object.fromEntries(packages.map((each) => [each, '*'])) });

const events = `import { Queue } from 'bullmq';

const queue = new Queue('orders');

export async function announce(id) {
  await queue.add('placed', { id });
}
`;

const knex = "import knex from 'knex';\n\nconst db = knex({ client: 'pg' });";

const handler = (from: string, database = knex, write = "db('orders').insert({ id })"): string =>
  `import { announce } from '${from}';
${database}

export async function place(id) {
  await ${write};
  await announce(id);
}
`;

const rewrite = ['rewrite', 'place', '--to', 'dual-publish', '--write'];
const outcomeOf = async (root: string, args: readonly string[]): Promise<Outcome> =>
  JSON.parse((await run(root, args)).stdout) as Outcome;
const commandIn = ({ reasons }: Outcome): string[] =>
  /Run 'outboxify ([^']+)'/.exec(reasons[0]?.message ?? '')?.[1]?.split(' ') ?? [];

describe('the command that a missing outbox asks for', () => {
  const pg = {
    'package.json': manifest('orders', 'pg', 'bullmq'),
    'src/events.js': events,
    'src/orders.js': handler(
      './events.js',
      "import pg from 'pg';\n\nconst pool = new pg.Pool();",
      "pool.query('INSERT INTO orders VALUES ($1)', [id])",
    ),
  };
  const mysql = {
    'package.json': manifest('orders', 'mysql2', 'bullmq'),
    'src/events.js': events,
    'src/orders.js': handler(
      './events.js',
      "import mysql from 'mysql2/promise';\n\nconst pool = mysql.createPool({});",
      "pool.query('INSERT INTO orders VALUES (?)', [id])",
    ),
  };
  const twoServices = {
    ...Object.fromEntries(Object.entries(pg).map(([file, text]) => [`services/orders/${file}`, text])),
    'package.json': JSON.stringify({ workspaces: ['services/*'] }),
    'services/users/package.json': manifest('users', 'knex', 'pg', 'bullmq'),
    'services/users/src/main.js': knex,
  };

  it.each([
    ['pg without a migration tool', pg, '--tool sql'],
    ['MySQL or MariaDB', mysql, '--tool sql'],
    ['one of two services', twoServices, '--service orders --tool sql'],
  ])('works as it is printed: %s', async (_, files, flags) => {
    const root = temporaryProject(files);
    const command = commandIn(await outcomeOf(root, rewrite));
    expect(command.join(' ')).toBe(`migration outbox ${flags} --write`);
    const refused = await outcomeOf(root, ['migration', 'outbox', '--service', 'orders', '--write']);
    expect(commandIn(refused)).toEqual(command);
    await runOk(root, command);
    expect(await runOk(root, rewrite)).toMatchObject({ outcome: 'written' });
  });

  it('offers MariaDB as well for the inbox', async () => {
    const { reasons } = await outcomeOf(temporaryProject(mysql), ['migration', 'inbox']);
    expect(reasons[0]?.message).toContain("or the same with '--database mariadb'");
  });

  it("needs no '--database' for TypeORM's outbox, which is the same on MySQL and MariaDB, but for its inbox", async () => {
    const files = { ...orderProject, 'package.json': manifest('orders', 'typeorm', 'mysql2', '@nestjs/microservices') };
    const root = temporaryProject(files);
    const migrationOf = async (...flags: string[]): Promise<string[]> => {
      const { patch } = (await runOk(root, ['migration', 'outbox', ...flags])) as { patch: string };
      return patch.match(/CREATE TABLE[^]*?`\);/g) ?? expect.unreachable(patch);
    };
    expect(await migrationOf()).toEqual(await migrationOf('--database', 'mariadb'));
    expect((await outcomeOf(root, ['migration', 'inbox'])).reasons).toMatchObject([{ code: 'unknown-database' }]);
  });
});

it('sets up the ORM that most handlers write through, although more files import another', async () => {
  const log =
    "const mongoose = require('mongoose');\nexports.Entry = mongoose.model('Entry', new mongoose.Schema({}));\n";
  const files = {
    'package.json': manifest('orders', 'mongoose', 'pg', 'bullmq'),
    'src/entries.js': log,
    'src/visits.js': log.replaceAll('Entry', 'Visit'),
    'src/orders.js': `const { Queue } = require('bullmq');
const { Pool } = require('pg');

const pool = new Pool();
const queue = new Queue('orders');

exports.place = async function place(id) {
  await pool.query('INSERT INTO orders VALUES ($1)', [id]);
  await queue.add('placed', { id });
};
`,
  };
  const root = temporaryProject(files);
  const { findings } = JSON.parse((await run(root, ['scan'])).stdout);
  expect(findings).toMatchObject([{ rewrite: { possible: true } }]);
  await runOk(root, ['migration', 'outbox', '--tool', 'sql', '--write']);
  expect(await runOk(root, ['rewrite', 'place', '--to', 'dual-publish'])).toMatchObject({ outcome: 'dry-run' });
  expect(await runOk(temporaryProject(files), ['init'])).toMatchObject({ config: { services: [{ orm: 'pg' }] } });
});

describe.each([
  ['drizzle-orm', 'drizzle'],
  ['sequelize', 'sequelize'],
  ['typeorm', 'typeorm'],
  ['kysely', 'kysely'],
])('a service that declares %s beside pg', (name, orm) => {
  const orders = (pool: string): string => `import { Queue } from 'bullmq';
${pool}

const queue = new Queue('orders');

export async function place(id) {
  await pool.query('INSERT INTO orders VALUES ($1)', [id]);
  await queue.add('placed', { id });
}
`;
  const project = (pool: string): string =>
    temporaryProject({ 'package.json': manifest('orders', name, 'pg', 'bullmq'), 'src/orders.js': orders(pool) });

  it('is set up for the driver if its handlers write through that', async () => {
    const root = project("import pg from 'pg';\n\nconst pool = new pg.Pool();");
    const { findings } = JSON.parse((await run(root, ['scan'])).stdout);
    expect(findings).toMatchObject([{ rewrite: { possible: true, protection: 'all-writes' } }]);
    await runOk(root, ['migration', 'outbox', '--tool', 'sql', '--write']);
    expect(await runOk(root, ['rewrite', 'place', '--to', 'dual-publish'])).toMatchObject({ outcome: 'dry-run' });
  });

  it('keeps its ORM if it does not import the driver', async () => {
    const root = project("import { pool } from '@harbour/storage';");
    expect(await runOk(root, ['init'])).toMatchObject({ config: { services: [{ orm }] } });
  });
});

it("offers and makes a rewrite where Prisma's datasource lists its schemas", async () => {
  const root = temporaryProject({
    'package.json': manifest('orders', '@prisma/client', 'bullmq'),
    'prisma/schema.prisma': `datasource db {
  provider = "postgresql"
  schemas  = ["sales", "staff"]
}

model Order {
  id String @id

  @@schema("sales")
}
`,
    'src/events.js': events,
    'src/orders.js': `import { PrismaClient } from '@prisma/client';
import { announce } from './events.js';

const prisma = new PrismaClient();

export async function place(id) {
  await prisma.order.create({ data: { id } });
  await announce(id);
}
`,
  });
  const { findings } = JSON.parse((await run(root, ['scan'])).stdout);
  expect(findings).toMatchObject([{ rewrite: { possible: true, protection: 'all-writes' } }]);
  await runOk(root, ['migration', 'outbox', '--write']);
  expect(await runOk(root, ['rewrite', 'place', '--to', 'dual-publish'])).toMatchObject({ outcome: 'dry-run' });
});

it('reports the handler first, and notes that fit a JavaScript project', async () => {
  const root = temporaryProject({
    'package.json': manifest('orders', 'knex', 'pg', 'bullmq'),
    'src/events.js': events,
    'src/orders.js': handler('./events.js'),
  });
  await runOk(root, ['migration', 'outbox', '--write']);
  const { files, notes } = await outcomeOf(root, rewrite);
  expect(files.slice(0, 2).map((file) => file.path)).toEqual(['src/orders.js', 'src/events.js']);
  expect(notes.join('\n')).toMatch(/Protection: all-writes[^]*JavaScript, so there was no type check/);
  expect(notes.join('\n')).not.toContain('not installed');
});

it('shows a terminal only the diff of the handler, and a pipe the whole patch', async () => {
  const cwd = temporaryProject({
    'package.json': manifest('orders', 'knex', 'pg', 'bullmq'),
    'src/events.js': events,
    'src/orders.js': handler('./events.js'),
  });
  await runOk(cwd, ['migration', 'outbox', '--write']);
  const preview = () => outboxify(rewrite.slice(0, -1), { cwd, env: { NO_COLOR: '1' } });
  const filesIn = (patch: string) => patch.match(/(?<=^\+\+\+ b\/).*/gm) ?? [];
  const whole = (await preview()).stdout;
  pretendSlowTerminal();
  const { stdout, stderr } = await preview().finally(restoreTerminal);
  expect(filesIn(stdout)).toEqual(['src/orders.js', 'src/events.js']);
  expect(whole.startsWith(stdout)).toBe(true);
  expect(stderr).toContain(`Not shown: ${filesIn(whole).length - 2} generated files in src/outbox`);
});

it('imports the files that a rewrite creates through the same alias as those that exist', async () => {
  const root = temporaryProject({
    'package.json': manifest('orders', 'knex', 'pg', 'bullmq'),
    'tsconfig.json': JSON.stringify({ compilerOptions: { paths: { '@app/*': ['./src/*'] } } }),
    'src/events.ts': events,
    'src/shop/orders/place.ts': handler('@app/events'),
  });
  await runOk(root, ['migration', 'outbox', '--write']);
  await runOk(root, rewrite);
  const specifiers = readText(root, 'src/shop/orders/place.ts').match(/[^']*\/outbox[^']*/g);
  expect(specifiers?.sort()).toEqual(['@app/outbox']);
});

describe("a shared library's outbox folder", () => {
  const library = { root: 'packages/events', outbox: 'packages/events/src/outbox' };
  const rewritten = async (): Promise<string> => {
    const root = temporaryProject({
      'package.json': JSON.stringify({ workspaces: ['packages/*', 'services/*'] }),
      'packages/events/package.json': JSON.stringify({ name: 'events-lib', type: 'module', main: 'src/index.js' }),
      'packages/events/src/index.js': events,
      'services/orders/package.json': manifest('orders', 'knex', 'pg', 'bullmq', 'events-lib'),
      'services/orders/src/orders.js': handler('events-lib'),
    });
    await runOk(root, ['migration', 'outbox', '--service', 'orders', '--write']);
    await runOk(root, rewrite);
    return root;
  };

  it("is merged with newer templates by 'update', which keeps the user's edits", async () => {
    const root = await rewritten();
    expect(await runOk(root, ['update'])).toMatchObject({ outcome: 'nothing-to-do', reasons: [] });
    const file = `${library.outbox}/capture.js`;
    const current = readText(root, file);
    const older = `${current}export const removedSince = 1;\n`;
    const { workspace } = await openContext({ cwd: root, quiet: true });
    const generated = readGenerated(workspace, library) ?? expect.unreachable('the rewrite left no record');
    const files = new Map([...generated.files, ['capture.js', older]]);
    const record = writeGenerated(workspace, library, { ...generated, files });
    editFile(root, record.file, () => record.after ?? '');
    editFile(root, file, () => `export const mine = 1;\n${older}`);

    await runOk(root, ['update', '--write']);
    expect(readText(root, file)).toBe(`export const mine = 1;\n${current}`);
  });

  it('loses its record when the rewrite is undone', async () => {
    const root = await rewritten();
    await runOk(root, ['rewrite', 'place', '--undo', '--write']);
    const hasCode = existsSync(path.join(root, library.outbox, 'service-scope.js'));
    expect({ hasCode, hasRecord: existsSync(path.join(root, library.outbox, '.generated.json')) }).toEqual({
      hasCode: false,
      hasRecord: false,
    });
  });
});
