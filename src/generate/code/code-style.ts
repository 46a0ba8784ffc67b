import type { ServiceConfig } from '../../core/config.js';
import { parseLooseJson, toObject } from '../../workspace/json.js';
import { isInFolder, joinPath } from '../../workspace/paths.js';
import { filesIn, type Workspace } from '../../workspace/workspace.js';
import { declaredVersion, inheritedVersion, installedVersion, isBefore, type Version } from './compiler-settings.js';
import { templateVersion } from './downlevel.js';
import { outboxLanguage, type Language } from './language.js';
import { findRange } from '../../workspace/ranges.js';
import { hasMongoose5 } from './mongoose-5.js';
import { hasOldTypeorm } from './old-typeorm.js';
import { whileUnchanged } from '../../workspace/while-unchanged.js';

/** What generated code takes over from the code around it. */
export interface CodeStyle {
  /** Extension of relative imports: none, `.js` where Node's own ESM resolution applies, or `.ts` where sources run uncompiled. */
  readonly importExtension: '' | '.js' | '.ts';
  readonly quotes: 'single' | 'double';
  /** Missing: TypeScript. */
  readonly language?: Language;
  /** The oldest TypeScript that has to accept the code. Missing: one that accepts the templates as they are. */
  readonly typescript?: Version;
  /** Whether Mongoose may be older than 7, whose typings first export the driver's types. */
  readonly hasMongoose6?: boolean;
  readonly hasMongoose5?: boolean;
  /** What the service keeps its own metrics with. */
  readonly metrics?: 'prom-client' | 'opentelemetry';
  /** What it traces with. */
  readonly tracing?: 'opentelemetry';
  /** Whether TypeORM is older than 0.3. */
  readonly hasOldTypeorm?: boolean;
  /** Whether it depends on Postgres.js. */
  readonly hasPostgresJs?: boolean;
}

export const defaultCodeStyle: CodeStyle = { importExtension: '', quotes: 'single' };

type ImportCount = Readonly<Record<'js' | 'ts' | 'none' | 'single' | 'double', number>>;

const sampleSize = 60;
const importPattern = /(?:^\s*(?:import|export|\}).*?\bfrom\s+|= require\()(['"])([^'"\n]+)\1/gm;

/** The style of a service, by majority of what its own sources do; its configuration decides where there are none. */
export const codeStyleOf = whileUnchanged(
  (workspace: Workspace, service: Pick<ServiceConfig, 'root'> & Partial<Pick<ServiceConfig, 'outbox'>>): CodeStyle => {
    const { root, outbox } = service;
    const language = outbox === undefined ? 'ts' : outboxLanguage(workspace, { ...service, outbox });
    const ending = language === 'ts' ? /\.[cm]?tsx?$/ : /\.[cm]?jsx?$/;
    const prefix = service.root === '.' ? '' : `${service.root}/`;
    const sources = filesIn(workspace, root).filter((file) => ending.test(file));
    const count = countImports(workspace, sources);
    const common = {
      quotes: count.double > count.single ? ('double' as const) : ('single' as const),
      ...librariesOf(workspace, prefix),
      ...(hasOldTypeorm(workspace, service) ? { hasOldTypeorm: true } : {}),
      ...(hasMongoose5(workspace, root) ? { hasMongoose5: true } : {}),
      ...(findRange(workspace, root, 'postgres') === null ? {} : { hasPostgresJs: true }),
      ...(language === 'ts' ? oldTypeScriptOf(workspace, root) : {}),
    };
    if (language !== 'ts') return { language, importExtension: extension(language === 'esm'), ...common };
    // Code that an older version generated has no `.ts` imports, and must not outvote the service's own.
    const own = sources.filter((file) => outbox === undefined || !isInFolder(file, outbox));
    if (importsTypeScript(workspace, root, own.length === sources.length ? count : countImports(workspace, own)))
      return { importExtension: '.ts', ...common };
    return {
      importExtension:
        count.js + count.none > 0 ? extension(count.js > count.none) : extension(isNodeEsm(workspace, prefix)),
      ...common,
    };
  },
);

/** The manifest comes first, so that the code is the same before and after an install. */
function oldTypeScriptOf(workspace: Workspace, root: string): Pick<CodeStyle, 'typescript' | 'hasMongoose6'> {
  const versionOf = (name: string): Version | null =>
    (name === 'mongoose' ? inheritedVersion : declaredVersion)(workspace, root, name) ??
    installedVersion(workspace, root, name);
  const typescript = versionOf('typescript');
  return {
    ...(typescript !== null && isBefore(typescript, templateVersion) ? { typescript } : {}),
    ...([5, 6].includes(versionOf('mongoose')?.[0] ?? 0) ? { hasMongoose6: true } : {}),
  };
}

/** The template of a file, or its variant for what the service keeps metrics with, traces with, or connects with. */
export function forLibraries(template: string, { metrics, tracing, hasPostgresJs }: CodeStyle): string {
  if (template === 'outbox/join.pool.ts' && hasPostgresJs === true) return 'outbox/join.postgres-js.ts';
  const library = /\bmetrics\.ts$/.test(template)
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

function extension(isJs: boolean): '' | '.js' {
  return isJs ? '.js' : '';
}

/** Counts the quotes of imports, and the extensions of relative ones, in a sample of the files. */
function countImports(workspace: Workspace, files: readonly string[]): ImportCount {
  const count = { js: 0, ts: 0, none: 0, single: 0, double: 0 };
  for (const file of files.slice(0, sampleSize)) {
    for (const [, quote, specifier = ''] of (workspace.read(file) ?? '').matchAll(importPattern)) {
      count[quote === '"' ? 'double' : 'single'] += 1;
      if (!specifier.startsWith('.')) continue;
      if (/\.[cm]?js$/.test(specifier)) count.js += 1;
      else if (/\.[cm]?tsx?$/.test(specifier)) count.ts += 1;
      else count.none += 1;
    }
  }
  return count;
}

function importsTypeScript(workspace: Workspace, root: string, { js, ts, none }: ImportCount): boolean {
  if (js + ts + none > 0) return ts > js + none;
  const options = compilerOptionsOf(workspace, root);
  return options['allowImportingTsExtensions'] === true || options['rewriteRelativeImportExtensions'] === true;
}

/** Returns the options that the service's tsconfig sets itself. */
function compilerOptionsOf(workspace: Workspace, root: string): Readonly<Record<string, unknown>> {
  const text = workspace.read(joinPath(root, 'tsconfig.json')) ?? workspace.read('tsconfig.json') ?? '';
  return toObject(toObject(parseLooseJson(text))['compilerOptions']);
}

/** Whether Node resolves the service's imports by itself: `type: module`, and not a bundler's resolution. */
function isNodeEsm(workspace: Workspace, prefix: string): boolean {
  const manifest = workspace.read(`${prefix}package.json`) ?? workspace.read('package.json') ?? '';
  const tsconfig = workspace.read(`${prefix}tsconfig.json`) ?? workspace.read('tsconfig.json') ?? '';
  return /"type"\s*:\s*"module"/.test(manifest) && /"module"\s*:\s*"node(?:16|18|20|next)"/i.test(tsconfig);
}
