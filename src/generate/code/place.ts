import { oncePerText } from '../../core/memo.js';
import path from 'node:path';
import { ts } from '../../core/typescript.js';
import type { ServiceConfig, TablesConfig } from '../../core/config.js';
import type { NewFile } from '../../core/outcome.js';
import { tableName } from '../../sql/identifiers.js';
import { defaultTables, withOwnColumns } from '../../sql/tables.js';
import { sharesRuntime } from '../../workspace/layout.js';
import { forLibraries, type CodeStyle } from './code-style.js';
import { withDeliveryClaim } from './delivery.js';
import { downlevel, importDriverTypes, importGlobals } from './downlevel.js';
import { readTemplate, withDatabaseVariable } from './files.js';
import { inLanguage, withFileNames } from './javascript/convert.js';
import { inLayout } from './layout.js';
import { withTypedNulls } from './loose-nulls.js';
import { forNode14 } from './node-14.js';
import { withoutParameterProperties } from './parameter-properties.js';
import { onlyRouteTypes } from './route-types.js';
import { tableExports, type TableWishes } from './table-code.js';
import { sourceOf, splitTemplate } from './split-templates.js';
import { withTraceContext } from './trace-context.js';
import { hasScopeFor, variantOf } from './variants.js';
import { forMongoose5 } from './mongoose-5.js';
import { forOldTypeorm } from './old-typeorm.js';
import { renderRuntimeNotes } from './runtime-notes.js';

/** Where a shipped template file goes, relative to the outbox directory of the service. */
export interface TemplateFile {
  /** Relative to `templates/`. */
  readonly template: string;
  readonly target: string;
}

/** What a template is filled in from. */
interface Surroundings {
  readonly service: ServiceConfig;
  readonly tables: TablesConfig;
  readonly style: CodeStyle;
  /** Whether the relay's claim may select the column `delivery`. */
  readonly hasDelivery?: boolean;
}

/** What store and inbox stand on: the ORM's handle of a transaction, and the statements of the database. */
const sharedFiles = ['types.ts', 'database.ts', 'rows.ts'] as const;

const outboxFiles = [...sharedFiles, 'integration-event.ts', 'store.ts', 'routes.ts'] as const;
const scopeFiles = ['scope.ts', 'enlist.ts', 'capture.ts', 'delivery-column.ts'] as const;
/** What a rewrite adds for `withInbox`, and an outbox has, too. */
const inboxScopeFiles = [
  'aggregate-id.ts',
  'capture.ts',
  'conflicts.ts',
  'delivery.ts',
  'driver-types.ts',
  'driver.ts',
  'enlist.ts',
  'integration-event.ts',
  'legacy-send.ts',
  'mocks.ts',
  'note-rows.ts',
  'process-wide.ts',
  'payload-cipher.ts',
  'row-batches.ts',
  'run.ts',
  'scope-metrics.ts',
  'scope-reports.ts',
  'scope-transaction.ts',
  'scope.ts',
  'send-notes.ts',
] as const;
const inboxFiles = [...sharedFiles, 'inbox.ts', 'inbox-metrics.ts'] as const;
/** The code of the publishing side: events, store, routes, and `withOutbox` for a table with the column `delivery`. */
export function renderOutboxFiles(
  service: ServiceConfig,
  tables: TablesConfig,
  style: CodeStyle,
  wishes: TableWishes = {},
): NewFile[] {
  const names =
    service.runtime === undefined
      ? [...outboxFiles, ...(wishes.hasDelivery !== false && hasScopeFor(service) ? scopeFiles : [])]
      : ['routes.ts', ...tableExports(service, 'outbox', wishes).map(({ stem }) => `${stem}.ts`)];
  const files = placeWithImports({ service, tables, style }, names).map(({ file, content }) => ({
    file,
    content: service.runtime === undefined && file.endsWith('/routes.ts') ? renderRoutes(style, []) : content,
  }));
  return [...inLayout(service, inLanguage(files, style)), ...renderRuntimeNotes(service)];
}

/** Returns templates and all that they import, in the service's language and layout. */
export function renderWithImports(surroundings: Surroundings, names: readonly string[]): NewFile[] {
  return inLayout(surroundings.service, inLanguage(placeWithImports(surroundings, names), surroundings.style));
}

/** Places templates, named as in the outbox folder, and all that they import. The result is TypeScript. */
export function placeWithImports(surroundings: Surroundings, names: readonly string[]): NewFile[] {
  const files: NewFile[] = [];
  // The loop also visits the names that it adds.
  const targets = new Set(names);
  for (const target of targets) {
    const placed = placeTemplate(surroundings, {
      template: `outbox/${variantOf(sourceOf(target), surroundings.service)}`,
      target,
    });
    files.push(placed);
    for (const name of importsOf(target, placed.content)) targets.add(name);
  }
  return files;
}

/** Returns the generated files that a file imports; all paths are relative to the outbox folder. */
export function importsOf(target: string, content: string): readonly string[] {
  return [...content.matchAll(/^(?:import|export|\}) .*?from ['"](\.{1,2}\/[^'"]+?)(?:\.[jt]s)?['"]/gm)].map(
    ([, specifier = '']) => path.posix.join(path.posix.dirname(target), `${specifier}.ts`),
  );
}

/** `routes.ts` as it begins: no route yet, and the types of those that go by these transports. */
export function renderRoutes(style: CodeStyle, transports: readonly string[]): string {
  const text = adapt(readTemplate('outbox/routes.ts'), style);
  return transports.length === 0 ? withoutRouteTypes(text) : onlyRouteTypes(text, transports);
}

const withoutRouteTypes = oncePerText((text) => onlyRouteTypes(text, []));

