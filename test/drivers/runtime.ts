import { mkdirSync, mkdtempSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import type { OrmId, ServiceConfig } from '../../src/core/config.js';
import { defaultTables } from '../../src/sql/tables.js';
import { inLanguage } from '../../src/outbox-code/node/javascript/convert.js';
import { importsOf, placeTemplate, placeWithImports } from '../../src/outbox-code/node/place.js';
import { variantOf } from '../../src/outbox-code/node/variants.js';
import type * as Capture from '../../packages/runtime/src/core/capture/capture.js';
import type * as Enlist from '../../packages/runtime/src/scope/enlist/enlist.js';
import type * as Scope from '../../packages/runtime/src/scope/api.js';
import type * as Notes from '../../packages/runtime/src/core/sends/mark-sent.js';
import type * as Inbox from '../../packages/runtime/src/inbox/with-inbox.js';
import { linkPackages, type InstalledTool } from '../tools/link.js';
import type { Engine } from './server.js';
import { forgetRuntimes } from '../new-process.js';
import { transpile } from '../transpile.js';
import '../convert-once.js';

export const repository = fileURLToPath(new URL('../..', import.meta.url));

/** The generated scope of one ORM, loaded from a folder that also resolves that ORM's packages. */
export type Runtime = typeof Scope &
  typeof Enlist &
  typeof Inbox &
  typeof Notes &
  typeof Capture & {
    readonly folder: string;
    readonly limits: Record<string, number>;
    /** Only with `joined`. */
    readonly holdLimits?: Record<string, number>;
    readonly isJoined: boolean;
    scopeMetrics(): string;
    /** What a stack passes its pool through: `joinPool`, or nothing. */
    join<Pool>(pool: Pool): Pool;
    load<Module>(name: string): Module;
  };

/** The same with joined pools, for queries that are written without `enlist`. */
export function joined(runtime: Runtime): Runtime {
  return {
    ...runtime,
    isJoined: true,
    enlist: (target) => target,
    join: runtime.load<{ joinPool }>('./join.js').joinPool,
    holdLimits: runtime.load<{ holdLimits }>('./output/hold.js').holdLimits,
  };
}

/** Returns a new folder from which the repository's packages can be required. The caller removes it. */
export function createFolder(tool?: InstalledTool): string {
  const cache = path.join(repository, 'node_modules/.cache');
  mkdirSync(cache, { recursive: true });
  const folder = mkdtempSync(path.join(cache, 'outboxify-scope-'));
  writeFileSync(path.join(folder, 'package.json'), '{"type":"commonjs"}');
  if (tool !== undefined) linkPackages(folder, tool, tool === 'mikro-orm-6' ? ['mariadb'] : []);
  return folder;
}

export function toCommonJs(text: string): string {
  const compilerOptions = {
    module: 'commonjs',
    target: 'es2022',
    esModuleInterop: true,
    experimentalDecorators: true,
    useDefineForClassFields: false,
  };
  return transpile(text, { compilerOptions });
}

function writeFiles(folder, files, style): void {
  for (const { file, content } of files) {
    const text = inLanguage([{ file, content }], style)[0]?.content ?? '';
    mkdirSync(path.join(folder, file, '..'), { recursive: true });
    writeFileSync(path.join(folder, file.replace(/\.ts$/, '.js')), text);
  }
}

/** Returns a folder with the runtime of a service that has only the explicit form. The caller removes it. */
export function placeExplicitRuntime(orm: OrmId, database: Engine, { tool = undefined, ...versions } = {}): string {
  const folder = createFolder(tool);
  const service = { orm, database, outbox: '.', databaseUrlEnv: 'DATABASE_URL' } as ServiceConfig;
  const style = { ...versions, importExtension: '', quotes: 'single', language: 'cjs' } as const;
  const names = [
    'outbox-event',
    'register-database',
    'scope',
    'capture',
    'skip-duplicates',
    'buses/call',
    'recovery/start',
    'recovery/resend/call',
  ];
  const files = placeWithImports(
    { service, tables: defaultTables, style },
    names.map((name) => `${name}.ts`),
  );
  writeFiles(folder, files, style);
  return folder;
}

/** The files are those that a JavaScript service gets. */
export function placeRuntime(
  orm: OrmId,
  database: Engine,
  tool?: InstalledTool,
  hasPostgresJs = false,
  hasOldTypeorm = false,
  hasRelay = false,
): Runtime {
  const folder = createFolder(tool);
  const service = { orm, database, outbox: '.', databaseUrlEnv: 'DATABASE_URL' } as ServiceConfig;
  const style = { importExtension: '', quotes: 'single', language: 'cjs', hasPostgresJs, hasOldTypeorm } as const;
  const names = [
    'scope.ts',
    'enlist.ts',
    'capture.ts',
    'with-inbox.ts',
    'skip-duplicates.ts',
    'harmless.ts',
    'join.ts',
    'outbox-event.ts',
    'recovery/start.ts',
  ];
  const surroundings = { service, tables: defaultTables, style };
  const variants = (hasRelay ? ['rows.ts', 'open-database.ts'] : []).map((name) =>
    placeTemplate(surroundings, { template: `outbox/relay/${variantOf(name, service)}`, target: `relay/${name}` }),
  );
  if (hasRelay)
    names.push(
      'relay/relay.ts',
      'relay/in-order.ts',
      ...variants.flatMap(({ file, content }) => importsOf(file, content)),
    );
  const has = (name: string): boolean => variants.some(({ file }) => file === name);
  writeFiles(folder, [...variants, ...placeWithImports({ ...surroundings, has }, names)], style);
  forgetRuntimes();
  const load = createRequire(path.join(folder, 'package.json'));
  return {
    ...load('./scope.js'),
    ...load('./enlist.js'),
    ...load('./capture.js'),
    ...load('./with-inbox.js'),
    ...load('./skip-duplicates.js'),
    ...load('./send-notes.js'),
    ...load('./scope-metrics.js'),
    ...load('./pool/pool.js'),
    isJoined: false,
    join: (pool) => pool,
    folder,
    load,
  } as Runtime;
}
