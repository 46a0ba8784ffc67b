/**
 * Finds the branches of a helper that the constant arguments of one call rule out. The tracer skips them for that call,
 * so that code which cannot run causes no question or refusal:
 *
 *     function save(order, notify) { if (notify) mailer.send(order); }
 *     save(order, false);
 */
import { oncePerObject } from '../../../../core/memo.js';
import { ts } from '../../../../core/typescript.js';
import { decoratorsOf, isFunctionNode, unwrap } from '../../../../editing/ast.js';
import { assignedNames } from '../../../../editing/scope.js';
import { alwaysExits } from './exits.js';
import { methodOf } from './external-calls.js';
import { parameterOf } from './function-values.js';
import type { TraceFrame } from './trace.js';

/** A guard of a node: `test` must be truthy or falsy, as `holds` says, or equal one of `cases`. */
type Condition = { readonly test: ts.Expression } & (
  { readonly holds: boolean } | { readonly cases: readonly ts.Expression[] }
);
/** What is known of a value. `{ value: undefined }` is known to be `undefined`, as an omitted argument is. */
type Constant = { readonly value: string | boolean | undefined } | 'unknown';

/**
 * True if `node` cannot run in this frame, as `send()` in `if (notify) send()` when the caller passes `false` for
 * `notify`.
 */
export function isRuledOut(node: ts.Node, frame: TraceFrame): boolean {
  // Only a plain call shows its arguments. Those of a callback come from a library.
  if (frame.kind !== 'call') return false;
  return conditionsOf(node).some((condition) => {
    const tested = evaluate(condition.test, frame);
    if (tested === 'unknown') return false;
    if ('holds' in condition) return Boolean(tested.value) !== condition.holds;
    return condition.cases.every((each) => {
      const label = evaluate(each, frame);
      return label !== 'unknown' && label.value !== tested.value;
    });
  });
}

/** Returns the conditions of all `if` and `case` branches around a node, within its function. */
const conditionsOf: (node: ts.Node) => readonly Condition[] = oncePerObject((node: ts.Node) =>
  isFunctionNode(node) || ts.isSourceFile(node) ? [] : [...directConditions(node), ...conditionsOf(node.parent)],
);

function directConditions(node: ts.Node): readonly Condition[] {
  const { parent } = node;
  if (ts.isIfStatement(parent) && node !== parent.expression)
    return [{ test: parent.expression, holds: node === parent.thenStatement }];
  if (!ts.isCaseClause(node)) return [];
  // A `case` is also entered through the cases above it that fall through. If `default` is among them, any value may
  // enter.
  const upToHere = node.parent.clauses.filter(({ pos }) => pos <= node.pos);
  const stopsFallThrough = ({ statements }: ts.CaseOrDefaultClause): boolean =>
    statements.some((each) => ts.isBreakStatement(each) || alwaysExits(each));
  const entries = upToHere.slice(upToHere.slice(0, -1).findLastIndex(stopsFallThrough) + 1);
  if (!entries.every(ts.isCaseClause)) return [];
  return [{ test: node.parent.parent.expression, cases: entries.map(({ expression }) => expression) }];
}

/** Evaluates string and boolean literals, parameters, `!`, `?.`, `&&`, `===` and `!==`. Anything else is unknown. */
function evaluate(wrapped: ts.Expression, frame: TraceFrame): Constant {
  const node = unwrap(wrapped);
  if (ts.isStringLiteralLike(node)) return { value: node.text };
  if (node.kind === ts.SyntaxKind.TrueKeyword) return { value: true };
  if (node.kind === ts.SyntaxKind.FalseKeyword) return { value: false };
  if (ts.isPrefixUnaryExpression(node) && node.operator === ts.SyntaxKind.ExclamationToken) {
    const operand = evaluate(node.operand, frame);
    return operand === 'unknown' ? 'unknown' : { value: !operand.value };
  }
  if (ts.isPropertyAccessChain(node)) {
    // `options?.notify` is `undefined` if `options` is, and otherwise unknown.
    const holder = evaluate(node.expression, frame);
    if (holder === 'unknown' || holder.value !== undefined) return 'unknown';
    return holder;
  }
  if (!ts.isBinaryExpression(node)) return evaluateParameter(node, frame);
  const operator = node.operatorToken.getText();
  const left = evaluate(node.left, frame);
  if (left === 'unknown') return 'unknown';
  const right = evaluate(node.right, frame);
  if (operator === '&&') return left.value ? right : left;
  if (right === 'unknown' || !/^[=!]==$/.test(operator)) return 'unknown';
  return { value: (left.value === right.value) === (operator === '===') };
}

/**
 * Returns the constant passed for a parameter. Only a direct call by name is certain to pass its arguments unchanged.
 */
function evaluateParameter(name: ts.Expression, { fn, site, parent, kind }: TraceFrame): Constant {
  const parameter = parameterOf(name);
  if (parameter?.parent !== fn) return 'unknown';
  if (kind !== 'call') return 'unknown';
  if (parent === null || site === null) return 'unknown';
  if (!ts.isCallExpression(site)) return 'unknown';
  const isDirect =
    methodOf(site) === ts.getNameOfDeclaration(fn)?.getText() &&
    decoratorsOf(fn).length === 0 &&
    fn.parameters[0]?.name.getText() !== 'this' &&
    !site.arguments.some(ts.isSpreadElement);
  if (!isDirect) return 'unknown';
  if (!ts.isIdentifier(parameter.name)) return 'unknown';
  if (parameter.dotDotDotToken) return 'unknown';
  if (assignedNames(fn).has(name.getText())) return 'unknown';
  const argument = site.arguments[fn.parameters.indexOf(parameter)];
  const passed: Constant = argument === undefined ? { value: undefined } : evaluate(argument, parent);
  if (passed === 'unknown' || passed.value !== undefined || parameter.initializer === undefined) return passed;
  return evaluate(parameter.initializer, { fn, site: null, parent, kind });
}
