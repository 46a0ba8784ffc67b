import type { ServiceConfig } from '../../core/config.js';
import { parseLooseJson, toObject } from '../../workspace/json.js';
import { hasOlderCopy, type Layout } from '../../workspace/layout.js';
import { type Workspace } from '../../workspace/workspace.js';
import { isBefore, type Version } from '../../core/version-range.js';
import { findOldestVersion } from '../../workspace/versions.js';
import { templateVersion } from './downlevel.js';
import { outboxLanguage, type Language } from '../common/language.js';
import { findNodeVersions } from '../../workspace/node-version.js';
import { findMainPackage } from '../../workspace/orm.js';
import { findRange } from '../../workspace/ranges.js';
import { hasMongoose5 } from './mongoose-5.js';
import { hasOldTypeorm } from './old-typeorm.js';
import { whileUnchanged } from '../../workspace/while-unchanged.js';
import { importStyleOf, type ImportStyle } from '../../editing/import-style.js';

/** What generated code takes over from the code around it. */
export interface CodeStyle extends ImportStyle {
  /** Missing: TypeScript. */
  readonly language?: Language;
  /** The oldest TypeScript that has to accept the code. Missing: one that accepts the templates as they are. */
  readonly typescript?: Version;
  /** For JavaScript: whether Node or Babel may not read `?.`, `??=` or class fields. */
  readonly needsOldSyntax?: boolean;
  /** Whether Mongoose may be older than 7, whose typings first export the driver's types. */
  readonly hasMongooseBefore7?: boolean;
  readonly hasMongoose5?: boolean;
  /** What the service keeps its own metrics with. */
  readonly metrics?: 'prom-client' | 'opentelemetry';
  /** What it traces with. */
  readonly tracing?: 'opentelemetry';
  /** Whether TypeORM is older than 0.3. */
  readonly hasOldTypeorm?: boolean;
  /** The driver that it uses in place of `mysql2`. */
  readonly mysqlDriver?: string;
  /** Whether it depends on Postgres.js. */
  readonly hasPostgresJs?: boolean;
  /** Whether its copy of the runtime has each module under its name, so that new ones have to go there too. */
  readonly hasOlderCopy?: boolean;
}

/** @internal For tests that render code without a project. */
export const defaultCodeStyle: CodeStyle = { importExtension: '', quotes: 'single' };

/** The style of a service, by majority of what its own sources do; its configuration decides where there are none. */
export const codeStyleOf = whileUnchanged(
  (
    workspace: Workspace,
    service: Pick<ServiceConfig, 'root'> & Partial<Layout & Pick<ServiceConfig, 'orm'>>,
  ): CodeStyle => {
    const { root, outbox } = service;
    const language = outbox === undefined ? 'ts' : outboxLanguage(workspace, { ...service, outbox });
    const prefix = service.root === '.' ? '' : `${service.root}/`;
    const mysqlDriver = findMainPackage(workspace, root, 'mysql2');
    return {
      ...(language === 'ts' ? {} : { language }),
      ...importStyleOf(workspace, { root, outbox, language }),
      ...librariesOf(workspace, prefix),
      ...(outbox !== undefined && hasOlderCopy(workspace, { ...service, outbox }) ? { hasOlderCopy: true } : {}),
      ...(hasOldTypeorm(workspace, service) ? { hasOldTypeorm: true } : {}),
      ...(hasMongoose5(workspace, root) ? { hasMongoose5: true } : {}),
      ...(findRange(workspace, root, 'postgres') === null ? {} : { hasPostgresJs: true }),
      // Below an ORM, mariadb changes nothing in the generated code.
      ...(mysqlDriver === 'mysql' || (mysqlDriver === 'mariadb' && service.orm === 'mysql2') ? { mysqlDriver } : {}),
      ...(language === 'ts' ? oldTypeScriptOf(workspace, root) : {}),
      ...(language !== 'ts' && needsOldSyntax(workspace, root) ? { needsOldSyntax: true } : {}),
    };
  },
);

/** Babel's preset reads class fields from 7.14 on. A service that names no Node may run on an old one. */
function needsOldSyntax(workspace: Workspace, root: string): boolean {
  const nodes = findNodeVersions(workspace, root);
  if (nodes.length === 0 || nodes.some(({ lowest }) => isBefore(lowest, [15, 0]))) return true;
  return ['@babel/core', '@babel/preset-env'].some((name) =>
    isBefore(findOldestVersion(workspace, root, name) ?? [Infinity, 0], [7, 14]),
  );
}

function oldTypeScriptOf(workspace: Workspace, root: string): Pick<CodeStyle, 'typescript' | 'hasMongooseBefore7'> {
  const versionOf = (name: string): Version | null => findOldestVersion(workspace, root, name);
  const typescript = versionOf('typescript');
  return {
    ...(typescript !== null && isBefore(typescript, templateVersion) ? { typescript } : {}),
    ...([5, 6].includes(versionOf('mongoose')?.[0] ?? 0) ? { hasMongooseBefore7: true } : {}),
  };
}

/** The template of a file, or its variant for what the service keeps metrics with, traces with, or connects with. */
export function forLibraries(template: string, { metrics, tracing, hasPostgresJs, mysqlDriver }: CodeStyle): string {
  if (mysqlDriver !== undefined && /\/open(?:-database)?\.mysql2\.ts$/.test(template))
    return template.replace('mysql2', mysqlDriver);
  if (template === 'outbox/join.pool.ts' && hasPostgresJs === true) return 'outbox/join.postgres-js.ts';
  if (template === 'outbox/join.pool.ts' && mysqlDriver === 'mariadb') return 'outbox/join.mariadb.ts';
  const library =
    template === 'outbox/telemetry/registry.ts'
      ? metrics
      : template.endsWith('/trace-context.ts')
        ? tracing
        : undefined;
  return library === undefined ? template : template.replace(/\.ts$/, `.${library}.ts`);
}

/** OpenTelemetry's API alone says nothing about metrics: most services have it for traces. */
function librariesOf(workspace: Workspace, prefix: string): Pick<CodeStyle, 'metrics' | 'tracing'> {
  const manifest = toObject(
    parseLooseJson(workspace.read(`${prefix}package.json`) ?? workspace.read('package.json') ?? ''),
  );
  const dependencies = toObject(manifest['dependencies']);
  const tracing = dependencies['@opentelemetry/api'] === undefined ? {} : { tracing: 'opentelemetry' as const };
  if (dependencies['prom-client'] !== undefined) return { metrics: 'prom-client', ...tracing };
  return dependencies['@opentelemetry/sdk-metrics'] !== undefined && tracing.tracing !== undefined
    ? { metrics: 'opentelemetry', ...tracing }
    : tracing;
}
