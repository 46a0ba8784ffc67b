import type { ServiceConfig } from '../../core/config.js';
import { withLineEndsOf } from '../../core/line-ends.js';
import { entryExports, exportsIn, findEntry, type EntryExport } from '../../workspace/entry.js';
import { findRuntimeAround, nameInLayout, pathInLayout, type Layout } from '../../workspace/layout.js';
import { joinPath } from '../../workspace/paths.js';
import type { Change } from '../../workspace/sink.js';
import type { Workspace } from '../../workspace/workspace.js';
import { codeStyleOf } from './code-style.js';
import { extensionOf, outboxLanguage } from '../common/language.js';
import { importSettings, specifierInLayout, withoutExtension } from './layout.js';
import { readHeldClient } from './route-file.js';

/** Names that the entry is to export, and the name of their module. */
export interface Exported {
  readonly stem: string;
  readonly names: readonly string[];
}

/** Every entry has this export, so that the service can supply its logger. */
export const loggerExport: Exported = { stem: 'logger', names: ['setLogger'] };

const HEAD = '// The application imports the outbox from here.\n// Each rewrite by outboxify adds what it needs.\n';
const ROUTES = '// Routes, in alphabetical order.';
const SLOTS = '\n// The comments keep the lines of different branches apart, so they merge.';
const SLOT = /^\/\/ ([a-z\d-]+)\r?\n/gm;
const MAX_SLOTS = 24;

/** Returns the path that the entry has, or would get. The project may have an index of its own in the outbox folder. */
export function entryFile(workspace: Workspace, service: ServiceConfig): string {
  const isTaken = ['index.ts', 'index.js'].some((name) => workspace.read(joinPath(service.outbox, name)) !== null);
  return (
    findEntry(workspace, service) ??
    joinPath(service.outbox, `${isTaken ? 'outboxify' : 'index'}${extensionOf(outboxLanguage(workspace, service))}`)
  );
}

/** Returns the change, if one is needed, after which the entry exports these names. */
export function planEntry(workspace: Workspace, service: ServiceConfig, wanted: readonly Exported[]): Change[] {
  if (wanted.length === 0) return [];
  const file = entryFile(workspace, service);
  const before = workspace.read(file);
  const style = codeStyleOf(workspace, service);
  const { language, quotes, importExtension } = style;
  const [first] = exportsIn(before ?? '');
  const sample = before?.slice(first?.start, first?.end) ?? (quotes === 'double' ? '";' : "';");
  const [quote, semicolon] = [sample.includes('"') ? '"' : "'", sample.includes(';') ? ';' : ''];
  let text = before ?? (language === 'cjs' ? `${quote}use strict${quote};\n\n${HEAD}` : HEAD);
  if (before === null) text += `${importSettings(service, file, style)}\n`;
  for (const { stem, names } of before === null ? [...wanted, loggerExport] : wanted) {
    // The shared join takes the place of the service's own.
    if (stem === 'join-shared') text = withoutExports(text, ({ specifier }) => /\/join(?:\.[jt]s)?$/.test(specifier));
    const missing = names.filter((name) => exportsIn(text).every((each) => !each.names.includes(name)));
    if (missing.length === 0) continue;
    const specifier = specifierInLayout(style, file, pathInLayout(service, stem + importExtension));
    const from = quote + specifier + quote;
    const lines =
      language === 'cjs'
        ? missing.map((name) => `exports.${name} = require(${from}).${name}`)
        : [`export { ${missing.join(', ')} } from ${from}`];
    text = insert(text, specifier, lines.map((line) => `${line}${semicolon}\n`).join(''));
  }
  return text === before ? [] : [{ file, before, after: withLineEndsOf(before, text) }];
}

/** Returns the text of an entry with the exports of `version`, which is another version of it. */
export function mergeExports(text: string, version: string): string {
  const known = new Set(exportsIn(text).flatMap(({ names }) => names));
  return exportsIn(version)
    .filter(({ names }) => names.some((name) => !known.has(name)))
    .reduce((merged, { specifier, start, end }) => insert(merged, specifier, version.slice(start, end)), text);
}

/** The place of a line follows from its specifier alone, so two branches that add the same one merge. */
function insert(given: string, specifier: string, lines: string): string {
  const text = given.endsWith('\n') ? given : `${given}\n`;
  const isRoute = (each: string): boolean => each.startsWith('./routes/');
  const slots = [...text.matchAll(SLOT)].map(({ 0: line, 1: stem = '', index }) => ({
    specifier: `./routes/${stem}`,
    start: index,
    end: index + line.length,
  }));
  const others = [...exportsIn(text), ...slots]
    .filter((each) => isRoute(each.specifier) === isRoute(specifier))
    .sort((a, b) => a.start - b.start);
  const next = others.find((each) => sortKey(each.specifier) > sortKey(specifier));
  const at = next?.start ?? others.at(-1)?.end ?? text.length;
  return text.slice(0, at) + lines + text.slice(at);
}

/** The explicit form's lines go after the join's, so that they merge with a branch that adds the decorator before it. */
function sortKey(specifier: string): string {
  return withoutExtension(specifier).replace(/(?<!\/routes)\/(?=(?:inbox|integration-event)$)/, '/join~');
}

/** Adds the part for routes to an entry's text, with a comment for each route that is expected. Many are thinned out. */
export function withRouteSection(text: string, stems: readonly string[]): string {
  if (text.includes(ROUTES)) return text;
  const sorted = [...new Set(stems)].sort();
  const step = Math.ceil(sorted.length / MAX_SLOTS);
  const slots = sorted.length < 2 ? [] : sorted.filter((_, index) => index % step === 0).map((stem) => `// ${stem}\n`);
  return withLineEndsOf(text, `${text}\n${ROUTES}${slots.length === 0 ? '' : SLOTS}\n${slots.join('')}`);
}

export function withoutExports(text: string, isUnwanted: (statement: EntryExport) => boolean): string {
  return exportsIn(text)
    .filter(isUnwanted)
    .reduceRight((rest, { start, end }) => rest.slice(0, start) + rest.slice(end), text);
}

/** Returns the files of a shared pool that the entry exports from, named as in `Exported`. */
export function exportedPoolFiles(workspace: Workspace, service: Layout): readonly string[] {
  return entryExports(workspace, service)
    .map(({ specifier }) => joinPath(service.outbox, withoutExtension(specifier)))
    .filter((file) => findRuntimeAround(file) !== null)
    .map((file) => nameInLayout(service, file));
}

/**
 * A route that imports application code stays out of the entry: that code may import the entry, which would be a cycle.
 * So does one whose `findClient` the team may have to write.
 */
export function canExportRoute(text: string): boolean {
  return !/^import (?!type )|\brequire\(|\bthrow /m.test(text) && readHeldClient(text) === undefined;
}
