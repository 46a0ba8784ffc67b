/** Breaks the lines that a rewrite has made too long. The project's own PHP formatter is never run. */
import { opensOneWriteScope } from '../../../../ir/php.js';
import { applyEdits, type Edit } from '../../../../core/edit.js';
import { fieldOf, sourceOf, type PhpNode } from '../../../../frontends/php/syntax.js';
import type { Range } from '../../../../ir/facts.js';
import type { Change } from '../../../../workspace/sink.js';
import { isPhp } from '../../../engine/languages.js';
import { indentableLines, indentAt, indentUnit, insert, LITERALS, replace } from './layout.js';
import { findAll, nameOf, type PhpFile } from './nodes.js';
import { parseFile } from './project.js';

/** The soft limit of PSR-12. */
const LIMIT = 120;

const LISTS = /^(?:arguments|formal_parameters|array_creation_expression|anonymous_function_use_clause)$/;

/**
 * Breaks one list at a time, until no new line is too long or none can be broken. A line that was too long before
 * stays. Only PHP 8 takes a comma after the last item of every list.
 */
export function breakLongLines(change: Change, { isPhp8 }: { readonly isPhp8: boolean }): Change {
  if (change.after === null || !isPhp(change.file)) return change;
  const before = change.before ?? '';
  const old = new Set(findLongLines(before).map(({ start, end }) => before.slice(start, end).trim()));
  for (let text = change.after; ;) {
    const lines = findLongLines(text).filter(({ start, end }) => !old.has(text.slice(start, end).trim()));
    if (lines.length === 0) return { ...change, after: text };
    const file = parseFile(change.file, text);
    const [list] = lines.flatMap((line) => chooseList(file, line) ?? []);
    if (list === undefined) return { ...change, after: text };
    text = applyEdits(text, breakList(file, list, isPhp8 ? ',' : ''));
  }
}

function findLongLines(text: string): readonly Range[] {
  return [...text.matchAll(/^.+/gm)]
    .filter(([line]) => line.replaceAll('\t', '    ').length > LIMIT)
    .map(({ 0: line, index }) => ({ start: index, end: index + line.length }));
}

/** Returns the list that takes up most of the line. The arguments of `$outbox->scope(…)` stay together if they can. */
function chooseList(file: PhpFile, line: Range): PhpNode | undefined {
  const width = ({ start, end, parent }: PhpNode): number => {
    if (parent !== null && opensOneWriteScope(nameOf(file, parent))) return 0;
    return Math.min(end, line.end) - start;
  };
  return findAll(
    [file.root],
    ({ type, start, children: [first] }) =>
      LISTS.test(type) && start >= line.start && first !== undefined && first.start < line.end,
    ({ type, start, end }) => LITERALS.test(type) || end < line.start || start > line.end,
  )
    .filter((list) => gapsOf(file, list).every((gap) => /^\s*,?\s*$/.test(sourceOf(file, gap))))
    .sort((a, b) => width(b) - width(a))[0];
}

/** Returns what lies before, between and after the items, inside the brackets. It may hold comments. */
function gapsOf(file: PhpFile, list: PhpNode): readonly Range[] {
  const opened = list.start + sourceOf(file, list).search(/[([]/) + 1;
  return [opened, ...list.children.map(({ end }) => end)].map((start, index) => ({
    start,
    end: list.children[index]?.start ?? list.end - 1,
  }));
}

/** Gives each item a line of its own. */
function breakList(file: PhpFile, list: PhpNode, lastComma: string): readonly Edit[] {
  const { text } = file;
  const unit = indentUnit(file);
  const newLine = (/\r?\n/.exec(text.slice(list.start))?.[0] ?? '\n') + indentAt(text, list.start);
  // `f(...)` makes a closure, and takes no comma.
  const comma = list.children[0]?.type === 'variadic_placeholder' ? '' : lastComma;
  const renderGap = (index: number): string => {
    if (index === list.children.length) return comma + newLine;
    return index === 0 ? newLine + unit : `,${newLine}${unit}`;
  };
  return [
    ...gapsOf(file, list).map((gap, index) => replace(file, gap, renderGap(index))),
    ...list.children.flatMap((item) => indentableLines(file, item)).map((offset) => insert(file, offset, unit)),
    ...raiseBrace(file, list),
  ];
}

/** After parameters on several lines, PSR-12 has the brace on the line of the closing bracket. */
function raiseBrace(file: PhpFile, list: PhpNode): readonly Edit[] {
  if (list.parent?.type !== 'method_declaration') return [];
  const start = (fieldOf(list.parent, 'return_type') ?? list).end;
  const gap = /^\s+(?=\{)/.exec(file.text.slice(start))?.[0];
  if (gap === undefined) return [];
  return [replace(file, { start, end: start + gap.length }, ' ')];
}
