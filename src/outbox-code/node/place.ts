import { findSpecifiers, isRelative } from '../../core/import-specifiers.js';
import { oncePerText } from '../../core/memo.js';
import path from 'node:path';
import { ts } from '../../core/typescript.js';
import type { ServiceConfig, TablesConfig } from '../../core/config.js';
import type { NewFile } from '../../core/outcome.js';
import { defaultTables } from '../../sql/tables.js';
import { isRuntimeFile, pathInLayout } from '../../workspace/layout.js';
import { importAsReleased } from '../../workspace/runtime-modules.js';
import { forLibraries, type CodeStyle } from './code-style.js';
import { downlevel, importDriverTypes } from './downlevel.js';
import { readTemplate, withDatabaseVariable } from '../common/files.js';
import { inLanguage, withFileNames } from './javascript/convert.js';
import { inLayout } from './layout.js';
import { tableExports, type TableWishes } from './table-code.js';
import { hasScopeFor, variantOf } from './variants.js';
import { forMongoose5 } from './mongoose-5.js';
import { forOldTypeorm } from './old-typeorm.js';
import { renderRuntimeNotes } from './runtime-notes.js';
import { renderSettings, settingsLink } from './settings.js';
import { layoutOf } from '../older-layouts/layouts.js';
import { renderFlatRoutes } from '../older-layouts/flat-code.js';

const TYPE_IMPORT = /^(?:import|export) type \{[^}]*\} from .*$/gm;

/** Where a shipped template file goes, relative to the outbox directory of the service. */
export interface TemplateFile {
  /** As `readTemplate` takes it. */
  readonly template: string;
  readonly target: string;
}

/** What a template is filled in from. */
interface Surroundings {
  readonly service: ServiceConfig;
  readonly tables: TablesConfig;
  readonly style: CodeStyle;
  /** True for a file that the project has. It is left out, and so is what only today's version of it imports. */
  readonly has?: (name: string) => boolean;
  /** True if the project has a module from before `source` was split off it. New files then import that module. */
  readonly hasUnsplit?: (module: string, source: string) => boolean;
}

/** The code of the publishing side: events, store, routes, and `withOutbox` for a table with the column `delivery`. */
export function renderOutboxFiles(
  service: ServiceConfig,
  tables: TablesConfig,
  style: CodeStyle,
  wishes: TableWishes = {},
): NewFile[] {
  const names = layoutOf(service).tableFiles('outbox', wishes.hasDelivery !== false && hasScopeFor(service)) ?? [
    'routes.ts',
    'logger.ts',
    ...tableExports(service, 'outbox', wishes).map(({ stem }) => `${stem}.ts`),
  ];
  return [...renderWithImports({ service, tables, style }, names), ...renderRuntimeNotes(service)];
}

/** Returns templates and all that they import, in the service's language and layout. */
export function renderWithImports(surroundings: Surroundings, names: readonly string[]): NewFile[] {
  return inLayout(
    surroundings.service,
    inLanguage(placeWithImports(surroundings, names), surroundings.style),
    surroundings.style,
  );
}

/** Places templates, named as in the outbox folder, and all that they import. The result is TypeScript. */
export function placeWithImports(surroundings: Surroundings, names: readonly string[]): NewFile[] {
  const files: NewFile[] = [];
  // The loop also visits the names that it adds.
  const targets = new Set(names);
  for (const target of targets) {
    if (surroundings.has?.(target) === true) continue;
    const placed = placeTemplate(surroundings, {
      template: `outbox/${variantOf(target, surroundings.service)}`,
      target,
    });
    files.push(placed);
    // JavaScript needs no file for the sake of its types.
    const code =
      (surroundings.style.language ?? 'ts') === 'ts' ? placed.content : placed.content.replace(TYPE_IMPORT, '');
    for (const name of importsOf(target, code)) targets.add(name);
  }
  return files;
}

/** Returns the generated files that a file imports; all paths are relative to the outbox folder. */
export function importsOf(target: string, content: string): readonly string[] {
  return findSpecifiers(content)
    .filter(isRelative)
    .map((specifier) => path.posix.join(path.posix.dirname(target), `${specifier.replace(/\.[jt]s$/, '')}.ts`));
}

/** Returns `routes.ts` without routes. In the flat layout it also declares the types for these transports. */
export function renderRoutesFile(service: ServiceConfig, style: CodeStyle, transports: readonly string[]): NewFile[] {
  const flat = renderFlatRoutes(service, transports);
  if (flat === null) return renderWithImports({ service, tables: defaultTables, style }, ['routes.ts']);
  return inLanguage([{ ...flat, content: adapt(flat.content, style) }], style);
}

/** The code of the subscribing side: the inbox guard. */
export function renderInboxFiles(
  service: ServiceConfig,
  tables: TablesConfig,
  style: CodeStyle,
  wishes: TableWishes = {},
): NewFile[] {
  const names = layoutOf(service).tableFiles('inbox', false) ?? [
    'logger.ts',
    ...tableExports(service, 'inbox', wishes).map(({ stem }) => `${stem}.ts`),
  ];
  return [...renderWithImports({ service, tables, style }, names), ...renderRuntimeNotes(service)];
}

/** Returns one shipped file for a service. A file of the runtime is copied, and any other follows the service's style. */
export function placeTemplate(surroundings: Surroundings, { template, target }: TemplateFile): NewFile {
  const { service, style } = surroundings;
  // A service has one variant of each file, under the plain name.
  const text = withFileNames(readSource(surroundings, template), style).replaceAll(
    /'((?:\.{1,2}\/)+(?:(?:open-)?database|rows|driver))\.[\w-]+\.js'/g,
    "'$1.js'",
  );
  const isCopy = isRuntimeFile(service, pathInLayout(service, target));
  return {
    file: path.posix.join(service.outbox, target),
    content: isCopy ? forImports(text, style) : adapt(withDatabaseVariable(text, service), style),
  };
}

function readSource({ service, tables, style, hasUnsplit }: Surroundings, template: string): string {
  const name = template.slice('outbox/'.length);
  if (name === 'runtime-settings.ts') return renderSettings(service, tables, style);
  if (name === 'current-settings.ts') return settingsLink;
  const isUntraced = name === 'trace-context.ts' && tables.traceparent !== true;
  const text = readTemplate(isUntraced ? template : forLibraries(template, style));
  return layoutOf(service).adaptFile(name, hasUnsplit === undefined ? text : importAsReleased(name, text, hasUnsplit));
}

/** Sets the extension of relative imports. TypeORM 0.2 and Mongoose before 7 also get their own names for what is imported. */
function forImports(text: string, style: CodeStyle): string {
  const worded = style.hasOldTypeorm === true ? forOldTypeorm(text) : text;
  const ported = style.hasMongoose5 === true ? forMongoose5(worded) : worded;
  const typed = style.hasMongooseBefore7 === true ? importDriverTypes(ported) : ported;
  return typed.replaceAll(/(from '\.{1,2}\/[^'\n]+)\.js'/g, `$1${style.importExtension}'`);
}

/** Gives one of the team's files the imports, the quotes and the TypeScript version of the code around it. */
export function adapt(text: string, style: CodeStyle): string {
  const linked = forImports(text, style);
  const code = style.typescript === undefined ? linked : downlevel(linked, style.typescript);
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
