/**
 * Breaks the lines that a rewrite has made too long, in a file that no formatter takes care of.
 *
 * Only new lines with a generated call or import are touched. One list in such a line (options, an array or arguments)
 * gets a line for each item, and that repeats while a resulting line is too long.
 */
import { ts } from '../../../../core/typescript.js';
import { walk } from '../../../../editing/ast.js';
import { parse } from '../../../../editing/edits.js';
import { indentAt, printWidth, styleOf, type TextStyle } from '../../../../editing/style.js';
import type { Change } from '../../../../workspace/sink.js';
import type { Workspace } from '../../../../workspace/workspace.js';
import { WRAPPER_NAMES } from '../../../../core/scope-names.js';

const TAKES_OPTIONS = /^(?:[dD]ualPublish|[wW]ithOutbox|withInbox|captureCall)$/;
const GENERATED_CALL = new RegExp(
  String.raw`\b(?:[dD]ualPublish|[wW]ithOutbox|withInbox|skipDuplicates|sendAs|${WRAPPER_NAMES})[(<]`,
);
const OUTBOX_IMPORT = /^(?:import|const) \{ \w+(?:, \w+)+ \} (?:from |= require\()\S*outbox/;
/** Such a comment applies to one line. */
const LINE_DIRECTIVE = /@ts-|disable-(?:next-)?line|-ignore\b/;

type List = ts.ObjectLiteralExpression | ts.ArrayLiteralExpression | ts.CallExpression;

/** Returns the change with those lines broken. */
export function breakLongLines(workspace: Workspace, change: Change): Change {
  const { file, before, after } = change;
  if (before === null || after === null || !/\.[cm]?[jt]sx?$/.test(file)) return change;
  const style = styleOf(before, printWidth(workspace, file));
  // A line that only changes its stage keeps its layout.
  const keyOf = (line: string): string => line.trim().replace('dual-publish', 'outbox-only');
  const old = new Set(before.split('\n').map(keyOf));
  const lines = after.split('\n');
  // The lines that come of a break may need another.
  let brokenUntil = 0;
  for (let at = 0; at < lines.length; at += 1) {
    const line = lines[at] ?? '';
    if (line.trimEnd().length <= style.width || LINE_DIRECTIVE.test(`${lines[at - 1] ?? ''}${line}`)) continue;
    if (OUTBOX_IMPORT.test(line) && !old.has(keyOf(line))) {
      lines.splice(at, 1, ...breakImport(line, style).split('\n'));
      continue;
    }
    const isFromBreak = at < brokenUntil;
    const isGenerated = !old.has(keyOf(line)) && GENERATED_CALL.test(line);
    if (!isFromBreak && !isGenerated) continue;
    const start = lines.slice(0, at).reduce((sum, each) => sum + each.length + 1, 0);
    const list = findList(parse(file, lines.join('\n')), { start, end: start + line.length }, style);
    if (list === undefined) continue;
    const head = line.slice(0, itemsOf(list).pos - start);
    const parts = `${head}${renderItems(list, style)}${line.slice(list.end - 1 - start)}`.split('\n');
    lines.splice(at, 1, ...parts);
    brokenUntil = Math.max(brokenUntil, at + 1) + parts.length - 1;
  }
  return { ...change, after: lines.join('\n') };
}

function breakImport(line: string, { eol, indent, trailingComma }: TextStyle): string {
  return line.replace(
    /\{ (.*?) \}/,
    (_, names: string) => `{${eol}${indent}${names.replaceAll(' ', eol + indent)}${trailingComma}${eol}}`,
  );
}

/** Returns the list to break in a line: generated options, or else the longest one that begins within the width. */
function findList(
  source: ts.SourceFile,
  line: { readonly start: number; readonly end: number },
  { width }: TextStyle,
): List | undefined {
  const lists: List[] = [];
  walk(source, (node) => {
    if (node.end < line.start || node.pos > line.end || ts.isTemplateExpression(node) || isWrap(node)) return false;
    if (isList(node) && itemsOf(node).pos > line.start && node.end <= line.end && canBreak(node)) lists.push(node);
    return true;
  });
  // Breaking such a list makes the first line short enough.
  const opensInWidth = (list: List): boolean => itemsOf(list).pos - line.start <= width;
  const sizeOf = (list: List): number => list.end - itemsOf(list).pos;
  const options = lists.find(
    (list) =>
      ts.isObjectLiteralExpression(list) &&
      ts.isCallExpression(list.parent) &&
      TAKES_OPTIONS.test(list.parent.expression.getText()),
  );
  if (options !== undefined && (opensInWidth(options) || !lists.some(opensInWidth))) return options;
  const candidates = lists.some(opensInWidth) ? lists.filter(opensInWidth) : lists;
  const [longest] = candidates.toSorted((a, b) => sizeOf(b) - sizeOf(a));
  if (longest === undefined || longest.end < (options?.end ?? 0)) return options;
  // An object as the last argument opens in the line of its call.
  const last = ts.isCallExpression(longest) ? longest.arguments.at(-1) : undefined;
  return lists.find((list) => list === last && ts.isObjectLiteralExpression(list) && opensInWidth(list)) ?? longest;
}

/** True for a call that must stay on one line, because an undo finds it by its text. */
function isWrap(node: ts.Node): boolean {
  return ts.isCallExpression(node) && /^(?:capture|enlist|import|require)$/.test(node.expression.getText());
}

function isList(node: ts.Node): node is List {
  return ts.isObjectLiteralExpression(node) || ts.isArrayLiteralExpression(node) || ts.isCallExpression(node);
}

function itemsOf(list: List): ts.NodeArray<ts.Node> {
  if (ts.isCallExpression(list)) return list.arguments;
  if (ts.isArrayLiteralExpression(list)) return list.elements;
  return list.properties;
}

/** False for an empty list, one with holes, and one with a comment, which would be lost. */
function canBreak(list: List): boolean {
  // Three lines for Kafka's `{ message }` would hide the callback that follows it.
  if (list.getText() === '{ message }' && list.parent.getText().startsWith('skipDuplicates(')) return false;
  const items = itemsOf(list);
  return items.length > 0 && !items.some(ts.isOmittedExpression) && !list.getText().includes('/*');
}

function renderItems(list: List, { eol, indent, trailingComma }: TextStyle): string {
  const items = itemsOf(list);
  const line = `${eol}${indentAt(list.getSourceFile().text, items.pos)}`;
  // In the target of an assignment, no comma may follow a rest element.
  const comma = items.at(-1)?.getText().startsWith('...') === true ? '' : trailingComma;
  return `${items.map((item) => `${line}${indent}${item.getText()}`).join(',')}${comma}${line}`;
}
