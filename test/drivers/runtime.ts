import { appendFileSync, cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import type { OrmId, ServiceConfig } from '../../src/core/config.js';
import { defaultTables } from '../../src/sql/tables.js';
import { renderSettings } from '../../src/outbox-code/node/settings.js';
import { builtRuntime } from '../../scripts/installed-runtime.mjs';
import type * as Capture from '../../packages/runtime/src/core/capture/capture.js';
import type * as Enlist from '../../packages/runtime/src/scope/enlist/enlist.js';
import type * as Scope from '../../packages/runtime/src/scope/api.js';
import type * as Notes from '../../packages/runtime/src/core/sends/mark-sent.js';
import type * as Inbox from '../../packages/runtime/src/inbox/with-inbox.js';
import { linkPackages, type InstalledTool } from '../tools/link.js';
import type { Engine } from './server.js';
import { forgetRuntimes } from '../new-process.js';
import { transpile } from '../transpile.js';
import { onTestFinished } from 'vitest';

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

/** Puts the package's build into a folder. Each module can be required from there by its name, and finds these settings. */
export function writeRuntime(
  folder: string,
  stack: Pick<ServiceConfig, 'orm' | 'database'>,
  style = {},
  tables = defaultTables,
) {
  cpSync(builtRuntime, folder, { recursive: true, filter: (file) => !file.endsWith('.d.ts') });
  const manifest = JSON.parse(readFileSync(path.join(builtRuntime, '../package.json'), 'utf8'));
  writeFileSync(path.join(folder, 'package.json'), JSON.stringify({ name: manifest.name, version: manifest.version }));
  const index = path.join(folder, 'index.js');
  writeFileSync(index, readFileSync(index, 'utf8').replace("'../package.json'", "'./package.json'"));
  const settings = renderSettings(stack as ServiceConfig, tables, { importExtension: '', quotes: 'single', ...style });
  const local = settings.replace("'@outboxify/runtime'", "'./index.js'").replaceAll('@outboxify/runtime/', './');
  writeFileSync(path.join(folder, 'runtime-settings.js'), toCommonJs(local));
  appendFileSync(index, "require('./runtime-settings.js');\n");
}

/** Returns a `require` for the modules of a new instance of the package, such as `./relay/rows.js`. */
export function openRuntime(stack: Pick<ServiceConfig, 'orm' | 'database'>, style = {}, tables = defaultTables) {
  const folder = createFolder();
  onTestFinished(() => rmSync(folder, { recursive: true }));
  writeRuntime(folder, stack, style, tables);
  forgetRuntimes();
  return createRequire(path.join(folder, 'package.json'));
}

/** Returns a folder with the runtime of a service. The caller removes it. */
export function placeExplicitRuntime(orm: OrmId, database: Engine, { tool = undefined, ...versions } = {}): string {
  const folder = createFolder(tool);
  writeRuntime(folder, { orm, database }, versions);
  return folder;
}

/** Loads a new instance of the package. */
export function placeRuntime(orm: OrmId, database: Engine, tool?: InstalledTool, hasPostgresJs = false): Runtime {
  const folder = createFolder(tool);
  writeRuntime(folder, { orm, database }, { hasPostgresJs });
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