/** The same as a file of the service, in its language. */
export function renderRoutesFile(service: ServiceConfig, style: CodeStyle, transports: readonly string[]): NewFile[] {
  if (service.runtime !== undefined) return renderWithImports({ service, tables: defaultTables, style }, ['routes.ts']);
  return inLanguage(
    [{ file: path.posix.join(service.outbox, 'routes.ts'), content: renderRoutes(style, transports) }],
    style,
  );
}

/** Whether a file belongs to outbox and inbox alike: the second finds that of the first, as the project has formatted it. */
export function isShared(file: string): boolean {
  return [...sharedFiles, ...inboxScopeFiles, 'trace-context.ts'].some(
    (name) => path.posix.basename(file).replace(/\.js$/, '.ts') === name,
  );
}

/** The code of the subscribing side: the inbox guard. */
export function renderInboxFiles(
  service: ServiceConfig,
  tables: TablesConfig,
  style: CodeStyle,
  wishes: TableWishes = {},
): NewFile[] {
  const names =
    service.runtime === undefined ? inboxFiles : tableExports(service, 'inbox', wishes).map(({ stem }) => `${stem}.ts`);
  return [...renderWithImports({ service, tables, style }, names), ...renderRuntimeNotes(service)];
}

/** One shipped TypeScript file, filled in for a service. Every replaced text is in the template as it stands, so it compiles there, too. */
export function placeTemplate(
  { service, tables, style, hasDelivery }: Surroundings,
  { template, target }: TemplateFile,
): NewFile {
  const shipped = readTemplate(forLibraries(template, style));
  // A variant names the one that it is for; in the service there is one only.
  const text = withTraceContext(
    hasDelivery === true ? withDeliveryClaim(shipped, template) : shipped,
    template,
    tables,
  ).replaceAll(/'(\.{1,2}\/(?:(?:open-)?database|rows|driver))\.[\w-]+\.js'/g, "'$1.js'");
  const own = service.runtime === undefined ? text : splitTemplate(target, text);
  return {
    file: path.posix.join(service.outbox, target),
    content: adapt(
      withDatabaseVariable(fillTables(withFileNames(withRuntimeName(own, service), style), tables), service),
      style,
    ),
  };
}

/** Copies of one run time share their state by this name. */
function withRuntimeName(text: string, service: ServiceConfig): string {
  const name = `${sharesRuntime(service) ? service.runtime : service.name}:${service.orm}`;
  return text.replace('example-runtime', name.replace(/[^\p{L}\d@/.:-]/gu, '_'));
}

/** Table names are validated and quoted, and hold no single quote: they fit into a single-quoted TypeScript string. */
function fillTables(text: string, tables: TablesConfig): string {
  const names = (['outbox', 'inbox'] as const).map((role) => [role, tableName(tables, role)] as const);
  const isOutbox = /'["`]outbox["`]'/.test(text);
  // MongoDB's names have no quotes of their own.
  const collections = text.replaceAll(
    /^(const (outbox|inbox) = )'\2';$/gm,
    (_, head: string, role: 'outbox' | 'inbox') => `${head}'${tables[role]}';`,
  );
  const named = names.reduce(
    (filled, [role, name]) =>
      filled
        .replaceAll(`'"${role}"'`, () => `'${name}'`)
        .replaceAll(`'\`${role}\`'`, () => `'${name.replaceAll('"', '`')}'`),
    collections,
  );
  // The inbox keeps its column names, whatever the outbox calls its own.
  const rename = (line: string): string => (line.includes('INTO ${inbox}') ? line : withOwnColumns(line, tables));
  return isOutbox ? named.split('\n').map(rename).join('\n') : named;
}

/** Takes over import extension and quotes of the code around. Code with `.ts` imports gets only syntax that Node can strip. */
export function adapt(text: string, style: CodeStyle): string {
  const worded = style.hasOldTypeorm === true ? forOldTypeorm(text) : text;
  const ported = style.hasMongoose5 === true ? forMongoose5(worded) : worded;
  const imports = ported.replaceAll(/(from '\.{1,2}\/[^'\n]+)\.js'/g, `$1${style.importExtension}'`);
  const annotated = style.widensNulls === true ? withTypedNulls(imports) : imports;
  const typed = style.hasMongoose6 === true ? importDriverTypes(annotated) : annotated;
  const declared = style.hasOldNodeTypes === true ? importGlobals(typed) : typed;
  const complete = style.hasNode14Types === true ? forNode14(declared) : declared;
  const lowered = style.typescript === undefined ? complete : downlevel(complete, style.typescript);
  const code = style.importExtension === '.ts' ? withoutParameterProperties(lowered) : lowered;
  return style.quotes === 'single' ? code : withDoubleQuotes(code);
}

/** Single-quoted strings become double-quoted, except where that would need an escape (what Prettier does, too). */
const withDoubleQuotes = oncePerText((text: string): string => {
  const source = ts.createSourceFile('template.ts', text, ts.ScriptTarget.Latest, true, ts.ScriptKind.TS);
  const starts: { readonly start: number; readonly end: number }[] = [];
  const visit = (node: ts.Node): void => {
    if (ts.isStringLiteral(node) && text[node.getStart(source)] === "'")
      starts.push({ start: node.getStart(source), end: node.getEnd() });
    ts.forEachChild(node, visit);
  };
  visit(source);
  let result = text;
  for (const { start, end } of starts.reverse()) {
    const inner = result.slice(start + 1, end - 1);
    if (!inner.includes('"')) result = `${result.slice(0, start)}"${inner.replaceAll("\\'", "'")}"${result.slice(end)}`;
  }
  return result;
});
