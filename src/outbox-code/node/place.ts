// Renders the team's generated files from their templates, in the language and style of a service.
import path from 'node:path';
import type { ServiceConfig, TablesConfig } from '../../core/config.js';
import { findSpecifiers, isRelative } from '../../core/import-specifiers.js';
import { oncePerText } from '../../core/memo.js';
import type { NewFile } from '../../core/outcome.js';
import { ts } from '../../core/typescript.js';
import { pathInLayout } from '../../workspace/layout.js';
import { isPackageSource } from '../../workspace/runtime-package.js';
import { readTemplate, withDatabaseVariable } from '../common/files.js';
import type { CodeStyle } from './code-style.js';
import { downlevel } from './downlevel.js';
import { inLanguage, withFileNames } from './javascript/convert.js';
import { inLayout } from './layout.js';
import { forOldTypeorm } from './old-typeorm.js';
import { renderSettings } from './settings.js';

/** Where a shipped template file goes, relative to the outbox directory of the service. */
export interface TemplateFile {
  /** As `readTemplate` takes it. */
  readonly template: string;
  readonly target: string;
}

/** What a template is filled in from. */
export interface Surroundings {
  readonly service: ServiceConfig;
  readonly tables: TablesConfig;
  readonly style: CodeStyle;
}

/** Returns the settings, and those of the named modules and their imports that the package does not have. */
export function renderWithImports(surroundings: Surroundings, names: readonly string[]): NewFile[] {
  const { service, style } = surroundings;
  const files: NewFile[] = [];
  // The loop also visits the names that it adds.
  const targets = new Set(['runtime-settings.ts', ...names]);
  for (const target of targets) {
    if (isPackageSource(pathInLayout(service, target))) continue;
    const placed = placeTemplate(surroundings, { template: `outbox/${target}`, target });
    files.push(placed);
    for (const name of importsOf(target, placed.content)) targets.add(name);
  }
  return inLayout(service, inLanguage(files, style), style);
}

/** Returns the generated files that a file imports; all paths are relative to the outbox folder. */
export function importsOf(target: string, content: string): readonly string[] {
  return findSpecifiers(content)
    .filter(isRelative)
    .map((specifier) => path.posix.join(path.posix.dirname(target), `${specifier.replace(/\.[jt]s$/, '')}.ts`));
}

/** Returns one template as TypeScript, in the service's style. */
export function placeTemplate({ service, tables, style }: Surroundings, { template, target }: TemplateFile): NewFile {
  const source = target === 'runtime-settings.ts' ? renderSettings(service, tables, style) : readTemplate(template);
  const text = withFileNames(source, style)
    // The package chooses the variant of these modules.
    .replaceAll(/'((?:\.{1,2}\/)+(?:open-)?database)\.[\w-]+\.js'/g, "'$1.js'")
    // The runtime's own sources cannot take this type from its public module.
    .replace("'../orms/shared/open-database.js'", "'./process.js'");
  return { file: path.posix.join(service.outbox, target), content: adapt(withDatabaseVariable(text, service), style) };
}

/** Gives one of the team's files the imports, the quotes and the versions of TypeORM and TypeScript of the code around it. */
export function adapt(text: string, style: CodeStyle): string {
  const worded = style.hasOldTypeorm === true ? forOldTypeorm(text) : text;
  const linked = worded.replaceAll(/(from '\.{1,2}\/[^'\n]+)\.js'/g, `$1${style.importExtension}'`);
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
