/**
 * Gives a subscriber without a transaction one that starts with `if (!(await isFirstDelivery(…))) return;`. The
 * acknowledgement stays after the transaction, so that a duplicate runs it too.
 */
import { ts } from '../../../../core/typescript.js';
import { isAssignment, findIn } from '../../../../editing/ast.js';
import { indentLines, linesAround } from '../../../../editing/edits.js';
import { indentAt } from '../../../../editing/style.js';
import { refuse } from '../../../engine/refusal.js';
import { describe, rangeOf } from '../../reading/code/steps.js';
import { judgeNewTransaction, rollbackNotes } from '../judge.js';
import { endWithComment, guardMovable, isLogStatement, returnsIn } from '../statements.js';
import { openTransaction } from '../transaction/open.js';
import { acknowledges, guardSkipped } from './acknowledgements.js';
import { guardText } from './inbox-guard.js';
import type { ExplicitDelivery, SubscriberCode } from './subscriber.js';
import type { Work } from './work.js';

/**
 * Wraps the work of a subscriber in one new transaction that starts with the inbox check. Returns the notes for the
 * user.
 */
export function wrapWork(code: SubscriberCode, delivery: ExplicitDelivery, work: Work): readonly string[] {
  const { edits, file } = code;
  const { list, statements, first, last } = work;
  // Acknowledgements before an early `return`. The one after the transaction takes their place.
  const removed = statements
    .flatMap(returnsIn)
    .flatMap((exit) => (exit === last ? [] : findRepeated(delivery, work, exit)));
  guardSkipped(code, delivery, statements, { removed });
  guardMessage(code, delivery, work);
  guardMovable(code.fn, list, statements);
  const queries = judgeNewTransaction(code, statements, removed);
  const { opening, manager, followUps } = openTransaction(code, statements, queries);
  // Nobody gets the value of the work any more.
  if (ts.isReturnStatement(last) && last.expression !== undefined) {
    const keyword = { start: last.getStart(), end: last.expression.getStart() };
    edits.replace(file, keyword, ts.isAwaitExpression(last.expression) ? '' : 'await ');
  }
  const { text, style } = edits.open(file);
  const [start, end] = [first.getStart(), endWithComment(last)];
  const indent = indentAt(text, start);
  const inner = indent + style.indent;
  indentLines(edits, file, { start, end });
  for (const statement of removed) {
    const lines = linesAround(text, rangeOf(statement));
    // The indentation that its line was to get goes with it.
    edits.drop(file, { start: lines.start, end: lines.start });
    edits.replace(file, lines, '');
  }
  const { inline, message } = delivery;
  if (inline !== null) {
    edits.insert(file, start, `const ${message} = ${inline.getText()}${style.semicolon}${style.eol}${indent}`);
    // What was inserted right behind it, as another argument, stays.
    edits.drop(file, { start: inline.getStart(), end: inline.end - 1 });
    edits.replace(file, rangeOf(inline), message);
  }
  const guard = guardText(code, delivery, { indent: inner, manager, exit: [`return${style.semicolon}`] });
  edits.insert(file, start, `await ${opening}${style.eol}${guard}${style.eol}${style.eol}${inner}`);
  edits.insert(file, end, `${style.eol}${indent}})${style.semicolon}`);
  return [...followUps, ...rollbackNotes(statements, queries)];
}

/** Refuses unless the message's variable has its value before the transaction begins, and is never reassigned. */
function guardMessage({ body }: SubscriberCode, { message, declaration }: ExplicitDelivery, { first }: Work): void {
  if (declaration !== null && declaration.pos >= first.pos)
    refuse('subscriber-shape', `${describe(declaration)} reads the message in the middle of the work. Read it before.`);
  const change = findIn(
    body,
    (node) =>
      ts.isBinaryExpression(node) &&
      isAssignment(node) &&
      node.left.getText() === message &&
      node.parent !== declaration,
  );
  if (change !== undefined)
    refuse(
      'reassigned-variable',
      `After ${describe(change)}, '${message}' may no longer be the message with its eventId. Give that value a name of its own.`,
    );
}

/**
 * Returns the acknowledgement before an early `return`, which can be deleted. That `return` will leave only the
 * callback, so the acknowledgement after the transaction runs anyway. Refuses if the two differ.
 */
function findRepeated(delivery: ExplicitDelivery, work: Work, exit: ts.ReturnStatement): readonly ts.Statement[] {
  const behind = work.behind.filter((each) => !isLogStatement(each) && !/^return;?$/.test(each.getText()));
  if (behind.length === 0) return [];
  const before = ts.isBlock(exit.parent) ? exit.parent.statements.filter(({ end }) => end <= exit.pos) : [];
  const own = before.filter((each) => acknowledges(delivery, each));
  const [beforeExit, afterWork] = [own, behind].map((all) =>
    all.map((each) => each.getText().replace(/^await\s+|;$/g, '')).join(),
  );
  if (exit.expression === undefined && beforeExit === afterWork) return own;
  refuse(
    'exit-in-span',
    `${describe(exit)} passes over '${afterWork ?? ''}', which would run after the transaction in any case. Decide before the work, or let every path end with the same acknowledgement.`,
  );
}
