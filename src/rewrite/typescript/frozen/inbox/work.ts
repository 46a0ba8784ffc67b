/**
 * Finds the statements of a subscriber that belong in the inbox's transaction. They are its work, which a duplicate
 * skips. Leading statements prepare it, and trailing ones log, return or acknowledge.
 */
import { ts } from '../../../../core/typescript.js';
import { enclosingFunction, findIn, isInside, type StatementList } from '../../../../editing/ast.js';
import { refuse } from '../../../engine/refusal.js';
import { describe } from '../../reading/code/steps.js';
import { usesDatabase } from '../calls.js';
import { isLogStatement } from '../statements.js';
import { acknowledges, isTrailing } from './acknowledgements.js';
import type { ExplicitDelivery, SubscriberCode } from './subscriber.js';

/** The statements of a subscriber that do the work, and what runs behind them. */
export interface Work {
  readonly list: StatementList;
  readonly statements: readonly ts.Statement[];
  readonly first: ts.Statement;
  readonly last: ts.Statement;
  /** Statements that follow in the same list and in those around it. */
  readonly behind: readonly ts.Statement[];
}

/**
 * Finds the work of a subscriber: all of a block, except the leading and trailing statements. If that is a single `try`
 * or `if`, the work may be inside it.
 */
export function findWork(code: SubscriberCode, delivery: ExplicitDelivery, list = code.body): Work {
  const all = [...list.statements];
  const end = all.findLastIndex((each) => !isTrailing(code, delivery, each));
  const start = all.findIndex((each, index) => index === end || !isLeading(code, delivery, each));
  const [first, final] = [all[start], all[end]];
  if (first === undefined || final === undefined)
    refuse(
      'subscriber-shape',
      `The work of '${code.name}' could not be found. Await its writes in the function itself.`,
    );
  const inner = innerBlock(delivery, final);
  if (inner !== null && first === final) {
    const beside = databaseCallIn(code, final, inner);
    if (beside !== undefined)
      refuse(
        'subscriber-shape',
        `${describe(beside)} uses the database in a 'catch', 'finally', 'else' or condition beside the work, which one transaction cannot hold as well.`,
      );
    const work = findWork(code, delivery, inner);
    return { ...work, behind: [...work.behind, ...all.slice(end + 1)] };
  }
  // Logging right behind the work belongs to it.
  const next = all.findIndex((each, index) => index > end && (inner !== null || !isLogStatement(each)));
  const statements = all.slice(start, next < 0 ? undefined : next);
  return { list, statements, first, last: statements.at(-1) ?? final, behind: all.slice(start + statements.length) };
}

/**
 * Returns the block of a statement in which to look for the work: that of a `try`, whose `catch` must stay outside the
 * transaction, or that of an `if` that reads or acknowledges the message.
 */
function innerBlock(delivery: ExplicitDelivery, statement: ts.Statement): ts.Block | null {
  if (ts.isTryStatement(statement)) return statement.tryBlock;
  if (!ts.isIfStatement(statement) || !ts.isBlock(statement.thenStatement)) return null;
  const read = delivery.declaration ?? delivery.inline;
  if (acknowledges(delivery, statement) || (read !== null && isInside(read, statement))) return statement.thenStatement;
  return null;
}

/** Returns a call below `root` and outside `except` that uses the database. */
function databaseCallIn({ calls }: SubscriberCode, root: ts.Node, except?: ts.Node): ts.Node | undefined {
  return calls.find(({ call, node }) => usesDatabase(call) && isInside(node, root) && !isInside(node, except))?.node;
}

/** Whether a statement prepares the work: it declares variables, logs, or leaves early. */
function isLeading(code: SubscriberCode, delivery: ExplicitDelivery, statement: ts.Statement): boolean {
  const isWork = (node: ts.Node): boolean => {
    if (ts.isAwaitExpression(node)) return !acknowledges(delivery, node);
    if (ts.isReturnStatement(node) && enclosingFunction(node) === code.fn)
      return node.expression !== undefined && !acknowledges(delivery, node);
    if (!ts.isExpressionStatement(node)) return false;
    // `message = JSON.parse(…);`
    const keepsValue = ts.isBinaryExpression(node.expression) && ts.isIdentifier(node.expression.left);
    if (node === statement) return !isLogStatement(node);
    return !keepsValue && !isLogStatement(node) && !acknowledges(delivery, node);
  };
  return databaseCallIn(code, statement) === undefined && findIn(statement, isWork) === undefined;
}
