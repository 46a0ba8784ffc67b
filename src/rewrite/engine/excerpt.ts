/**
 * The form in which an undo record keeps an edited file: a diff whose lines begin with `+`, `-` or a space, and in which
 * `@12` stands for twelve lines that are left out. Only whole statements and members are left out, so both sides still
 * parse, and each change is still in its class and function. To an undo, the rest looks like code that was added later.
 */
import { diffArrays } from 'diff';
import { ts } from '../../core/typescript.js';
import { isFunctionNode, walk } from '../../editing/ast.js';
import { parse } from '../../editing/edits.js';
import { parsePhp } from '../../frontends/php/parse.js';
import { fieldOf, sourceOf, visitNodes } from '../../frontends/php/syntax.js';
import type { Range } from '../../ir/facts.js';
import { isEntry } from '../../workspace/entry.js';
import { isPhp } from './languages.js';

/** The lines around a change by which it is found again. */
const CONTEXT = 2;
/** Within one function, and in a file without functions, no name tells similar lines apart. */
const WIDE_CONTEXT = 15;

/** The rewritten text, while lines are left out of it. */
interface Draft {
  /** Whether a change is within this many lines. */
  isNear(range: Range, distance: number): boolean;
  /** Leaves a range out, unless it shares a line with other code or is near a change. Returns whether it did. */
  omit(range: Range, distance: number): boolean;
}

export function toExcerpt(file: string, before: string, after: string): string {
  const diff = diffArrays(before.split('\n'), after.split('\n')).flatMap(({ added, removed, value }) =>
    value.map((line) => `${added ? '+' : removed ? '-' : ' '}${line}`),
  );
  const omitted = findOmitted(file, after, diff);
  const lines: (string | number)[] = [];
  for (const [index, line] of diff.entries()) {
    const last = lines.at(-1);
    if (!omitted.has(index)) lines.push(line);
    else if (typeof last === 'number') lines[lines.length - 1] = last + 1;
    else lines.push(1);
  }
  return lines.map((line) => (typeof line === 'number' ? `@${line}` : line)).join('\n');
}

/** Returns both sides of an excerpt. They are the whole texts if the file is given as the rewrite left it. */
export function fromExcerpt(excerpt: string, left?: string): { readonly before: string; readonly after: string } {
  const whole = left?.split('\n') ?? [];
  const before: string[] = [];
  const after: string[] = [];
  for (const line of excerpt.split('\n')) {
    const rest = line.slice(1);
    const lines = line.startsWith('@') ? whole.slice(after.length, after.length + Number(rest)) : [rest];
    if (!line.startsWith('+')) before.push(...lines);
    if (!line.startsWith('-')) after.push(...lines);
  }
  return { before: before.join('\n'), after: after.join('\n') };
}

/** Returns the indexes of the lines of a diff that an undo does not need. */
function findOmitted(file: string, text: string, diff: readonly string[]): ReadonlySet<number> {
  const changed = [...diff.keys()].filter((index) => diff[index]?.[0] !== ' ');
  // For each character of the text, its line in the diff.
  const lineAt = diff.flatMap((line, index) => (line.startsWith('-') ? [] : Array<number>(line.length).fill(index)));
  const omitted = new Set<number>();
  const isNear: Draft['isNear'] = ({ start, end }, distance) =>
    changed.some((index) => index >= (lineAt[start] ?? 0) - distance && index <= (lineAt[end] ?? 0) + distance);
  const omit: Draft['omit'] = ({ start, end }, distance) => {
    const isAlone = (start === 0 || text[start - 1] === '\n') && /^,?[ \t]*(?:\/\/.*)?\r?\n/.test(text.slice(end));
    if (!isAlone || isNear({ start, end }, distance)) return false;
    for (let index = lineAt[start] ?? 0; index <= (lineAt[end] ?? 0); index += 1) omitted.add(index);
    return true;
  };
  const draft = { isNear, omit };
  if (isEntry(file, text)) omitMatches(text, /^export.*['"]\.\/routes\/.*/gm, draft, 0);
  else if (isPhp(file)) omitPhp(text, draft);
  else if (/\.[cm]?[jt]sx?$/.test(file))
    omitScript(parse(file, text), draft, new Set(changed.flatMap((index) => diff[index]?.match(/[\w$]+/g) ?? [])));
  else omitMatches(text, /^.*/gm, draft, WIDE_CONTEXT);
  return omitted;
}

function omitMatches(text: string, pattern: RegExp, draft: Draft, distance: number): void {
  for (const { 0: line, index } of text.matchAll(pattern))
    draft.omit({ start: index, end: index + line.length }, distance);
}

/** `words` are those of the changed lines. */
function omitScript(source: ts.SourceFile, draft: Draft, words: ReadonlySet<string>): void {
  // A later rewrite may remove an import that the old lines need. It then returns below the one that preceded it.
  const isNeededImport = (node: ts.Node | undefined): boolean => {
    const [, names = ''] = /^(?:import|const|let|var)\b([^'"=]*)(?:from|= require)\b/.exec(node?.getText() ?? '') ?? [];
    return names.match(/[\w$]+/g)?.some((name) => words.has(name)) === true;
  };
  const imports = new Set<ts.Node>(
    source.statements.filter((node, index, all) => isNeededImport(node) || isNeededImport(all[index + 1])),
  );
  walk(source, (node) => {
    if (imports.has(node)) return false;
    if (!isListItem(node)) return true;
    const owner = ts.findAncestor(node.parent, isFunctionNode);
    const isInChanged = owner !== undefined && draft.isNear({ start: owner.getStart(), end: owner.end }, 0);
    return !draft.omit(withComments(source.text, node.pos, node.end), isInChanged ? WIDE_CONTEXT : CONTEXT);
  });
}

function isListItem(node: ts.Node): boolean {
  if (ts.isClassElement(node) || ts.isTypeElement(node) || ts.isObjectLiteralElement(node)) return true;
  return (
    ts.isStatement(node) && (ts.isSourceFile(node.parent) || ts.isBlock(node.parent) || ts.isModuleBlock(node.parent))
  );
}

/** Returns the range from the line after the previous code, which includes the comments above a node. */
function withComments(text: string, previousEnd: number, end: number): Range {
  const rest = previousEnd === 0 ? '' : (/^[ \t]*(?:\/\/.*)?\r?\n/.exec(text.slice(previousEnd))?.[0] ?? '');
  return { start: previousEnd + rest.length, end };
}

/** The constructor and the properties stay: they tell what the old lines may use. */
function omitPhp(text: string, draft: Draft): void {
  const file = parsePhp(text);
  const omit = ({ start, end }: Range): boolean => {
    const above = text.slice(0, start).trimEnd();
    const code = above.endsWith('*/') ? above.slice(0, above.lastIndexOf('/*')).trimEnd() : above;
    return draft.omit(withComments(text, code.length, end), CONTEXT);
  };
  omitMatches(text, /^use [\w\\]+;/gm, draft, CONTEXT);
  visitNodes(file.root, (method) => {
    if (method.type !== 'method_declaration') return true;
    const isKept = sourceOf(file, fieldOf(method, 'name')) === '__construct' || draft.isNear(method, 0);
    if (isKept || omit(method)) return false;
    for (const node of fieldOf(method, 'body')?.children ?? []) if (node.type.endsWith('_statement')) omit(node);
    return false;
  });
}
