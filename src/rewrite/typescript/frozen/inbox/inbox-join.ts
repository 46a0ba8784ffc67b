/**
 * Adds the inbox check to a transaction that a subscriber already has: a callback of `transaction(…)`, or a query
 * runner's. The check, `isFirstDelivery(…)`, records the message in that transaction. A duplicate skips the work, but
 * must still be acknowledged.
 */
import { ts } from '../../../../core/typescript.js';
import { findIn, isInside, isStatementList } from '../../../../editing/ast.js';
import { indentLines } from '../../../../editing/edits.js';
import { declaredNames, freeName, referencedNames, takenNames } from '../../../../editing/scope.js';
import { indentAt } from '../../../../editing/style.js';
import { refuse } from '../../../engine/refusal.js';
import { describe, isQuery, isWrite, levelsOf, rangeOf } from '../../reading/code/steps.js';
import { isWork } from '../../subscriber-rules/swallowed-work.js';
import { enforce, judgeJoinedTransaction, runsIn, traceNodes } from '../judge.js';
import {
  endWithComment,
  isLogStatement,
  managerParameter,
  readCallbackTransaction,
  readRunnerStatement,
  resultDeclaration,
  returnsIn,
  type CallbackTransaction,
} from '../statements.js';
import { acknowledges, guardSkipped, isTrailing } from './acknowledgements.js';
import { guardText } from './inbox-guard.js';
import type { ExplicitDelivery, SubscriberCode } from './subscriber.js';

/** Puts the inbox check in front of the work of a callback transaction that the subscriber has already. */
export function joinCallbackTransaction(
  code: SubscriberCode,
  delivery: ExplicitDelivery,
  call: ts.CallExpression,
): void {
  const transaction = readCallbackTransaction(call);
  const { body, statement, list } = transaction;
  const manager = managerParameter(transaction);
  judgeWork(code, delivery, { opening: statement, work: body.statements, handle: manager });
  guardSkipped(code, delivery, body.statements);
  // What uses the transaction's value, or publishes, is for a first delivery only.
  const names = declaredNames(statement);
  const behind = statementsBehind(code.body, statement);
  const isSkipped = (each: ts.Statement): boolean =>
    !isTrailing(code, delivery, each) || names.some((name) => referencedNames(each).has(name));
  const skipped = behind.slice(behind.findIndex(isSkipped), behind.findLastIndex(isSkipped) + 1);
  for (const each of skipped) guardOnlyPublishes(code, delivery, each, names.length > 0 && each.parent === list);
  wrapRun(code, transaction, skipped);
  const { text, style } = code.edits.open(code.file);
  const indent = indentAt(text, (body.statements[0] ?? body).getStart());
  const leave = ts.isExpressionStatement(statement) ? 'return' : 'return null';
  const exit = [`${leave}${style.semicolon}`];
  const guard = guardText(code, delivery, { indent, manager, exit });
  code.edits.insert(code.file, body.getStart() + 1, `${style.eol}${guard}${style.eol}`);
}

/**
 * Checks the work in the subscriber's own transaction. Outside of it, the code may only read and prepare, since a
 * duplicate runs that too. `opening` begins the transaction, and `handle` is the name of its manager or query runner.
 */
function judgeWork(
  code: SubscriberCode,
  delivery: ExplicitDelivery,
  {
    opening,
    work,
    handle,
  }: { readonly opening: ts.Statement; readonly work: readonly ts.Statement[]; readonly handle: string },
): void {
  const whole = traceNodes(code, code.body.statements);
  // The transaction stays a real one, so it may have options.
  enforce(whole.verdict, ['transaction-shape']);
  const inside = whole.steps.filter((step) => runsIn(step, work));
  for (const step of whole.steps.filter((each) => !inside.includes(each))) {
    if (isWrite(step))
      refuse(
        'mixed-transactions',
        `${describe(step.node)} writes outside of the subscriber's transaction. Put all of its work into one.`,
      );
    if (isWork(step) && !isQuery(step) && (levelsOf(step).at(-1) ?? step).node.end <= opening.pos)
      refuse(
        'external-await',
        `${describe(step.node)} stands before the transaction, and would be done again for a duplicate.`,
      );
  }
  const early = findIn(
    code.body,
    (node) =>
      ts.isStatement(node) &&
      node.end <= opening.pos &&
      isInside(opening, node.parent) &&
      acknowledges(delivery, node) &&
      returnsIn(node).length === 0,
  );
  if (early !== undefined)
    refuse(
      'acknowledge-in-span',
      `${describe(early)} acknowledges before the transaction commits: a crash between the two would lose the message. Acknowledge at the end of the subscriber.`,
    );
  const foreign = inside.find((step) => step.kind === 'external' && whole.code.resolved(step.node)?.effects.write);
  if (foreign !== undefined)
    refuse(
      'several-data-sources',
      `${describe(foreign.node)} writes to a database that the transaction does not hold.`,
    );
  judgeJoinedTransaction(code, inside, handle);
}

