/**
 * Finds where a subscriber acknowledges its message, as in `channel.ack(message)`. A duplicate skips the work and runs
 * the rest of the subscriber, which has to acknowledge it like the first delivery. A handle is a variable through which
 * it can do so: the context, the raw message or the channel.
 */
import { ts } from '../../../../core/typescript.js';
import { findIn, isInside, walk, type FunctionNode } from '../../../../editing/ast.js';
import { assignedNames, declaredNames, findVariable, identifiersIn, isReference } from '../../../../editing/scope.js';
import { refuse } from '../../../engine/refusal.js';
import { methodOf } from '../../reading/code/method-name.js';
import { describe } from '../../reading/code/steps.js';
import { isInFinally } from '../../rules/lock-shapes.js';
import { usesDatabase } from '../calls.js';
import { isLogStatement } from '../statements.js';
import type { ExplicitDelivery, SubscriberCode } from './subscriber.js';

/** The methods that acknowledge or reject a message, in RabbitMQ and Kafka. */
const SETTLES = /^(?:n?ack(?:All)?|reject|commitOffsets(?:IfNecessary)?|resolveOffset)$/;
/** What the work may read of a context or a raw message. */
const READERS = /^(?:get(?:Pattern|Topic|Partition|Args|ArgByIndex|Subject|Packet)|properties|fields|content)$/;

/** The handles, and the constants that are made of them: `const channel = context.getChannelRef()`. */
export function withDerived(fn: FunctionNode, handles: readonly string[]): ReadonlySet<string> {
  const all = new Set(handles);
  walk(fn, (node) => {
    if (!ts.isVariableDeclaration(node) || !ts.isIdentifier(node.name) || node.initializer === undefined) return;
    const made = /^(?:await\s+)?([\w$]+)\s*\.\s*get(?:ChannelRef|Message|Consumer|Context)\s*\(/.exec(
      node.initializer.getText(),
    );
    if (made !== null && all.has(made[1] ?? '')) all.add(node.name.text);
  });
  return all;
}

/**
 * Whether a node is a call that answers the broker: it has a name such as `ack` or takes a handle as an argument, and
 * its result is not kept in a variable or cast.
 */
function isAcknowledgement({ handles }: ExplicitDelivery, node: ts.Node): boolean {
  if (!ts.isCallExpression(node)) return false;
  const holder = ts.isAwaitExpression(node.parent) ? node.parent.parent : node.parent;
  if (ts.isVariableDeclaration(holder) || ts.isAsExpression(holder)) return false;
  return SETTLES.test(methodOf(node)) || node.arguments.some((each) => handles.has(each.getText()));
}

export function acknowledges(delivery: ExplicitDelivery, root: ts.Node): boolean {
  return findIn(root, (node) => isAcknowledgement(delivery, node)) !== undefined;
}

/**
 * Whether a statement can stay after the work, where a duplicate runs it too: it only logs, returns, or acknowledges
 * regardless of the work's result. A rejection cannot, since it would ask for a copy that the inbox drops.
 */
export function isTrailing(code: SubscriberCode, delivery: ExplicitDelivery, statement: ts.Statement): boolean {
  const isAbsentOrTrailing = (each: ts.Statement | undefined): boolean =>
    each === undefined || isTrailing(code, delivery, each);
  if (code.calls.some(({ call, node }) => usesDatabase(call) && isInside(node, statement))) return false;
  if (ts.isBlock(statement)) return statement.statements.every(isAbsentOrTrailing);
  if (ts.isIfStatement(statement)) {
    // A variable other than a handle may hold a result of the work, so a duplicate could take another branch.
    const isOfOutcome = (name: ts.Identifier): boolean =>
      !delivery.handles.has(name.text) && findVariable(name, name.text) !== null;
    const isAlike = acknowledges(delivery, statement) && !identifiersIn(statement.expression).some(isOfOutcome);
    return isAlike && isAbsentOrTrailing(statement.thenStatement) && isAbsentOrTrailing(statement.elseStatement);
  }
  if (!ts.isExpressionStatement(statement) && !ts.isReturnStatement(statement)) return false;
  if (statement.expression === undefined || isLogStatement(statement)) return true;
  return acknowledges(delivery, statement) && !/\.(?:nack|nackAll|reject)\(/.test(statement.getText());
}

/**
 * Checks the statements that a duplicate skips. They must not acknowledge, except in the nodes that the rewrite deletes
 * (`removed`), and later code must need none of their values. `returns`: a duplicate returns there, so that only
 * `finally` blocks are left to run.
 */
export function guardSkipped(
  { body }: SubscriberCode,
  delivery: ExplicitDelivery,
  skipped: readonly ts.Statement[],
  { returns = false, removed = [] }: { readonly returns?: boolean; readonly removed?: readonly ts.Node[] } = {},
): void {
  const isHandle = ({ text, parent }: ts.Identifier): boolean =>
    delivery.handles.has(text) && !(ts.isPropertyAccessExpression(parent) && READERS.test(parent.name.text));
  // A local name for an acknowledgement, as in `const done = () => channel.ack(message)`.
  const isSettling = (name: ts.Identifier): boolean =>
    /\.(?:n?ack|reject)\b/.test(findVariable(name, name.text)?.initializer?.getText() ?? '');
  const settles = (node: ts.Node): boolean =>
    !removed.some((each) => isInside(node, each)) &&
    (isAcknowledgement(delivery, node) ||
      (ts.isIdentifier(node) && isReference(node) && (isHandle(node) || isSettling(node))));
  const [early] = skipped.flatMap((each) => findIn(each, settles) ?? []);
  if (early !== undefined)
    refuse(
      'acknowledge-in-span',
      `${describe(early)} answers the broker, or could, before the commit and never for a duplicate. Acknowledge at the end of the subscriber, and reject in a 'catch' around the work.`,
    );
  const assigned = skipped.flatMap((each) => [...assignedNames(each)]);
  const end = skipped.at(-1)?.end ?? body.end;
  const runsForDuplicate = (name: ts.Identifier): boolean => {
    if (name.pos < end) return false;
    return returns ? isInFinally(name) : !ts.findAncestor(name, ts.isCatchClause);
  };
  const isSetInWork = (name: ts.Identifier): boolean =>
    assigned.includes(name.text) ||
    (isInside(name, skipped[0]?.parent) && skipped.flatMap(declaredNames).includes(name.text));
  const use = identifiersIn(body).filter(runsForDuplicate).find(isSetInWork);
  if (use !== undefined)
    refuse(
      assigned.includes(use.text) ? 'reassigned-variable' : 'declaration-in-span',
      `${describe(use)} gets its value in the work and is used after it, where a duplicate has given it none. Use it in the work only.`,
    );
}
