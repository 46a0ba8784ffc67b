import type { ServiceConfig } from '../../core/config.js';
import { parseLooseJson, toObject } from '../../workspace/json.js';
import type { Layout } from '../../workspace/layout.js';
import { type Workspace } from '../../workspace/workspace.js';
import { isBefore, type Version } from '../../core/version-range.js';
import { findOldestVersion } from '../../workspace/versions.js';
import { templateVersion } from './downlevel.js';
import { outboxLanguage, type Language } from '../common/language.js';
import { findNodeVersions } from '../../workspace/node-version.js';
import { findMainPackage } from '../../workspace/orm.js';
import { findRange } from '../../workspace/ranges.js';
import { findPackageName } from './package-name.js';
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
  /** The name under which it imports the runtime's package. Missing: the usual one. */
  readonly packageName?: string;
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
      ...(outbox === undefined ? {} : { packageName: findPackageName(workspace, { root, outbox }) }),
      ...(hasOldTypeorm(workspace, service) ? { hasOldTypeorm: true } : {}),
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

function oldTypeScriptOf(workspace: Workspace, root: string): Pick<CodeStyle, 'typescript'> {
  const typescript = findOldestVersion(workspace, root, 'typescript');
  return typescript !== null && isBefore(typescript, templateVersion) ? { typescript } : {};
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
