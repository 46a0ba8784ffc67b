/** Names, renders and moves the statements of a site. */
import { ts } from '../../../core/typescript.js';
import { findIn, type FunctionNode } from '../../../editing/ast.js';
import { linesAround, type EditSet } from '../../../editing/edits.js';
import { freeName, takenNames } from '../../../editing/scope.js';
import { indentAt } from '../../../editing/style.js';
import { fileOf, rangeOf } from '../reading/code/steps.js';

export function chooseName(fn: FunctionNode, ...names: readonly string[]): string {
  return freeName(names, takenNames(fn));
}

/** Returns the edited text of a node, with its further lines indented for a place at `indent`. */
export function renderAt(edits: EditSet, node: ts.Node, indent: string): string {
  const { file, ...range } = rangeOf(node);
  const text = edits.rendered(file, range);
  const from = indentOf(node);
  const spansLines = (each: ts.Node): boolean => ts.isTemplateLiteralToken(each) && each.getText().includes('\n');
  if (from === indent || findIn(node, spansLines) !== undefined) return text;
  return text.replace(/\n([ \t]*)(?=\S)/g, (line, own: string) =>
    own.startsWith(from) ? `\n${indent}${own.slice(from.length)}` : line,
  );
}

export function indentOf(node: ts.Node): string {
  return indentAt(node.getSourceFile().text, node.getStart());
}

/** Returns the comments on the lines above a statement. */
export function listComments(statement: ts.Node): readonly string[] {
  const { text } = statement.getSourceFile();
  return (ts.getLeadingCommentRanges(text, statement.pos) ?? []).map(({ pos, end }) => text.slice(pos, end));
}

/** Replaces a node, together with the edits that were made in it. */
export function replaceNode(edits: EditSet, node: ts.Node, text: string): void {
  const { file, ...range } = rangeOf(node);
  edits.drop(file, range);
  edits.replace(file, range, text);
}

/** Removes a statement with its comments, and the empty lines before it. */
export function removeStatement(edits: EditSet, statement: ts.Statement): void {
  const { text } = statement.getSourceFile();
  const comment = ts.getLeadingCommentRanges(text, statement.pos)?.[0];
  const start = comment?.pos ?? statement.getStart();
  const range = { start: text.slice(0, start).trimEnd().length, end: statement.end };
  edits.drop(fileOf(statement), rangeOf(statement));
  edits.replace(
    fileOf(statement),
    /^[ \t]*\r?\n/.test(text.slice(range.end)) ? range : linesAround(text, { ...range, start }),
    '',
  );
}
