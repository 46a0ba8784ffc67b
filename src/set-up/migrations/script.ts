import path from 'node:path';
import { wrap } from '../../core/wrap.js';
import { isInFolder, joinPath } from '../../workspace/paths.js';
import type { Workspace } from '../../workspace/workspace.js';
import type { FoundTool, MigrationSource, ToolProject } from './tool.js';

/** How migrations in JavaScript or TypeScript are written here. */
export interface ScriptStyle {
  readonly extension: string;
  readonly isTypeScript: boolean;
  readonly isEsm: boolean;
  readonly quote: (text: string) => string;
  readonly end: string;
  readonly indent: string;
}

/** The newest migration decides; without one, the usual extension and the code around. */
export function scriptStyle(
  { files }: FoundTool,
  project: ToolProject,
  usual = project.isTypeScript ? '.ts' : '.js',
): ScriptStyle {
  const newest = files.filter(({ file }) => /\.[cm]?[jt]s$/.test(file)).at(-1);
  const extension = newest === undefined ? usual : path.posix.extname(newest.file);
  const text = newest?.text ?? '';
  const isTs = /ts$/.test(extension);
  const count = (pattern: RegExp): number => [...text.matchAll(pattern)].length;
  const quotes = count(/"/g) > count(/'/g) ? '"' : "'";
  return {
    extension,
    isTypeScript: isTs,
    isEsm:
      isTs ||
      extension === '.mjs' ||
      (newest === undefined ? project.isEsm && extension !== '.cjs' : /^\s*export\b/m.test(text)),
    quote: (words) => `${quotes}${words}${quotes}`,
    end: newest !== undefined && count(/;\s*$/gm) === 0 ? '' : ';',
    indent: /^([ \t]+)\S/m.exec(text)?.[1] ?? '  ',
  };
}

/** The default of Prettier and of ESLint's max-len. */
const WIDTH = 80;
/** The longest call around a statement: `await queryInterface.sequelize.query();`. */
const CALL_WIDTH = 39;

/** Returns the width of a line as ESLint counts it. */
function columns(line: string): number {
  return line.replaceAll('\t', '    ').length;
}

/** Breaks the long comments of a generated script, which no formatter does. */
export function wrapComments(script: string): string {
  return script.replace(
    /^([ \t]*)(\/\/ |\* |\/\*\* (?=.*\*\/$))(.*)$/gm,
    (line, margin: string, mark: string, text: string) => {
      if (columns(line) <= WIDTH) return line;
      const isWholeBlock = mark === '/** ';
      const prefix = margin + (isWholeBlock ? ' * ' : mark);
      const lines = wrap(text.replace(/ \*\/$/, ''), WIDTH - columns(prefix)).map((words) => prefix + words);
      return (isWholeBlock ? [`${margin}/**`, ...lines, `${margin} */`] : lines).join('\n');
    },
  );
}

/** A text of SQL as a template literal, indented by `levels`. No formatter breaks its lines, so they are kept to 80 columns. */
export function sqlLiteral(statement: string, { indent }: Pick<ScriptStyle, 'indent'>, levels: number): string {
  const escaped = statement.replaceAll('\\', '\\\\').replaceAll('`', '\\`').replaceAll('${', '\\${');
  const [outer, inner] = [indent.repeat(levels), indent.repeat(levels + 1)];
  if (!escaped.includes('\n') && columns(`${outer}\`${escaped}\``) + CALL_WIDTH <= WIDTH) return `\`${escaped}\``;
  const lines = escaped.split('\n').flatMap((line) => wrapSql(`${inner}${line.replace(/^ {2}/, indent)}`, indent));
  return ['`', ...lines, `${outer}\``].join('\n');
}

/** Breaks a long line outside quotes: before a clause or after a comma if it can, else at any space. */
function wrapSql(line: string, indent: string): readonly string[] {
  if (columns(line) <= WIDTH || line.includes('--')) return [line];
  const [margin = ''] = /^\s*/.exec(line) ?? [];
  const [, settings] = /^\s*\) WITH \(([^()']*)\)$/.exec(line) ?? [];
  if (settings !== undefined)
    return [`${margin}) WITH (`, ...settings.split(/(?<=,) /).map((each) => margin + indent + each), `${margin})`];
  const lines: string[] = [];
  let rest = line;
  while (columns(rest) > WIDTH) {
    const masked = rest.replace(/^\s+|'[^']*'?|"[^"]*"?|`[^`]*`?/g, (part) => '_'.repeat(part.length));
    const lastOf = (pattern: RegExp): number | undefined =>
      [...masked.matchAll(pattern)].findLast(({ index }) => columns(rest.slice(0, index)) <= WIDTH)?.index;
    const at = lastOf(/ (?=(?:DEFAULT|ON|WHERE|PRIMARY|PARTITION|WITH) )/g) ?? lastOf(/(?<=,) /g) ?? lastOf(/ /g);
    if (at === undefined) break;
    lines.push(rest.slice(0, at));
    rest = margin + indent + rest.slice(at + 1);
  }
  return [...lines, rest];
}

/** Scripts or SQL files below a folder that look like migrations of a tool, by name. */
export function sourcesIn(
  workspace: Workspace,
  folder: string,
  isOne: (source: MigrationSource) => boolean,
): readonly MigrationSource[] {
  return workspace
    .files()
    .filter((file) => isInFolder(file, folder))
    .flatMap((file) => {
      let text: string | undefined;
      // Most files are ruled out by their name, and need not be read.
      const source = {
        file,
        get text() {
          return (text ??= workspace.read(file) ?? '');
        },
      };
      return isOne(source) ? { ...source } : [];
    })
    .sort((a, b) => (a.file < b.file ? -1 : 1));
}

/** The folder with most of the migrations that a tool would read, and those; null without any. */
export function folderOf(project: ToolProject, isOne: (source: MigrationSource) => boolean): FoundTool | null {
  const { workspace, root } = project;
  const all = sourcesIn(
    workspace,
    root,
    (source) => /(?:^|\/)(?:migrations?|migrate|sql|db|database)\//i.test(source.file) && isOne(source),
  );
  const byFolder = new Map<string, MigrationSource[]>();
  for (const source of all)
    byFolder.set(path.posix.dirname(source.file), [...(byFolder.get(path.posix.dirname(source.file)) ?? []), source]);
  const [largest] = [...byFolder].sort((a, b) => b[1].length - a[1].length);
  return largest === undefined ? null : { directory: largest[0], files: largest[1] };
}

/** What a tool finds in the folder that its configuration names, or else where its migrations are, or where they would be. */
export function foundIn(
  project: ToolProject,
  named: string | null,
  isOne: (source: MigrationSource) => boolean,
  usual: string,
): FoundTool {
  if (named !== null) return { directory: named, files: sourcesIn(project.workspace, named, isOne) };
  return folderOf(project, isOne) ?? { directory: joinPath(project.root, usual), files: [] };
}

/** The same for tools that run every numbered script of their folder, also one whose text does not tell whose it is. */
export function foundScripts(project: ToolProject, named: string | null, isOwn: (text: string) => boolean): FoundTool {
  const isNumbered = ({ file, text }: MigrationSource): boolean =>
    /\/\d[^/]*\.[cm]?[jt]s$/.test(file) && /\bup\b/.test(text);
  const directory = named ?? folderOf(project, (source) => isNumbered(source) && isOwn(source.text))?.directory;
  if (directory === undefined) return { directory: joinPath(project.root, 'migrations'), files: [] };
  return {
    directory,
    files: sourcesIn(
      project.workspace,
      directory,
      (source) => path.posix.dirname(source.file) === directory && isNumbered(source),
    ),
  };
}

/** Text of the first of these files of the service, and where it is. */
export function firstFile({ workspace, root }: ToolProject, pattern: RegExp): MigrationSource | null {
  const file = workspace.files().find((each) => isInFolder(each, root) && pattern.test(path.posix.basename(each)));
  return file === undefined ? null : { file, text: workspace.read(file) ?? '' };
}
