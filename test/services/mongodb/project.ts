import { randomBytes } from 'node:crypto';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import path from 'node:path';
import type { Document } from 'bson';
import ts from 'typescript';
import { afterAll } from 'vitest';
import { memoryWorkspace } from '../../../src/workspace/workspace.js';
import { planMigration } from '../../../src/set-up/add-table/plan.js';
import { defaultConfig } from '../../../src/workspace/config.js';
import { codeStyleOf } from '../../../src/outbox-code/node/code-style.js';
import { renderRelayFiles } from '../../../src/outbox-code/node/relay-files.js';
import { resolveServices } from '../../../src/workspace/services.js';
import { linkPackages } from '../../tools/link.js';
import { transpile } from '../../transpile.js';
import { relayParts } from '../../../src/outbox-code/node/relay-parts.js';
import { forgetRuntimes } from '../../new-process.js';

/** Drivers and Mongoose in the versions that are served. */
export const stacks = [
  { orm: 'mongodb', tool: 'mongodb-6' },
  { orm: 'mongodb', tool: 'mongodb-7' },
  { orm: 'mongoose', tool: 'mongodb-6' },
  { orm: 'mongoose', tool: 'mongodb-7' },
] as const;

export type Stack = (typeof stacks)[number];

/** A session as the driver gives it: only the generated code knows its type. */
export type Session = never;

interface Collection {
  find(filter?: Document): { sort(fields: Document): { toArray(): Promise<Document[]> } };
  insertOne(document: Document, options?: { readonly session: Session }): Promise<unknown>;
  updateMany(filter: Document, update: Document): Promise<unknown>;
}

interface Client {
  connect(): Promise<Client>;
  db(name?: string): { collection(name: string): Collection; dropDatabase(): Promise<unknown> };
  startSession(): Session;
  withSession<T>(
    work: (session: { withTransaction<R>(work: (session: Session) => Promise<R>): Promise<R> }) => Promise<T>,
  ): Promise<T>;
  close(): Promise<void>;
}

/** A service that uses MongoDB, with the generated code. */
export interface MongodbProject {
  readonly folder: string;
  readonly url: string;
  readonly client: Client;
  /** What the generated code calls `Database`. */
  readonly database: never;
  /** Loads a module of the package. */
  load<Module>(file: string): Module;
  /** Loads a file of the outbox folder. */
  loadOwn<Module>(file: string): Module;
  transaction<T>(work: (session: Session) => Promise<T>): Promise<T>;
  /** In the order in which they were stored. */
  documents(collection: string): Promise<readonly Document[]>;
}

const ends: (() => unknown)[] = [];
afterAll(async () => {
  for (const end of ends.reverse()) await end();
});

/** The files of a service as `migration outbox` and `migration inbox` write them, compiled, with its packages. Answers its folder. */
export function place({ orm, tool }: Stack, more: Readonly<Record<string, string>> = {}): string {
  const files: Record<string, string> = {
    'package.json': JSON.stringify({ name: 'shop', dependencies: { [orm]: '*', amqplib: '*' } }),
    'src/main.ts': 'export {};\n',
    ...more,
  };
  for (const role of ['outbox', 'inbox'] as const) {
    const workspace = memoryWorkspace(files);
    const [service] = resolveServices(workspace, defaultConfig);
    if (service === undefined) throw new Error('no service');
    const plan = planMigration({
      workspace,
      config: defaultConfig,
      service,
      role,
      name: null,
      now: 0,
      tool: null,
      database: null,
      live: null,
      isConcurrent: false,
      isManual: true,
    });
    for (const { file, after } of plan.changes) files[file] = after ?? '';
  }
  const workspace = memoryWorkspace(files);
  const [service] = resolveServices(workspace, defaultConfig);
  if (service === undefined) throw new Error('no service');
  for (const { file, content } of renderRelayFiles(service, defaultConfig.tables, {
    style: codeStyleOf(workspace, service),
    transports: ['http'],
    appModule: null,
    parts: relayParts,
  }))
    files[file] = content;
  const cache = path.resolve('node_modules/.cache');
  mkdirSync(cache, { recursive: true });
  const folder = mkdtempSync(path.join(cache, `outboxify-${orm}-`));
  ends.push(() => rmSync(folder, { recursive: true, force: true }));
  linkPackages(folder, tool);
  for (const [file, text] of Object.entries(files)) {
    const target = path.join(folder, file);
    mkdirSync(path.dirname(target), { recursive: true });
    writeFileSync(target, text);
    if (file.endsWith('.ts'))
      writeFileSync(
        target.replace(/\.ts$/, '.js'),
        transpile(text, {
          compilerOptions: { module: ts.ModuleKind.CommonJS, target: ts.ScriptTarget.ES2022, esModuleInterop: true },
        }),
      );
  }
  return folder;
}

/** The project with a database of its own and an open connection. */
export async function connect(stack: Stack, server: string): Promise<MongodbProject> {
  const folder = place(stack);
  const url = new URL(server);
  url.pathname = `/shop_${randomBytes(4).toString('hex')}`;
  const load = createRequire(path.join(folder, 'package.json'));
  forgetRuntimes();
  load('./src/outbox/runtime-settings');
  const { client, database } =
    stack.orm === 'mongodb' ? await openClient(load, url.href) : await openMongoose(load, url.href);
  ends.push(async () => {
    await client.db().dropDatabase();
    await client.close();
  });
  return {
    folder,
    url: url.href,
    client,
    database,
    load: <Module>(file: string) => load(`@outboxify/runtime/${file.replace(/\.js$/, '')}`) as Module,
    loadOwn: <Module>(file: string) => load(`./src/outbox/${file}`) as Module,
    transaction: (work) => client.withSession((session) => session.withTransaction(work)),
    documents: (collection) => client.db().collection(collection).find().sort({ occurred_at: 1, _id: 1 }).toArray(),
  };
}

async function openClient(
  load: NodeJS.Require,
  url: string,
): Promise<{ readonly client: Client; readonly database: never }> {
  const { MongoClient } = load('mongodb') as { readonly MongoClient: new (url: string) => Client };
  const client = await new MongoClient(url).connect();
  return { client, database: client as never };
}

async function openMongoose(
  load: NodeJS.Require,
  url: string,
): Promise<{ readonly client: Client; readonly database: never }> {
  const { createConnection } = load('mongoose') as {
    createConnection(url: string): { asPromise(): Promise<{ getClient(): Client }> };
  };
  const connection = await createConnection(url).asPromise();
  return { client: connection.getClient(), database: connection as never };
}
