import { ts } from '../../../../core/typescript.js';
import { functionLabel, walk, type FunctionNode } from '../../../../editing/ast.js';
import { bindingNames, referencedNames } from '../../../../editing/scope.js';
import { refuse } from '../../../engine/refusal.js';
import { describe } from '../../shared/trace/trace.js';

const CHOICES = new Set([
  ts.SyntaxKind.AmpersandAmpersandToken,
  ts.SyntaxKind.BarBarToken,
  ts.SyntaxKind.QuestionQuestionToken,
]);
/** What runs its callback later, or any number of times. */
const NOT_AT_ONCE = /^set(?:Timeout|Interval)$|\.(?:forEach|map|flatMap|on|once)$/;

/**
 * Refuses a helper that can return without publishing, or that publishes later or repeatedly. The event is always
 * stored, so the relay would send what the helper holds back today.
 */
export function guardNotWithheld(fn: FunctionNode, call: ts.CallExpression): void {
  const cause = ts.isOptionalChain(call) ? call : (branchAround(fn, call) ?? exitBefore(fn, call));
  if (cause === undefined) return;
  refuse(
    'conditional-publish',
    `'${functionLabel(fn)}' does not always publish once and at once (${describe(cause)}), and the event would be stored in any case. Decide in the handler whether to publish, and throw only where the broker can't be reached.`,
  );
}

function branchAround(fn: FunctionNode, call: ts.Node): ts.Node | undefined {
  return ts.findAncestor(call, (node) => (node === fn ? 'quit' : isBranch(node)))?.parent;
}

function isBranch(node: ts.Node): boolean {
  const { parent } = node;
  if (ts.isIfStatement(parent)) {
    const otherBranch = node === parent.thenStatement ? parent.elseStatement : parent.thenStatement;
    return node !== parent.expression && !endsInThrow(otherBranch);
  }
  if (ts.isConditionalExpression(parent)) return node !== parent.condition;
  if (ts.isBinaryExpression(parent)) return node === parent.right && CHOICES.has(parent.operatorToken.kind);
  if (ts.isForOfStatement(parent) || ts.isForInStatement(parent)) return node === parent.statement;
  if (ts.isFunctionLike(node) && ts.isCallExpression(parent)) return NOT_AT_ONCE.test(parent.expression.getText());
  return ts.isCaseBlock(node) || ts.isCatchClause(node);
}

function endsInThrow(statement: ts.Statement | undefined): boolean {
  if (statement === undefined) return false;
  if (ts.isBlock(statement)) return endsInThrow(statement.statements.at(-1));
  return ts.isThrowStatement(statement);
}

/** A `return` before the call, in its function or one around it, that reports no failure; or a `throw` for what the function is given. */
function exitBefore(fn: FunctionNode, call: ts.Node): ts.Node | undefined {
  const given = fn.parameters.flatMap(({ name }) => bindingNames(name));
  let found: ts.Node | undefined;
  walk(fn, (node) => {
    const isBefore = node.end <= call.pos;
    if (isBefore && ts.isReturnStatement(node) && !/^(?:Promise\.)?reject\(/.test(node.expression?.getText() ?? ''))
      found ??= node;
    if (
      isBefore &&
      ts.isIfStatement(node) &&
      endsInThrow(node.thenStatement) &&
      given.some((name) => referencedNames(node.expression).has(name))
    )
      found ??= node;
    return !(isBefore && ts.isFunctionLike(node));
  });
  return found;
}
