import type { ServiceConfig } from '../core/config.js';
import { parseLooseJson, toObject } from '../workspace/json.js';
import type { Workspace } from '../workspace/workspace.js';
import { outboxLanguage, type Language } from './language.js';

/** What generated code takes over from the code around it. */
export interface CodeStyle {
  /** Extension of relative imports: none, or `.js` where Node's own ESM resolution applies. */
  readonly importExtension: '' | '.js';
  readonly quotes: 'single' | 'double';
  /** Missing: TypeScript. */
  readonly language?: Language;
  /** What the service keeps its own metrics with. */
  readonly metrics?: 'prom-client' | 'opentelemetry';
  /** What it traces with. */
  readonly tracing?: 'opentelemetry';
}

export const defaultCodeStyle: CodeStyle = { importExtension: '', quotes: 'single' };

const sampleSize = 60;

/** The style of a service, by majority of what its own sources do; its configuration decides where there are none. */
export function codeStyleOf(
  workspace: Workspace,
  service: Pick<ServiceConfig, 'root'> & Partial<Pick<ServiceConfig, 'outbox'>>,
): CodeStyle {
  const { root, outbox } = service;
  const language = outbox === undefined ? 'ts' : outboxLanguage(workspace, { root, outbox });
  const ending = language === 'ts' ? /\.[cm]?tsx?$/ : /\.[cm]?jsx?$/;
  const prefix = service.root === '.' ? '' : `${service.root}/`;
  const sources = workspace
    .files()
    .filter((file) => file.startsWith(prefix) && ending.test(file))
    .slice(0, sampleSize);
  const count = { js: 0, none: 0, single: 0, double: 0 };
  for (const file of sources) countImports(workspace.read(file) ?? '', count);
  const common = {
    quotes: count.double > count.single ? ('double' as const) : ('single' as const),
    ...librariesOf(workspace, prefix),
  };
  if (language !== 'ts') return { language, importExtension: extension(language === 'esm'), ...common };
  return {
    importExtension:
      count.js + count.none > 0 ? extension(count.js > count.none) : extension(isNodeEsm(workspace, prefix)),
    ...common,
  };
}

/** The template of a file, or its variant for what the service keeps metrics with, or traces with. */
export function forLibraries(template: string, { metrics, tracing }: CodeStyle): string {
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

function countImports(text: string, count: { js: number; none: number; single: number; double: number }): void {
  for (const [, quote, specifier = ''] of text.matchAll(
    /(?:^\s*(?:import|export|\}).*?\bfrom\s+|= require\()(['"])([^'"\n]+)\1/gm,
  )) {
    if (quote === '"') count.double += 1;
    else count.single += 1;
    if (!specifier.startsWith('.')) continue;
    if (/\.[cm]?js$/.test(specifier)) count.js += 1;
    else count.none += 1;
  }
}

/** Whether Node resolves the service's imports by itself: `type: module`, and not a bundler's resolution. */
function isNodeEsm(workspace: Workspace, prefix: string): boolean {
  const manifest = workspace.read(`${prefix}package.json`) ?? workspace.read('package.json') ?? '';
  const tsconfig = workspace.read(`${prefix}tsconfig.json`) ?? workspace.read('tsconfig.json') ?? '';
  return /"type"\s*:\s*"module"/.test(manifest) && /"module"\s*:\s*"node(?:16|18|20|next)"/i.test(tsconfig);
}