/** Returns the statements that follow one, in its list and in those around it. */
function statementsBehind(body: ts.Node, node: ts.Node): readonly ts.Statement[] {
  if (node === body) return [];
  if (ts.isIterationStatement(node, false))
    refuse('transaction-shape', `${describe(node)} repeats the transaction: one message would be several deliveries.`);
  const own = isStatementList(node.parent) ? node.parent.statements.filter(({ pos }) => pos >= node.end) : [];
  return [...own, ...statementsBehind(body, node.parent)];
}

/**
 * Refuses a statement after the commit that a duplicate would skip, unless it logs or publishes a stored event.
 * `canSkip`: the rewritten code can tell a duplicate at that statement.
 */
function guardOnlyPublishes(
  { calls }: SubscriberCode,
  delivery: ExplicitDelivery,
  statement: ts.Statement,
  canSkip: boolean,
): void {
  if (acknowledges(delivery, statement))
    refuse(
      'acknowledge-in-span',
      `${describe(statement)} answers the broker in a way that a duplicate cannot repeat; a redelivery would be turned away by then. Acknowledge last, in a statement of its own.`,
    );
  const publishes = calls.some(({ call, node }) => call.effects.publish && isInside(node, statement));
  if (!canSkip || !(publishes || isLogStatement(statement)))
    refuse(
      'effect-behind-commit',
      `${describe(statement)} runs after the commit, and a redelivery would not repeat it when a crash prevents it. Put it into the transaction, or let an event that is stored there do it.`,
    );
}

/**
 * Puts `if (result !== null) { … }` around the statements that a duplicate skips. For one, the transaction returns
 * null.
 */
function wrapRun(
  { edits, file, fn }: SubscriberCode,
  transaction: CallbackTransaction,
  run: readonly ts.Statement[],
): void {
  const [first, last, result] = [run[0], run.at(-1), resultDeclaration(transaction)?.name];
  if (first === undefined || last === undefined || result === undefined) return;
  const { text, style } = edits.open(file);
  const [start, end] = [first.getStart(), endWithComment(last)];
  const indent = indentAt(text, start);
  const name = ts.isIdentifier(result) ? result.text : freeName(['committed', 'result'], takenNames(fn));
  const lines = ts.isIdentifier(result) ? [] : [`const ${result.getText()} = ${name}${style.semicolon}`];
  if (lines.length > 0) edits.replace(file, rangeOf(result), name);
  indentLines(edits, file, { start, end });
  edits.insert(file, start, [`if (${name} !== null) {`, ...lines, ''].join(style.eol + indent + style.indent));
  edits.insert(file, end, `${style.eol}${indent}}`);
}

/**
 * Puts the inbox check after `startTransaction()` of a query runner. A duplicate commits, so that the inbox counts it,
 * and then acknowledges and returns.
 */
export function joinRunnerTransaction(code: SubscriberCode, delivery: ExplicitDelivery): void {
  const start = readRunnerStatement(code.fn, 'startTransaction');
  const commit = readRunnerStatement(code.fn, 'commitTransaction');
  const next = start.list.statements.find(({ pos }) => pos >= start.statement.end);
  const isInTry = next !== undefined && ts.isTryStatement(next) && next.tryBlock === commit.list;
  const work = commit.list.statements.filter(
    ({ pos, end }) => pos >= start.statement.end && end <= commit.statement.pos,
  );
  if (start.runner !== commit.runner || work[0] === undefined || !(isInTry || commit.list === start.list))
    refuse(
      'transaction-shape',
      `Between ${describe(start.statement)} and its commit stands something other than the work, or a 'try' around it.`,
    );
  judgeWork(code, delivery, { opening: start.statement, work, handle: start.runner });
  guardSkipped(code, delivery, work, { returns: true });
  const behind = statementsBehind(code.body, commit.statement);
  // The acknowledgements after the commit. A duplicate returns early, so its branch gets a copy of them.
  const repeated = behind.filter(
    (each) => !ts.isReturnStatement(each) && acknowledges(delivery, each) && isTrailing(code, delivery, each),
  );
  for (const each of behind) {
    if (repeated.includes(each)) continue;
    const onlyReturns = ts.isReturnStatement(each) && !acknowledges(delivery, each);
    if (!onlyReturns) guardOnlyPublishes(code, delivery, each, true);
  }
  const { edits, file } = code;
  const { text, style } = edits.open(file);
  const indent = indentAt(text, work[0].getStart());
  const exit = [...[commit.statement, ...repeated].map((each) => each.getText()), `return${style.semicolon}`];
  const guard = guardText(code, delivery, { indent, manager: `${start.runner}.manager`, exit });
  if (isInTry) edits.insert(file, work[0].getStart(), `${guard.slice(indent.length)}${style.eol}${style.eol}${indent}`);
  else edits.insert(file, start.statement.end, `${style.eol}${guard}${style.eol}`);
}
