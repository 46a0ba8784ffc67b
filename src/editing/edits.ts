import { oncePerPair } from '../core/memo.js';
import { ts } from '../core/typescript.js';
import { applyEdits, type Edit } from '../core/edit.js';
import type { Workspace } from '../workspace/workspace.js';
import { refuseEdit } from './refusal.js';
import { printWidth, styleOf, type TextStyle } from './style.js';
import { parseScript } from '../frontends/typescript/parse.js';
import { whileUnchanged } from '../workspace/while-unchanged.js';

/** One file that is being rewritten. */
export interface EditedFile {
  readonly file: string;
  readonly text: string;
  readonly source: ts.SourceFile;
  readonly style: TextStyle;
}

/** One name that a file needs. */
export interface NeededImport {
  readonly name: string;
  readonly module: string;
}

const widthOf = whileUnchanged(printWidth);
const styleOfSource = oncePerPair(({ text }: ts.SourceFile, width: number) => styleOf(text, width));

/** Collects the edits of one rewrite over all of its files. */
export class EditSet {
  private readonly collected: Edit[] = [];
  private readonly closing: Edit[] = [];
  private readonly opened = new Map<string, EditedFile>();
  /** Names that files will need, by file. */
  readonly imports = new Map<string, NeededImport[]>();

  constructor(readonly workspace: Workspace) {}

  /** The file as it is before the edits. Refuses when it is not one of the project's. */
  open(file: string): EditedFile {
    const known = this.opened.get(file);
    if (known !== undefined) return known;
    const text = this.workspace.read(file);
    if (text === null) refuseEdit('helper-unresolved', `'${file}' cannot be read.`);
    const source = parseOnce(file, text);
    const opened: EditedFile = { file, text, source, style: styleOfSource(source, widthOf(this.workspace, file)) };
    this.opened.set(file, opened);
    return opened;
  }

  replace(file: string, range: { readonly start: number; readonly end: number }, text: string): void {
    const edit: Edit = { file, start: range.start, end: range.end, text };
    const same = this.collected.some(
      (other) =>
        other.file === file &&
        other.start === edit.start &&
        other.end === edit.end &&
        other.text === text &&
        edit.end > edit.start,
    );
    if (!same) this.collected.push(edit);
  }

  insert(file: string, offset: number, text: string): void {
    this.collected.push({ file, start: offset, end: offset, text });
  }

  /** Like `insert`, but the text follows all else that is inserted there, such as the import that it needs. */
  insertLast(file: string, offset: number, text: string): void {
    this.closing.push({ file, start: offset, end: offset, text });
  }

  /** Asks for a name to be importable in a file; `finishEdits` adds the statements. */
  need(file: string, name: string, module: string): void {
    this.imports.set(file, [...(this.imports.get(file) ?? []), { name, module }]);
  }

  /** The text of a range with the edits made inside it so far: for code that moves. */
  rendered(file: string, range: { readonly start: number; readonly end: number }): string {
    const inner = this.collected.filter(
      (edit) => edit.file === file && edit.start >= range.start && edit.end <= range.end,
    );
    return applyEdits(
      this.open(file).text.slice(range.start, range.end),
      inner.map((edit) => ({ ...edit, start: edit.start - range.start, end: edit.end - range.start })),
    );
  }

  /** Takes the edits inside a range back: their text moved along with `rendered`. */
  drop(file: string, range: { readonly start: number; readonly end: number }): void {
    const kept = this.collected.filter(
      (edit) => !(edit.file === file && edit.start >= range.start && edit.end <= range.end),
    );
    this.collected.splice(0, this.collected.length, ...kept);
  }

  all(): readonly Edit[] {
    return [...this.collected, ...this.closing];
  }
}

const latestTrees = new Map<string, WeakRef<ts.SourceFile>>();

/** Parses a file of the project. A workspace and its overlays share the tree, and what is known of it, while the text is the same. */
export function parseOnce(file: string, text: string): ts.SourceFile {
  const known = latestTrees.get(file)?.deref();
  if (known?.text === text) return known;
  const source = parseScript(file, text);
  latestTrees.set(file, new WeakRef(source));
  return source;
}

/** One edit looks at the same few versions of a file many times. */
const recentTrees: ts.SourceFile[] = [];
const MOST_TREES = 16;

export function parse(file: string, text: string): ts.SourceFile {
  const known = recentTrees.find((tree) => tree.fileName === file && tree.text === text);
  if (known !== undefined) return known;
  const kind = /\.[cm]?jsx?$/.test(file)
    ? ts.ScriptKind.JSX
    : file.endsWith('.tsx')
      ? ts.ScriptKind.TSX
      : ts.ScriptKind.TS;
  const source = ts.createSourceFile(file, text, ts.ScriptTarget.Latest, true, kind);
  if (recentTrees.unshift(source) > MOST_TREES) recentTrees.pop();
  return source;
}

/** A range with the rest of its lines, when nothing else is on them, and with a blank line that would be one too many. */
export function linesAround(
  text: string,
  { start, end }: { readonly start: number; readonly end: number },
): { readonly start: number; readonly end: number } {
  const lineStart = text.lastIndexOf('\n', start - 1) + 1;
  const newline = text.indexOf('\n', end);
  const lineEnd = newline === -1 ? text.length : newline + 1;
  const alone = text.slice(lineStart, start).trim() === '' && text.slice(end, lineEnd).trim() === '';
  if (!alone) return { start, end };
  const before = /(?:^|\n)[ \t]*\r?\n$/.exec(text.slice(0, lineStart));
  const closes = /^\s*[}\])]/.test(text.slice(lineEnd)) || /^[ \t]*\r?\n/.test(text.slice(lineEnd));
  const below = /[{([][ \t]*\r?\n$/.test(text.slice(0, lineStart))
    ? (/^[ \t]*\r?\n/.exec(text.slice(lineEnd))?.[0].length ?? 0)
    : 0;
  const blank = before !== null && closes ? (/[ \t]*\r?\n$/.exec(text.slice(0, lineStart))?.[0].length ?? 0) : 0;
  return { start: lineStart - blank, end: lineEnd + below };
}
